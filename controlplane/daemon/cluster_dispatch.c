/* SPDX-License-Identifier: BSD-3-Clause */
/* Dispatches each event to cluster/, placement/, recovery/ and join/. No other file calls them in turn, so the order of all
 * their steps can be read here.
 */
#include "controlplane/daemon/cluster_dispatch.h"

#include <errno.h>
#include <rte_common.h>
#include <stdlib.h>

#include "controlplane/bus/bus_close.h"
#include "controlplane/bus/bus_greeting.h"
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/health/finding_weights.h"
#include "controlplane/health/work_watch.h"
#include "controlplane/join/contract.h"
#include "controlplane/join/old_state.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/table/table_node.h"
#include "controlplane/util/deadline.h"

/* One turn runs at most this many of gossip's timers, so that other events are not starved. */
#define TIMER_STEPS_MAX 64u
/* News bring the next tick forward. A tick and what follows it look at every partition, so such
 * ticks are a millisecond apart, and one more for so many partitions, and for so many members.
 */
#define PARTITIONS_PER_PAUSE_MS 256u
#define MEMBERS_PER_PAUSE_MS 8u

struct cluster_dispatch {
	uint64_t tick_at_ms;
	/* The last tick was at this time, and cluster_news_count() had this value before it. */
	uint64_t ticked_ms;
	uint64_t news_count;
	/* act() sets these if the state that gossip has just received asks for an answer, and cluster_take_state() returns them. */
	bool is_answer_wanted;
	struct gossip_extent answer;
};

static struct cluster_dispatch *dispatch_of(const struct cluster *cluster)
{
	return cluster_upper(cluster)->dispatch;
}

/* ---- the actions of gossip ---- */

static const char *name_of(const struct cluster *cluster, uint64_t id, char text[NODE_NAME_SIZE])
{
	return membership_name(cluster_members(cluster), id, text);
}

static void log_change(const struct cluster *cluster, const struct gossip_action *action)
{
	char name[NODE_NAME_SIZE];

	if (action->after == MEMBER_DEAD)
		log_warning(cluster_log(cluster), "cluster",
			    "a member is declared dead: start it again, or repair the network; run "
			    "godwitctl cluster check for details",
			    "node=%s", name_of(cluster, action->id, name));
	else
		log_info(cluster_log(cluster), "cluster", "a member changed",
			 "node=%s from=%s to=%s", name_of(cluster, action->id, name),
			 member_state_name(action->before), member_state_name(action->after));
}

static void log_restart(const struct cluster *cluster, const struct gossip_action *action)
{
	char name[NODE_NAME_SIZE];

	log_info(cluster_log(cluster), "cluster", "a member has restarted", "node=%s",
		 name_of(cluster, action->id, name));
}

static void exclude(struct cluster *cluster, const char *message)
{
	if (cluster_intent(cluster)->is_excluded)
		return;
	cluster_change_intent(cluster)->is_excluded = true;
	cluster_outdate_routes(cluster);
	log_error(cluster_log(cluster), "cluster", message);
	cluster_end_process(cluster, CLUSTER_END_EXCLUDED);
}

static void exclude_for_good(struct cluster *cluster)
{
	exclude(cluster, "this node was removed from the cluster by the operator, and stops");
	cluster_retire(cluster);
}

static void hear_notes(struct cluster *cluster, const struct gossip_action *action)
{
	const struct member *member = membership_find(cluster_members(cluster), action->id);

	if (!member_is_counted(member) || !cluster_uses_table(cluster))
		return;
	if (member_is_unreached(member))
		recovery_end_orders_against(cluster, action->id);
	cluster_tell_listener(cluster, action->id, action->notes);
}

static void act(struct cluster *cluster, const struct gossip_action *action)
{
	switch (action->kind) {
	case GOSSIP_SEND:
		cluster_send_datagram(cluster, action);
		return;
	case GOSSIP_PUSH_PULL:
		cluster_exchange(
			cluster, &action->to, action->scope,
			(struct cluster_exchange_purpose){ .kind = CLUSTER_EXCHANGE_GOSSIP });
		return;
	case GOSSIP_REPLY_STATE:
		dispatch_of(cluster)->is_answer_wanted = true;
		dispatch_of(cluster)->answer = (struct gossip_extent){ action->scope, action->id };
		return;
	case GOSSIP_JOINED:
		cluster_became_member(cluster);
		break;
	case GOSSIP_MEMBER_CHANGED:
		log_change(cluster, action);
		if (action->after >= MEMBER_DEAD)
			cluster_tell_instance_ended(cluster);
		/* A member that has stopped without giving up its vote may have been the leader. The election then begins at once. */
		if (action->after == MEMBER_LEFT && cluster_uses_table(cluster))
			table_node_hear_end(cluster_table_node(cluster), cluster_now(cluster),
					    action->id);
		break;
	case GOSSIP_ENDPOINTS_CHANGED:
		break;
	case GOSSIP_MEMBER_RESTARTED:
		log_restart(cluster, action);
		cluster_tell_instance_ended(cluster);
		break;
	case GOSSIP_MAP_CHANGED:
		break;
	case GOSSIP_SELF_REMOVED:
		if (action->is_ordered)
			exclude_for_good(cluster);
		else
			exclude(cluster, "this node was removed from the cluster and stops: start "
					 "it again to join as a new, empty node");
		return;
	case GOSSIP_ID_CONFLICT:
		exclude(cluster, "another running node has the same node.name, so this node stops: "
				 "start it again with another node.name");
		return;
	case GOSSIP_OTHER_CLUSTER:
		cluster_met_stranger(cluster, &action->to);
		return;
	case GOSSIP_LOAD_TOLD:
		placement_hear_load(cluster, action->id, action->load);
		return;
	case GOSSIP_TABLE_AHEAD:
	case GOSSIP_TABLE_PACKET:
	case GOSSIP_TABLE_STATE:
		table_driver_hear(cluster, action);
		return;
	case GOSSIP_NOTES_TOLD:
		hear_notes(cluster, action);
		return;
	}
	cluster_outdate_routes(cluster);
}

/* ---- turns ---- */

static void run_table(struct cluster *cluster)
{
	const struct table_turn turn = table_driver_run(cluster);

	if (cluster_uses_table(cluster) && cluster_has_lost_last_duty(cluster))
		dispatch_of(cluster)->tick_at_ms = 0; /* The tick ends the process. */
	if (!turn.has_changed && !turn.repeats)
		return;
	recovery_note_loss_of_era(cluster, cluster_table_of(cluster));
	recovery_follow_losses(cluster, turn.repeats);
	placement_follow_copies(cluster, turn.repeats);
	recovery_follow_table(cluster, turn.repeats);
	placement_follow_goals(cluster, turn.repeats);
	cluster_follow_orders(cluster, turn.repeats);
	if (turn.repeats)
		table_driver_tend(cluster);
	cluster_send_proposals(cluster);
}

static void run_timers(struct cluster *cluster)
{
	const struct gossip_event event = { .kind = GOSSIP_TIMER };

	for (uint32_t i = 0; i < TIMER_STEPS_MAX; i++) {
		if (gossip_deadline_ms(cluster_gossip(cluster)) > cluster_now(cluster))
			return;
		cluster_step(cluster, &event);
	}
}

static bool has_unseen_news(const struct cluster *cluster)
{
	return cluster_news_count(cluster) != dispatch_of(cluster)->news_count;
}

static uint64_t find_tick_ms(const struct cluster *cluster)
{
	const struct cluster_dispatch *dispatch = dispatch_of(cluster);
	const uint32_t pause_ms =
		1 + cluster_config_of(cluster)->partition_count / PARTITIONS_PER_PAUSE_MS +
		membership_live_count(cluster_members(cluster)) / MEMBERS_PER_PAUSE_MS;

	return has_unseen_news(cluster)
		       ? RTE_MIN(dispatch->tick_at_ms, dispatch->ticked_ms + pause_ms)
		       : dispatch->tick_at_ms;
}

static void tick(struct cluster *cluster)
{
	struct cluster_dispatch *dispatch = dispatch_of(cluster);

	dispatch->news_count = cluster_news_count(cluster);
	dispatch->ticked_ms = cluster_now(cluster);
	dispatch->tick_at_ms = deadline_next_beat_ms(dispatch->ticked_ms, CLUSTER_TICK_MS);
	cluster_clock_tick(cluster);
	if (cluster_config_of(cluster)->has_bus)
		cluster_tick_clients(cluster);
	if (cluster_is_in(cluster, CLUSTER_JOINING))
		cluster_tick_joining(cluster);
	else if (cluster_is_leaving(cluster) || cluster_intent(cluster)->is_stopping)
		cluster_tick_leaving(cluster);
	if (cluster_config_of(cluster)->has_bus && gossip_is_joined(cluster_gossip(cluster))) {
		cluster_tick_seeds(cluster);
		first_table_tick(cluster);
		old_release_tick(cluster);
		old_state_tick(cluster);
		recovery_tick_offers(cluster);
		recovery_tick_take_back(cluster);
		cluster_tick_orders(cluster);
		recovery_tick_ownerless(cluster);
		cluster_tick_lost(cluster);
	}
	cluster_answer_waiters(cluster);
	cluster_tick_fence(cluster);
	dispatch->tick_at_ms = RTE_MIN(dispatch->tick_at_ms, cluster_leaving_due_ms(cluster));
}

bool cluster_turn(struct cluster *cluster)
{
	bool follows_news = false;

	run_timers(cluster);
	run_table(cluster);
	if (cluster_now(cluster) >= find_tick_ms(cluster)) {
		follows_news = has_unseen_news(cluster);
		tick(cluster);
	}
	cluster_settle(cluster);
	return follows_news;
}

uint64_t cluster_due_ms(const struct cluster *cluster)
{
	uint64_t deadline_ms = gossip_deadline_ms(cluster_gossip(cluster));

	deadline_ms = RTE_MIN(deadline_ms, table_driver_due_ms(cluster));
	return RTE_MIN(deadline_ms, find_tick_ms(cluster));
}

/* ---- the bus and the disk ---- */

void cluster_take_datagram(struct cluster *cluster, const struct node_address *from,
			   const uint8_t *bytes, size_t size)
{
	if (gossip_is_joined(cluster_gossip(cluster)))
		cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_PACKET,
							     .from = *from,
							     .bytes = bytes,
							     .size = size });
	else
		cluster_hear_members(cluster, from);
}

bool cluster_take_state(struct cluster *cluster, const uint8_t *bytes, size_t size,
			struct gossip_extent *extent)
{
	dispatch_of(cluster)->is_answer_wanted = false;
	cluster_run(cluster,
		    &(struct gossip_event){ .kind = GOSSIP_STATE, .bytes = bytes, .size = size });
	if (retirement_is_found(cluster)) {
		exclude(cluster, "this host has left the cluster, or the operator has removed it, "
				 "so this node stops");
		cluster_retire(cluster);
	}
	first_table_follow_state(cluster);
	old_state_follow_state(cluster);
	*extent = dispatch_of(cluster)->answer;
	return dispatch_of(cluster)->is_answer_wanted;
}

/* Reacts to a node that has refused this node's connection. A member that was removed while it was cut off thinks that the
 * others are dead, and such a refusal is the only way for it to learn of its removal.
 */
static void heed_refusal(struct cluster *cluster, const struct node_address *to,
			 const struct bus_close *close)
{
	if (close->refusal == BUS_REFUSED_CLUSTER)
		cluster_met_stranger(cluster, to);
	else if (close->refusal == BUS_REFUSED_NAME && gossip_is_joined(cluster_gossip(cluster)))
		old_state_note_name_refused(cluster);
	else if (close->refusal == BUS_REFUSED_RETIRED && old_state_believes(cluster, &close->peer))
		exclude_for_good(cluster);
	else if (close->refusal == BUS_REFUSED_GONE && old_state_believes(cluster, &close->peer))
		exclude(cluster, "this node was removed from the cluster, or a newer process has "
				 "taken its node.name, so this process stops: if no other one "
				 "runs, start it again to join as a new, empty node");
}

void cluster_exchanged(struct cluster *cluster, const struct node_address *to,
		       const struct cluster_exchange_purpose *purpose,
		       const struct bus_close *close)
{
	if (close && close->kind == BUS_CLOSE_TOO_OLD && gossip_is_joined(cluster_gossip(cluster)))
		old_release_meet(cluster, close->peer.name,
				 (struct node_instance){ close->peer.id, close->peer.generation });
	if (!close && purpose->kind == CLUSTER_EXCHANGE_FIRST_TABLE)
		first_table_note_answer(cluster, purpose->round);
	if (!close && purpose->kind == CLUSTER_EXCHANGE_GOODBYE)
		cluster_note_goodbye_heard(cluster);
	cluster_note_seed_call(cluster, to, close);
	if (close && close->kind == BUS_CLOSE_REFUSED)
		heed_refusal(cluster, to, close);
	if (close && cluster_is_in(cluster, CLUSTER_JOINING))
		cluster_join_failed(cluster, to, purpose, close);
	cluster_settle(cluster);
}

void cluster_table_saved(struct cluster *cluster, enum cluster_save outcome)
{
	table_driver_note_save(cluster, outcome);
	run_table(cluster);
	cluster_settle(cluster);
}

void cluster_resume_saving(struct cluster *cluster)
{
	table_driver_note_new_file(cluster);
	run_table(cluster);
	cluster_settle(cluster);
}

/* ---- creation ---- */

static void destroy_upper(const struct cluster_upper *upper)
{
	placement_destroy(upper->placement);
	free(upper->recovery);
	free(upper->join);
	free(upper->work_watch);
	free(upper->finding_weights);
	free(upper->dispatch);
}

int cluster_create(struct cluster **cluster, const struct cluster_options *options)
{
	const struct cluster_upper upper = {
		.placement = placement_create(),
		.recovery = recovery_create(),
		.join = join_create(),
		.work_watch = work_watch_create(),
		.finding_weights = finding_weights_create(),
		.dispatch = calloc(1, sizeof(struct cluster_dispatch)),
		.act = act,
		.run_table = run_table,
	};
	struct cluster *new = NULL;
	int result;

	if (upper.placement && upper.recovery && upper.join && upper.work_watch &&
	    upper.finding_weights && upper.dispatch)
		new = cluster_view_create(options, &upper);
	if (!new) {
		destroy_upper(&upper);
		return -ENOMEM;
	}
	upper.dispatch->tick_at_ms = cluster_now(new) + CLUSTER_TICK_MS;
	result = cluster_start_gossip(new, old_state_guard(new));
	if (result == 0)
		result = cluster_publish_nothing(new);
	if (result != 0) {
		cluster_destroy(new);
		return result;
	}
	cluster_clock_init(new);
	*cluster = new;
	return 0;
}

void cluster_destroy(struct cluster *cluster)
{
	if (!cluster)
		return;
	cluster_abandon_orders(cluster);
	table_driver_destroy(cluster);
	destroy_upper(cluster_upper(cluster));
	cluster_view_destroy(cluster);
}
