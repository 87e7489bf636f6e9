/* SPDX-License-Identifier: BSD-3-Clause */
/* Idling of a core, for each value of data.idle. */
#include "dataplane/worker/core_idle.h"

#include <rte_cycles.h>
#include <sched.h>
#include <sys/prctl.h>

#include "dataplane/net/port_wake.h"
#include "dataplane/replication/copy_core.h"
#include "dataplane/replication/copy_rest.h"
#include "dataplane/worker/core_sleep.h"
#include "dataplane/worker/thread_slice.h"

/* Adaptive idling: after so many turns without a packet nap, longer each time. Where the port cannot wake the core, a nap bounds the latency
 * of the first packet after a pause.
 */
#define IDLE_TURNS_BEFORE_SLEEP 1000u
#define IDLE_TURNS_BEFORE_SLEEP_WOKEN 1u /* by whatever comes */
/* A worker that spins answers mail within these; it needs a system call to wake a core that sleeps. */
#define IDLE_TURNS_BEFORE_SLEEP_BESIDE_SPINNING 16u
#define IDLE_SLEEP_NS_MIN 50000u
/* A sleep may take so much longer than asked; the kernel takes 50 microseconds otherwise. */
#define TIMER_SLACK_NS 1000u
/* A worker that shares its CPU has a little to do each time packets come, and whoever asked waits for it. */
#define SLICE_NS 100000u

/* While partitions move, the threads that copy need the CPU: a worker that may sleep does not poll first. That goes on for so long
 * after a partition, for its drop and for the next one.
 */
#define MOVING_AFTER_MS 200u

/* A core counts as busy for a while after so many turns with work, each soon after the one before. Pings and the signs of life of lanes are fewer. */
#define SPELL_TURNS 16u
#define SPELL_GAP_MS 2u
#define BUSY_AFTER_MS 20u

#define REST_MS_MIN 4u
#define NS_PER_MS 1000000u

static void offer_cpu(struct core_idle *idle)
{
	uint64_t left = rte_rdtsc(), back;

	sched_yield();
	back = rte_rdtsc();
	idle->offer_at_tsc = back + move_share_turn(idle->round_ticks, back - left);
}

static void note_work(struct core_idle *idle, uint64_t now_ms)
{
	idle->spell = now_ms <= idle->worked_ms + SPELL_GAP_MS
			      ? RTE_MIN(idle->spell + 1, SPELL_TURNS)
			      : 1;
	idle->worked_ms = now_ms;
	if (idle->spell == SPELL_TURNS)
		idle->busy_until_ms = now_ms + BUSY_AFTER_MS;
}

static void tell_housekeeper(struct core_idle *idle, struct core *core)
{
	uint64_t copies = copy_rest_mark(core);

	if (shard_rest_wants_housekeeping(&idle->shard, core->shard) || copies != idle->copies_told)
		bell_ring(&core->shared->housekeeper);
	idle->copies_told = copies;
}

static bool has_unsent(const struct core *core)
{
	return core->outboxes_used != 0 ||
	       (core_is_worker(core) && port_wake_has_unsent(core->shared->port, core->index));
}

static bool may_rest(const struct core_idle *idle, const struct core *core)
{
	return core_sleep_is_woken(core) && !idle->is_woken_by_port &&
	       core->now_ms >= RTE_MAX(idle->busy_until_ms, idle->moving_until_ms) &&
	       core->command_seen == CORE_RUN && core->parking.count == 0 && !has_unsent(core);
}

/* Requests that wait for a core without a CPU are noticed only if it oversleeps. So a rest is no longer than the time since the last request. */
static uint64_t rest_ms_max(struct core_idle *idle, const struct core *core)
{
	uint64_t asked = core_counters_asked(&core->counters);

	if (asked != idle->asked)
		idle->asked_ms = core->now_ms;
	idle->asked = asked;
	return RTE_MIN(core->now_ms - idle->asked_ms + REST_MS_MIN, (uint64_t)CORE_REST_MS_MAX);
}

/* When the core needs a turn though nothing wakes it. */
static uint64_t due_ms_of(struct core_idle *idle, struct core *core)
{
	uint64_t due_ms = core->now_ms + rest_ms_max(idle, core);

	if (!core_is_worker(core))
		return due_ms;
	due_ms = RTE_MIN(due_ms, shard_rest_due_ms(&idle->shard, core->shard, core->now_ms));
	return RTE_MIN(due_ms, copy_rest_due_ms(core));
}

static void rest(struct core_idle *idle, struct core *core, uint32_t ms)
{
	uint64_t before_ms = core->now_ms;

	__atomic_store_n(&core->rests, core->rests + 1, __ATOMIC_RELAXED);
	idle->is_woken_by_port = core_sleep(core, ms * NS_PER_MS, true);
	copy_rest_end(core, (uint32_t)(core_clock_now_ms(&core->clock, rte_rdtsc()) - before_ms));
}

/* A port that has woken the core in vain may go on like that, so every other nap is without it. */
static void nap(struct core_idle *idle, struct core *core, uint32_t naps)
{
	uint32_t ns = IDLE_SLEEP_NS_MIN + naps * (IDLE_SLEEP_NS_MIN / 10);

	idle->is_woken_by_port =
		core_sleep(core, RTE_MIN(ns, CORE_NAP_NS_MAX), !idle->is_woken_by_port);
}

static uint32_t turns_before_sleep(const struct core_idle *idle, const struct core *core)
{
	if (!core->shared->idle_adaptive)
		return IDLE_TURNS_BEFORE_SLEEP_BESIDE_SPINNING;
	if (core_sleep_is_in_guest(core) || core->now_ms < idle->moving_until_ms)
		return IDLE_TURNS_BEFORE_SLEEP_WOKEN;
	if (!core_sleep_is_woken(core))
		return IDLE_TURNS_BEFORE_SLEEP;
	/* memcached's threads need the CPU, and their mail wakes the worker */
	if (core->shared->has_guest_cores && core->shared->port->datagrams)
		return IDLE_TURNS_BEFORE_SLEEP_WOKEN;
	return core->now_ms < idle->busy_until_ms ? IDLE_TURNS_BEFORE_SLEEP
						  : IDLE_TURNS_BEFORE_SLEEP_WOKEN;
}

/* After a turn without anything to do. */
static void be_idle(struct core_idle *idle, struct core *core)
{
	uint32_t turns = turns_before_sleep(idle, core);
	uint64_t due_ms;

	if (idle->turns < turns ||
	    (core_is_worker(core) && port_wake_has_frames(core->shared->port, core->index)))
		return;
	due_ms = core->guest.due_ms ? core->guest.due_ms(core->guest.context) : UINT64_MAX;
	if (due_ms == 0)
		return;
	due_ms = may_rest(idle, core) ? RTE_MIN(due_ms, due_ms_of(idle, core)) : core->now_ms;
	if (due_ms > core->now_ms)
		rest(idle, core, (uint32_t)(due_ms - core->now_ms));
	else
		nap(idle, core, idle->turns - turns);
}

void core_idle_init(struct core_idle *idle, const struct core *core)
{
	*idle = (struct core_idle){ .round_ticks = rte_get_tsc_hz() * MOVE_ROUND_NS / 1000000000u };
	prctl(PR_SET_TIMERSLACK, TIMER_SLACK_NS);
	if (core->shared->idle_adaptive)
		thread_slice_set(SLICE_NS);
}

void core_idle_after_turn(struct core_idle *idle, struct core *core, bool has_worked)
{
	const struct core_shared *shared = core->shared;
	uint64_t busy_turns = core->counters.values[COUNT_BUSY_TURNS];
	bool is_worker = core_is_worker(core);
	bool had_packets = busy_turns != idle->busy_turns;

	if (is_worker && !shared->idle_adaptive && !shared->idle_yields)
		return;
	idle->busy_turns = busy_turns;
	idle->turns = has_worked ? 0 : RTE_MIN(idle->turns + 1, UINT32_C(1) << 16);
	if (has_worked)
		note_work(idle, core->now_ms);
	if (core->lanes.moving > 0 || copy_core_is_syncing(core))
		idle->moving_until_ms = core->now_ms + MOVING_AFTER_MS;
	if (is_worker && shared->idle_adaptive)
		tell_housekeeper(idle, core);
	if (had_packets) {
		idle->is_woken_by_port = false;
	} else if (!is_worker) {
		if (!has_worked)
			be_idle(idle, core);
	} else if (has_worked || shard_rest_is_behind(core->shard)) {
		if (rte_rdtsc() >= idle->offer_at_tsc)
			offer_cpu(idle);
	} else if (shared->idle_yields) {
		offer_cpu(idle);
	} else {
		be_idle(idle, core);
	}
}
