/* SPDX-License-Identifier: BSD-3-Clause */
/* What a front counts for each dialect. */
#ifndef DATAPLANE_FRONT_FRONT_COUNTERS_H
#define DATAPLANE_FRONT_FRONT_COUNTERS_H

#include <assert.h>
#include <stdint.h>

#include "dataplane/core/counter_table.h"

/* X(CONSTANT, name, help). The counters of every dialect begin with these. */
#define FRONT_COUNTERS(X)                                                                          \
	X(TOTAL_CONNECTIONS, total_connections, "connections of clients")                          \
	X(CLOSED_CONNECTIONS, closed_connections, "of those, closed")                              \
	X(REJECTED_CONNECTIONS, rejected_connections,                                              \
	  "connections refused: too many, not in memcached.allow, or no lease")                    \
	X(CONNECTIONS_FULL, connections_full,                                                      \
	  "connections of any protocol refused because there were too many")                       \
	X(IDLE_KICKS, idle_kicks, "connections closed because they were idle for too long")        \
	X(SLOW_KICKS, slow_kicks, "connections closed because they held up other clients")         \
	X(AUTH_CMDS, auth_cmds, "attempts to log in")                                              \
	X(AUTH_ERRORS, auth_errors, "of those, refused")                                           \
	X(DENIED, denied, "commands refused because their user lacks the right or the key")        \
	X(TLS_CONNECTIONS, tls_connections, "connections with a complete TLS handshake")           \
	X(TLS_ERRORS, tls_errors, "TLS handshakes that have failed, or took too long")             \
	X(ERRORS, errors, "commands refused with an error, also if that is not sent")              \
	X(UNANSWERED, unanswered, "keys whose owner is dead, or did not answer in time")           \
	X(BYTES_READ, bytes_read, "bytes received from clients")                                   \
	X(BYTES_WRITTEN, bytes_written, "bytes sent to clients")

enum front_counter {
#define FRONT_COUNTER_ENUM(constant, name, help) FRONT_COUNT_##constant,
	FRONT_COUNTERS(FRONT_COUNTER_ENUM)
#undef FRONT_COUNTER_ENUM
};

#define FRONT_COUNTERS_MAX 40u

/* Thread safety: one core adds; any thread reads single counters, which are naturally atomic. */
struct front_counters {
	_Alignas(64) uint64_t values[FRONT_COUNTERS_MAX];
};

static inline void front_count_add(struct front_counters *counters, uint32_t counter,
				   uint64_t count)
{
	__atomic_store_n(&counters->values[counter], counters->values[counter] + count,
			 __ATOMIC_RELAXED);
}

static inline void front_count(struct front_counters *counters, uint32_t counter)
{
	front_count_add(counters, counter, 1);
}

/* Adds 'counters' to 'sums'. Any thread. */
static inline void front_counters_sum(struct front_counters *sums,
				      const struct front_counters *counters)
{
	for (uint32_t i = 0; i < FRONT_COUNTERS_MAX; i++)
		sums->values[i] += __atomic_load_n(&counters->values[i], __ATOMIC_RELAXED);
}

#endif
