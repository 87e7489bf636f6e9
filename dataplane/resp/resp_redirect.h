/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides whether a cluster client gets MOVED, and to which node. That is only advice. A node
 * forwards whatever command it accepts, as on the plain port, so no guarantee depends on a client's
 * map.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_REDIRECT_H
#define DATAPLANE_RESP_RESP_REDIRECT_H

#include "dataplane/resp/resp_state.h"

/* A node forwards for so long after it has learned of a new owner, and redirects only then. Members
 * learn that at different times, and would otherwise send a client back and forth. The wait ends
 * when the new owner confirms that it knows, which the target of a move tells its source at once.
 */
#define RESP_REDIRECT_AFTER_MS 250u

static inline bool resp_is_cluster_client(const struct front_session *session)
{
	return session->dialect->variant == DIALECT_RESP_CLUSTER;
}

/* Returns whether the session's client can be redirected to 'node', an index in the routes. */
bool resp_redirect_may_name(const struct front_session *session, uint16_t node);

/* Returns the node at which a cluster client should ask for the partition, normally its owner.
 * While no owner answers it returns this node, where commands wait for the failover.
 */
uint16_t resp_redirect_node_of(const struct front_session *session, uint32_t partition);

/* Returns the host and port at which the session's client reaches 'node'. resp_redirect_may_name()
 * must hold for that node.
 */
struct client_endpoint resp_redirect_endpoint(const struct front_session *session, uint16_t node);

/* Returns CROSSSLOT if the command's keys are in different hash slots, MOVED if the client should
 * ask another node, and otherwise RESP_NOTHING. 'command' must have all its words.
 */
struct resp_reply resp_redirect_judge(struct resp_session *session,
				      const struct resp_command *command);

#endif
