/* SPDX-License-Identifier: BSD-3-Clause */
/* Where the request path calls replication: before a write, after each operation, before the reply.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_HOOKS_H
#define DATAPLANE_REPLICATION_REPLICATION_HOOKS_H

#include "dataplane/replication/replication_query.h"
#include "dataplane/replication/replication_send.h"
#include "dataplane/replication/replication_wait.h"
#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_opcode.h"

/* These hooks never call back into the request path. On a node without backups each costs one
 * comparison.
 *
 * Thread safety: only the core's own thread uses them.
 */

/* ---- before a write ---- */

enum [[nodiscard]] write_admission {
	WRITE_ADMITTED,
	/* A stream is full, so the request is answered RETRY. */
	WRITE_PUT_OFF,
	/* A stream is full and the worker is overloaded, so the request is dropped. */
	WRITE_SHED,
};

/* Decides whether a request that writes may run, before any of it is executed. */
static inline enum write_admission replication_admit(struct core *core,
						     const struct request *request)
{
	if (likely(!core->has_backups) || replication_wait_may_write(core, request))
		return WRITE_ADMITTED;
	return replication_wait_sheds(core, request) ? WRITE_SHED : WRITE_PUT_OFF;
}

/* Returns whether a write to another node's partition may be forwarded there. */
static inline bool replication_may_forward(const struct core *core, uint32_t partition)
{
	return !core->has_backups || replication_query_may_forward(core, partition);
}

/* Returns WIRE_OK if this node and the partition's backups have memory for a write. Otherwise it
 * returns the status with which to refuse the write.
 */
static inline enum wire_status replication_room(struct core *core, uint32_t partition,
						bool adds_key)
{
	return core->has_backups ? replication_send_room(core, partition, adds_key) : WIRE_OK;
}

/* Returns whether the request writes on a node with backups, so that its operations need
 * replication_before_write() and replication_after_operation().
 */
static inline bool replication_covers(const struct core *core, const struct request *request)
{
	return unlikely(core->has_backups) && request->has_dedup_slot;
}

/* Refuses operation 'i' of the batch if a backup's lease is over or a new backup lags, and notes whether memory may be
 * short. After the lease a backup may own the partition and have a client send its write anew,
 * which this node must not execute twice.
 */
static inline void replication_before_write(struct core *core, uint32_t i)
{
	uint32_t partition = core->batch.keys.keys[i].partition;
	struct request_op *op = &core->batch.ops[i];

	if (likely(core->now_ms < core->replication->writable_until_ms &&
		   !core->replication->is_full && core->replication->slowing_count == 0))
		return;
	if (op->refusal == WIRE_OK && wire_opcode_rule(op->wire.opcode)->is_write &&
	    replication_send_is_backed_up(core, partition))
		op->refusal = WIRE_RETRY;
	if (likely(op->refusal == WIRE_OK))
		op->refusal = (uint8_t)replication_send_judge_lease(core, partition);
	core->may_be_full |= replication_send_may_be_full(core, partition);
}

/* Lets the streams grow before a piece of an upload is stored, which may complete parts of 'size'
 * bytes.
 */
static inline void replication_before_piece(struct core *core, const struct request *request,
					    uint16_t partition, uint32_t size)
{
	if (core->has_backups)
		replication_wait_widen(core, request, partition, size);
}

/* Returns whether all parts of a value of 'size' bytes may be stored by one operation. */
static inline bool replication_takes_value(struct core *core, const struct request *request,
					   uint16_t partition, uint32_t size)
{
	return !core->replication || replication_wait_takes_value(core, request, partition, size);
}

/* ---- after each operation ---- */

static inline void replication_after_piece(struct core *core, const struct request *request,
					   uint16_t partition)
{
	if (core->has_backups)
		replication_wait_pace(core, request, partition);
}

/* Sends the backups the 'answer' to a write, behind the write's own records. */
static inline void replication_after_operation(struct core *core, struct request *request,
					       uint32_t i, const uint8_t *answer)
{
	replication_query_note(core, request, i, answer);
}

/* ---- before the reply ---- */

/* Notes which streams the batch's 'answers' must wait for. A request that spans several batches
 * calls this before each is emptied.
 */
static inline void replication_note_batch(struct core *core, const struct request *request,
					  const uint8_t *answers)
{
	if (core->has_backups)
		replication_wait_note(core, request, 0, core->batch.keys.count, answers);
}

/* Lets the reply to the batch's only request wait until the replicas have all writes of the
 * partition. A continuation that changes nothing must not be answered while a failover could still
 * undo its lead.
 */
static inline void replication_await_partition(struct core *core, uint16_t partition)
{
	if (core->has_backups)
		replication_wait_note_partition(core, partition);
}

/* Lets the reply to the batch's only request leave without waiting for backups. A failover may undo
 * what it says, so this is only for the reads of a tentative reservation.
 */
static inline void replication_skip_waiting(struct core *core)
{
	if (core->has_backups)
		core->replication->noted_ops = UINT64_MAX;
}

/* Returns whether the reply must wait for backups. If so, '*need' names the streams, and the caller
 * passes it to replication_hold() instead of sending the reply.
 */
static inline bool replication_before_reply(struct core *core, struct request *request,
					    struct copy_need *need)
{
	if (likely(!core->has_backups))
		return false;
	*need = replication_wait_need(core, request);
	return need->streams != 0;
}

static inline void replication_hold(struct core *core, const struct request *request,
				    const struct copy_need *need)
{
	replication_wait_hold(core, request, need);
}

#endif
