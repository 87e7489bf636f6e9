/* SPDX-License-Identifier: BSD-3-Clause */
/* What a cluster is made of: for the files that make it, cluster.c and cluster_*.c. Others take cluster.h.
 */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_STATE_H
#define CONTROLPLANE_CLUSTER_CLUSTER_STATE_H

#include "controlplane/cluster/cluster_balance.h"
#include "controlplane/cluster/cluster_copies.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/join_policy.h"

#define CLUSTER_STRANGER_SIZE 128u

#define CLUSTER_TEXT_NO_BUS "this node has no cluster bus: start it with cluster.listen"

/* What cluster_confirm() wants, and the round that sees to it. */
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
	/* When a majority last answered before the fence closed; 0 = it never did close. */
	uint64_t majority_ms;
	bool doubts_all;           /* see cluster_doubts_all() */
	uint32_t waits_for_logged; /* in the last line about waiting; 0 = none */
	uint64_t log_at_ms;        /* when that is repeated */
};

/* While the node gives its partitions away. */
struct cluster_leaving {
	bool is_map_handed_over; /* a majority knows, or is told, who has what */
	uint64_t drained_ms;     /* since when; 0 = there is something left */
	bool turns_away;         /* clients are told to ask other nodes; for good */
	uint64_t goodbye_until_ms;
	uint64_t cancelled_ms; /* 0 = it was not */
	bool has_items;
	bool is_stopping;    /* the process is told to end, */
	uint64_t told_ms;    /* then, */
	uint64_t stop_at_ms; /* and does so at the latest */
	uint64_t report_at_ms;
	const char *obstacle; /* why the rest is not handed over; NULL = it is */
};

/* Proofs that are remembered: each is needed only until the member is declared dead. */
#define CLUSTER_ENDED_MAX 16u

struct ended_life {
	struct node_life life;
	uint64_t at_ms;    /* of the proof */
	bool was_in_touch; /* this node, with a majority */
};

struct cluster_copies {
	struct cluster_listener listener;
	bool is_keeping;
	uint64_t compare_at_ms;
	uint32_t ended_count; /* ever */
	struct ended_life ended[CLUSTER_ENDED_MAX];
	uint64_t forced_ms;                   /* when the operator last gave up a partition */
	uint32_t forced[PARTITION_COUNT_MAX]; /* the epoch in which it was given up */
	uint32_t won
		[PARTITION_COUNT_MAX]; /* the epoch in which the members agreed that nobody has its data */
};

/* This node's file: see cluster_offers.h. */
struct cluster_offers {
	uint64_t ranks[PARTITION_COUNT_MAX];         /* see cluster_offer_kept() */
	uint32_t loaded_epochs[PARTITION_COUNT_MAX]; /* see cluster_note_loaded(); 0 once judged */
	struct partition_set wanted;                 /* see cluster_wants_kept() */
	struct partition_set passed; /* lost here, and given to this node for its file */
	uint32_t asked;              /* index of the member that was asked last, */
	uint64_t asked_ms;           /* and when */
	uint64_t report_at_ms;
};

struct cluster {
	struct cluster_config config;
	struct cluster_options options;
	struct state_machine machine; /* enum cluster_phase */
	struct gossip *gossip;
	struct fence fence;
	struct cluster_fencing fencing;
	struct cluster_spread spread;
	struct cluster_copies copies;
	uint64_t tick_at_ms;
	struct partition_set held;
	struct partition_set taken;     /* without data; held once a majority knows of it */
	struct partition_set lost;      /* as the routes have them, see cluster_is_lost() */
	bool is_cut_off;                /* likewise, see cluster_is_cut_off() */
	struct partition_set awaited;   /* own, lost, and a dead member may bring them: said so */
	struct partition_set restoring; /* whose data may have been kept, see cluster_restoring.h */
	struct partition_set
		insisted; /* of those: the operator wants it, whatever a dead member has */
	struct cluster_offers offers;
	/* See cluster_note_size(). */
	struct room_need sizes[PARTITION_COUNT_MAX];
	bool is_founder;     /* of this cluster, in this life */
	bool is_excluded;    /* removed, or the name is another's: serves nothing any more */
	bool are_routes_old; /* publish at the end of this turn */
	bool is_ended;

	/* Joining */
	struct join_policy join;
	bool is_join_asked; /* by the operator, not by the configuration */
	uint32_t seed_count;
	struct node_address seeds[GOSSIP_SEED_COUNT_MAX];
	uint32_t learned_count; /* the last of these are nodes that have called */
	bool lacks_seeds;       /* a name in cluster.join has not resolved */

	uint64_t
		remembered; /* as in struct bus_peer, of the other members that the snapshot names */
	bool is_resumed;    /* it continues that cluster */
	uint32_t seed_next; /* the next seed to be called, */
	uint64_t seed_at_ms; /* and when */
	uint64_t member_ms;  /* since when */
	bool has_yielded;    /* see CLUSTER_END_YIELDS */

	struct cluster_leaving leaving;
	struct partition_set given_up; /* of members that the operator said are off; to be taken */
	char stranger[CLUSTER_STRANGER_SIZE];
	uint64_t stranger_met_ms;
	struct cluster_applicant refused;

	struct partition_loss loss;    /* with what members have said, up to the last look */
	uint64_t loss_accepted_at_ms;  /* when this node last heard of an acceptance */
	struct partition_set unserved; /* taken from the snapshot, and not held since */
	struct partition_set forgiven; /* the operator has accepted their loss in advance */

	uint32_t moves_left; /* of a rebalance */
	struct cluster_load_listener load_listener;
	struct partition_set yielding; /* see cluster_set_yielding() */

	struct cluster_news news;

	/* The state just fed in asks for an answer. */
	bool is_answer_wanted;
	enum gossip_scope answer_scope;
};

/* --- cluster.c: turns of the machine --- */

static inline uint64_t cluster_now(const struct cluster *cluster)
{
	return world_now_ms(cluster->options.world);
}

static inline const struct membership *cluster_members(const struct cluster *cluster)
{
	return gossip_membership(cluster->gossip);
}

static inline bool cluster_is_in(const struct cluster *cluster, enum cluster_phase phase)
{
	return cluster->machine.state == phase;
}

/* Whether 'member', which may be NULL, did not leave: majorities are of these. */
static inline bool cluster_is_counted(const struct member *member)
{
	return member && member_state(member) <= MEMBER_DEAD;
}

/* This node among them. */
uint32_t cluster_count_members(const struct cluster *cluster);

void cluster_move(struct cluster *cluster, enum cluster_phase phase);

/* Feeds the gossip machine and does what it says; cluster_run() also ends the turn. */
void cluster_step(struct cluster *cluster, const struct gossip_event *event);
void cluster_run(struct cluster *cluster, const struct gossip_event *event);

/* The end of every turn: the observers, the workers and the clock learn what it brought. */
void cluster_settle(struct cluster *cluster);

/* An exchange that the machine wants; as cluster_host.exchange(). */
int cluster_exchange(struct cluster *cluster, const struct node_address *to,
		     enum gossip_scope scope, struct cluster_exchange_purpose purpose);

/* Asks for the end of the process, once. */
void cluster_end_process(struct cluster *cluster, enum cluster_end why);

/* This node owns 'partition' from the next epoch on; as cluster_learn(). Errors of gossip_claim(). */
int cluster_take(struct cluster *cluster, uint32_t partition, uint32_t epoch_seen);

/* --- cluster_door.c: who may open a channel to this node --- */

/* A node of a cluster that was founded apart was met. */
void cluster_met_stranger(struct cluster *cluster, const struct node_address *at);
/* This member has called a node that runs release 0.1.0. */
void cluster_met_too_old(struct cluster *cluster, const struct bus_peer *peer);

/* --- cluster_joining.c: from no cluster into one --- */

/* To the cluster->seeds. 'is_asked': by the operator. */
void cluster_start_joining(struct cluster *cluster, bool may_found, bool is_asked);
void cluster_start_founding(struct cluster *cluster);
/* The machine says that this node is a member now. */
void cluster_became_member(struct cluster *cluster);
/* A node that joins has other cluster->seeds than before. */
void cluster_ask_seeds(struct cluster *cluster);
/* An exchange with a seed failed. */
void cluster_join_failed(struct cluster *cluster, const struct node_address *to,
			 const struct cluster_exchange_purpose *purpose,
			 const struct bus_close *close);
/* An authentic datagram came while this node is in no cluster. */
void cluster_hear_members(struct cluster *cluster, const struct node_address *from);
/* This node is about to tell 'peer' that it is in no cluster. */
void cluster_answer_roll_call(struct cluster *cluster, const struct bus_peer *peer);
void cluster_tick_joining(struct cluster *cluster);
/* 'peer' opens a channel, and remembers a cluster. True: this node gives its own up for that one. */
bool cluster_meet_remembering(struct cluster *cluster, const struct bus_peer *peer);

/* --- cluster_seeds.c --- */

/* A member calls its seeds while cluster_needs_seeds(), because other members may have new addresses. */
void cluster_tick_seeds(struct cluster *cluster);

/* --- cluster_fencing.c: what this node may serve --- */

void cluster_follow_fence(struct cluster *cluster, enum fence_step step);
void cluster_tick_fence(struct cluster *cluster);
/* Tells the workers how long they may serve. */
void cluster_renew_lease(const struct cluster *cluster);
/* The serving fence of a founder: there is nobody to ask. */
void cluster_open_fence(struct cluster *cluster);
/* Somebody has told what it knows, in that round of questions: the state just fed in; or it has not. */
void cluster_fence_answered(struct cluster *cluster, uint32_t round, bool is_ok);
/* The partitions on their way: a living member takes or gives them, or this node does. */
void cluster_collect_moving(const struct cluster *cluster, struct partition_set *moving);
/* Takes back, empty, what this node owned when it died, once nobody can bring it any more: no living member takes or gives
 * it, and none that died did, unless it started anew since, or was removed.
 */
void cluster_tick_take_back(struct cluster *cluster);
/* This node takes 'partition' without data, and serves it when a majority knows: else its next life would not, and take the
 * same epoch. If a snapshot has the partition, cluster_pass_to_kept() is done instead. Errors of cluster_take().
 */
int cluster_take_empty(struct cluster *cluster, uint32_t partition);
/* A majority knows who owns 'partition'. */
void cluster_serve_taken(struct cluster *cluster, uint32_t partition);

/* --- cluster_copies.c --- */

void cluster_tick_copies(struct cluster *cluster);
void cluster_hear_votes(struct cluster *cluster, const struct gossip_action *action);
/* An owner repeats its entries until all members have them. If it has ended, this node may have missed the newest. */
bool cluster_may_miss_entry(const struct cluster *cluster, uint32_t partition);
/* Whether the members have to vote before this node takes the partition empty or from a snapshot. */
bool cluster_needs_vote(const struct cluster *cluster, uint32_t partition);
/* The operator wants that vote. */
void cluster_force_vacancy(struct cluster *cluster, uint32_t partition);
/* The partition is then taken in a later epoch than this one. */
uint32_t cluster_epoch_seen(const struct cluster *cluster, uint32_t partition);

/* --- cluster_doubts.c --- */

/* The fence opens. Decides whether cluster_doubts_all() holds. */
void cluster_judge_absence(struct cluster *cluster);

/* --- cluster_losses.c --- */

/* Takes over the losses that an earlier life knew of this cluster. */
void cluster_recall_losses(struct cluster *cluster);

/* --- cluster_overlaps.c --- */

/* Members whose earlier process may serve, although a later one has joined from another address. */
void cluster_collect_overlaps(const struct cluster *cluster, struct node_health *health);
/* Puts them into this node's record. */
void cluster_tell_overlaps(struct cluster *cluster);
/* Whether that holds of this node: another process of its name may serve. */
bool cluster_is_overlapped(const struct cluster *cluster);

/* --- cluster_spreading.c --- */

/* Begins a round when one is wanted. */
void cluster_tick_spread(struct cluster *cluster);
/* One of 'round' has taken this node's state, or not. */
void cluster_spread_answered(struct cluster *cluster, uint32_t round, bool is_ok);
/* A member has started anew. It may be one of those that have taken the state, and has forgotten it, and asked others for
 * what they know before they were told: the round is void, and begins again.
 */
void cluster_spread_forgotten(struct cluster *cluster);

/* --- cluster_giving_up.c --- */

/* Takes partitions of members that were given up, as soon as that is allowed. */
void cluster_tick_given_up(struct cluster *cluster);

/* --- cluster_leaving.c --- */

void cluster_tick_leaving(struct cluster *cluster);

/* --- cluster_balance.c --- */

void cluster_hear_load(const struct cluster *cluster, uint64_t id,
		       const struct load_message *message);

#endif
