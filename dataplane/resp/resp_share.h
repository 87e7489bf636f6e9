/* SPDX-License-Identifier: BSD-3-Clause */
/* Shares the scripts of SCRIPT LOAD among the nodes of a cluster, as items outside all databases. A
 * fetched script is used only if it has the requested digest.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_SHARE_H
#define DATAPLANE_RESP_RESP_SHARE_H

#include "dataplane/resp/resp_state.h"

/* SCRIPT LOAD stores its script for so long as an item, which nodes that lack the script read. If
 * the item is gone, the client gets NOSCRIPT and loads the script again.
 */
#define RESP_SHARE_TTL_MS (24 * 3600 * 1000)

/* Begins to fetch the next script that the command names and this node lacks. Returns true if it
 * has added a reply slot for that; the caller waits for the slot, and calls again.
 */
bool resp_share_fetch(struct resp_session *session, const struct resp_command *command);
/* Stores the script for other nodes, if 'reply' is that of a successful SCRIPT LOAD. Returns true
 * if it has added a reply slot, for which the caller must wait.
 */
bool resp_share_publish(struct resp_session *session, const struct resp_command *command,
			const struct resp_reply *reply);

/* Remembers the script that a slot of resp_share_fetch() has read. */
void resp_share_take(const struct resp_slot *slot);

#endif
