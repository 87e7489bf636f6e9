/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements --steps, with which another program sets the load line by line and gets the figures of
 * each step. One thread at a time uses it.
 */
#ifndef DATAPLANE_LOADGEN_BENCH_STEP_H
#define DATAPLANE_LOADGEN_BENCH_STEP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "dataplane/loadgen/tally.h"

#define STEP_LINE_SIZE 64u

enum step_kind {
	/* No whole line has come yet. */
	STEP_NONE,
	/* The generator sends no requests. */
	STEP_PAUSE,
	/* The generator sends as fast as replies come (closed loop). */
	STEP_PEAK,
	/* The generator sends at a given rate (open loop). */
	STEP_RATE,
	/* A new measuring interval begins, and the load stays unchanged. */
	STEP_MARK,
	/* The input has ended. */
	STEP_END,
	STEP_WRONG,
};

struct step {
	enum step_kind kind;
	/* This is the rate at which to send. Only STEP_RATE sets it. */
	double ops_per_second;
};

/* This collects one line of the commands of --steps. The caller sets 'fd', and zeroes the other
 * fields.
 */
struct step_reader {
	int fd;
	size_t size;
	char line[STEP_LINE_SIZE];
};

/* Returns the next command of --steps, or STEP_NONE if its line is incomplete; it never waits. A
 * malformed line gives STEP_WRONG and a message in 'error'.
 */
struct step step_read(struct step_reader *reader, char *error, size_t error_size);

/* Writes one line of JSON: what 'tally' counted in a step of 'seconds'. An answer counts as overdue
 * after 'timeout_ns'. Returns false if it cannot be written.
 */
bool step_write(FILE *file, const struct tally *tally, double seconds, uint64_t timeout_ns);

#endif
