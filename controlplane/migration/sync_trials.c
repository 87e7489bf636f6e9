/* SPDX-License-Identifier: BSD-3-Clause */
/* Opens a pipe for each trial, and counts the rounds in which none passes. */
#include "controlplane/migration/sync_trials.h"

#include <string.h>

#include "dataplane/wire/wire_format.h"

#define ROUND_MS 1000u
/* A full sync that waits so long for an ACK starts a trial. */
#define OVERDUE_MS 2000u
/* A trial that was asked for is late after the first time. Its result holds for the second. */
#define ASKED_MS 700u
#define RESULT_MS 2000u
#define REPEAT_ROUNDS 3u
#define STALLED_ROUNDS 8u
/* This fills a jumbo frame. */
#define TRIAL_SIZE 9216u
/* A node with a stalled channel tries so many others for comparison. */
#define COMPARED_COUNT 2u

/* ---- the pipe of a trial ---- */

struct trial_pipe {
	struct pipe pipe;
	struct trial_pipe *next;
	uint64_t node;
	uint64_t until_ms;
	uint8_t in[PIPE_OVERHEAD + TRIAL_SIZE];
	uint8_t out[PIPE_OVERHEAD + TRIAL_SIZE];
};

/* The other node sends a long frame, the opener sends one back, and an empty one confirms it. */
static uint32_t step_trial(struct pipe *pipe)
{
	struct trial_pipe *trial = (struct trial_pipe *)pipe;
	struct pipe_wire *wire = &pipe->wire;
	struct pipe_frame frame;

	if (wire->is_opener && wire->frames_in >= 2)
		pipe->report.scan_count = 1;
	else if (wire->unsent_size == 0 && wire->frames_out + wire->is_opener <= wire->frames_in)
		pipe_wire_send(wire, PIPE_TRIAL, trial->out,
			       wire->frames_out == 0 ? TRIAL_SIZE : 0);
	return pipe_wire_receive(wire, trial->in, sizeof(trial->in), &frame) ? 0
									     : MOVER_NO_WAIT_LIMIT;
}

static struct pipe *create_trial(struct sync_trials *trials, uint64_t node)
{
	static const struct pipe_role role = { .step = step_trial };
	const struct full_syncs *syncs = trials->syncs;
	struct trial_pipe *trial =
		pipe_create(&role, syncs->pipes, syncs->world, sizeof(*trial), sizeof(*trial));

	if (!trial)
		return NULL;
	trial->next = trials->pipes;
	trial->node = node;
	trial->until_ms = cluster_now(trials->cluster) + syncs->options->silence_ms_max;
	trials->pipes = trial;
	return &trial->pipe;
}

static void open_trial(struct sync_trials *trials, uint64_t node)
{
	struct pipe *pipe = create_trial(trials, node);

	if (pipe)
		pipe_open(pipe, node, SYNC_TRIAL_COPY, 0);
}

struct pipe *sync_trials_accept(struct sync_trials *trials, uint64_t sender,
				const struct pipe_ticket *ticket)
{
	struct pipe *pipe = create_trial(trials, sender);

	if (pipe)
		pipe_accept(pipe, ticket);
	return pipe;
}

/* Returns the unused entry of this node itself for a node that is no member. */
static struct sync_trial *trial_of(struct sync_trials *trials, uint64_t id)
{
	const struct membership *members = cluster_members(trials->cluster);

	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		if (trials->members[i].id == id)
			return &trials->members[i];
	}
	return &trials->members[0];
}

static void note_answer(struct sync_trials *trials, uint64_t sender)
{
	struct sync_trial *trial = trial_of(trials, sender);

	trials->has_answer = true;
	*trial = (struct sync_trial){ .id = sender,
				      .result = TRIAL_HAS_PASSED,
				      .result_until_ms = cluster_now(trials->cluster) + RESULT_MS };
}

enum trial_result sync_trials_ask(struct sync_trials *trials, uint64_t node)
{
	struct sync_trial *trial = trial_of(trials, node);
	const uint64_t now_ms = cluster_now(trials->cluster);

	if (now_ms >= trial->result_until_ms) {
		trial->result = TRIAL_IS_OPEN;
		trial->result_until_ms = now_ms + ASKED_MS + RESULT_MS;
		open_trial(trials, node);
	} else if (trial->result == TRIAL_IS_OPEN && now_ms + RESULT_MS >= trial->result_until_ms) {
		trial->result = TRIAL_IS_LATE;
	}
	return trial->result;
}

/* Returns whether the trial is over. */
static bool watch_trial(struct sync_trials *trials, struct trial_pipe *trial)
{
	const struct pipe_report report = pipe_read_report(&trial->pipe);
	const struct pipe_host *host = trials->syncs->pipes;
	const bool is_late = cluster_now(trials->cluster) >= trial->until_ms;

	if (report.scan_count > 0)
		note_answer(trials, trial->node);
	else if (is_late && trial->pipe.wire.is_opener)
		host->shorten(host->context, trial->node);
	return report.scan_count > 0 || is_late || report.reason != MIGRATION_NO_REASON;
}

static void destroy_trial(struct trial_pipe **link)
{
	struct trial_pipe *trial = *link;

	*link = trial->next;
	pipe_destroy(&trial->pipe);
}

static void watch_trials(struct sync_trials *trials)
{
	for (struct trial_pipe **link = &trials->pipes; *link;) {
		struct pipe *pipe = &(*link)->pipe;

		if ((pipe_is_ending(pipe) || watch_trial(trials, *link)) && pipe_end(pipe))
			destroy_trial(link);
		else
			link = &(*link)->next;
	}
}

void sync_trials_fini(struct sync_trials *trials)
{
	while (trials->pipes)
		destroy_trial(&trials->pipes);
}

/* ---- whom to try ---- */

static bool is_stall(enum peer_symptom symptom)
{
	return peer_symptom_without_blame(symptom) == PEER_STALLS;
}

/* A full sync whose pipe is refused or breaks does not wait, so a failed one counts at once. */
static void note_sync(struct sync_trials *trials, const struct full_sync *sync)
{
	const uint64_t waited_ms = cluster_now(trials->cluster) - sync->waiting_ms;
	const bool is_overdue = sync->reason == MIGRATION_PEER_SILENT ||
				(sync->batch_acked < sync->batch_last && waited_ms >= OVERDUE_MS);
	struct sync_trial *trial = trial_of(trials, sync->name.peer);

	trial->has_overdue_sync |= is_overdue;
	/* The first acknowledgement is that of the ticket, which is short. */
	trial->has_advanced |= sync->batch_acked > 1 && waited_ms < ROUND_MS;
}

/* Marks each member of which another one reports a stall, or which reports one of this node. */
static void collect_reported(const struct sync_trials *trials, bool is_reported[NODE_COUNT_MAX])
{
	const struct membership *members = cluster_members(trials->cluster);

	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		const struct member *reporter = membership_living_at(members, i);

		if (!reporter || reporter->node.health.paths.symptoms[0] < PEER_STALLS)
			continue;
		for (uint32_t k = 0; k < membership_index_end(members); k++) {
			const struct member *member = membership_living_at(members, k);

			if (member &&
			    is_stall(node_symptom_towards(&reporter->node, &member->node)))
				is_reported[k == 0 ? i : k] = true;
		}
	}
}

/* A member that misses probes, too, is left to gossip and to polls. */
static bool may_try(const struct cluster *cluster, const struct member *member)
{
	return member_answers(cluster, member) &&
	       nodes_are_linked(cluster_self(cluster), &member->node);
}

/* ---- rounds ---- */

static void judge(const struct sync_trials *trials, struct sync_trial *trial)
{
	if (trial->symptom == PEER_STALLS && trials->has_answer)
		trial->symptom = PEER_STALLS_ALONE;
	else if (trial->symptom == PEER_SOUND && trial->round_count >= STALLED_ROUNDS)
		trial->symptom = PEER_STALLS;
}

/* Returns whether any channel stalls. */
static bool judge_all(struct sync_trials *trials)
{
	const struct membership *members = cluster_members(trials->cluster);
	bool has_stall = false;

	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);
		struct sync_trial *trial = &trials->members[i];

		if (!member || member->node.id != trial->id)
			*trial = (struct sync_trial){ .id = member ? member->node.id : 0 };
		if (!may_try(trials->cluster, member))
			trial->round_count = 0;
		else if (trial->has_advanced && trial->round_count > 0 &&
			 trial->symptom == PEER_SOUND)
			trial->round_count = 1;
		trial->has_advanced = false;
		judge(trials, trial);
		has_stall |= trial->round_count > 0 && trial->symptom == PEER_STALLS;
	}
	trials->has_answer = false;
	return has_stall;
}

void sync_trials_run(struct sync_trials *trials)
{
	const struct membership *members = cluster_members(trials->cluster);
	bool is_reported[NODE_COUNT_MAX];
	uint32_t to_compare;

	watch_trials(trials);
	for (const struct full_sync *sync = trials->syncs->first; sync; sync = sync->next) {
		if (sync->is_source)
			note_sync(trials, sync);
	}
	if (cluster_now(trials->cluster) < trials->round_at_ms)
		return;
	trials->round_at_ms = cluster_now(trials->cluster) + ROUND_MS;
	to_compare = judge_all(trials) ? COMPARED_COUNT : 0;
	memset(is_reported, 0, sizeof(is_reported));
	collect_reported(trials, is_reported);
	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		struct sync_trial *trial = &trials->members[i];
		const bool is_doubted = trial->symptom != PEER_SOUND || trial->round_count > 0 ||
					is_reported[i] || trial->has_overdue_sync;

		trial->has_overdue_sync = false;
		if (!may_try(trials->cluster, membership_at(members, i)) ||
		    (!is_doubted && to_compare == 0))
			continue;
		to_compare -= !is_doubted;
		if (trial->round_count++ % REPEAT_ROUNDS == 0)
			open_trial(trials, trial->id);
	}
}

enum peer_symptom sync_trials_symptom(const struct sync_trials *trials, uint32_t index)
{
	const struct member *member = membership_at(cluster_members(trials->cluster), index);

	return member && member->node.id == trials->members[index].id
		       ? trials->members[index].symptom
		       : PEER_SOUND;
}
