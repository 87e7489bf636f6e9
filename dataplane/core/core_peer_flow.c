/* SPDX-License-Identifier: BSD-3-Clause */
/* Schedules the PINGs on a suspected flow, and judges their answers. */
#include "dataplane/core/core_peer_flow.h"

#include "storage/base/limits.h"
#include "storage/base/prng.h"

/* PINGs are at least so far apart. The longer time holds while the peer answers on no flow. */
#define ASK_MS 100u
#define SILENT_MS 2000u
/* A flow is dead after so many answered control PINGs over this time. A stalled worker looks the
 * same, but its node has announced it by then.
 */
#define DEAD_COUNT 12u
#define DEAD_MS 4000u

void peer_flow_report(struct peer_flow_test *test, struct peer_flow flow)
{
	__atomic_store_n(&test->report, 1 + flow.from * WORKER_COUNT_MAX + flow.to,
			 __ATOMIC_RELAXED);
}

uint32_t peer_flow_sequence(const struct peer_flow_test *test, enum peer_flow_role role)
{
	return PEER_FLOW_MARK | ((uint32_t)test->serial * PEER_FLOW_ROLES + role);
}

void peer_flow_answered(struct peer_flow_test *test, uint32_t sequence)
{
	__atomic_store_n(&test->answers[sequence % PEER_FLOW_ROLES], sequence, __ATOMIC_RELAXED);
}

static bool take_answer(struct peer_flow_test *test, enum peer_flow_role role)
{
	return __atomic_exchange_n(&test->answers[role], 0, __ATOMIC_RELAXED) ==
	       peer_flow_sequence(test, role);
}

static void take_report(struct peer_flow_test *test, uint64_t now_ms)
{
	const uint32_t report = __atomic_exchange_n(&test->report, 0, __ATOMIC_RELAXED);

	test->is_running = report != 0;
	if (!test->is_running)
		return;
	test->flows[PEER_FLOW_SUSPECT] =
		(struct peer_flow){ (uint16_t)((report - 1) / WORKER_COUNT_MAX),
				    (report - 1) % WORKER_COUNT_MAX };
	test->serial++;
	test->control_count = 0;
	test->last_ms = now_ms;
}

/* Any fixed order has long runs of dead flows for some fault, such as a closed port or a bond. */
static struct peer_flow draw_flow(uint16_t own_workers, uint16_t peer_workers, uint64_t seed)
{
	struct prng random;
	struct peer_flow flow;

	prng_init(&random, seed);
	flow.from = (uint16_t)(prng_next(&random) % own_workers);
	flow.to = (uint16_t)(prng_next(&random) % peer_workers);
	return flow;
}

bool peer_flow_ask(struct peer_flow_test *test, uint16_t own_workers, uint16_t peer_workers,
		   uint64_t now_ms)
{
	bool is_silent;

	if (now_ms < test->asked_ms + ASK_MS || own_workers * peer_workers <= 1)
		return false;
	/* The peer may have started again with fewer workers. */
	if (!test->is_running || take_answer(test, PEER_FLOW_SUSPECT) ||
	    test->flows[PEER_FLOW_SUSPECT].to >= peer_workers)
		take_report(test, now_ms);
	if (!test->is_running)
		return false;
	is_silent = now_ms >= test->last_ms + SILENT_MS;
	if (is_silent)
		test->control_count = 0;
	if (take_answer(test, PEER_FLOW_CONTROL)) {
		if (test->control_count++ == 0)
			test->first_ms = now_ms;
		test->last_ms = now_ms;
	} else if (is_silent && now_ms < test->asked_ms + SILENT_MS) {
		return false;
	} else {
		test->flows[PEER_FLOW_CONTROL] = draw_flow(own_workers, peer_workers, now_ms);
	}
	test->asked_ms = now_ms;
	return true;
}

bool peer_flow_is_dead(const struct peer_flow_test *test)
{
	return test->is_running && test->control_count >= DEAD_COUNT &&
	       test->last_ms >= test->first_ms + DEAD_MS;
}
