/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers the commands that need no key, such as PING, HELLO, AUTH and INFO. It asks no other node.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_LOCAL_H
#define DATAPLANE_RESP_RESP_LOCAL_H

#include "dataplane/resp/resp_state.h"

/* Runs a command without keys, from RESP_PING to RESP_CLUSTER, and returns its reply. The reply
 * does not point into the command.
 */
struct resp_reply resp_local_answer(struct resp_session *session,
				    const struct resp_command *command);

#endif
