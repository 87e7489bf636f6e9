/* SPDX-License-Identifier: BSD-3-Clause */
/* Shares the scripts of SCRIPT LOAD among the nodes of a cluster, as items outside all databases. */
#ifndef DATAPLANE_RESP_RESP_SHARE_H
#define DATAPLANE_RESP_RESP_SHARE_H

#include "dataplane/resp/resp_state.h"

/* A node that is asked for a script which it lacks reads that item. If the item is gone, the client gets NOSCRIPT and loads it again. */
#define RESP_SHARE_TTL_MS (24 * 3600 * 1000)

/* These two are for a command of the session's batch. True: they have added a reply slot that holds the session. */

/* Looks for the next script that the command names and this node lacks. It is called until it returns false. */
bool resp_share_fetch(struct resp_session *session, const struct resp_command *command);
/* Stores the script, if the command is a SCRIPT LOAD that has got 'reply'. */
bool resp_share_publish(struct resp_session *session, const struct resp_command *command,
			const struct resp_reply *reply);

/* Takes the reply of such a reply slot. */
void resp_share_take(const struct resp_slot *slot);

#endif
