/* SPDX-License-Identifier: BSD-3-Clause */
/* Base units, and labels with few values that are always the same. */
#include "controlplane/admin/routes/metrics_details.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "controlplane/util/process_usage.h"

/* ---- histograms ---- */

#define LABEL_SIZE 64u

/* Of the limits those that are shown: 1, 2.5 and 5 in each decade from a microsecond on. */
static bool is_shown(uint64_t limit_ns)
{
	uint64_t digits = limit_ns;

	while (digits % 10 == 0)
		digits /= 10;
	return limit_ns >= 1000 && (digits == 1 || digits == 25 || digits == 5);
}

/* 'label' is one beside "le", or "". In the two decades from 'fine_ns' on, all ten limits are shown. */
static void write_histogram(struct metrics_text *text, const char *name, const char *label,
			    const struct request_histogram *histogram, uint64_t fine_ns)
{
	const char *comma = label[0] ? "," : "";
	char braces[LABEL_SIZE + 2] = "";
	uint64_t count = 0;

	if (label[0])
		snprintf(braces, sizeof(braces), "{%s}", label);
	for (uint32_t i = 0; i < REQUEST_TIME_LIMITS; i++) {
		uint64_t limit_ns = request_time_limits_ns[i];

		count += histogram->buckets[i];
		if (is_shown(limit_ns) || (limit_ns >= fine_ns && limit_ns < 100 * fine_ns))
			metrics_print(text, "%s_bucket{%s%sle=\"%g\"} %" PRIu64 "\n", name, label,
				      comma, (double)limit_ns / 1e9, count);
	}
	count += histogram->buckets[REQUEST_TIME_LIMITS];
	metrics_print(text, "%s_bucket{%s%sle=\"+Inf\"} %" PRIu64 "\n", name, label, comma, count);
	metrics_print(text, "%s_sum%s %.9f\n", name, braces, (double)histogram->sum_ns / 1e9);
	metrics_print(text, "%s_count%s %" PRIu64 "\n", name, braces, count);
}

/* Operations that nobody uses are left out; those that everybody does are there from the start. */
static void write_times(const struct request_times *times, struct metrics_text *text)
{
	char label[LABEL_SIZE];

	metrics_begin(text, "godwit_request_duration_seconds", "histogram",
		      "Time from the arrival of a request to its reply.");
	for (uint32_t i = 0; i < REQUEST_TIME_OPERATIONS; i++) {
		if (i != request_time_of(WIRE_GET) && i != request_time_of(WIRE_SET) &&
		    request_histogram_count(&times->of[i]) == 0)
			continue;
		snprintf(label, sizeof(label), "operation=\"%s\"", request_time_name(i));
		write_histogram(text, "godwit_request_duration_seconds", label, &times->of[i], 0);
	}
	metrics_begin(text, "godwit_parked_duration_seconds", "histogram",
		      "Time that requests waited because their partition was changing its owner.");
	write_histogram(text, "godwit_parked_duration_seconds", "", &times->of[REQUEST_TIME_PARKED],
			100000);
	metrics_begin(text, "godwit_move_slice_seconds", "histogram",
		      "Slices of work that workers did for moves between requests.");
	write_histogram(text, "godwit_move_slice_seconds", "", &times->of[REQUEST_TIME_SLICE],
			1000);
	metrics_begin(text, "godwit_worker_pause_seconds", "histogram",
		      "Times of over a millisecond in which a worker did not look for requests.");
	write_histogram(text, "godwit_worker_pause_seconds", "", &times->of[REQUEST_TIME_PAUSE], 0);
}

/* ---- memory ---- */

static void write_memory(const struct dataplane_memory *memory, struct metrics_text *text)
{
	const struct {
		const char *kind;
		uint64_t bytes;
	} rows[] = { { "data", memory->data },
		     { "overhead", memory->overhead },
		     { "free", memory->free },
		     { "index", memory->index },
		     { "packets", memory->packets } };

	metrics_begin(text, "godwit_memory_bytes", "gauge",
		      "Memory by use; data, overhead and free make the memory for items.");
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		metrics_print(text, "godwit_memory_bytes{kind=\"%s\"} %" PRIu64 "\n", rows[i].kind,
			      rows[i].bytes);
	metrics_begin(text, "process_resident_memory_bytes", "gauge",
		      "Memory of the process, huge pages included.");
	metrics_print(text, "process_resident_memory_bytes %" PRIu64 "\n",
		      process_resident_bytes());
	metrics_begin(text, "process_cpu_seconds_total", "counter",
		      "CPU time of the process; polling takes some without any request.");
	metrics_print(text, "process_cpu_seconds_total %.2f\n", process_cpu_s());
}

/* ---- migrations ---- */

static const char *phase_name(bool is_source, uint32_t phase)
{
	return is_source ? migration_source_state_name((enum migration_source_state)phase)
			 : migration_target_state_name((enum migration_target_state)phase);
}

static double count_moves(const struct metrics_details *details, bool is_source, uint32_t phase)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < details->move_count; i++)
		count += !details->moves[i].is_backup && details->moves[i].is_source == is_source &&
			 strcmp(details->moves[i].state, phase_name(is_source, phase)) == 0;
	return count;
}

static const struct migrator_phase *phase_of(const struct metrics_details *details, bool is_source,
					     uint32_t phase)
{
	return is_source ? &details->phases.source[phase] : &details->phases.target[phase];
}

static double phase_seconds(const struct metrics_details *details, bool is_source, uint32_t phase)
{
	return (double)phase_of(details, is_source, phase)->ms / 1000;
}

static double phase_count(const struct metrics_details *details, bool is_source, uint32_t phase)
{
	return (double)phase_of(details, is_source, phase)->count;
}

/* A value for each phase, whether somebody is in it or not. */
static void
write_phases(const struct metrics_details *details, struct metrics_text *text, const char *name,
	     double (*value)(const struct metrics_details *details, bool is_source, uint32_t phase))
{
	for (uint32_t i = 0; i < SOURCE_DONE; i++)
		metrics_print(text, "%s{role=\"source\",phase=\"%s\"} %.17g\n", name,
			      phase_name(true, i), value(details, true, i));
	for (uint32_t i = 0; i < TARGET_DONE; i++)
		metrics_print(text, "%s{role=\"target\",phase=\"%s\"} %.17g\n", name,
			      phase_name(false, i), value(details, false, i));
}

static void write_moves(const struct metrics_details *details, struct metrics_text *text)
{
	metrics_begin(text, "godwit_migrations", "gauge",
		      "Partitions that this node gives away or takes over now, by phase.");
	write_phases(details, text, "godwit_migrations", count_moves);
	metrics_begin(text, "godwit_migration_phase_seconds_total", "counter",
		      "Time that migrations have spent in each phase.");
	write_phases(details, text, "godwit_migration_phase_seconds_total", phase_seconds);
	metrics_begin(text, "godwit_migration_phases_total", "counter",
		      "Phases that are over: the seconds by these are the mean duration.");
	write_phases(details, text, "godwit_migration_phases_total", phase_count);
}

/* ---- the link ---- */

static void write_link(const struct dataplane_link *link, struct metrics_text *text)
{
	static const char *const names[] = { [PORT_LINK_UP] = "up",
					     [PORT_LINK_LOST] = "no_link",
					     [PORT_LINK_DOWN] = "down",
					     [PORT_LINK_GONE] = "removed",
					     [PORT_LINK_NO_ADDRESS] = "no_address" };

	metrics_begin(text, "godwit_port_link", "gauge",
		      "How the port is connected: 1 for the state that it is in.");
	for (uint32_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		metrics_print(text, "godwit_port_link{state=\"%s\"} %d\n", names[i],
			      link->state == (enum port_link)i);
}

void metrics_details_write(const struct metrics_details *details, struct metrics_text *text)
{
	uint64_t misses = details->get_misses;

	metrics_begin(text, "godwit_reads_total", "counter",
		      "Reads by whether they found their key: a rate of hits by that of all is the "
		      "hit ratio.");
	metrics_print(text,
		      "godwit_reads_total{result=\"hit\"} %" PRIu64
		      "\ngodwit_reads_total{result=\"miss\"} %" PRIu64 "\n",
		      details->gets > misses ? details->gets - misses : 0, misses);
	write_times(&details->times, text);
	write_memory(&details->memory, text);
	metrics_begin(text, "godwit_cpu_throttled_seconds_total", "counter",
		      "Time for which the CPU limit of the node's control group has held it back.");
	metrics_print(text, "godwit_cpu_throttled_seconds_total %.3f\n", details->throttled_s);
	write_moves(details, text);
	write_link(&details->link, text);
}
