/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists the counters of memcached's port. They count as memcached's own do.
 *
 * Each front's thread counts, and any thread reads.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_COUNTERS_H
#define DATAPLANE_MEMCACHED_MEMCACHED_COUNTERS_H

#include <stdint.h>

#include "dataplane/front/front.h"

/* Lists each counter as X(CONSTANT, name, help). `stats` shows it as "name", and the node's
 * counters and metrics as "memcached_name".
 */
#define MEMCACHED_COUNTERS(X)                                                                      \
	FRONT_COUNTERS(X)                                                                          \
	X(CMD_GET, cmd_get, "keys asked for")                                                      \
	X(CMD_SET, cmd_set, "commands that store")                                                 \
	X(CMD_FLUSH, cmd_flush, "flush_all commands")                                              \
	X(CMD_TOUCH, cmd_touch, "keys touched: touch, gat, gats, mg with T")                       \
	X(CMD_META, cmd_meta, "me commands")                                                       \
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
	X(STORE_NO_MEMORY, store_no_memory, "values refused because memory is full")

/* The front knows this dialect, and its counters, by this index. */
#define DIALECT_MEMCACHED 0u

enum memcached_counter {
#define MEMCACHED_COUNTER_ENUM(constant, name, help) MEMCACHED_COUNT_##constant,
	MEMCACHED_COUNTERS(MEMCACHED_COUNTER_ENUM)
#undef MEMCACHED_COUNTER_ENUM
		MEMCACHED_COUNTER_COUNT,
};

static_assert(MEMCACHED_COUNTER_COUNT <= FRONT_COUNTERS_MAX, "they fit");

/* Describes the dialect's struct front_counters, in the order of enum memcached_counter. */
extern const struct counter_table memcached_counter_table;

#endif
