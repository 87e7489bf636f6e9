/* SPDX-License-Identifier: BSD-3-Clause */
/* Joining and founding. */
#include "controlplane/join/cluster_joining.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/bus/bus_close.h"
#include "controlplane/bus/bus_greeting.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/first_table.h"
#include "controlplane/join/greeting.h"
#include "controlplane/join/join_policy.h"
#include "controlplane/join/join_state.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/membership/node_record.h"
#include "controlplane/recovery/contract.h"

/* So long a founder that is still alone gives way to the cluster that it was a member of; one without items always does. */
#define YIELD_MS 600000u
/* Between two roll calls. */
#define ROLL_CALL_MS 1000u
/* A node that has called, and has not been heard for so long since, no longer holds the roll calls up. */
#define LEARNED_MS 30000u

_Static_assert(JOIN_SEED_COUNT_MAX == GOSSIP_SEED_COUNT_MAX, "a roll call can count all seeds");

void cluster_became_member(struct cluster *cluster)
{
	if (cluster_is_in(cluster, CLUSTER_MEMBER))
		return;
	cluster_move(cluster, CLUSTER_MEMBER);
	join_of(cluster)->policy.reason[0] = '\0';
	cluster_change_intent(cluster)->member_ms = cluster_now(cluster);
	recovery_recall_losses(cluster);
	recovery_begin_offering(cluster);
	table_driver_start(cluster);
	log_info(cluster_log(cluster), "cluster", "member",
		 "name=%s id=%016" PRIx64 " nodes=%u partitions=%u",
		 cluster_config_of(cluster)->name, gossip_cluster_id(cluster_gossip(cluster)),
		 membership_live_count(cluster_members(cluster)),
		 cluster_owners(cluster)->partition_count);
}

static void give_up_joining(struct cluster *cluster)
{
	cluster_move(cluster, CLUSTER_WAITING);
	join_of(cluster)->seed_count = 0;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_JOIN });
	log_error(cluster_log(cluster), "cluster", "cannot join the cluster:", "%s",
		  join_of(cluster)->policy.reason);
	if (!join_of(cluster)->is_join_asked)
		cluster_end_process(cluster, CLUSTER_END_CANNOT_JOIN);
}

void cluster_start_founding(struct cluster *cluster)
{
	uint64_t id = world_random_below(cluster_world(cluster), UINT64_MAX) + 1;

	if (cluster_resume(cluster))
		return;
	log_info(cluster_log(cluster), "cluster", "creates a new cluster");
	if (!cluster_config_of(cluster)->has_snapshots)
		log_info(cluster_log(cluster), "cluster",
			 "items are kept in memory only: they are lost if this node ends before "
			 "other nodes have taken them over");
	if (!cluster_config_of(cluster)->has_snapshots && join_of(cluster)->seed_count > 0 &&
	    cluster_config_of(cluster)->may_found && cluster_config_of(cluster)->expected == 0)
		log_warning(
			cluster_log(cluster), "cluster",
			"no node of cluster.join is a member, or none is reached: if the cluster "
			"exists already, this is a second one, so stop this node. Set "
			"cluster.bootstrap: off once the cluster runs");
	cluster_change_intent(cluster)->is_founder = true;
	recovery_hold_new_partitions(cluster);
	cluster_set_lease(cluster, true,
			  cluster_now(cluster) + cluster_config_of(cluster)->fence_ms);
	cluster_run(cluster, &(struct gossip_event){
				     .kind = GOSSIP_BOOTSTRAP,
				     .partition_count = cluster_config_of(cluster)->partition_count,
				     .id = id });
}

static void follow(struct cluster *cluster, enum join_verdict verdict)
{
	if (verdict == JOIN_FOUND)
		cluster_start_founding(cluster);
	else if (verdict == JOIN_GIVE_UP)
		give_up_joining(cluster);
}

/* The last answer may have made the node give up. */
static void end_roll_call(struct cluster *cluster)
{
	if (cluster_is_in(cluster, CLUSTER_JOINING))
		follow(cluster,
		       join_policy_end_roll(&join_of(cluster)->policy, cluster_now(cluster)));
}

void cluster_join_failed(struct cluster *cluster, const struct node_address *to,
			 const struct cluster_exchange_purpose *purpose,
			 const struct bus_close *close)
{
	enum join_verdict verdict;

	if (cluster_follow_partitions(cluster, close))
		return;
	verdict = join_policy_failed(&join_of(cluster)->policy, cluster_now(cluster), to, close);
	if (verdict == JOIN_GIVE_UP && close->refusal == BUS_REFUSED_NAME &&
	    join_of(cluster)->remembered != 0)
		cluster_end_clone(cluster);
	follow(cluster, verdict);
	if (purpose->kind == CLUSTER_EXCHANGE_ROLL_CALL) {
		if (join_policy_count(&join_of(cluster)->policy, purpose->round, close))
			end_roll_call(cluster);
	} else if (cluster_is_in(cluster, CLUSTER_JOINING) &&
		   join_of(cluster)->policy.reason[0] != '\0') {
		log_info(cluster_log(cluster), "cluster", "not joined yet:", "%s",
			 join_of(cluster)->policy.reason);
	}
}

static void call_the_roll(struct cluster *cluster)
{
	struct join_policy *join = &join_of(cluster)->policy;
	bool has_ended;

	if (join->expected > 0 && join_of(cluster)->learned_count > 0 &&
	    cluster_now(cluster) > join->found_at_ms + LEARNED_MS) {
		join_of(cluster)->seed_count -= join_of(cluster)->learned_count;
		join_of(cluster)->learned_count = 0;
		cluster_ask_seeds(cluster);
	}
	if (cluster_now(cluster) < join_of(cluster)->seed_at_ms ||
	    !join_policy_begin_roll(join, join_of(cluster)->lacks_seeds))
		return;
	has_ended = join_of(cluster)->seed_count == 0;
	join_of(cluster)->seed_at_ms = cluster_now(cluster) + ROLL_CALL_MS;
	for (uint32_t i = 0; i < join_of(cluster)->seed_count; i++) {
		const struct cluster_exchange_purpose purpose = { CLUSTER_EXCHANGE_ROLL_CALL,
								  join->roll.number };

		if (cluster_exchange(cluster, &join_of(cluster)->seeds[i], GOSSIP_SCOPE_ALL,
				     purpose) != 0)
			has_ended = join_policy_count(join, purpose.round, NULL);
	}
	if (has_ended)
		end_roll_call(cluster);
}

void cluster_ask_seeds(struct cluster *cluster)
{
	join_policy_set_seeds(&join_of(cluster)->policy, join_of(cluster)->seed_count);
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_JOIN,
						     .seeds = join_of(cluster)->seeds,
						     .seed_count = join_of(cluster)->seed_count });
}

void cluster_start_joining(struct cluster *cluster, bool may_found, bool is_asked)
{
	join_of(cluster)->is_join_asked = is_asked;
	join_policy_init(&join_of(cluster)->policy, cluster_self_id(cluster),
			 may_found || (join_of(cluster)->remembered != 0 && !is_asked),
			 join_of(cluster)->seed_count > 0
				 ? JOIN_FOUND_MS
				 : join_policy_alone_ms(cluster_config_of(cluster)->probe_ms),
			 cluster_now(cluster));
	join_of(cluster)->policy.remembers = join_of(cluster)->remembered != 0;
	join_of(cluster)->policy.brings_items = cluster_brings_items(cluster);
	join_of(cluster)->policy.fence_ms = cluster_config_of(cluster)->fence_ms;
	join_of(cluster)->policy.expected = may_found ? cluster_config_of(cluster)->expected : 0;
	cluster_move(cluster, CLUSTER_JOINING);
	if (join_of(cluster)->seed_count > 0)
		cluster_ask_seeds(cluster);
}

void cluster_tick_joining(struct cluster *cluster)
{
	follow(cluster, join_policy_tick(&join_of(cluster)->policy, cluster_now(cluster)));
	if (cluster_is_in(cluster, CLUSTER_JOINING))
		call_the_roll(cluster);
}

static bool has_seed(const struct cluster *cluster, const struct node_address *address)
{
	for (uint32_t i = 0; i < join_of(cluster)->seed_count; i++) {
		if (node_address_equals(&join_of(cluster)->seeds[i], address))
			return true;
	}
	return false;
}

/* False: the node has that seed already, or has no room for it. */
static bool add_seed(struct cluster *cluster, const struct node_address *address)
{
	if (has_seed(cluster, address) || join_of(cluster)->seed_count == GOSSIP_SEED_COUNT_MAX)
		return false;
	join_of(cluster)->seeds[join_of(cluster)->seed_count++] = *address;
	join_of(cluster)->learned_count++;
	cluster_ask_seeds(cluster);
	return true;
}

/* The caller may create a cluster on this node's answer. So this node must hear from it before it creates one, also if its own seeds lack the caller. */
void cluster_answer_roll_call(struct cluster *cluster, const struct bus_peer *peer)
{
	join_of(cluster)->policy.is_listed = true;
	if (!cluster_is_in(cluster, CLUSTER_JOINING) || join_of(cluster)->policy.expected == 0 ||
	    !join_policy_defers_to(&join_of(cluster)->policy, peer))
		return;
	join_policy_meet(&join_of(cluster)->policy, cluster_now(cluster), peer);
	add_seed(cluster, &peer->control);
}

static void join_also(struct cluster *cluster, const struct node_address *member)
{
	if (!add_seed(cluster, member))
		return;
	log_info(cluster_log(cluster), "cluster",
		 "found members of a cluster that knows this node: joins it instead of creating a "
		 "new one");
	if (join_of(cluster)->policy.found_at_ms < cluster_now(cluster) + JOIN_FOUND_MS)
		join_of(cluster)->policy.found_at_ms = cluster_now(cluster) + JOIN_FOUND_MS;
}

/* A founder that waits whether there is a cluster hears one: its earlier life was a member. It creates none while that calls, even if its own
 * questions get no answer.
 */
void cluster_hear_members(struct cluster *cluster, const struct node_address *from)
{
	bool would_create =
		join_of(cluster)->policy.may_found && !join_of(cluster)->policy.remembers;

	if (!cluster_is_in(cluster, CLUSTER_JOINING))
		return;
	if (join_of(cluster)->seed_count == 0 || would_create)
		join_also(cluster, from);
	if (!join_of(cluster)->policy.remembers)
		join_policy_meet_cluster(&join_of(cluster)->policy, cluster_now(cluster));
}

static bool is_lone_founder(const struct cluster *cluster)
{
	return cluster_intent(cluster)->is_founder && cluster_is_in(cluster, CLUSTER_MEMBER) &&
	       membership_index_end(cluster_members(cluster)) == 1;
}

bool cluster_has_founded_beside(const struct cluster *cluster, const struct bus_peer *peer)
{
	uint64_t bits = bus_peer_bits(cluster_self_id(cluster));

	return is_lone_founder(cluster) && (peer->remembered & bits) == bits;
}

/* Whether this node has created a cluster that nobody will miss, and 'peer' would lose its items by joining that. This node's own items
 * outlive the restart only in a snapshot; their count is a second old, so a node without snapshots never yields.
 * If it keeps its cluster instead, it refuses a peer that remembers it.
 */
static bool must_yield(const struct cluster *cluster, const struct bus_peer *peer)
{
	const bool is_empty = cluster_self(cluster)->load.items == 0;

	if (!cluster_config_of(cluster)->has_snapshots)
		return false;
	if (peer->brings_items)
		return is_lone_founder(cluster) && is_empty && peer->may_found &&
		       !join_of(cluster)->policy.brings_items;
	return cluster_has_founded_beside(cluster, peer) &&
	       (is_empty || cluster_now(cluster) - cluster_intent(cluster)->member_ms < YIELD_MS);
}

void cluster_yield_to(struct cluster *cluster, const struct node_address *member)
{
	join_of(cluster)->has_yielded = true;
	if (!has_seed(cluster, member)) {
		join_of(cluster)->seed_count +=
			join_of(cluster)->seed_count < GOSSIP_SEED_COUNT_MAX;
		join_of(cluster)->seeds[join_of(cluster)->seed_count - 1] = *member;
	}
	cluster_end_process(cluster, CLUSTER_END_YIELDS);
}

bool cluster_meet_remembering(struct cluster *cluster, const struct bus_peer *peer)
{
	if (cluster_is_in(cluster, CLUSTER_JOINING) && join_of(cluster)->policy.may_found) {
		join_policy_meet(&join_of(cluster)->policy, cluster_now(cluster), peer);
		if (peer->cluster_id != 0 && cluster_config_of(cluster)->may_found)
			join_also(cluster, &peer->control);
		else if (peer->brings_items)
			add_seed(cluster, &peer->control);
	}
	if (join_of(cluster)->has_yielded || !must_yield(cluster, peer))
		return join_of(cluster)->has_yielded;
	log_warning(cluster_log(cluster), "cluster",
		    peer->brings_items
			    ? "a node with items calls: this node gives up the empty cluster that "
			      "it has created, starts anew, and joins that node"
			    : "a member of this node's earlier cluster is back with its snapshot: "
			      "this node gives up the cluster that it has created, starts anew, "
			      "and joins the old one",
		    "node=%s", peer->name);
	cluster_yield_to(cluster, &peer->control);
	return true;
}

_Static_assert(CLUSTER_SEEDS_TEXT_SIZE > GOSSIP_SEED_COUNT_MAX * NODE_ADDRESS_TEXT_SIZE,
	       "all seeds fit");

void cluster_format_seeds(const struct cluster *cluster, char text[CLUSTER_SEEDS_TEXT_SIZE])
{
	char address[NODE_ADDRESS_TEXT_SIZE];
	size_t size = 0;

	text[0] = '\0';
	for (uint32_t i = 0; i < join_of(cluster)->seed_count; i++)
		size += (size_t)snprintf(text + size, CLUSTER_SEEDS_TEXT_SIZE - size, "%s%s",
					 i > 0 ? "," : "",
					 node_address_format(&join_of(cluster)->seeds[i], address));
}

static uint64_t recall_members(const struct cluster *cluster,
			       const struct cluster_snapshot *snapshot)
{
	struct gossip_state state;
	uint64_t bits = 0;
	struct node node;

	if (snapshot->cluster_id == 0 ||
	    gossip_state_decode(&state, snapshot->latest, snapshot->latest_size) != 0)
		return 0;
	for (uint32_t i = 0; i < state.record_count; i++) {
		if (node_record_decode(&node, state.records[i].bytes, state.records[i].size) == 0 &&
		    node.id != cluster_self_id(cluster) &&
		    (node.state != NODE_LEFT || node.is_returning))
			bits |= bus_peer_bits(node.id);
	}
	gossip_state_release(&state);
	return bits;
}

static void recall_snapshot(struct cluster *cluster)
{
	const struct cluster_snapshot *snapshot = cluster_config_of(cluster)->snapshot;

	if (!snapshot)
		return;
	recovery_expect_snapshot(cluster);
	join_of(cluster)->remembered = recall_members(cluster, snapshot);
	/* Otherwise a new node might create the cluster, when one that was alone returns together with it. */
	if (join_of(cluster)->remembered == 0 && snapshot->cluster_id != 0 &&
	    cluster_config_of(cluster)->expected > 0)
		join_of(cluster)->remembered = bus_peer_bits(cluster_self_id(cluster));
	cluster_step(cluster, &(struct gossip_event){ .kind = GOSSIP_REMEMBER,
						      .bytes = snapshot->latest,
						      .size = snapshot->latest_size });
}

void cluster_start(struct cluster *cluster)
{
	const struct cluster_config *config = cluster_config_of(cluster);

	recall_snapshot(cluster);
	if (!config->has_bus) {
		cluster_start_founding(cluster);
		return;
	}
	memcpy(join_of(cluster)->seeds, config->seeds,
	       config->seed_count * sizeof(config->seeds[0]));
	join_of(cluster)->seed_count = config->seed_count;
	join_of(cluster)->lacks_seeds = config->lacks_seeds;
	if (config->may_found || config->seed_count > 0)
		cluster_start_joining(cluster, config->may_found, false);
	else if (!cluster_resume(cluster))
		log_warning(cluster_log(cluster), "cluster",
			    "this node is in no cluster: run godwitctl cluster create or godwitctl "
			    "cluster join, or set cluster.bootstrap or cluster.join");
}

const char *cluster_join_reason(const struct cluster *cluster)
{
	return join_of(cluster)->policy.reason;
}

static int need_bus(const struct cluster *cluster, char *error)
{
	return cluster_config_of(cluster)->has_bus ? 0
						   : refuse(error, -ENOTSUP, CLUSTER_TEXT_NO_BUS);
}

static int need_waiting(const struct cluster *cluster, char *error)
{
	int result = need_bus(cluster, error);

	if (result != 0 || cluster_is_in(cluster, CLUSTER_WAITING))
		return result;
	if (cluster_is_in(cluster, CLUSTER_JOINING))
		return refuse(error, -EBUSY,
			      "this node is already joining a cluster: godwitctl cluster check "
			      "says why it waits");
	return refuse(error, -EALREADY, "this node is already a member of cluster %s",
		      cluster_config_of(cluster)->name);
}

/* A node that looks for a cluster may stop that if it has one to continue, or if all its seeds look for one, too. */
static int may_stop_looking(struct cluster *cluster, char *error)
{
	const struct cluster_snapshot *snapshot = cluster_config_of(cluster)->snapshot;
	int result =
		snapshot && snapshot->cluster_id != 0
			? 0
			: join_policy_may_create(&join_of(cluster)->policy, cluster_now(cluster));

	if (result == -EAGAIN)
		return refuse(
			error, result,
			"this node first asks the nodes in cluster.join whether one of them is "
			"in a cluster: try again in a second");
	return result == 0 ? 0 : need_waiting(cluster, error);
}

int cluster_found(struct cluster *cluster, char *error)
{
	int result = cluster_is_in(cluster, CLUSTER_JOINING) ? may_stop_looking(cluster, error)
							     : need_waiting(cluster, error);

	if (result == 0)
		cluster_start_founding(cluster);
	return result;
}

int cluster_join(struct cluster *cluster, const struct node_address *seeds, uint32_t seed_count,
		 char *error)
{
	int result = need_waiting(cluster, error);

	if (result != 0)
		return result;
	if (seed_count == 0 || seed_count > GOSSIP_SEED_COUNT_MAX)
		return refuse(error, -EINVAL, "expected 1 to %u addresses of members",
			      GOSSIP_SEED_COUNT_MAX);
	memcpy(join_of(cluster)->seeds, seeds, seed_count * sizeof(*seeds));
	join_of(cluster)->seed_count = seed_count;
	join_of(cluster)->has_operator_seeds = true;
	cluster_start_joining(cluster, false, true);
	return 0;
}

bool cluster_resume(struct cluster *cluster)
{
	const struct cluster_snapshot *snapshot = cluster_config_of(cluster)->snapshot;

	if (!cluster_config_of(cluster)->has_bus || !snapshot || snapshot->cluster_id == 0)
		return false;
	log_info(cluster_log(cluster), "cluster",
		 "found no member, and continues the cluster that this node knew before it ended: "
		 "it serves as soon as enough members are back");
	join_of(cluster)->is_resumed = true;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_RESUME });
	first_table_follow_state(cluster);
	return gossip_is_joined(cluster_gossip(cluster));
}

/* A service manager must not start the clone again, or it would take the name at the member's next restart. */
void cluster_end_clone(struct cluster *cluster)
{
	log_error(cluster_log(cluster), "cluster",
		  "a running member has this node's name, so this node stops: to try out copied "
		  "files beside their cluster, start it with another cluster.name");
	cluster_change_intent(cluster)->is_excluded = true;
	cluster_end_process(cluster, CLUSTER_END_EXCLUDED);
}

bool cluster_is_name_refused(const struct cluster *cluster)
{
	return join_of(cluster)->policy.name_taken_since_ms != 0;
}

struct join *join_create(void)
{
	return calloc(1, sizeof(struct join));
}
