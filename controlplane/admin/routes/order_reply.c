/* SPDX-License-Identifier: BSD-3-Clause */
/* Turns the outcome of an order into HTTP. */
#include "controlplane/admin/routes/order_reply.h"

#include "controlplane/join/contract.h"

static_assert(CLUSTER_ORDER_MS < ADMIN_TIMEOUT_S * 1000, "the connection outlasts the wait");

static void finish_reply(void *context, enum cluster_outcome outcome)
{
	struct admin_reply *reply = context;

	if (outcome == CLUSTER_ORDER_AWAITS_VOTERS)
		json_object_set_new(reply->json, "awaits_voters", json_true());
	else if (outcome == CLUSTER_ORDER_UNKNOWN)
		admin_reply_error(reply, 504,
				  "the voters have not confirmed the order, so it may or may not "
				  "take effect: run godwitctl cluster check, and repeat the order");
	admin_reply_finish(reply);
}

void order_reply_hold(struct admin_reply *reply, struct cluster *cluster,
		      const struct cluster_order *order)
{
	if (admin_reply_is_error(reply))
		return;
	reply->is_deferred = true;
	cluster_await_order(cluster, order, finish_reply, reply);
}
