/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the process' groups in each mounted hierarchy, and walks up. */
#include "controlplane/daemon/host/cgroup.h"

#include <argz.h>
#include <inttypes.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINE_SIZE 4096u

/* A mounted hierarchy. */
struct hierarchy {
	char root[PATH_MAX];  /* the group that is seen at the mount point */
	char mount[PATH_MAX]; /* with the caller's root before it */
	char options[256];    /* of version 1: has the names of its controllers */
	bool is_v2;
};

struct reading {
	struct cgroup_limits *limits;
	const char *root;
	char huge_size[16];                   /* "2MB" */
	const struct controller *controllers; /* terminated by a NULL name */
	double throttled_s;
	const struct hierarchy *hierarchy; /* whose groups are being read */
	struct memory_groups groups;
	bool lacks_memory; /* for those */
};

/* What is read in each group of a controller. */
struct controller {
	const char *name;
	void (*read)(struct reading *r, const char *group);
};

/* Whether 'word' is one of the comma-separated 'words'. */
static bool has_word(const char *words, const char *word)
{
	size_t size = strlen(word);

	for (const char *at = strstr(words, word); at; at = strstr(at + 1, word)) {
		if ((at == words || at[-1] == ',') && (at[size] == '\0' || at[size] == ','))
			return true;
	}
	return false;
}

/* A line of mountinfo, if it is of a control group hierarchy. */
static bool parse_mount(const char *line, const char *root, struct hierarchy *hierarchy)
{
	char mount[PATH_MAX], type[64];
	const char *rest = strstr(line, " - ");

	if (!rest || sscanf(line, "%*s %*s %*s %4095s %4095s", hierarchy->root, mount) != 2 ||
	    sscanf(rest, " - %63s %*s %255s", type, hierarchy->options) != 2 ||
	    strncmp(type, "cgroup", 6) != 0)
		return false;
	hierarchy->is_v2 = strcmp(type, "cgroup2") == 0;
	return snprintf(hierarchy->mount, sizeof(hierarchy->mount), "%s%s", root, mount) <
	       (int)sizeof(hierarchy->mount);
}

static FILE *open_below(const char *root, const char *name)
{
	char path[PATH_MAX];

	return snprintf(path, sizeof(path), "%s%s", root, name) < (int)sizeof(path)
		       ? fopen(path, "re")
		       : NULL;
}

/* Fills 'path' with the process' group in the hierarchy that has 'controller' (version 2: in the only one), as
 * /proc/self/cgroup tells it.
 */
static bool find_group(const struct reading *r, const struct hierarchy *hierarchy,
		       const char *controller, char path[PATH_MAX])
{
	char line[LINE_SIZE], names[256];
	bool is_found = false;
	FILE *file = open_below(r->root, "/proc/self/cgroup");

	while (file && !is_found && fgets(line, sizeof(line), file)) {
		line[strcspn(line, "\n")] = '\0';
		if (hierarchy->is_v2)
			is_found = sscanf(line, "0::%4095[^\n]", path) == 1;
		else
			is_found = sscanf(line, "%*u:%255[^:]:%4095[^\n]", names, path) == 2 &&
				   has_word(names, controller);
	}
	if (file)
		fclose(file);
	return is_found;
}

/* ---- one group's files ---- */

/* Reads up to two words of a file, "max" being none; returns how many there are. */
static int read_numbers(const char *group, const char *name, uint64_t numbers[2])
{
	char file_name[64], words[2][32];
	FILE *file;
	int count;

	snprintf(file_name, sizeof(file_name), "/%s", name);
	file = open_below(group, file_name);
	if (!file)
		return 0;
	count = fscanf(file, "%31s %31s", words[0], words[1]);
	fclose(file);
	for (int i = 0; i < count && i < 2; i++)
		/* -1 is none in version 1 */
		numbers[i] = strcmp(words[i], "max") == 0 || words[i][0] == '-'
				     ? UINT64_MAX
				     : strtoull(words[i], NULL, 10);
	return count < 0 ? 0 : count;
}

static void lower(uint64_t *limit, const char *group, const char *name)
{
	uint64_t numbers[2];

	if (read_numbers(group, name, numbers) > 0 && numbers[0] < *limit)
		*limit = numbers[0];
}

static void lower_cpu(uint64_t *limit, uint64_t quota, uint64_t period)
{
	if (quota != UINT64_MAX && period != 0 && quota * 100 / period < *limit)
		*limit = quota * 100 / period;
}

static void read_memory(struct reading *r, const char *group)
{
	const uint64_t limit = memory_figures_group_limit(group);

	if (limit < r->limits->memory_bytes)
		r->limits->memory_bytes = limit;
	r->limits->counts_huge_pages |=
		has_word(r->hierarchy->options, "memory_hugetlb_accounting");
}

static void note_group(struct reading *r, const char *group)
{
	r->lacks_memory |= argz_add(&r->groups.folders, &r->groups.size, group) != 0;
}

static void read_cpu(struct reading *r, const char *group)
{
	uint64_t quota[2], period[2];

	if (read_numbers(group, "cpu.max", quota) == 2)
		lower_cpu(&r->limits->cpu_percent, quota[0], quota[1]);
	if (read_numbers(group, "cpu.cfs_quota_us", quota) > 0 &&
	    read_numbers(group, "cpu.cfs_period_us", period) > 0)
		lower_cpu(&r->limits->cpu_percent, quota[0], period[0]);
}

static void read_huge(struct reading *r, const char *group)
{
	char name[64];

	snprintf(name, sizeof(name), "hugetlb.%s.max", r->huge_size);
	lower(&r->limits->huge_bytes, group, name);
	snprintf(name, sizeof(name), "hugetlb.%s.limit_in_bytes", r->huge_size);
	lower(&r->limits->huge_bytes, group, name);
}

/* Version 1 counts nanoseconds. */
static void read_throttled(struct reading *r, const char *group)
{
	FILE *file = open_below(group, "/cpu.stat");
	char name[64], number[32];

	while (file && fscanf(file, "%63s %31s", name, number) == 2) {
		double seconds = strcmp(name, "throttled_usec") == 0   ? strtod(number, NULL) / 1e6
				 : strcmp(name, "throttled_time") == 0 ? strtod(number, NULL) / 1e9
								       : 0;

		if (seconds > r->throttled_s)
			r->throttled_s = seconds;
	}
	if (file)
		fclose(file);
}

/* ---- all groups ---- */

/* From the process' group up to the mount point. Without a view of the groups above its own, a container sees that one there. */
static void read_groups(struct reading *r, const struct hierarchy *hierarchy,
			const struct controller *controller)
{
	size_t root_size = strlen(hierarchy->root);
	size_t mount_size = strlen(hierarchy->mount);
	char path[PATH_MAX], group[2 * PATH_MAX];
	const char *below = "";

	if (!find_group(r, hierarchy, controller->name, path))
		return;
	if (strcmp(hierarchy->root, "/") == 0)
		below = strncmp(path, "/..", 3) == 0 ? "" : path;
	else if (strncmp(path, hierarchy->root, root_size) == 0)
		below = path + root_size;
	snprintf(group, sizeof(group), "%s%s", hierarchy->mount, below);
	for (;;) {
		char *last;

		controller->read(r, group);
		last = strrchr(group, '/');
		if (strlen(group) <= mount_size || !last)
			return;
		*last = '\0';
	}
}

static void read_hierarchy(struct reading *r, const struct hierarchy *hierarchy)
{
	r->hierarchy = hierarchy;
	for (const struct controller *controller = r->controllers; controller->name; controller++) {
		if (hierarchy->is_v2 || has_word(hierarchy->options, controller->name))
			read_groups(r, hierarchy, controller);
	}
	r->hierarchy = NULL;
}

static void name_size(char *text, size_t size, uint64_t bytes)
{
	if (bytes >> 30)
		snprintf(text, size, "%" PRIu64 "GB", bytes >> 30);
	else if (bytes >> 20)
		snprintf(text, size, "%" PRIu64 "MB", bytes >> 20);
	else
		snprintf(text, size, "%" PRIu64 "KB", bytes >> 10);
}

/* Reads the hierarchies that are mounted here. */
static void read_mounted(struct reading *r)
{
	struct hierarchy hierarchy;
	FILE *file = open_below(r->root, "/proc/self/mountinfo");
	char *line = NULL; /* those of other mounts may be long */
	size_t size = 0;

	while (file && getline(&line, &size, file) > 0) {
		if (parse_mount(line, r->root, &hierarchy))
			read_hierarchy(r, &hierarchy);
	}
	free(line);
	if (file)
		fclose(file);
}

void cgroup_limits_read(struct cgroup_limits *limits, const char *root, uint64_t huge_page_bytes)
{
	static const struct controller controllers[] = {
		{ "memory", read_memory },
		{ "cpu", read_cpu },
		{ "hugetlb", read_huge },
		{ NULL, NULL },
	};
	struct reading r = { .limits = limits, .root = root, .controllers = controllers };

	*limits = (struct cgroup_limits){ UINT64_MAX, UINT64_MAX, UINT64_MAX, false };
	name_size(r.huge_size, sizeof(r.huge_size), huge_page_bytes);
	read_mounted(&r);
}

bool cgroup_memory_groups(struct memory_groups *groups, const char *root)
{
	static const struct controller controllers[] = { { "memory", note_group }, { NULL, NULL } };
	struct reading r = { .root = root, .controllers = controllers };

	read_mounted(&r);
	*groups = r.groups;
	return !r.lacks_memory;
}

double cgroup_throttled_s(const char *root)
{
	static const struct controller controllers[] = { { "cpu", read_throttled },
							 { NULL, NULL } };
	struct reading r = { .root = root, .controllers = controllers };

	read_mounted(&r);
	return r.throttled_s;
}
