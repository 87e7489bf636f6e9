/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads from the kernel how much memory this process and its control group use and may use.
 *
 * The process belongs to a chain of control groups, of version 1 or 2. The figures are those of
 * the group with the least room. That can become another group while the process runs.
 *
 * Thread safety: one thread calls memory_figures_follow_limits(). Any thread may read meanwhile.
 */
#ifndef STORAGE_MEMORY_MEMORY_FIGURES_H
#define STORAGE_MEMORY_MEMORY_FIGURES_H

#include <stddef.h>
#include <stdint.h>

struct memory_files;

/* These are the folders of the process's control group and of those above it, as a vector of argz.h. */
struct memory_groups {
	char *folders;
	size_t size;
};

struct memory_figures {
	/* The process has so much resident memory, without reserved huge pages. */
	uint64_t resident_bytes;
	/* This part of it belongs to no file, so the kernel cannot drop it. */
	uint64_t anonymous_bytes;
	/* The process has touched so much of the reserved huge pages. */
	uint64_t huge_bytes;
	/* Both are 0 if no group has a limit. The second is what the group cannot reclaim. It includes
	 * sockets and other processes, but neither cached files nor reserved huge pages.
	 */
	uint64_t group_limit_bytes;
	uint64_t group_bytes;
};

/* Returns the limit at which the kernel kills or throttles that one group, or UINT64_MAX. */
uint64_t memory_figures_group_limit(const char *folder);

/* 'process_folder' is /proc/self, except in tests. Huge pages are read only if 'has_huge_pages'.
 * Returns 0, or -errno if the resident memory cannot be read. Files that a group lacks count as 0.
 */
[[nodiscard]] int memory_figures_open(struct memory_files **files, const char *process_folder,
				      struct memory_groups groups, bool has_huge_pages);
/* Accepts NULL. */
void memory_figures_close(struct memory_files *files);

/* Reads the limits of all groups again. */
void memory_figures_follow_limits(struct memory_files *files);

/* Takes up to five system calls. */
struct memory_figures memory_figures_read(const struct memory_files *files);

#endif
