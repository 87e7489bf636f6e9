/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the name and the cluster of the member that has encoded a cluster's state, as it stands in a snapshot. */
#ifndef CONTROLPLANE_MEMBERSHIP_STATE_SENDER_H
#define CONTROLPLANE_MEMBERSHIP_STATE_SENDER_H

#include "controlplane/membership/node.h"

/* Returns 'name', or NULL if the state is damaged or lacks its sender's record. */
const char *state_sender_name(const uint8_t *bytes, size_t size, char name[NODE_NAME_SIZE]);
/* Returns the cluster's id, or 0 if the state is damaged. */
uint64_t state_sender_cluster(const uint8_t *bytes, size_t size);

#endif
