/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides where each copy of each partition should be, and enters that in the table as goals. migration/ carries the goals out.
 *
 * plan/ computes a placement from facts, and is pure. balance/ decides when the leader makes a new plan, by count or by load.
 * capacity.h answers "would it fit?" by making a plan that is not carried out.
 *
 * Other folders may include this header, or those that it includes. Only the control thread calls them, unless a header says otherwise.
 */
#ifndef CONTROLPLANE_PLACEMENT_CONTRACT_H
#define CONTROLPLANE_PLACEMENT_CONTRACT_H

#include "controlplane/placement/absence.h"
#include "controlplane/placement/balance/balancer.h"
#include "controlplane/placement/balance/planner.h"
#include "controlplane/placement/capacity.h"
#include "controlplane/placement/copy_count.h"
#include "controlplane/placement/facts.h"
#include "controlplane/placement/goals.h"
#include "controlplane/placement/load_reports.h"
#include "controlplane/placement/plan/plan.h"
#include "controlplane/placement/restore_notice.h"
#include "controlplane/placement/restore_room.h"

#endif
