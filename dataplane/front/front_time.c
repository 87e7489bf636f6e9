/* SPDX-License-Identifier: BSD-3-Clause */
/* Shares a thread's time among costly commands, such as scripts and listings. Sessions with short
 * runs never queue behind those with long runs.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/front/front_waiter.h"

#define TURN_WAKES_MAX 16u
/* A session counts as a light user while it takes under a 16th of the thread's time, apart from a
 * burst.
 */
#define BRIEF_SHARE 16u
#define BRIEF_BURST_US 500u
/* A costly command that ends within SHORT_RUN_NS earns its session one credit, and a longer one
 * costs LONG_RUN_CREDITS. A session needs CREDIT_MIN for the queue of short commands, so one with
 * many credits survives an interruption by the kernel.
 */
#define SHORT_RUN_NS 200000u
#define LONG_RUN_CREDITS 4u
#define CREDIT_MIN 2u
#define CREDIT_MAX 16u
/* A session is costly after so many long runs in a row. The first runs of a new script are slow. */
#define LONG_RUNS_MAX 4u
#define DEBT_US_MAX 1000000u
#define REST_FACTOR 3u

/* Returns how far 'busy_until_us' is ahead of the clock, which measures the session's recent use of
 * CPU time. A time in the past wraps to a huge difference, and counts as 0.
 */
static uint32_t debt_us_of(const struct front_session *session)
{
	uint32_t debt_us = session->busy_until_us - (uint32_t)(session->host->core->now_ms * 1000);

	return debt_us <= DEBT_US_MAX ? debt_us : 0;
}

static uint8_t time_kind_of(const struct front_session *session)
{
	if (session->has_overrun)
		return FRONT_OVERTIME;
	if (session->is_listing || debt_us_of(session) >= BRIEF_SHARE * BRIEF_BURST_US)
		return FRONT_TIME;
	return session->credit >= CREDIT_MIN ? FRONT_BRIEF_TIME : FRONT_TRIAL_TIME;
}

bool front_time_is_costly(const struct front_session *session)
{
	return session->has_overrun || session->long_run_count == LONG_RUNS_MAX;
}

static bool has_time(const struct front_host *host, uint8_t kind)
{
	return host->pools.queues[kind].used < FRONT_TURN_NS &&
	       (kind != FRONT_OVERTIME || host->core->now_ms >= host->pools.time.rests_until_ms);
}

bool front_time_ask(const struct front_session *session, struct front_waker waker)
{
	struct front_host *host = session->host;
	const struct front_waiter *waiter = waker.waiter ? *waker.waiter : NULL;
	uint8_t kind = time_kind_of(session);

	/* A session's recorded use of CPU time fades while it waits, but that must not move it from
	 * the queue of heavy users to those of light ones.
	 */
	if (waiter && waiter->kind == FRONT_TIME && kind < FRONT_TIME)
		kind = FRONT_TIME;
	else if (waiter && waiter->kind != kind)
		front_waiter_cancel(host, waker.waiter);
	if (!is_granted(waker, kind) && !has_time(host, kind) &&
	    (!waker.waiter || front_waiter_enqueue(host, waker, kind, 0)))
		return false;
	front_waiter_cancel(host, waker.waiter);
	host->pools.time.running = kind;
	return true;
}

void front_time_count(struct front_session *session, uint64_t ns)
{
	struct front_pools *pools = &session->host->pools;
	uint64_t debt_us = debt_us_of(session);

	assert(pools->time.running >= FRONT_BRIEF_TIME);
	if (pools->time.running == FRONT_TIME)
		debt_us = RTE_MAX(debt_us, BRIEF_SHARE * BRIEF_BURST_US);
	if (ns <= SHORT_RUN_NS)
		session->credit = (uint8_t)RTE_MIN(session->credit + 1u, CREDIT_MAX);
	else
		session->credit -= (uint8_t)RTE_MIN((uint32_t)session->credit, LONG_RUN_CREDITS);
	session->long_run_count =
		ns <= SHORT_RUN_NS ? 0
				   : (uint8_t)RTE_MIN(session->long_run_count + 1u, LONG_RUNS_MAX);
	session->has_overrun &= session->credit < CREDIT_MAX;
	debt_us += BRIEF_SHARE * (session->credit > 0 ? RTE_MIN(ns, SHORT_RUN_NS) : ns) / 1000;
	pools->queues[pools->time.running].used += ns;
	pools->is_busy = true;
	session->busy_until_us = (uint32_t)(session->host->core->now_ms * 1000 +
					    RTE_MIN(debt_us, (uint64_t)DEBT_US_MAX));
}

/* Marks a session whose script was stopped after 'ns'. If it was marked already, all marked
 * sessions pause. 'now_ms' is still the time before the script, so 'ns' is added to the pause.
 */
void front_time_rest(struct front_session *session, uint64_t ns)
{
	struct front_host *host = session->host;

	session->has_overrun = true;
	session->credit = 0;
	if (host->pools.time.running == FRONT_OVERTIME)
		host->pools.time.rests_until_ms =
			host->core->now_ms + (1 + REST_FACTOR) * (ns / 1000000);
}

/* Wakes the first waiters of a queue. The oldest will run in any case, and the others only if the
 * turn has time left.
 */
static void deal_time(struct front_host *host, uint8_t kind)
{
	struct front_pools *pools = &host->pools;

	for (uint32_t i = 0; i < TURN_WAKES_MAX && head_of(pools, kind) && has_time(host, kind);
	     i++)
		front_waiter_wake(pools, head_of(pools, kind),
				  i == 0 ? WAITER_GRANTED : WAITER_WOKEN);
}

void front_time_deal(struct front_host *host)
{
	for (uint32_t kind = FRONT_BRIEF_TIME; kind < FRONT_KINDS; kind++)
		deal_time(host, (uint8_t)kind);
}
