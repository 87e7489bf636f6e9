/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the extended counters of a port's driver. Some cards show their dropped packets nowhere
 * else. The port's thread calls it.
 */
#ifndef DATAPLANE_NET_PORT_COUNTERS_H
#define DATAPLANE_NET_PORT_COUNTERS_H

#include <stdint.h>

#define PORT_COUNTERS_MAX 512u
#define PORT_COUNTER_NAME_SIZE 64u

struct port;

/* This lists a driver's counters. Names are unique, and consist of letters, digits and the
 * characters "_-.".
 */
struct port_counters {
	uint32_t count;
	struct port_counter {
		char name[PORT_COUNTER_NAME_SIZE];
		uint64_t value;
	} items[PORT_COUNTERS_MAX];
};

/* Reads the first PORT_COUNTERS_MAX counters: DPDK's for a pci port, and those of 'ethtool -S' for
 * an interface. This calls the driver, which may take seconds.
 */
void port_counters_read(const struct port *port, struct port_counters *counters);

#endif
