/* SPDX-License-Identifier: BSD-3-Clause */
/* What a playground takes of the host: loopback addresses, ports, its socket, and a folder. */
#ifndef CONTROLPLANE_CTL_PLAYGROUND_PLAYGROUND_SITE_H
#define CONTROLPLANE_CTL_PLAYGROUND_PLAYGROUND_SITE_H

#include <limits.h>
#include <sys/types.h>

#include "controlplane/ctl/command.h"
#include "dataplane/client/client_playground.h"

#define PLAYGROUND_NODE_COUNT_MAX 9u
#define PLAYGROUND_COUNT_MAX 16u

enum playground_port {
	PLAYGROUND_DATA,
	PLAYGROUND_ADMIN,
	PLAYGROUND_BUS,
	PLAYGROUND_MEMCACHED,
	PLAYGROUND_RESP,
	PLAYGROUND_RESP_CLUSTER,
	PLAYGROUND_PORT_COUNT,
};

/* Node i has the address 127.0.NUMBER.i+1, and all nodes have the same ports. Number 0 is taken only if the usual data and admin
 * ports are free there and the host is not in the network of 10.77.0.2, so that commands without options never go to a playground
 * in place of a node that ran before it.
 */
struct playground_site {
	uint32_t number;
	uint16_t ports[PLAYGROUND_PORT_COUNT];
	int listener;               /* see client_playground.h; does not block */
	char folder[PATH_MAX - 64]; /* absolute; only this user may enter */

	/* The sweeper removes the folder once no process holds 'lifeline' any more, so also after kill -9. Children inherit it. */
	pid_t sweeper;
	int lifeline;
};

/* CTL_OK, or CTL_ERROR after a line to ctl->err. Close it whatever the outcome is. */
enum ctl_exit playground_site_open(struct playground_site *site, struct ctl *ctl);

/* Returns when the folder is gone. All nodes must have ended. */
void playground_site_close(struct playground_site *site);

/* "127.0.0.2:7780". Returns 'text'. */
const char *playground_site_address(const struct playground_site *site, uint32_t node,
				    enum playground_port port,
				    char text[CLIENT_PLAYGROUND_ADDRESS_SIZE]);

/* The number of the playground that 'host' would be an address of; false when it can be of none. */
bool playground_site_number_of(const char *host, uint32_t *number);

#endif
