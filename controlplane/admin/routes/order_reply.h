/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds the reply to an order back until the cluster's table has that order. */
#ifndef CONTROLPLANE_ADMIN_ORDER_REPLY_H
#define CONTROLPLANE_ADMIN_ORDER_REPLY_H

#include "controlplane/admin/http/admin_http.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"

/* 'reply' is complete. A refusal goes at once. A success is deferred, and becomes 504 if the table does not get the order in time.
 * An order that waits for voters keeps its status, and gets the field "awaits_voters".
 */
void order_reply_hold(struct admin_reply *reply, struct cluster *cluster,
		      const struct cluster_order *order);

#endif
