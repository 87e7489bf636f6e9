/* SPDX-License-Identifier: BSD-3-Clause */
/* What a node's migrations hear of its cluster. */
#include "controlplane/cluster/cluster_deaths.h"
#include "controlplane/migration/legacy/legacy_state.h"

static const struct membership *members_of(const struct migrator *migrator)
{
	return gossip_membership(cluster_gossip(migrator->options.cluster));
}

/* ---- other nodes ---- */

static enum migration_peer peer_of(enum member_state state)
{
	switch (state) {
	case MEMBER_ALIVE:
	case MEMBER_SUSPECT:
		return MIGRATION_PEER_ALIVE;
	case MEMBER_DEAD:
		return MIGRATION_PEER_SUSPECTED_DEAD;
	default:
		return MIGRATION_PEER_GONE;
	}
}

bool migrator_find_peer(const struct migrator *migrator, uint64_t node, struct migrator_peer *peer)
{
	const struct member *member = membership_find(members_of(migrator), node);

	if (!member)
		return false;
	peer->state = peer_of(member_state(member));
	peer->generation = member_state(member) == MEMBER_REMOVED ? member->rumor.generation
								  : member->node.generation;
	peer->stopped_at_ms = cluster_stopped_at_ms(migrator->options.cluster, member);
	return true;
}

void migrator_tell_peer(struct migrator *migrator, uint64_t node)
{
	struct migrator_peer peer;

	if (!migrator_find_peer(migrator, node, &peer))
		return;
	migrator_push_news(migrator,
			   &(struct migration_jobs_event){ .kind = JOBS_ON_PEER,
							   .node = node,
							   .generation = peer.generation,
							   .peer = peer.state,
							   .stopped_at_ms = peer.stopped_at_ms });
	migrator_take_turn(migrator, NULL);
}

void legacy_connected(struct migrator *migrator, uint64_t node)
{
	migrator_push_news(migrator, &(struct migration_jobs_event){ .kind = JOBS_ON_CONNECTED,
								     .node = node });
	migrator_take_turn(migrator, NULL);
}

/* ---- the majority ---- */

/* How long a dead peer may serve counts from there. */
static void tell_dead_peers(struct migrator *migrator)
{
	const struct membership *members = members_of(migrator);

	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);

		if (member && member_state(member) == MEMBER_DEAD)
			migrator_tell_peer(migrator, member->node.id);
	}
}

void migrator_follow_majority(struct migrator *migrator)
{
	const struct cluster *cluster = migrator->options.cluster;
	uint64_t since_ms = cluster_majority_since_ms(cluster);
	bool is_seen;

	if (since_ms != migrator->legacy->majority_since_ms) {
		migrator->legacy->majority_since_ms = since_ms;
		tell_dead_peers(migrator);
	}
	/* The fence is open when all living members told what they know since a majority was lost. */
	is_seen = cluster_sees_majority(cluster) && cluster_fence_state(cluster) == FENCE_OPEN;
	if (is_seen == migrator->legacy->is_majority_seen)
		return;
	migrator->legacy->is_majority_seen = is_seen;
	migrator_push_news(migrator, &(struct migration_jobs_event){ .kind = JOBS_ON_MAJORITY,
								     .is_ok = is_seen });
	migrator_take_turn(migrator, NULL);
}

/* ---- what the cluster tells ---- */

static void on_member_restarted(void *context, uint64_t id)
{
	migrator_tell_peer(context, id);
}

static void on_member_changed(void *context, uint64_t id, enum member_state before,
			      enum member_state after)
{
	(void)before, (void)after;
	migrator_tell_peer(context, id);
}

static void on_map_changed(void *context)
{
	migrator_take_turn(context, NULL);
}

/* A majority knows the owner that an end of a migration entered in the map. */
static void on_confirmed(void *context, uint32_t partition)
{
	struct migrator *migrator = context;
	const struct migration_source *source =
		migration_jobs_source(migrator->legacy->jobs, partition);
	struct migrator_event event = {
		.event = { .kind = JOBS_ON_TARGET, .partition = partition },
		.target = { .kind = TARGET_ON_ANNOUNCED },
	};

	if (!partition_set_has(&migrator->legacy->announcing, partition))
		return;
	partition_set_remove(&migrator->legacy->announcing, partition);
	if (source && source->is_announcing) {
		event.event.kind = JOBS_ON_SOURCE;
		event.job = source->job.job;
		event.attempt = source->job.attempt;
		event.source.kind = SOURCE_ON_ANNOUNCED;
	}
	migrator_push(migrator, &event);
	migrator_take_turn(migrator, NULL);
}

void legacy_start(struct migrator *migrator)
{
	migrator->legacy->observer =
		(struct cluster_observer){ .context = migrator,
					   .member_changed = on_member_changed,
					   .member_restarted = on_member_restarted,
					   .map_changed = on_map_changed,
					   .confirmed = on_confirmed };
	cluster_observe(migrator->options.cluster, &migrator->legacy->observer);
}

bool legacy_is_announcing(const struct migrator *migrator)
{
	return !partition_set_is_empty(&migrator->legacy->announcing);
}
