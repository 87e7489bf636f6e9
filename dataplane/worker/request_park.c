/* SPDX-License-Identifier: BSD-3-Clause */
/* A list in order of arrival, looked through when there is a new route table, a reservation has ended, or somebody has waited for too long. */
#include "dataplane/worker/request_park.h"

#include <rte_branch_prediction.h>

#include "dataplane/core/core_outbox.h"
#include "dataplane/worker/request_reserve.h"

static void set_count(struct core_parking *parking, uint32_t count)
{
	__atomic_store_n(&parking->count, count, __ATOMIC_RELAXED);
}

static_assert(WIRE_RESERVATION_WAIT_MS < REQUEST_LOCAL_REPEAT_MS,
	      "a front hears of a reservation before it repeats its request or gives it up");

static uint64_t due_ms_of(const struct parked_request *parked)
{
	return parked->since_ms +
	       (parked->cause.is_reservation ? WIRE_RESERVATION_WAIT_MS : PARKED_MS_MAX);
}

static bool is_over(const struct core *core, const struct parked_request *parked)
{
	return core->now_ms >= due_ms_of(parked);
}

static void keep(struct core_parking *parking, const struct parked_request *parked)
{
	if (parking->count == 0 || due_ms_of(parked) < parking->due_ms)
		parking->due_ms = due_ms_of(parked);
	parking->requests[parking->count] = *parked;
	set_count(parking, parking->count + 1);
}

bool request_park(struct core *core, struct rte_mbuf *mbuf, const struct packet_view *view,
		  struct parked_cause cause)
{
	struct core_parking *parking = &core->parking;
	uint64_t since_ms = parking->since_ms ? parking->since_ms : core->now_ms;
	uint32_t parked_max = core->shared->parked_max ? core->shared->parked_max : PARKED_MAX;
	const struct parked_request parked = { mbuf, since_ms, cause };

	/* A request waits for one reservation only, because several busy keys may never be free together. Half of the places stay for moves. */
	if (cause.is_reservation && (parking->since_ms != 0 || parking->count >= parked_max / 2))
		return false;
	if (parking->count == parked_max || is_over(core, &parked)) {
		core_count(&core->counters, COUNT_PARKED_REFUSED);
		return false;
	}
	core_stow(core, mbuf, view);
	if (parking->since_ms == 0) {
		core_count(&core->counters,
			   cause.is_reservation ? COUNT_RESERVATION_WAITS : COUNT_REQUESTS_PARKED);
		core_mail(mbuf)->arrived = core_stamp(core->arrived_tsc);
	}
	keep(parking, &parked);
	return true;
}

static bool is_parked(const struct core *core, uint32_t partition)
{
	uint8_t access = core->route->access[partition];

	return access == ROUTE_WRITES_PARKED || access == ROUTE_PARKED;
}

/* Whether it has to be looked at. A request that waits for writes alone may go on as soon as anything about its partition
 * changed; what then still has to wait is parked again.
 */
static bool may_go(const struct core *core, const struct parked_request *parked)
{
	const uint32_t index = parked->cause.index;

	if (is_over(core, parked))
		return true;
	return parked->cause.is_reservation
		       ? !request_awaits_reservation(core, &core_mail(parked->mbuf)->view, index)
		       : !is_parked(core, index);
}

/* The list is written anew from its start, never beyond what was read of it: each request read is kept, or parked again, at
 * most once. A pass goes on after each burst where it was.
 */
bool request_park_begin_burst(struct core *core)
{
	struct core_parking *parking = &core->parking;

	if (parking->pass_next < parking->pass_end)
		return true;
	if (likely(parking->looked_at == core->route->serial && core->now_ms < parking->due_ms &&
		   !core->reservations.has_passing))
		return false;
	parking->pass_next = 0;
	parking->pass_end = parking->count;
	set_count(parking, 0);
	return true;
}

struct rte_mbuf *request_park_next(struct core *core, struct parked_cause *cause)
{
	struct core_parking *parking = &core->parking;

	while (parking->pass_next < parking->pass_end) {
		struct parked_request parked = parking->requests[parking->pass_next++];

		if (may_go(core, &parked)) {
			parking->since_ms = parked.since_ms;
			*cause = parked.cause;
			return parked.mbuf;
		}
		keep(parking, &parked);
	}
	return NULL;
}

bool request_park_end_burst(struct core *core)
{
	struct core_parking *parking = &core->parking;

	parking->since_ms = 0;
	if (parking->pass_next < parking->pass_end)
		return true;
	/* The writes that waited for a reservation have run. Another pass gives the key to its next holder. */
	if (request_free_reservations(core)) {
		parking->due_ms = 0;
		return true;
	}
	parking->looked_at = core->route->serial;
	return false;
}
