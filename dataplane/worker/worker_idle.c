/* SPDX-License-Identifier: BSD-3-Clause */
/* Chooses between polling, yielding and sleeping, for each value of data.idle. */
#include "dataplane/worker/worker_idle.h"

#include <rte_cycles.h>
#include <sched.h>
#include <sys/prctl.h>

#include "dataplane/net/port_wake.h"
#include "dataplane/replication/replication_core.h"
#include "dataplane/replication/replication_rest.h"
#include "dataplane/worker/request_watch.h"
#include "dataplane/worker/worker_sleep.h"
#include "dataplane/worker/worker_thread_slice.h"

/* A worker polls for at most this many empty turns before it sleeps. If its port cannot wake it,
 * the sleeps are short, because they delay the next packet.
 */
#define IDLE_TURNS_BEFORE_SLEEP 1000u
/* A core that every arrival wakes sleeps after this many empty turns. */
#define IDLE_TURNS_BEFORE_SLEEP_WOKEN 1u
/* If workers never sleep, a TCP thread polls for this many empty turns before it does. They answer
 * its mail within that time, and would need a system call to wake it.
 */
#define IDLE_TURNS_BEFORE_SLEEP_BESIDE_SPINNING 16u
#define IDLE_SLEEP_NS_MIN 50000u
/* A sleep may take so much longer than asked; the kernel takes 50 microseconds otherwise. */
#define TIMER_SLACK_NS 1000u
/* A worker asks the kernel's scheduler for time slices of this length, so that it gets a shared CPU
 * soon after packets come.
 */
#define SLICE_NS 100000u

/* During a move and for this long after it, an idle worker sleeps without polling first, because
 * the threads that copy need the CPU. The time covers the gap until the next move.
 */
#define MOVING_AFTER_MS 200u

/* An idle core polls for POLL_US before it sleeps, but only if work has lately come within that
 * time about SPELL_WAITS times.
 */
#define POLL_US 50u
#define SPELL_WAITS 8u

/* A busy core makes at most this many extra turns before it asks the kernel for socket events: one
 * for replies that were just released, and one that finds nothing.
 */
#define UNLOOKED_TURNS_MAX 2u

/* Right after a request, an idle core sleeps up to this long, and longer later. A lower value is
 * costly: each wake-up by the timer takes as much CPU time as a request.
 */
#define REST_MS_MIN 20u
/* Right after a request, a worker that waits in its TCP front sleeps up to this long. Its direct
 * reads are cheap, so frequent timers would take a large share of its CPU time.
 */
#define CALM_REST_MS_MIN 150u
#define NS_PER_MS 1000000u

/* A core that has served GATHER_REQUESTS_MIN requests in a row yields its CPU before it sleeps, so
 * that new ones pile up. After a yield of over GATHER_US_MAX, it stops yielding for
 * GATHER_PAUSE_FACTOR times as long as the yield took.
 */
#define GATHER_REQUESTS_MIN 3u
#define GATHER_US_MAX 1000u
#define GATHER_PAUSE_FACTOR 16u

static void offer_cpu(struct worker_idle *idle)
{
	uint64_t left = rte_rdtsc(), back;

	sched_yield();
	back = rte_rdtsc();
	idle->offer_at_tsc = back + move_share_turn(idle->round_ticks, back - left);
}

static void note_turn(struct worker_idle *idle, const struct core *core, bool has_worked)
{
	uint64_t began_tsc = core->watch->turn_tsc;

	if (!has_worked && idle->turns == 0)
		idle->poll_until_tsc = began_tsc + idle->poll_ticks;
	else if (has_worked && idle->turns > 0)
		idle->spell = began_tsc < idle->poll_until_tsc
				      ? RTE_MIN(idle->spell + 1, 2 * SPELL_WAITS)
				      : idle->spell / 2;
	idle->turns = has_worked ? 0 : RTE_MIN(idle->turns + 1, UINT32_C(1) << 16);
}

static void tell_housekeeper(struct worker_idle *idle, struct core *core)
{
	uint64_t copies = replication_rest_mark(core);

	if (shard_rest_wants_housekeeping(&idle->shard, core->shard) || copies != idle->copies_told)
		bell_ring(&core->shared->housekeeper);
	idle->copies_told = copies;
}

static bool has_unsent(const struct core *core)
{
	return core->outboxes_used != 0 ||
	       (core_is_worker(core) && port_wake_has_unsent(core->shared->port, core->index));
}

static bool may_rest(const struct worker_idle *idle, const struct core *core)
{
	return worker_sleep_is_woken(core) && !idle->is_woken_by_port &&
	       core->now_ms >= idle->moving_until_ms && core->command_seen == CORE_RUN &&
	       core->parking.count == 0 && !has_unsent(core);
}

/* Returns how long the core may sleep: a minimum plus the time since the last request. Sleeps begin
 * short, because a core notices that it lacked a CPU only when it oversleeps.
 */
static uint64_t rest_ms_max(struct worker_idle *idle, const struct core *core)
{
	const uint32_t ms_min = core_is_worker(core) && worker_sleep_is_in_guest(core)
					? CALM_REST_MS_MIN
					: REST_MS_MIN;
	uint64_t asked = core_counters_asked(&core->counters);

	if (asked != idle->asked)
		idle->asked_ms = core->now_ms;
	idle->asked = asked;
	return RTE_MIN(core->now_ms - idle->asked_ms + ms_min, (uint64_t)CORE_REST_MS_MAX);
}

/* Returns when the core needs a full turn even if nothing wakes it. */
static uint64_t due_ms_of(struct worker_idle *idle, struct core *core)
{
	uint64_t due_ms;

	if (core->now_ms < core->calm_until_ms)
		return core->calm_until_ms;
	due_ms = core->now_ms + rest_ms_max(idle, core);
	if (!core_is_worker(core))
		return due_ms;
	due_ms = RTE_MIN(due_ms, shard_rest_due_ms(&idle->shard, core->shard, core->now_ms));
	due_ms = RTE_MIN(due_ms, replication_rest_due_ms(core));
	if (worker_sleep_is_in_guest(core))
		core->calm_until_ms = due_ms;
	return due_ms;
}

/* Sleeps briefly, and longer the more 'naps' came before. If the port ended the last sleep without
 * a frame, this one ignores the port, which might do so again.
 */
static void nap(struct worker_idle *idle, struct core *core, uint32_t naps)
{
	uint32_t ns = IDLE_SLEEP_NS_MIN + naps * (IDLE_SLEEP_NS_MIN / 10);

	idle->is_woken_by_port =
		worker_sleep(core, RTE_MIN(ns, CORE_NAP_NS_MAX), !idle->is_woken_by_port);
}

static uint32_t turns_before_sleep(const struct worker_idle *idle, const struct core *core)
{
	if (!core->shared->idle_adaptive)
		return IDLE_TURNS_BEFORE_SLEEP_BESIDE_SPINNING;
	if (worker_sleep_is_in_guest(core) || core->now_ms < idle->moving_until_ms)
		return IDLE_TURNS_BEFORE_SLEEP_WOKEN;
	if (!worker_sleep_is_woken(core))
		return IDLE_TURNS_BEFORE_SLEEP;
	/* The TCP threads need the CPU, and their mail wakes the worker. */
	if (core->shared->has_guest_cores && core->shared->port->datagrams)
		return IDLE_TURNS_BEFORE_SLEEP_WOKEN;
	return idle->spell >= SPELL_WAITS && core->watch->turn_tsc < idle->poll_until_tsc
		       ? IDLE_TURNS_BEFORE_SLEEP
		       : IDLE_TURNS_BEFORE_SLEEP_WOKEN;
}

/* Yields the CPU once if the core is under load, so that it finds several requests afterwards. A
 * sleeping core would interrupt the other threads of its CPU for each single request.
 */
static void let_requests_gather(struct worker_idle *idle, const struct core *core)
{
	const uint64_t asked = core_counters_asked(&core->counters), left = rte_rdtsc();
	const bool is_loaded = asked - idle->asked_at_pause >= GATHER_REQUESTS_MIN;
	uint64_t away;

	idle->asked_at_pause = asked;
	if (!is_loaded || left < idle->gather_at_tsc || core->now_ms < idle->moving_until_ms)
		return;
	sched_yield();
	away = rte_rdtsc() - left;
	if (away > rte_get_tsc_hz() * GATHER_US_MAX / US_PER_S)
		idle->gather_at_tsc = left + away * GATHER_PAUSE_FACTOR;
}

/* May sleep after a turn without work. Returns whether it has called worker_sleep(). */
static bool be_idle(struct worker_idle *idle, struct core *core)
{
	uint32_t turns = turns_before_sleep(idle, core);
	uint64_t due_ms;

	if (idle->turns < turns ||
	    (core_is_worker(core) && port_wake_has_frames(core->shared->port, core->index)))
		return false;
	due_ms = core->guest.due_ms ? core->guest.due_ms(core->guest.context) : UINT64_MAX;
	if (due_ms == 0)
		return false;
	if (idle->turns == 1)
		let_requests_gather(idle, core);
	due_ms = may_rest(idle, core) ? RTE_MIN(due_ms, due_ms_of(idle, core)) : core->now_ms;
	if (due_ms > core->now_ms)
		idle->is_woken_by_port =
			worker_sleep(core, (uint32_t)(due_ms - core->now_ms) * NS_PER_MS, true);
	else
		nap(idle, core, idle->turns - turns);
	return true;
}

/* May yield the CPU or sleep after a turn without packets. Returns whether it has called
 * worker_sleep().
 */
static bool give_way(struct worker_idle *idle, struct core *core, bool has_worked)
{
	if (!core_is_worker(core))
		return be_idle(idle, core);
	if (has_worked || shard_rest_is_behind(core->shard)) {
		if (rte_rdtsc() >= idle->offer_at_tsc)
			offer_cpu(idle);
		return false;
	}
	if (!core->shared->idle_yields)
		return be_idle(idle, core);
	offer_cpu(idle);
	return false;
}

/* Returns whether the port has no frame left, and the core's TCP front will report the next one. */
static bool has_emptied_port(const struct core *core)
{
	const struct port *port = core->shared->port;

	return worker_sleep_is_in_guest(core) && port->wakes && !port->bypass &&
	       core->behind_ms == 0 && !port_wake_has_frames(port, core->index);
}

/* Whether a turn with packets has left nothing that another turn would find. */
static bool has_finished(const struct worker_idle *idle, const struct core *core)
{
	return core->is_port_empty && !core->has_backlog && !core->has_uncut &&
	       !core->had_command && !core->command_queues.first &&
	       rte_ring_empty(core->commands) && core->mail_senders == 0 &&
	       !core->reservations.has_passing && may_rest(idle, core) &&
	       !shard_rest_is_behind(core->shard);
}

/* Sleeps without the empty turn that usually comes first. Returns false, without sleeping, if the
 * TCP front or the port has more work.
 */
static bool sleep_at_once(struct worker_idle *idle, struct core *core)
{
	idle->turns = IDLE_TURNS_BEFORE_SLEEP_WOKEN;
	if (be_idle(idle, core)) {
		idle->unlooked = 0;
		return true;
	}
	/* Only a sleep notices other threads' wake-up calls, so a core that stays awake must stop
	 * skipping commands and background work.
	 */
	core->calm_until_ms = 0;
	idle->turns = 0;
	return false;
}

void worker_idle_init(struct worker_idle *idle, const struct core *core)
{
	*idle = (struct worker_idle){ .round_ticks =
					      rte_get_tsc_hz() * MOVE_ROUND_NS / 1000000000u };
	idle->poll_ticks = rte_get_tsc_hz() * POLL_US / US_PER_S;
	prctl(PR_SET_TIMERSLACK, TIMER_SLACK_NS);
	if (core->shared->idle_adaptive)
		thread_slice_set(SLICE_NS);
}

void worker_idle_after_turn(struct worker_idle *idle, struct core *core, bool has_worked)
{
	const struct core_shared *shared = core->shared;
	uint64_t busy_turns = core->counters.values[COUNT_BUSY_TURNS];
	bool is_worker = core_is_worker(core);
	bool had_packets = is_worker ? busy_turns != idle->busy_turns : has_worked;

	if (is_worker && !shared->idle_adaptive && !shared->idle_yields)
		return;
	idle->busy_turns = busy_turns;
	note_turn(idle, core, has_worked);
	if (core->calm_until_ms != 0) {
		core->is_port_empty = has_emptied_port(core);
		if (sleep_at_once(idle, core))
			return;
	}
	if (core->command_queues.moving > 0 || replication_core_is_syncing(core))
		idle->moving_until_ms = core->now_ms + MOVING_AFTER_MS;
	if (is_worker && shared->idle_adaptive) {
		tell_housekeeper(idle, core);
		core->is_port_empty = has_emptied_port(core);
	}
	if (had_packets) {
		idle->is_woken_by_port = false;
		if (has_finished(idle, core) && sleep_at_once(idle, core))
			return;
		/* A busy core skips a few checks for socket events, except during moves, when turns
		 * are long.
		 */
		if (core->now_ms >= idle->moving_until_ms && ++idle->unlooked <= UNLOOKED_TURNS_MAX)
			return;
	}
	idle->unlooked = 0;
	if (had_packets || !give_way(idle, core, has_worked))
		worker_sleep_look(core);
}
