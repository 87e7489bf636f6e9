/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets at most five voters agree on a sequence of entries, by Raft. It is a pure machine that knows nothing of what the entries mean. */
#ifndef CONTROLPLANE_TABLE_RAFT_H
#define CONTROLPLANE_TABLE_RAFT_H

#include <stdbool.h>
#include <stdint.h>

/*                no leader was heard            a quorum has no            a quorum
 *                for RAFT_ELECTION_MS           leader either              has voted
 *      FOLLOWER ------------------> PRE_CANDIDATE -------------> CANDIDATE ---------> LEADER
 *         ^                               ^                       |     ^               | |
 *         |                               +--- no quorum in time -+     +- the voters --+ |
 *         |                                                                have changed   |
 *         +------------- a higher term, or no quorum answers for RAFT_ELECTION_MS --------+
 *
 * It differs from the Raft of the paper in five ways. docs/decisions/0034-table.md has the reasons.
 *
 * 1. Only one entry is uncommitted at a time. A node keeps no log, only what is committed and that one entry. A new leader proposes
 *    the entry again in its own term, or else an empty one.
 * 2. A term contains its candidate, so no two candidates share one, and votes cannot split.
 * 3. A leader leads one set of voters. A change takes effect when it is committed, and the new set then holds an election.
 * 4. A voter is a node together with its storage_id. A node that has lost its state file, or has none and restarts, gets a new id
 *    and is no longer that voter. A quorum is more than half of the voters. For a voter, exactly half are enough when all others are
 *    known to be lost.
 * 5. When every voter has answered, and fewer than half remember, committed entries may be forgotten. The leader then begins a new
 *    era with the nodes as they are now. Nothing is committed in an era before all its voters have left the earlier one.
 *
 * Rule 5 has two limits, because it can only ask the voters of the newest state that anybody knows. It makes a second cluster if
 * the earlier processes of those nodes still run out of reach, or if half of a later set of voters does, which it has never heard of.
 */
enum raft_role {
	RAFT_FOLLOWER,
	RAFT_PRE_CANDIDATE, /* Raft's pre-vote: it changes nothing at the nodes that are asked */
	RAFT_CANDIDATE,
	RAFT_LEADER,
};

#define RAFT_VOTER_COUNT_MAX 5u
/* An entry with so many bytes fits into one datagram of the bus. */
#define RAFT_PAYLOAD_SIZE_MAX 960u
/* A question is repeated after RAFT_RETRY_MS. That time doubles up to RAFT_HEARTBEAT_MS. */
#define RAFT_RETRY_MS 25u
#define RAFT_HEARTBEAT_MS 250u
#define RAFT_ELECTION_MS 1000u

struct raft_id {
	uint64_t node;       /* never 0 */
	uint64_t storage_id; /* a random number, drawn when the node begins without a state file */
};

struct raft_voters {
	uint32_t count;
	struct raft_id ids[RAFT_VOTER_COUNT_MAX]; /* of different nodes */
};

/* No cluster gets this far, so a larger number is refused as damaged, and counting on from one never wraps. */
#define RAFT_TERM_NUMBER_MAX (UINT64_MAX / 3)

/* Terms are ordered by number, and then by storage_id. Number 0 means "none". */
struct raft_term {
	uint64_t number;
	uint64_t storage_id; /* of the candidate */
};

/* What is committed. A node that has never been in a cluster has all zero. */
struct raft_base {
	struct raft_term era; /* the term in which the era was proposed */
	uint64_t era_index;   /* of the entry that began the era */
	uint64_t index;
	struct raft_voters voters;
};

struct raft_entry {
	/* After this entry; it differs from the base's if the entry begins one. */
	struct raft_term era;
	uint64_t index;
	struct raft_voters voters; /* after this entry */
	uint32_t size;
	uint8_t payload[RAFT_PAYLOAD_SIZE_MAX];
};

/* What a node with a disk keeps in its state file, together with the result of all committed entries. */
struct raft_saved {
	struct raft_id id;
	struct raft_term term; /* it accepts nothing of a lower term */
	struct raft_base base;
	/* In which it accepted 'pending'; none: there is no such entry. */
	struct raft_term pending_term;
	struct raft_entry pending; /* follows the base, and may or may not be committed */
};

/* How far a node is. The fields are compared in this order. */
struct raft_position {
	struct raft_term era;
	uint64_t index;
	struct raft_term pending_term;
};

/* The numbers are on the wire: never change one. */
enum raft_kind {
	RAFT_PRE_VOTE = 1,
	RAFT_PRE_VOTED = 2,
	RAFT_VOTE = 3,
	RAFT_VOTED = 4,
	RAFT_APPEND = 5, /* without an entry it is a heartbeat */
	RAFT_APPENDED = 6,
};

/* Messages may be lost, repeated and reordered. */
struct raft_message {
	enum raft_kind kind;
	struct raft_id from;
	struct raft_term term;          /* of the sender */
	struct raft_position position;  /* of the sender */
	uint64_t round;                 /* APPEND, and the answer to it */
	bool is_granted;                /* PRE_VOTED and VOTED */
	bool is_unsaved;                /* APPENDED: the host has sent it ahead of a save */
	const struct raft_entry *entry; /* APPEND; NULL: none */
};

/* None of these calls the machine, except to look. */
struct raft_host {
	void *context;
	/* Sends to a node, which may be this one. While 'is_unsaved' is set, or a save is under way, all kinds but APPEND must wait
	 * until the state file has what the machine knew at this call.
	 */
	void (*send)(void *context, uint64_t node, const struct raft_message *message);
	/* The entry is committed, and 'saved.base' is about to follow it. */
	void (*apply)(void *context, const struct raft_entry *entry);
	/* The node lacks committed entries. The host sends them or their result, for raft_learn() or raft_install() there. */
	void (*catch_up)(void *context, uint64_t node, const struct raft_position *position);
	/* Whether the voter is off for good: the operator has promised that, or it had no disk and has surely ended. */
	bool (*is_off)(void *context, uint64_t node);
};

/* The last answer of the node that has a voter's place. */
struct raft_answer {
	uint64_t storage_id;  /* 0: it has not answered, or has refused */
	uint64_t round;       /* the highest that it has answered */
	uint64_t saved_round; /* the highest that it has answered with all its state on disk */
	bool has_accepted;    /* the proposal */
	/* From this time on, a leader takes the node for silent, unless it is heard again. */
	uint64_t silent_at_ms;
};

/* Thread safety: none. The host may read all fields, and clears 'is_unsaved' when it begins a save. */
struct raft {
	struct raft_host host;
	struct raft_saved saved;
	bool is_unsaved;
	/* The host sets this while a node that it has not heard may remember later voters. This node then helps to begin no era. */
	bool may_be_outdated;
	/* The host may shorten these two, which begin as RAFT_HEARTBEAT_MS and RAFT_ELECTION_MS. Safety depends on neither. */
	uint32_t heartbeat_ms;
	uint32_t election_ms; /* A voter waits so long for the leader's next APPEND. */

	enum raft_role role;
	uint64_t leader;   /* its node; 0: none is known */
	uint64_t until_ms; /* when the leader, the election or the own leadership is given up */
	uint64_t due_ms;   /* when raft_tick() has something to do */
	uint32_t retry_ms;
	uint32_t elections; /* that it has taken part in since it last had a leader */
	struct raft_answer answers[RAFT_VOTER_COUNT_MAX]; /* by the voters' places */

	/* Of a leader: */
	bool is_ready; /* it has committed an entry in its term, so it knows all that is committed */
	bool is_proposing;
	struct raft_entry proposal;
	uint64_t round;          /* counts the APPENDs that it has sent to the voters */
	uint64_t answered_round; /* the highest that a quorum has answered */
	/* Voters that are silent get no APPEND before this time. */
	uint64_t ask_silent_at_ms;
};

/* 'saved' is the content of the state file, or all zero but for the id. */
void raft_init(struct raft *raft, uint64_t now_ms, const struct raft_host *host,
	       const struct raft_saved *saved);

/* A node that has never been in a cluster becomes the only voter of a new one. */
void raft_found(struct raft *raft, uint64_t now_ms);

/* All voters are off for good. This node begins a new era as the only voter. No other node may do the same. */
void raft_go_on_alone(struct raft *raft, uint64_t now_ms);

/* A leader becomes a follower, and lets the other voters begin the next election. */
void raft_step_down(struct raft *raft, uint64_t now_ms);

/* Does what is due. */
void raft_tick(struct raft *raft, uint64_t now_ms);

void raft_take(struct raft *raft, uint64_t now_ms, const struct raft_message *message);

/* Applies a committed entry if it is the next one of this node's era. Any node may have sent it. */
void raft_learn(struct raft *raft, uint64_t now_ms, const struct raft_entry *entry);

/* Takes over what another node has committed. False: this node is as far already, and the host must not take the result either. */
bool raft_install(struct raft *raft, uint64_t now_ms, const struct raft_base *base);

/* A node that is no voter gets no heartbeats. The host calls this when it has heard from the leader in another way. */
void raft_hear_leader(struct raft *raft, uint64_t now_ms, uint64_t node);

/* The process of the node has ended for certain. If it was the leader, or the candidate that has this node's vote, an election begins at once. */
void raft_hear_end(struct raft *raft, uint64_t now_ms, uint64_t node);

/* Asks for votes without a pre-vote. */
void raft_campaign(struct raft *raft, uint64_t now_ms);

/* --- The leader --- */

static inline bool raft_may_propose(const struct raft *raft)
{
	return raft->role == RAFT_LEADER && raft->is_ready && !raft->is_proposing;
}

/* Whether this node, with its present storage_id, is among the committed voters. */
bool raft_is_voter(const struct raft *raft);

/* Only if raft_may_propose(). 'voters' are those after the entry. It is committed, or is lost with the leadership. */
void raft_propose(struct raft *raft, uint64_t now_ms, const struct raft_voters *voters,
		  const uint8_t *payload, uint32_t size);

/* A confirmed read: once raft_has_confirmed() is true for this number, the leader has all that was committed before this call. */
static inline uint64_t raft_next_round(const struct raft *raft)
{
	return raft->round + 1;
}

/* Returns when a quorum last answered this node, which has to be the leader. */
static inline uint64_t raft_answered_ms(const struct raft *raft)
{
	return raft->until_ms - RAFT_ELECTION_MS;
}

/* The leader has heard from 'node' outside of Raft. If that is a voter, it is not silent. */
void raft_hear_voter(struct raft *raft, uint64_t now_ms, uint64_t node);

/* Begins that round in a millisecond, instead of with the next heartbeat. */
static inline void raft_hurry(struct raft *raft, uint64_t now_ms)
{
	if (raft->due_ms > now_ms + 1)
		raft->due_ms = now_ms + 1;
}

static inline bool raft_has_confirmed(const struct raft *raft, uint64_t round)
{
	return raft->role == RAFT_LEADER && raft->is_ready && raft->answered_round >= round;
}

/* --- Comparing --- */

/* Less than, equal to or greater than 0. */
int raft_term_compare(struct raft_term a, struct raft_term b);
/* The same by what is committed alone. */
int raft_position_compare(const struct raft_position *a, const struct raft_position *b);
struct raft_position raft_position(const struct raft *raft);

/* The place of the node among the voters, whatever its storage_id; RAFT_VOTER_COUNT_MAX: it has none. */
uint32_t raft_voters_find(const struct raft_voters *voters, uint64_t node);
bool raft_voters_have(const struct raft_voters *voters, struct raft_id id);
bool raft_voters_equal(const struct raft_voters *a, const struct raft_voters *b);

#endif
