/* SPDX-License-Identifier: BSD-3-Clause */
/* --steps: another program sets the load line by line, and gets the figures of each step. */
#ifndef DATAPLANE_LOADGEN_BENCH_STEP_H
#define DATAPLANE_LOADGEN_BENCH_STEP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "dataplane/loadgen/tally.h"

#define STEP_LINE_SIZE 64u

enum step_kind {
	STEP_NONE,  /* no whole line has come yet */
	STEP_PAUSE, /* no requests */
	STEP_PEAK,  /* closed loop */
	STEP_RATE,  /* open loop */
	STEP_MARK,  /* the load goes on as it is */
	STEP_END,   /* of the input */
	STEP_WRONG,
};

struct step {
	enum step_kind kind;
	double ops_per_second; /* STEP_RATE */
};

/* Zero but for 'fd' at first. */
struct step_reader {
	int fd;
	size_t size;
	char line[STEP_LINE_SIZE];
};

/* Reads what has come of the next line, without waiting. STEP_WRONG comes with one line in 'error'. */
struct step step_read(struct step_reader *reader, char *error, size_t error_size);

/* Writes one line of JSON: what 'tally' counted in a step of 'seconds'. An answer counts as overdue
 * after 'timeout_ns'. False when it cannot be written.
 */
bool step_write(FILE *file, const struct tally *tally, double seconds, uint64_t timeout_ns);

#endif
