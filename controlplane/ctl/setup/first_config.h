/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes the configuration that `godwitctl init` gives to all nodes of a new cluster. */
#ifndef CONTROLPLANE_CTL_FIRST_CONFIG_H
#define CONTROLPLANE_CTL_FIRST_CONFIG_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/* cluster.expect takes no more nodes. */
#define FIRST_CONFIG_HOSTS_MAX 15u

struct first_config {
	const char *folder;
	bool is_cache;
	/* These are names or addresses, without a port. */
	const char *const *hosts;
	uint32_t host_count;
};

void first_config_write(const struct first_config *config, FILE *out);

/* Says what to copy where, and how to reach the cluster. */
void first_config_print_steps(const struct first_config *config, FILE *out);

#endif
