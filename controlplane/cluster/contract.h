/* SPDX-License-Identifier: BSD-3-Clause */
/* This node's view of its cluster: who owns each partition, what each member may do, and whether this node may serve.
 *
 * This folder drives gossip and the table, and turns both into the workers' routes. It moves no data and makes no plan.
 *
 *   cluster_entries.h   reads owners and backups, and proposes changes of the table
 *   member_status.h     says whether a member has ended, may serve, or may get data
 *   cluster_lease.h     says whether this node may serve
 *   cluster_service.h   says whether a partition is served
 *
 * A function with an 'error' argument, here or in the folders above, returns 0, or -errno and a sentence of at most CLUSTER_ERROR_SIZE bytes
 * that says what to do. It has changed nothing in that case.
 *
 * Other folders may include this header, or those that it includes. Only the control thread calls them, unless a header says otherwise.
 */
#ifndef CONTROLPLANE_CLUSTER_CONTRACT_H
#define CONTROLPLANE_CLUSTER_CONTRACT_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_clock.h"
#include "controlplane/cluster/cluster_config.h"
#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/cluster/cluster_counters.h"
#include "controlplane/cluster/cluster_entries.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/cluster_keys.h"
#include "controlplane/cluster/cluster_lease.h"
#include "controlplane/cluster/cluster_notes.h"
#include "controlplane/cluster/cluster_routing.h"
#include "controlplane/cluster/cluster_service.h"
#include "controlplane/cluster/cluster_settings.h"
#include "controlplane/cluster/cluster_snapshot.h"
#include "controlplane/cluster/cluster_voters.h"
#include "controlplane/cluster/data_network.h"
#include "controlplane/cluster/member_status.h"
#include "controlplane/cluster/member_verdict.h"
#include "controlplane/cluster/own_record.h"
#include "controlplane/cluster/resize.h"
#include "controlplane/cluster/state_file.h"
#include "controlplane/cluster/table_driver.h"
#include "controlplane/table/table_node.h"

#endif
