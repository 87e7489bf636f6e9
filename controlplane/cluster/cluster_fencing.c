/* SPDX-License-Identifier: BSD-3-Clause */
/* The fence on real members, and the partitions of an earlier life. */
#include "controlplane/cluster/cluster_state.h"

#include <string.h>

/* Members asked at once. */
#define FENCE_ASK_MAX 64u
/* Between two lines that say the same about waiting. */
#define WAITING_LOG_MS 30000u

static bool has_bit(const uint64_t *words, uint32_t index)
{
	return words[index / 64] >> (index % 64) & 1;
}

static void set_bit(uint64_t *words, uint32_t index)
{
	words[index / 64] |= UINT64_C(1) << (index % 64);
}

/* Everybody is asked for all that it knows. The dead too: whoever says that they are may be late or wrong, and they may be
 * the only ones who know what they own.
 */
static void ask_more(struct cluster *cluster)
{
	const struct cluster_exchange_purpose purpose = { CLUSTER_EXCHANGE_FENCE,
							  cluster->fence.round };
	struct cluster_fencing *fencing = &cluster->fencing;

	for (; fencing->next < membership_index_end(cluster_members(cluster)) &&
	       cluster->fence.outstanding < FENCE_ASK_MAX;
	     fencing->next++) {
		const struct member *member =
			membership_at(cluster_members(cluster), fencing->next);

		if (cluster_is_counted(member) && cluster_exchange(cluster, &member->node.control,
								   GOSSIP_SCOPE_ALL, purpose) == 0)
			fence_asked(&cluster->fence);
	}
}

/* Of the members as they are seen now. */
static struct fence_told count_told(const struct cluster *cluster)
{
	const struct cluster_fencing *fencing = &cluster->fencing;
	struct fence_told told = { 0 };

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!cluster_is_counted(member))
			continue;
		told.others++;
		if (has_bit(fencing->told, i))
			told.told++;
		else if (member_state(member) == MEMBER_ALIVE)
			told.owing++;
		told.whole += has_bit(fencing->whole, i);
	}
	if (cluster_backups_wanted(cluster) > 0)
		told.stopped = membership_stopped_count(cluster_members(cluster));
	return told;
}

/* A dead member that did not answer in this round; NULL = there is none. */
static const struct member *find_silent_dead(const struct cluster *cluster)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (cluster_is_counted(member) && member_state(member) == MEMBER_DEAD &&
		    !has_bit(cluster->fencing.told, i))
			return member;
	}
	return NULL;
}

static void log_waiting(struct cluster *cluster)
{
	const struct member *dead = find_silent_dead(cluster);
	struct cluster_fencing *fencing = &cluster->fencing;
	uint32_t waits_for = cluster->fence.waits_for;
	bool is_repeated = waits_for == fencing->waits_for_logged;

	if (waits_for == 0 || (is_repeated && cluster_now(cluster) < fencing->log_at_ms))
		return;
	fencing->waits_for_logged = waits_for;
	fencing->log_at_ms = cluster_now(cluster) + WAITING_LOG_MS;
	/* not at first: a member that is starting may have the only copy of its items */
	if (dead && is_repeated)
		log_warning(
			cluster->options.log, "cluster",
			"waits for the state of more members before it serves its partitions: "
			"start dead members again, or, if this one is off for good, give up the "
			"items that only it has with the command",
			"more=%u members=%u node=%s "
			"command=\"godwitctl cluster remove %s --is-off\"",
			waits_for, cluster_count_members(cluster), dead->node.name,
			dead->node.name);
	else
		log_warning(cluster->options.log, "cluster",
			    "waits for the state of more members before it serves its partitions: "
			    "start them again if they do not run",
			    "more=%u members=%u", waits_for, cluster_count_members(cluster));
}

/* Asks on, or ends the round. */
static void proceed(struct cluster *cluster)
{
	struct fence_told told;
	enum fence_step step;

	ask_more(cluster);
	if (cluster->fence.outstanding > 0)
		return;
	told = count_told(cluster);
	step = fence_conclude(&cluster->fence, cluster_now(cluster), &told);
	if (step != FENCE_DO_OPEN && told.owing == 0)
		log_waiting(cluster);
	cluster_follow_fence(cluster, step);
}

static void begin_round(struct cluster *cluster)
{
	struct cluster_fencing *fencing = &cluster->fencing;

	fencing->next = 1;
	memset(fencing->told, 0, sizeof(fencing->told));
	memset(fencing->whole, 0, sizeof(fencing->whole));
	proceed(cluster);
}

static void note_teller(struct cluster *cluster)
{
	struct cluster_fencing *fencing = &cluster->fencing;

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!member || member->node.id != fencing->teller)
			continue;
		set_bit(fencing->told, i);
		if (fencing->is_teller_whole)
			set_bit(fencing->whole, i);
	}
}

void cluster_fence_answered(struct cluster *cluster, uint32_t round, bool is_ok)
{
	if (!fence_answered(&cluster->fence, round))
		return;
	if (is_ok && cluster->fencing.teller != 0)
		note_teller(cluster);
	proceed(cluster);
}

/* The fence has opened. From now on this node votes, and the others count its answers in their majorities. */
static void tell_admitted(struct cluster *cluster)
{
	struct node self = *gossip_self(cluster->gossip);

	self.is_new = false;
	gossip_set_whole(cluster->gossip);
	cluster_step(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

void cluster_open_fence(struct cluster *cluster)
{
	fence_open(&cluster->fence);
	tell_admitted(cluster);
}

void cluster_follow_fence(struct cluster *cluster, enum fence_step step)
{
	switch (step) {
	case FENCE_NOTHING:
		return;
	case FENCE_DO_ASK:
		begin_round(cluster);
		return;
	case FENCE_DO_CLOSE:
		gossip_ask_for_votes(cluster->gossip);
		cluster->fencing.majority_ms =
			membership_majority_seen_ms(cluster_members(cluster), cluster_now(cluster));
		if (cluster->config.is_fencing)
			log_error(cluster->options.log, "cluster",
				  "this node cannot reach a majority of the members and stops "
				  "serving its partitions: repair the network, or start dead "
				  "members again; run godwitctl cluster check for details",
				  "after_ms=%u", cluster->config.fence_ms);
		break;
	case FENCE_DO_OPEN:
		cluster->fencing.waits_for_logged = 0;
		cluster_judge_absence(cluster);
		tell_admitted(cluster);
		log_info(cluster->options.log, "cluster",
			 "reached a majority of the members: serves its partitions", "nodes=%u",
			 membership_live_count(cluster_members(cluster)));
		break;
	}
	cluster->are_routes_old = true;
}

void cluster_renew_lease(const struct cluster *cluster)
{
	const struct cluster_host *host = &cluster->options.host;
	uint64_t now_ms = cluster_now(cluster);
	uint64_t until_ms = 0;

	if (!host->serve_until || !cluster_is_serving(cluster))
		return;
	if (cluster->config.has_bus && cluster->config.is_fencing)
		until_ms = fence_serves_until_ms(
			&cluster->fence,
			membership_majority_seen_ms(cluster_members(cluster), now_ms));
	host->serve_until(host->context, until_ms);
}

void cluster_tick_fence(struct cluster *cluster)
{
	uint64_t now_ms = cluster_now(cluster);

	cluster_follow_fence(
		cluster, fence_tick(&cluster->fence, now_ms,
				    membership_majority_seen_ms(cluster_members(cluster), now_ms),
				    membership_sees_majority(cluster_members(cluster), now_ms)));
	cluster_renew_lease(cluster);
}

/* ---- partitions of an earlier life ---- */

static void add_marks(const struct node *node, struct partition_set *marked)
{
	for (uint32_t w = 0; w < PARTITION_SET_WORD_COUNT; w++)
		marked->words[w] |=
			node->importing_partitions.words[w] | node->migrating_partitions.words[w];
}

void cluster_collect_moving(const struct cluster *cluster, struct partition_set *moving)
{
	partition_set_clear(moving);
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (member && (i == 0 || member_state(member) <= MEMBER_SUSPECT))
			add_marks(&member->node, moving);
	}
}

static bool is_marked_by(const struct member *member, uint32_t partition)
{
	return node_is_importing(&member->node, partition) ||
	       node_is_migrating(&member->node, partition);
}

/* Its record is that of the life that died: a later one's would have come in its place, without the mark. */
const struct member *cluster_find_bringer(const struct cluster *cluster, uint32_t partition)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (member && member_state(member) == MEMBER_DEAD &&
		    is_marked_by(member, partition))
			return member;
	}
	return cluster_find_absent_file(cluster, partition);
}

int cluster_take_empty(struct cluster *cluster, uint32_t partition)
{
	const struct member *owner =
		membership_find(cluster_members(cluster),
				partition_map_owner(gossip_map(cluster->gossip), partition));
	bool is_missed = !owner || !owner->node.health.settings.is_cache;
	int result;

	if (cluster_pass_to_kept(cluster, partition))
		return 0;
	result = cluster_take(cluster, partition, cluster_epoch_seen(cluster, partition));
	if (result != 0)
		return result;
	if (!partition_set_has(&cluster->forgiven, partition) && is_missed)
		cluster_note_loss(cluster, partition, LOSS_EMPTY, 0);
	partition_set_remove(&cluster->forgiven, partition);
	partition_set_add(&cluster->taken, partition);
	cluster_confirm(cluster, partition);
	return 0;
}

uint32_t cluster_claims_pending(const struct cluster *cluster)
{
	uint32_t count = partition_set_count(&cluster->taken);

	for (uint32_t p = 0; p < gossip_map(cluster->gossip)->partition_count; p++)
		count += cluster->copies.forced[p] != 0 &&
			 cluster_vacancy(cluster, p) == CLUSTER_VACANCY_FORCED;
	return count;
}

static bool is_mine(const struct cluster *cluster, uint32_t partition)
{
	return partition_map_owner(gossip_map(cluster->gossip), partition) ==
	       cluster->config.self.id;
}

void cluster_serve_taken(struct cluster *cluster, uint32_t partition)
{
	if (!partition_set_has(&cluster->taken, partition))
		return;
	partition_set_remove(&cluster->taken, partition);
	if (is_mine(cluster, partition))
		cluster_hold(cluster, partition, true);
}

bool cluster_is_lost_here(const struct cluster *cluster, uint32_t partition)
{
	return is_mine(cluster, partition) && !partition_set_has(&cluster->held, partition) &&
	       !partition_set_has(&cluster->taken, partition);
}

/* Whether a dead member may bring the partition; said once of each. */
static bool is_awaited(struct cluster *cluster, uint32_t partition)
{
	const struct member *bringer = cluster_find_bringer(cluster, partition);

	if (!bringer) {
		partition_set_remove(&cluster->awaited, partition);
		return false;
	}
	if (cluster_is_changing_places(cluster, partition))
		return true;
	if (!partition_set_has(&cluster->awaited, partition))
		log_warning(cluster->options.log, "cluster",
			    "this node lost the data of a partition when it ended, but a dead "
			    "member may still have it: start that member again, or give the data "
			    "up with godwitctl partition claim",
			    "partition=%u node=%s", partition, bringer->node.name);
	partition_set_add(&cluster->awaited, partition);
	return true;
}

/* Takes back, empty, what this node owned when it died: the data went with its memory, and only the
 * owner may raise the epoch.
 */
static void take_back(struct cluster *cluster)
{
	const struct partition_map *map = gossip_map(cluster->gossip);
	struct partition_set moving;
	uint32_t count = 0;

	cluster_collect_moving(cluster, &moving);
	for (uint32_t p = 0; p < map->partition_count; p++) {
		if (cluster_is_lost_here(cluster, p) &&
		    !partition_set_has(&cluster->restoring, p) && !partition_set_has(&moving, p) &&
		    !is_awaited(cluster, p) && !cluster_needs_vote(cluster, p) &&
		    cluster_take_empty(cluster, p) == 0)
			count += partition_set_has(&cluster->taken, p);
	}
	if (count > 0)
		log_warning(cluster->options.log, "cluster",
			    cluster->config.has_snapshots ? "serves partitions that it had before "
							    "it ended, but empty: its snapshot "
							    "is missing, or does not have them"
							  : "serves the partitions that it had "
							    "before it ended, but empty: their "
							    "data was in its memory only",
			    "partitions=%u", count);
}

void cluster_tick_take_back(struct cluster *cluster)
{
	const struct partition_map *map = gossip_map(cluster->gossip);

	if (!fence_is_open(&cluster->fence) || cluster->is_excluded ||
	    !cluster_sees_majority(cluster) || cluster_is_overlapped(cluster))
		return;
	for (uint32_t p = 0; p < map->partition_count; p++) {
		if (cluster_is_lost_here(cluster, p)) {
			take_back(cluster);
			return;
		}
	}
}
