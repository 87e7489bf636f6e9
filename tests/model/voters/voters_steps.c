/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs one step of the model through raft.c, and checks what it commits and confirms. */
#include <assert.h>
#include <string.h>

#include "tests/model/voters/voters.h"

/* One node's machine during a step. */
struct run {
	struct model *model;
	uint8_t index;
	struct node *node;
	struct raft raft;
	uint8_t result;
	struct message answer;
};

/* ---- small forms of the machine's structs ---- */

static struct term pack_term(struct raft_term term)
{
	return (struct term){ (uint8_t)term.number, (uint8_t)term.storage_id };
}

static struct raft_term unpack_term(struct term term)
{
	return (struct raft_term){ term.number, term.storage_id };
}

static bool is_same(struct term a, struct term b)
{
	return a.number == b.number && a.storage_id == b.storage_id;
}

static void pack_voters(uint8_t *memories, const struct raft_voters *voters)
{
	for (uint32_t i = 0; i < voters->count; i++)
		memories[voters->ids[i].node - 1] = (uint8_t)voters->ids[i].storage_id;
}

static void unpack_voters(struct raft_voters *voters, const uint8_t *memories)
{
	voters->count = 0;
	for (uint32_t i = 0; i < NODES_MAX; i++) {
		if (memories[i] != 0)
			voters->ids[voters->count++] = (struct raft_id){ i + 1, memories[i] };
	}
}

static struct entry pack_entry(const struct raft_entry *entry)
{
	struct entry packed = { pack_term(entry->era),
				(uint8_t)entry->index,
				entry->size > 0 ? entry->payload[0] : 0,
				{ 0 } };

	assert(entry->index < INDEX_MAX);
	pack_voters(packed.memories, &entry->voters);
	return packed;
}

static void unpack_entry(struct raft_entry *entry, const struct entry *packed)
{
	entry->era = unpack_term(packed->era);
	entry->index = packed->index;
	entry->size = packed->write != 0;
	entry->payload[0] = packed->write;
	unpack_voters(&entry->voters, packed->memories);
}

static void unpack_base(struct raft_base *base, const struct disk *disk)
{
	base->era = unpack_term(disk->base.era);
	base->era_index = disk->era_index;
	base->index = disk->base.index;
	unpack_voters(&base->voters, disk->base.memories);
}

static struct disk pack_disk(const struct raft_saved *saved, uint8_t result)
{
	struct disk disk = {
		.storage_id = (uint8_t)saved->id.storage_id,
		.term = pack_term(saved->term),
		.base = { pack_term(saved->base.era), (uint8_t)saved->base.index, result, { 0 } },
		.era_index = (uint8_t)saved->base.era_index,
		.pending_term = pack_term(saved->pending_term),
	};

	pack_voters(disk.base.memories, &saved->base.voters);
	if (saved->pending_term.number != 0)
		disk.pending = pack_entry(&saved->pending);
	return disk;
}

/* ---- checks ---- */

/* The place of the era among those that have committed an entry; 'era_count' if it has not. */
static uint32_t rank_of(const struct state *state, struct term era)
{
	uint32_t rank = 0;

	while (rank < state->era_count && !is_same(state->eras[rank], era))
		rank++;
	return rank;
}

static bool is_superseded(const struct state *state, struct term era)
{
	return rank_of(state, era) + 1 < state->era_count;
}

/* A new era may forget writes, because it is reported. Reads that began before it need not see them either. */
static void begin_era(struct model *model, struct term era, uint8_t result)
{
	struct state *state = &model->state;

	assert(state->era_count < ERAS_MAX);
	state->eras[state->era_count++] = era;
	state->committed = result;
	for (uint32_t i = 0; i < NODES_MAX; i++)
		state->nodes[i].read_needs = 0;
	model->new_eras++;
}

static void check_commit(struct run *run, const struct entry *entry)
{
	struct state *state = &run->model->state;
	uint32_t rank = rank_of(state, entry->era);
	struct entry *known;

	if (rank == state->era_count)
		begin_era(run->model, entry->era, run->result);
	known = &state->history[rank][entry->index];
	if (known->index != 0 && memcmp(known, entry, sizeof(*entry)) != 0)
		run->model->violation =
			"two different entries are committed at one index of an era";
	else if (known->index == 0 && run->node->is_proposal_stale)
		run->model->violation = "an era commits a new entry after the next era has begun";
	*known = *entry;
	if (rank + 1 == state->era_count)
		state->committed |= entry->write;
}

static void check_read(struct run *run)
{
	struct node *node = run->node;

	if (node->read_round != 0 && raft_has_confirmed(&run->raft, node->read_round)) {
		run->model->confirmed_reads++;
		if (node->is_read_stale)
			run->model->violation =
				"an era confirms a read after the next era has begun";
		else if (node->read_needs & ~run->result)
			run->model->violation = "a confirmed read misses a committed entry";
	} else if (run->raft.role == RAFT_LEADER) {
		return;
	}
	node->read_round = node->read_needs = node->is_read_stale = 0;
}

/* ---- the machine's host ---- */

static void on_send(void *context, uint64_t to, const struct raft_message *message)
{
	struct run *run = context;
	bool is_question = message->kind == RAFT_VOTE || message->kind == RAFT_APPEND;
	struct message packed = {
		.kind = (uint8_t)message->kind,
		.from = run->index,
		.storage_id = (uint8_t)message->from.storage_id,
		.to = is_question ? 0 : (uint8_t)(to - 1),
		.term = pack_term(message->term),
		.era = pack_term(message->position.era),
		.index = (uint8_t)message->position.index,
		.pending_term = pack_term(message->position.pending_term),
		.round = (uint8_t)message->round,
		.is_granted = message->is_granted,
	};

	if (message->entry)
		packed.entry = pack_entry(message->entry);
	*(is_question ? &run->node->question : &run->answer) = packed;
}

static void on_apply(void *context, const struct raft_entry *entry)
{
	struct run *run = context;
	const struct entry packed = pack_entry(entry);

	if (raft_term_compare(entry->era, run->raft.saved.base.era) == 0)
		check_commit(run, &packed);
	run->result |= packed.write;
}

/* Any node may teach any other at any time, so the model ignores this. */
static void on_catch_up(void *context, uint64_t node, const struct raft_position *position)
{
	(void)context, (void)node, (void)position;
}

static bool on_is_off(void *context, uint64_t node)
{
	const struct run *run = context;

	return run->model->state.nodes[node - 1].is_off;
}

/* ---- running a node ---- */

static void load(struct run *run, struct model *model, uint8_t index)
{
	struct node *node = &model->state.nodes[index];
	struct raft *raft = &run->raft;

	run->model = model;
	run->index = index;
	run->node = node;
	run->result = node->now.base.write;
	run->answer = (struct message){ 0 };
	raft->host = (struct raft_host){ run, on_send, on_apply, on_catch_up, on_is_off };
	raft->saved.id = (struct raft_id){ index + 1u, node->now.storage_id };
	raft->saved.term = unpack_term(node->now.term);
	raft->saved.pending_term = unpack_term(node->now.pending_term);
	unpack_base(&raft->saved.base, &node->now);
	unpack_entry(&raft->saved.pending, &node->now.pending);
	unpack_entry(&raft->proposal, &node->proposal);
	raft->is_unsaved = false;
	raft->may_be_outdated = false; /* It only withholds votes, as a lost message does. */
	raft->heartbeat_ms = RAFT_HEARTBEAT_MS;
	raft->election_ms = RAFT_ELECTION_MS;
	raft->role = (enum raft_role)node->role;
	raft->leader = raft->until_ms = raft->due_ms = raft->retry_ms = raft->elections = 0;
	raft->is_ready = node->is_ready;
	raft->is_proposing = node->proposal.index != 0;
	raft->round = node->round;
	raft->answered_round = node->answered_round;
	raft->ask_silent_at_ms = 0; /* An APPEND that is left out is like a lost one. */
	for (uint32_t i = 0; i < NODES_MAX; i++)
		raft->answers[i] =
			(struct raft_answer){ .storage_id = node->answers[i].storage_id,
					      .round = node->answers[i].round,
					      .has_accepted = node->answers[i].has_accepted };
}

static void store(struct run *run)
{
	const struct raft *raft = &run->raft;
	struct node *node = run->node;
	struct entry proposal = { 0 };

	check_read(run);
	if (raft->is_proposing)
		proposal = pack_entry(&raft->proposal);
	if (memcmp(&proposal, &node->proposal, sizeof(proposal)) != 0)
		node->is_proposal_stale =
			raft->is_proposing && is_superseded(&run->model->state, proposal.era);
	node->proposal = proposal;
	node->now = pack_disk(&raft->saved, run->result);
	if (raft->is_unsaved)
		node->file = node->now;
	node->role = (uint8_t)raft->role;
	node->is_ready = raft->is_ready;
	node->round = raft->role == RAFT_LEADER ? (uint8_t)raft->round : 0;
	node->answered_round = (uint8_t)raft->answered_round;
	for (uint32_t i = 0; i < NODES_MAX; i++) {
		node->answers[i].storage_id = (uint8_t)raft->answers[i].storage_id;
		node->answers[i].round = (uint8_t)raft->answers[i].round;
		node->answers[i].has_accepted = raft->answers[i].has_accepted;
	}
	if (raft->role == RAFT_FOLLOWER)
		node->question = (struct message){ 0 };
}

static void deliver(struct model *model, struct message packed, enum fate fate)
{
	struct raft_entry entry;
	struct run run;
	struct raft_message message = {
		.kind = (enum raft_kind)packed.kind,
		.from = { packed.from + 1u, packed.storage_id },
		.term = unpack_term(packed.term),
		.position = { unpack_term(packed.era), packed.index,
			      unpack_term(packed.pending_term) },
		.round = packed.round,
		.is_granted = packed.is_granted,
	};

	if (model->state.nodes[packed.to].is_off)
		return;
	unpack_entry(&entry, &packed.entry);
	message.entry = packed.entry.index != 0 ? &entry : NULL;
	load(&run, model, packed.to);
	raft_take(&run.raft, 0, &message);
	store(&run);
	if (run.answer.kind != 0 && fate == FATE_ARRIVES)
		deliver(model, run.answer, FATE_LOST);
	else if (fate == FATE_HELD)
		model->state.late = run.answer;
}

/* ---- steps ---- */

static bool spend(uint8_t *budget)
{
	if (*budget == 0)
		return false;
	--*budget;
	return true;
}

static bool change_voters(struct run *run, struct step step)
{
	const struct state *state = &run->model->state;
	uint8_t memories[NODES_MAX];
	struct raft_voters voters;

	memcpy(memories, run->node->now.base.memories, sizeof(memories));
	if (step.third < run->model->node_count)
		memories[step.third] = 0;
	if (step.other < run->model->node_count && !state->nodes[step.other].is_off)
		memories[step.other] = state->nodes[step.other].now.storage_id;
	unpack_voters(&voters, memories);
	if (voters.count == 0 || raft_voters_equal(&voters, &run->raft.saved.base.voters))
		return false;
	raft_propose(&run->raft, 0, &voters, NULL, 0);
	return true;
}

static bool begin_read(struct run *run)
{
	const struct state *state = &run->model->state;
	struct node *node = run->node;

	node->read_round = (uint8_t)raft_next_round(&run->raft);
	node->read_needs = state->committed;
	node->is_read_stale = is_superseded(state, node->now.base.era);
	run->raft.until_ms = 1; /* its time is not over, so the tick sends a heartbeat */
	raft_tick(&run->raft, 0);
	return true;
}

/* The steps that a node makes by itself. */
static bool act(struct model *model, struct step step)
{
	struct state *state = &model->state;
	const struct node *node = &state->nodes[step.node];
	bool may_propose = node->role == RAFT_LEADER && node->is_ready && node->proposal.index == 0;
	struct run run;

	if (step.kind == STEP_ELECT && node->now.base.era.number != 0 &&
	    spend(&state->budgets.elections)) {
		load(&run, model, step.node);
		raft_campaign(&run.raft, 0);
	} else if (step.kind == STEP_WRITE && may_propose && spend(&state->budgets.writes)) {
		const uint8_t write = (uint8_t)(1u << state->write_count++);

		load(&run, model, step.node);
		raft_propose(&run.raft, 0, &run.raft.saved.base.voters, &write, 1);
	} else if (step.kind == STEP_CHANGE && may_propose && state->budgets.changes > 0) {
		load(&run, model, step.node);
		if (!change_voters(&run, step))
			return false;
		state->budgets.changes--;
	} else if (step.kind == STEP_READ && node->role == RAFT_LEADER && node->read_round == 0 &&
		   spend(&state->budgets.reads)) {
		load(&run, model, step.node);
		begin_read(&run);
	} else {
		return false;
	}
	store(&run);
	return true;
}

static bool end_process(struct model *model, struct step step)
{
	struct state *state = &model->state;
	struct node *node = &state->nodes[step.node];
	struct disk file = node->file;

	if (step.kind == STEP_CRASH && spend(&state->budgets.crashes))
		*node = (struct node){ .now = file, .file = file };
	else if (step.kind == STEP_OFF && spend(&state->budgets.offs))
		*node = (struct node){ .is_off = true };
	else if (step.kind == STEP_WIPE && spend(&state->budgets.wipes))
		*node = (struct node){ .now.storage_id = ++state->memory_count,
				       .file.storage_id = state->memory_count };
	else
		return false;
	return true;
}

static bool teach(struct model *model, struct step step)
{
	const struct disk *teacher = &model->state.nodes[step.node].now;
	struct raft_base base;
	struct run run;

	if (model->state.nodes[step.other].is_off)
		return false;
	load(&run, model, step.other);
	unpack_base(&base, teacher);
	if (!raft_install(&run.raft, 0, &base))
		return false;
	run.result = teacher->base.write;
	store(&run);
	return true;
}

static bool send_question(struct model *model, struct step step)
{
	struct state *state = &model->state;
	const struct node *node = &state->nodes[step.node];
	struct message question = node->question;
	bool holds = step.kind == STEP_HOLD || step.third == FATE_HELD;

	if (question.kind == 0 || node->now.base.memories[step.other] == 0 ||
	    (holds && (state->late.kind != 0 || !spend(&state->budgets.late))))
		return false;
	question.to = step.other;
	if (step.kind == STEP_HOLD)
		state->late = question;
	else
		deliver(model, question, (enum fate)step.third);
	return true;
}

static bool release(struct model *model, enum fate fate)
{
	const struct message late = model->state.late;

	if (late.kind == 0 || fate == FATE_HELD)
		return false;
	model->state.late = (struct message){ 0 };
	deliver(model, late, fate);
	return true;
}

bool model_step(struct model *model, struct step step)
{
	if (step.kind == STEP_RELEASE)
		return release(model, (enum fate)step.third);
	if (model->state.nodes[step.node].is_off)
		return false;
	switch (step.kind) {
	case STEP_CRASH:
	case STEP_WIPE:
	case STEP_OFF:
		return end_process(model, step);
	case STEP_DELIVER:
	case STEP_HOLD:
		return send_question(model, step);
	case STEP_TEACH:
		return teach(model, step);
	default:
		return act(model, step);
	}
}

void model_begin(struct model *model, uint32_t voter_count)
{
	struct state *state = &model->state;
	struct disk disk = { .term = { 1, 1 }, .base = { .era = { 1, 1 }, .index = 1 } };

	for (uint32_t i = 0; i < voter_count; i++)
		disk.base.memories[i] = (uint8_t)(i + 1);
	for (uint32_t i = 0; i < model->node_count; i++) {
		disk.storage_id = ++state->memory_count;
		state->nodes[i].now = state->nodes[i].file = disk;
	}
	state->eras[state->era_count++] = disk.base.era;
}
