/* SPDX-License-Identifier: BSD-3-Clause */
/* Which members the nodes of a large cache watch. The cluster and the bus are stand-ins. */
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/copies/end_watch.h"

#include <stdlib.h>

#include "storage/base/prng.h"
#include "tests/unit/controlplane/table/owners_of.h"
#include "tests/unit/unit.h"

#define CACHE_COUNT 600u

/* The only node that exists at a time. */
static struct gossip *gossip;
static uint32_t watchers[CACHE_COUNT];

const struct gossip *cluster_gossip(const struct cluster *cluster)
{
	(void)cluster;
	return gossip;
}

const struct membership *cluster_members(const struct cluster *cluster)
{
	return gossip_membership(cluster_gossip(cluster));
}

const struct cluster_table *cluster_owners(const struct cluster *cluster)
{
	return owners_of(gossip_map(cluster_gossip(cluster)));
}

const struct cluster_config *cluster_config_of(const struct cluster *cluster)
{
	static const struct cluster_config config = { .takes_proof = true };

	(void)cluster;
	return &config;
}

const struct cluster_table *cluster_table_of(const struct cluster *cluster)
{
	(void)cluster;
	return NULL;
}

const struct raft *cluster_raft(const struct cluster *cluster)
{
	(void)cluster;
	abort();
}

const struct partition_entry *cluster_own_entry(const struct cluster *cluster, uint32_t partition)
{
	static const struct partition_entry none;

	(void)cluster, (void)partition;
	return &none;
}

bool cluster_takes_over_caches(const struct cluster *cluster)
{
	(void)cluster;
	return true;
}

void cluster_prove_end(struct cluster *cluster, const struct node_instance *instance)
{
	(void)cluster, (void)instance;
	abort();
}

int bus_transport_serve(struct bus_transport *transport, const char *name, bus_accept_fn *accept,
			void *context)
{
	(void)transport, (void)name, (void)accept, (void)context;
	return 0;
}

struct bus_channel *bus_transport_open(struct bus_transport *transport,
				       const struct node_address *to, const char *service,
				       const struct bus_channel_handlers *handlers, void *context)
{
	(void)transport, (void)service, (void)handlers, (void)context;
	watchers[to->port - 1]++;
	return NULL;
}

static struct node cache_of(uint32_t number)
{
	return (struct node){ .id = prng_next(&(struct prng){ number + 1 }),
			      .name = "cache",
			      .generation = 1,
			      .incarnation = 1,
			      .record_version = 1,
			      .state = NODE_ACTIVE,
			      .control = node_address_ipv4(0x0a000001, (uint16_t)(number + 1)),
			      .health.settings.is_cache = true };
}

/* A node that joins gets the members in the order of their age. */
static void join_and_watch(uint32_t number, const struct world *world)
{
	const struct gossip_options options = { .membership.node_count_max = CACHE_COUNT };
	const struct node self = cache_of(number);
	struct end_watch *watch = end_watch_create(NULL, NULL, world);
	struct membership_actions actions;

	CU_ASSERT_EQUAL_FATAL(gossip_create(&gossip, &options, &self, 0), 0);
	for (uint32_t i = 0; i < number; i++) {
		const struct node other = cache_of(i);

		membership_step(
			(struct membership *)gossip_membership(gossip), 0,
			&(struct membership_event){ .kind = MEMBERSHIP_RECORD, .node = &other },
			&actions);
	}
	end_watch_tick(watch);
	end_watch_destroy(watch);
	gossip_destroy(gossip);
}

static void no_cache_has_half_of_its_channels_taken_by_watchers(void)
{
	struct world world;
	uint32_t most = 0;

	world_os_init(&world);
	for (uint32_t i = 0; i < CACHE_COUNT; i++)
		join_and_watch(i, &world);
	for (uint32_t i = 0; i < CACHE_COUNT; i++)
		most = watchers[i] > most ? watchers[i] : most;
	CU_ASSERT(most > 0 && most < BUS_CHANNEL_COUNT_MAX / 2);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(no_cache_has_half_of_its_channels_taken_by_watchers),
		{ 0 },
	};

	return unit_run("end_watch", tests);
}
