/* SPDX-License-Identifier: BSD-3-Clause */
/* The EAL's arguments, from options and machine. */
#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "controlplane/daemon/host/dataplane_options.h"
#include "controlplane/daemon/host/eal.h"
#include "controlplane/daemon/host/eal_nodes.h"
#include "controlplane/daemon/host/memory_plan.h"
#include "controlplane/daemon/host/page_plan.h"
#include "controlplane/daemon/host/placement.h"
#include "dataplane/net/port.h"
#include "dataplane/net/socket/port_buffers.h"
#include "dataplane/net/port_wake.h"

/* "1023," for each CPU, and "64@1023," for each worker */
#define CPU_LIST_SIZE (5u * HOST_CPU_MAX)
#define PINS_SIZE (8u * WORKER_COUNT_MAX + 1)
#define MIB ((uint64_t)1 << 20)

/* Threads of a node that are no workers: control and housekeeping. */
#define OTHER_THREADS 2u
#define AUTO_THREADS_MAX 16u

/* DPDK needs only so much where no NIC or other process takes part. */
#define LAZY_MIB_BASE 6u
#define LAZY_MIB_PER_WORKER 2u

/* One plan being made. */
struct planning {
	struct eal_plan *plan;
	const struct options *options;
	const struct host *host;
	FILE *errors;
	uint32_t mistakes;
};

/* Appends one argument; the last ones are dropped when there are too many, which eal_plan_make()
 * reports.
 */
__attribute__((format(printf, 2, 3))) static void add(struct eal_plan *plan, const char *format,
						      ...)
{
	char *at = plan->text + plan->text_used;
	size_t room = sizeof(plan->text) - plan->text_used;
	va_list arguments;
	int size;

	va_start(arguments, format);
	size = vsnprintf(at, room, format, arguments);
	va_end(arguments);
	if (size < 0 || (size_t)size >= room || plan->argc == (int)EAL_ARGUMENT_MAX)
		return;
	plan->text_used += (size_t)size + 1;
	plan->argv[plan->argc++] = at;
}

/* Without huge pages. DPDK keeps 48 bytes for each page, used or not. A lazy pool has memory of its own. */
static uint64_t dpdk_heap_mib(const struct options *options)
{
	uint32_t cores = options->data_workers + options_tcp_threads(options);

	if (options_has_sockets(options) || port_buffers_are_lazy((enum port_kind)options->port_kind))
		return LAZY_MIB_BASE + cores * LAZY_MIB_PER_WORKER;
	return page_plan_dpdk_bytes(options) / MIB;
}

/* Whether data.idle is auto, and finds a CPU for each thread. */
static bool has_cpus_to_spare(const struct planning *p)
{
	uint32_t threads =
		p->options->data_workers + options_tcp_threads(p->options) + OTHER_THREADS;

	return p->options->data_idle == OPTION_IDLE_AUTO && p->options->port_kind != PORT_SOCKET &&
	       host_cpu_time(p->host) >= threads;
}

static void plan_idle(struct planning *p)
{
	bool is_woken = port_wake_is_possible((enum port_kind)p->options->port_kind);

	if (p->options->data_idle == OPTION_IDLE_AUTO)
		p->plan->idle = has_cpus_to_spare(p) && !is_woken ? IDLE_SPIN : IDLE_ADAPTIVE;
	else if (p->options->data_idle == OPTION_IDLE_YIELD)
		p->plan->idle = IDLE_YIELD;
	else
		p->plan->idle =
			p->options->data_idle == OPTION_IDLE_SPIN ? IDLE_SPIN : IDLE_ADAPTIVE;
}

/* Whether each worker has a CPU of its own; else all threads may run anywhere. */
static bool is_pinned(const struct planning *p)
{
	return p->options->data_cores.count != 0 || has_cpus_to_spare(p) ||
	       (p->plan->idle == IDLE_SPIN && p->host->cpu_count >= p->options->data_workers);
}

static void note_shared_cpus(struct planning *p, const struct placement *placement)
{
	uint32_t cpus = host_cpu_time(p->host), workers = p->options->data_workers;

	p->plan->are_workers_apart = is_pinned(p) && cpus > workers;
	cpus -= p->plan->are_workers_apart ? workers : 0;
	p->plan->shared_cpus = RTE_MIN(placement->control_count, cpus);
}

static void plan_cores(struct planning *p)
{
	uint32_t worker_count = p->options->data_workers;
	char list[CPU_LIST_SIZE], pins[PINS_SIZE] = "";
	struct placement placement;
	size_t used = 0;

	if (!is_pinned(p)) {
		placement_share(&placement, p->host);
		note_shared_cpus(p, &placement);
		host_cpu_list(placement.control, placement.control_count, list, sizeof(list));
		add(p->plan, "--lcores=(0-%u)@(%s)", worker_count, list);
		return;
	}
	placement_pin(&placement, p->host, worker_count, &p->options->data_cores);
	note_shared_cpus(p, &placement);
	host_cpu_list(placement.control, placement.control_count, list, sizeof(list));
	for (uint32_t worker = 0; worker < worker_count && used < sizeof(pins); worker++)
		used += (size_t)snprintf(pins + used, sizeof(pins) - used, ",%u@%u",
					 eal_worker_lcore(worker), placement.workers[worker]);
	add(p->plan, "--lcores=0@(%s)%s", list, pins);
}

static void check_cores(struct planning *p)
{
	char all[CPU_LIST_SIZE];

	for (uint32_t i = 0; i < p->options->data_cores.count; i++) {
		uint32_t cpu = p->options->data_cores.cpus[i];

		if (host_has_cpu(p->host, cpu))
			continue;
		options_mistake(p->options, p->errors, "data.cores",
				"expected CPUs that this process may use (%s), not %u",
				host_cpu_list(p->host->cpus, p->host->cpu_count, all, sizeof(all)),
				cpu);
		p->mistakes++;
	}
}

enum fit { FITS_NOWHERE, FITS_MEMORY, FITS_HUGE_PAGES };

static enum fit fit_of(const struct options *options, const struct host *host)
{
	if (page_plan_gets_huge_pages(options, host))
		return FITS_HUGE_PAGES;
	if (memory_plan_needs_huge_pages(options))
		return FITS_NOWHERE;
	if (!options_origin(options, "storage.memory").source)
		return FITS_MEMORY;
	return options->storage_memory + page_plan_dpdk_bytes(options) <= host->memory_bytes ? FITS_MEMORY
										   : FITS_NOWHERE;
}

/* Only workers use isolated CPUs. */
static uint32_t free_cpus(const struct options *options, const struct host *host)
{
	uint32_t cpus = host_cpu_time(host), isolated = 0, taken;

	for (uint32_t i = 0; i < host->cpu_count; i++)
		isolated += host->is_isolated[host->cpus[i]];
	taken = RTE_MAX(options->data_workers, isolated) + OTHER_THREADS;
	return cpus > taken ? cpus - taken : 0;
}

/* Half of the free CPUs are left to the kernel, which handles the TCP packets of these threads. */
void eal_plan_add_threads(struct options *options, const struct host *host)
{
	const enum fit fit = fit_of(options, host);
	uint32_t threads = free_cpus(options, host) / 2;

	threads = RTE_MIN(threads, AUTO_THREADS_MAX);
	threads = RTE_MIN(threads, WORKER_COUNT_MAX - options->data_workers);
	if (threads == 0 || options->node_memory_max || fit == FITS_NOWHERE)
		return;
	options->tcp_threads_added = threads - 1;
	while (fit_of(options, host) != fit)
		options->tcp_threads_added--;
}

/* Reserved huge pages count whole: the last one of the items, and that of DPDK. */
static void check_huge_pages_in_limit(struct planning *p)
{
	const uint64_t taken = memory_plan_reserve(p->options) + 2 * p->plan->huge_page_bytes;

	if (p->options->node_memory_max >= taken + RTE_MIN(p->options->storage_memory,
							   p->options->node_memory_max) / 4)
		return;
	options_mistake(p->options, p->errors, "node.memory_max",
			"huge pages of %" PRIu64 " MiB leave too little of it for items: "
			"raise the limit by two of them, or set storage.huge_pages=off",
			p->plan->huge_page_bytes / MIB);
	p->mistakes++;
}

static void refuse_huge_pages_beyond_group(struct planning *p)
{
	options_mistake(p->options, p->errors, "storage.huge_pages",
			"this host counts huge pages against the memory limit of the container or "
			"control group, which is %" PRIu64 " MiB, and this node needs %" PRIu64
			" MiB of them: add those to the limit, or lower storage.memory",
			p->host->memory_bytes / MIB,
			p->plan->huge_pages_needed * p->plan->huge_page_bytes / MIB);
	p->mistakes++;
}

static const char *page_size_option(uint64_t page)
{
	return page > PAGE_PLAN_USUAL_SIZE ? " --size 1G" : "";
}

/* The advice covers the items too, because they are fastest beside the card. */
static void refuse_huge_pages_of_other_nodes(struct planning *p)
{
	const int card_node = page_plan_card_node(p->options, p->host);
	const int node = RTE_MAX(card_node, 0);

	options_mistake(p->options, p->errors, "storage.huge_pages",
			"packet buffers need huge pages on %s NUMA node %d, which has %" PRIu64
			" MiB of them free: run scripts/godwit-setup --node %d hugepages %" PRIu64
			"%s",
			card_node < 0 ? "a node that DPDK can use, such as" : "the card's", node,
			p->host->node_huge_bytes[node] / MIB, node, p->plan->huge_pages_needed,
			page_size_option(p->plan->huge_page_bytes));
	p->mistakes++;
}

static void plan_memory(struct planning *p)
{
	uint64_t wanted = p->options->storage_memory + page_plan_dpdk_bytes(p->options);
	uint64_t page = p->host->huge_page_bytes;
	uint64_t pages = page_plan_huge_pages(p->options, page);
	bool is_enough = page && p->host->huge_pages_free >= pages;

	p->plan->huge_page_bytes = page;
	p->plan->huge_pages_needed = pages;
	if (memory_plan_needs_huge_pages(p->options) && !is_enough) {
		options_mistake(p->options, p->errors, "storage.huge_pages",
				"%" PRIu64 " free huge pages are needed, there are %" PRIu64
				": run scripts/godwit-setup hugepages %" PRIu64
				"%s, or lower storage.memory",
				pages, p->host->huge_pages_free, pages, page_size_option(page));
		p->mistakes++;
		return;
	}
	p->plan->huge_pages =
		p->options->may_get_huge_pages && page_plan_gets_huge_pages(p->options, p->host);
	if (memory_plan_needs_huge_pages(p->options) && !page_plan_fits_nodes(p->options, p->host))
		refuse_huge_pages_of_other_nodes(p);
	if (memory_plan_needs_huge_pages(p->options) && !page_plan_fits_group(p->options, p->host))
		refuse_huge_pages_beyond_group(p);
	if (p->plan->huge_pages && p->options->node_memory_max)
		check_huge_pages_in_limit(p);
	/* A size that the whole machine cannot hold is more likely a typing error than an upper bound. */
	if (p->plan->huge_pages || p->options->node_memory_max || p->host->memory_is_limited ||
	    !options_origin(p->options, "storage.memory").source)
		return;
	if (p->host->memory_bytes && wanted > p->host->memory_bytes) {
		options_mistake(p->options, p->errors, "storage.memory",
				"this machine has %" PRIu64 " MiB of memory; %" PRIu64
				" MiB for items and %" PRIu64 " MiB for packets are more",
				p->host->memory_bytes / MIB, p->options->storage_memory / MIB,
				page_plan_dpdk_bytes(p->options) / MIB);
		p->mistakes++;
	}
}

/* DPDK's drivers say no more than that something failed. */
static void check_lock_limit(struct planning *p)
{
	uint64_t needed = page_plan_locked_bytes(p->options);

	if (!p->host->nic_locks_memory || p->host->lockable_bytes == 0 ||
	    p->host->lockable_bytes >= needed)
		return;
	options_mistake(p->options, p->errors, "data.port.kind",
			"%s needs more than %" PRIu64
			" MiB of locked memory, and this process may lock %" PRIu64
			" MiB: run it as root, or raise the limit (ulimit -l unlimited, "
			"LimitMEMLOCK=infinity of systemd, docker run --ulimit memlock=-1)",
			p->options->port_device, needed / MIB, p->host->lockable_bytes / MIB);
	p->mistakes++;
}

uint32_t eal_plan_check_memory(const struct options *options, const struct host *host, FILE *errors)
{
	struct eal_plan plan = { 0 };
	struct planning p = { &plan, options, host, errors, 0 };

	plan_memory(&p);
	return p.mistakes;
}

/* --in-memory and --no-shconf leave no file behind, so a killed node starts again without cleaning.
 * They exclude --no-huge and --in-memory together, which the EAL rejects.
 */
static void plan_memory_arguments(struct planning *p)
{
	if (p->plan->huge_pages) {
		add(p->plan, "--in-memory");
		return;
	}
	add(p->plan, "--no-huge");
	add(p->plan, "--no-shconf");
	add(p->plan, "-m");
	add(p->plan, "%" PRIu64, dpdk_heap_mib(p->options));
}

/* The EAL would probe every NIC it has a driver for, or those named to it, before anybody could look
 * whether the kernel still uses them. The data plane looks, then plugs the NIC in itself; so the EAL
 * is given a list of devices that names none: the address of the root of the PCI bus. Without the NIC it cannot see which addresses that
 * needs, either.
 */
static void plan_devices(struct planning *p)
{
	if (options_has_card(p->options)) {
		add(p->plan, "-a");
		add(p->plan, "0000:00:00.0");
		if (p->host->nic_needs_physical)
			add(p->plan, "--iova-mode=pa");
		return;
	}
	add(p->plan, "--no-pci");
	add(p->plan, "--iova-mode=va");
}

/* Arguments that godwitd decides itself, and the option that changes them. */
static const struct {
	const char *argument;
	const char *option;
} owned[] = {
	{ "--no-huge", "storage.huge_pages=off" },
	{ "--in-memory", "storage.huge_pages=on" },
	{ "--lcores", "data.cores" },
	{ "-l", "data.cores" },
	{ "-c", "data.cores" },
	{ "--no-telemetry", "dpdk.telemetry=off" },
	{ "--file-prefix", "node.name" },
};

/* "--proc-type=secondary", also in two arguments; getopt takes shorter names, too. */
static bool is_secondary(const char *argument, const char *next)
{
	const char *value = strchr(argument, '=');

	if (strncmp(argument, "--pr", 4) != 0)
		return false;
	value = value ? value + 1 : next;
	return value && strcmp(value, "secondary") == 0;
}

/* It would wait for its primary process, which a node never is to others. */
static void refuse_secondary(struct planning *p)
{
	fputs("EAL argument --proc-type=secondary: godwitd can only be a primary process; remove "
	      "this argument\n",
	      p->errors);
	p->mistakes++;
}

static void plan_extra(struct planning *p, int extra_count, char **extra)
{
	for (int i = 0; i < extra_count; i++) {
		for (size_t o = 0; o < sizeof(owned) / sizeof(owned[0]); o++) {
			size_t size = strlen(owned[o].argument);

			if (strncmp(extra[i], owned[o].argument, size) != 0 ||
			    (size > 2 && extra[i][size] != '\0' && extra[i][size] != '='))
				continue;
			fprintf(p->errors,
				"EAL argument %s: godwitd decides this; set %s instead\n", extra[i],
				owned[o].option);
			p->mistakes++;
			break;
		}
		if (is_secondary(extra[i], i + 1 < extra_count ? extra[i + 1] : NULL))
			refuse_secondary(p);
		if (strlen(extra[i]) >= sizeof(p->plan->text) - p->plan->text_used) {
			fprintf(p->errors, "EAL arguments: expected at most %u bytes in all\n",
				EAL_TEXT_SIZE);
			p->mistakes++;
			return;
		}
		add(p->plan, "%s", extra[i]);
	}
}

uint32_t eal_plan_make(struct eal_plan *plan, const struct options *options,
		       const struct host *host, int extra_count, char **extra, FILE *errors)
{
	struct planning p = { plan, options, host, errors, 0 };

	memset(plan, 0, sizeof(*plan));
	plan->numa_nodes = eal_nodes_choose(host);
	check_cores(&p);
	plan_idle(&p);
	plan_memory(&p);
	check_lock_limit(&p);
	add(plan, "godwitd");
	plan_cores(&p);
	plan_memory_arguments(&p);
	plan_devices(&p);
	if (!options->dpdk_telemetry)
		add(plan, "--no-telemetry");
	add(plan, "--file-prefix=godwit-%s", options->node_name);
	if (options->log_level == LOG_LEVEL_DEBUG)
		add(plan, "--log-level=lib.eal:info");
	if (extra_count > (int)EAL_ARGUMENT_MAX - plan->argc) {
		fprintf(errors, "EAL arguments: expected at most %d\n",
			(int)EAL_ARGUMENT_MAX - plan->argc);
		p.mistakes++;
		extra_count = 0;
	}
	plan_extra(&p, extra_count, extra);
	return p.mistakes;
}
