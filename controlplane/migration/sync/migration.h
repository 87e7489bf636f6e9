/* SPDX-License-Identifier: BSD-3-Clause */
/* What both ends of a partition's migration share: why it failed, and its limits. */
#ifndef CONTROLPLANE_MIGRATION_SYNC_MIGRATION_H
#define CONTROLPLANE_MIGRATION_SYNC_MIGRATION_H

#include <stdbool.h>
#include <stdint.h>

/* Jobs of a node at once, on each side. */
#define MIGRATION_JOBS_MAX 64u

/* A batch has about so many bytes at most. */
#define MIGRATION_BATCH_SIZE (256u * 1024u)
/* The balance of a rate may save up for so long. */
#define MIGRATION_BURST_MS 20u

/* Why an attempt ended, or has to wait. Numbers are on the wire: never change one. */
enum migration_reason {
	MIGRATION_NO_REASON = 0,
	MIGRATION_CANCELLED = 1,   /* by the operator */
	MIGRATION_BUSY = 2,        /* another job works on the partition */
	MIGRATION_AT_CAPACITY = 3, /* too many jobs at once */
	MIGRATION_RESIZE = 4,      /* the number is taken: no version gives this reason any more */
	MIGRATION_NOT_OWNER = 5,   /* the source does not own the partition */
	MIGRATION_SUPERSEDED = 6,  /* somebody else owns it at a higher epoch */
	MIGRATION_PEER_DEAD = 7,   /* declared dead, restarted, left or removed */
	MIGRATION_PEER_SILENT = 8, /* thought alive, but says nothing */
	MIGRATION_DELTAS_LOST = 9, /* writes came faster than they could be shipped */
	MIGRATION_CANNOT_PAUSE = 10,  /* not finished within the time that writes may be parked */
	MIGRATION_OUT_OF_MEMORY = 11, /* at the target */
	MIGRATION_MISMATCH = 12,      /* the target's digest is not the source's */
	MIGRATION_UNKNOWN_JOB = 13,   /* the peer has no such job (any more) */
	MIGRATION_RESTARTED = 14,     /* the target began a new attempt */
	MIGRATION_LOST = 15,          /* the target was given the partition and has lost it */
	MIGRATION_NO_MAJORITY = 16,   /* the target gets the promises of no majority */
	MIGRATION_OTHER = 17,         /* a reason that only a newer version knows */
	MIGRATION_TAKEN_BACK = 18,    /* the source has claimed the partition back after a swap */
	MIGRATION_REASON_COUNT,
};

/* Reads a reason from the wire. A later release may send numbers that this one does not know. */
static inline enum migration_reason migration_read_reason(uint32_t number)
{
	return number < MIGRATION_REASON_COUNT ? (enum migration_reason)number : MIGRATION_OTHER;
}

/* A few words for people, such as "target out of memory". */
const char *migration_reason_text(enum migration_reason reason);

/* Whether a new attempt may do better. */
bool migration_reason_is_transient(enum migration_reason reason);

/* The target chooses the way, and names it in READY. The numbers are on the wire. */
enum sync_way {
	SYNC_BY_PIPE = 1,
	SYNC_BY_CATCH_UP = 2,
};

enum [[nodiscard]] trial_result { TRIAL_IS_OPEN, TRIAL_HAS_PASSED, TRIAL_IS_LATE };

/* Limits and times of all jobs of a node; milliseconds end in _ms. */
struct migration_options {
	uint64_t bytes_per_s; /* of one job's scan; writes meanwhile come on top; 0 = no limit */
	/* All pipes from this node together keep this rate, and so do all to it. 0 is no limit. */
	uint64_t total_bytes_per_s;
	uint32_t cpu_permille; /* of one CPU, for all copying while there are requests; 0 = no limit */
	uint32_t batch_size;   /* bytes of records in a batch */
	/* The buffers and tables of all pipes to this node take so many bytes at most. */
	uint64_t targets_size_max;
	uint32_t silence_ms_max; /* silence after which an undecided attempt is given up */
	uint32_t attempts_max;
	uint32_t prepare_ms_max;   /* how long a target waits while its move makes no progress */
};

void migration_options_default(struct migration_options *options);

/* The phases of a move: docs/internals/migration.md says what happens in each. Their names are in JSON and metrics: never change one. */
enum migration_source_state {
	SOURCE_CHECKING,
	SOURCE_MARKING,
	SOURCE_COPYING,
	SOURCE_VERIFYING,
	SOURCE_FENCING,
	SOURCE_FENCED,
	SOURCE_FENCING_READS,
	SOURCE_COMMITTING,
	SOURCE_DROPPING,
	SOURCE_UNMARKING,
	SOURCE_DONE,
	SOURCE_STATE_COUNT,
};

enum migration_target_state {
	TARGET_OPENING,
	TARGET_PREPARING,
	TARGET_RECEIVING,
	TARGET_VERIFIED,
	TARGET_READY,
	TARGET_FINALIZING,
	TARGET_CONFIRMING,
	TARGET_DISCARDING,
	TARGET_WAITING,
	TARGET_DONE,
	TARGET_STATE_COUNT,
};

const char *migration_source_state_name(enum migration_source_state state);
const char *migration_target_state_name(enum migration_target_state state);

/* One job for people; numbers as far as this end knows them. */
struct migration_view {
	uint32_t partition;
	bool is_source;
	bool is_backup; /* no move: the partition gets a new backup */
	uint64_t job;
	uint32_t attempt;
	uint64_t peer; /* node id of the other end */
	uint32_t phase; /* one of those above, */
	const char *state; /* and its name */
	bool is_in_doubt;             /* decided, and the other end does not answer */
	bool is_held_back;            /* its copy gives way to requests */
	enum migration_reason reason; /* why it waits or failed; MIGRATION_NO_REASON = it goes on */
	uint64_t items_expected;
	uint64_t bytes_expected;
	uint64_t items;
	uint64_t bytes;
	uint64_t deltas;
	uint64_t bytes_per_s; /* lately */
	uint64_t started_ms;  /* ago */
};

static inline bool migration_target_is_decided(enum migration_target_state phase)
{
	return phase == TARGET_READY || phase == TARGET_FINALIZING;
}

/* Whether the owner has let the partition go, or is about to. A cancel comes too late then. */
static inline bool migration_is_decided(const struct migration_view *move)
{
	if (move->is_source)
		return move->phase >= SOURCE_FENCING;
	return migration_target_is_decided((enum migration_target_state)move->phase);
}

/* When an end of a migration, at work in this node, is to be looked after again. */
enum migration_pace {
	MIGRATION_RESTS,   /* nothing is under way */
	MIGRATION_WAITS,   /* for workers or writes: within a millisecond */
	MIGRATION_HURRIES, /* there is more to do: as soon as others had their turn */
};

/* 'retry_ms' doubled 'times' times, at most 'max_ms'. */
uint32_t migration_backoff_ms(uint32_t retry_ms, uint32_t times, uint32_t max_ms);

#endif
