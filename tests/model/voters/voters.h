/* SPDX-License-Identifier: BSD-3-Clause */
/* A model of a few nodes that run the product's raft.c. It has no clock: any timer may run out at any moment.
 *
 * The last question that a node has put to each other node may arrive at any later time, any number of times, or never. Its answer
 * arrives at once or is lost. One message at a time may instead be held back, and arrive after its sender has moved on.
 *
 * A save takes no time, nodes campaign without polling, and they catch up by whole tables. test_table.c covers those three.
 */
#ifndef TESTS_MODEL_VOTERS_VOTERS_H
#define TESTS_MODEL_VOTERS_VOTERS_H

#include "controlplane/table/raft.h"

#define NODES_MAX 5u
#define INDEX_MAX 24u
#define ERAS_MAX 8u

/* How often each event may still happen. */
struct budgets {
	uint8_t elections;
	uint8_t writes;
	uint8_t changes; /* of the voters */
	uint8_t reads;
	uint8_t crashes; /* the node starts again from its state file */
	uint8_t wipes;   /* the node starts again with a new memory */
	uint8_t offs;    /* the node ends for good, and the operator says so */
	uint8_t late;
};

/* The result of the committed entries. */
struct result {
	uint8_t writes; /* a bit for each */
};

/* A message without pointers and padding, so that states can be compared as bytes. Kind 0 means "none". */
struct term {
	uint8_t number;
	uint8_t storage_id;
};

struct entry {
	struct term era;
	uint8_t index;
	uint8_t write;
	uint8_t memories[NODES_MAX]; /* of the voters, by node; 0: it is no voter */
};

struct message {
	uint8_t kind;
	uint8_t from;
	uint8_t storage_id;
	uint8_t to;
	struct term term;
	struct term era;
	uint8_t index;
	struct term pending_term;
	uint8_t round;
	uint8_t is_granted;
	struct entry entry; /* index 0: none */
};

/* All of struct raft_saved, and the result. */
struct disk {
	uint8_t storage_id;
	struct term term;
	struct entry base; /* with the result in 'write' */
	uint8_t era_index;
	struct term pending_term;
	struct entry pending;
};

/* A node between two steps. */
struct node {
	struct disk now;
	struct disk file;
	uint8_t is_off;
	uint8_t role;
	uint8_t is_ready;
	uint8_t round;
	uint8_t answered_round;
	struct entry proposal;
	struct {
		uint8_t storage_id, round, has_accepted;
	} answers[NODES_MAX];
	struct message question; /* the last one, which went to all voters */

	/* What only the checks know: */
	uint8_t is_proposal_stale; /* a later era had begun to serve when it was made */
	uint8_t read_round;        /* 0: no read is under way */
	uint8_t read_needs;        /* the writes that were committed when the read began */
	uint8_t is_read_stale;
};

struct state {
	struct budgets budgets;
	struct node nodes[NODES_MAX];
	struct message late;
	uint8_t memory_count;
	uint8_t write_count;

	/* What only the checks know: */
	struct term eras[ERAS_MAX]; /* those that have committed an entry, in that order */
	uint8_t era_count;
	uint8_t committed; /* writes, in the last of these eras */
	struct entry history[ERAS_MAX][INDEX_MAX];
};

enum step_kind {
	STEP_ELECT,
	STEP_WRITE,
	STEP_CHANGE, /* 'other' becomes a voter or gets its new memory; 'third' stops being one */
	STEP_READ,
	STEP_CRASH,
	STEP_WIPE,
	STEP_OFF,
	STEP_DELIVER, /* the question to 'other'; 'third' is an enum fate */
	STEP_HOLD,    /* the question to 'other' */
	STEP_RELEASE, /* the message that was held back; 'third' is an enum fate */
	STEP_TEACH,   /* 'other' takes over what the node has committed */
	STEP_KIND_COUNT,
};

/* What happens to an answer. */
enum fate {
	FATE_ARRIVES,
	FATE_LOST,
	FATE_HELD,
	FATE_COUNT,
};

struct step {
	enum step_kind kind;
	uint8_t node;
	uint8_t other;
	uint8_t third;
};

struct model {
	uint32_t node_count;
	struct state state;
	const char *violation;
	uint64_t new_eras; /* how often the search saw one commit its first entry */
	uint64_t confirmed_reads;
};

/* The first 'voter_count' nodes are voters. All nodes know that, and there is no leader. */
void model_begin(struct model *model, uint32_t voter_count);

/* Makes the step and checks it. False: the step is not possible now, and nothing has changed. */
bool model_step(struct model *model, struct step step);

/* Each ends with a step of the kind STEP_KIND_COUNT. */
#define STORY_COUNT 4u
extern const struct step *const model_stories[STORY_COUNT];

#endif
