/* SPDX-License-Identifier: BSD-3-Clause */
/* The file that says who may use memcached's protocol. */
#ifndef CONTROLPLANE_CONFIG_MEMCACHED_USERS_H
#define CONTROLPLANE_CONFIG_MEMCACHED_USERS_H

#include <stddef.h>
#include <stdint.h>

#include "dataplane/access/access_users.h"

#define MEMCACHED_USERS_MAX 64u

/* Adds users who may write all keys, by the lines "NAME:PASSWORD" of the file at 'path', as memcached does for -Y. It may take 'ms_max'. 0, or -errno after writing what is wrong
 * into 'error'. A line that was probably meant otherwise is wrong too.
 */
int memcached_users_read(struct users *users, const char *path, uint32_t ms_max, char *error,
			 size_t error_size);

#endif
