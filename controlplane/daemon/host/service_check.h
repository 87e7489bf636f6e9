/* SPDX-License-Identifier: BSD-3-Clause */
/* Judges the service's configuration with the rights that systemd will give the node. */
#ifndef CONTROLPLANE_DAEMON_HOST_SERVICE_CHECK_H
#define CONTROLPLANE_DAEMON_HOST_SERVICE_CHECK_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "controlplane/config/options.h"

/* If 'path' is the service's configuration, sets $STATE_DIRECTORY as systemd will, unless it is set.
 * Whoever checks or prints that file then sees the service's snapshot, and not one in the working
 * directory. 'path' may be NULL.
 */
void service_assume_state_directory(const char *path);

/* Does nothing unless root checks a file of the service: one in /etc/godwit, or in a folder of the
 * service's group. 'path' is that file, or NULL.
 *
 * Whatever the service's user cannot use, or the unit forbids, gets a line on 'errors' and sets
 * '*has_doubts'. Returns how many files and folders that user cannot use if systemd is going to
 * start the node with this file, and otherwise 0.
 * The process keeps that user's groups, so it should exit afterwards.
 */
uint32_t service_check(const char *path, const struct options *options, FILE *errors,
		       bool *has_doubts);

#endif
