/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out which of a name's addresses takes TCP connections. The name localhost has 127.0.0.1 and
 * ::1, and that of a service has all its nodes.
 */
#ifndef CONTROLPLANE_CTL_ADDRESS_RACE_H
#define CONTROLPLANE_CTL_ADDRESS_RACE_H

#include "dataplane/wire/wire_node_address.h"

constexpr size_t ADDRESS_RACE_COUNT_MAX = 64;

/* Returns the index of the first address that takes a connection within 'timeout_ms', or 0 if none
 * does. 'count' is 1 to ADDRESS_RACE_COUNT_MAX. A single address is not tried.
 */
size_t address_race_run(const struct node_address *addresses, size_t count, uint32_t timeout_ms);

#endif
