/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out what is wrong. The watches look at this node once a second, and `cluster check` looks at the records of all members.
 *
 * The watches put their findings into this node's record, and mend what is local, such as a card that needs a reset. No owner changes here.
 *
 * Other folders may include this header, or those that it includes. Only the control thread calls them, unless a header says otherwise.
 */
#ifndef CONTROLPLANE_HEALTH_CONTRACT_H
#define CONTROLPLANE_HEALTH_CONTRACT_H

#include "controlplane/health/cluster_check.h"
#include "controlplane/health/elder.h"
#include "controlplane/health/finding_kinds.h"
#include "controlplane/health/finding_weights.h"
#include "controlplane/health/health_watch.h"
#include "controlplane/health/margin.h"
#include "controlplane/health/node_report.h"
#include "controlplane/health/node_watch.h"
#include "controlplane/health/outcomes.h"
#include "controlplane/health/port_watch.h"
#include "controlplane/health/queue_watch.h"
#include "controlplane/health/refusal_watch.h"
#include "controlplane/health/sickness.h"
#include "controlplane/health/work_watch.h"

#endif
