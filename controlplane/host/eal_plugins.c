/* SPDX-License-Identifier: BSD-3-Clause */
/* The EAL asks stat64() for its folder of plugins, and the program's function comes before libc's. */
#include "controlplane/host/eal_plugins.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <rte_config.h>
#include <rte_version.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static bool is_hidden;

int stat64(const char *restrict path, struct stat64 *restrict status)
{
	if (is_hidden && strcmp(path, RTE_EAL_PMD_PATH) == 0) {
		errno = ENOENT;
		return -1;
	}
	return fstatat64(AT_FDCWD, path, status, 0);
}

/* Some versions of DPDK make no pool of packet buffers without this one, whichever driver the pool gets afterwards. */
void eal_plugins_leave_out(void)
{
	char path[sizeof(RTE_EAL_PMD_PATH) + 64];

	snprintf(path, sizeof(path), "%s/librte_mempool_ring.so.%d", RTE_EAL_PMD_PATH,
		 RTE_VER_YEAR + 1);
	is_hidden = dlopen(path, RTLD_NOW) != NULL;
}
