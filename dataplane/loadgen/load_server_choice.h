/* SPDX-License-Identifier: BSD-3-Clause */
/* Chooses among several addresses one at which a node answers. Any thread may call it. */
#ifndef DATAPLANE_LOADGEN_LOAD_SERVER_CHOICE_H
#define DATAPLANE_LOADGEN_LOAD_SERVER_CHOICE_H

#include "dataplane/wire/wire_node_address.h"

#define SERVER_ADDRESSES_MAX 16u

/* Says HELLO to all addresses. Returns the first one that answers; addresses[0] when none does
 * within a second, or there is only one.
 */
struct node_address server_choose(const struct node_address *addresses, uint32_t count);

#endif
