/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives an owner to a partition of which no running node has a copy. It is loaded from the newest snapshot, or else begins empty.
 *
 * recovery_machine.h has the states that such a partition goes through. A failover to a running backup is no recovery: see migration/.
 *
 * Other folders may include this header, or those that it includes. Only the control thread calls them, unless a header says otherwise.
 */
#ifndef CONTROLPLANE_RECOVERY_CONTRACT_H
#define CONTROLPLANE_RECOVERY_CONTRACT_H

#include "controlplane/recovery/claims.h"
#include "controlplane/recovery/losses.h"
#include "controlplane/recovery/offers.h"
#include "controlplane/recovery/recovery_machine.h"
#include "controlplane/recovery/restoring.h"
#include "controlplane/recovery/unowned.h"

#endif
