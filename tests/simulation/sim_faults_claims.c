/* SPDX-License-Identifier: BSD-3-Clause */
/* Operators give up the data of a node that looks dead: they take its partitions as soon as they can. */
#include "controlplane/cluster/contract.h"
#include "controlplane/join/old_state.h"
#include "controlplane/recovery/contract.h"
#include "tests/simulation/sim_state.h"

#include <stdio.h>

#define ALL_PARTITIONS UINT32_MAX
#define NO_PARTITION (UINT32_MAX - 1) /* the node is to be removed */
#define TRY_US_MAX 1000000u
#define TRIES_MAX 60u
#define QUIET_US 20000000u
#define SLEEP_US 18000000u

/* Who takes a partition without its owner's word must be its only owner (invariant 1). Where the members vote, the operator has
 * only asked for that vote: sim_check_promotion() judges its result.
 */
static void check_taken(struct sim *sim, uint32_t at, uint32_t partition)
{
	sim->is_given_up[partition] = true;
	sim->is_loss_accepted[partition] = true;
	if (recovery_reason(sim_server_of(sim, at)->node->cluster, partition) ==
	    RECOVERY_AFTER_CLAIM)
		return;
	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct server *server = sim_server_of(sim, i);

		if (i != at && server->node && server->paused_us <= sim->now_us &&
		    sim_node_serves(server->node, partition) &&
		    !sim_node_is_fenced(server->node, partition))
			sim_history_violate(&sim->history, 1,
					    "an operator takes partition %u at node %u, and node "
					    "%u serves it",
					    partition, at, i);
	}
}

void sim_note_takeover(void *context, uint32_t node, uint32_t partition)
{
	struct sim *sim = context;

	sim_tell(sim, "node %u takes partition %u over by itself", node, partition);
	sim->result->counts.takeovers++;
	check_taken(sim, node, partition);
}

/* All that the map gives to the node: those that were taken are the first of them. */
static bool claim_all_of(struct sim *sim, uint32_t at, uint32_t of)
{
	struct sim_node *node = sim_server_of(sim, at)->node;
	struct partition_map before = *gossip_map(node->gossip);
	struct partition_claims claims;
	char name[NODE_NAME_SIZE];
	uint32_t left;
	bool is_done;

	snprintf(name, sizeof(name), "node-%u", of);
	is_done = sim_node_claim_all_of(node, sim->now_us, name, &claims) == 0;
	left = claims.count;
	for (uint32_t p = 0; p < sim->partition_count && left > 0; p++) {
		if (partition_map_owner(&before, p) != sim_node_id(of))
			continue;
		left--;
		check_taken(sim, at, p);
	}
	if (claims.count > 0)
		sim_tell(sim, "an operator takes %u partitions of node %u at node %u", claims.count,
			 of, at);
	return is_done;
}

static bool claim_one(struct sim *sim, uint32_t at, uint32_t partition)
{
	struct sim_node *node = sim_server_of(sim, at)->node;
	struct partition_claims claims;

	if (sim_node_claim(node, sim->now_us, partition, &claims) != 0)
		return false;
	sim_tell(sim, "an operator takes partition %u at node %u", partition, at);
	check_taken(sim, at, partition);
	return true;
}

/* Whether the node is known to give or take the partition: its removal gives up what it has of that. */
static bool is_moved_by(const struct sim_node *at, uint64_t of, uint32_t partition)
{
	const struct member *member = membership_find(gossip_membership(at->gossip), of);

	return member && (node_is_importing(&member->node, partition) ||
			  node_is_migrating(&member->node, partition));
}

/* Who has nothing any more is forgotten: when it is back it is told so, and starts anew. Of one whose process does not run an
 * operator may say so, and give up what it had.
 */
static bool remove_node(struct sim *sim, uint32_t at, uint32_t of)
{
	const struct sim_node *node = sim_server_of(sim, at)->node;
	bool is_off = !sim_server_of(sim, of)->node;
	char error[CLUSTER_ERROR_SIZE], name[NODE_NAME_SIZE];

	if (sim_node_sees(node, of) == MEMBER_LEFT)
		return false; /* nobody misses it */
	snprintf(name, sizeof(name), "node-%u", of);
	if (sim_node_remove(sim_server_of(sim, at)->node, sim->now_us, name, is_off, error) != 0)
		return false;
	sim_tell(sim, "an operator removes node %u%s at node %u", of,
		 is_off ? ", which is off," : "", at);
	if (is_off) {
		sim->cutoff.minority = 0;
		sim->servers[of].off_instance = sim->servers[of].instance;
		sim->servers[of].remover = at;
		sim->servers[of].is_readmitted = false;
	}
	for (uint32_t p = 0; p < sim->partition_count; p++)
		sim->is_given_up[p] |=
			partition_map_owner(gossip_map(node->gossip), p) == sim_node_id(of) ||
			is_moved_by(node, sim_node_id(of), p);
	return true;
}

void sim_remove_forgotten(struct sim *sim)
{
	for (uint32_t of = 0; of < sim->node_count; of++) {
		for (uint32_t at = 0; at < sim->node_count && sim->servers[of].is_away; at++) {
			const struct sim_node *node = sim->servers[at].node;

			if (node && sim_node_sees(node, of) == MEMBER_DEAD &&
			    remove_node(sim, at, of)) {
				sim_turn_in(sim, at, 1);
				break;
			}
		}
	}
}

static bool reports_fork(const struct sim *sim, uint32_t index)
{
	return sim->servers[index].node && old_state_find_fork(sim->servers[index].node->cluster);
}

bool sim_end_second_cluster(struct sim *sim)
{
	const uint64_t stranded_before = sim->result->counts.stranded;
	bool is_reported = false;

	for (uint32_t i = 0; i < sim->node_count; i++)
		is_reported |= !sim_is_stranded(sim, i) && reports_fork(sim, i);
	for (uint32_t i = 0; i < sim->node_count && is_reported; i++) {
		if (!sim_is_stranded(sim, i) || !reports_fork(sim, i))
			continue;
		sim->result->counts.stranded++;
		sim_tell(sim, "an operator starts the stranded node %u without its files", i);
		sim_crash_node(sim, i);
		if (sim->servers[i].disk)
			sim_wipe(sim, i);
		sim_push(sim, (struct sim_event){ .kind = EVENT_RESTART, .node = i }, 1, NULL, 0);
	}
	return sim->result->counts.stranded > stranded_before;
}

static void plan_try(struct sim *sim, struct sim_event event)
{
	uint64_t pause_us = 1 + prng_below(&sim->fault_prngs[SIM_FAULT_NUMBER_CLAIM], TRY_US_MAX);

	if (event.number-- > 0)
		sim_push(sim, event, pause_us, NULL, 0);
}

static bool try_now(struct sim *sim, const struct sim_event *event)
{
	if (event->partition == NO_PARTITION)
		return !sim_server_of(sim, event->from)->is_away &&
		       remove_node(sim, event->node, event->from);
	return event->partition == ALL_PARTITIONS ? claim_all_of(sim, event->node, event->from)
						  : claim_one(sim, event->node, event->partition);
}

void sim_try_claim(struct sim *sim, const struct sim_event *event)
{
	const struct server *server = sim_server_of(sim, event->node);
	struct sim_event next = *event;

	if (sim->is_healed)
		return;
	if (server->node && server->paused_us <= sim->now_us) {
		if (try_now(sim, event)) {
			if (event->partition != ALL_PARTITIONS)
				return;
			next.partition = NO_PARTITION;
		}
		sim_turn_in(sim, event->node, 1);
	}
	plan_try(sim, next);
}

void sim_plan_removal(struct sim *sim, uint32_t at, uint32_t of, bool is_claiming)
{
	plan_try(sim, (struct sim_event){ .kind = EVENT_CLAIM,
					  .node = at,
					  .from = of,
					  .partition = is_claiming ? ALL_PARTITIONS : NO_PARTITION,
					  .number = TRIES_MAX });
}

/* This node alone is cut off, or stands still, and nothing else happens until others may take what it has. */
static void silence(struct sim *sim, uint32_t node)
{
	sim_mend(sim);
	if (sim_below(sim, 2)) {
		sim->wanted[0] = node;
		sim->wanted_count = 1;
		sim_act_isolate(sim);
		sim->wanted_count = 0;
	} else {
		sim_tell(sim, "node %u stands still for long", node);
		sim->servers[node].paused_us = sim->now_us + SLEEP_US;
	}
	sim->quiet_until_us = sim->now_us + QUIET_US;
	sim->cut_until_us = sim->quiet_until_us;
}

/* An operator tries until it is done, or he has enough. */
bool sim_act_claim(struct sim *sim)
{
	struct sim_event event = { .kind = EVENT_CLAIM,
				   .node = sim_any_node(sim),
				   .from = sim_any_node(sim),
				   .partition = ALL_PARTITIONS,
				   .number = sim_below(sim, TRIES_MAX) };

	if (sim_below(sim, 3) == 0)
		event.partition = sim_below(sim, sim->partition_count);
	else if (sim_below(sim, 4) == 0)
		event.partition = NO_PARTITION;
	if (event.node == event.from)
		return false;
	if (sim_below(sim, 2)) {
		silence(sim, event.from);
		event.number = TRIES_MAX;
	}
	sim_push(sim, event, 1, NULL, 0);
	return true;
}
