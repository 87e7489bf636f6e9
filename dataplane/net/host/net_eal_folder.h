/* SPDX-License-Identifier: BSD-3-Clause */
/* Prepares the environment variables from which DPDK chooses its runtime folder. The thread that
 * starts DPDK calls it.
 */
#ifndef DATAPLANE_NET_NET_EAL_FOLDER_H
#define DATAPLANE_NET_NET_EAL_FOLDER_H

#include <stddef.h>
#include <stdlib.h>

/* Unsets RUNTIME_DIRECTORY and XDG_RUNTIME_DIR if they are empty, or DPDK would make its folder in
 * the root of the file system. Call it before rte_eal_init().
 */
static inline void eal_folder_prepare(void)
{
	static const char *const names[] = { "RUNTIME_DIRECTORY", "XDG_RUNTIME_DIR" };

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		const char *folder = getenv(names[i]);

		if (folder && !folder[0])
			unsetenv(names[i]);
	}
}

#endif
