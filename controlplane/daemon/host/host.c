/* SPDX-License-Identifier: BSD-3-Clause */
/* The machine as the scheduler and /proc describe it. */
#include "controlplane/daemon/host/host.h"

#include <inttypes.h>
#include <limits.h>
#include <linux/mempolicy.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <unistd.h>

#include "dataplane/net/host/port_kernel.h"
#include "dataplane/net/host/port_pci.h"

#define MEMINFO_SIZE 8192u
#define MORE_THAN_LIMIT ((rlim_t)1 << 20)

/* The number behind "name:" at the start of a line, 0 when there is none. */
static uint64_t meminfo_number(const char *meminfo, const char *name)
{
	size_t size = strlen(name);

	for (const char *line = meminfo; line; line = strchr(line, '\n')) {
		line += *line == '\n';
		if (strncmp(line, name, size) == 0 && line[size] == ':')
			return strtoull(line + size + 1, NULL, 10);
	}
	return 0;
}

void host_read_meminfo(struct host *host, const char *meminfo)
{
	uint64_t free = meminfo_number(meminfo, "HugePages_Free");
	uint64_t promised = meminfo_number(meminfo, "HugePages_Rsvd");

	host->memory_bytes = meminfo_number(meminfo, "MemTotal") * 1024;
	host->machine_bytes = host->memory_bytes;
	host->huge_page_bytes = meminfo_number(meminfo, "Hugepagesize") * 1024;
	host->huge_pages_free = free > promised ? free - promised : 0;
}

/* ---- huge pages ---- */

static const uint64_t page_sizes[] = { (uint64_t)2 << 20, (uint64_t)1 << 30 };

static uint64_t read_pages(const char *folder, const char *name)
{
	char path[PATH_MAX];
	unsigned long long pages = 0;
	FILE *file;

	if (snprintf(path, sizeof(path), "%s/%s", folder, name) >= (int)sizeof(path))
		return 0;
	file = fopen(path, "re");
	if (file && fscanf(file, "%llu", &pages) != 1)
		pages = 0;
	if (file)
		fclose(file);
	return pages;
}

void host_read_huge_pages(struct host *host, const char *root)
{
	char folder[PATH_MAX];

	for (size_t i = 0; i < sizeof(page_sizes) / sizeof(page_sizes[0]); i++) {
		uint64_t free, promised;

		if (snprintf(folder, sizeof(folder),
			     "%s/sys/kernel/mm/hugepages/hugepages-%" PRIu64 "kB", root,
			     page_sizes[i] / 1024) >= (int)sizeof(folder))
			return;
		free = read_pages(folder, "free_hugepages");
		promised = read_pages(folder, "resv_hugepages");
		free = free > promised ? free - promised : 0;
		if (free * page_sizes[i] <= host->huge_pages_free * host->huge_page_bytes)
			continue;
		host->huge_page_bytes = page_sizes[i];
		host->huge_pages_free = free;
	}
}

static uint64_t read_huge_bytes_of(uint32_t node)
{
	uint64_t bytes = 0;
	char folder[96];

	for (size_t i = 0; i < sizeof(page_sizes) / sizeof(page_sizes[0]); i++) {
		snprintf(folder, sizeof(folder),
			 "/sys/devices/system/node/node%u/hugepages/hugepages-%" PRIu64 "kB", node,
			 page_sizes[i] / 1024);
		bytes += read_pages(folder, "free_hugepages") * page_sizes[i];
	}
	return bytes;
}

/* ---- CPUs ---- */

void host_mark_cpus(bool marks[HOST_CPU_MAX], const char *list)
{
	unsigned first, last;
	int used;

	while (sscanf(list, "%u%n", &first, &used) == 1) {
		list += used;
		last = first;
		if (sscanf(list, "-%u%n", &last, &used) == 1)
			list += used;
		for (unsigned cpu = first; cpu <= last && cpu < HOST_CPU_MAX; cpu++)
			marks[cpu] = true;
		if (*list++ != ',')
			return;
	}
}

static void mark_cpus_of_file(bool marks[HOST_CPU_MAX], const char *path)
{
	char list[4096] = "";
	FILE *file = fopen(path, "re");

	if (!file)
		return;
	if (fgets(list, sizeof(list), file))
		host_mark_cpus(marks, list);
	fclose(file);
}

/* The kernel gives a thread what its control group allows of the CPUs it asks for. */
static void read_allowed(struct host *host, const cpu_set_t *present)
{
	cpu_set_t all;

	memset(&all, 0xff, sizeof(all));
	if (sched_setaffinity(0, sizeof(all), &all) != 0 ||
	    sched_getaffinity(0, sizeof(all), &all) != 0)
		all = *present;
	sched_setaffinity(0, sizeof(*present), present);
	for (uint32_t cpu = 0; cpu < CPU_SETSIZE && cpu < HOST_CPU_MAX; cpu++)
		host->is_allowed[cpu] = CPU_ISSET(cpu, &all);
}

/* Isolated CPUs are in no process' affinity unless it asks for them. One that was given fewer than all others is meant to keep to those. */
static bool uses_isolated(const struct host *host, const cpu_set_t *present)
{
	for (uint32_t cpu = 0; cpu < CPU_SETSIZE && cpu < HOST_CPU_MAX; cpu++) {
		if (host->is_allowed[cpu] && !host->is_isolated[cpu] && !CPU_ISSET(cpu, present))
			return false;
	}
	return true;
}

static void read_cpus(struct host *host)
{
	bool takes_isolated;
	cpu_set_t set;

	CPU_ZERO(&set);
	if (sched_getaffinity(0, sizeof(set), &set) != 0)
		return;
	read_allowed(host, &set);
	mark_cpus_of_file(host->is_isolated, "/sys/devices/system/cpu/isolated");
	takes_isolated = uses_isolated(host, &set);
	for (uint32_t cpu = 0; cpu < CPU_SETSIZE && cpu < HOST_CPU_MAX; cpu++) {
		if (CPU_ISSET(cpu, &set) ||
		    (takes_isolated && host->is_allowed[cpu] && host->is_isolated[cpu]))
			host->cpus[host->cpu_count++] = (uint16_t)cpu;
	}
}

/* Workers get isolated CPUs first, and higher numbers before lower ones. */
static bool is_taken_before(const struct host *host, uint16_t cpu, uint16_t other)
{
	return host->is_isolated[cpu] == host->is_isolated[other] ? cpu > other
								  : host->is_isolated[cpu];
}

void host_note_siblings(struct host *host, uint16_t cpu, const bool is_sibling[HOST_CPU_MAX])
{
	for (uint32_t i = 0; i < host->cpu_count; i++) {
		if (is_sibling[host->cpus[i]] && is_taken_before(host, host->cpus[i], cpu))
			host->is_second_thread[cpu] = true;
	}
}

static void read_siblings(struct host *host)
{
	char path[96];

	for (uint32_t i = 0; i < host->cpu_count; i++) {
		bool is_sibling[HOST_CPU_MAX] = { false };
		uint16_t cpu = host->cpus[i];

		snprintf(path, sizeof(path),
			 "/sys/devices/system/cpu/cpu%u/topology/thread_siblings_list", cpu);
		mark_cpus_of_file(is_sibling, path);
		host_note_siblings(host, cpu, is_sibling);
	}
}

static void read_nodes(struct host *host)
{
	char path[64];

	for (uint32_t node = 0; node < HOST_NODE_MAX; node++) {
		bool marks[HOST_CPU_MAX] = { false };

		snprintf(path, sizeof(path), "/sys/devices/system/node/node%u/cpulist", node);
		if (access(path, F_OK) != 0)
			continue;
		host->node_huge_bytes[node] = read_huge_bytes_of(node);
		mark_cpus_of_file(marks, path);
		for (uint32_t cpu = 0; cpu < HOST_CPU_MAX; cpu++) {
			if (marks[cpu])
				host->node_of[cpu] = (uint16_t)node;
		}
	}
}

/* The limit does not hold for all processes: whoever may lock more than that has none. */
static uint64_t read_lockable(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_MEMLOCK, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY ||
	    port_kernel_may_lock(limit.rlim_cur + MORE_THAN_LIMIT))
		return 0;
	return limit.rlim_cur + (limit.rlim_cur == 0);
}

int host_read_node_number(const char *path)
{
	FILE *file = fopen(path, "re");
	int node = -1;

	if (!file)
		return -1;
	if (fscanf(file, "%d", &node) != 1)
		node = -1;
	fclose(file);
	return node;
}

void host_read_nic(struct host *host, const struct options *options)
{
	char path[PATH_MAX];
	struct port_pci pci;

	host->nic_node = -1;
	host->lockable_bytes = read_lockable();
	host->nic_locks_memory = options->port_kind == PORT_AF_XDP && !options_has_sockets(options);
	if (options_has_card(options)) {
		port_pci_read(&pci, "", options->port_device);
		host->nic_locks_memory = pci.owner != PORT_PCI_UIO;
		host->nic_node = pci.numa_node;
		host->nic_needs_physical = port_pci_needs_physical(&pci);
		return;
	}
	if (options->port_kind != PORT_AF_PACKET && options->port_kind != PORT_AF_XDP)
		return;
	snprintf(path, sizeof(path), "/sys/class/net/%s/device/numa_node", options->port_device);
	host->nic_node = host_read_node_number(path);
}

void host_prefer_node(int node)
{
	unsigned long nodes[HOST_NODE_MAX / (8 * sizeof(unsigned long))] = { 0 };

	if (node < 0 || node >= (int)HOST_NODE_MAX)
		return;
	nodes[(size_t)node / (8 * sizeof(nodes[0]))] = 1ul << (size_t)node % (8 * sizeof(nodes[0]));
	syscall(SYS_set_mempolicy, MPOL_PREFERRED, nodes, HOST_NODE_MAX + 1ul);
}

/* ---- limits ---- */

void host_apply_limits(struct host *host, const struct cgroup_limits *limits)
{
	host->groups_count_huge_pages = limits->counts_huge_pages;
	/* MemTotal is in whole KiB, and a limit in whole pages, so equal ones compare equal. */
	host->memory_is_limited = limits->memory_bytes <= host->memory_bytes;
	if (host->memory_is_limited)
		host->memory_bytes = limits->memory_bytes;
	if (host->huge_page_bytes &&
	    limits->huge_bytes / host->huge_page_bytes < host->huge_pages_free)
		host->huge_pages_free = limits->huge_bytes / host->huge_page_bytes;
	if (limits->cpu_percent < 100 * (uint64_t)host->cpu_count)
		host->cpu_limit_percent = limits->cpu_percent ? (uint32_t)limits->cpu_percent : 1;
}

uint32_t host_cpu_time(const struct host *host)
{
	return host->cpu_limit_percent ? host->cpu_limit_percent / 100 : host->cpu_count;
}

/* LXC shows the container's limit as MemTotal, but the huge pages of the whole machine. So those are
 * taken from the kernel's own total.
 */
static void leave_out_huge_pages(struct host *host, const char *meminfo)
{
	const uint64_t reserved = meminfo_number(meminfo, "Hugetlb") * 1024;
	struct sysinfo info;

	if (sysinfo(&info) == 0 && (uint64_t)info.totalram * info.mem_unit > reserved)
		host->machine_bytes = MIN(host->machine_bytes,
					  (uint64_t)info.totalram * info.mem_unit - reserved);
}

void host_read(struct host *host)
{
	struct cgroup_limits limits;
	char meminfo[MEMINFO_SIZE] = "";
	FILE *file = fopen("/proc/meminfo", "re");

	memset(host, 0, sizeof(*host));
	host->nic_node = -1;
	read_cpus(host);
	read_siblings(host);
	read_nodes(host);
	if (!file)
		return;
	meminfo[fread(meminfo, 1, sizeof(meminfo) - 1, file)] = '\0';
	fclose(file);
	host_read_meminfo(host, meminfo);
	leave_out_huge_pages(host, meminfo);
	host_read_huge_pages(host, "");
	cgroup_limits_read(&limits, "", host->huge_page_bytes);
	host_apply_limits(host, &limits);
}

bool host_has_cpu(const struct host *host, uint32_t cpu)
{
	for (uint32_t i = 0; i < host->cpu_count; i++) {
		if (host->cpus[i] == cpu)
			return true;
	}
	return cpu < HOST_CPU_MAX && host->is_allowed[cpu];
}

const char *host_cpu_list(const uint16_t *cpus, uint32_t count, char *text, size_t size)
{
	size_t used = 0;

	text[0] = '\0';
	for (uint32_t first = 0, last; first < count && used < size; first = last + 1) {
		for (last = first; last + 1 < count && cpus[last + 1] == cpus[last] + 1;)
			last++;
		used += (size_t)snprintf(text + used, size - used,
					 last > first ? "%s%u-%u" : "%s%u", first ? "," : "",
					 cpus[first], cpus[last]);
	}
	return text;
}
