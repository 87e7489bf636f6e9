/* SPDX-License-Identifier: BSD-3-Clause */
/* Entries of the map that must not get lost: this node's state is handed to members until they make a majority with it. */
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/legacy/gossip_votes.h"
#include <errno.h>

/* Members asked at once. */
#define SPREAD_ASK_MAX 64u
/* From the beginning of a round that fails until the next. */
#define SPREAD_RETRY_MS 500u

/* The votes of a node that leaves for good must stay with a majority of the others. One that only stops is still counted afterwards. */
static bool is_known(const struct cluster *cluster)
{
	uint32_t members = cluster_count_members(cluster);

	if (cluster_is_in(cluster, CLUSTER_LEAVING) && !cluster->leaving.is_stopping &&
	    cluster->leaving.is_map_handed_over && cluster_backups_wanted(cluster) > 0 &&
	    members > 1)
		return 2 * cluster->legacy.spread.taken > members - 1;
	return 2 * (cluster->legacy.spread.taken + 1) > members;
}

static void ask_more(struct cluster *cluster)
{
	struct cluster_spread *spread = &cluster->legacy.spread;
	const struct cluster_exchange_purpose purpose = { CLUSTER_EXCHANGE_SPREAD, spread->round };

	for (; spread->next < membership_index_end(cluster_members(cluster)) &&
	       spread->outstanding < SPREAD_ASK_MAX;
	     spread->next++) {
		const struct member *member = membership_at(cluster_members(cluster), spread->next);

		if (!member || member_state(member) > MEMBER_SUSPECT)
			continue;
		if (cluster_exchange(cluster, &member->node.control, GOSSIP_SCOPE_ALL, purpose) ==
		    0)
			spread->outstanding++;
	}
}

/* A majority has all that the round told. */
static void confirm_all(struct cluster *cluster)
{
	const struct partition_set told = cluster->legacy.spread.in_round;

	for (uint32_t p = partition_set_next(&told, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(&told, p + 1)) {
		if (!partition_set_has(&cluster->legacy.spread.in_round, p))
			continue; /* entered anew by what one of the others brought about */
		partition_set_remove(&cluster->legacy.spread.wanted, p);
		cluster_serve_taken(cluster, p);
	}
}

/* Goes on, or ends the round: those who are asked yet need not be waited for when there is a majority. */
static void proceed(struct cluster *cluster)
{
	struct cluster_spread *spread = &cluster->legacy.spread;

	if (!is_known(cluster)) {
		ask_more(cluster);
		if (spread->outstanding > 0)
			return;
	}
	spread->is_under_way = false;
	if (!is_known(cluster))
		return;
	spread->retry_at_ms = 0;
	confirm_all(cluster);
}

void legacy_spread_answered(struct cluster *cluster, uint32_t round, bool is_ok)
{
	struct cluster_spread *spread = &cluster->legacy.spread;

	if (!spread->is_under_way || round != spread->round)
		return;
	spread->outstanding--;
	spread->taken += is_ok;
	proceed(cluster);
}

void legacy_spread_forgotten(struct cluster *cluster)
{
	cluster->legacy.spread.is_under_way = false;
}

void legacy_tick_spread(struct cluster *cluster)
{
	struct cluster_spread *spread = &cluster->legacy.spread;
	uint64_t now_ms = cluster_now(cluster);

	if (partition_set_is_empty(&spread->wanted) || spread->is_under_way ||
	    now_ms < spread->retry_at_ms)
		return;
	spread->retry_at_ms = now_ms + SPREAD_RETRY_MS;
	spread->in_round = spread->wanted;
	spread->is_under_way = true;
	spread->round++;
	spread->next = 1;
	spread->outstanding = 0;
	spread->taken = 0;
	proceed(cluster);
}

void legacy_confirm(struct cluster *cluster, uint32_t partition)
{
	partition_set_add(&cluster->legacy.spread.wanted, partition);
	/* The round under way may have told the entry before. */
	partition_set_remove(&cluster->legacy.spread.in_round, partition);
}

bool legacy_learn(struct cluster *cluster, const struct partition_owner *owner)
{
	bool is_news = gossip_learn(cluster->gossip, cluster_now(cluster), owner);

	if (is_news)
		cluster_map_changed(cluster);
	return is_news;
}

/* Without a bus there is nobody who has to know. */
int legacy_take(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen)
{
	int result = gossip_claim(cluster->gossip, cluster_now(cluster), partition, epoch_seen);

	if (result != 0)
		return result;
	cluster_map_changed(cluster);
	partition_set_add(&cluster->taken, partition);
	cluster->takes[partition] = (struct cluster_take){ .next_epoch = epoch_seen + 1 };
	if (cluster->config.has_bus)
		legacy_confirm(cluster, partition);
	else
		cluster_serve_taken(cluster, partition);
	return 0;
}

int legacy_pass(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen, uint64_t receiver)
{
	return legacy_learn(cluster,
			    &(struct partition_owner){ partition, epoch_seen + 1, receiver })
		       ? 0
		       : -ESTALE;
}

/* Whoever got partitions of this node may have died since, and nobody else may have heard who it was. */
bool legacy_hand_over_map(struct cluster *cluster)
{
	for (uint32_t p = 0;
	     !cluster->leaving.is_map_handed_over && p < cluster->config.partition_count; p++)
		legacy_confirm(cluster, p);
	cluster->leaving.is_map_handed_over = true;
	return partition_set_is_empty(&cluster->legacy.spread.wanted);
}
