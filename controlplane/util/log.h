/* SPDX-License-Identifier: BSD-3-Clause */
/* Structured log lines for the operator. */
#ifndef CONTROLPLANE_UTIL_LOG_H
#define CONTROLPLANE_UTIL_LOG_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "controlplane/util/world.h"

/* The severity says what the operator must do. */
enum log_level {
	LOG_LEVEL_ERROR,   /* act now: the node cannot do what it is there for */
	LOG_LEVEL_WARNING, /* look soon: it works, but not as it should */
	LOG_LEVEL_INFO,    /* nothing; a change of state worth knowing */
	LOG_LEVEL_DEBUG,   /* nothing; for those who look for a fault */
};

/* Where lines go.
 *
 * Thread safety: a line is composed on the stack and written by one call, so lines of several
 * threads do not mix. Never used by a worker core: those count.
 */
struct log {
	FILE *stream;
	enum log_level level; /* lines above it are not written */
	const struct world *world;
};

#define LOG_LINE_SIZE 1024u

/* One line:  2025-11-23T09:10:00.123Z info node: ready address=10.77.0.2 udp_port=7700
 *
 * 'fields' is a printf format of key=value pairs, or "". Control characters become '?', so that
 * foreign text can neither forge a line nor steer a terminal; a line is cut at LOG_LINE_SIZE bytes.
 * Repeated lines are limited by their message and their first field (log_limit.h), so the first field says what the line is about.
 */
void log_write(const struct log *log, enum log_level level, const char *module, const char *message,
	       const char *fields, ...) __attribute__((format(printf, 5, 6)));

#define log_error(log, module, message, ...)                                                       \
	log_write(log, LOG_LEVEL_ERROR, module, message, " " __VA_ARGS__)
#define log_warning(log, module, message, ...)                                                     \
	log_write(log, LOG_LEVEL_WARNING, module, message, " " __VA_ARGS__)
#define log_info(log, module, message, ...)                                                        \
	log_write(log, LOG_LEVEL_INFO, module, message, " " __VA_ARGS__)
#define log_debug(log, module, message, ...)                                                       \
	log_write(log, LOG_LEVEL_DEBUG, module, message, " " __VA_ARGS__)

/* "error", "warning", "info", "debug" */
const char *log_level_name(enum log_level level);

#endif
