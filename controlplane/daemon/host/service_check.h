/* SPDX-License-Identifier: BSD-3-Clause */
/* Judges the service's configuration with the rights that systemd will give the node. */
#ifndef CONTROLPLANE_DAEMON_HOST_SERVICE_CHECK_H
#define CONTROLPLANE_DAEMON_HOST_SERVICE_CHECK_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "controlplane/config/options.h"

/* Does nothing unless root checks a file of the service: one in /etc/godwit, or in a folder of the
 * service's group. 'path' is that file, or NULL.
 *
 * Returns how many files and folders the service's user cannot use, after a line on 'errors' for
 * each. What the unit forbids gets a line too, but only sets '*has_doubts'.
 * The process keeps that user's groups, so it should exit afterwards.
 */
uint32_t service_check(const char *path, const struct options *options, FILE *errors,
		       bool *has_doubts);

#endif
