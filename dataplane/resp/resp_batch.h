/* SPDX-License-Identifier: BSD-3-Clause */
/* Splits commands into tasks on single keys, and joins the replies of these tasks. */
#ifndef DATAPLANE_RESP_RESP_BATCH_H
#define DATAPLANE_RESP_RESP_BATCH_H

#include "dataplane/resp/resp_state.h"

/* Makes the session's 'batch' of one lasting command, or of those of a transaction with its 'watch'. False: there is no memory, and the
 * caller keeps the commands.
 */
bool resp_batch_create(struct resp_session *session, struct resp_command *commands,
		       const struct resp_watch *watch);

/* Makes the tasks of the session's new batch, as far as it has time for their scripts. Returns RESP_NOTHING, or the error that is sent
 * instead; the caller then destroys the batch.
 */
struct resp_reply resp_batch_split(struct resp_session *session);

/* Advances 'begun' to the next task that needs a reply slot, and returns that task. Returns NULL if none is left. */
static inline struct resp_task *resp_batch_next_task(struct resp_batch *batch)
{
	for (; batch->begun < batch->count; batch->begun++) {
		struct resp_task *task = &batch->tasks[batch->begun];

		if (task->key.at && !task->follows)
			return task;
	}
	return NULL;
}

/* Bytes of the batch, with its commands and replies. Accepts NULL. */
uint64_t resp_batch_size(const struct resp_batch *batch);

/* Accepts NULL. */
void resp_batch_destroy(struct front_host *host, struct resp_batch *batch);

/* All tasks are done. Afterwards their replies, one after the other, are the reply of the batch. */
void resp_batch_join(struct front_host *host, struct resp_batch *batch);

/* Half-built replies would wait for each other's room. So while half of the room is used, this joins the tasks up to 'last', which are
 * done, as far as they can be sent. A key of such an MGET that fails afterwards is an error within the array.
 * It also joins them if all later keys of an MGET have succeeded.
 */
void resp_batch_join_early(struct front_host *host, struct resp_batch *batch,
			   const struct resp_task *last);

/* Returns RESP_NOTHING if a transaction, or MSET, may use a second key. */
struct resp_reply resp_batch_check_second_key(const struct front_host *host, bool is_watching);

#endif
