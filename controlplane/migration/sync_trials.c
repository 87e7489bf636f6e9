/* SPDX-License-Identifier: BSD-3-Clause */
/* Sends trials as padded ACKs of a job that no full sync has. */
#include "controlplane/migration/sync_trials.h"

#include <string.h>

#include "dataplane/wire/wire_format.h"

/* The numbers of copies are odd. */
#define TRIAL_JOB 2u
#define ROUND_MS 1000u
/* A full sync that waits so long for an ACK starts a trial. */
#define OVERDUE_MS 2000u
#define REPEAT_ROUNDS 3u
#define STALLED_ROUNDS 8u
/* This fills a jumbo frame. */
#define TRIAL_SIZE 9216u
/* A node with a stalled channel tries so many others for comparison. */
#define COMPARED_COUNT 2u

/* The ACK's field 'batch' has one of these. */
enum trial_kind { TRIAL_QUESTION = 1, TRIAL_ANSWER = 2 };

static void send_trial(const struct sync_trials *trials, uint64_t to, enum trial_kind kind)
{
	uint8_t bytes[SYNC_FRAME_HEADER_SIZE + TRIAL_SIZE] = { 0 };

	sync_ack_encode(&(struct sync_ack){ .job = TRIAL_JOB, .batch = kind }, bytes);
	trials->syncs->send(trials->syncs->context, to, bytes,
			    sync_frame_seal(bytes, SYNC_FRAME_ACK, TRIAL_SIZE));
}

bool sync_trials_take(struct sync_trials *trials, uint64_t sender, const struct sync_frame *frame)
{
	struct sync_ack ack;
	const bool is_trial = frame->size >= TRIAL_SIZE && sync_ack_decode(&ack, frame) == 0 &&
			      ack.job == TRIAL_JOB;

	if (is_trial && ack.batch == TRIAL_QUESTION) {
		send_trial(trials, sender, TRIAL_ANSWER);
		return true;
	}
	trials->has_answer |= is_trial;
	for (uint32_t i = 1; i < membership_index_end(cluster_members(trials->cluster)); i++) {
		if (trials->members[i].id != sender)
			continue;
		if (is_trial)
			trials->members[i] = (struct sync_trial){ .id = sender };
		else
			trials->members[i].has_advanced = true;
	}
	return is_trial;
}

/* ---- whom to try ---- */

static bool is_stall(enum peer_symptom symptom)
{
	return peer_symptom_without_blame(symptom) == PEER_STALLS;
}

static bool has_overdue_sync(const struct sync_trials *trials, uint64_t id)
{
	for (const struct full_sync *sync = trials->syncs->first; sync; sync = sync->next) {
		if (sync->is_source && sync->name.peer == id &&
		    sync->batch_acked < sync->batch_last &&
		    cluster_now(trials->cluster) >= sync->source.waiting_ms + OVERDUE_MS)
			return true;
	}
	return false;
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
	       nodes_are_linked(cluster_self(cluster), &member->node) &&
	       (member->node.features & cluster_self(cluster)->features & WIRE_FEATURE_TRIALS);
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

	if (cluster_now(trials->cluster) < trials->round_at_ms)
		return;
	trials->round_at_ms = cluster_now(trials->cluster) + ROUND_MS;
	to_compare = judge_all(trials) ? COMPARED_COUNT : 0;
	memset(is_reported, 0, sizeof(is_reported));
	collect_reported(trials, is_reported);
	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		struct sync_trial *trial = &trials->members[i];
		const bool is_doubted = trial->symptom != PEER_SOUND || trial->round_count > 0 ||
					is_reported[i] || has_overdue_sync(trials, trial->id);

		if (!may_try(trials->cluster, membership_at(members, i)) ||
		    (!is_doubted && to_compare == 0))
			continue;
		to_compare -= !is_doubted;
		if (trial->round_count++ % REPEAT_ROUNDS == 0)
			send_trial(trials, trial->id, TRIAL_QUESTION);
	}
}

enum peer_symptom sync_trials_symptom(const struct sync_trials *trials, uint32_t index)
{
	const struct member *member = membership_at(cluster_members(trials->cluster), index);

	return member && member->node.id == trials->members[index].id
		       ? trials->members[index].symptom
		       : PEER_SOUND;
}
