/* SPDX-License-Identifier: BSD-3-Clause */
/* Sets up and inspects the TCP fronts of a data plane. A guest core is a TCP thread.
 *
 * Thread safety: the control thread calls these.
 */
#ifndef DATAPLANE_DATAPLANE_FRONT_H
#define DATAPLANE_DATAPLANE_FRONT_H

#include "dataplane/dataplane.h"
#include "dataplane/front/front.h"
#include "dataplane/resp/resp_node.h"
#include "dataplane/memcached/memcached_counters.h"

struct dataplane_front_options {
	/* 'held_size_max' and 'spares_kernel' are ignored here, because the data plane computes
	 * them.
	 */
	struct front_limits limits;
	struct network_list networks;
	struct front_settings settings;
	bool serves_resp;
	struct resp_settings resp;
	/* This is NULL if no listener will have TLS. */
	SSL_CTX *tls;
};

/* Descriptors that dataplane_front_create() opens at most. */
uint32_t dataplane_front_descriptors(uint32_t worker_count, uint32_t guest_core_count,
				     bool has_tls);

/* The most memory that the fronts and their connections take, where options->buffer_bytes_max is
 * set. Pure.
 */
uint64_t dataplane_front_bytes_max(const struct dataplane_options *options,
				   const struct front_limits *limits, bool serves_resp,
				   bool has_tls);

/* Gives each guest core a front; each worker if there are none. Before the workers start. 0 or
 * -errno.
 */
int dataplane_front_create(struct front_node **node, struct dataplane *dataplane,
			   const struct dataplane_front_options *options);
/* Frees the fronts, after the workers have stopped. Accepts NULL. */
void dataplane_front_destroy(struct front_node *node);

/* Lets the workers accept what connects to the listening socket 'fd', which does not block and
 * outlives 'node'. 0 or -errno.
 */
int dataplane_front_listen(struct front_node *node, int fd, uint32_t dialect, bool is_tls);

/* Clients that connect from now on are judged by 'context', of which a reference is taken. Does
 * nothing for fronts without TLS.
 */
void dataplane_front_set_tls(struct front_node *node, SSL_CTX *context);

/* From now on clients have to log in as one of 'users', which are copied. Each session has its new
 * rights from its next command on. 0 or -ENOMEM.
 */
int dataplane_front_set_users(struct front_node *node, const struct users *users);

/* Sums up the dialect's counters over all fronts. */
void dataplane_front_counters(const struct front_node *node, uint32_t dialect,
			      struct front_counters *sums);

/* Fills 'clients' with those of the last second. Some of its rows stay free. */
void dataplane_front_clients(const struct front_node *node,
			     struct front_client clients[FRONT_CENSUS_CLIENTS]);

/* What the fronts have refused of one kind since 'seen', which has a count for each front, is zero
 * at first, and is moved on.
 */
struct client_refusal dataplane_front_refusals(const struct front_node *node, uint32_t dialect,
					       enum front_refusal_kind kind,
					       uint64_t seen[WORKER_COUNT_MAX]);

#endif
