/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the buckets of several results back into one tally, because percentiles cannot be added. */
#include "dataplane/loadgen/load_report_sum.h"

#include <math.h>
#include <stdlib.h>

#include "dataplane/loadgen/report.h"

/* The beginnings and the lengths of two runs may differ by this share of the measured time. */
#define APART_SHARE_MAX 0.05

struct sum {
	struct tally tally;
	double ops_per_s;
	/* These are the first run's start as Unix time, and its duration, both in seconds. */
	double started;
	double seconds;
	json_t *seeds;
	json_t *reasons;
	json_t *warnings;
};

static bool add_operation(struct tally *tally, unsigned kind, const json_t *operation)
{
	const json_t *statuses = json_object_get(operation, "statuses");
	const json_t *buckets = json_object_get(operation, "buckets");
	json_int_t ns, count;

	for (unsigned status = 0; status < WIRE_STATUS_COUNT; status++)
		tally->statuses[kind][status] += (uint64_t)json_integer_value(
			json_object_get(statuses, tally_status_name(status)));
	for (size_t i = 0; i < json_array_size(buckets); i++) {
		if (json_unpack(json_array_get(buckets, i), "[II!]", &ns, &count) != 0 || ns < 0 ||
		    count < 0)
			return false;
		histogram_record(&tally->latency[kind], (uint64_t)ns, (uint64_t)count);
	}
	return !operation || json_is_array(buckets);
}

static void blame(struct sum *sum, const char *why)
{
	json_array_append_new(sum->reasons,
			      json_sprintf("run %zu %s", json_array_size(sum->seeds) + 1, why));
}

static void judge(struct sum *sum, bool is_valid, double started, double seconds, json_t *seed)
{
	if (json_array_size(sum->seeds) == 0) {
		sum->started = started;
		sum->seconds = seconds;
	}
	if (!is_valid)
		blame(sum, "is not valid");
	if (fmax(fabs(started - sum->started), fabs(seconds - sum->seconds)) >
	    APART_SHARE_MAX * sum->seconds)
		blame(sum, "measured at another time: give all the same --begin-at and --duration");
	for (size_t i = 0; i < json_array_size(sum->seeds); i++) {
		if (json_equal(json_array_get(sum->seeds, i), seed)) {
			blame(sum, "asked for the same keys as another: give each its own --seed");
			break;
		}
	}
	json_array_append(sum->seeds, seed);
}

static bool add_run(struct sum *sum, json_t *run)
{
	double started, seconds, ops_per_s;
	const json_t *warnings = json_object_get(run, "warnings");
	json_t *operations, *seed;
	json_int_t sent, lost;
	int is_valid;

	if (json_unpack(run, "{s:b, s:o, s:{s:o}, s:{s:F}, s:{s:F, s:F}, s:{s:I, s:I}}", "valid",
			&is_valid, "operations", &operations, "config", "seed", &seed, "generator",
			"started_unix_s", &started, "throughput", "seconds", &seconds, "ops_per_s",
			&ops_per_s, "datagrams", "sent", &sent, "lost", &lost) != 0)
		return false;
	judge(sum, is_valid, started, seconds, seed);
	for (size_t i = 0; i < json_array_size(warnings); i++) {
		const char *text = json_string_value(json_array_get(warnings, i));

		if (!text)
			return false;
		json_array_append_new(
			sum->warnings,
			json_sprintf("run %zu: %s", json_array_size(sum->seeds), text));
	}
	sum->ops_per_s += ops_per_s;
	sum->tally.sent += (uint64_t)sent;
	sum->tally.lost += (uint64_t)lost;
	for (unsigned kind = 0; kind < OPERATION_KIND_COUNT; kind++) {
		if (!add_operation(&sum->tally, kind,
				   json_object_get(operations, operation_traits[kind].name)))
			return false;
	}
	return true;
}

static bool add_file(struct sum *sum, const char *path, char *error, size_t error_size)
{
	json_error_t why;
	json_t *run = json_load_file(path, 0, &why);
	const bool is_added = run && add_run(sum, run);

	if (!is_added)
		snprintf(error, error_size, "--add %s: %s", path,
			 run ? "expected the --json of a single run with --buckets" : why.text);
	json_decref(run);
	return is_added;
}

static void print_sum(const struct sum *sum, FILE *file)
{
	fprintf(file, "godwit-bench: the sum of %zu runs\n", json_array_size(sum->seeds));
	report_print_operations(&sum->tally, file);
	fprintf(file, "\n  throughput     %.0f ops/s over %.2f s\n", sum->ops_per_s, sum->seconds);
	fprintf(file, "  loss           %llu of %llu datagrams\n",
		(unsigned long long)sum->tally.lost, (unsigned long long)sum->tally.sent);
	for (size_t i = 0; i < json_array_size(sum->warnings); i++)
		fprintf(file, "  WARNING        %s\n",
			json_string_value(json_array_get(sum->warnings, i)));
	for (size_t i = 0; i < json_array_size(sum->reasons); i++)
		fprintf(file, "  INVALID        %s\n",
			json_string_value(json_array_get(sum->reasons, i)));
	fprintf(file, "  result         %s\n", json_array_size(sum->reasons) ? "INVALID" : "valid");
}

static json_t *json_sum(const struct sum *sum)
{
	return json_pack("{s:b, s:O, s:O, s:O, s:{s:f, s:f}, s:o, s:{s:I, s:I}}", "valid",
			 json_array_size(sum->reasons) == 0, "invalid_reasons", sum->reasons,
			 "warnings", sum->warnings, "seeds", sum->seeds, "throughput", "seconds",
			 sum->seconds, "ops_per_s", sum->ops_per_s, "operations",
			 report_json_operations(&sum->tally, true), "datagrams", "sent",
			 (json_int_t)sum->tally.sent, "lost", (json_int_t)sum->tally.lost);
}

json_t *report_sum(char *const *files, FILE *table, char *error, size_t error_size)
{
	struct sum *sum = calloc(1, sizeof(*sum));
	json_t *json;

	snprintf(error, error_size, "no memory for the sum");
	if (!sum)
		return NULL;
	sum->seeds = json_array();
	sum->reasons = json_array();
	sum->warnings = json_array();
	while (*files && add_file(sum, *files, error, error_size))
		files++;
	json = *files ? NULL : json_sum(sum);
	if (json && table)
		print_sum(sum, table);
	json_decref(sum->seeds);
	json_decref(sum->reasons);
	json_decref(sum->warnings);
	free(sum);
	return json;
}
