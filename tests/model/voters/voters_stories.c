/* SPDX-License-Identifier: BSD-3-Clause */
/* Orders of events for negative controls, which the search finds late or not at all. Nodes 0 to 2 are the voters at first, and node 3 is none. */
#include "tests/model/voters/voters.h"

#define NOBODY NODES_MAX

/* clang-format off */
#define ELECT(node) { STEP_ELECT, node, 0, 0 }
#define WRITE(node) { STEP_WRITE, node, 0, 0 }
#define READ(node) { STEP_READ, node, 0, 0 }
#define CHANGE(node, added, dropped) { STEP_CHANGE, node, added, dropped }
#define WIPE(node) { STEP_WIPE, node, 0, 0 }
#define TEACH(node, other) { STEP_TEACH, node, other, 0 }
#define REACH(node, other) { STEP_DELIVER, node, other, FATE_ARRIVES }
/* The node's question reaches itself and one other node, or two. */
#define ASK(node, other) REACH(node, node), REACH(node, other)
#define ASK_BOTH(node, first, second) ASK(node, first), REACH(node, second)
#define END { STEP_KIND_COUNT, 0, 0, 0 }

/* Two of the new voters have never promised node 2 anything, and commit an entry in a lower term than its own. */
static const struct step new_voters_elect_a_rival[] = {
	ELECT(2), ASK(2, 1), ASK(2, 1),
	CHANGE(2, 3, 1), ASK(2, 1), TEACH(2, 0), TEACH(2, 3),
	ELECT(0), ASK(0, 3), ASK(0, 3),
	WRITE(2), ASK(2, 3),
	END,
};

/* Node 0 misses that node 3 has replaced node 2. It helps to begin a new era, and then hears from node 3, with which it is a majority of the old one. */
static const struct step the_old_era_has_a_voter_that_nobody_remembers[] = {
	ELECT(1), ASK(1, 2), ASK(1, 2),
	CHANGE(1, 3, 2), ASK(1, 2), TEACH(1, 3),
	WIPE(1), WIPE(2), TEACH(0, 1), TEACH(0, 2),
	ELECT(1), ASK_BOTH(1, 0, 2), ASK_BOTH(1, 0, 2), TEACH(1, 2), ASK(1, 2), ASK(1, 2),
	ELECT(3), ELECT(3), ASK(3, 0), TEACH(3, 0), ASK(3, 0),
	END,
};

/* Node 1 has helped to commit a write, loses its memory, and votes for a node that lacks the write. */
static const struct step a_voter_forgets_a_write[] = {
	ELECT(0), ASK(0, 1), ASK(0, 1), WRITE(0), ASK(0, 1),
	WIPE(1), ELECT(2), ASK(2, 1), TEACH(2, 1), ASK(2, 1), WRITE(2), ASK(2, 1),
	END,
};

/* Node 1 is elected before it has heard that its pending write is committed. */
static const struct step a_new_leader_reads_at_once[] = {
	ELECT(0), ASK(0, 1), ASK(0, 1), WRITE(0), ASK(0, 1),
	ELECT(1), ASK(1, 2), READ(1), ASK(1, 2),
	END,
};
/* clang-format on */

const struct step *const model_stories[STORY_COUNT] = {
	new_voters_elect_a_rival,
	the_old_era_has_a_voter_that_nobody_remembers,
	a_voter_forgets_a_write,
	a_new_leader_reads_at_once,
};
