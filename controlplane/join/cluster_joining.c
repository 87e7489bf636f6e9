/* SPDX-License-Identifier: BSD-3-Clause */
/* Asks the seeds for a cluster, and carries out what join_policy.h decides from their answers. */
#include "controlplane/join/cluster_joining.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/bus/bus_close.h"
#include "controlplane/bus/bus_greeting.h"
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/first_table.h"
#include "controlplane/join/greeting.h"
#include "controlplane/join/join_policy.h"
#include "controlplane/join/join_state.h"
#include "controlplane/join/retirement.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/membership/node_record.h"
#include "controlplane/recovery/contract.h"

/* A node that has created a cluster, and is still alone in it, gives way to its former cluster for
 * this long. If it has no items, it does so at any time.
 */
#define YIELD_MS 600000u
/* A roll call, which asks all seeds at once whether they are in a cluster, begins at most once in
 * this time.
 */
#define ROLL_CALL_MS 1000u
/* The nodes that have answered the last roll call join the new cluster within this time. */
#define GATHERING_MS 5000u
/* Nodes that became seeds by calling this one are dropped after this much further silence, so that
 * they do not block the roll calls forever.
 */
#define LEARNED_MS 30000u

_Static_assert(JOIN_SEED_COUNT_MAX == GOSSIP_SEED_COUNT_MAX, "a roll call can count all seeds");

struct join *join_create(void)
{
	return calloc(1, sizeof(struct join));
}

/* ---- the outcomes of looking for a cluster ---- */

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
	struct join *join = join_of(cluster);

	cluster_move(cluster, CLUSTER_WAITING);
	join->seed_count = 0;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_JOIN });
	log_error(cluster_log(cluster), "cluster", "cannot join the cluster:", "%s",
		  join->policy.reason);
	if (!join->is_join_asked)
		cluster_end_process(cluster, CLUSTER_END_CANNOT_JOIN);
}

bool cluster_remembers(const struct cluster *cluster)
{
	return join_of(cluster)->remembered_partitions != 0 &&
	       cluster_last_state(cluster)->cluster_id != 0;
}

/* Continues the cluster that this node's files name. This is how a cluster survives the end of
 * all its nodes. The node serves nothing until enough members are back. Returns false if there is
 * no cluster to continue.
 */
static bool resume_cluster(struct cluster *cluster)
{
	const uint32_t partition_count = join_of(cluster)->remembered_partitions;

	if (!cluster_config_of(cluster)->has_bus || !cluster_remembers(cluster))
		return false;
	if (partition_count != cluster_config_of(cluster)->partition_count) {
		cluster_take_partitions(cluster, partition_count);
		return true;
	}
	log_info(cluster_log(cluster), "cluster",
		 "found no member, and continues the cluster that this node knew before it ended: "
		 "it serves as soon as enough members are back");
	join_of(cluster)->is_resumed = true;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_RESUME });
	first_table_follow_state(cluster);
	return gossip_is_joined(cluster_gossip(cluster));
}

/* Creates a new cluster, unless the files have one to continue. */
static void start_founding(struct cluster *cluster)
{
	const struct cluster_config *config = cluster_config_of(cluster);
	uint64_t id = world_random_below(cluster_world(cluster), UINT64_MAX) + 1;

	if (resume_cluster(cluster))
		return;
	log_info(cluster_log(cluster), "cluster", "creates a new cluster");
	if (!config->has_snapshots)
		log_info(cluster_log(cluster), "cluster",
			 "items are kept in memory only: they are lost if this node ends before "
			 "other nodes have taken them over");
	if (!config->has_snapshots && join_of(cluster)->seed_count > 0 && config->may_found &&
	    config->expected == 0)
		log_warning(
			cluster_log(cluster), "cluster",
			"no node of cluster.join is a member, or none is reached: if the cluster "
			"exists already, this is a second one, so stop this node. Set "
			"cluster.bootstrap: off once the cluster runs");
	join_of(cluster)->gathering_until_ms = cluster_now(cluster) + GATHERING_MS;
	cluster_change_intent(cluster)->is_founder = true;
	recovery_hold_new_partitions(cluster);
	cluster_set_lease(cluster, true, cluster_now(cluster) + config->fence_ms);
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_BOOTSTRAP,
						     .partition_count = config->partition_count,
						     .id = id });
}

static void follow_verdict(struct cluster *cluster, enum join_verdict verdict)
{
	if (verdict == JOIN_FOUND)
		start_founding(cluster);
	else if (verdict == JOIN_GIVE_UP)
		give_up_joining(cluster);
}

/* ---- asking the seeds ---- */

/* Asks all seeds at once, without waiting for their turns. 'cause' is a node in the form of
 * bus_peer_bits(). Each causes one roll call, or two nodes would keep calling each other.
 */
static void hurry_roll_call(struct cluster *cluster, uint64_t cause)
{
	struct join *join = join_of(cluster);

	if ((join->roll_causes & cause) == cause)
		return;
	join->roll_causes |= cause;
	join->policy.wants_roll = true;
	join->seed_at_ms = 0;
	cluster_note_news(cluster);
}

/* Acts on a finished roll call, unless its last answer has already made the node stop joining. */
static void end_roll_call(struct cluster *cluster)
{
	if (cluster_is_in(cluster, CLUSTER_JOINING))
		follow_verdict(cluster, join_policy_end_roll(&join_of(cluster)->policy,
							     cluster_now(cluster)));
	if (join_of(cluster)->policy.wants_roll)
		cluster_note_news(cluster);
}

void cluster_join_failed(struct cluster *cluster, const struct node_address *to,
			 const struct cluster_exchange_purpose *purpose,
			 const struct bus_close *close)
{
	struct join *join = join_of(cluster);
	enum join_verdict verdict;

	if (cluster_follow_partitions(cluster, close))
		return;
	verdict = join_policy_failed(&join->policy, cluster_now(cluster), to, close);
	if (verdict == JOIN_GIVE_UP && close->refusal == BUS_REFUSED_NAME && join->remembered != 0)
		cluster_end_clone(cluster);
	follow_verdict(cluster, verdict);
	if (purpose->kind == CLUSTER_EXCHANGE_ROLL_CALL) {
		if (join_policy_count(&join->policy, purpose->round, close))
			end_roll_call(cluster);
	} else if (cluster_is_in(cluster, CLUSTER_JOINING) && join->policy.reason[0] != '\0') {
		log_info(cluster_log(cluster), "cluster", "not joined yet:", "%s",
			 join->policy.reason);
		hurry_roll_call(cluster, bus_peer_bits(cluster_self_id(cluster)));
	}
}

static void call_the_roll(struct cluster *cluster)
{
	struct join *join = join_of(cluster);
	struct join_policy *policy = &join->policy;
	bool has_ended;

	if (policy->expected > 0 && join->learned_count > 0 &&
	    cluster_now(cluster) > policy->found_at_ms + LEARNED_MS) {
		join->seed_count -= join->learned_count;
		join->learned_count = 0;
		cluster_ask_seeds(cluster);
	}
	if (cluster_now(cluster) < join->seed_at_ms ||
	    !join_policy_begin_roll(policy, join->lacks_seeds))
		return;
	has_ended = join->seed_count == 0;
	join->seed_at_ms = cluster_now(cluster) + ROLL_CALL_MS;
	for (uint32_t i = 0; i < join->seed_count; i++) {
		const struct cluster_exchange_purpose purpose = { CLUSTER_EXCHANGE_ROLL_CALL,
								  policy->roll.number };

		if (cluster_exchange(cluster, &join->seeds[i], GOSSIP_SCOPE_ALL, purpose) != 0)
			has_ended = join_policy_count(policy, purpose.round, NULL);
	}
	if (has_ended)
		end_roll_call(cluster);
}

void cluster_ask_seeds(struct cluster *cluster)
{
	struct join *join = join_of(cluster);

	join_policy_set_seeds(&join->policy, join->seed_count);
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_JOIN,
						     .seeds = join->seeds,
						     .seed_count = join->seed_count });
}

/* Enters CLUSTER_JOINING and asks the seeds. With 'may_found' the node creates a cluster if it
 * finds none. 'is_asked' says that the join was ordered after the start, so a failure does not end
 * the process.
 */
static void start_joining(struct cluster *cluster, bool may_found, bool is_asked)
{
	const struct cluster_config *config = cluster_config_of(cluster);
	struct join *join = join_of(cluster);

	join->is_join_asked = is_asked;
	join_policy_init(&join->policy, cluster_self_id(cluster),
			 may_found || (join->remembered != 0 && !is_asked),
			 join->seed_count > 0 ? JOIN_FOUND_MS
					      : join_policy_alone_ms(config->probe_ms),
			 cluster_now(cluster));
	join->policy.remembers = join->remembered != 0;
	join->policy.remembered = join->remembered;
	join->policy.remembered_count = join->remembered_count;
	join->roll_causes = 0;
	join->policy.brings_items = cluster_brings_items(cluster);
	join->policy.fence_ms = config->fence_ms;
	join->policy.expected = may_found ? config->expected : 0;
	cluster_move(cluster, CLUSTER_JOINING);
	if (join->seed_count > 0)
		cluster_ask_seeds(cluster);
}

void cluster_tick_joining(struct cluster *cluster)
{
	follow_verdict(cluster, join_policy_tick(&join_of(cluster)->policy, cluster_now(cluster)));
	if (cluster_is_in(cluster, CLUSTER_JOINING))
		call_the_roll(cluster);
}

/* ---- calls from other nodes ---- */

static bool has_seed(const struct cluster *cluster, const struct node_address *address)
{
	for (uint32_t i = 0; i < join_of(cluster)->seed_count; i++) {
		if (node_address_equals(&join_of(cluster)->seeds[i], address))
			return true;
	}
	return false;
}

/* Adds a node that has called this one to the seeds. Returns false if it is a seed already, or if
 * the list is full.
 */
static bool add_seed(struct cluster *cluster, const struct node_address *address)
{
	struct join *join = join_of(cluster);

	if (has_seed(cluster, address) || join->seed_count == GOSSIP_SEED_COUNT_MAX)
		return false;
	join->seeds[join->seed_count++] = *address;
	join->learned_count++;
	cluster_ask_seeds(cluster);
	return true;
}

/* The peer may create a cluster because of this node's answer. So this node must hear from the peer
 * before it creates one itself.
 *
 * For example, a lists b as a seed, but b does not list a. b tells a that it is in no cluster, and
 * a creates one. Unless b adds a to its seeds, b's own roll call finds no cluster, and b creates a
 * second one.
 */
void cluster_answer_roll_call(struct cluster *cluster, const struct bus_peer *peer)
{
	struct join *join = join_of(cluster);

	join->policy.is_listed = true;
	if (cluster_is_in(cluster, CLUSTER_JOINING) && join->policy.remembers)
		hurry_roll_call(cluster, bus_peer_bits(peer->id));
	if (!cluster_is_in(cluster, CLUSTER_JOINING) || join->policy.expected == 0 ||
	    !join_policy_defers_to(&join->policy, peer))
		return;
	join_policy_meet(&join->policy, cluster_now(cluster), peer);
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

/* Members send gossip to this node because an earlier process of it belonged to their cluster. It
 * creates no cluster as long as they do, even if its own requests to join get no answer.
 */
void cluster_hear_members(struct cluster *cluster, const struct node_address *from)
{
	struct join *join = join_of(cluster);
	bool would_create = join->policy.may_found && !join->policy.remembers;

	if (!cluster_is_in(cluster, CLUSTER_JOINING))
		return;
	if (join->seed_count == 0 || would_create)
		join_also(cluster, from);
	if (!join->policy.remembers)
		join_policy_meet_cluster(&join->policy, cluster_now(cluster));
}

/* ---- giving way to another cluster or process ---- */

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
	struct join *join = join_of(cluster);

	join->has_yielded = true;
	if (!has_seed(cluster, member)) {
		join->seed_count += join->seed_count < GOSSIP_SEED_COUNT_MAX;
		join->seeds[join->seed_count - 1] = *member;
	}
	cluster_end_process(cluster, CLUSTER_END_YIELDS);
}

bool cluster_meet_remembering(struct cluster *cluster, const struct bus_peer *peer)
{
	struct join *join = join_of(cluster);

	if (cluster_is_in(cluster, CLUSTER_JOINING) && join->policy.may_found) {
		join_policy_meet(&join->policy, cluster_now(cluster), peer);
		if (peer->cluster_id != 0 && cluster_config_of(cluster)->may_found)
			join_also(cluster, &peer->control);
		else if (peer->brings_items)
			add_seed(cluster, &peer->control);
	}
	if (join->has_yielded || !must_yield(cluster, peer))
		return join->has_yielded;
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

/* A service manager must not start the clone again, or it would take the name at the member's next restart. */
void cluster_end_clone(struct cluster *cluster)
{
	log_error(cluster_log(cluster), "cluster",
		  "a running member has this node's name, so this node stops: to try out copied "
		  "files beside their cluster, start it with another cluster.name");
	cluster_change_intent(cluster)->is_excluded = true;
	cluster_end_process(cluster, CLUSTER_END_EXCLUDED);
}

/* ---- the start of the process ---- */

/* Returns the other members that 'state' names, in the form of bus_peer.remembered, and adds
 * them to '*count'. Those that had left for good do not count.
 */
static uint64_t recall_members(const struct cluster *cluster, const struct gossip_state *state,
			       uint32_t *count)
{
	uint64_t bits = 0;
	struct node node;

	for (uint32_t i = 0; i < state->record_count; i++) {
		const struct gossip_slice *record = &state->records[i];

		if (node_record_decode(&node, record->bytes, record->size) == 0 &&
		    node.id != cluster_self_id(cluster) &&
		    (node.state != NODE_LEFT || node.is_returning)) {
			bits |= bus_peer_bits(node.id);
			++*count;
		}
	}
	/* A node that was the only member must also show that it remembers a cluster. Otherwise a
	 * new node that starts together with it might create another one.
	 */
	if (bits == 0 && cluster_config_of(cluster)->expected > 0)
		bits = bus_peer_bits(cluster_self_id(cluster));
	return bits;
}

/* Notes the cluster that this node's files name. A snapshot has this node's number of partitions,
 * or the node would not have started. A file of votes may have another one. It keeps no items, so
 * the node then forgets that cluster, unless it can start anew with that number.
 */
static void recall_cluster(struct cluster *cluster)
{
	const struct cluster_config *config = cluster_config_of(cluster);
	const struct cluster_snapshot *last = cluster_last_state(cluster);
	struct join *join = join_of(cluster);
	struct gossip_state state;
	uint32_t count;

	if (!last || last->cluster_id == 0 ||
	    gossip_state_decode(&state, last->latest, last->latest_size) != 0)
		return;
	count = config->snapshot ? config->partition_count : state.partition_count;
	if (count == config->partition_count || cluster_may_take_partitions(cluster, count)) {
		join->remembered_partitions = count;
		join->remembered = recall_members(cluster, &state, &join->remembered_count);
		cluster_step(cluster, &(struct gossip_event){ .kind = GOSSIP_REMEMBER,
							      .bytes = last->latest,
							      .size = last->latest_size });
	}
	gossip_state_release(&state);
}

void cluster_start(struct cluster *cluster)
{
	struct join *join = join_of(cluster);
	const struct cluster_config *config = cluster_config_of(cluster);

	if (config->snapshot)
		recovery_expect_snapshot(cluster);
	recall_cluster(cluster);
	if (!config->has_bus) {
		start_founding(cluster);
		return;
	}
	retirement_announce_past(cluster);
	memcpy(join->seeds, config->seeds, config->seed_count * sizeof(config->seeds[0]));
	join->seed_count = config->seed_count;
	join->lacks_seeds = config->lacks_seeds;
	if (config->may_found || config->seed_count > 0)
		start_joining(cluster, config->may_found, false);
	else if (!resume_cluster(cluster))
		log_warning(cluster_log(cluster), "cluster",
			    "this node is in no cluster: run godwitctl cluster create or godwitctl "
			    "cluster join, or set cluster.bootstrap or cluster.join");
}

/* ---- the operator's commands ---- */

bool cluster_is_gathering(const struct cluster *cluster)
{
	return cluster_now(cluster) < join_of(cluster)->gathering_until_ms &&
	       membership_live_count(cluster_members(cluster)) <
		       cluster_config_of(cluster)->expected;
}

const char *cluster_join_reason(const struct cluster *cluster)
{
	return join_of(cluster)->policy.reason;
}

bool cluster_is_name_refused(const struct cluster *cluster)
{
	return join_of(cluster)->policy.name_taken_since_ms != 0;
}

static int need_waiting(const struct cluster *cluster, char *error)
{
	if (!cluster_config_of(cluster)->has_bus)
		return refuse(error, -ENOTSUP, CLUSTER_TEXT_NO_BUS);
	if (cluster_is_in(cluster, CLUSTER_WAITING))
		return 0;
	if (cluster_is_in(cluster, CLUSTER_JOINING))
		return refuse(error, -EBUSY,
			      "this node is already joining a cluster: godwitctl cluster check "
			      "says why it waits");
	return refuse(error, -EALREADY, "this node is already a member of cluster %s",
		      cluster_config_of(cluster)->name);
}

/* Checks whether the operator may create a cluster at a node that is still joining. That is allowed
 * if its files have a cluster to continue, or if its seeds are in no cluster either.
 */
static int may_stop_looking(struct cluster *cluster, char *error)
{
	int result = cluster_remembers(cluster) ? 0
						: join_policy_may_create(&join_of(cluster)->policy,
									 cluster_now(cluster));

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
		start_founding(cluster);
	return result;
}

int cluster_join(struct cluster *cluster, const struct node_address *seeds, uint32_t seed_count,
		 char *error)
{
	struct join *join = join_of(cluster);
	int result = need_waiting(cluster, error);

	if (result != 0)
		return result;
	if (seed_count == 0 || seed_count > GOSSIP_SEED_COUNT_MAX)
		return refuse(error, -EINVAL, "expected 1 to %u addresses of members",
			      GOSSIP_SEED_COUNT_MAX);
	memcpy(join->seeds, seeds, seed_count * sizeof(*seeds));
	join->seed_count = seed_count;
	join->has_operator_seeds = true;
	start_joining(cluster, false, true);
	return 0;
}
