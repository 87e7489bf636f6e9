/* SPDX-License-Identifier: BSD-3-Clause */
/* Creates a node's cluster, and gives it the time and what comes over the bus. The daemon and the simulator both call these functions. */
#ifndef CONTROLPLANE_DAEMON_CLUSTER_DISPATCH_H
#define CONTROLPLANE_DAEMON_CLUSTER_DISPATCH_H

#include "controlplane/bus/bus_close.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/membership/gossip_message.h"

/* Creates the cluster in the phase CLUSTER_WAITING, and gives the workers routes in which no partition has an owner. Returns 0,
 * -ENOMEM or -EINVAL.
 */
int cluster_create(struct cluster **cluster, const struct cluster_options *options);

/* Frees the cluster, with the states of placement/, recovery/ and join/. 'cluster' may be NULL. */
void cluster_destroy(struct cluster *cluster);

/* Runs gossip's timers, the table and the periodic tick, as far as they are due. The work of one call is limited, so that other
 * events are not starved. If work is left, cluster_due_ms() asks for the next call at once.
 *
 * Returns true if the table, a member or this node's partitions have changed. The host then runs
 * the rebalance driver and the snapshot scheduler, so that they need not wait for their timers.
 */
bool cluster_turn(struct cluster *cluster);

/* Returns the time by which cluster_turn() must be called. That is at most CLUSTER_TICK_MS from now. */
uint64_t cluster_due_ms(const struct cluster *cluster);

/* The host calls this when the save that cluster_host.save_table() began has ended. */
void cluster_table_saved(struct cluster *cluster, enum cluster_save outcome);

/* The host calls this when it has an empty file of votes again, after a save has failed. */
void cluster_resume_saving(struct cluster *cluster);

/* Handles a datagram that the bus has authenticated. 'bytes' need to be valid only during the call. */
void cluster_take_datagram(struct cluster *cluster, const struct node_address *from,
			   const uint8_t *bytes, size_t size);

/* Merges the state that another node has sent in an exchange. Returns true if that node asks for this node's state in return,
 * and '*extent' then says how much of it.
 */
bool cluster_take_state(struct cluster *cluster, const uint8_t *bytes, size_t size,
			struct gossip_extent *extent);

/* The host calls this when an exchange that the cluster began with 'to' has ended. 'close' says why it failed. It is NULL after
 * a success, and the host must then have passed the answer to cluster_take_state() right before. This must not be called from
 * within cluster_host.exchange().
 */
void cluster_exchanged(struct cluster *cluster, const struct node_address *to,
		       const struct cluster_exchange_purpose *purpose,
		       const struct bus_close *close);

#endif
