/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides whether a node may leave, and when a leaving or stopping node ends. migration/ moves its
 * partitions meanwhile. Both announce LEAVING.
 */
#include "controlplane/join/leaving.h"

#include <errno.h>
#include <rte_common.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/cluster/resize.h"
#include "controlplane/join/join_state.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/table_node.h"
#include "storage/index/room.h"

/* Members accept no requests from a node that has left, so its clients must go elsewhere first. For
 * FOLLOW_MS after the hand-over, clients learn the new owners from the answers. For TURN_AWAY_MS
 * more, the node turns the remaining clients away, so that they look for another node. Both steps
 * end as soon as the clients have gone.
 */
#define FOLLOW_MS 200u
#define TURN_AWAY_MS 300u
/* This replaces FOLLOW_MS at a node that has Redis' cluster clients. Their redirections
 * may take RESP_REDIRECT_AFTER_MS to begin, and redis-py reads the map again only after ten of them.
 */
#define FOLLOW_REDIRECTIONS_MS 5000u
/* Clients have gone when all have been silent for FOLLOW_MS, and for as long as the slowest cluster
 * client needs for this many requests.
 */
#define SILENT_REQUESTS 10u
/* A member that stopped at most so long before this node may belong to the same shutdown. */
#define SAME_SHUTDOWN_MS 10000u
/* A cache waits so long for such a member, in case it only restarts. */
#define RESTART_MS 3000u
/* A node that has left ends when a member has confirmed that news or gossip has spread it, and its
 * file of votes has it. It waits for so long at most.
 */
#define GOODBYE_MS 3000u
/* A stopping node that cannot hand anything more over waits at most this long to give up its vote.
 */
#define VOTE_MS 2000u
/* Gossip needs so long to tell the others that this node stops. */
#define TELL_MS 200u
/* The progress of a hand-over is logged at this interval. */
#define REPORT_MS 5000u

static void announce_state(struct cluster *cluster, enum node_state state, bool is_returning)
{
	struct node self = *cluster_self(cluster);

	self.state = state;
	self.is_returning = is_returning;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

static uint32_t owned_count(const struct cluster *cluster)
{
	return cluster_table_count_owned(cluster_owners(cluster), cluster_self_id(cluster));
}

static bool is_drained(const struct cluster *cluster)
{
	const struct node *self = cluster_self(cluster);

	return owned_count(cluster) == 0 && partition_set_is_empty(&self->migrating_partitions) &&
	       partition_set_is_empty(&self->importing_partitions) &&
	       !recovery_is_under_way(cluster) && !recovery_awaits_old_copy(cluster);
}

/* ---- ending after the hand-over ---- */

/* Whether the member can take partitions now. */
static bool is_taker(const struct cluster *cluster __rte_unused, const struct member *member)
{
	return member_stays(member);
}

/* Whether the member can take partitions now or later. A member that counts as dead may only be paused or cut off.
 *
 * A member that has stopped since this node was told to stop belongs to a cluster that is shut down. A node with a snapshot does not wait for
 * members that the cluster missed before, because it loses nothing, and every shutdown would otherwise take the whole time.
 */
static bool may_become_taker(const struct cluster *cluster, const struct member *member)
{
	const struct cluster_leaving *leaving = &join_of(cluster)->leaving;
	bool was_away = member->since_ms < leaving->told_ms;

	if (member_is_present(member))
		return is_taker(cluster, member);
	if (member_is_unreached(member))
		return !(cluster_config_of(cluster)->has_snapshots && was_away &&
			 leaving->saw_majority);
	if (cluster_config_is_cache(cluster_config_of(cluster)) &&
	    member->since_ms + SAME_SHUTDOWN_MS >= leaving->told_ms &&
	    cluster_now(cluster) >= leaving->told_ms + RESTART_MS)
		return false;
	return member_may_serve_again(member) && was_away &&
	       !cluster_config_of(cluster)->has_snapshots;
}

/* Returns another member with a weight that passes the test, or NULL. */
static const struct member *find_member(const struct cluster *cluster,
					bool (*test)(const struct cluster *cluster,
						     const struct member *member))
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (member && member->node.weight > 0 && test(cluster, member))
			return member;
	}
	return NULL;
}

/* A node that cannot hand over does not know whether the other copies still exist. So each of its copies may be the last one. */
static bool may_have_last_copies(const struct cluster *cluster)
{
	return (join_of(cluster)->leaving.has_items || cluster_self(cluster)->load.items > 0) &&
	       (cluster_intent(cluster)->is_keeping ||
		!partition_set_is_empty(cluster_held(cluster)));
}

/* Redirections take at most half of the time that a stop has left. */
static uint64_t follow_ms_of(const struct cluster *cluster)
{
	const struct cluster_leaving *leaving = &join_of(cluster)->leaving;
	uint64_t ms = FOLLOW_REDIRECTIONS_MS;

	if (leaving->clients.gap_ms == 0)
		return FOLLOW_MS;
	if (cluster_intent(cluster)->is_stopping && leaving->stop_at_ms > leaving->drained_ms)
		ms = RTE_MIN(ms, (leaving->stop_at_ms - leaving->drained_ms) / 2);
	return ms;
}

void cluster_tick_clients(struct cluster *cluster)
{
	struct cluster_leaving *leaving = &join_of(cluster)->leaving;
	struct client_activity now;

	if (!cluster_is_leaving(cluster))
		return;
	now = cluster_read_clients(cluster);
	/* After the hand-over, a client that has followed would look like a slow one. */
	if (owned_count(cluster) > 0 || leaving->clients.gap_ms == 0)
		leaving->clients.gap_ms = RTE_MAX(leaving->clients.gap_ms, now.gap_ms);
	if (leaving->quiet_at_ms == 0 || now.request_count != leaving->clients.request_count)
		leaving->quiet_at_ms =
			cluster_now(cluster) +
			RTE_MAX(SILENT_REQUESTS * leaving->clients.gap_ms, FOLLOW_MS);
	leaving->clients.request_count = now.request_count;
}

uint64_t cluster_leaving_due_ms(const struct cluster *cluster)
{
	const uint64_t quiet_at_ms = join_of(cluster)->leaving.quiet_at_ms;

	return quiet_at_ms > cluster_now(cluster) ? quiet_at_ms : UINT64_MAX;
}

/* Sends the clients away in the two steps that FOLLOW_MS describes. Returns true when they have gone
 * or have had the time to go, or if there is no member to go to.
 */
static bool have_clients_gone(struct cluster *cluster)
{
	struct cluster_leaving *leaving = &join_of(cluster)->leaving;
	uint64_t now_ms = cluster_now(cluster);
	const bool is_quiet = now_ms >= leaving->quiet_at_ms;
	uint64_t follow_ms;

	if (leaving->drained_ms == 0)
		leaving->drained_ms = now_ms;
	follow_ms = is_quiet ? 0 : follow_ms_of(cluster);
	if (!cluster_intent(cluster)->turns_away && now_ms - leaving->drained_ms >= follow_ms) {
		cluster_change_intent(cluster)->turns_away = true;
		cluster_outdate_routes(cluster);
	}
	return is_quiet || now_ms - leaving->drained_ms >= follow_ms + TURN_AWAY_MS ||
	       !find_member(cluster, is_taker);
}

/* Decides whether a node that is about to end gives up its vote.
 *
 * A node votes during its whole hand-over, so the cluster survives the crash of another node
 * meanwhile. At the end, a node that will return with its file of votes stays a voter, as it would
 * after a crash. It resigns only if the other voters would have no majority without it. Every other
 * node resigns, because its vote ends with its process.
 *
 * For example, a, b and c have disks. c stops, and stays a voter. If b then dies, a and c are a
 * majority as soon as c is back. If b is stopped instead, it resigns, the leader drops both c and
 * b, and a serves alone.
 *
 * Thread safety: none; the control thread calls these.
 */

/* Returns the row of a living member that neither stops nor leaves, and is allowed to vote. Returns NULL for any other node. */
static const struct table_member *find_willing(const struct cluster *cluster,
					       const struct member *member)
{
	const struct table_member *row;

	if (!member_stays(member) || (member->node.health.troubles & NODE_TROUBLE_STOPPING))
		return NULL;
	row = cluster_table_find(cluster_table_of(cluster), member->node.id);
	return row && row->may_vote ? row : NULL;
}

/* Whether another living member stays, and is allowed to vote. With 'is_now' it must also be able
 * to take a vote at present.
 */
static bool cluster_may_another_vote(const struct cluster *cluster, bool is_now)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct table_member *row =
			find_willing(cluster, membership_at(cluster_members(cluster), i));

		if (row && (!is_now || instance_may_serve(cluster, &row->instance)))
			return true;
	}
	return false;
}

static bool does_majority_stay(const struct cluster *cluster)
{
	const struct raft_voters *voters = &cluster_raft(cluster)->saved.base.voters;
	uint32_t count = 0;

	for (uint32_t i = 0; i < voters->count; i++) {
		const struct table_member *row = find_willing(
			cluster, membership_find(cluster_members(cluster), voters->ids[i].node));

		count += row && instance_may_serve(cluster, &row->instance) &&
			 row->storage_id == voters->ids[i].storage_id;
	}
	return 2 * count > voters->count;
}

static bool returns_as_voter(const struct cluster *cluster)
{
	const struct node *self = cluster_self(cluster);

	return (self->state == NODE_ACTIVE || self->is_returning) && cluster_saves_votes(cluster) &&
	       raft_is_voter(cluster_raft(cluster));
}

/* Resigns this node's vote if that is necessary. It is called once the node hands nothing more
 * over. Returns true if the node may end now; otherwise the caller asks again later.
 *
 * When all nodes stop together they keep their votes, so that any majority of them can begin again.
 */
static bool cluster_settle_vote(struct cluster *cluster)
{
	struct cluster_leaving *leaving = &join_of(cluster)->leaving;

	if (!cluster_uses_table(cluster) || !cluster_may_another_vote(cluster, true))
		return true;
	if (cluster_intent(cluster)->gives_up_vote)
		return !table_node_is_needed(cluster_table_node(cluster));
	if (returns_as_voter(cluster) && does_majority_stay(cluster))
		return cluster_now(cluster) - leaving->told_ms >= CLUSTER_STOP_NEWS_MS;
	cluster_change_intent(cluster)->gives_up_vote = true;
	cluster_hurry_table(cluster);
	return !table_node_is_needed(cluster_table_node(cluster));
}

/* A node that leaves for good has no hurry. If it left while it is cut off, the others would count it as dead, and might miss its vote. */
static bool would_be_missed(const struct cluster *cluster)
{
	if (cluster_intent(cluster)->is_stopping)
		return false;
	return !cluster_sees_majority(cluster) || !cluster_may_another_vote(cluster, true);
}

static bool awaits_saves(const struct cluster *cluster)
{
	return !recovery_stops_without_saves(cluster, cluster_self(cluster)) &&
	       recovery_find_unsaved(cluster) != NULL;
}

/* Tells every member that this node has left. Datagrams may be lost, so one member also gets the
 * news over a connection, and passes it on.
 */
static void begin_goodbye(struct cluster *cluster)
{
	const struct member *taker = find_member(cluster, is_taker);

	join_of(cluster)->leaving.goodbye_until_ms = cluster_now(cluster) + GOODBYE_MS;
	announce_state(cluster, NODE_LEFT, cluster_self(cluster)->is_returning);
	cluster_say_goodbye(cluster);
	if (taker)
		cluster_exchange(
			cluster, &taker->node.control, GOSSIP_SCOPE_ALL,
			(struct cluster_exchange_purpose){ .kind = CLUSTER_EXCHANGE_GOODBYE });
	cluster_hurry_table(cluster);
}

void cluster_note_goodbye_heard(struct cluster *cluster)
{
	join_of(cluster)->leaving.is_goodbye_heard = true;
	cluster_note_news(cluster);
}

bool cluster_is_goodbye_heard(const struct cluster *cluster)
{
	return join_of(cluster)->leaving.is_goodbye_heard;
}

static void try_to_leave(struct cluster *cluster)
{
	bool is_vote_settled, may_end;

	if (!is_drained(cluster) || cluster_intent(cluster)->is_keeping || awaits_saves(cluster)) {
		join_of(cluster)->leaving.drained_ms = 0;
		return;
	}
	if (would_be_missed(cluster))
		return;
	is_vote_settled = cluster_settle_vote(cluster);
	may_end = have_clients_gone(cluster) && is_vote_settled;
	/* The leave cannot be cancelled any more, and nobody needs this node. The host is retired
	 * before the table drops the order, so after a crash at any moment one of the two holds.
	 */
	if (!cluster_self(cluster)->is_returning && !cluster_intent(cluster)->is_retired &&
	    (may_end || (is_vote_settled && cluster_intent(cluster)->turns_away))) {
		cluster_retire(cluster);
		cluster_hurry_table(cluster);
	}
	if (!may_end)
		return;
	/* The table must know that the order is carried out, or the node would leave again at its next start. */
	if (!cluster_intent(cluster)->is_stopping && cluster_is_leave_ordered(cluster))
		return;
	cluster_move(cluster, CLUSTER_LEFT);
	log_info(cluster_log(cluster), "cluster", "left the cluster", "name=%s",
		 cluster_config_of(cluster)->name);
	begin_goodbye(cluster);
}

static void wait_for_goodbye(struct cluster *cluster)
{
	const struct cluster_leaving *leaving = &join_of(cluster)->leaving;
	const bool is_told =
		leaving->is_goodbye_heard || gossip_pending(cluster_gossip(cluster)) == 0;

	if ((is_told && !cluster_has_unsaved_members(cluster) &&
	     cluster_now(cluster) >= leaving->watcher_due_ms) ||
	    cluster_now(cluster) >= leaving->goodbye_until_ms)
		cluster_end_process(cluster, CLUSTER_END_LEFT);
}

/* ---- a process that is told to stop ---- */

static bool is_present(const struct cluster *, const struct member *member)
{
	return member_is_present(member);
}

/* Says why this node cannot hand over at present. Returns NULL if it can. */
static const char *find_obstacle(const struct cluster *cluster)
{
	if (!cluster_has_lease(cluster))
		return "this node sees no majority of the voters";
	if (owned_count(cluster) > 0 && !find_member(cluster, is_taker))
		return "no other member can take them";
	if (cluster_intent(cluster)->is_keeping && !find_member(cluster, is_present))
		return "no other member can take them";
	return NULL;
}

bool cluster_is_stop_blocked(const struct cluster *cluster)
{
	return cluster_intent(cluster)->is_stopping &&
	       join_of(cluster)->leaving.vote_until_ms == 0 &&
	       cluster_is_in(cluster, CLUSTER_LEAVING) &&
	       (find_obstacle(cluster) || !cluster_sees_majority(cluster));
}

/* Returns why this stopping node ends without handing the rest over, or NULL if it keeps trying. An
 * obstacle may pass, so a node that may have the last copy of items waits while any member might
 * still take them.
 */
static const char *find_reason_to_end(const struct cluster *cluster)
{
	if (cluster_now(cluster) >= join_of(cluster)->leaving.stop_at_ms)
		return "the time that cluster.handover_ms gives is over";
	if (recovery_awaits_old_copy(cluster))
		return NULL;
	if (join_of(cluster)->leaving.is_vain)
		return "the hand-over makes no progress";
	if (may_have_last_copies(cluster) && find_member(cluster, may_become_taker))
		return NULL;
	return find_obstacle(cluster);
}

static uint32_t find_seconds_left(const struct cluster *cluster)
{
	const uint64_t stop_at_ms = join_of(cluster)->leaving.stop_at_ms;

	return (uint32_t)((stop_at_ms - RTE_MIN(stop_at_ms, cluster_now(cluster))) / 1000);
}

/* Logs a warning together with what this node has not handed over yet. */
static void warn_of_stop(const struct cluster *cluster, const char *message)
{
	log_warning(cluster_log(cluster), "cluster", message,
		    "left=%u seconds_left=%u is_replicating=%s", owned_count(cluster),
		    find_seconds_left(cluster), cluster_intent(cluster)->is_keeping ? "yes" : "no");
}

static void report(struct cluster *cluster)
{
	struct cluster_leaving *leaving = &join_of(cluster)->leaving;
	uint64_t now_ms = cluster_now(cluster);
	uint32_t seconds_left = find_seconds_left(cluster);
	const char *obstacle = find_obstacle(cluster);

	if (now_ms < leaving->report_at_ms)
		return;
	leaving->report_at_ms = now_ms + REPORT_MS;
	if (obstacle)
		log_warning(cluster_log(cluster), "cluster",
			    "waits for other members before it stops, because it may have the last "
			    "copy of items: start them, or repair the network",
			    "left=%u seconds_left=%u reason=\"%s\"", owned_count(cluster),
			    seconds_left, obstacle);
	else if (owned_count(cluster) == 0 && cluster_intent(cluster)->is_keeping)
		log_info(cluster_log(cluster), "cluster",
			 "keeps its replicas until other members have made new ones",
			 "seconds_left=%u", seconds_left);
	else
		log_info(cluster_log(cluster), "cluster",
			 "hands its partitions over before it stops", "left=%u seconds_left=%u",
			 owned_count(cluster), seconds_left);
	/* At its first report, the node has not heard yet whether the whole cluster is stopping, which needs no room. */
	if (!obstacle && now_ms - leaving->told_ms >= REPORT_MS &&
	    placement_awaited(cluster) != cluster_self_id(cluster) &&
	    placement_find_lack_without(cluster, cluster_self_id(cluster)).node)
		warn_of_stop(cluster,
			     "the other members have no room for this node's copies, so it "
			     "may stop without handing them over: add a node or delete items");
}

static bool is_leaving_too(const struct cluster *cluster __rte_unused, const struct member *member)
{
	return member_is_leaving(member);
}

/* Whether this node must run a little longer, so that other stopping members hear that it stops
 * too.
 *
 * Suppose that a and b are stopped together. b hears that a is leaving, finds no taker, and could
 * end at once. But b is silent while it saves. So a would wait for b as its taker, and then take
 * b's partitions over as those of a dead node.
 */
static bool must_tell_others(const struct cluster *cluster)
{
	return cluster_now(cluster) < join_of(cluster)->leaving.goodbye_until_ms &&
	       find_member(cluster, is_leaving_too);
}

/* Takes the next step of a stop. It announces that the node is leaving, and ends the process if the
 * remaining partitions cannot be handed over in time.
 */
static void go_on_stopping(struct cluster *cluster)
{
	struct cluster_leaving *leaving = &join_of(cluster)->leaving;
	const bool was_vain = leaving->is_vain;
	const char *obstacle;

	leaving->is_vain = stop_progress_is_vain(&leaving->progress, cluster);
	if (leaving->is_vain && !was_vain)
		warn_of_stop(
			cluster,
			leaving->progress.has_last_copies
				? "the other members have no room for more, so this node keeps "
				  "the rest in its snapshot"
				: "the hand-over makes no progress, so this node leaves its "
				  "partitions to their replicas");
	obstacle = find_reason_to_end(cluster);
	if (cluster_now(cluster) >= leaving->stop_at_ms && leaving->vote_until_ms == 0 &&
	    cluster_is_in(cluster, CLUSTER_LEAVING))
		warn_of_stop(cluster,
			     "stops before the hand-over is complete, because the time that "
			     "cluster.handover_ms gives is over");
	if (!obstacle)
		leaving->vote_until_ms = 0;
	else if (leaving->vote_until_ms == 0)
		leaving->vote_until_ms = cluster_now(cluster) + VOTE_MS;
	if (obstacle && cluster_now(cluster) < leaving->vote_until_ms &&
	    cluster_sees_majority(cluster) &&
	    (!cluster_settle_vote(cluster) ||
	     (cluster_config_of(cluster)->has_snapshots && join_of(cluster)->is_claiming)))
		return;
	if (cluster_is_in(cluster, CLUSTER_MEMBER)) {
		cluster_move(cluster, CLUSTER_LEAVING);
		announce_state(cluster, NODE_LEAVING, true);
		leaving->goodbye_until_ms = cluster_now(cluster) + TELL_MS;
	}
	leaving->obstacle = obstacle;
	if (!obstacle)
		report(cluster);
	else if (!must_tell_others(cluster))
		cluster_end_process(cluster, CLUSTER_END_LEFT);
}

void cluster_stop(struct cluster *cluster, uint32_t within_ms, bool has_items)
{
	struct cluster_leaving *leaving = &join_of(cluster)->leaving;
	const struct node_health health = cluster_self(cluster)->health;

	/* A node that has left ends in a moment anyway. */
	if (cluster_is_in(cluster, CLUSTER_LEFT))
		return;
	if (!cluster_config_of(cluster)->has_bus || cluster_phase(cluster) < CLUSTER_MEMBER) {
		cluster_end_process(cluster, CLUSTER_END_LEFT);
		return;
	}
	cluster_change_intent(cluster)->is_stopping = true;
	cluster_change_intent(cluster)->lacks_room =
		placement_find_lack_without(cluster, cluster_self_id(cluster)).node != NULL;
	leaving->has_items = has_items;
	leaving->saw_majority = cluster_sees_majority(cluster);
	leaving->told_ms = cluster_now(cluster);
	leaving->stop_at_ms = leaving->told_ms + within_ms;
	recovery_announce_health(cluster, &health); /* This tells the others that the node stops. */
	go_on_stopping(cluster);
}

const char *cluster_stop_obstacle(const struct cluster *cluster)
{
	return join_of(cluster)->leaving.obstacle;
}

void cluster_note_batches(struct cluster *cluster, uint64_t count)
{
	join_of(cluster)->leaving.progress.batch_count = count;
}

bool cluster_has_left_items_to_others(const struct cluster *cluster)
{
	const struct cluster_leaving *leaving = &join_of(cluster)->leaving;

	for (uint32_t p = 0; p < cluster_config_of(cluster)->partition_count; p++) {
		if (recovery_has_last_old_copy(cluster, p))
			return false;
	}
	return cluster_is_in(cluster, CLUSTER_LEFT) ||
	       (leaving->is_vain && !leaving->progress.has_last_copies);
}

bool cluster_is_handing_over(const struct cluster *cluster)
{
	return cluster_is_in(cluster, CLUSTER_LEAVING) && join_of(cluster)->leaving.drained_ms == 0;
}

bool cluster_is_about_to_end(const struct cluster *cluster)
{
	return cluster_intent(cluster)->is_stopping && join_of(cluster)->leaving.vote_until_ms != 0;
}

void cluster_set_claiming(struct cluster *cluster, bool is_claiming)
{
	join_of(cluster)->is_claiming = is_claiming;
}

bool cluster_has_lost_last_duty(const struct cluster *cluster)
{
	return join_of(cluster)->leaving.vote_until_ms != 0 && !cluster_is_ending(cluster) &&
	       !join_of(cluster)->is_claiming && !table_node_is_needed(cluster_table_node(cluster));
}

bool cluster_is_goodbye_urgent(const struct cluster *cluster)
{
	return cluster_intent(cluster)->is_stopping && find_member(cluster, is_taker);
}

void cluster_say_goodbye(struct cluster *cluster)
{
	if (cluster_config_of(cluster)->has_bus && gossip_is_joined(cluster_gossip(cluster)) &&
	    !cluster_intent(cluster)->is_excluded)
		cluster_step(cluster, &(struct gossip_event){ .kind = GOSSIP_GOODBYE });
}

void cluster_tick_leaving(struct cluster *cluster)
{
	if (cluster_is_in(cluster, CLUSTER_LEAVING))
		try_to_leave(cluster);
	else if (cluster_is_in(cluster, CLUSTER_LEFT))
		wait_for_goodbye(cluster);
	if (!cluster_is_in(cluster, CLUSTER_LEFT) && cluster_intent(cluster)->is_stopping)
		go_on_stopping(cluster);
}

/* ---- the operator's order to leave or to stay ---- */

/* Whether the members that stay can take this node's copies, and go on taking writes. */
static int need_takers(const struct cluster *cluster, char *error)
{
	const struct node *self = cluster_self(cluster);
	uint32_t takers = cluster_count_running_takers(cluster, self->id);
	struct placement_lack lack;

	if (owned_count(cluster) > 0 && takers == 0)
		return refuse(error, -EPERM,
			      "no other living member has a cluster.weight above 0, so nobody can "
			      "take this node's partitions: add a node that has");
	if (self->weight > 0 && takers > 0 && takers < cluster_config_of(cluster)->copies_min)
		return refuse(
			error, -EPERM,
			"without this node only %u members could keep copies, and "
			"cluster.copies_min is %u, so no write would be taken: add a node first",
			takers, cluster_config_of(cluster)->copies_min);
	lack = placement_find_lack_without(cluster, self->id);
	if (lack.is_unknown)
		return refuse(error, -EAGAIN, PLACEMENT_TEXT_UNKNOWN);
	if (lack.node)
		return refuse(error, -ENOSPC,
			      "the other members have no room for this node's items: %s would lack "
			      "%s (%s). Add a node or delete items first%s",
			      lack.node->name, room_limit_lack(lack.limit),
			      room_limit_option(lack.limit),
			      cluster_backups_wanted(cluster) > 0 ? ", or keep fewer copies" : "");
	return 0;
}

static int may_leave(const struct cluster *cluster, char *error)
{
	int result;

	if (membership_live_count(cluster_members(cluster)) < 2)
		return refuse(
			error, -EPERM,
			"this node is the only living member, so nobody can take its partitions: "
			"add a node first, or stop this one, which loses its data");
	result = resize_check(cluster_members(cluster), cluster_owners(cluster), 0,
			      placement_yielding(cluster), error, CLUSTER_ERROR_SIZE);
	if (result == 0)
		result = cluster_need_majority(cluster, error);
	if (result == 0)
		result = need_takers(cluster, error);
	if (result == 0 && !cluster_may_another_vote(cluster, false))
		return refuse(error, -EPERM,
			      "no other living member may vote, so the cluster would stop: add a "
			      "node without cluster.votes: off first");
	return result;
}

static int start_leaving(struct cluster *cluster, char *error)
{
	int result = may_leave(cluster, error);

	if (result != 0)
		return result;
	join_of(cluster)->leaving = (struct cluster_leaving){ 0 };
	cluster_move(cluster, CLUSTER_LEAVING);
	log_info(cluster_log(cluster), "cluster", "leaves");
	announce_state(cluster, NODE_LEAVING, false);
	return 0;
}

static int stay(struct cluster *cluster, char *error)
{
	if (cluster_intent(cluster)->is_stopping)
		return refuse(error, -EPERM,
			      "this node is stopping, and that cannot be cancelled: start it again "
			      "when it has ended");
	if (cluster_intent(cluster)->turns_away || cluster_intent(cluster)->is_retired)
		return refuse(error, -EPERM,
			      "too late: this node has given everything away and sends its clients "
			      "to other nodes; when it has ended, its log says how to let it in "
			      "again");
	cluster_change_intent(cluster)->gives_up_vote = false;
	cluster_move(cluster, CLUSTER_MEMBER);
	log_info(cluster_log(cluster), "cluster", "stays in the cluster: leaving was cancelled");
	announce_state(cluster, NODE_ACTIVE, false);
	return 0;
}

int cluster_leave(struct cluster *cluster, bool is_leaving, char *error)
{
	if (!cluster_config_of(cluster)->has_bus)
		return refuse(error, -ENOTSUP, CLUSTER_TEXT_NO_BUS);
	if (!cluster_is_in(cluster, CLUSTER_MEMBER) && !cluster_is_in(cluster, CLUSTER_LEAVING))
		return refuse(error, -ENOENT, "this node is in no cluster");
	/* A stopping member only waits to give up its vote, so stay() refuses either order. */
	if (cluster_is_in(cluster, CLUSTER_MEMBER) && cluster_intent(cluster)->is_stopping)
		return stay(cluster, error);
	if (cluster_is_in(cluster, CLUSTER_MEMBER))
		return is_leaving ? start_leaving(cluster, error) : 0;
	if (!is_leaving)
		return stay(cluster, error);
	/* The node is already handing over. If that was for a stop, it now leaves for good. */
	announce_state(cluster, NODE_LEAVING, false);
	return 0;
}
