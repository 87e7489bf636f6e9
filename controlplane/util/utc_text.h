/* SPDX-License-Identifier: BSD-3-Clause */
/* A moment as people read it in the log, in findings and in tables: ISO 8601, in UTC. */
#ifndef CONTROLPLANE_UTIL_UTC_TEXT_H
#define CONTROLPLANE_UTIL_UTC_TEXT_H

#include <stdint.h>
#include <stdio.h>
#include <time.h>

#define UTC_TEXT_SIZE 32u

enum utc_precision {
	UTC_SECONDS,      /* 2025-11-23T09:10:00Z */
	UTC_MILLISECONDS, /* 2025-11-23T09:10:00.123Z */
};

/* Returns 'text'. */
static inline const char *utc_text(char text[UTC_TEXT_SIZE], uint64_t unix_ms,
				   enum utc_precision precision)
{
	time_t seconds = (time_t)(unix_ms / 1000);
	struct tm time = { 0 };
	size_t size;

	gmtime_r(&seconds, &time);
	size = strftime(text, UTC_TEXT_SIZE, "%Y-%m-%dT%H:%M:%S", &time);
	if (precision == UTC_SECONDS)
		snprintf(text + size, UTC_TEXT_SIZE - size, "Z");
	else
		snprintf(text + size, UTC_TEXT_SIZE - size, ".%03uZ", (unsigned)(unix_ms % 1000));
	return text;
}

#endif
