/* SPDX-License-Identifier: BSD-3-Clause */
/* Changes who is a member. A node creates or joins a cluster, is admitted or refused, stops, leaves, or is removed.
 *
 * This folder moves the node through the phases of cluster.h. It also keeps processes out that were started from old or copied files.
 *
 * Other folders may include this header, or those that it includes. Only the control thread calls them, unless a header says otherwise.
 */
#ifndef CONTROLPLANE_JOIN_CONTRACT_H
#define CONTROLPLANE_JOIN_CONTRACT_H

#include "controlplane/join/cluster_door.h"
#include "controlplane/join/cluster_joining.h"
#include "controlplane/join/first_table.h"
#include "controlplane/join/greeting.h"
#include "controlplane/join/leaving.h"
#include "controlplane/join/old_release.h"
#include "controlplane/join/old_state.h"
#include "controlplane/join/orders.h"
#include "controlplane/join/removal.h"
#include "controlplane/join/retirement.h"
#include "controlplane/join/seed_lookup.h"
#include "controlplane/join/seeds.h"

#endif
