/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells whether a node with a certain data address may run on this host. It sends nothing. */
#ifndef CONTROLPLANE_CTL_THIS_HOST_H
#define CONTROLPLANE_CTL_THIS_HOST_H

#include "dataplane/wire/wire_node_address.h"

/* Returns whether 'address' is one of this host's, or in the network of one of its taps. The kernel
 * does not know the address of a card that a node has taken from it, so that does not count.
 */
bool this_host_has(const struct node_address *address);

#endif
