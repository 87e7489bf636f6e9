/* SPDX-License-Identifier: BSD-3-Clause */
/* A real memory gauge that reads files which the case writes. Its limit is 100 MiB. */
#ifndef TESTS_UNIT_GAUGE_FILES_H
#define TESTS_UNIT_GAUGE_FILES_H

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "storage/memory/memory_gauge.h"
#include "tests/unit/unit.h"

#define GAUGE_MIB(count) ((uint64_t)(count) << 20)
#define GAUGE_LIMIT_MIB 100u
#define GAUGE_MARGIN_MIB 20u
#define GAUGE_RESERVE_MIB 16u

struct gauge_files {
	char folder[32];
	struct bell bell;
	struct memory_gauge *gauge;
};

/* The file stays the same one, because the gauge keeps it open. */
static inline void gauge_files_put(const struct gauge_files *files, const char *name,
				   const char *text)
{
	char path[PATH_MAX];
	FILE *file;

	snprintf(path, sizeof(path), "%s/%s", files->folder, name);
	file = fopen(path, "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fputs(text, file);
	fclose(file);
}

static inline void gauge_files_set_resident(const struct gauge_files *files, uint32_t mib)
{
	char text[64];

	snprintf(text, sizeof(text), "999999 %u 0 6 0 7 0\n",
		 mib * ((1u << 20) / (uint32_t)getpagesize()));
	gauge_files_put(files, "statm", text);
}

/* Gives the group the limit of which a node takes so many MiB. 0 takes the limit away. */
static inline void gauge_files_limit_group(const struct gauge_files *files, uint32_t mib)
{
	char text[32] = "max\n";

	if (mib)
		snprintf(text, sizeof(text), "%" PRIu64 "\n", GAUGE_MIB(mib) / 95 * 100 + 4096);
	gauge_files_put(files, "memory.max", text);
}

/* The folder stands for the process and for its group, which has empty files with these names. They
 * end with NULL. 'options' get the folder, the margin and the reserve.
 */
static inline void gauge_files_open_as(struct gauge_files *files,
				       struct memory_gauge_options options, uint32_t group_mib,
				       const char *const *names)
{
	*files = (struct gauge_files){ .folder = "/tmp/godwit-gauge-XXXXXX" };
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(files->folder));
	gauge_files_set_resident(files, 0);
	gauge_files_limit_group(files, group_mib);
	for (; names && *names; names++)
		gauge_files_put(files, *names, "");
	options.process_folder = files->folder;
	options.groups = (struct memory_groups){ files->folder, strlen(files->folder) + 1 };
	options.planned_bytes = GAUGE_MIB(GAUGE_LIMIT_MIB);
	options.margin_bytes = GAUGE_MIB(GAUGE_MARGIN_MIB);
	options.reserve_bytes = GAUGE_MIB(GAUGE_RESERVE_MIB);
	CU_ASSERT_FATAL(memory_gauge_create(&files->gauge, &options, &files->bell) == 0);
}

/* Opens the gauge of a cache whose node.memory_max is GAUGE_LIMIT_MIB. */
static inline void gauge_files_open(struct gauge_files *files, uint32_t group_mib,
				    const char *const *names)
{
	const struct memory_gauge_options options = { .process_bytes = GAUGE_MIB(GAUGE_LIMIT_MIB) };

	gauge_files_open_as(files, options, group_mib, names);
}

static inline void gauge_files_close(struct gauge_files *files)
{
	char command[64];

	memory_gauge_destroy(files->gauge);
	snprintf(command, sizeof(command), "rm -r '%s'", files->folder);
	CU_ASSERT_EQUAL(system(command), 0);
}

#endif
