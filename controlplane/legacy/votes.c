/* SPDX-License-Identifier: BSD-3-Clause */
/* All members vote, and none writes its votes to a disk when it gives them. These are the precautions that this needs. */
#include <errno.h>
#include <rte_common.h>

#include "controlplane/cluster/cluster_doubts.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/legacy/ballot.h"
#include "controlplane/legacy/gossip_votes.h"

/* Between two exchanges with members that count other lives than this node. */
#define COMPARE_MS 500u
/* No poll finds a node lost within so long after it was last heard on a lane, ... */
#define UNDOUBTED_MS 750u
/* ... unless its bus has been silent for longer than this and a probe. */
#define BUS_UNDOUBTED_MS 1000u
/* A backup that was let go has learned it after so long: it asks the owner every second. */
#define DISMISSED_MS 10000u

bool legacy_vote(struct cluster *cluster, const struct vote_question *question,
		 struct vote_answer *answer)
{
	return gossip_vote(cluster->gossip, question, answer);
}

bool legacy_may_miss_entry(const struct cluster *cluster, uint32_t partition)
{
	const struct partition_entry *entry = &gossip_vote_of(cluster->gossip, partition)->accepted;
	const struct member *owner = membership_find(cluster_members(cluster), entry->owner.id);

	if (cluster_uses_table(cluster) || entry->epoch == 0 ||
	    cluster_backups_wanted(cluster) == 0)
		return false;
	return !owner || member_state(owner) != MEMBER_ALIVE ||
	       owner->node.generation != entry->owner.generation ||
	       owner->node.id != partition_map_owner(gossip_map(cluster->gossip), partition);
}

bool legacy_are_stopped_needed(const struct cluster *cluster)
{
	bool is_any_open = false;

	for (uint32_t p = 0; p < gossip_map(cluster->gossip)->partition_count; p++)
		is_any_open |= legacy_may_miss_entry(cluster, p);
	return is_any_open && membership_stopped_count(cluster_members(cluster)) > 1;
}

int legacy_need_majority(const struct membership *membership, bool is_leaving, char *error)
{
	uint32_t living = membership_live_count(membership), dead = 0;
	const char *name = NULL;
	bool can_vote;

	for (uint32_t i = 1; i < membership_index_end(membership); i++) {
		const struct member *member = membership_at(membership, i);

		if (member && member_state(member) == MEMBER_DEAD) {
			dead++;
			name = member->node.name;
		}
	}
	can_vote = 2 * living >
		   ballot_voter_count(living + dead, membership_stopped_count(membership));
	if (dead == 0 || (can_vote && living > dead + is_leaving))
		return 0;
	return refuse(error, -EAGAIN,
		      "%u of %u members are dead, %s among them, so %s: start dead members again, "
		      "or remove them first (see godwitctl cluster check)",
		      dead, living + dead, name,
		      can_vote ? "no majority would be left without this node"
			       : "too few could vote on a move");
}

static bool votes_now(const struct cluster *cluster, const struct member *member)
{
	return member && member_state(member) == MEMBER_ALIVE && !member->node.is_new &&
	       !cluster_is_end_proven(
		       cluster, &(struct node_life){ member->node.id, member->node.generation });
}

struct cluster_margin legacy_count_votes(const struct cluster *cluster)
{
	const struct membership *members = cluster_members(cluster);
	uint32_t counted = ballot_voter_count(cluster_count_members(cluster),
					      membership_stopped_count(members));
	uint32_t needed = counted / 2 + 1, voters = 0;

	for (uint32_t i = 0; i < membership_index_end(members); i++)
		voters += votes_now(cluster, membership_at(members, i));
	return (struct cluster_margin){
		voters - RTE_MIN(needed, voters), "votes",
		voters < counted ? "members that are away still count in the majority: start them "
				   "again, or remove them"
				 : "a takeover needs a majority of the members"
	};
}

/* Notes the partitions that another node has given to this one right after a vote. That node has already waited for absent members, or an
 * operator has given them up.
 */
void legacy_note_passed(struct cluster *cluster)
{
	for (uint32_t p = 0; p < gossip_map(cluster->gossip)->partition_count; p++) {
		const struct partition_entry *entry = &gossip_vote_of(cluster->gossip, p)->accepted;

		if (!cluster_is_lost_here(cluster, p))
			partition_set_remove(&cluster->legacy.passed, p);
		else if (entry->epoch != 0 && entry->owner.id != cluster->config.self.id &&
			 entry->epoch + 1 == partition_map_epoch(gossip_map(cluster->gossip), p))
			partition_set_add(&cluster->legacy.passed, p);
	}
}

void legacy_compare_lives(struct cluster *cluster, const struct member *member, uint64_t lives)
{
	if (cluster_uses_table(cluster) || lives == membership_lives(cluster_members(cluster)) ||
	    cluster_now(cluster) < cluster->legacy.compare_at_ms)
		return;
	cluster->legacy.compare_at_ms = cluster_now(cluster) + COMPARE_MS;
	cluster_exchange(cluster, &member->node.control, GOSSIP_SCOPE_ALL,
			 (struct cluster_exchange_purpose){ .kind = CLUSTER_EXCHANGE_GOSSIP });
}

/* ---- votes that a crash may have erased ---- */

bool legacy_is_in_touch(const struct cluster *cluster)
{
	uint64_t now_ms = cluster_now(cluster);

	return now_ms - membership_majority_seen_ms(cluster_members(cluster), now_ms) <=
	       BUS_UNDOUBTED_MS + cluster->config.probe_ms;
}

/* An owner needs no poll to let a backup go that refuses or leaves, or to replace it by the target of a move. That can be any member without a copy,
 * even a witness.
 */
static bool may_be_out_without_poll(const struct cluster *cluster, uint64_t heard_ms,
				    enum cluster_holder holder)
{
	const struct membership *members = cluster_members(cluster);
	uint64_t stayed_ms = cluster->leaving.cancelled_ms;
	uint32_t count = 0;

	if (holder != CLUSTER_HOLDER_STEADY)
		return holder != CLUSTER_HOLDER_OWNER;
	if (cluster_is_leaving(cluster) || (stayed_ms != 0 && stayed_ms + DISMISSED_MS > heard_ms))
		return true;
	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);

		count += member && (member_may_serve_again(member) ||
				    member->since_ms + DISMISSED_MS > heard_ms);
	}
	return count > 1 + cluster_backups_wanted(cluster);
}

bool legacy_go_on_without(struct cluster *cluster, uint32_t partition, const struct node_life *life,
			  uint64_t heard_ms, enum cluster_holder holder)
{
	const struct ended_life *ended = cluster_find_ended(cluster, life);
	uint64_t until_ms = ended && ended->was_in_touch ? ended->at_ms : cluster_now(cluster);

	return !cluster_uses_table(cluster) &&
	       (until_ms > heard_ms + UNDOUBTED_MS ||
		may_be_out_without_poll(cluster, heard_ms, holder)) &&
	       membership_may_have_forgotten(cluster_members(cluster), heard_ms) &&
	       cluster_doubt(cluster, partition, LOSS_FORGOTTEN_VOTE);
}

void legacy_judge_absence(struct cluster *cluster)
{
	uint64_t since_ms = cluster->legacy.fencing.majority_ms;

	if (since_ms == 0 || !cluster->config.is_fencing || !cluster_is_cache(cluster) ||
	    !membership_may_have_forgotten(cluster_members(cluster), since_ms))
		return;
	cluster->doubts_all = true;
	log_warning(cluster->options.log, "cluster",
		    "deletes its items: most members have crashed since this cache last reached "
		    "them, and they may have served newer values meanwhile");
}

static bool has_rumor(const struct gossip_state *state, const struct membership_rumor *rumor)
{
	for (uint32_t i = 0; i < state->rumor_count; i++) {
		if (state->rumors[i].id == rumor->id && state->rumors[i].kind == rumor->kind &&
		    state->rumors[i].generation == rumor->generation)
			return true;
	}
	return false;
}

/* Whether the member may have forgotten votes that it gave after 'state'. A witness votes too. */
static bool has_crashed_since(const struct gossip_state *state, const struct member *member)
{
	struct node then;
	bool is_known = cluster_find_record(state, member->node.id, &then);
	bool is_same_life = is_known && then.generation == member->node.generation;

	if (is_known && !is_same_life && (member->node.health.troubles & NODE_TROUBLE_CRASHED))
		return true;
	if (member_state(member) != MEMBER_DEAD && member_state(member) != MEMBER_REMOVED)
		return false;
	return is_known && !(is_same_life && then.state == NODE_LEFT) &&
	       !has_rumor(state, &member->rumor);
}

bool legacy_has_crashed_since_kept(const struct cluster *cluster)
{
	const struct cluster_kept *kept = cluster->config.kept;
	struct gossip_state state;
	bool has_crashed = false;

	if (cluster_uses_table(cluster) || cluster_backups_wanted(cluster) == 0 ||
	    kept->cluster_id == 0)
		return false;
	if (gossip_state_decode(&state, kept->state, kept->state_size) != 0)
		return true;
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		has_crashed |= member && has_crashed_since(&state, member);
	}
	gossip_state_release(&state);
	return has_crashed;
}
