/* SPDX-License-Identifier: BSD-3-Clause */
/* Gossip finds the members, suspects those that do not answer, and spreads each member's record.
 *
 * A record has a member's addresses, settings, health and load, and the partitions that it is importing or migrating. Gossip decides
 * nothing about owners. It is a pure machine: gossip_step() takes an event and the time, and returns actions.
 *
 * Other folders may include this header, or those that it includes. Only the control thread calls them, unless a header says otherwise.
 */
#ifndef CONTROLPLANE_MEMBERSHIP_CONTRACT_H
#define CONTROLPLANE_MEMBERSHIP_CONTRACT_H

#include "controlplane/membership/gossip.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/membership/item_clock.h"
#include "controlplane/membership/load_message.h"
#include "controlplane/membership/membership.h"
#include "controlplane/membership/node.h"
#include "controlplane/membership/node_health.h"
#include "controlplane/membership/node_record.h"
#include "controlplane/membership/node_session.h"
#include "controlplane/membership/note_message.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/membership/partition_loss.h"
#include "controlplane/membership/partition_map.h"
#include "controlplane/membership/partition_set.h"
#include "controlplane/membership/state_sender.h"

#endif
