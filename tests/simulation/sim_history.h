/* SPDX-License-Identifier: BSD-3-Clause */
/* What clients were told, and whether one order of all their operations explains it: linearizability, key by key. */
#ifndef TESTS_SIMULATION_SIM_HISTORY_H
#define TESTS_SIMULATION_SIM_HISTORY_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#define SIM_PARTITION_MAX 256u
#define SIM_KEY_MAX 96u
#define SIM_STORY_SIZE 240u

/* Each key has one client that writes it, one write after the other; all may read it. Registers hold the number of the write
 * that wrote them, or nothing after a removal; counters are counted up by one.
 *
 * With numbered writes linearizability is simple (invariant 6): a read returns a write that had begun when it
 * ended, and none older than the newest that was known to be done, or had been read, when it began. An UNKNOWN
 * write may or may not have been executed, but not after SIM_SETTLE_MS, or the end of a stall.
 *
 * A write with a time to live is executed at some time between its begin and its end, so its value may be absent from begin + ttl
 * on, and must be from end + ttl on. Who once found it absent has seen its end: nobody reads it any more.
 */
struct sim_register_write {
	uint32_t partition;
	bool is_removal;
	bool is_void;    /* certainly not executed */
	uint32_t ttl_ms; /* 0 = for ever */
	uint64_t begun_ms;
	bool is_unsure;    /* UNKNOWN: it may have waited in a worker that stood still */
	uint64_t ended_ms; /* executed by then, if at all; UINT64_MAX while it is under way */
};

/* A flush of a partition is executed at some time between its begin and its end. What was written before it began is absent from its end on, and
 * what was written before its end may be absent from its begin on.
 */
struct sim_flush {
	uint32_t partition;
	bool is_void;      /* certainly not executed */
	bool is_certain;   /* it was, */
	bool is_lost;      /* but the partition was set back since it began */
	uint64_t begun_ms;
	uint64_t ended_ms; /* as of writes */
};

/* A version that a client was told, and the write or count that it was told with. */
struct sim_version {
	uint64_t version;
	uint32_t number;
};

/* What clients were told of a partition, and what has become of it. */
struct sim_fate {
	uint64_t version;  /* the highest, of operations that began */
	uint64_t since_us; /* after its last loss */
	bool is_orphan;    /* no life had to survive, and nobody has served it since */
	bool is_noted;     /* a node has noted a loss of it since it was last served */
	bool must_be_told; /* writes were lost, and the operator has not accepted that */
	uint64_t server;   /* the id of the node that began to serve it last */
	/* An old copy has the writes up to this version, so no loss may go further back. */
	uint64_t kept_version;
};

struct sim_key {
	uint32_t partition;
	bool is_counter;
	char name[16];
	uint32_t forgotten; /* how often what it held died with its only owner, or newer writes of it did */
	bool is_under_way;  /* a write */
	uint32_t newest_done;  /* write or count that was acknowledged last */
	/* What a cache must not go behind (invariant 20). */
	uint32_t newest;      /* the newest write that was acknowledged or read */
	uint32_t begun_in;  /* 'forgotten' when the write under way began */
	/* registers */
	uint32_t floor; /* the newest write known to be done; 0 = before the first */
	uint32_t begun;
	uint32_t capacity;
	struct sim_register_write *writes; /* by number */
	bool is_gone;                      /* 'floor' was found absent: expired or evicted */
	bool was_gone;                     /* when the write under way began */
	bool is_hazy;                      /* not certain that it holds what 'floor' wrote */
	/* counters: between the two, both included */
	uint32_t least;
	uint32_t most;
	uint32_t most_before; /* evicted after it may have reached this, it began anew, */
	uint64_t anew_ms;     /* the last time then: reads that had begun may have seen it */
	uint32_t before;      /* floor or least, when the write under way began */
	uint32_t version_count;
	uint32_t version_capacity;
	struct sim_version *versions; /* ascending */
};

/* What is damaged, repeated or of a later version has no effect, and is counted. */
#define SIM_INVARIANT_REFUSAL 8u

struct sim_violation {
	uint32_t invariant; /* of docs/internals/migration.md, or the one below; 0 = none so far */
	uint64_t at_us;
	char story[SIM_STORY_SIZE];
};

/* Thread safety: none. */
struct sim_history {
	uint64_t now_us;         /* kept by the simulation */
	uint32_t clock_error_ms; /* how far a node's clock may be from it */
	bool is_evicting;        /* anything may be gone at any time; but it does not come back */
	bool is_flushing;        /* counters may begin anew at any time */
	bool has_copies;         /* what is lost violates invariant 9 or 10 */
	bool is_cache;           /* a loss may only make keys absent */
	bool has_copies_min;
	/* Some values nearly fill a frame. */
	bool has_long_values;
	bool checks_versions;
	struct sim_fate fates[SIM_PARTITION_MAX];
	uint64_t copied_us[SIM_PARTITION_MAX]; /* when each last had that many; kept by the simulation */
	uint32_t flush_count;
	uint32_t flush_capacity;
	struct sim_flush *flushes;
	uint64_t
		stalled_until_us; /* until then requests may wait in a node; kept by the simulation */
	FILE *story;              /* where clients tell what they did; NULL = nowhere */
	uint32_t key_count;
	struct sim_key keys[SIM_KEY_MAX];
	struct sim_violation violation; /* the first */
	uint64_t writes;
	uint64_t reads;
	uint64_t gone; /* reads that found a value expired or evicted */
};

/* UNKNOWN writes are executed within this time after the client gave up, or never. */
#define SIM_SETTLE_MS 2000u

/* Every third key is a counter. */
void sim_history_init(struct sim_history *history, uint32_t key_count, uint32_t partition_count,
		      bool has_slots);
void sim_history_fini(struct sim_history *history);

void sim_history_violate(struct sim_history *history, uint32_t invariant, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

enum sim_outcome {
	SIM_DONE,
	SIM_NOT_DONE, /* certainly */
	SIM_UNKNOWN,
};

/* Returns the number to write. 'ttl_ms' is 0 for ever, and in a removal. */
uint32_t sim_history_begin_write(struct sim_history *history, uint32_t key, bool is_removal,
				 uint32_t ttl_ms);
void sim_history_end_write(struct sim_history *history, uint32_t key, uint32_t number,
			   enum sim_outcome outcome);
/* A removal that was executed: 'was_present' as the node says. */
void sim_history_end_removal(struct sim_history *history, uint32_t key, uint32_t number,
			     bool was_present);

/* Returns the number of the flush. */
uint32_t sim_history_begin_flush(struct sim_history *history, uint32_t partition);
void sim_history_end_flush(struct sim_history *history, uint32_t number, enum sim_outcome outcome);

void sim_history_begin_count(struct sim_history *history, uint32_t key);
/* 'number' is the new number when DONE. */
void sim_history_end_count(struct sim_history *history, uint32_t key, enum sim_outcome outcome,
			   uint32_t number);

/* What was true when a read began. */
struct sim_read {
	uint32_t floor;
	uint32_t forgotten;
	bool is_gone;
	uint64_t begun_ms;
	uint32_t newest;
};
struct sim_read sim_history_begin_read(const struct sim_history *history, uint32_t key);
void sim_history_end_read(struct sim_history *history, uint32_t key, const struct sim_read *read,
			  bool is_present, uint32_t number);
/* A register was asked how long it has to live: 'left_ms' is UINT64_MAX for ever. */
void sim_history_end_ttl(struct sim_history *history, uint32_t key, const struct sim_read *read,
			 bool is_present, uint64_t left_ms);

/* An operation that began at 'begun_us' was told this version: of write or count 'number', or with 0 of a removal (invariant 18). */
void sim_history_see_version(struct sim_history *history, uint32_t key, uint64_t begun_us,
			     uint64_t version, uint32_t number);

/* The partition's only owner died: what it held is gone, or an older state comes back. */
void sim_history_forget(struct sim_history *history, uint32_t partition);

#endif
