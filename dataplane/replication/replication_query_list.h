/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists the writes that must never be executed: an outcome query has told their client that they
 * were not, so it sends them anew.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_QUERY_LIST_H
#define DATAPLANE_REPLICATION_REPLICATION_QUERY_LIST_H

#include "dataplane/session/replay_window.h"

/* A query list has the writes that were reported as not executed. Their delayed datagrams may reach
 * any later owner, so each new copy of a partition gets the list, and drops them.
 *
 * Thread safety: one worker uses it.
 */
struct query_list;

/* Writes that a list holds at a time, and how long it holds each. */
#define QUERY_LIST_MAX 65536u
#define QUERY_LIST_MS REPLAY_IDLE_MIN_MS

struct queried_write {
	/* The token, the session and the sequence are from the header of the write's datagram. */
	uint64_t token;
	uint32_t session_id;
	uint32_t sequence;
	/* This is a time of the worker's 'steady_ms', so no jump of the clock ends the entry. */
	uint64_t until_ms;
	uint16_t partition;
};

/* Creates an empty list, or returns NULL without memory. 'replay' must outlive the list. */
struct query_list *query_list_create(struct replay_table *replay, uint32_t partition_count);
/* Frees the list. Accepts NULL. */
void query_list_destroy(struct query_list *list);
/* Returns the memory of a full list. Pure. */
uint64_t query_list_bytes_max(void);

/* Makes this worker drop 'write' if it still arrives, and lists it for new copies. Returns false if
 * the list is full. The two times are those of struct core.
 */
bool query_list_add(struct query_list *list, const struct queried_write *write, uint64_t now_ms,
		    uint64_t steady_ms);

/* Forgets the writes of a partition that this node has dropped. A later copy brings them again. */
void query_list_clear(struct query_list *list, uint32_t partition);

/* Returns the position of the partition's newest write for query_list_next(), or 0. */
uint64_t query_list_first(const struct query_list *list, uint32_t partition);
/* Returns the write at '*position', which may have expired, and moves on to the next older one.
 * Returns NULL at the end.
 */
const struct queried_write *query_list_next(const struct query_list *list, uint64_t *position);

#endif
