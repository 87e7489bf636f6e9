/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a transaction on several keys free its locks only after it has written its other keys.
 * Otherwise the lock's next holder could read an old value, and overwrite an acknowledged change.
 *
 * Nothing tells a lock from other keys. So each task that may leave its key or a field removed
 * counts as an unlock, wherever it stands in the transaction. All tasks on such a key are deferred
 * until the other writes are answered. A removed key may also be what a later lock guards, so the
 * last RESP_UNLOCKS_IN_TURN unlocks run one after the other. Earlier ones run together, so that a
 * thousand deletes do not take a thousand round trips.
 *
 * In two cases, an unlock waits only for the tasks before it: if commands for different keys keep
 * their order, and if the replies of many reads would pile up behind its own.
 *
 * Where different keys keep their order, a key's last store counts as an unlock too, if earlier tasks
 * name the key. So in GET version, SET page, SET version, the version is written last. A store behind
 * another key's removal does not count if its key was written before that, which may need the lock.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_UNLOCK_H
#define DATAPLANE_RESP_RESP_UNLOCK_H

#include "dataplane/resp/resp_state.h"

#define RESP_UNLOCKS_IN_TURN 4u

/* Finds the unlocks of the session's batch, whose tasks are linked by key, and defers their keys.
 * 'scratch' has room for one number for each task.
 */
void resp_unlock_plan(const struct resp_session *session, uint32_t *scratch);

/* Returns whether an unlock is the next to get a reply slot. */
static inline bool resp_unlock_is_next(const struct resp_batch *batch)
{
	return batch->unlocks.left > 0 && batch->begun > batch->unlocks.due_index;
}

/* Returns the first task on the key of the next unlock, or NULL while that has to wait. */
struct resp_task *resp_unlock_next(const struct resp_session *session);

/* Notes that the task of resp_unlock_next() has got its reply slot. */
void resp_unlock_note_begun(struct resp_batch *batch);

#endif
