/* SPDX-License-Identifier: BSD-3-Clause */
/* Searches the model of raft.c for a violation: `voters [--nodes N] [--voters N] [--elections N] [--writes N] [--changes N] [--reads N]
 * [--crashes N] [--wipes N] [--offs N] [--late N] [--walks N] [--story N] [--table-bits N]`. It tries every order of these events, or with --walks
 * so many thousand random orders, for budgets that are too large for that. --story plays one order of voters_stories.c.
 */
#include "tests/model/voters/voters.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/model/model_options.h"
#include "tests/model/model_visited.h"

#define DEPTH_MAX 400u
#define STEP_COUNT_MAX 512u

struct search {
	struct model model;
	struct visited visited;
	uint32_t step_count;
	struct step steps[STEP_COUNT_MAX]; /* all that might be possible in some state */
	uint32_t depth;
	struct step path[DEPTH_MAX];
};

static void add_steps(struct search *search, enum step_kind kind, uint32_t nodes, uint32_t others,
		      uint32_t thirds)
{
	for (uint32_t i = 0; i < nodes * others * thirds; i++)
		search->steps[search->step_count++] =
			(struct step){ kind, (uint8_t)(i / (others * thirds)),
				       (uint8_t)(i / thirds % others), (uint8_t)(i % thirds) };
}

static void list_steps(struct search *search)
{
	uint32_t count = search->model.node_count;

	add_steps(search, STEP_DELIVER, count, count, FATE_COUNT);
	add_steps(search, STEP_HOLD, count, count, 1);
	add_steps(search, STEP_RELEASE, 1, 1, FATE_COUNT);
	add_steps(search, STEP_TEACH, count, count, 1);
	add_steps(search, STEP_CHANGE, count, count + 1, count + 1);
	for (enum step_kind kind = STEP_ELECT; kind <= STEP_OFF; kind++) {
		if (kind != STEP_CHANGE)
			add_steps(search, kind, count, 1, 1);
	}
}

/* The history of the eras that have not begun is all zero. */
static size_t size_of(const struct state *state)
{
	return offsetof(struct state, history) + state->era_count * sizeof(state->history[0]);
}

static void search_all(struct search *search)
{
	struct model *model = &search->model;
	const struct state before = model->state;

	if (!visited_add(&search->visited, &before, size_of(&before)))
		return;
	if (search->depth == DEPTH_MAX)
		abort();
	for (uint32_t i = 0; i < search->step_count; i++) {
		if (!model_step(model, search->steps[i]))
			continue;
		search->path[search->depth++] = search->steps[i];
		if (!model->violation)
			search_all(search);
		if (model->violation)
			return; /* the path stays, to be told */
		search->depth--;
		memcpy(&model->state, &before, size_of(&model->state));
	}
}

static uint32_t draw(uint64_t *random, uint32_t bound)
{
	*random = *random * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)((*random >> 32) * bound >> 32);
}

/* Each walk has chances of its own for the kinds of steps and for the links, so that some walks have long calm periods or cuts. */
static void walk(struct search *search, uint64_t *random)
{
	struct model *model = &search->model;
	uint32_t rarity[STEP_KIND_COUNT], links = UINT32_MAX;

	for (uint32_t kind = 0; kind < STEP_KIND_COUNT; kind++)
		rarity[kind] = kind == STEP_DELIVER ? 1 : 1u << draw(random, 6);
	for (uint32_t tries = 0;
	     tries < 40 * search->step_count && search->depth < DEPTH_MAX && !model->violation;
	     tries++) {
		const struct step step = search->steps[draw(random, search->step_count)];
		bool uses_link = step.kind == STEP_DELIVER || step.kind == STEP_TEACH;

		if (draw(random, 8 * search->step_count) == 0)
			links = draw(random, 1u << NODES_MAX);
		if (draw(random, rarity[step.kind]) != 0 ||
		    (uses_link && (links >> step.node & 1) != (links >> step.other & 1)))
			continue;
		if (model_step(model, step))
			search->path[search->depth++] = step;
	}
}

static void walk_all(struct search *search, uint32_t count)
{
	const struct state begin = search->model.state;
	uint64_t random = 1;

	for (uint32_t i = 0; i < count && !search->model.violation; i++) {
		search->model.state = begin;
		search->depth = 0;
		walk(search, &random);
		search->visited.count += search->depth;
	}
}

/* Steps that the machine does not allow at that moment are left out. */
static void play(struct search *search, const struct step *story)
{
	for (; story->kind != STEP_KIND_COUNT && !search->model.violation; story++) {
		if (model_step(&search->model, *story))
			search->path[search->depth++] = *story;
	}
	search->visited.count = search->depth;
}

/* Leaves out each step that the violation does not need. */
static void shorten(struct search *search, const struct state *begin)
{
	for (uint32_t skipped = search->depth; skipped-- > 0;) {
		struct model model = { .node_count = search->model.node_count, .state = *begin };

		for (uint32_t i = 0; i < search->depth && !model.violation; i++) {
			if (i != skipped)
				model_step(&model, search->path[i]);
		}
		if (model.violation == search->model.violation)
			memmove(&search->path[skipped], &search->path[skipped + 1],
				(--search->depth - skipped) * sizeof(search->path[0]));
	}
}

static void tell_step(const struct search *search, struct step step)
{
	static const char *const texts[STEP_KIND_COUNT] = {
		[STEP_ELECT] = "asks for votes",
		[STEP_WRITE] = "proposes a write",
		[STEP_CHANGE] = "changes the voters:",
		[STEP_READ] = "begins a read",
		[STEP_CRASH] = "restarts",
		[STEP_WIPE] = "restarts with a new memory",
		[STEP_OFF] = "is off for good",
		[STEP_DELIVER] = "reaches node",
		[STEP_HOLD] = "has its question held back on the way to node",
		[STEP_TEACH] = "sends its table to node",
	};
	static const char *const fates[FATE_COUNT] = { "", ", and the answer is lost",
						       ", and the answer is held back" };

	if (step.kind == STEP_RELEASE) {
		printf("  the late message arrives%s\n", fates[step.third]);
		return;
	}
	printf("  node %u %s", step.node, texts[step.kind]);
	if (step.kind == STEP_CHANGE && step.other < search->model.node_count)
		printf(" +%u", step.other);
	if (step.kind == STEP_CHANGE && step.third < search->model.node_count)
		printf(" -%u", step.third);
	if (step.kind >= STEP_DELIVER)
		printf(" %u%s", step.other, fates[step.third]);
	printf("\n");
}

int main(int argc, char **argv)
{
	static struct search search;
	struct model *model = &search.model;
	uint32_t voters = 3, walks = 0, story = 0, table_bits = 24,
		 counts[sizeof(struct budgets)] = { 2 };
	const struct model_option options[] = {
		{ "--elections", &counts[0], 1, 8 },
		{ "--writes", &counts[1], 0, 4 },
		{ "--changes", &counts[2], 0, 3 },
		{ "--reads", &counts[3], 0, 8 },
		{ "--crashes", &counts[4], 0, 8 },
		{ "--wipes", &counts[5], 0, 8 },
		{ "--offs", &counts[6], 0, 4 },
		{ "--late", &counts[7], 0, 8 },
		{ "--voters", &voters, 1, NODES_MAX },
		{ "--nodes", &model->node_count, 1, NODES_MAX },
		{ "--walks", &walks, 1, 1000000 },
		{ "--table-bits", &table_bits, 16, 32 },
		{ "--story", &story, 1, STORY_COUNT },
		{ 0 },
	};
	struct state begin;

	if (!model_read_options(options, argc, argv) || !visited_init(&search.visited, table_bits))
		return 2;
	model->state.budgets = (struct budgets){
		(uint8_t)counts[0], (uint8_t)counts[1], (uint8_t)counts[2], (uint8_t)counts[3],
		(uint8_t)counts[4], (uint8_t)counts[5], (uint8_t)counts[6], (uint8_t)counts[7],
	};
	if (model->node_count < voters)
		model->node_count = voters;
	model_begin(model, voters);
	begin = model->state;
	list_steps(&search);
	if (story > 0)
		play(&search, model_stories[story - 1]);
	else if (walks > 0)
		walk_all(&search, 1000 * walks);
	else
		search_all(&search);
	printf("%" PRIu64 " states, %" PRIu64 " eras, %" PRIu64 " reads\n", search.visited.count,
	       model->new_eras, model->confirmed_reads);
	if (!model->violation)
		return EXIT_SUCCESS;
	printf("violated: %s\n", model->violation);
	shorten(&search, &begin);
	for (uint32_t i = 0; i < search.depth; i++)
		tell_step(&search, search.path[i]);
	return EXIT_FAILURE;
}
