/* SPDX-License-Identifier: BSD-3-Clause */
/* Removes the keys of commands that a cache has declined, because their old values are out of date. */
#ifndef DATAPLANE_RESP_RESP_INVALIDATION_H
#define DATAPLANE_RESP_RESP_INVALIDATION_H

#include "dataplane/resp/resp_state.h"

/* Such a command may be too large to be kept, so it is read word by word, and each key is deleted as it passes. The refusal is sent when
 * all are gone. A DEL that has found no memory is carried out in the same way, also in a store.
 */

/* Takes a list of declined commands, and the session's 'text', which is empty or has one more command up to the end of a word.
 * If there may be keys to remove, the session has 'invalidation' afterwards.
 */
void resp_invalidation_begin(struct resp_session *session, struct resp_command *commands,
			     const struct resp_reply *error, bool is_transaction);

/* The other functions need a session with 'invalidation'. */

/* Reads the rest of the last command from the input. Returns how many bytes are done with; 0 if it has to wait. It sets 'is_whole' and
 * 'error' of the session's parser.
 */
size_t resp_invalidation_parse(struct resp_session *session, const uint8_t *bytes, size_t size);
/* The last command is whole. True: all keys are gone, and so is 'invalidation'. The session's 'refusal' may have become the reply of a DEL. */
bool resp_invalidation_finish(struct resp_session *session);

/* These two accept any session. */
uint64_t resp_invalidation_size(const struct resp_session *session);
void resp_invalidation_destroy(struct resp_session *session);

#endif
