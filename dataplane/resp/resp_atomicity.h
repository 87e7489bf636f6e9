/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides whether a transaction or an MSET may use several keys. Godwit runs it key by key, so by
 * default it refuses whatever a program could rely on to be atomic. These remain:
 *
 * - A transaction that only deletes. It does what DEL does with several keys.
 * - In a cache, a batch: plain SETs, deletes, changes of TTLs and reads. A cache evicts each key
 *   alone, so a program cannot count on finding all keys of a batch.
 * - An MSET of a cluster client. Its keys may share their hash slot by chance, so a refusal would
 *   strike at random.
 *
 * The last two are refused if they write two keys of one hash tag, because such a tag asks for
 * atomicity. With resp.several_keys, the user allows all of this, or none.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_ATOMICITY_H
#define DATAPLANE_RESP_RESP_ATOMICITY_H

#include "dataplane/resp/resp_state.h"

enum resp_reliance resp_reliance_of(const struct resp_action *action);

/* Judges the session's open transaction, whose queued commands name several keys. Returns
 * RESP_NOTHING, or CROSSSLOT with a constant text. Hash tags are judged only by the next function.
 */
struct resp_reply resp_atomicity_check_queued(const struct resp_session *session);

/* Judges the session's batch in the same way. 'tasks' has its tasks with a key, sorted by key, and
 * is overwritten.
 */
struct resp_reply resp_atomicity_check_tasks(const struct resp_session *session,
					     struct resp_task **tasks, uint32_t count);

#endif
