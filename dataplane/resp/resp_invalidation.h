/* SPDX-License-Identifier: BSD-3-Clause */
/* When a cache refuses a write, this deletes its keys, so that nobody reads the old values. The
 * client gets the error only after the deletes.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_INVALIDATION_H
#define DATAPLANE_RESP_RESP_INVALIDATION_H

#include "dataplane/resp/resp_state.h"

/* A command is declined if Redis would run it and Godwit cannot. It may be too large to keep, so it
 * is read word by word, and each key is deleted as it passes. A DEL that has found no memory is
 * carried out like this too, even in a store.
 */

/* Takes a list of declined commands, and the session's 'text', which is empty or has one more
 * command up to the end of a word. If there may be keys to remove, the session has 'invalidation'
 * afterwards.
 */
void resp_invalidation_begin(struct resp_session *session, struct resp_command *commands,
			     const struct resp_reply *error, bool is_transaction);

/* The other functions need a session with 'invalidation'. */

/* Reads the rest of the last command from the input. Returns how many bytes it has consumed; 0 if
 * it has to wait. It sets 'is_whole' and 'error' of the session's parser.
 */
size_t resp_invalidation_parse(struct resp_session *session, const uint8_t *bytes, size_t size);
/* Continues after the last command was read. Returns true when all keys are deleted, and
 * 'invalidation' is freed. 'pending_reply' may then have become the reply of a DEL.
 */
bool resp_invalidation_finish(struct resp_session *session);

/* These two accept any session. */
uint64_t resp_invalidation_size(const struct resp_session *session);
void resp_invalidation_destroy(struct resp_session *session);

#endif
