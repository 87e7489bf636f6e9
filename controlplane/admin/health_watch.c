/* SPDX-License-Identifier: BSD-3-Clause */
/* From counters, the port and PINGs to a node's health. */
#include "controlplane/admin/health_watch.h"

#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/copies/keeper.h"
#include "controlplane/migration/migrator_host.h"

bool health_event_happens(struct health_event *event, uint64_t value, uint64_t now_ms)
{
	if (value != event->value) {
		if (event->seen_ms == 0)
			event->before = event->value;
		event->value = value;
		event->seen_ms = now_ms;
	} else if (event->seen_ms != 0 && now_ms - event->seen_ms >= HEALTH_WATCH_MS) {
		event->seen_ms = 0;
	}
	return event->seen_ms != 0;
}

/* The living member with that data address; 0: none. */
static uint64_t find_member(const struct cluster *cluster, const struct dataplane_peer *peer)
{
	const struct membership *membership = gossip_membership(cluster_gossip(cluster));

	for (uint32_t i = 1; i < membership_index_end(membership); i++) {
		const struct member *member = membership_at(membership, i);

		if (member && member_state(member) <= MEMBER_SUSPECT &&
		    node_address_to_ipv4(&member->node.data) == peer->ipv4 &&
		    member->node.data.port == peer->port)
			return member->node.id;
	}
	return 0;
}

static void add_silent(struct node_health *health, uint64_t id)
{
	if (id != 0 && health->silent_count < NODE_SILENT_MAX && !node_health_misses(health, id))
		health->silent[health->silent_count++] = id;
}

/* PINGs are small. A path that loses only large frames shows in the lanes. */
static void look_at_lanes(const struct health_source *source, struct node_health *health)
{
	const struct keeper *keeper = migrator_keeper(source->migrator);
	uint32_t count = gossip_map(cluster_gossip(source->cluster))->partition_count;

	for (uint32_t partition = 0; partition < count; partition++)
		add_silent(health, keeper_find_awaited(keeper, partition));
}

static void look_at_peers(const struct health_source *source, struct node_health *health)
{
	struct dataplane_peer peers[NODE_SILENT_MAX];
	uint32_t count;

	dataplane_ping_peers(source->dataplane, source->now_ms);
	count = dataplane_silent_peers(source->dataplane, peers, NODE_SILENT_MAX);
	for (uint32_t i = 0; i < count; i++)
		add_silent(health, find_member(source->cluster, &peers[i]));
}

static void look_at_counters(struct health_watch *watch, const struct health_source *source,
			     struct node_health *health)
{
	struct core_counters sums;

	dataplane_counters(source->dataplane, &sums);
	if (health_event_happens(&watch->no_space, sums.values[COUNT_STATUS_NO_SPACE],
				 source->now_ms)) {
		health->troubles |= NODE_TROUBLE_FULL;
		health->writes_refused = watch->no_space.value - watch->no_space.before;
	}
	if (health_event_happens(&watch->no_session,
				 sums.values[COUNT_DROP_FIRST + DROP_SESSION_TABLE_FULL - 1],
				 source->now_ms))
		health->troubles |= NODE_TROUBLE_SESSIONS;
}

/* Whether the last attempt to take some partition over failed for want of memory, not long ago. */
static bool are_moves_short_of_memory(const struct migrator *migrator)
{
	struct migration_past past[MIGRATOR_PAST_MAX];
	uint32_t count = migrator_past(migrator, past, MIGRATOR_PAST_MAX);

	for (uint32_t i = 0; i < count && past[i].ended_ms < HEALTH_WATCH_MOVES_MS; i++) {
		if (past[i].is_source)
			continue;
		if (past[i].is_ok)
			return false;
		if (past[i].reason == MIGRATION_OUT_OF_MEMORY)
			return true;
	}
	return false;
}

static void look_at_port(const struct health_source *source, struct node_health *health)
{
	struct dataplane_port_status port;

	dataplane_port_status(source->dataplane, &port);
	if (!port.link_up)
		health->troubles |= NODE_TROUBLE_PORT_DOWN;
}

/* Also when it stops serving: others hear of it when they hear this node again. */
static void look_at_cluster(const struct health_source *source, struct node_health *health)
{
	if (cluster_phase(source->cluster) >= CLUSTER_MEMBER &&
	    !cluster_is_serving(source->cluster))
		health->troubles |= NODE_TROUBLE_FENCED;
	cluster_collect_losses(source->cluster, health);
}

/* Nothing is at stake where backups or a snapshot keep the items, where the operator wants no hand-over, or where nobody could take them. */
static void look_at_handover(const struct health_source *source, struct node_health *health)
{
	const struct cluster *cluster = source->cluster;
	uint64_t needed_ms;

	if (source->handover_ms == 0 || cluster_config_of(cluster)->has_snapshots ||
	    cluster_backups_wanted(cluster) > 0 ||
	    membership_live_count(gossip_membership(cluster_gossip(cluster))) < 2)
		return;
	needed_ms = migrator_handover_ms(source->migrator);
	if (needed_ms <= source->handover_ms)
		return;
	health->handover_needed_s = (uint32_t)((needed_ms + 999) / 1000);
	health->handover_ms = source->handover_ms;
}

void health_watch_look(struct health_watch *watch, const struct health_source *source)
{
	struct node_health health = { 0 };

	look_at_peers(source, &health);
	look_at_lanes(source, &health);
	look_at_counters(watch, source, &health);
	look_at_port(source, &health);
	look_at_cluster(source, &health);
	look_at_handover(source, &health);
	if (are_moves_short_of_memory(source->migrator))
		health.troubles |= NODE_TROUBLE_MOVES_NO_MEMORY;
	if (source->is_stalled)
		health.troubles |= NODE_TROUBLE_STALLED;
	if (source->is_snapshot_failing)
		health.troubles |= NODE_TROUBLE_SNAPSHOT;
	cluster_set_health(source->cluster, &health);
}
