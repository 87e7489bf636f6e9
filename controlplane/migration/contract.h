/* SPDX-License-Identifier: BSD-3-Clause */
/* Moves partitions between nodes while both serve, keeps their backups, and fails over to these.
 *
 * The files of this folder decide which move begins when, and at what pace. move/ has the move
 * itself: begin with move/contract.h. copies/ has the replica manager, which keeps backups and fails
 * over to them. sync/ scans a partition for both, and sends its items in batches, on the threads of
 * movers.h. New writes travel by dataplane/replication/.
 *
 * Other folders may include this header, or those that it includes. Only the control thread calls
 * them, unless a header says otherwise.
 */
#ifndef CONTROLPLANE_MIGRATION_CONTRACT_H
#define CONTROLPLANE_MIGRATION_CONTRACT_H

#include "controlplane/migration/copies/end_watch.h"
#include "controlplane/migration/copies/spare_room.h"
#include "controlplane/migration/copies/last_copy.h"
#include "controlplane/migration/copies/manager.h"
#include "controlplane/migration/migrator.h"
#include "controlplane/migration/migrator_host.h"
#include "controlplane/migration/migrator_phases.h"
#include "controlplane/migration/movers.h"
#include "controlplane/migration/partition_claim.h"
#include "controlplane/migration/pipe_sockets.h"
#include "controlplane/migration/rebalance_driver.h"
#include "controlplane/migration/sync/migration.h"
#include "controlplane/migration/sync/sync_record.h"
#include "controlplane/migration/sync/sync_sizes.h"
#include "controlplane/migration/sync_trials.h"

#endif
