/* SPDX-License-Identifier: BSD-3-Clause */
/* Admits writes only if their streams have room, and holds replies until the backups have what they
 * reveal. So no failover undoes an answer, unless 'answers_at_once' is set.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_WAIT_H
#define DATAPLANE_REPLICATION_REPLICATION_WAIT_H

#include "dataplane/replication/replication_state.h"

/* Returns whether the request's writes and its reply find room in all their streams. If not, it is
 * answered RETRY or dropped.
 */
bool replication_wait_may_write(struct core *core, const struct request *request);
/* Returns whether a request without room is dropped, because the worker is overloaded.
 * Acknowledgements wait in the port's queue behind such requests, and a RETRY costs nearly as much
 * as a write.
 */
bool replication_wait_sheds(struct core *core, const struct request *request);
/* Lets the partition's streams borrow for 'size' bytes of the request's records, if its values are
 * large, and for the batch's replies.
 */
void replication_wait_widen(struct core *core, const struct request *request, uint32_t partition,
			    uint32_t size);
/* Returns whether all streams of the partition take a value of 'size' bytes at once, and keep room
 * for others.
 */
bool replication_wait_takes_value(struct core *core, const struct request *request,
				  uint32_t partition, uint32_t size);

/* Makes the reply to a stored part of a large value wait if a stream of the partition is behind and
 * the sender is a proxy. The proxy then sends no faster than the stream.
 */
void replication_wait_pace(struct core *core, const struct request *request, uint16_t partition);
/* Returns whether the stream to each backup of the partition has room for 'size' bytes of records.
 */
bool replication_wait_may_tell(const struct core *core, uint32_t partition, uint32_t size);
/* Returns the version that 'answer', to operation 'i' of the batch, reveals, or 0 for none. If the
 * answer has a CAS value instead, it returns the item's version, or after a removal the
 * partition's.
 */
uint64_t replication_wait_version(const struct core *core, uint32_t i, const uint8_t *answer);
/* Notes which streams the answers to operations first..end-1 of the batch must wait for. 'answer'
 * points to the first of them.
 */
void replication_wait_note(struct core *core, const struct request *request, uint32_t first,
			   uint32_t end, const uint8_t *answer);
/* Notes that the reply must wait for the streams that lack a write of the partition. */
void replication_wait_note_partition(struct core *core, uint16_t partition);
/* Returns the streams that an executed request's reply must wait for; with none it may be sent. If
 * a read finds no room to wait, its answers are changed to RETRY.
 */
struct copy_need replication_wait_need(struct core *core, struct request *request);
/* Holds the request's finished reply until the streams in 'need' are acknowledged, and frees its
 * mbuf. The deduplication slot is committed when the reply is sent.
 */
void replication_wait_hold(struct core *core, const struct request *request,
			   const struct copy_need *need);
/* Sends the held replies whose writes are acknowledged, while the transmit buffer has room. */
void replication_wait_release(struct core *core);
/* Keeps the held replies of a session that has ended out of the replay window. */
void replication_wait_forget(struct core *core, uint32_t session_id, uint64_t token);
/* Drops replies that have waited for too long, and fits their memory to the streams. */
void replication_wait_expire(struct core *core);

/* Returns whether 'core' may answer a read of 'item' without waiting for backups. 'owner' is the
 * partition's worker, and a NULL item means a miss. Any core may ask.
 */
bool replication_wait_may_answer(struct core *core, const struct core *owner, uint32_t partition,
				 const struct item *item);

/* Returns how many backups of the partition have acknowledged all up to the worker's 'turn', and adds
 * the others to '*lagging_count'. For the present turn it asks them for a new acknowledgement, so
 * that one which has just died does not count.
 */
uint32_t replication_wait_count(struct core *core, uint32_t partition, uint64_t turn,
				uint32_t *lagging_count);

#endif
