/* SPDX-License-Identifier: BSD-3-Clause */
/* One channel for each instance that is watched. */
#include "controlplane/migration/copies/end_watch.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/util/deadline.h"

#define SERVICE "watch"
/* The end of any further member is noticed when its lease is over. */
#define WATCHED_MAX 64u
#define TICK_MS 50u
/* The refusal has to follow within so long: the kernel closes the sockets of a process one by one. */
#define REFUSAL_MS 1000u
#define RETRY_MS 1000u

struct watched {
	struct end_watch *watch;
	struct node_instance instance; /* id 0 = the place is free */
	struct node_address address;
	struct bus_channel *channel;
	bool is_open;
	uint64_t refusal_until_ms;
	uint64_t open_at_ms;
};

struct end_watch {
	struct cluster *cluster;
	struct bus_transport *bus;
	const struct world *world;
	uint64_t tick_at_ms;
	struct raft_position position; /* of the table when the partners were last looked for */
	uint64_t partners_at_ms;
	struct watched watched[WATCHED_MAX];
};

static void open_channel(struct watched *watched);

static void on_opened(void *context, struct bus_channel *channel)
{
	struct watched *watched = context;

	(void)channel;
	watched->is_open = true;
	watched->refusal_until_ms = 0;
}

static void on_closed(void *context, struct bus_channel *channel, const struct bus_close *close)
{
	struct watched *watched = context;
	uint64_t now_ms = world_now_ms(watched->watch->world);
	bool is_orderly = watched->is_open && close->kind == BUS_CLOSE_BY_PEER && close->error == 0;

	(void)channel;
	watched->channel = NULL;
	watched->is_open = false;
	if (is_orderly) {
		watched->refusal_until_ms = now_ms + REFUSAL_MS;
		open_channel(watched);
	} else if (now_ms >= watched->refusal_until_ms) {
		watched->open_at_ms = now_ms + RETRY_MS;
	} else if (close->error == ECONNREFUSED) {
		watched->open_at_ms = UINT64_MAX;
		cluster_prove_end(watched->watch->cluster, &watched->instance);
	}
}

static void open_channel(struct watched *watched)
{
	static const struct bus_channel_handlers handlers = { .opened = on_opened,
							      .closed = on_closed };

	assert(!watched->channel);
	watched->channel = bus_transport_open(watched->watch->bus, &watched->address, SERVICE,
					      &handlers, watched);
}

static const struct member *find_living(const struct end_watch *watch,
					const struct node_instance *instance)
{
	const struct member *member =
		membership_find(cluster_members(watch->cluster), instance->id);

	return member_is_present(member) && member->node.generation == instance->generation ? member
											    : NULL;
}

static void add(struct end_watch *watch, const struct node_instance *instance)
{
	const struct member *member = find_living(watch, instance);
	struct watched *place = NULL;

	for (uint32_t i = 0; i < WATCHED_MAX && member; i++) {
		if (node_instance_equals(&watch->watched[i].instance, instance))
			return;
		if (!place && watch->watched[i].instance.id == 0)
			place = &watch->watched[i];
	}
	if (place)
		*place = (struct watched){ .watch = watch,
					   .instance = *instance,
					   .address = member->node.control };
}

static void add_partners(struct end_watch *watch)
{
	const struct gossip *gossip = cluster_gossip(watch->cluster);

	for (uint32_t p = 0; p < cluster_owners(watch->cluster)->partition_count; p++) {
		const struct partition_entry *own = cluster_own_entry(watch->cluster, p);

		for (uint32_t i = 0; i <= BACKUP_COUNT_MAX && own->epoch != 0; i++) {
			if (partition_entry_instance(own, i)->id != gossip_self(gossip)->id)
				add(watch, partition_entry_instance(own, i));
		}
	}
}

/* New partners come with a new table. But gossip may tell of one only later. */
static bool are_partners_due(struct end_watch *watch, uint64_t now_ms)
{
	struct raft_position position;

	if (!cluster_uses_table(watch->cluster))
		return false;
	position = raft_position(cluster_raft(watch->cluster));
	if (now_ms < watch->partners_at_ms &&
	    raft_position_compare(&position, &watch->position) == 0)
		return false;
	watch->position = position;
	watch->partners_at_ms = now_ms + RETRY_MS;
	return true;
}

/* So that a leader which has ended is replaced at once. */
static void add_voters(struct end_watch *watch)
{
	const struct cluster_table *table = cluster_table_of(watch->cluster);
	const struct raft *raft = table ? cluster_raft(watch->cluster) : NULL;

	for (uint32_t i = 0; raft && raft_is_voter(raft) && i < raft->saved.base.voters.count;
	     i++) {
		const struct table_member *row =
			cluster_table_find(table, raft->saved.base.voters.ids[i].node);

		if (row && row->instance.id != raft->saved.id.node)
			add(watch, &row->instance);
	}
}

static uint32_t count_free_places(const struct end_watch *watch)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < WATCHED_MAX; i++)
		count += watch->watched[i].instance.id == 0;
	return count;
}

/* Any cache may be the migration target of any other. Each node begins at another member, or the
 * oldest ones would use up their channels for watchers. Some places stay free for new voters.
 */
static void add_caches(struct end_watch *watch)
{
	const struct membership *members = cluster_members(watch->cluster);
	uint32_t end = membership_index_end(members);
	uint32_t first = (uint32_t)(membership_self(members)->id % end);

	for (uint32_t i = 0; i < end && count_free_places(watch) > RAFT_VOTER_COUNT_MAX; i++) {
		const struct member *member = membership_at(members, (first + i) % end);

		if (member && &member->node != membership_self(members) &&
		    member->node.health.settings.is_cache)
			add(watch,
			    &(struct node_instance){ member->node.id, member->node.generation });
	}
}

void end_watch_tick(struct end_watch *watch)
{
	uint64_t now_ms = world_now_ms(watch->world);

	if (now_ms < watch->tick_at_ms || !cluster_config_of(watch->cluster)->takes_proof)
		return;
	watch->tick_at_ms = deadline_next_beat_ms(now_ms, TICK_MS);
	add_voters(watch);
	if (are_partners_due(watch, now_ms))
		add_partners(watch);
	if (cluster_takes_over_caches(watch->cluster))
		add_caches(watch);
	for (struct watched *watched = watch->watched; watched < watch->watched + WATCHED_MAX;
	     watched++) {
		if (!find_living(watch, &watched->instance)) {
			bus_channel_close(watched->channel);
			*watched = (struct watched){ 0 };
		} else if (!watched->channel && now_ms >= watched->open_at_ms) {
			open_channel(watched);
		}
	}
}

/* ---- being watched ---- */

static void on_watcher_gone(void *context, struct bus_channel *channel,
			    const struct bus_close *close)
{
	(void)context, (void)channel, (void)close;
}

static enum bus_refusal accept_watcher(void *context, struct bus_channel *channel,
				       const struct bus_peer *peer, char *detail)
{
	static const struct bus_channel_handlers handlers = { .closed = on_watcher_gone };

	(void)peer;
	detail[0] = '\0';
	bus_channel_set_handlers(channel, &handlers, context);
	return BUS_ACCEPTED;
}

struct end_watch *end_watch_create(struct cluster *cluster, struct bus_transport *bus,
				   const struct world *world)
{
	struct end_watch *watch = calloc(1, sizeof(*watch));

	if (!watch || bus_transport_serve(bus, SERVICE, accept_watcher, watch) != 0) {
		free(watch);
		return NULL;
	}
	watch->cluster = cluster;
	watch->bus = bus;
	watch->world = world;
	return watch;
}

void end_watch_destroy(struct end_watch *watch)
{
	free(watch);
}
