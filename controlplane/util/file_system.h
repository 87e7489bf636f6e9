/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells what kind of file system a folder is on. */
#ifndef CONTROLPLANE_UTIL_FILE_SYSTEM_H
#define CONTROLPLANE_UTIL_FILE_SYSTEM_H

#include <linux/magic.h>
#include <sys/statfs.h>

/* Whether the files of this file system take memory that the kernel cannot reclaim. */
static inline bool file_system_is_in_memory(const struct statfs *system)
{
	return system->f_type == TMPFS_MAGIC || system->f_type == RAMFS_MAGIC;
}

#endif
