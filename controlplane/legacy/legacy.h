/* SPDX-License-Identifier: BSD-3-Clause */
/* How the members agree while one of them runs release 0.2.0: by a vote of all members on each partition, and a fence instead of a lease.
 * README.md in this folder says what can go, and when. These are the hooks that the cluster calls while it has no table.
 */
#ifndef CONTROLPLANE_LEGACY_LEGACY_H
#define CONTROLPLANE_LEGACY_LEGACY_H

#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/cluster_margin.h"
#include "controlplane/legacy/fence.h"
#include "controlplane/legacy/gossip_votes.h"

/* What legacy_confirm() wants, and the round that sees to it. */
struct cluster_spread {
	struct partition_set wanted;
	struct partition_set in_round; /* of those, what was entered before the round began */
	uint64_t retry_at_ms;
	bool is_under_way;
	uint32_t round;
	uint32_t next; /* index of the first member not asked yet */
	uint32_t outstanding;
	uint32_t taken; /* members that have the state */
};

#define CLUSTER_MEMBER_WORDS (NODE_COUNT_MAX / 64u)

/* The questions before the fence opens. Bits are indices of members. */
struct cluster_fencing {
	uint32_t next; /* index of the first member not asked yet */
	uint64_t told[CLUSTER_MEMBER_WORDS];
	uint64_t whole[CLUSTER_MEMBER_WORDS]; /* of those, whose memory is whole */
	uint64_t teller;                      /* whose state was just fed in; 0: nobody's */
	bool is_teller_whole;
	bool is_teller_switching;
	/* When a majority last answered before the fence closed; 0 = it never did close. */
	uint64_t majority_ms;
	uint32_t waits_for_logged; /* in the last line about waiting; 0 = none */
	uint64_t log_at_ms;        /* when that is repeated */
};

struct legacy {
	struct fence fence;
	struct cluster_fencing fencing;
	struct cluster_spread spread;
	struct partition_set passed; /* see cluster_was_passed() */
	uint64_t compare_at_ms;

	/* The switch to the table. */
	bool has_seen_table; /* so the fence renews no lease any more */
	uint64_t table_seen_ms;
	uint64_t last_lease_ms; /* until when the fence let this node serve then */
	uint64_t gathered
		[NODE_COUNT_MAX]; /* by index: the id of a member whose last votes this node has */
};

/* --- fence_rounds.c --- */

/* For a founder: there is nobody to ask. */
void legacy_open_fence(struct cluster *cluster);

void legacy_tick(struct cluster *cluster);

/* An exchange of states is over. */
void legacy_exchanged(struct cluster *cluster, const struct cluster_exchange_purpose *purpose,
		      bool is_ok);

/* --- spreading.c: the map, which every node writes and all merge --- */

/* Enters an owner in the map, and says whether that was news. The workers learn of it by cluster_publish() only. */
bool legacy_learn(struct cluster *cluster, const struct partition_owner *owner);

/* As cluster_take() and cluster_pass(). */
int legacy_take(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen);
int legacy_pass(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen,
		uint64_t receiver);

/* Sees to it that a majority of the members has the partition's present entry of the map, and then calls cluster_serve_taken(). */
void legacy_confirm(struct cluster *cluster, uint32_t partition);

/* For a node that leaves. Returns whether a majority has its map. */
bool legacy_hand_over_map(struct cluster *cluster);

/* Begins a round when one is wanted. */
void legacy_tick_spread(struct cluster *cluster);

/* One of 'round' has taken this node's state, or not. */
void legacy_spread_answered(struct cluster *cluster, uint32_t round, bool is_ok);

/* A member has started anew. It may be one of those that have taken the state, and has forgotten it, and asked others for
 * what they know before they were told: the round is void, and begins again.
 */
void legacy_spread_forgotten(struct cluster *cluster);

/* --- overlaps.c --- */

/* Members whose earlier process may serve, although a later one has joined from another address. */
void legacy_collect_overlaps(const struct cluster *cluster, struct node_health *health);

/* Puts them into this node's record. */
void legacy_tell_overlaps(struct cluster *cluster);

bool legacy_has_overlap(const struct cluster *cluster, uint64_t id);

/* --- votes.c: what follows from votes that all members give, and may forget --- */

/* This node's own vote: as gossip_vote(). */
bool legacy_vote(struct cluster *cluster, const struct vote_question *question,
		 struct vote_answer *answer);

/* Votes count only among members that know the same lives. This exchanges states with one that does not. */
void legacy_compare_lives(struct cluster *cluster, const struct member *member, uint64_t lives);

/* Notes the partitions that were passed to this node. */
void legacy_note_passed(struct cluster *cluster);

/* An owner repeats its entries until all members have them. If it has ended, this node may have missed the newest. */
bool legacy_may_miss_entry(const struct cluster *cluster, uint32_t partition);

/* Votes need more members while several are stopped. That must not end before every partition has a living owner. */
bool legacy_are_stopped_needed(const struct cluster *cluster);

/* As cluster_need_majority(), and the votes' part of cluster_margin(). */
int legacy_need_majority(const struct membership *membership, bool is_leaving, char *error);
struct cluster_margin legacy_count_votes(const struct cluster *cluster);

/* Whether a majority has answered this node so lately that no poll can have found it lost. */
bool legacy_is_in_touch(const struct cluster *cluster);

/* How a node has kept its copy of a partition. */
enum cluster_holder {
	CLUSTER_HOLDER_OWNER,
	CLUSTER_HOLDER_STEADY, /* a backup that has given its owner no cause to let it go */
	CLUSTER_HOLDER_OTHER,
};

/* The members have agreed that this node goes on with its copy of the partition, without 'life', which had one too and was last heard at
 * 'heard_ms'. They may have agreed to the opposite before, and forgotten that in a crash. Then cluster_doubt() is called,
 * and its result is returned. With the table it does nothing.
 */
bool legacy_go_on_without(struct cluster *cluster, uint32_t partition, const struct node_life *life,
			  uint64_t heard_ms, enum cluster_holder holder);

/* The fence opens. Decides whether cluster_doubts_all() holds. */
void legacy_judge_absence(struct cluster *cluster);

/* Whether a member has crashed, died or been removed since the state was kept. With copies it may have taken partitions over before that, and
 * nobody may remember: votes are in no file until the next save. With the table it is false.
 */
bool legacy_has_crashed_since_kept(const struct cluster *cluster);

/* --- switch.c --- */

void legacy_tick_switch(struct cluster *cluster);

/* The state of a member was just taken. */
void legacy_hear_state(struct cluster *cluster);

/* This node has the table, or has heard of it. */
void legacy_see_table(struct cluster *cluster);

/* Whether members that still wait for the table may be a majority, and so renew each other's leases. */
bool legacy_may_hold_leases(const struct cluster *cluster);

/* The member that the switch waits for, and why. NULL: there is none. */
const struct member *legacy_find_obstacle(const struct cluster *cluster, const char **reason);

#endif
