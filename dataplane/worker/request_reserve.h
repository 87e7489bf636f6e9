/* SPDX-License-Identifier: BSD-3-Clause */
/* The owner's side of reservations, which let a front read a busy key and write it back before any
 * other write.
 */
#ifndef DATAPLANE_WORKER_REQUEST_RESERVE_H
#define DATAPLANE_WORKER_REQUEST_RESERVE_H

#include "dataplane/core/request_local.h"
#include "dataplane/wire/wire_options.h"

/* A slot for a reservation has three states:
 *
 *   free --a read reserves--> held --its holder ends it--> passing --parked writes ran--> free
 *                              +--------------------its time is over--------------------> free
 *
 * A key's digest chooses its slot. Writes wait while their key is held, and reads that reserve wait
 * until their slot is free. Both are parked. The holder still writes with a condition, so a
 * reservation that is lost by its time, a move or a failover costs only another attempt.
 *
 * Thread safety: only the core's own thread uses this.
 */
#define RESERVATION_NONE UINT32_MAX

/* Returns the options of a proxy's request, or 0 for a client's request. */
static inline uint32_t request_options(const struct packet_view *view)
{
	return view->source_ipv4 == REQUEST_LOCAL_IPV4 ? view->wire.map_version : 0;
}

/* Returns whether any key of this worker may be reserved now. */
static inline bool request_may_meet_reservation(const struct core *core)
{
	return core->now_ms < core->reservations.until_ms;
}

/* Reserves the key of the request's first operation. Returns RESERVATION_NONE if the request may be
 * executed, else the slot to wait for.
 */
uint32_t request_reserve(struct core *core, const struct request *request);

/* Returns whether the PUT_PART that is operation 'i' of the batch comes from the latest holder of
 * its key.
 */
bool request_is_part_of_holder(const struct core *core, const struct request *request, uint32_t i);

/* Returns whether a write that was answered 'status' will be sent again. Its reservation and its
 * upload then go on.
 */
static inline bool request_comes_again(uint8_t status)
{
	return status == WIRE_RETRY || status == WIRE_NO_UPLOAD;
}

/* Ends the reservation that the request names, if it still holds. */
void request_end_reservation(struct core *core, const struct request *request);

/* Gives REFUSAL_RESERVED to the writes among operations first..end-1 of the batch whose keys others
 * hold, and to a client's later reads of such keys. Returns the slot of the first such write, or
 * RESERVATION_NONE.
 */
uint32_t request_refuse_reserved(struct core *core, const struct request *request, uint32_t first,
				 uint32_t end);

/* Returns whether a request that was parked for the key reservation in 'slot' has to wait longer.
 */
bool request_awaits_reservation(const struct core *core, const struct packet_view *view,
				uint32_t slot);

/* Lets ended reservations be taken again, after a pass over the parked requests. Returns whether
 * there were any.
 */
bool request_free_reservations(struct core *core);

#endif
