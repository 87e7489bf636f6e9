/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes the configuration that `godwitctl init` gives to all nodes of a new cluster. */
#ifndef CONTROLPLANE_CTL_FIRST_CONFIG_H
#define CONTROLPLANE_CTL_FIRST_CONFIG_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "controlplane/config/options.h"

#define FIRST_CONFIG_BUS_PORT 7800u
#define FIRST_CONFIG_COPIES 2u
#define FIRST_CONFIG_HOSTS_MIN 2u
/* cluster.expect takes no more nodes. */
#define FIRST_CONFIG_HOSTS_MAX 15u

struct first_config {
	const char *folder;
	bool is_cache;
	/* These are names or addresses, without a port. */
	char hosts[OPTION_ENDPOINT_COUNT_MAX][OPTION_HOST_SIZE];
	uint32_t host_count;
	/* The options have a lower cluster.expect than the file from which they were loaded. */
	bool has_new_expect;
	/* It has the memory, the workers, the copies, the ports, and the hosts as cluster.join. The
	 * networks of --guests are its users.guest_networks, and those of --trust its tcp.allow.
	 */
	struct options options;
};

/* Each writes the text of a file. It returns false if it cannot. */
typedef bool first_config_writer(const struct first_config *config, FILE *out);

bool first_config_write(const struct first_config *config, FILE *out);
/* Writes godwitctl.env, which a shell reads. The folder must exist. */
bool first_config_write_variables(const struct first_config *config, FILE *out);

/* Copies the file that the options were loaded from, with their present cluster.join and
 * cluster.expect. It fails if that list is not in brackets on one line of the file.
 */
bool first_config_write_new_join(const struct first_config *config, FILE *out);

/* These say what to copy where, for a new cluster and for one more host. */
void first_config_print_steps(const struct first_config *config, FILE *out);
void first_config_print_host_steps(const struct first_config *config, const char *host, FILE *out);
/* Says what remains to be done when a host has been taken out of the files. */
void first_config_print_removal_steps(const struct first_config *config, const char *host,
				      FILE *out);

#endif
