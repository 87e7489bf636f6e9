/* SPDX-License-Identifier: BSD-3-Clause */
/* The memory of all HTTP connections: who holds how much, who is next, and who has to give way. It allocates nothing. */
#ifndef CONTROLPLANE_ADMIN_HTTP_MEMORY_H
#define CONTROLPLANE_ADMIN_HTTP_MEMORY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "storage/memory/memory_gauge.h"

/* There are two pools, so that large values never take what a probe or a small request needs.
 *
 *   small: connections, TLS, heads, what waits in their sockets, and small bodies and replies. Nobody waits for it. When it is overdrawn,
 *          the connection that has held most for longest without progress gives way.
 *   large: the other bodies and replies. Each is reserved whole, in the order of asking, so no two halves wait for each other. While
 *          somebody waits, a holder gives way if it has made no progress for HTTP_STALL_MS. Once the first has waited that long,
 *          HTTP_CROWDED_STALL_MS is enough.
 *
 * Both pools follow the node's memory gauge, as the buffers of the TCP ports do. The memory plan reserves only their least sizes.
 * Beyond those, each pool may take half of the room that the gauge still finds, so a flood stops growing while a part of that room
 * is free. While memory is short, the pools have their least sizes. Stalled holders of an overdrawn large pool then give way although
 * nobody waits, and beyond the node's limit all of its holders do.
 */
#define HTTP_STALL_MS 2000u
#define HTTP_CROWDED_STALL_MS 250u

/* In bytes. */
struct http_limits {
	uint64_t small_size_max;
	uint64_t large_size_max;
	uint64_t small_value_size_max; /* of one body or reply in the small pool */
	/* The pools keep these sizes however short the node's memory is. */
	uint64_t small_size_min;
	uint64_t large_size_min;
	/* The operator has given each pool so much more, which it keeps until memory is short. */
	uint64_t extra_size;
};

/* Returns the limits of a node with that admin.extra_memory, which has a node.memory_max or not. */
struct http_limits http_limits_of(uint64_t body_size_max, uint64_t extra_size, bool is_limited);

enum http_standing {
	HTTP_UNKNOWN,  /* it has no request that was admitted */
	HTTP_ADMITTED, /* it has one, so it is spared for longer */
	HTTP_WORKING,  /* a handler has its request, so it cannot give way */
};

/* The part of one connection. Its owner sets 'progress_ms' and 'has_tls', and only reads the rest. */
struct http_share {
	uint64_t progress_ms;
	uint64_t small_size;
	uint64_t large_size;
	uint64_t wanted_size; /* 0: it does not wait */
	uint64_t asked_ms;
	enum http_standing standing;
	bool has_tls;
	TAILQ_ENTRY(http_share) among_all;
	TAILQ_ENTRY(http_share) in_line;
};

/* It must not move. Thread safety: one thread at a time. */
struct http_memory {
	struct http_limits limits; /* with the loan, and within the room */
	struct http_limits own_limits;
	struct memory_reading reading;
	uint64_t small_size;
	uint64_t working_size; /* the part of that which cannot give way */
	uint64_t large_size;
	TAILQ_HEAD(http_share_list, http_share) all; /* in the order of joining */
	TAILQ_HEAD(, http_share) line;
};

void http_memory_init(struct http_memory *memory, struct http_limits limits);
/* Sizes the pools for a reading of the gauge. Each pool gets half of the loan. */
void http_memory_resize(struct http_memory *memory, uint64_t loan_size,
			struct memory_reading reading);
/* A loan takes a moment, so it is wanted when half of a pool is used. */
bool http_memory_wants_loan(const struct http_memory *memory);

/* 'share' is all zeros, but for what its owner sets. */
void http_memory_join(struct http_memory *memory, struct http_share *share);
void http_memory_leave(struct http_memory *memory, struct http_share *share);

void http_memory_set_small(struct http_memory *memory, struct http_share *share, uint64_t size,
			   enum http_standing standing);

/* Puts a share that holds nothing of the large pool in line. */
void http_memory_ask(struct http_memory *memory, struct http_share *share, uint64_t size,
		     uint64_t now_ms);
/* Serves the first in line, and returns it. NULL: nobody waits, or there is no room. */
struct http_share *http_memory_grant(struct http_memory *memory, uint64_t now_ms);
/* Gives back what the share holds of the large pool, or its place in line. */
void http_memory_release(struct http_memory *memory, struct http_share *share);
/* Does the same, and then counts a reply that exists already. One reply may overdraw the large pool, but none passes the line. If
 * 'large_size' is 0 afterwards, the caller counts the reply as small.
 */
void http_memory_hold_reply(struct http_memory *memory, struct http_share *share, uint64_t size);

/* Returns who has to give way at once; NULL: nobody. */
struct http_share *http_memory_find_excess(const struct http_memory *memory, uint64_t now_ms);
/* Returns whether the share has to give way in the large pool. */
bool http_memory_is_in_the_way(const struct http_memory *memory, const struct http_share *share,
			       uint64_t now_ms);

/* Handlers may hold half of the small pool. */
static inline bool http_memory_may_work(const struct http_memory *memory)
{
	return memory->working_size < memory->limits.small_size_max / 2;
}

#endif
