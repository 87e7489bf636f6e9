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

/* ---- the order of reads that reserve a key ---- */

/* A read keeps its entry for its way back and its next stay. Another read that needs the same entry
 * counts as new until then.
 */
#define WAITER_KEPT_MS (WIRE_RESERVATION_WAIT_MS + REQUEST_LOCAL_REPEAT_MS)

static struct reservation_waiter *waiter_of(struct core *core, uint32_t options)
{
	return &core->reservations
			.waiters[(options >> WIRE_OPTIONS_HOLDER_SHIFT) % RESERVATION_WAITERS];
}

/* Returns since when a read that reserves has been waiting, if it was put off before. Otherwise it
 * returns UINT64_MAX.
 */
static uint64_t first_wait_ms(struct core *core, const struct parked_request *parked)
{
	const uint32_t options = request_options(&core_mail(parked->mbuf)->view);
	const struct reservation_waiter *waiter = waiter_of(core, options);

	return wire_options_reserve(options) && waiter->options == options ? waiter->since_ms
									   : UINT64_MAX;
}

/* Remembers a request that gets RETRY instead of its reservation. */
static void note_put_off(struct core *core, uint32_t options, uint64_t since_ms)
{
	struct reservation_waiter *waiter = waiter_of(core, options);

	if (!wire_options_reserve(options))
		return;
	if (waiter->options != options && core->now_ms >= waiter->until_ms)
		*waiter = (struct reservation_waiter){ .options = options, .since_ms = since_ms };
	if (waiter->options == options)
		waiter->until_ms = core->now_ms + WAITER_KEPT_MS;
}

/* Moves a read that was put off before from the list's end ahead of the reads that have waited less
 * long for its slot. Otherwise chance would choose the next holder whenever the turns of all
 * waiters take longer than one stay in the list.
 */
static void restore_turn(struct core *core)
{
	struct parked_request *const all = core->parking.requests;
	uint32_t at = core->parking.count - 1;
	const struct parked_request read = all[at];
	const uint64_t since_ms = first_wait_ms(core, &read);

	for (uint32_t i = at; since_ms != UINT64_MAX && i-- > 0;) {
		if (all[i].cause.is_reservation && all[i].cause.index == read.cause.index &&
		    wire_options_reserve(request_options(&core_mail(all[i].mbuf)->view)) &&
		    first_wait_ms(core, &all[i]) > since_ms) {
			all[at] = all[i];
			all[i] = read;
			at = i;
		}
	}
}

/* ---- parking ---- */

bool request_park(struct core *core, struct rte_mbuf *mbuf, const struct packet_view *view,
		  struct parked_cause cause)
{
	struct core_parking *parking = &core->parking;
	uint64_t since_ms = parking->since_ms ? parking->since_ms : core->now_ms;
	uint32_t parked_max = core->shared->parked_max ? core->shared->parked_max : PARKED_MAX;
	const struct parked_request parked = { mbuf, since_ms, cause };

	/* A request waits for one reservation only, because several busy keys may never be free together. Half of the places stay for moves. */
	if (cause.is_reservation && (parking->since_ms != 0 || parking->count >= parked_max / 2)) {
		note_put_off(core, request_options(view), since_ms);
		return false;
	}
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
	if (cause.is_reservation)
		restore_turn(core);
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
