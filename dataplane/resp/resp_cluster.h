/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers CLUSTER and COMMAND, by which a cluster client learns the nodes and finds commands' keys.
 * It asks no other node.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_CLUSTER_H
#define DATAPLANE_RESP_RESP_CLUSTER_H

#include "dataplane/resp/resp_state.h"

struct resp_reply resp_cluster_answer(const struct resp_session *session,
				      const struct resp_command *command);

#endif
