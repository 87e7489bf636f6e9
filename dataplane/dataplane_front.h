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
	/* These limits apply to TCP clients. The data plane computes 'held_size_max' and
	 * 'spares_kernel' itself, and ignores their values here.
	 */
	struct front_limits limits;
	struct front_settings settings;
	bool serves_resp;
	struct resp_settings resp;
	/* TLS handshakes use this context. It is NULL if no listener will have TLS. */
	SSL_CTX *tls;
};

/* Returns how many file descriptors dataplane_front_create() opens at most. */
uint32_t dataplane_front_descriptors(uint32_t worker_count, uint32_t guest_core_count,
				     bool has_tls);

/* Returns the most bytes that the fronts and their connections take. The bound holds only if
 * options->buffer_bytes_max is set. Pure.
 */
uint64_t dataplane_front_bytes_max(const struct dataplane_options *options,
				   const struct front_limits *limits, bool serves_resp,
				   bool has_tls);

/* Returns how many bytes of buffers one front may have without the loan of the others' budgets. */
uint64_t dataplane_front_heap_bytes(const struct dataplane *dataplane);

/* Creates a front for each TCP thread, or for each worker if there are no TCP threads. Call it
 * before the workers start. Returns 0 or -errno.
 */
int dataplane_front_create(struct front_node **node, struct dataplane *dataplane,
			   const struct dataplane_front_options *options);
/* Frees the fronts, after the workers have stopped. Accepts NULL. */
void dataplane_front_destroy(struct front_node *node);

/* Makes the fronts accept connections on the listening socket 'fd', which must be non-blocking and
 * outlive 'node'. Returns 0 or -errno.
 */
int dataplane_front_listen(struct front_node *node, int fd, uint32_t dialect, bool is_tls);

/* Makes later TLS handshakes use 'context', and takes a reference to it. Does nothing for fronts
 * without TLS.
 */
void dataplane_front_set_tls(struct front_node *node, SSL_CTX *context);

/* From now on clients have to log in as one of 'users', which are copied. Each session has its new
 * rights from its next command on. 0 or -ENOMEM.
 */
int dataplane_front_set_users(struct front_node *node, const struct users *users);

/* Sums up the dialect's counters over all fronts. */
void dataplane_front_counters(const struct front_node *node, uint32_t dialect,
			      struct front_counters *sums);

/* Adds the TCP clients of the last second to 'table'. */
void dataplane_front_clients(const struct front_node *node, struct census_table table);

/* Returns the fronts' refusals of one 'kind' since the last call. 'seen' has each front's count of
 * refusals already reported: the caller zeroes it once, and each call updates it.
 */
struct client_refusal dataplane_front_refusals(const struct front_node *node, uint32_t dialect,
					       enum front_refusal_kind kind,
					       uint64_t seen[WORKER_COUNT_MAX]);

#endif
