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

/* Begins to delete the keys of declined commands. It takes over 'commands' and the session's
 * 'text', which is empty or has one more command up to the end of a word. It sets the session's
 * 'invalidation' only if there may be keys to delete.
 */
void resp_invalidation_begin(struct resp_session *session, struct resp_command *commands,
			     const struct resp_reply *error, bool is_transaction);

/* Deletes the keys of the declined commands that were copied out of the input. Returns false if it
 * has to wait. The session must have an 'invalidation'.
 */
bool resp_invalidation_read_kept(struct resp_session *session);
/* Reads more of a declined command from the input, to delete its keys. Returns the bytes consumed,
 * or 0 if it has to wait. It sets 'is_whole' and 'error' of the session's parser. The session must
 * have an 'invalidation'.
 */
size_t resp_invalidation_parse(struct resp_session *session, const uint8_t *bytes, size_t size);
/* Deletes the remaining keys of the session's 'invalidation', which must exist, and then frees it.
 * Returns false if it has to wait. If it has carried out a DEL, it puts that reply into
 * 'pending_reply'.
 */
bool resp_invalidation_finish(struct resp_session *session);

/* Returns the bytes that the session holds for declined commands, or 0 if it has none. */
uint64_t resp_invalidation_size(const struct resp_session *session);
void resp_invalidation_destroy(struct resp_session *session);

#endif
