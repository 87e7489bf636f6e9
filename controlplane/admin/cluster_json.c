/* SPDX-License-Identifier: BSD-3-Clause */
/* One function per object. Ids and generations are text: JSON's numbers do not hold 64 bits everywhere. */
#include "controlplane/admin/cluster_json.h"

#include <stdlib.h>

#include "controlplane/admin/number_json.h"
#include "controlplane/bus/bus_transport.h"
#include "controlplane/cluster/cluster_counters.h"
#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/health/cluster_check.h"
#include "controlplane/health/margin.h"
#include "controlplane/health/sickness.h"
#include "controlplane/health/work_watch.h"
#include "controlplane/join/contract.h"
#include "controlplane/join/leaving.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"

static json_t *address_json(const struct node_address *address)
{
	char text[NODE_ADDRESS_TEXT_SIZE];

	return node_address_is_none(address) ? json_null()
					     : json_string(node_address_format(address, text));
}

static uint32_t count_in(const struct cluster *cluster, enum member_state state)
{
	const struct membership *membership = cluster_members(cluster);
	uint32_t count = 0;

	for (uint32_t i = 0; i < membership_index_end(membership); i++) {
		const struct member *member = membership_at(membership, i);

		count += member && member_reported_state(cluster, member) == state;
	}
	return count;
}

/* Returns the Unix time that most members have, or 0 if this node does not know it yet. */
static json_int_t find_date_ms(const struct item_clock *clock)
{
	return item_clock_is_set(clock) ? (json_int_t)item_clock_date(clock).saved_ms : 0;
}

static json_t *head_json(const struct cluster *cluster)
{
	const struct gossip *gossip = cluster_gossip(cluster);
	const struct cluster_table *owners = cluster_owners(cluster);

	return json_pack(
		"{ss so ss si si si si so ss si ss sI si sb}", "name",
		cluster_config_of(cluster)->name, "id", hex_json(gossip_cluster_id(gossip)),
		"phase", cluster_phase_name(cluster_phase(cluster)), "alive",
		count_in(cluster, MEMBER_ALIVE), "suspect", count_in(cluster, MEMBER_SUSPECT),
		"dead", count_in(cluster, MEMBER_DEAD), "partitions", owners->partition_count,
		"map_version", decimal_json(cluster_table_map_version(owners)), "join_reason",
		cluster_join_reason(cluster), "copies", placement_copies_ordered(cluster), "mode",
		gossip_self(gossip)->health.settings.is_cache ? "cache" : "store", "now_unix_ms",
		find_date_ms(cluster_clock(cluster)), "copies_min",
		(int)cluster_config_of(cluster)->copies_min, "slots", owners->has_slots);
}

static json_t *self_json(const struct cluster *cluster)
{
	static const char *const fences[] = { "closed", "checking", "open" };
	const struct gossip *gossip = cluster_gossip(cluster);
	const struct node *self = gossip_self(gossip);

	return json_pack("{ss so so ss so so si sb ss si sb si si sb}", "name", self->name, "id",
			 hex_json(self->id), "generation", decimal_json(self->generation), "state",
			 node_state_name(self->state), "control", address_json(&self->control),
			 "data", address_json(&self->data), "weight", self->weight, "serving",
			 cluster_is_serving(cluster), "fence", fences[cluster_fence_state(cluster)],
			 "fence_waits_for", cluster_fence_waits_for(cluster), "sees_majority",
			 cluster_sees_majority(cluster), "health",
			 membership_health(gossip_membership(gossip)), "partitions",
			 cluster_table_count_owned(cluster_owners(cluster), self->id),
			 "handing_over", cluster_is_handing_over(cluster));
}

static json_t *refused_json(const struct bus_counters *counters)
{
	json_t *refused = json_object();

	for (int i = BUS_OK + 1; refused && i < BUS_RESULT_COUNT; i++)
		json_object_set_new(refused, bus_result_name((enum bus_result)i),
				    json_integer((json_int_t)counters->refused[i]));
	return refused;
}

static json_t *bus_json(const struct cluster *cluster)
{
	const struct cluster_config *config = cluster_config_of(cluster);
	struct bus_counters counters;

	if (!config->has_bus)
		return json_null();
	cluster_bus_counters(cluster, &counters);
	return json_pack(
		"{si si sI sI sI sI sI sI sI sI sI sI so}", "port", config->listen.port, "keys",
		config->keys.count, "datagrams_in", (json_int_t)counters.datagrams_in,
		"datagrams_out", (json_int_t)counters.datagrams_out, "datagram_bytes_in",
		(json_int_t)counters.datagram_bytes_in, "datagram_bytes_out",
		(json_int_t)counters.datagram_bytes_out, "send_failures",
		(json_int_t)counters.send_failures, "channels_opened",
		(json_int_t)counters.channels.opened, "channels_accepted",
		(json_int_t)counters.channels.accepted, "channels_refused",
		(json_int_t)counters.channels.refused, "channel_bytes_in",
		(json_int_t)counters.channels.bytes_in, "channel_bytes_out",
		(json_int_t)counters.channels.bytes_out, "refused", refused_json(&counters));
}

static json_t *gossip_json(const struct cluster *cluster)
{
	const struct gossip_counters *gossip = gossip_counters(cluster_gossip(cluster));
	const struct membership_counters *membership =
		membership_counters(cluster_members(cluster));

	return json_pack("{sI sI sI sI sI sI sI sI sI sI sI}", "probes",
			 (json_int_t)membership->probes, "probes_failed",
			 (json_int_t)membership->probes_failed, "suspicions",
			 (json_int_t)membership->suspicions, "refutations",
			 (json_int_t)membership->refutations, "deaths",
			 (json_int_t)membership->deaths, "states_in", (json_int_t)gossip->states_in,
			 "states_out", (json_int_t)gossip->states_out, "refused_malformed",
			 (json_int_t)gossip->refused_malformed, "refused_generation",
			 (json_int_t)gossip->refused_generation, "refused_removed",
			 (json_int_t)(gossip->refused_removed + membership->refused_removed),
			 "refused_cluster", (json_int_t)gossip->refused_cluster);
}

static json_t *problem_json(const struct cluster_problem *problem)
{
	const char *weight =
		problem->weight == FINDING_ADVICE ? nullptr : finding_weight_name(problem->weight);

	return json_pack("{ss ss* ss ss* so*}", "kind", problem->kind, "weight", weight, "text",
			 problem->text, "cause", problem->cause, "notice",
			 problem->is_notice ? json_true() : nullptr);
}

/* Returns NULL without memory, because a shorter list could say that all is well. */
static json_t *problems_json(const struct cluster *cluster,
			     uint32_t (*find)(const struct cluster *, struct cluster_problem *))
{
	struct cluster_problem *problems = calloc(CLUSTER_PROBLEM_COUNT_MAX, sizeof(*problems));
	json_t *array = json_array();
	uint32_t count = problems ? find(cluster, problems) : 0;

	for (uint32_t i = 0; array && i < count; i++)
		json_array_append_new(array, problem_json(&problems[i]));
	if (!problems || json_array_size(array) != count) {
		json_decref(array);
		array = NULL;
	}
	free(problems);
	return array;
}

static json_t *loss_json(const struct cluster *cluster)
{
	struct partition_loss loss;
	json_t *partitions;

	recovery_find_loss(cluster, &loss);
	if (loss.last_ms == 0)
		return json_null();
	partitions = json_array();
	for (uint32_t p = partition_set_next(&loss.partitions, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(&loss.partitions, p + 1))
		json_array_append_new(partitions, json_integer(p));
	return json_pack("{so sI sI}", "partitions", partitions, "first_unix_ms",
			 (json_int_t)loss.first_ms, "last_unix_ms", (json_int_t)loss.last_ms);
}

/* Members know only a hash of each other's cluster.zone, so a zone is named by its nodes. */
static json_t *zone_json(const struct cluster *cluster, uint32_t zone)
{
	const struct cluster_margin margin = cluster_zone_margin(cluster, zone);
	json_t *nodes = json_array();

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (member && member->node.zone == zone)
			json_array_append_new(nodes, json_string(member->node.name));
	}
	return json_pack("{so sb ss? ss}", "nodes", nodes, "may_be_lost", margin.failures > 0,
			 "limit", margin.limit, "text", margin.text);
}

static json_t *margin_json(const struct cluster *cluster)
{
	const struct cluster_margin margin = cluster_margin(cluster);
	json_t *zones = json_array();

	for (uint32_t zone = 0; (zone = cluster_next_zone(cluster, zone)) != 0;)
		json_array_append_new(zones, zone_json(cluster, zone));
	return json_pack("{si ss ss so}", "failures", (int)margin.failures, "limit", margin.limit,
			 "text", margin.text, "zones", zones);
}

static json_t *name_json(const struct cluster *cluster, uint64_t id)
{
	char name[NODE_NAME_SIZE];

	return id != 0 ? json_string(membership_name(cluster_members(cluster), id,
						     name))
		       : json_null();
}

static json_t *table_json(const struct cluster *cluster)
{
	const struct raft *raft = cluster_uses_table(cluster) ? cluster_raft(cluster) : NULL;
	json_t *voters;

	if (!raft)
		return json_null();
	voters = json_array();
	for (uint32_t i = 0; i < raft->saved.base.voters.count; i++)
		json_array_append_new(voters,
				      name_json(cluster, raft->saved.base.voters.ids[i].node));
	return json_pack("{so so sI sI}", "voters", voters, "leader",
			 name_json(cluster, raft->leader), "era",
			 (json_int_t)raft->saved.base.era.number, "version",
			 (json_int_t)raft->saved.base.index);
}

json_t *cluster_room_json(const struct cluster *cluster, bool is_rebalanced)
{
	struct placement_draft *draft = placement_begin_present_draft(cluster);
	const struct placement_outlook outlook = placement_find_outlook(cluster, draft, is_rebalanced);
	const struct node *needed =
		outlook.first ? placement_find_indispensable(cluster, draft) : NULL;

	free(draft);
	if (!outlook.first)
		return json_null();
	return json_pack("{ss si si ss?}", "fills_first", outlook.first->name, "fill_percent",
			 outlook.fill_percent, "usable_percent", outlook.usable_percent,
			 "no_room_without", needed ? needed->name : NULL);
}

static json_t *progress_json(const struct cluster *cluster)
{
	struct work_progress progress;

	if (!work_watch_progress(cluster, &progress))
		return json_null();
	return json_pack("{ss so sI sI sI so si}", "kind", progress.kind, "node",
			 name_json(cluster, progress.node), "bytes", (json_int_t)progress.bytes,
			 "bytes_expected", (json_int_t)progress.bytes_expected, "bytes_per_s",
			 (json_int_t)progress.bytes_per_s, "eta_ms",
			 progress.eta_ms ? json_integer((json_int_t)progress.eta_ms) : json_null(),
			 "partitions_left", (int)progress.partitions_left);
}

json_t *cluster_json(struct cluster *cluster)
{
	work_watch_look(cluster);
	return json_pack("{so so so so so so so si so so so so}", "cluster", head_json(cluster),
			 "node", self_json(cluster), "bus", bus_json(cluster), "gossip",
			 gossip_json(cluster), "problems", problems_json(cluster, cluster_check),
			 "advice", problems_json(cluster, cluster_advise), "loss",
			 loss_json(cluster), "claims_pending", (int)recovery_claims_pending(cluster),
			 "survives", margin_json(cluster), "table", table_json(cluster), "room",
			 cluster_room_json(cluster, false), "progress", progress_json(cluster));
}

/* Moves, and new backups: their owner sends them, and any other node takes them. */
static uint32_t count_marks(const struct cluster_table *owners, const struct node *node,
			    bool is_source)
{
	const struct partition_set *syncing = &node->syncing_partitions;
	struct partition_set marks =
		is_source ? node->migrating_partitions : node->importing_partitions;

	for (uint32_t p = partition_set_next(syncing, 0); p < owners->partition_count;
	     p = partition_set_next(syncing, p + 1)) {
		if ((cluster_table_owner(owners, p) == node->id) == is_source)
			partition_set_add(&marks, p);
	}
	return partition_set_count(&marks);
}

static const char *find_trouble(const struct cluster *cluster, const struct member *member)
{
	if (!member_may_run(cluster, member))
		return NULL;
	if (sickness_of(cluster, member) != PEER_SOUND)
		return "sick";
	if (member->node.health.silent_count > 0)
		return "link";
	return member_is_flapping(cluster, member) ? "flapping" : NULL;
}

/* What a member last told of its work is not shown once it has stopped running. Its items are, because they say what is at stake. */
static json_t *node_json(const struct cluster *cluster, const struct member *member)
{
	const struct cluster_table *owners = cluster_owners(cluster);
	const struct node *node = &member->node;
	static const struct node nothing;
	const struct node *told = member_may_run(cluster, member) ? node : &nothing;
	const struct room *room = &node->health.room;
	enum member_state state = member_reported_state(cluster, member);

	/* clang-format off */
	return json_pack("{ss so ss ss sb so sI so so si si si si si sI sI sI so sb ss?}",
			 "name", node->name,
			 "id", hex_json(node->id),
			 "state", member_state_name(state),
			 "says", node_state_name(node->state),
			 "returning", node->is_returning,
			 "generation", decimal_json(node->generation),
			 "incarnation", (json_int_t)node->incarnation,
			 "control", address_json(&node->control),
			 "data", address_json(&node->data),
			 "workers", node->workers,
			 "weight", node->weight,
			 "partitions", cluster_table_count_owned(owners, node->id),
			 "importing", count_marks(owners, told, false),
			 "migrating", count_marks(owners, told, true),
			 "items", (json_int_t)node->load.items,
			 "item_bytes", (json_int_t)node->load.item_bytes,
			 "operations_per_s", state == MEMBER_ALIVE ? (json_int_t)told->load.operations_per_s : 0,
			 "free_bytes", room->capacity > 0 ? json_integer((json_int_t)room->free_bytes) : json_null(),
			 "ended", member_has_ended(cluster, member),
			 "trouble", find_trouble(cluster, member));
	/* clang-format on */
}

json_t *cluster_nodes_json(const struct cluster *cluster)
{
	const struct membership *membership = cluster_members(cluster);
	json_t *nodes = json_array();

	for (uint32_t i = 0; nodes && i < membership_index_end(membership); i++) {
		const struct member *member = membership_at(membership, i);

		/* A tombstone that came before any record has no name. */
		if (member && member->node.name[0])
			json_array_append_new(nodes, node_json(cluster, member));
	}
	return json_pack("{ss so}", "self", membership_self(membership)->name, "nodes", nodes);
}

/* Returns the name of a living member that is taking the partition from 'owner', or NULL. A new
 * owner still announces its import for a moment after the move.
 */
static const char *importer_of(const struct cluster *cluster, uint32_t partition,
			       const struct member *owner)
{
	const struct membership *membership = cluster_members(cluster);

	for (uint32_t i = 0; i < membership_index_end(membership); i++) {
		const struct member *member = membership_at(membership, i);

		if (member != owner && member_may_run(cluster, member) &&
		    node_is_importing(&member->node, partition))
			return member->node.name;
	}
	return NULL;
}

static const char *state_of(const struct cluster *cluster, uint32_t partition,
			    const struct member *owner)
{
	enum cluster_service service = cluster_service_of(cluster, partition);

	if (service == CLUSTER_HANDING_OVER)
		return "migrating";
	if (service != CLUSTER_SERVED)
		return service == CLUSTER_OWNER_LOST ? "lost" : "fenced";
	return node_is_migrating(&owner->node, partition) ? "migrating" : "owned";
}

static json_t *backups_json(const struct cluster *cluster, uint32_t partition)
{
	const struct node *backups[BACKUP_COUNT_MAX];
	uint32_t count = cluster_find_backups(cluster, partition, backups);
	json_t *names = json_array();

	for (uint32_t i = 0; names && i < count; i++)
		json_array_append_new(names, json_string(backups[i]->name));
	return names;
}

static json_t *partition_json(const struct cluster *cluster, uint32_t partition)
{
	const struct membership *membership = cluster_members(cluster);
	const struct cluster_table *owners = cluster_owners(cluster);
	const struct member *owner =
		membership_find(membership, cluster_table_owner(owners, partition));

	return json_pack("{si ss? si ss ss? so}", "partition", partition, "owner",
			 owner ? owner->node.name : NULL, "epoch",
			 cluster_table_epoch(owners, partition), "state",
			 state_of(cluster, partition, owner), "importer",
			 importer_of(cluster, partition, owner), "backups",
			 backups_json(cluster, partition));
}

json_t *cluster_partitions_json(const struct cluster *cluster)
{
	const struct cluster_table *owners = cluster_owners(cluster);
	json_t *partitions = json_array();

	for (uint32_t p = 0; partitions && p < owners->partition_count; p++)
		json_array_append_new(partitions, partition_json(cluster, p));
	return json_pack("{so si so}", "map_version", decimal_json(cluster_table_map_version(owners)), "copies",
			 1 + cluster_backups_wanted(cluster), "partitions", partitions);
}
