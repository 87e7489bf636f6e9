/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds missing DPDK drivers by checking which shared libraries are loaded. */
#include "dataplane/net/host/port_driver.h"

#include <dlfcn.h>
#include <rte_common.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool is_loaded(const char *plugin)
{
	char library[64];
	void *handle;

	snprintf(library, sizeof(library), "librte_%s.so.%d", plugin, PORT_DRIVER_ABI);
	handle = dlopen(library, RTLD_LAZY | RTLD_NOLOAD);
	if (handle)
		dlclose(handle);
	return handle != NULL;
}

bool port_driver_has_packages(void)
{
	return access("/usr/bin/apt-get", X_OK) == 0;
}

/* Appends the name of the plugin's Debian package, or elsewhere its own. For example,
 * "net_af_packet" is in librte-net-af-packet23.
 */
static void add_package(const char *plugin, char *packages, size_t size)
{
	size_t used = strlen(packages);

	if (!port_driver_has_packages()) {
		snprintf(packages + used, size - used, " %s", plugin);
		return;
	}
	snprintf(packages + used, size - used, " librte-%s%d", plugin, PORT_DRIVER_ABI);
	for (char *at = packages + used; *at; at++) {
		if (*at == '_')
			*at = '-';
	}
}

const char *port_driver_missing(enum port_kind kind, char *packages, size_t size)
{
	static const char *const drivers[] = {
		[PORT_TAP] = "net_tap",
		[PORT_AF_PACKET] = NULL,
		[PORT_AF_XDP] = "net_af_xdp",
		[PORT_MEMIF] = "net_memif",
		/* For a PCI card only the bus plugin is checked, because the driver depends on the
		 * card.
		 */
		[PORT_PCI] = "bus_pci",
		[PORT_SOCKET] = NULL,
	};
	const char *const plugins[] = { "bus_vdev", "mempool_ring", drivers[kind] };

	packages[0] = '\0';
	for (size_t i = 0; i < RTE_DIM(plugins); i++) {
		if (plugins[i] && !is_loaded(plugins[i]))
			add_package(plugins[i], packages, size);
	}
	return packages;
}
