/* SPDX-License-Identifier: BSD-3-Clause */
/* Admits writes only if their streams have room, and holds replies until the backups have what they
 * reveal. So no failover undoes an answer, unless 'answers_at_once' is set.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_WAIT_H
#define DATAPLANE_REPLICATION_REPLICATION_WAIT_H

#include "dataplane/replication/replication_state.h"

/* Whether the request's writes and its reply find room in all their streams. If not, it is answered
 * RETRY or dropped.
 */
bool replication_wait_may_write(struct core *core, const struct request *request);
/* Whether a request without room is dropped, because the worker is overloaded. Acknowledgements
 * wait in the port's queue behind such requests, and a RETRY costs nearly as much as a write.
 */
bool replication_wait_sheds(struct core *core, const struct request *request);
/* Lets the partition's streams borrow for 'size' bytes of the request's records, if its values are
 * large, and for the batch's replies.
 */
void replication_wait_widen(struct core *core, const struct request *request, uint32_t partition,
			    uint32_t size);
/* Whether all streams of the partition take a value of 'size' bytes at once, and keep room for
 * others.
 */
bool replication_wait_takes_value(struct core *core, const struct request *request,
				  uint32_t partition, uint32_t size);

/* A part was stored. If a stream is behind, the answer to a node's proxy waits for it, so that the
 * client sends no faster than the stream.
 */
void replication_wait_pace(struct core *core, const struct request *request, uint16_t partition);
/* Whether each copy of the partition has room for so many bytes of records. */
bool replication_wait_may_tell(const struct core *core, uint32_t partition, uint32_t size);
/* The version that 'answer', to operation 'i' of the batch, tells of; 0 = none. Behind a CAS value
 * that is the version of the item which the operation has found or made, or the partition's newest
 * if it has removed the item.
 */
uint64_t replication_wait_version(const struct core *core, uint32_t i, const uint8_t *answer);
/* Notes what the answers to operations first..end-1 of the batch, from 'answer' on, have to wait
 * for: for requests of several batches.
 */
void replication_wait_note(struct core *core, const struct request *request, uint32_t first,
			   uint32_t end, const uint8_t *answer);
/* What the reply to a request that was executed has to wait for; no streams: it may go. A read that
 * cannot wait gets the answers RETRY.
 */
struct copy_need replication_wait_need(struct core *core, struct request *request);
/* Takes the request's mbuf, with the finished frame of a reply that has to wait. Its deduplication
 * slot is committed when the reply goes.
 */
void replication_wait_hold(struct core *core, const struct request *request,
			   const struct copy_need *need);
/* Lets replies go as long as core->tx has room. */
void replication_wait_release(struct core *core);
/* Keeps the held replies of a session that has ended out of the replay window. */
void replication_wait_forget(struct core *core, uint32_t session_id, uint64_t token);
/* Drops replies that have waited for too long, and fits their memory to the streams. */
void replication_wait_expire(struct core *core);

/* Whether any core may answer at once with a live item of the worker 'owner', or for NULL with a
 * miss.
 */
bool replication_wait_may_answer(struct core *core, const struct core *owner, uint32_t partition,
				 const struct item *item);

#endif
