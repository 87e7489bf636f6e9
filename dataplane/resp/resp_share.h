/* SPDX-License-Identifier: BSD-3-Clause */
/* Shares the scripts of SCRIPT LOAD among the nodes of a cluster, as items outside all databases. A
 * fetched script is used only if it has the requested digest.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_SHARE_H
#define DATAPLANE_RESP_RESP_SHARE_H

#include "dataplane/resp/resp_state.h"

/* A node that is asked for a script which it lacks reads that item. If the item is gone, the client
 * gets NOSCRIPT and loads it again.
 */
#define RESP_SHARE_TTL_MS (24 * 3600 * 1000)

/* The next two functions return true if they have added a slot, for which the session's batch must
 * wait.
 */

/* Looks for the next script that the command names and this node lacks. It is called until it
 * returns false.
 */
bool resp_share_fetch(struct resp_session *session, const struct resp_command *command);
/* Stores the script, if the command is a SCRIPT LOAD that has got 'reply'. */
bool resp_share_publish(struct resp_session *session, const struct resp_command *command,
			const struct resp_reply *reply);

/* Remembers the script that a slot of resp_share_fetch() has read. */
void resp_share_take(const struct resp_slot *slot);

#endif
