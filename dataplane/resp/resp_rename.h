/* SPDX-License-Identifier: BSD-3-Clause */
/* RENAME, as a series of calls that are each atomic for one key. */
#ifndef DATAPLANE_RESP_RESP_RENAME_H
#define DATAPLANE_RESP_RESP_RENAME_H

#include "dataplane/resp/resp_state.h"

/*      DUMP the old key -> RESTORE the new key -> TAKE the old key
 *              ^                |   ^                      |
 *              +----------------+   +----------------------+   if that key has another version than expected
 *
 * The old key goes only in the version that the new one has, so a failure loses no write.
 * The new key is replaced only in a version that it had before the dump. So a slow RENAME cannot write over the result of a faster one.
 * The batch has one call, which is used for each of these in turn.
 */

/* Makes the first call of a new batch. If the command is refused, the call has its reply and no key. */
void resp_rename_prepare(const struct resp_session *session, struct resp_batch *batch);

/* The batch's call is done. Makes it the next one, or gives it the reply of the command. */
void resp_rename_go_on(struct front_host *host, struct resp_batch *batch);

#endif
