/* SPDX-License-Identifier: BSD-3-Clause */
/* The files with figures of use stay open. Those with limits are opened for each look. */
#include "storage/memory/memory_figures.h"

#include <argz.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

/* Version 1 does not tell the kernel's sockets and page tables from its cached names of files. The
 * first take less than this share of the limit, so more is not counted.
 */
static constexpr uint64_t KERNEL_SHARE_MAX = 16;
/* Version 1 shows a number near 2^63 for a group without a limit. */
static constexpr uint64_t LIMIT_MAX = UINT64_C(1) << 62;
static constexpr size_t TEXT_SIZE = 8192;

enum group_file { FILE_STAT, FILE_KERNEL, FILE_SOCKETS, FILE_COUNT };

/* Only version 1 has the second and the third. It counts sockets only if they have a limit. */
static const char *const use_files[FILE_COUNT] = { "memory.stat", "memory.kmem.usage_in_bytes",
						   "memory.kmem.tcp.usage_in_bytes" };
static const char *const limit_files[] = { "memory.max", "memory.high", "memory.limit_in_bytes",
					   nullptr };

/* These lines of memory.stat count what the kernel cannot reclaim. Unlike "anon" and "rss", the first
 * two include tmpfs, and the parts of huge pages that are no longer mapped but not yet free.
 */
static const char *const lines_v1[] = { "total_active_anon", "total_inactive_anon",
					"total_unevictable", nullptr };
static const char *const lines_v2[] = { "active_anon", "inactive_anon", "unevictable",
					"sock",        "kernel_stack",  "pagetables",
					"percpu",      "vmalloc",       "slab_unreclaimable",
					nullptr };

struct group {
	char *folder;
	/* These are opened when the group first has a limit, and stay open for readers. */
	int files[FILE_COUNT];
	uint64_t limit_bytes; /* It is naturally atomic. */
};

struct memory_files {
	int statm;
	int status;
	const struct group *tightest; /* It is naturally atomic, and NULL without a limit. */
	size_t group_count;
	struct group groups[];
};

static int open_in(const char *folder, const char *name)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", folder, name);
	return open(path, O_RDONLY | O_CLOEXEC);
}

static void close_if_open(int fd)
{
	if (fd >= 0)
		close(fd);
}

/* Reads a file into 'text', and returns that. It is empty if the file cannot be read. */
static char *read_text(int fd, char text[TEXT_SIZE])
{
	const ssize_t size = fd < 0 ? 0 : pread(fd, text, TEXT_SIZE - 1, 0);

	text[MAX(size, 0)] = '\0';
	return text;
}

/* Adds up the numbers in those lines of 'text' whose first word is one of 'names'. */
static uint64_t sum_lines(char *text, const char *const *names)
{
	uint64_t sum = 0;

	for (char *line; (line = strsep(&text, "\n"));) {
		const char *word = strsep(&line, " \t");

		for (const char *const *name = names; line && *name; name++)
			sum += strcmp(word, *name) == 0 ? strtoull(line, nullptr, 10) : 0;
	}
	return sum;
}

static char *read_group_file(const struct group *group, enum group_file file, char text[TEXT_SIZE])
{
	return read_text(__atomic_load_n(&group->files[file], __ATOMIC_RELAXED), text);
}

static uint64_t read_group(const struct group *group, uint64_t limit)
{
	char text[TEXT_SIZE];
	const bool is_v1 = strstr(read_group_file(group, FILE_STAT, text), "total_rss ");
	const uint64_t listed = sum_lines(text, is_v1 ? lines_v1 : lines_v2);
	const uint64_t kernel = strtoull(read_group_file(group, FILE_KERNEL, text), nullptr, 10);
	const uint64_t sockets = strtoull(read_group_file(group, FILE_SOCKETS, text), nullptr, 10);

	return listed + MIN(kernel, limit / KERNEL_SHARE_MAX) + sockets;
}

/* ---- limits ---- */

/* Lowers '*limit' to the group's. Returns false if a file exists but cannot be opened now. */
static bool lower_to_group(uint64_t *limit, const char *folder)
{
	for (const char *const *name = limit_files; *name; name++) {
		char text[TEXT_SIZE], *end;
		const int fd = open_in(folder, *name);

		if (fd < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
			return false;
		const uint64_t number = strtoull(read_text(fd, text), &end, 10);

		close_if_open(fd);
		if (end != text && number < LIMIT_MAX)
			*limit = MIN(*limit, number);
	}
	return true;
}

uint64_t memory_figures_group_limit(const char *folder)
{
	uint64_t limit = UINT64_MAX;

	lower_to_group(&limit, folder);
	return limit;
}

static void set_limit(struct group *group, uint64_t limit)
{
	for (size_t i = 0; i < FILE_COUNT; i++) {
		if (group->files[i] < 0)
			__atomic_store_n(&group->files[i], open_in(group->folder, use_files[i]),
					 __ATOMIC_RELAXED);
	}
	__atomic_store_n(&group->limit_bytes, MAX(limit, 1), __ATOMIC_RELAXED);
}

static int64_t room_of(const struct group *group)
{
	return (int64_t)group->limit_bytes - (int64_t)read_group(group, group->limit_bytes);
}

/* A group with a larger limit can still be the tightest, because it has other processes too.
 * A process that has run out of descriptors keeps the limit that it knows.
 */
void memory_figures_follow_limits(struct memory_files *files)
{
	const struct group *tightest = nullptr;

	for (struct group *group = files->groups; group < files->groups + files->group_count;
	     group++) {
		uint64_t limit = UINT64_MAX;

		if (!lower_to_group(&limit, group->folder))
			return;
		if (limit == UINT64_MAX)
			continue;
		set_limit(group, limit);
		if (!tightest || room_of(group) < room_of(tightest))
			tightest = group;
	}
	__atomic_store_n(&files->tightest, tightest, __ATOMIC_RELEASE);
}

/* ---- life ---- */

int memory_figures_open(struct memory_files **result, const char *process_folder,
			struct memory_groups groups, bool has_huge_pages)
{
	const size_t count = argz_count(groups.folders, groups.size);
	struct memory_files *files = calloc(1, sizeof(*files) + count * sizeof(struct group));
	const char *folder = nullptr;

	if (!files)
		return -ENOMEM;
	files->statm = open_in(process_folder, "statm");
	int error = files->statm < 0 ? -errno : 0;

	files->status = has_huge_pages ? open_in(process_folder, "status") : -1;
	while (error == 0 && (folder = argz_next(groups.folders, groups.size, folder))) {
		struct group *group = &files->groups[files->group_count++];

		*group = (struct group){ .folder = strdup(folder), .files = { -1, -1, -1 } };
		error = group->folder ? 0 : -ENOMEM;
	}
	if (error != 0) {
		memory_figures_close(files);
		return error;
	}
	memory_figures_follow_limits(files);
	*result = files;
	return 0;
}

void memory_figures_close(struct memory_files *files)
{
	if (!files)
		return;
	for (size_t i = 0; i < files->group_count; i++) {
		for (size_t file = 0; file < FILE_COUNT; file++)
			close_if_open(files->groups[i].files[file]);
		free(files->groups[i].folder);
	}
	close_if_open(files->statm);
	close_if_open(files->status);
	free(files);
}

/* ---- use ---- */

struct memory_figures memory_figures_read(const struct memory_files *files)
{
	static const char *const huge_lines[] = { "HugetlbPages:", nullptr };
	const struct group *group = __atomic_load_n(&files->tightest, __ATOMIC_ACQUIRE);
	const uint64_t page_size = (uint64_t)getpagesize();
	struct memory_figures figures = {};
	char text[TEXT_SIZE];
	/* The numbers of statm are the mapped pages, the resident ones, and those of files. */
	char *numbers = strchrnul(read_text(files->statm, text), ' ');

	figures.resident_bytes = strtoull(numbers, &numbers, 10) * page_size;
	const uint64_t file_bytes = strtoull(numbers, nullptr, 10) * page_size;

	figures.anonymous_bytes = figures.resident_bytes - MIN(file_bytes, figures.resident_bytes);
	figures.huge_bytes = sum_lines(read_text(files->status, text), huge_lines) * 1024;
	if (group) {
		figures.group_limit_bytes = __atomic_load_n(&group->limit_bytes, __ATOMIC_RELAXED);
		figures.group_bytes = read_group(group, figures.group_limit_bytes);
	}
	return figures;
}
