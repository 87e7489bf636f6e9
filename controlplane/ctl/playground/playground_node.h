/* SPDX-License-Identifier: BSD-3-Clause */
/* The godwitd process of one node of a playground: its options, its start, its log. */
#ifndef CONTROLPLANE_CTL_PLAYGROUND_PLAYGROUND_NODE_H
#define CONTROLPLANE_CTL_PLAYGROUND_PLAYGROUND_NODE_H

#include "controlplane/ctl/playground/playground_site.h"

#define PLAYGROUND_SETTING_COUNT_MAX 32u

/* What the user has asked for. */
struct playground_plan {
	uint32_t node_count;
	uint32_t copies;
	bool is_secure; /* its TCP ports have TLS and users, by the files of secure_files_init() */
	/* The nodes also listen for Redis' cluster clients, so they place keys by slots. */
	bool has_cluster_port;
	const char *settings[PLAYGROUND_SETTING_COUNT_MAX]; /* KEY=VALUE, for every node */
	uint32_t setting_count;
};

static inline char playground_node_name(uint32_t node)
{
	return (char)('a' + node);
}

/* Whether KEY=VALUE is about an option that the playground has to choose itself. */
bool playground_node_is_fixed(const char *setting);

/* The folder of this program; false when it is not known. */
bool playground_node_programs(char folder[PATH_MAX]);

/* Writes the cluster's key into the site's folder. 0, or -errno. */
int playground_node_write_key(const struct playground_site *site);

/* Starts the godwitd beside this program, or else that of $PATH. 'is_founder': it creates the cluster; else it joins the others.
 * The kernel kills it when this process ends. Returns its process id, or -errno. If godwitd cannot be run, the log says so.
 */
pid_t playground_node_start(const struct playground_site *site, const struct playground_plan *plan,
			    uint32_t node, bool is_founder);

/* Copies the lines of its log that are more than information to 'out'. */
void playground_node_print_errors(const struct playground_site *site, uint32_t node, FILE *out);

#endif
