/* SPDX-License-Identifier: BSD-3-Clause */
/* Clients of memcached's protocol, served by the cores of a data plane. */
#ifndef DATAPLANE_DATAPLANE_MEMCACHED_H
#define DATAPLANE_DATAPLANE_MEMCACHED_H

#include "dataplane/dataplane.h"
#include "dataplane/memcached/memcached_front.h"

struct dataplane_memcached_options {
	struct memcached_limits limits; /* but for 'held_size_max' */
	struct memcached_networks networks;
	struct memcached_settings settings;
};

/* Descriptors that dataplane_memcached_create() opens at most. */
uint32_t dataplane_memcached_descriptors(uint32_t worker_count, uint32_t guest_core_count);

/* The most memory that the fronts and their connections take, where options->buffer_bytes_max is set. Pure. */
uint64_t dataplane_memcached_bytes_max(const struct dataplane_options *options,
				       const struct memcached_limits *limits);

/* Gives each guest core a front; each worker if there are none. Before the workers start. 0 or -errno. */
int dataplane_memcached_create(struct memcached_node **node, struct dataplane *dataplane,
			       const struct dataplane_memcached_options *options);
/* When the workers have stopped. Accepts NULL. */
void dataplane_memcached_destroy(struct memcached_node *node);

/* Lets the workers accept what connects to the listening socket 'fd', which does not block and outlives 'node'. 0 or -errno. */
int dataplane_memcached_listen(struct memcached_node *node, int fd);

/* From now on clients have to log in as one of 'users'; NULL: nobody has to. What was given before must live on, too. */
void dataplane_memcached_set_users(struct memcached_node *node,
				   const struct memcached_users *users);

/* As dataplane_counters(), of memcached_counter_table. */
void dataplane_memcached_counters(const struct memcached_node *node,
				  struct memcached_counters *sums);

/* What the fronts have refused of one kind since 'seen', which has a count for each front, is zero at first, and is moved on. */
struct memcached_refusal dataplane_memcached_refusals(const struct memcached_node *node,
						      enum memcached_refusal_kind kind,
						      uint64_t seen[WORKER_COUNT_MAX]);

#endif
