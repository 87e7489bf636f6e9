/* SPDX-License-Identifier: BSD-3-Clause */
/* A run over all partitions: each one's command is looked after, then its role takes a step. */
#include "controlplane/copies/keeper.h"

#include <assert.h>
#include <stdlib.h>

#include "controlplane/copies/keeper_state.h"

/* Between two runs: at rest, while something is under way, and right after a worker got a command. */
#define REST_US 50000u
#define BUSY_US 10000u
#define COMMAND_US 250u
#define COMMAND_FRESH_MS 5u
/* A thread that has not run for so long knows nothing about the silence of others. */
#define STILL_MS 500u
/* Requests wait for a hand-over for so long at most; then they are refused. */
#define PARKING_MS 1000u

#define TO(role) STATE_MACHINE_TO(KEEPER_##role)

static const struct state_machine_kind role_kind = {
	.name = "keeper",
	.state_count = KEEPER_ROLE_COUNT,
	.state_names = { "idle", "owning", "following", "closed", "claiming", "promoting", "dropping", "vacating" },
	.allowed = {
		[KEEPER_IDLE] = TO(OWNING) | TO(FOLLOWING) | TO(VACATING),
		[KEEPER_OWNING] = TO(IDLE) | TO(CLOSED),
		[KEEPER_FOLLOWING] = TO(CLOSED) | TO(DROPPING) | TO(IDLE),
		[KEEPER_CLOSED] = TO(FOLLOWING) | TO(CLAIMING) | TO(DROPPING),
		[KEEPER_CLAIMING] = TO(CLOSED) | TO(PROMOTING) | TO(DROPPING),
		[KEEPER_PROMOTING] = TO(OWNING) | TO(CLOSED),
		[KEEPER_DROPPING] = TO(IDLE),
		[KEEPER_VACATING] = TO(IDLE),
	},
};

static void run_within(struct keeper *keeper, uint64_t us)
{
	if (us < keeper->wait_us)
		keeper->wait_us = us;
}

void keeper_move(struct keeper *keeper, struct kept *kept, enum keeper_role role)
{
	state_machine_move(&kept->machine, role, kept);
	kept->since_ms = keeper->now_ms;
	kept->has_ballot &= role == KEEPER_PROMOTING || role == KEEPER_OWNING;
	run_within(keeper, COMMAND_US);
	log_debug(keeper->options.log, "copies", "role", "node=%s partition=%u role=%s entry=%u.%u",
		  gossip_self(keeper->gossip)->name, kept->partition,
		  state_machine_state_name(&kept->machine), kept->entry.epoch, kept->entry.change);
}

bool keeper_is_due(const struct keeper *keeper, uint64_t *at_ms, uint32_t interval_ms)
{
	if (keeper->now_ms < *at_ms)
		return false;
	*at_ms = keeper->now_ms + interval_ms;
	return true;
}

static bool is_owner(const struct kept *kept)
{
	return kept_is(kept, KEEPER_OWNING) || kept_is(kept, KEEPER_PROMOTING);
}

/* ---- commands ---- */

struct partition_command *keeper_command(struct keeper *keeper, struct kept *kept,
					 enum partition_command_kind kind)
{
	assert(kept->command_state == COMMAND_NONE);
	kept->command = (struct partition_command){ .kind = kind, .partition = kept->partition };
	kept->command_state = COMMAND_WAITING;
	kept->command_ms = keeper->now_ms;
	kept->barrier = dataplane_barrier(keeper->options.dataplane);
	return &kept->command;
}

static void submit(struct keeper *keeper, struct kept *kept)
{
	struct dataplane *dataplane = keeper->options.dataplane;

	if (kept->command_state == COMMAND_WAITING &&
	    dataplane_barrier_passed(dataplane, kept->barrier) &&
	    dataplane_submit(dataplane, &kept->command) == 0)
		kept->command_state = COMMAND_SUBMITTED;
	if (kept->command_state != COMMAND_NONE &&
	    keeper->now_ms < kept->command_ms + COMMAND_FRESH_MS)
		run_within(keeper, COMMAND_US);
}

static void conclude(struct keeper *keeper, struct kept *kept)
{
	if (kept->command_state != COMMAND_SUBMITTED || !partition_command_is_done(&kept->command))
		return;
	kept->command_state = COMMAND_NONE;
	if (is_owner(kept))
		owner_done(keeper, kept);
	else
		backup_done(keeper, kept);
}

/* ---- one partition ---- */

static bool is_mine(const struct keeper *keeper, const struct kept *kept)
{
	return partition_map_owner(keeper->map, kept->partition) == keeper->self.id;
}

static void step_idle(struct keeper *keeper, struct kept *kept)
{
	const struct keeper_host *host = &keeper->options.host;

	if (host->is_migrating(host->context, kept->partition))
		return;
	if (partition_set_has(cluster_held(keeper->options.cluster), kept->partition)) {
		if (is_mine(keeper, kept) && keeper->backups_wanted > 0)
			owner_begin(keeper, kept);
	} else if (kept->backup.offer.kind != 0) {
		backup_take_offer(keeper, kept);
	} else {
		vacancy_step(keeper, kept);
	}
}

static void step(struct keeper *keeper, struct kept *kept)
{
	if (kept_is(kept, KEEPER_IDLE))
		step_idle(keeper, kept);
	else if (kept_is(kept, KEEPER_VACATING))
		vacancy_step(keeper, kept);
	else if (is_owner(kept))
		owner_step(keeper, kept);
	else
		backup_step(keeper, kept);
}

static void end_parking(struct keeper *keeper, struct kept *kept)
{
	bool goes_on =
		kept_is(kept, KEEPER_OWNING)
			? kept->command_state != COMMAND_NONE
			: is_mine(keeper, kept) && keeper->now_ms < kept->since_ms + PARKING_MS;

	if (goes_on)
		return;
	cluster_publish(keeper->options.cluster);
	kept->is_parking = dataplane_set_access(keeper->options.dataplane, kept->partition,
						PARTITION_BY_ROUTE) != 0;
}

static void follow_news(struct keeper *keeper, struct kept *kept)
{
	if (kept->news.epoch != 0)
		keeper->are_routes_old |= cluster_learn(keeper->options.cluster, &kept->news);
	kept->news.epoch = 0;
}

/* Those that the members have decided on: only they may take over. */
static uint32_t count_backups(const struct kept *kept)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++)
		count += is_owner(kept) && kept->entry.backups[i].id != 0;
	return count;
}

static void run_one(struct keeper *keeper, struct kept *kept)
{
	follow_news(keeper, kept);
	conclude(keeper, kept);
	if (kept->is_parking)
		end_parking(keeper, kept);
	if (kept->command_state == COMMAND_NONE)
		step(keeper, kept);
	assert(keeper->has_lanes || kept_is(kept, KEEPER_IDLE) || kept_is(kept, KEEPER_VACATING));
	dataplane_set_backups(keeper->options.dataplane, kept->partition, count_backups(kept));
	submit(keeper, kept);
	if (kept->has_ballot)
		keeper_ask(keeper, kept);
	if (kept->is_wanted && !is_mine(keeper, kept) &&
	    keeper_is_due(keeper, &kept->want_at_ms, KEEPER_REPEAT_MS))
		keeper_say(keeper, partition_map_owner(keeper->map, kept->partition),
			   COPY_NOTE_WANT, kept, 1);
	if (!keeper_view(keeper, kept->partition).is_settled)
		run_within(keeper, BUSY_US);
}

/* ---- all partitions ---- */

/* Lanes make reads slower. A cache without copies only votes on lost partitions, and needs none. */
static bool needs_lanes(const struct keeper *keeper)
{
	return keeper->is_asked_for_lanes || cluster_backups_wanted(keeper->options.cluster) > 0 ||
	       !cluster_config_of(keeper->options.cluster)->self.health.is_cache;
}

static bool make_roles(struct keeper *keeper, uint32_t partition_count)
{
	keeper->kept = calloc(partition_count, sizeof(*keeper->kept));
	for (uint32_t p = 0; keeper->kept && p < partition_count; p++) {
		keeper->kept[p].partition = p;
		state_machine_init(&keeper->kept[p].machine, &role_kind, KEEPER_IDLE);
	}
	return keeper->kept != NULL;
}

/* Makes what is missing. False: no memory. */
static bool start(struct keeper *keeper)
{
	const struct cluster_config *config = cluster_config_of(keeper->options.cluster);
	const struct copy_settings settings = { KEEPER_LEASE_MS, config->acknowledges_locally };

	if (!keeper->has_lanes && needs_lanes(keeper)) {
		if (dataplane_keep_copies(keeper->options.dataplane, &settings) != 0)
			return false;
		keeper->has_lanes = true;
		cluster_publish(keeper->options.cluster);
	}
	return keeper->kept || make_roles(keeper, config->partition_count);
}

static bool has_work(const struct keeper *keeper)
{
	for (uint32_t p = 0; p < keeper->map->partition_count; p++) {
		if (cluster_vacancy(keeper->options.cluster, p) != CLUSTER_NO_VACANCY)
			return true;
	}
	return keeper->is_addressed || cluster_backups_wanted(keeper->options.cluster) > 0;
}

static uint32_t count_sending(const struct kept *kept)
{
	uint32_t count = 0;

	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		const struct sent_copy *copy = &kept->owner.copies[slot];

		count += copy->state != SENT_NONE && !copy->is_named;
	}
	return count;
}

static void run_all(struct keeper *keeper)
{
	uint32_t sending_count = 0;
	bool is_keeping = false;

	keeper_look_at_members(keeper);
	if (keeper->has_lanes)
		dataplane_set_copy_pace(keeper->options.dataplane, *keeper->options.bytes_per_s,
					keeper->options.cpu_permille);
	for (uint32_t p = 0; p < keeper->map->partition_count; p++) {
		run_one(keeper, &keeper->kept[p]);
		sending_count += count_sending(&keeper->kept[p]);
		is_keeping |= !kept_is(&keeper->kept[p], KEEPER_IDLE);
	}
	keeper->sending_count = sending_count;
	if (keeper->candidate_count > 0)
		keeper->counters.deposals = keeper->deposals;
	keeper_run_probes(keeper);
	if (keeper->probes)
		run_within(keeper, BUSY_US);
	cluster_set_keeping(keeper->options.cluster, is_keeping);
	if (keeper->are_routes_old)
		cluster_publish(keeper->options.cluster);
	keeper->are_routes_old = false;
	keeper_send_all(keeper);
}

void keeper_run(struct keeper *keeper)
{
	enum cluster_phase phase = cluster_phase(keeper->options.cluster);

	keeper->now_ms = world_now_ms(keeper->options.world);
	if (keeper->now_ms < keeper->ran_ms + keeper->wait_us / 1000)
		return;
	if (keeper->now_ms > keeper->ran_ms + STILL_MS)
		keeper->awake_ms = keeper->now_ms;
	keeper->ran_ms = keeper->now_ms;
	keeper->wait_us = REST_US;
	if ((phase == CLUSTER_MEMBER || phase == CLUSTER_LEAVING) &&
	    (keeper->kept || has_work(keeper)) && start(keeper))
		run_all(keeper);
}

uint64_t keeper_wait_us(const struct keeper *keeper)
{
	uint64_t past_us = (world_now_ms(keeper->options.world) - keeper->ran_ms) * 1000;

	if (!keeper->kept)
		return UINT64_MAX;
	return past_us < keeper->wait_us ? keeper->wait_us - past_us : 0;
}

/* ---- what others say ---- */

static void hear_note(struct keeper *keeper, struct kept *kept, uint64_t from,
		      const struct copy_note *note)
{
	if (!keeper->has_lanes && note->kind != COPY_NOTE_SEARCH &&
	    note->kind != COPY_NOTE_NOTHING) {
		keeper->is_asked_for_lanes = true;
		return; /* it is said again */
	}
	switch (note->kind) {
	case COPY_NOTE_READY:
	case COPY_NOTE_DECLINE:
		sending_hear(keeper, kept, from, note);
		break;
	case COPY_NOTE_HOLDING:
	case COPY_NOTE_WANT:
	case COPY_NOTE_CANCEL:
		owner_hear(keeper, kept, from, note);
		break;
	case COPY_NOTE_INVITE:
	case COPY_NOTE_RESUME:
	case COPY_NOTE_DISMISS:
	case COPY_NOTE_RELEASE:
		backup_hear(keeper, kept, from, note);
		break;
	case COPY_NOTE_SEARCH:
		backup_hear(keeper, kept, from, note);
		vacancy_hear(keeper, kept, from, note);
		break;
	case COPY_NOTE_NOTHING:
		sending_hear(keeper, kept, from, note);
		vacancy_hear(keeper, kept, from, note);
		break;
	case COPY_NOTE_POLL:
	case COPY_NOTE_REACHED:
	case COPY_NOTE_UNREACHED:
	case COPY_NOTE_ABSTAINED:
		keeper_hear_poll(keeper, from, note);
		break;
	case COPY_NOTE_SERVING:
		kept->news = (struct partition_owner){ note->partition, note->epoch, from };
		break;
	default:
		break;
	}
}

static void hurry(struct keeper *keeper)
{
	keeper->wait_us = 0;
	keeper->options.host.wake(keeper->options.host.context);
}

/* What comes before the start is said again. */
static void hear(void *context, uint64_t from, const struct vote_packet *packet)
{
	struct keeper *keeper = context;

	keeper->now_ms = world_now_ms(keeper->options.world);
	keeper->is_addressed |= packet != NULL;
	if (packet && keeper->kept) {
		keeper_take_answers(keeper, from, packet);
		for (uint32_t i = 0; i < packet->note_count; i++) {
			const struct copy_note *note = &packet->notes[i];

			if (note->partition < keeper->map->partition_count)
				hear_note(keeper, &keeper->kept[note->partition], from, note);
		}
	}
	hurry(keeper);
}

/* ---- for this node's other parts ---- */

bool keeper_want(struct keeper *keeper, uint32_t partition, bool is_wanted)
{
	struct kept *kept;

	keeper->is_asked_for_lanes = true;
	if (!start(keeper))
		return false;
	kept = &keeper->kept[partition];
	kept->is_wanted = is_wanted;
	kept->want_at_ms = 0;
	kept->lacks_memory = false;
	if (!is_wanted && !is_mine(keeper, kept))
		keeper_say(keeper, partition_map_owner(keeper->map, partition), COPY_NOTE_CANCEL,
			   kept, 1);
	hurry(keeper);
	return true;
}

/* Where either node has another trouble, that is the cause. A stalled worker is known as one before a claim would be due. */
uint64_t keeper_find_awaited(const struct keeper *keeper, uint32_t partition)
{
	for (uint32_t slot = 0; keeper->kept && slot < COPY_SLOTS; slot++) {
		const struct sent_copy *copy = &keeper->kept[partition].owner.copies[slot];
		struct copy_status status;

		if (copy->state != SENT_NEEDED || !copy->is_silent || !keeper->is_able ||
		    keeper_is_troubled(keeper_find(keeper, &copy->peer.life)))
			continue;
		dataplane_copy_status(keeper->options.dataplane, partition, slot, &status);
		if (keeper->now_ms >= status.answered_ms + KEEPER_CLAIM_MS)
			return copy->peer.life.id;
	}
	return 0;
}

struct keeper_view keeper_view(const struct keeper *keeper, uint32_t partition)
{
	const struct kept *kept = keeper->kept ? &keeper->kept[partition] : NULL;

	if (!kept)
		return (struct keeper_view){ .role = KEEPER_IDLE, .is_settled = true };
	return (struct keeper_view){
		.role = (enum keeper_role)kept->machine.state,
		.is_in_step = !kept_is(kept, KEEPER_IDLE) && kept->entry.epoch != 0,
		.is_settled = kept->machine.state <= KEEPER_FOLLOWING && kept_is_decided(kept) &&
			      kept->command_state == COMMAND_NONE && count_sending(kept) == 0,
		.lacks_memory = kept->lacks_memory,
		.items_expected = kept->backup.items_expected,
		.bytes_expected = kept->backup.bytes_expected,
	};
}

const struct keeper_counters *keeper_counters(const struct keeper *keeper)
{
	return &keeper->counters;
}

/* ---- life ---- */

struct keeper *keeper_create(const struct keeper_options *options)
{
	struct keeper *keeper = calloc(1, sizeof(*keeper));

	if (!keeper)
		return NULL;
	keeper->options = *options;
	keeper->gossip = cluster_gossip(options->cluster);
	keeper->members = gossip_membership(keeper->gossip);
	keeper->map = gossip_map(keeper->gossip);
	cluster_listen(options->cluster, (struct cluster_listener){ keeper, hear });
	return keeper;
}

void keeper_destroy(struct keeper *keeper)
{
	if (!keeper)
		return;
	cluster_listen(keeper->options.cluster, (struct cluster_listener){ 0 });
	keeper_free_probes(keeper);
	free(keeper->letters);
	free(keeper->kept);
	free(keeper);
}
