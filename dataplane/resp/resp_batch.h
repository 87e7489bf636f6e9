/* SPDX-License-Identifier: BSD-3-Clause */
/* Splits a transaction or a command into tasks on single keys, and joins their replies. A
 * transaction's tasks on one key run together, in their order.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_BATCH_H
#define DATAPLANE_RESP_RESP_BATCH_H

#include "dataplane/resp/resp_state.h"

/* Creates the session's 'batch' from one command on the heap, or from a transaction's commands and
 * its 'watch'. Returns false without memory, and the caller then keeps the commands.
 */
bool resp_batch_create(struct resp_session *session, struct resp_command *commands,
		       const struct resp_watch *watch);

/* Makes the tasks of the session's batch, and sets 'is_split' unless a script has to wait. Returns
 * an error if the batch cannot run, and the caller then destroys it. Otherwise returns
 * RESP_NOTHING.
 */
struct resp_reply resp_batch_split(struct resp_session *session);

/* Advances 'begun' to the next task that needs a reply slot, and returns that task. Returns NULL if
 * none is left. Deferred tasks are passed over.
 */
static inline struct resp_task *resp_batch_next_task(struct resp_batch *batch)
{
	for (; batch->begun < batch->count; batch->begun++) {
		struct resp_task *task = &batch->tasks[batch->begun];

		if (task->key.at && !task->follows && !task->is_deferred)
			return task;
	}
	return NULL;
}

/* Bytes of the batch, with its commands and replies. Accepts NULL. */
uint64_t resp_batch_size(const struct resp_batch *batch);

/* Frees the batch with its commands and replies. Accepts NULL. */
void resp_batch_destroy(struct front_host *host, struct resp_batch *batch);

/* Notes the replies of the finished tasks on one key, which begin with 'first'. Returns false once
 * the cluster has failed any write of the batch. The tasks' replies are then freed, because the
 * batch's reply will be one error.
 */
bool resp_batch_note_done(struct front_host *host, struct resp_batch *batch,
			  struct resp_task *first);

/* Combines the replies when all tasks are done. Sent one after the other, they then form the
 * batch's reply. After a failed write that is one error, which says "not done" only if all writes
 * have got that error.
 */
void resp_batch_join(struct front_host *host, struct resp_batch *batch);

/* Releases the replies up to 'last' for sending before the batch is done. It does so if all later
 * keys of an MGET have succeeded, or while half of the memory budget is used, because half-built
 * replies could wait for each other's memory. A transaction is held back until it has a value to
 * send. A read that fails afterwards becomes an error within the array. If a write fails
 * afterwards, the caller must close the connection.
 */
void resp_batch_join_early(struct front_host *host, struct resp_batch *batch,
			   const struct resp_task *last);

#endif
