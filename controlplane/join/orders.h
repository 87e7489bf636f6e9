/* SPDX-License-Identifier: BSD-3-Clause */
/* An operator's order is acknowledged only when the table has it, so that no restart of a node can undo it. */
#ifndef CONTROLPLANE_JOIN_ORDERS_H
#define CONTROLPLANE_JOIN_ORDERS_H

#include "controlplane/cluster/contract.h"
#include "controlplane/table/cluster_table.h"

/* Calls cluster_leave(), and enters the order in the table. So the node goes on leaving after a
 * restart, until it has left or is told to stay.
 */
int cluster_order_leave(struct cluster *cluster, bool is_leaving, char *error);

/* Removes the member from gossip, and has the table note that. */
void cluster_order_removal(struct cluster *cluster, uint64_t id, enum table_order order);

/* An order waits at most this long for the table, which is enough for an election. */
#define CLUSTER_ORDER_MS 8000u
#define CLUSTER_WATCH_MS 500u

/* Each kind of order is listed with the call that gives it. */
enum cluster_order_kind {
	CLUSTER_ORDER_COPIES,      /* placement_set_copies() with 'number' */
	CLUSTER_ORDER_REMOVAL,     /* cluster_remove() or cluster_give_up() */
	CLUSTER_ORDER_LEAVE,       /* cluster_order_leave() */
	CLUSTER_ORDER_CLAIM,       /* a claim of 'partitions' */
	CLUSTER_ORDER_ACCEPT_LOSS, /* recovery_accept_losses() */
	CLUSTER_ORDER_REBALANCE,   /* placement_ask_for_plan() */
	CLUSTER_ORDER_PLAN,        /* placement_enter_plan(), which has returned 'number' */
	/* This is no order. It waits while the node joins or leaves, but only for CLUSTER_WATCH_MS.
	 * A leave lasts until the process ends.
	 */
	CLUSTER_ORDER_WATCH,
};

/* Describes an order that this node has just accepted from the operator. */
struct cluster_order {
	enum cluster_order_kind kind;
	uint32_t number;
	struct partition_set partitions;
};

enum cluster_outcome {
	CLUSTER_ORDER_HOLDS,
	/* The order waits in this node's memory, because too few voters are left to decide. */
	CLUSTER_ORDER_AWAITS_VOTERS,
	/* The time is over, or the process ends. The order may still take effect. */
	CLUSTER_ORDER_UNKNOWN,
};

/* Waits until the table has 'order', and calls 'done' exactly once: perhaps at once, and after
 * CLUSTER_ORDER_MS at the latest. 'done' may read the cluster's state, but must not change it.
 */
void cluster_await_order(struct cluster *cluster, const struct cluster_order *order,
			 void (*done)(void *context, enum cluster_outcome outcome), void *context);

/* Proposes this node's orders, and answers those who wait for them. */
void cluster_follow_orders(struct cluster *cluster, bool repeats);

/* Carries out the orders that the table has. */
void cluster_tick_orders(struct cluster *cluster);

/* Answers the callers of cluster_await_order() whose wait is over. */
void cluster_answer_waiters(struct cluster *cluster);

/* The process ends, so all who wait are told that the outcome is unknown. */
void cluster_abandon_orders(struct cluster *cluster);

#endif
