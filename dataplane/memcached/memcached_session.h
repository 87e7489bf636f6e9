/* SPDX-License-Identifier: BSD-3-Clause */
/* One client of memcached's protocol, text or binary: its bytes become operations, their answers its replies, in order. Without sockets and clocks. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_SESSION_H
#define DATAPLANE_MEMCACHED_MEMCACHED_SESSION_H

#include "dataplane/front/front_session.h"
#include "dataplane/memcached/memcached_counters.h"
#include "dataplane/memcached/memcached_listing.h"
#include "dataplane/memcached/memcached_parser.h"
#include "dataplane/memcached/memcached_reply.h"

extern const struct front_dialect memcached_dialect;

struct memcached_session {
	struct front_session front;
	/* Writes the answer to "stats ARGUMENT", as memcached_stats_write() does. */
	uint8_t *(*stats)(struct front_node *node, const char *argument, uint8_t *at);
	bool awaits_step;   /* SASL has asked the client for its name and password */
	bool has_tried_set; /* see memcached_judge() */
	bool is_broken;     /* an error was said instead of the reply that is being written */
	/* A large value that the client sends. No later command begins before all its bytes are here. */
	struct memcached_transfer *store;
	uint8_t aside_result; /* enum memcached_result of operations that have no reply of their own */
	bool may_have_flushed; /* one of those, its partition */
	uint8_t keys_result; /* enum memcached_result of a binary multi-get that has not come to its end */
	uint32_t step; /* of the next command, done before it had to wait */
	int64_t aside_ttl_s;
	struct memcached_listing listing; /* nothing behind one that is open is begun */
	struct memcached_parser parser;
};

#endif
