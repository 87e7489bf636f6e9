/* SPDX-License-Identifier: BSD-3-Clause */
/* Asks DPDK or the kernel for a driver's counters, and makes their names fit for metrics. */
#include "dataplane/net/port_counters.h"

#include <ctype.h>
#include <linux/ethtool.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/net/port.h"
#include "dataplane/net/host/port_kernel.h"
#include "storage/base/mapping.h"

/* An interface with more counters than this exports none. */
#define INTERFACE_COUNTERS_MAX 65536u

/* Adds a counter unless the list is full or has its name. A name of 'size' bytes needs no final
 * zero.
 */
static void add_sized(struct port_counters *counters, const char *name, size_t size, uint64_t value)
{
	struct port_counter counter = { .value = value };

	if (counters->count == PORT_COUNTERS_MAX)
		return;
	for (size_t i = 0; i < size && i < sizeof(counter.name) - 1 && name[i]; i++)
		counter.name[i] =
			(char)(isalnum((unsigned char)name[i]) || strchr("-.", name[i]) ? name[i]
											: '_');
	for (uint32_t i = 0; i < counters->count; i++) {
		if (strcmp(counters->items[i].name, counter.name) == 0)
			return;
	}
	counters->items[counters->count++] = counter;
}

static void add(struct port_counters *counters, const char *name, uint64_t value)
{
	add_sized(counters, name, PORT_COUNTER_NAME_SIZE, value);
}

static void read_card(uint16_t id, struct port_counters *counters)
{
	int count = rte_eth_xstats_get_names(id, NULL, 0);
	struct rte_eth_xstat_name *names;
	struct rte_eth_xstat *values;

	if (count <= 0)
		return;
	names = calloc((size_t)count, sizeof(*names));
	values = calloc((size_t)count, sizeof(*values));
	if (names && values && rte_eth_xstats_get_names(id, names, (unsigned)count) == count &&
	    rte_eth_xstats_get(id, values, (unsigned)count) == count) {
		for (int i = 0; i < count; i++)
			add(counters, names[i].name, values[i].value);
	}
	free(names);
	free(values);
}

/* Runs an ethtool request, and returns its result in 'answer', or NULL on failure. The kernel
 * writes all counters whatever room there is. The mapping ends at an inaccessible page, so too many
 * give an error instead of overwriting other memory.
 */
static const void *ask_interface(const char *device, struct mapping *answer, const void *question,
				 size_t size)
{
	if (mapping_init(answer, (size_t)INTERFACE_COUNTERS_MAX * ETH_GSTRING_LEN) != 0)
		return NULL;
	memcpy(answer->start, question, size);
	return port_kernel_ethtool(device, answer->start) == 0 ? answer->start : NULL;
}

static void read_interface(const char *device, struct port_counters *counters)
{
	const struct ethtool_gstrings get_names = { .cmd = ETHTOOL_GSTRINGS,
						    .string_set = ETH_SS_STATS };
	const struct ethtool_stats get_values = { .cmd = ETHTOOL_GSTATS };
	struct mapping answers[2] = { 0 };
	const struct ethtool_gstrings *names =
		ask_interface(device, &answers[0], &get_names, sizeof(get_names));
	const struct ethtool_stats *values =
		ask_interface(device, &answers[1], &get_values, sizeof(get_values));

	if (names && values && names->len == values->n_stats) {
		for (size_t i = 0; i < names->len; i++)
			add_sized(counters, (const char *)names->data + i * ETH_GSTRING_LEN,
				  ETH_GSTRING_LEN, values->data[i]);
	}
	mapping_fini(&answers[0]);
	mapping_fini(&answers[1]);
}

static void read_bypass(const struct port_bypass *bypass, struct port_counters *counters)
{
	const struct port_bypass_counts counts = port_bypass_counts(bypass);

	add(counters, "node_xdp_received", counts.xdp_received);
	add(counters, "node_xdp_sent", counts.xdp_sent);
	add(counters, "node_kernel_received", counts.kernel_received);
	add(counters, "node_kernel_sent", counts.kernel_sent);
}

void port_counters_read(const struct port *port, struct port_counters *counters)
{
	struct port_kernel_interface interface;

	counters->count = 0;
	if (port->bypass)
		read_bypass(port->bypass, counters);
	if (port->kind == PORT_PCI)
		read_card(port->device_ids[0], counters);
	else if (port_kernel_find(port->kernel_socket, port->interface, &interface))
		read_interface(interface.name, counters);
}
