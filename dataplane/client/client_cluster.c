/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements the record that the handles of a client share. */
#include "dataplane/client/client_cluster.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "dataplane/wire/wire_hello.h"

/* A handle that leaves the fetch of a ticket to another looks at it at least this often. */
#define PAUSE_US_MAX 128000u
/* A handle takes over no older silence from others, because the cluster may have recovered unnoticed.
 * The limit is longer than the usual pauses of a program that tries to connect again.
 */
#define SILENCE_AGE_US_MAX 600000000u

enum godwit_status client_cluster_create(struct godwit_cluster **created, const char *seeds,
					 struct godwit_security *security,
					 const struct client_world *world)
{
	struct godwit_cluster *cluster = calloc(1, sizeof(*cluster) + strlen(seeds ?: "") + 1);

	*created = NULL;
	if (!cluster)
		return GODWIT_NO_MEMORY;
	if (!seeds || !client_seeds_read(&cluster->seeds, seeds, GODWIT_PORT_DEFAULT)) {
		free(cluster);
		return GODWIT_INVALID_ARGUMENT;
	}
	client_seeds_look_up(&cluster->seeds, world, false);
	cluster->references = 1;
	cluster->security = cluster->login.security = security;
	cluster->login.seeds = memcpy(cluster->seeds_text, seeds, strlen(seeds) + 1);
	*created = cluster;
	return GODWIT_OK;
}

enum godwit_status godwit_cluster_create(struct godwit_cluster **cluster, const char *seeds,
					 struct godwit_security *security)
{
	struct client_world world;

	if (!cluster)
		return GODWIT_INVALID_ARGUMENT;
	client_world_init(&world);
	return client_cluster_create(cluster, seeds, security, &world);
}

void godwit_cluster_release(struct godwit_cluster *cluster)
{
	if (!cluster || atomic_fetch_sub(&cluster->references, 1) > 1)
		return;
	explicit_bzero(&cluster->login, sizeof(cluster->login));
	free(cluster);
}

/* A child process takes over a lock that a thread of its parent held at the fork. What that thread
 * has left half done can only be a wrong address or ticket, and the nodes correct both.
 */
static bool try_lock(atomic_int *lock)
{
	const int process = getpid();
	int holder = atomic_load(lock);

	return holder != process && atomic_compare_exchange_strong(lock, &holder, process);
}

/* ---- the nodes ---- */

uint32_t client_nodes_find(const struct client_nodes *nodes, uint32_t end,
			   struct node_address address)
{
	uint32_t i = 0;

	while (i < end && !node_address_equals(&nodes->addresses[i], &address))
		i++;
	return i;
}

static void add(struct client_nodes *nodes, struct node_address address)
{
	if (nodes->end < CLIENT_NODES_MAX &&
	    client_nodes_find(nodes, nodes->end, address) == nodes->end)
		nodes->addresses[nodes->end++] = address;
}

static bool names(const struct client_map *map, struct node_address address)
{
	for (uint32_t i = 0; i < map->node_count; i++) {
		const struct node_address named = wire_map_node_address(&map->nodes[i], 0);

		if (node_address_equals(&named, &address))
			return true;
	}
	return false;
}

static bool has_gaps(const struct client_map *map)
{
	for (uint32_t p = 0; p < map->partition_count; p++) {
		if (map->owners[p] == WIRE_MAP_NO_OWNER)
			return true;
	}
	return false;
}

/* Nodes keep their order, so that a large cluster's record does not change with each move. A map in
 * which a partition has no owner removes no node, because it may be that of a minority.
 */
static void note_map(struct godwit_cluster *cluster, const struct client_map *map)
{
	const struct client_nodes *old = &cluster->nodes;
	const bool keeps_all = has_gaps(map);
	struct client_nodes new = { .count = 0 };

	for (uint32_t i = 0; i < old->count; i++) {
		if (names(map, old->addresses[i]))
			add(&new, old->addresses[i]);
	}
	for (uint32_t i = 0; i < map->node_count; i++)
		add(&new, wire_map_node_address(&map->nodes[i], 0));
	for (uint32_t i = 0; i < old->count && keeps_all; i++)
		add(&new, old->addresses[i]);
	new.count = new.end;
	for (uint32_t i = 0; i < old->end; i++)
		add(&new, old->addresses[i]);
	if (memcmp(&new, old, sizeof(new)) == 0)
		return;
	for (uint32_t i = 0; i < new.count && old->end > 0; i++) {
		if (client_nodes_find(old, old->end, new.addresses[i]) == old->end)
			cluster->has_new_node = true;
	}
	cluster->nodes = new;
	cluster->serial++;
}

bool client_cluster_exchange(struct godwit_cluster *cluster, const struct client_map *map,
			     struct client_nodes *nodes, uint32_t *serial)
{
	if (!try_lock(&cluster->nodes_lock))
		return false;
	if (map)
		note_map(cluster, map);
	*nodes = cluster->nodes;
	*serial = cluster->serial;
	cluster->nodes_lock = 0;
	return true;
}

/* ---- a cluster that does not answer ---- */

void client_cluster_note_silence(struct godwit_cluster *cluster, uint64_t from_us, uint64_t now_us,
				 struct client_silence *copy)
{
	struct client_silence *silence = &cluster->silence;

	if (!try_lock(&cluster->nodes_lock))
		return;
	if (cluster->served_us >= silence->first_us ||
	    (copy->sum_us == 0 && now_us > silence->counted_us + SILENCE_AGE_US_MAX))
		*silence = (struct client_silence){ .first_us = now_us, .counted_us = now_us };
	from_us = MAX(from_us, silence->counted_us);
	if (now_us > from_us) {
		silence->sum_us += now_us - from_us;
		silence->counted_us = now_us;
	}
	*copy = *silence;
	cluster->nodes_lock = 0;
}

void client_cluster_note_failure(struct godwit_cluster *cluster, const struct client_seeds *seeds,
				 uint32_t next, uint64_t now_us)
{
	if (!try_lock(&cluster->nodes_lock))
		return;
	cluster->failed_seeds = *seeds;
	cluster->failed_next = next;
	cluster->failed_us = now_us;
	cluster->nodes_lock = 0;
}

bool client_cluster_resume(struct godwit_cluster *cluster, struct client_seeds *seeds,
			   uint32_t *next)
{
	if (cluster->failed_us <= cluster->served_us || !try_lock(&cluster->nodes_lock))
		return false;
	*seeds = cluster->failed_seeds;
	*next = cluster->failed_next;
	cluster->nodes_lock = 0;
	/* A stranger that answers now must not wait for the pause after another handle's look-up. */
	seeds->look_up_after_us = 0;
	return true;
}

/* ---- the ticket ---- */

/* Doubles the pause of a handle while another continues the fetch. Hundreds of threads that woke each
 * millisecond would take the CPU from the one that logs in.
 */
static void stand_back(struct client_login *login, uint32_t last_pause_us, uint64_t now_us)
{
	login->pause_us = MIN(MAX(2 * last_pause_us, CLIENT_LOGIN_POLL_US), PAUSE_US_MAX);
	login->fetch_us = now_us + login->pause_us;
}

bool client_cluster_log_in(struct godwit_cluster *cluster, struct client_login *login,
			   uint64_t now_us)
{
	struct client_login *shared = &cluster->login;
	const uint32_t pause_us = login->pause_us;
	uint8_t *burst = login->burst;
	bool is_new, is_of_another;

	if (!try_lock(&cluster->login_lock)) {
		if (now_us >= login->fetch_us)
			stand_back(login, pause_us, now_us);
		login->check_us = now_us + MAX(login->pause_us, CLIENT_LOGIN_POLL_US);
		return false;
	}
	/* A handle that has the newest ticket, and has moved its next fetch forward, wants a newer one. */
	if (shared->status == GODWIT_OK &&
	    (atomic_exchange(&cluster->has_new_node, false) ||
	     (login->fetched_us == shared->fetched_us && login->fetch_us < shared->fetch_us)))
		client_login_doubt(shared);
	if (shared->status == GODWIT_OK && atomic_exchange(&cluster->has_former_session, false))
		client_login_renew_soon(shared);
	if (login->wants_check)
		shared->check_us = 0;
	is_of_another = shared->status == GODWIT_BUSY && now_us < shared->fetch_us;
	shared->cluster_tag =
		cluster->tag != WIRE_CLUSTER_UNTOLD ? cluster->tag : cluster->chosen_tag;
	client_login_tick(shared, now_us);
	/* A node may have joined while that fetch was under way. */
	if (cluster->has_new_node)
		client_login_doubt(shared);
	is_new = login->fetched_us != shared->fetched_us ||
		 login->ticket.size != shared->ticket.size;
	*login = *shared;
	login->burst = burst;
	cluster->login_lock = 0;
	if (is_of_another)
		stand_back(login, pause_us, now_us);
	return is_new;
}
