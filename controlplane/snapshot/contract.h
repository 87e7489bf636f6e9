/* SPDX-License-Identifier: BSD-3-Clause */
/* Saves this node's partitions to its file, and loads them again.
 *
 * Whether loaded items may be served is decided by recovery/. The file's format is in storage/.
 *
 * Other folders may include this header, or those that it includes. Only the control thread calls them, unless a header says otherwise.
 */
#ifndef CONTROLPLANE_SNAPSHOT_CONTRACT_H
#define CONTROLPLANE_SNAPSHOT_CONTRACT_H

#include "controlplane/snapshot/kept_file.h"
#include "controlplane/snapshot/snapshot_advice.h"
#include "controlplane/snapshot/snapshot_convert.h"
#include "controlplane/snapshot/snapshot_found.h"
#include "controlplane/snapshot/snapshot_load.h"
#include "controlplane/snapshot/snapshot_scheduler.h"
#include "controlplane/snapshot/snapshot_start.h"

#endif
