/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads from /proc/net/dev how many frames a tap has dropped because its queue was full. */
#include "dataplane/net/host/port_missed.h"

#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct port_missed {
	uint32_t interface;
	uint64_t frames;
};

struct port_missed *port_missed_create(enum port_kind kind, uint32_t interface)
{
	struct port_missed *missed;

	if (kind != PORT_TAP)
		return NULL;
	missed = calloc(1, sizeof(*missed));
	if (!missed)
		return NULL;
	missed->interface = interface;
	return missed;
}

void port_missed_destroy(struct port_missed *missed)
{
	free(missed);
}

/* Updates the tap's count of dropped frames from /proc/net/dev. A line has the name, eight receive
 * counters, and then the transmitted bytes, packets, errors and drops. What a tap transmits goes to
 * the node.
 */
static void read_those_of_interface(struct port_missed *missed)
{
	char name[IF_NAMESIZE], line[512], found[IF_NAMESIZE];
	FILE *file = if_indextoname(missed->interface, name) ? fopen("/proc/net/dev", "re") : NULL;
	unsigned long long drops;

	while (file && fgets(line, sizeof(line), file)) {
		if (sscanf(line, " %15[^:]: %*u %*u %*u %*u %*u %*u %*u %*u %*u %*u %*u %llu",
			   found, &drops) == 2 &&
		    strcmp(found, name) == 0)
			missed->frames = drops;
	}
	if (file)
		fclose(file);
}

uint64_t port_missed_read(struct port_missed *missed)
{
	if (!missed)
		return 0;
	read_those_of_interface(missed);
	return missed->frames;
}
