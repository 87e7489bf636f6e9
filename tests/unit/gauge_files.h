/* SPDX-License-Identifier: BSD-3-Clause */
/* A real memory gauge that reads files which the case writes. Its limit is 100 MiB. */
#ifndef TESTS_UNIT_GAUGE_FILES_H
#define TESTS_UNIT_GAUGE_FILES_H

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "storage/memory/memory_gauge.h"
#include "tests/unit/unit.h"

#define GAUGE_MIB(count) ((uint64_t)(count) << 20)
#define GAUGE_LIMIT_MIB 100u
#define GAUGE_MARGIN_MIB 20u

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

	snprintf(text, sizeof(text), "999999 %u 5 6 0 7 0\n",
		 mib * ((1u << 20) / (uint32_t)getpagesize()));
	gauge_files_put(files, "statm", text);
}

/* The group has empty files with these names, which end with NULL. */
static inline void gauge_files_open(struct gauge_files *files, uint32_t group_mib,
				    const char *const *names)
{
	char statm[PATH_MAX];
	const struct memory_gauge_options options = { GAUGE_MIB(GAUGE_LIMIT_MIB),
						      GAUGE_MIB(GAUGE_MARGIN_MIB),
						      GAUGE_MIB(group_mib), files->folder, statm };

	*files = (struct gauge_files){ .folder = "/tmp/godwit-gauge-XXXXXX" };
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(files->folder));
	snprintf(statm, sizeof(statm), "%s/statm", files->folder);
	gauge_files_set_resident(files, 0);
	for (; names && *names; names++)
		gauge_files_put(files, *names, "");
	CU_ASSERT_FATAL(memory_gauge_create(&files->gauge, &options, &files->bell) == 0);
}

static inline void gauge_files_close(struct gauge_files *files)
{
	char command[64];

	memory_gauge_destroy(files->gauge);
	snprintf(command, sizeof(command), "rm -r '%s'", files->folder);
	CU_ASSERT_EQUAL(system(command), 0);
}

#endif
