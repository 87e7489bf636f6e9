/* SPDX-License-Identifier: BSD-3-Clause */
/* Fills a first_config from a command's arguments, which the node's own parser judges. */
#ifndef CONTROLPLANE_CTL_FIRST_OPTIONS_H
#define CONTROLPLANE_CTL_FIRST_OPTIONS_H

#include "controlplane/ctl/command.h"
#include "controlplane/ctl/setup/first_config.h"

/* Each function returns CTL_OK, or another code after a message to ctl->err. */

/* Begins the options of a new cluster, and takes those of the command out of argv. */
enum ctl_exit first_options_take(struct ctl *ctl, struct first_config *config, int *argc,
				 char **argv);

/* Begins with the file at 'path', which must outlive 'config', but without the host 'dropped',
 * which may be NULL.
 */
enum ctl_exit first_options_load(struct ctl *ctl, struct first_config *config, const char *path,
				 const char *dropped);

/* Adds a host to cluster.join, unless it is there already or the list is full. */
enum ctl_exit first_options_add_host(struct ctl *ctl, struct first_config *config,
				     const char *host);

/* Refuses more copies than hosts, and too few partitions for the workers of all hosts. */
enum ctl_exit first_options_check_hosts(struct ctl *ctl, const struct first_config *config);

/* Fits the options to the hosts that remain after a removal, or refuses it if they are too few. */
enum ctl_exit first_options_shrink(struct ctl *ctl, struct first_config *config);

bool first_options_is_address(const char *host);
/* Whether two names or addresses differ at most in their spelling. */
bool first_options_is_same_host(const char *one, const char *other);

#endif
