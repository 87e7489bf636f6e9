/* SPDX-License-Identifier: BSD-3-Clause */
/* What the kernel counts. */
#include "controlplane/util/process_usage.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "storage/base/mapping.h"

/* Larger ones are a sanitizer's, and would take minutes. */
#define HEAP_SIZE_MAX ((uint64_t)64 << 30)

/* 'name' ends with its colon. */
static uint64_t status_bytes(const char *name)
{
	FILE *status = fopen("/proc/self/status", "re");
	uint64_t kib = 0;
	char line[128];

	while (status && fgets(line, sizeof(line), status)) {
		if (strncmp(line, name, strlen(name)) == 0)
			kib = strtoull(line + strlen(name), NULL, 10);
	}
	if (status)
		fclose(status);
	return kib * 1024;
}

/* Huge pages are counted apart. */
uint64_t process_resident_bytes(void)
{
	return status_bytes("VmRSS:") + status_bytes("HugetlbPages:");
}

/* A line of /proc/self/maps. */
struct area {
	uintptr_t start;
	uintptr_t end;
	char rights[5];
	char name[32]; /* its beginning */
};

static bool parse_area(const char *line, struct area *area)
{
	*area = (struct area){ 0 };
	return sscanf(line, "%" SCNxPTR "-%" SCNxPTR " %4s %*s %*s %*s %31s", &area->start,
		      &area->end, area->rights, area->name) >= 3;
}

static bool is_named(const struct area *area, const char *beginning)
{
	return strncmp(area->name, beginning, strlen(beginning)) == 0;
}

/* DPDK's heap lies in files without a name. */
static bool is_heap(const struct area *area)
{
	return area->rights[1] == 'w' && area->end - area->start <= HEAP_SIZE_MAX &&
	       (area->name[0] != '/' || is_named(area, "/memfd:")) &&
	       !mapping_exists_at(area->start);
}

void process_memory(struct process_memory *memory)
{
	FILE *maps = fopen("/proc/self/maps", "re");
	char *line = NULL;
	size_t size = 0;
	struct area area;

	*memory = (struct process_memory){ 0 };
	while (maps && getline(&line, &size, maps) > 0 && parse_area(line, &area)) {
		if (is_named(&area, "socket:"))
			memory->rings += area.end - area.start;
		else if (is_heap(&area))
			memory->heaps +=
				mapping_resident_bytes((void *)area.start, area.end - area.start);
	}
	free(line);
	if (maps)
		fclose(maps);
	memory->files = status_bytes("RssFile:");
	memory->files -= memory->rings < memory->files ? memory->rings : memory->files;
}

uint64_t process_library_bytes(void)
{
	FILE *maps = fopen("/proc/self/smaps", "re");
	bool is_file = false;
	char *line = NULL;
	uint64_t sum = 0, kib;
	size_t size = 0;
	struct area area;

	while (maps && getline(&line, &size, maps) > 0) {
		if (is_file && sscanf(line, "Anonymous: %" SCNu64, &kib) == 1)
			sum += kib * 1024;
		else if (parse_area(line, &area))
			is_file = area.name[0] == '/';
	}
	free(line);
	if (maps)
		fclose(maps);
	return sum;
}

static double seconds(const struct timeval *time)
{
	return (double)time->tv_sec + (double)time->tv_usec / 1e6;
}

double process_cpu_s(void)
{
	struct rusage usage = { 0 };

	getrusage(RUSAGE_SELF, &usage);
	return seconds(&usage.ru_utime) + seconds(&usage.ru_stime);
}
