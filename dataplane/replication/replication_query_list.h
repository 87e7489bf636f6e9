/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes that must never be executed: their client was told that they were not, and has sent them anew. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_QUERY_LIST_H
#define DATAPLANE_REPLICATION_REPLICATION_QUERY_LIST_H

#include "dataplane/session/replay_window.h"

/* The first datagram of such a write may still wait somewhere, and reach any later owner of the partition. The replay window drops it. This list
 * names the entries of the window that each new copy of a partition has to get.
 *
 * Thread safety: one worker.
 */
struct query_list;

/* Writes that a list holds at a time, and how long it holds each. */
#define QUERY_LIST_MAX 65536u
#define QUERY_LIST_MS REPLAY_IDLE_MIN_MS

struct queried_write {
	uint64_t token; /* these three are from the header of its datagram */
	uint32_t session_id;
	uint32_t sequence;
	uint64_t until_ms;
	uint16_t partition;
};

/* NULL: no memory. 'replay' outlives the list. */
struct query_list *query_list_create(struct replay_table *replay, uint32_t partition_count);
/* Accepts NULL. */
void query_list_destroy(struct query_list *list);
/* What a full one takes. Pure. */
uint64_t query_list_bytes_max(void);

/* This worker drops the write from now on. False: the list has no room. */
bool query_list_add(struct query_list *list, const struct queried_write *write, uint64_t now_ms);

/* This node no longer has the partition. A later copy brings the writes again. */
void query_list_clear(struct query_list *list, uint32_t partition);

/* Positions in the list, from the newest write of a partition to its oldest; 0 = the end. */
uint64_t query_list_first(const struct query_list *list, uint32_t partition);
/* The write at '*position', which moves on. NULL: it is the end. The write's time may be over. */
const struct queried_write *query_list_next(const struct query_list *list, uint64_t *position);

#endif
