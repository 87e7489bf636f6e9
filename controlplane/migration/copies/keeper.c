/* SPDX-License-Identifier: BSD-3-Clause */
/* A run over the partitions that are due: each one's command is looked after, then its role takes a step. */
#include "controlplane/migration/copies/keeper.h"

#include <assert.h>
#include <stdlib.h>

#include "controlplane/migration/copies/epoch_renewal.h"
#include "controlplane/migration/copies/keeper_state.h"

/* Between two runs: at rest, and while something is under way. */
#define REST_US 50000u
#define BUSY_US 10000u
/* For so long after a command the keeper looks for its answer as often as command_submit.h says. */
#define COMMAND_FRESH_MS 5u
/* A hand-over takes a millisecond. One that stays in a role for so long waits for something that hurrying does not help. */
#define HAND_OVER_MS 20u
/* Each commit wakes the keeper, and a run over thousands of partitions takes longer than a commit. So the keeper leaves the thread to the table
 * after each run, for one millisecond for every 128 open proposals.
 */
#define PROPOSALS_PER_PAUSE_MS 128u
/* Changes of a partition's role in one run. */
#define STEPS_MAX 3u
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
		[KEEPER_IDLE] = TO(OWNING) | TO(FOLLOWING) | TO(VACATING) | TO(DROPPING),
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
	keeper->role_count += kept_is(kept, KEEPER_IDLE);
	keeper->role_count -= role == KEEPER_IDLE;
	state_machine_move(&kept->machine, role, kept);
	kept->since_ms = keeper->now_ms;
	ownership_follow_role(kept);
	run_within(keeper, COMMAND_WAIT_US);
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

/* ---- commands ---- */

struct partition_command *keeper_command(struct keeper *keeper, struct kept *kept,
					 enum partition_command_kind kind)
{
	assert(!kept->has_command);
	kept->command = (struct partition_command){ .kind = kind, .partition = kept->partition };
	kept->has_command = true;
	kept->command_ms = keeper->now_ms;
	return &kept->command;
}

static void conclude(struct keeper *keeper, struct kept *kept)
{
	if (!kept->has_command || !partition_command_is_done(&kept->command))
		return;
	kept->has_command = false;
	if (kept_is_owner(kept))
		owner_done(keeper, kept);
	else
		backup_done(keeper, kept);
}

/* ---- one partition ---- */

static bool is_orphan(const struct keeper *keeper, uint32_t partition)
{
	uint64_t owner = partition_map_owner(keeper->map, partition);

	return owner != 0 && partition_set_has(cluster_held(keeper->options.cluster), partition) &&
	       (owner != gossip_self(keeper->gossip)->id ||
		cluster_is_voted_out(keeper->options.cluster, partition));
}

/* A new era has raised the epoch of a partition that this node holds. */
static bool must_take_again(const struct keeper *keeper, uint32_t partition)
{
	const struct cluster *cluster = keeper->options.cluster;

	return cluster_is_voted_out(cluster, partition) &&
	       node_life_equals(&cluster_entry(cluster, partition)->owner, &keeper->self);
}

void keeper_tell_forgotten(struct keeper *keeper, const struct kept *kept)
{
	const struct partition_entry *vote =
		cluster_entry(keeper->options.cluster, kept->partition);
	bool is_in_map = !kept_is_mine(keeper, kept);
	char name[NODE_NAME_SIZE];

	keeper->counters.forgotten++;
	log_warning(keeper->options.log, "migration",
		    "another node took a partition of this one: its data is deleted here",
		    "partition=%u owner=%s epoch=%u", kept->partition,
		    membership_name(keeper->members,
				    is_in_map ? partition_map_owner(keeper->map, kept->partition)
					      : vote->owner.id,
				    name),
		    is_in_map ? partition_map_epoch(keeper->map, kept->partition) : vote->epoch);
}

static void forget(struct keeper *keeper, struct kept *kept)
{
	keeper->deposals++;
	keeper_tell_forgotten(keeper, kept);
	cluster_hold(keeper->options.cluster, kept->partition, false);
	cluster_publish(keeper->options.cluster);
	kept->giving.target = 0;
	backup_drop(keeper, kept);
}

static void step_idle(struct keeper *keeper, struct kept *kept)
{
	if (is_orphan(keeper, kept->partition) && !must_take_again(keeper, kept->partition)) {
		forget(keeper, kept);
	} else if (partition_set_has(cluster_held(keeper->options.cluster), kept->partition)) {
		if (kept_is_mine(keeper, kept) &&
		    (keeper->backups_wanted > 0 || kept->giving.target != 0 ||
		     must_take_again(keeper, kept->partition) ||
		     renewal_is_due(keeper, kept->partition)))
			owner_begin(keeper, kept);
	} else if (kept->held.offer.kind != 0) {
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
	else if (kept_is_owner(kept))
		owner_step(keeper, kept);
	else
		backup_step(keeper, kept);
}

static void end_parking(struct keeper *keeper, struct kept *kept)
{
	const struct sent_copy *copy = sending_find_new(kept);
	bool may_win = kept_is(kept, KEEPER_CLAIMING) && !kept_proposal_is(kept, PROPOSAL_LOST);
	bool goes_on = kept_is(kept, KEEPER_OWNING)
			       ? kept->has_command || (copy && copy->is_cold)
			       : (kept_is_mine(keeper, kept) || may_win) &&
					 keeper->now_ms < kept->since_ms + PARKING_MS;

	if (goes_on)
		return;
	cluster_publish(keeper->options.cluster);
	kept->is_parking = dataplane_set_access(keeper->options.dataplane, kept->partition,
						PARTITION_BY_ROUTE) != 0;
}

/* Those that the members have decided on: only they may take over. */
static uint32_t count_backups(const struct kept *kept)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++)
		count += kept_is_owner(kept) && kept->entry.backups[i].id != 0;
	return count;
}

static bool is_handing_over(const struct keeper *keeper, const struct kept *kept)
{
	if (kept_is(kept, KEEPER_OWNING))
		return kept->is_parking && keeper->now_ms < kept->command_ms + HAND_OVER_MS;
	if (kept_is(kept, KEEPER_IDLE) || kept->machine.state >= KEEPER_DROPPING)
		return false;
	return (kept->is_parking || held_is_released(&kept->held)) &&
	       keeper->now_ms < RTE_MAX(kept->since_ms, kept->command_ms) + HAND_OVER_MS;
}

/* Batches of other partitions that are under way would keep the target from a hand-over. */
static bool is_about_to_hand_over(const struct keeper *keeper, const struct kept *kept)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS && kept->giving.target != 0; slot++) {
		const struct sent_copy *copy = &kept->owner.copies[slot];

		if (copy->is_for_move && copy->state >= SENT_CHECKING &&
		    keeper->now_ms < copy->since_ms + HAND_OVER_MS)
			return true;
	}
	return false;
}

static void plan_run(struct keeper *keeper, const struct kept *kept)
{
	const struct sent_copy *copy = sending_find_new(kept);
	bool is_pressed = is_handing_over(keeper, kept);

	keeper->is_handing_over |= is_pressed || is_about_to_hand_over(keeper, kept);
	if ((kept->has_command || (copy && copy->state == SENT_CHECKING)) &&
	    keeper->now_ms < kept->command_ms + COMMAND_FRESH_MS)
		run_within(keeper, is_pressed ? COMMAND_WAIT_PARKED_US : COMMAND_WAIT_US);
	if (!keeper_view(keeper, kept->partition).is_settled)
		run_within(keeper, BUSY_US);
}

static void run_one(struct keeper *keeper, struct kept *kept)
{
	uint32_t role = KEEPER_ROLE_COUNT;

	ownership_follow(keeper, kept);
	conclude(keeper, kept);
	if (kept->is_parking)
		end_parking(keeper, kept);
	moves_step(keeper, kept);
	for (uint32_t i = 0; i < STEPS_MAX && !kept->has_command && role != kept->machine.state;
	     i++) {
		role = kept->machine.state;
		step(keeper, kept);
	}
	dataplane_set_backups(keeper->options.dataplane, kept->partition, count_backups(kept));
	if (kept->has_command)
		command_submit(keeper->options.dataplane, &kept->command);
	ownership_run(keeper, kept);
	plan_run(keeper, kept);
}

/* ---- all partitions ---- */

/* Backups make reads slower. A cluster without any does not pay for that. */
bool keeper_prepare(struct keeper *keeper, enum copy_kind kind)
{
	const struct copy_settings settings = {
		KEEPER_LEASE_MS, cluster_config_of(keeper->options.cluster)->acknowledges_locally,
		keeper->options.backlog_max
	};
	bool has_backups = keeper->has_backups || kind != COPY_HEIR;

	if (keeper->has_lanes && has_backups == keeper->has_backups)
		return true;
	if (dataplane_keep_copies(keeper->options.dataplane, &settings, has_backups) != 0)
		return false;
	keeper->has_lanes = true;
	keeper->has_backups = has_backups;
	cluster_publish(keeper->options.cluster);
	return true;
}

/* False: no memory. */
static bool make_roles(struct keeper *keeper)
{
	uint32_t count = cluster_config_of(keeper->options.cluster)->partition_count;

	if (keeper->kept)
		return true;
	keeper->kept = calloc(count, sizeof(*keeper->kept));
	for (uint32_t p = 0; keeper->kept && p < count; p++) {
		keeper->kept[p].partition = p;
		state_machine_init(&keeper->kept[p].machine, &role_kind, KEEPER_IDLE);
		held_begin(&keeper->kept[p].held, BACKUP_WATCHING);
	}
	return keeper->kept != NULL;
}

/* No item that this cache has at present is served again. Without backups or a move it is dropped, and the partition is then taken empty. */
static void doubt_all(struct keeper *keeper)
{
	struct cluster *cluster = keeper->options.cluster;

	for (uint32_t p = 0; p < keeper->map->partition_count; p++) {
		struct kept *kept = &keeper->kept[p];
		bool is_held = partition_set_has(cluster_held(cluster), p);

		partition_set_add(&keeper->agenda.due, p);
		kept->is_doubted =
			is_held || (!kept_is(kept, KEEPER_IDLE) && !kept_is(kept, KEEPER_VACATING));
		if (is_held)
			cluster_drop_doubted(cluster, p);
		if (is_held && kept_is(kept, KEEPER_IDLE))
			backup_drop(keeper, kept);
	}
	cluster_end_doubt(cluster);
	keeper->are_routes_old = true;
}

static bool has_work(const struct keeper *keeper)
{
	for (uint32_t p = 0; p < keeper->map->partition_count; p++) {
		if (cluster_vacancy(keeper->options.cluster, p) != CLUSTER_NO_VACANCY ||
		    is_orphan(keeper, p))
			return true;
	}
	return cluster_backups_wanted(keeper->options.cluster) > 0 ||
	       cluster_doubts_all(keeper->options.cluster);
}

/* The state of a settled partition has left the CPU's caches since its last step. */
static void prefetch(const struct keeper *keeper, uint32_t partition)
{
	for (size_t at = 0; partition < PARTITION_COUNT_MAX && at < sizeof(struct kept);
	     at += RTE_CACHE_LINE_SIZE)
		__builtin_prefetch((const char *)&keeper->kept[partition] + at);
}

/* A partition with a new copy is always due, so this counts all of them. */
static void run_due(struct keeper *keeper)
{
	const struct partition_set *due = &keeper->agenda.due;
	uint32_t count_before = keeper->sending_count, count = 0, open_count = 0;
	bool is_claiming = false;

	agenda_fill(keeper);
	for (uint32_t p = partition_set_next(due, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(due, p + 1)) {
		prefetch(keeper, partition_set_next(due, p + 1));
		run_one(keeper, &keeper->kept[p]);
		count += sending_find_new(&keeper->kept[p]) != NULL;
		is_claiming |= kept_is(&keeper->kept[p], KEEPER_CLAIMING) ||
			       kept_is(&keeper->kept[p], KEEPER_PROMOTING);
		open_count += kept_proposal_is(&keeper->kept[p], PROPOSAL_OPEN);
		agenda_review(keeper, &keeper->kept[p]);
	}
	if (open_count >= PROPOSALS_PER_PAUSE_MS)
		keeper->paused_until_ms =
			world_now_ms(keeper->options.world) + open_count / PROPOSALS_PER_PAUSE_MS;
	cluster_set_claiming(keeper->options.cluster, is_claiming);
	if (agenda_note_copies(keeper, keeper->sending_count - count_before,
			       keeper->sending_count - RTE_MIN(count, keeper->sending_count)))
		run_within(keeper, COMMAND_WAIT_US);
	keeper->sending_count = count;
}

static void run_all(struct keeper *keeper)
{
	if (cluster_doubts_all(keeper->options.cluster))
		doubt_all(keeper);
	keeper_look_at_members(keeper);
	if (keeper->backups_wanted > 0 && !keeper_prepare(keeper, COPY_BACKUP))
		return;
	refill_look(keeper);
	run_due(keeper);
	if (keeper->candidate_count > 0)
		keeper->counters.deposals = keeper->deposals;
	keeper_run_probes(keeper);
	if (keeper->probes)
		run_within(keeper, BUSY_US);
	cluster_set_keeping(keeper->options.cluster, keeper->role_count > 0);
	if (keeper->are_routes_old)
		cluster_publish(keeper->options.cluster);
	keeper->are_routes_old = false;
	cluster_send_proposals(keeper->options.cluster);
	keeper_send_all(keeper);
}

/* A node that has never had a copy or a move has no roles yet, and one without a bus needs none. */
static void look_at_sequences(struct keeper *keeper)
{
	struct cluster *cluster = keeper->options.cluster;

	for (uint32_t p = 0; !keeper->kept && p < keeper->map->partition_count; p++) {
		if (!renewal_is_due(keeper, p))
			continue;
		if (cluster_config_of(cluster)->has_bus)
			make_roles(keeper);
		else
			cluster_renew_alone(cluster, p);
	}
}

static void read_clock(struct keeper *keeper)
{
	keeper->now_ms = world_now_ms(keeper->options.world);
	if (keeper->now_ms > keeper->ran_ms + STILL_MS)
		keeper->awake_ms = keeper->now_ms;
}

bool keeper_run(struct keeper *keeper)
{
	enum cluster_phase phase = cluster_phase(keeper->options.cluster);

	read_clock(keeper);
	if (keeper->now_ms < keeper->ran_ms + keeper->wait_us / 1000 ||
	    keeper->now_ms < keeper->paused_until_ms)
		return false;
	if (phase == CLUSTER_MEMBER &&
	    keeper->now_ms / RENEWAL_LOOK_MS != keeper->ran_ms / RENEWAL_LOOK_MS)
		look_at_sequences(keeper);
	keeper->ran_ms = keeper->now_ms;
	keeper->wait_us = REST_US;
	keeper->is_handing_over = false;
	if ((phase == CLUSTER_MEMBER || phase == CLUSTER_LEAVING) &&
	    cluster_uses_table(keeper->options.cluster) && (keeper->kept || has_work(keeper)) &&
	    make_roles(keeper))
		run_all(keeper);
	return true;
}

bool keeper_is_handing_over(const struct keeper *keeper)
{
	return keeper->is_handing_over;
}

uint64_t keeper_wait_us(const struct keeper *keeper)
{
	uint64_t now_ms = world_now_ms(keeper->options.world);
	uint64_t past_us = (now_ms - keeper->ran_ms) * 1000;

	if (now_ms < keeper->paused_until_ms)
		return (keeper->paused_until_ms - now_ms) * 1000;
	if (!keeper->kept || (keeper->wait_us == REST_US && !keeper->has_backups))
		return UINT64_MAX;
	return past_us < keeper->wait_us ? keeper->wait_us - past_us : 0;
}

/* ---- what others say ---- */

/* A backup's peer serves in the epoch of the copy, and the winner of a hand-over in the next one. */
static uint32_t find_peer_epoch(const struct held_copy *held)
{
	return held_is_releasing(held) || held_by_heir(held) ? held->first.epoch + 1
							     : held->first.epoch;
}

static void hear_note(struct keeper *keeper, struct kept *kept, uint64_t from,
		      const struct copy_note *note)
{
	partition_set_add(&keeper->agenda.due, kept->partition);
	switch (note->kind) {
	case COPY_NOTE_READY:
	case COPY_NOTE_PROMISED:
		sending_hear(keeper, kept, from, note);
		break;
	case COPY_NOTE_DECLINE:
		sending_hear(keeper, kept, from, note);
		heir_hear(keeper, kept, from, note);
		break;
	case COPY_NOTE_BID:
	case COPY_NOTE_HAND_OVER:
		heir_hear(keeper, kept, from, note);
		break;
	case COPY_NOTE_HOLDING:
		owner_hear_holder(keeper, kept, from, note);
		break;
	case COPY_NOTE_WANT:
	case COPY_NOTE_CANCEL:
	case COPY_NOTE_STATUS:
		moves_hear(keeper, kept, from, note);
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
		kept->held.has_peer_served |= from == kept->held.peer.life.id &&
					      note->epoch >= find_peer_epoch(&kept->held);
		break;
	default:
		break;
	}
}

void keeper_hurry(struct keeper *keeper)
{
	keeper->wait_us = 0;
}

static void wake(struct keeper *keeper)
{
	keeper_hurry(keeper);
	keeper->options.host.wake(keeper->options.host.context);
}

void keeper_wake(struct keeper *keeper, uint32_t partition)
{
	partition_set_add(&keeper->agenda.due, partition);
	wake(keeper);
}

static void hear(void *context, uint64_t from, const struct note_packet *packet)
{
	struct keeper *keeper = context;

	read_clock(keeper);
	if (packet && make_roles(keeper)) {
		for (uint32_t i = 0; i < packet->note_count; i++) {
			const struct copy_note *note = &packet->notes[i];

			if (note->partition < keeper->map->partition_count)
				hear_note(keeper, &keeper->kept[note->partition], from, note);
		}
	}
	keeper->agenda.has_table_changed |= !packet;
	wake(keeper);
}

/* ---- for this node's other parts ---- */

bool keeper_want(struct keeper *keeper, uint32_t partition, uint64_t job)
{
	struct kept *kept;

	if (!make_roles(keeper))
		return false;
	kept = &keeper->kept[partition];
	if (job == 0 && kept->taking.job != 0 && !kept_is_mine(keeper, kept))
		keeper_tell(keeper, partition_map_owner(keeper->map, partition),
			    &(struct copy_note){ .kind = COPY_NOTE_CANCEL,
						 .partition = partition,
						 .copy = kept->taking.job,
						 .obstacle = kept->taking.obstacle });
	kept->taking = (struct taking_side){ .job = job };
	if (job != 0)
		kept->progress = (struct sync_progress){ 0 };
	keeper_wake(keeper, partition);
	return true;
}

void keeper_give_up(struct keeper *keeper, uint32_t partition, enum migration_reason reason)
{
	keeper->kept[partition].taking.obstacle = reason;
	keeper_want(keeper, partition, 0);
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
