/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides whether a user may send a command. It changes no item.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_ACCESS_H
#define DATAPLANE_RESP_RESP_ACCESS_H

#include "dataplane/resp/resp_state.h"

/* Returns RESP_NOTHING if 'user' may send the command, and otherwise NOAUTH or NOPERM. 'user' is
 * NULL before a login. Only keys among the first 'word_count' words are checked.
 *
 * A user's key prefixes apply to keys as clients name them, in every database. A script reaches
 * only KEYS[1], so it counts as a write of that key.
 */
struct resp_reply resp_access_judge(const struct user *user, const struct resp_command *command,
				    uint32_t word_count);

/* Returns RESP_NOTHING if the session's user may send the command, as far as its first 'word_count'
 * words tell.
 */
struct resp_reply resp_access_check(struct resp_session *session,
				    const struct resp_command *command, uint32_t word_count);

#endif
