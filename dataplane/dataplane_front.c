/* SPDX-License-Identifier: BSD-3-Clause */
/* Creates one front for each TCP thread, or else for each worker, and the state that they share. */
#include "dataplane/dataplane_front.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/dataplane_state.h"
#include "dataplane/memcached/memcached_session.h"
#include "dataplane/resp/resp_session.h"
#include "dataplane/proxy/proxy.h"

/* Output for slow clients may take 1/HELD_SHARE of the items' memory limit, on top of that limit.
 */
#define HELD_SHARE 16u

/* These are the bytes of a connection without its session, and of a proxy's datagram without its
 * payload. The margin in the second covers the census of clients. A pipeline's reply slots and
 * datagrams come from its thread's pools, which count whole, however long it is.
 */
#define CONNECTION_BYTES 144u
#define DATAGRAM_BYTES 512u

static uint32_t count_fronts(const struct dataplane_options *options)
{
	return options->guest_core_count ? options->guest_core_count : options->worker_count;
}

/* Returns a front's budget for unread replies. It has as much again for values in transit. */
static uint64_t budget_of(const struct dataplane_options *options)
{
	uint64_t held = options->memory_limit_bytes / HELD_SHARE;

	if (options->buffer_bytes_max)
		held = RTE_MIN(held, options->buffer_bytes_max);
	return held / count_fronts(options);
}

uint64_t dataplane_front_heap_bytes(const struct dataplane *dp)
{
	return 2 * budget_of(&dp->options);
}

static int make_fronts(struct front_node *node, const struct dataplane_options *options)
{
	uint32_t first = options->guest_core_count > 0 ? options->worker_count : 0;
	uint32_t end = options->worker_count + options->guest_core_count;
	struct core *const *cores = node->shared->cores;
	int status = 0;

	node->limits.spares_kernel = options->buffer_bytes_max != 0;
	node->limits.held_size_max = budget_of(options);
	/* A memory limit leaves no room for a loan, since all threads may use their shares too. */
	node->loan.size = options->buffer_bytes_max ? 0 : budget_of(options) * (end - first - 1);
	for (uint32_t i = first; i < end && status == 0; i++)
		status = front_create(node, cores[i]);
	return status;
}

uint32_t dataplane_front_descriptors(uint32_t worker_count, uint32_t guest_core_count, bool has_tls)
{
	uint32_t of_tls = has_tls ? FRONT_HANDSHAKES_DESCRIPTORS : 0;

	if (guest_core_count == 0)
		return of_tls + FRONT_DESCRIPTORS * worker_count;
	/* Each TCP thread also has a descriptor for its bell. */
	return of_tls + (FRONT_DESCRIPTORS + 1) * guest_core_count;
}

/* Adds up the fronts' largest use of memory, in bytes. 'buffer_bytes_max' counts twice: for output
 * to slow clients, and for large values. Each front may hold one value more.
 */
uint64_t dataplane_front_bytes_max(const struct dataplane_options *options,
				   const struct front_limits *limits, bool serves_resp,
				   bool has_tls)
{
	uint64_t fronts = count_fronts(options);
	uint64_t front = FRONT_SLOTS_MAX * (uint64_t)FRONT_SLOT_SIZE +
			 PROXY_DATAGRAMS_MAX * (DATAGRAM_BYTES + port_mtu_max(&options->port)) +
			 limits->output_size_max + FRONT_SETTLED_SIZE + options->value_size_max;
	uint64_t session = RTE_MAX(memcached_dialect.session_size,
				   serves_resp ? resp_dialect.session_size : 0);
	/* A handshake has buffers of its own, beside those of its connection. */
	uint64_t streams = has_tls ? limits->connections_max + FRONT_HANDSHAKES_MAX : 0;

	return fronts * front + streams * TLS_STREAM_SIZE_MAX + 2 * options->buffer_bytes_max +
	       (uint64_t)limits->connections_max * (CONNECTION_BYTES + session) +
	       (serves_resp ? resp_bytes_max(fronts, options->value_size_max) : 0);
}

static void free_users(void *context, void *users, uint32_t argument)
{
	(void)context, (void)argument;
	users_destroy(users);
}

int dataplane_front_create(struct front_node **result, struct dataplane *dp,
			   const struct dataplane_front_options *options)
{
	const struct front_handshake_limits handshake_limits = {
		FRONT_HANDSHAKES_MAX,
		FRONT_HANDSHAKE_MS_MAX,
		FRONT_HANDSHAKE_CROWDED_MS_MAX,
		options->limits.connections_max,
	};
	struct front_node *node = aligned_alloc(64, (sizeof(*node) + 63) / 64 * 64);
	int status;

	if (!node)
		return -ENOMEM;
	memset(node, 0, sizeof(*node));
	node->shared = dp->shared;
	node->dialects[DIALECT_MEMCACHED] = &memcached_dialect;
	node->limits = options->limits;
	node->settings = options->settings;
	node->memory_limit_bytes = dp->options.memory_limit_bytes;
	node->gauge = dp->gauge;
	if (options->serves_resp) {
		node->dialects[DIALECT_RESP] = &resp_dialect;
		node->dialects[DIALECT_RESP_CLUSTER] = &resp_cluster_dialect;
		node->states[DIALECT_RESP] = resp_node_create(&options->resp);
	}
	status = options->serves_resp && !node->states[DIALECT_RESP]
			 ? -ENOMEM
			 : make_fronts(node, &dp->options);
	if (status == 0)
		status = reclaim_create(&node->old_users, dp->period, free_users, NULL);
	if (status == 0 && options->tls)
		status = front_handshakes_create(&node->handshakes, options->tls, &handshake_limits,
						 &node->connection_count);
	if (status == 0 && options->tls)
		front_handshakes_set_gauge(node->handshakes, node->gauge);
	if (status == 0)
		*result = node;
	else
		dataplane_front_destroy(node);
	return status;
}

void dataplane_front_destroy(struct front_node *node)
{
	if (!node)
		return;
	front_handshakes_destroy(node->handshakes);
	for (uint32_t i = 0; i < node->front_count; i++)
		front_destroy(node->fronts[i]);
	resp_node_destroy(node->states[DIALECT_RESP]);
	reclaim_destroy(node->old_users);
	users_destroy((void *)(uintptr_t)node->users);
	free(node);
}

int dataplane_front_listen(struct front_node *node, int fd, uint32_t dialect, bool is_tls)
{
	return front_listen(node->fronts[0], fd, dialect, is_tls);
}

void dataplane_front_set_tls(struct front_node *node, SSL_CTX *context)
{
	if (node->handshakes)
		front_handshakes_set_context(node->handshakes, context);
}

int dataplane_front_set_users(struct front_node *node, const struct users *users)
{
	const struct users *before = node->users;
	struct users *copy = users_copy(users);

	if (!copy)
		return -ENOMEM;
	copy->serial = before ? before->serial + 1 : 1;
	__atomic_store_n(&node->users, copy, __ATOMIC_RELEASE);
	if (!before)
		return 0;
	reclaim_retire(node->old_users, (void *)(uintptr_t)before, 0);
	reclaim_poll(node->old_users, UINT32_MAX);
	bell_ring(&node->shared->housekeeper);
	return 0;
}

void dataplane_front_counters(const struct front_node *node, uint32_t dialect,
			      struct front_counters *sums)
{
	memset(sums, 0, sizeof(*sums));
	for (uint32_t i = 0; i < node->front_count; i++)
		front_counters_sum(sums, &node->hosts[i]->counters[dialect]);
}

void dataplane_front_clients(const struct front_node *node, struct census_table table)
{
	for (uint32_t i = 0; i < node->front_count; i++)
		front_read_clients(node->fronts[i], front_node_now_ms(node), table);
}

struct client_refusal dataplane_front_refusals(const struct front_node *node, uint32_t dialect,
					       enum front_refusal_kind kind,
					       uint64_t seen[WORKER_COUNT_MAX])
{
	struct client_refusal news = { 0 };

	for (uint32_t i = 0; i < node->front_count; i++)
		client_refusal_gather(&news, &node->hosts[i]->refusals[dialect][kind], &seen[i]);
	return news;
}

int dataplane_proxy_control(struct dataplane *dataplane, struct proxy_control **client)
{
	return proxy_control_create(client, dataplane->shared);
}

struct bell *dataplane_control_bell(struct dataplane *dataplane)
{
	return &dataplane->shared->control_bell;
}
