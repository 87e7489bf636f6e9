/* SPDX-License-Identifier: BSD-3-Clause */
/* What memcached's clients did, counted as memcached counts it. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_COUNTERS_H
#define DATAPLANE_MEMCACHED_MEMCACHED_COUNTERS_H

#include <stdint.h>

#include "dataplane/core/counter_table.h"

/* X(CONSTANT, name, help): `stats` says "name", the node's counters and metrics "memcached_name". */
#define MEMCACHED_COUNTERS(X)                                                                      \
	X(TOTAL_CONNECTIONS, total_connections, "TCP connections of memcached clients")            \
	X(CLOSED_CONNECTIONS, closed_connections, "of those, closed")                              \
	X(REJECTED_CONNECTIONS, rejected_connections,                                              \
	  "connections refused: too many, or not in memcached.allow")                              \
	X(CONNECTIONS_FULL, connections_full, "of those, because there were too many")             \
	X(IDLE_KICKS, idle_kicks, "connections closed because they were idle for too long")        \
	X(SLOW_KICKS, slow_kicks, "connections closed because too many answers waited for them")   \
	X(CMD_GET, cmd_get, "keys asked for")                                                      \
	X(CMD_SET, cmd_set, "commands that store")                                                 \
	X(CMD_FLUSH, cmd_flush, "flush_all commands")                                              \
	X(CMD_TOUCH, cmd_touch, "keys touched: touch, gat, gats, mg with T")                       \
	X(CMD_META, cmd_meta, "meta commands")                                                     \
	X(GET_HITS, get_hits, "keys asked for and found")                                          \
	X(GET_MISSES, get_misses, "keys asked for and not found")                                  \
	X(DELETE_HITS, delete_hits, "keys deleted")                                                \
	X(DELETE_MISSES, delete_misses, "keys to delete that were not there")                      \
	X(INCR_HITS, incr_hits, "counters incremented")                                            \
	X(INCR_MISSES, incr_misses, "counters to increment that were not there")                   \
	X(DECR_HITS, decr_hits, "counters decremented")                                            \
	X(DECR_MISSES, decr_misses, "counters to decrement that were not there")                   \
	X(CAS_HITS, cas_hits, "items replaced by cas")                                             \
	X(CAS_MISSES, cas_misses, "items to replace by cas that were not there")                   \
	X(CAS_BADVAL, cas_badval, "items that another client had changed before cas")              \
	X(TOUCH_HITS, touch_hits, "keys touched that were there")                                  \
	X(TOUCH_MISSES, touch_misses, "keys to touch that were not there")                         \
	X(STORE_TOO_LARGE, store_too_large, "values refused because they are too large")           \
	X(STORE_NO_MEMORY, store_no_memory, "values refused because memory is full")               \
	X(AUTH_CMDS, auth_cmds, "attempts to log in")                                              \
	X(AUTH_ERRORS, auth_errors, "of those, refused")                                           \
	X(ERRORS, errors, "commands refused with an error, also if that is not sent")              \
	X(UNANSWERED, unanswered, "keys whose owner is dead, or did not answer in time")           \
	X(BYTES_READ, bytes_read, "bytes received from clients")                                   \
	X(BYTES_WRITTEN, bytes_written, "bytes sent to clients")

enum memcached_counter {
#define MEMCACHED_COUNTER_ENUM(constant, name, help) MEMCACHED_COUNT_##constant,
	MEMCACHED_COUNTERS(MEMCACHED_COUNTER_ENUM)
#undef MEMCACHED_COUNTER_ENUM
		MEMCACHED_COUNTER_COUNT,
};

/* Thread safety: one core adds; any thread reads single counters, which are naturally atomic. */
struct memcached_counters {
	_Alignas(64) uint64_t values[MEMCACHED_COUNTER_COUNT];
};

static inline void memcached_count_add(struct memcached_counters *counters,
				       enum memcached_counter counter, uint64_t count)
{
	__atomic_store_n(&counters->values[counter], counters->values[counter] + count,
			 __ATOMIC_RELAXED);
}

static inline void memcached_count(struct memcached_counters *counters,
				   enum memcached_counter counter)
{
	memcached_count_add(counters, counter, 1);
}

/* Adds 'counters' to 'sums'. Any thread. */
static inline void memcached_counters_sum(struct memcached_counters *sums,
					  const struct memcached_counters *counters)
{
	for (uint32_t i = 0; i < MEMCACHED_COUNTER_COUNT; i++)
		sums->values[i] += __atomic_load_n(&counters->values[i], __ATOMIC_RELAXED);
}

/* Of struct memcached_counters; its rows stand in the order of enum memcached_counter. */
extern const struct counter_table memcached_counter_table;

#endif
