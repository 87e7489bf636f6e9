/* SPDX-License-Identifier: BSD-3-Clause */
/* The table has the facts that the cluster has agreed on: members, owners, backups, goals and losses. Raft commits each change.
 *
 * cluster_table.h has the facts and the commands that change them. table_node.h is one node's part in Raft, which also grants the leases.
 * Both are pure machines that know no socket, clock or disk.
 *
 * Other folders may include this header, or those that it includes. Only the control thread calls them, unless a header says otherwise.
 */
#ifndef CONTROLPLANE_TABLE_CONTRACT_H
#define CONTROLPLANE_TABLE_CONTRACT_H

#include "controlplane/table/cluster_table.h"
#include "controlplane/table/failover_times.h"
#include "controlplane/table/partition_goal.h"
#include "controlplane/table/partition_home.h"
#include "controlplane/table/raft.h"
#include "controlplane/table/table_bundle.h"
#include "controlplane/table/table_leader.h"
#include "controlplane/table/table_message.h"
#include "controlplane/table/table_node.h"
#include "controlplane/table/voter_spread.h"

#endif
