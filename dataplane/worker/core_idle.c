/* SPDX-License-Identifier: BSD-3-Clause */
/* Idling of a core, for each value of data.idle. */
#include "dataplane/worker/core_idle.h"

#include "dataplane/replication/copy_core.h"

#include <rte_cycles.h>
#include <sched.h>
#include <sys/prctl.h>

#include "dataplane/worker/request_watch.h"
#include "dataplane/worker/thread_slice.h"

/* Adaptive idling: after so many turns without a packet sleep, longer each time. A sleep bounds the latency of the first
 * packet after a pause.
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
/* A worker that shares its CPU offers it to other threads after so much work for a move. */
#define OFFER_NS 90000u

bool core_is_woken(const struct core *core)
{
	const struct core_shared *shared = core->shared;

	return !core_is_worker(core) ||
	       (core->guest.wait && shared->port->datagrams && shared->idle_adaptive);
}

/* Sleeps until something comes for the port or the guest, or mail. Mail that was sent before the sender could see that this core sleeps is seen
 * here.
 */
static void wait_with_guest(struct core *core, uint32_t ns)
{
	struct core_guest *guest = &core->guest;

	__atomic_store_n(&guest->is_asleep, 1, __ATOMIC_RELAXED);
	__atomic_thread_fence(__ATOMIC_SEQ_CST);
	if (!mailbox_has_mail(core->shared->mailboxes, core->index))
		guest->wait(guest->context, ns);
	__atomic_store_n(&guest->is_asleep, 0, __ATOMIC_RELAXED);
}

/* A core that sleeps executes nothing by old routes, so barriers do not wait for it. Going online has a full fence, as
 * dataplane_barrier_passed() has: who saw the core asleep has published routes that its next turn finds. Parked requests are
 * to meet each set of routes, so a core that has some is waited for.
 */
static void sleep_ns(struct core *core, uint32_t ns)
{
	uint64_t routes_seen = core->routes_seen;

	core_count(&core->counters, COUNT_SLEEPS);
	if (core->parking.count == 0)
		__atomic_store_n(&core->routes_seen, UINT64_MAX, __ATOMIC_RELEASE);
	reader_offline(core->reader);
	if (core->guest.wait)
		wait_with_guest(core, ns);
	else
		port_wait(core->shared->port, (uint16_t)core->index, ns);
	__atomic_store_n(&core->routes_seen, routes_seen, __ATOMIC_RELAXED);
	reader_online(core->reader);
	request_watch_wake(core, rte_rdtsc(), ns);
}

/* After a turn without anything to do. */
static void be_idle(struct core *core, const struct core_idle *idle)
{
	uint32_t turns;
	uint32_t sleeps;
	uint32_t ns;

	turns = core_is_woken(core) || core->now_ms < idle->moving_until_ms
			? IDLE_TURNS_BEFORE_SLEEP_WOKEN
			: IDLE_TURNS_BEFORE_SLEEP;
	if (!core->shared->idle_adaptive)
		turns = IDLE_TURNS_BEFORE_SLEEP_BESIDE_SPINNING;
	if (idle->turns < turns)
		return;
	sleeps = idle->turns - turns;
	ns = IDLE_SLEEP_NS_MIN + sleeps * (IDLE_SLEEP_NS_MIN / 10);
	sleep_ns(core, ns < CORE_SLEEP_NS_MAX ? ns : CORE_SLEEP_NS_MAX);
}

static void offer_cpu(struct core_idle *idle)
{
	sched_yield();
	idle->offer_at_tsc = rte_rdtsc() + idle->offer_ticks;
}

void core_idle_init(struct core_idle *idle, const struct core *core)
{
	*idle = (struct core_idle){ .offer_ticks = rte_get_tsc_hz() * OFFER_NS / 1000000000u };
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
	idle->turns = has_worked ? 0 : RTE_MIN(idle->turns + 1, UINT32_C(1) << 20);
	if (core->lanes.moving > 0 || copy_core_is_syncing(core))
		idle->moving_until_ms = core->now_ms + MOVING_AFTER_MS;
	if (had_packets)
		return;
	if (has_worked) {
		if (is_worker && rte_rdtsc() >= idle->offer_at_tsc)
			offer_cpu(idle);
	} else if (is_worker && shared->idle_yields) {
		offer_cpu(idle);
	} else {
		be_idle(core, idle);
	}
}
