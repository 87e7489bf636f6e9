/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses the commands of --steps, and writes each step's figures as a line of JSON. */
#include "dataplane/loadgen/bench_step.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/loadgen/bench_argument.h"
#include "dataplane/loadgen/report.h"

static struct step parse(const char *line, const struct bench_argument *argument)
{
	struct step step = { STEP_WRONG, 0 };

	if (strcmp(line, "pause") == 0)
		step.kind = STEP_PAUSE;
	else if (strcmp(line, "peak") == 0)
		step.kind = STEP_PEAK;
	else if (strcmp(line, "mark") == 0)
		step.kind = STEP_MARK;
	else if (strncmp(line, "rate ", 5) != 0)
		bench_argument_refuse(argument, "expected pause, peak, rate OPS or mark, not '%s'",
				      line);
	else if (bench_argument_number(argument, line + 5, 1.0, 1e10, &step.ops_per_second))
		step.kind = STEP_RATE;
	return step;
}

struct step step_read(struct step_reader *reader, char *error, size_t error_size)
{
	const struct bench_argument argument = { "steps", error, error_size };
	struct pollfd input = { .fd = reader->fd, .events = POLLIN };

	/* This reads byte by byte, so that later lines stay where poll() sees them. */
	while (poll(&input, 1, 0) > 0) {
		char *next = &reader->line[reader->size];
		bool has_ended = read(reader->fd, next, 1) != 1;

		if (has_ended && reader->size == 0)
			return (struct step){ STEP_END, 0 };
		if (has_ended || *next == '\n') {
			*next = '\0';
			reader->size = 0;
			return parse(reader->line, &argument);
		}
		if (++reader->size == STEP_LINE_SIZE) {
			reader->size = 0;
			bench_argument_refuse(&argument, "a line has more than %u characters",
					      STEP_LINE_SIZE - 1);
			return (struct step){ STEP_WRONG, 0 };
		}
	}
	return (struct step){ STEP_NONE, 0 };
}

static json_t *json_step(const struct tally *tally, const struct histogram *latency, double seconds,
			 uint64_t timeout_ns)
{
	uint64_t retry_ops = tally->put_off - tally->not_owner;
	uint64_t errors = tally->malformed;

	for (unsigned kind = 0; kind < OPERATION_KIND_COUNT; kind++)
		errors += tally_errors(tally, kind);
	return json_pack("{s:f, s:I, s:o, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, "
			 "s:I, s:I, s:o, s:o, s:I, s:I, s:f}",
			 "seconds", seconds, "answered", (json_int_t)histogram_count(latency),
			 "latency_us", report_json_latency(latency), "overdue",
			 (json_int_t)histogram_count_above(latency, timeout_ns), "lost",
			 (json_int_t)tally->lost, "unsent", (json_int_t)tally->unsent, "errors",
			 (json_int_t)errors, "retried", (json_int_t)tally->retried, "retry_ops",
			 (json_int_t)retry_ops, "not_owner_ops", (json_int_t)tally->not_owner,
			 "checked", (json_int_t)tally->checked, "wrong", (json_int_t)tally->wrong,
			 "stale", (json_int_t)tally->stale, "missing", (json_int_t)tally->missing,
			 "planned", (json_int_t)tally->planned, "late", (json_int_t)tally->late,
			 "get_latency_us", report_json_latency(&tally->latency[OPERATION_GET]),
			 "set_latency_us", report_json_latency(&tally->latency[OPERATION_SET]),
			 "unavailable_ops", (json_int_t)tally->unavailable, "forwarded",
			 (json_int_t)tally->forwarded, "busy_seconds",
			 (double)tally->busy_ns / 1e9);
}

bool step_write(FILE *file, const struct tally *tally, double seconds, uint64_t timeout_ns)
{
	struct histogram *latency = calloc(1, sizeof(*latency));
	json_t *json = NULL;
	bool is_written;

	if (latency) {
		tally_merge_latencies(latency, tally);
		json = json_step(tally, latency, seconds, timeout_ns);
	}
	is_written = json && json_dumpf(json, file, JSON_COMPACT) == 0 &&
		     fputc('\n', file) != EOF && fflush(file) == 0;
	json_decref(json);
	free(latency);
	return is_written;
}
