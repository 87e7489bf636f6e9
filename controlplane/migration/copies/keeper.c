/* SPDX-License-Identifier: BSD-3-Clause */
/* A run over the partitions that are due: each one's command is looked after, then its role takes a step. */
#include "controlplane/migration/copies/keeper.h"

#include <assert.h>
#include <stdlib.h>

#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/migration/copies/epoch_renewal.h"
#include "controlplane/migration/copies/keeper_state.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/util/deadline.h"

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
/* After a member's crash, new copies wait so long. Their scans and commits would delay the failover, for which clients wait. */
#define REPAIR_PAUSE_MS 600u
/* Requests wait for a hand-over for so long at most; then they are refused. */
#define PARKING_MS 1000u

#define TO(role) STATE_MACHINE_TO(KEEPER_##role)

static const struct state_machine_kind role_kind = {
	.name = "keeper",
	.state_count = KEEPER_ROLE_COUNT,
	.state_names = { "idle", "owning", "following", "closed", "claiming", "promoting", "dropping" },
	.allowed = {
		[KEEPER_IDLE] = TO(OWNING) | TO(FOLLOWING) | TO(CLAIMING) | TO(DROPPING),
		[KEEPER_OWNING] = TO(IDLE) | TO(CLOSED),
		[KEEPER_FOLLOWING] = TO(CLOSED) | TO(DROPPING) | TO(IDLE),
		[KEEPER_CLOSED] = TO(FOLLOWING) | TO(CLAIMING) | TO(DROPPING),
		[KEEPER_CLAIMING] = TO(CLOSED) | TO(PROMOTING) | TO(DROPPING),
		[KEEPER_PROMOTING] = TO(OWNING) | TO(CLOSED),
		[KEEPER_DROPPING] = TO(IDLE),
	},
};

static void run_within(struct keeper *keeper, uint64_t us)
{
	if (us < keeper->wait_us)
		keeper->wait_us = us;
}

void keeper_move(struct keeper *keeper, struct replica *replica, enum keeper_role role)
{
	keeper->role_count += replica_is(replica, KEEPER_IDLE);
	keeper->role_count -= role == KEEPER_IDLE;
	state_machine_move(&replica->machine, role, replica);
	replica->since_ms = keeper->now_ms;
	ownership_follow_role(replica);
	run_within(keeper, COMMAND_WAIT_US);
	log_debug(keeper->options.log, "copies", "role", "node=%s partition=%u role=%s entry=%u.%u",
		  gossip_self(keeper->gossip)->name, replica->partition,
		  state_machine_state_name(&replica->machine), replica->entry.epoch,
		  replica->entry.change);
}

bool keeper_is_due(const struct keeper *keeper, uint64_t *at_ms, uint32_t interval_ms)
{
	if (keeper->now_ms < *at_ms)
		return false;
	*at_ms = keeper->now_ms + interval_ms;
	return true;
}

/* ---- commands ---- */

struct partition_command *keeper_command(struct keeper *keeper, struct replica *replica,
					 enum partition_command_kind kind)
{
	assert(!replica->has_command);
	replica->command =
		(struct partition_command){ .kind = kind, .partition = replica->partition };
	replica->has_command = true;
	replica->command_ms = keeper->now_ms;
	return &replica->command;
}

static void conclude(struct keeper *keeper, struct replica *replica)
{
	if (!replica->has_command || !partition_command_is_done(&replica->command))
		return;
	replica->has_command = false;
	if (replica_is_owner(replica))
		owner_done(keeper, replica);
	else
		backup_done(keeper, replica);
}

/* ---- one partition ---- */

static bool is_orphan(const struct keeper *keeper, uint32_t partition)
{
	uint64_t owner = cluster_table_owner(cluster_owners(keeper->options.cluster), partition);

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

void replica_log_ownership_lost(struct keeper *keeper, const struct replica *replica)
{
	const struct partition_entry *vote =
		cluster_entry(keeper->options.cluster, replica->partition);
	bool is_in_map = !replica_is_mine(keeper, replica);
	char name[NODE_NAME_SIZE];

	keeper->counters.forgotten++;
	log_warning(keeper->options.log, "migration",
		    "another node took a partition of this one: its data is deleted here",
		    "partition=%u owner=%s epoch=%u", replica->partition,
		    membership_name(
			    keeper->members,
			    is_in_map ? cluster_table_owner(cluster_owners(keeper->options.cluster),
							    replica->partition)
				      : vote->owner.id,
			    name),
		    is_in_map ? cluster_table_epoch(cluster_owners(keeper->options.cluster),
						    replica->partition)
			      : vote->epoch);
}

static void forget(struct keeper *keeper, struct replica *replica)
{
	keeper->deposals++;
	replica_log_ownership_lost(keeper, replica);
	recovery_hold(keeper->options.cluster, replica->partition, false);
	cluster_publish(keeper->options.cluster);
	replica->giving.target = 0;
	backup_drop(keeper, replica);
}

static void step_idle(struct keeper *keeper, struct replica *replica)
{
	if (old_copy_step(keeper, replica))
		return;
	if (is_orphan(keeper, replica->partition) && !must_take_again(keeper, replica->partition)) {
		forget(keeper, replica);
	} else if (partition_set_has(cluster_held(keeper->options.cluster), replica->partition)) {
		if (replica_is_mine(keeper, replica) &&
		    (keeper->backups_wanted > 0 || replica->giving.target != 0 ||
		     must_take_again(keeper, replica->partition) ||
		     renewal_is_due(keeper, replica->partition)))
			owner_begin(keeper, replica);
	} else if (recovery_stage(keeper->options.cluster, replica->partition) != RECOVERY_IDLE) {
		return; /* A copy that arrived now could be served as the result of the recovery. */
	} else if (replica->held.offer.kind != 0) {
		backup_take_offer(keeper, replica);
	} else {
		vacancy_step(keeper, replica);
	}
}

static void step(struct keeper *keeper, struct replica *replica)
{
	if (replica_is(replica, KEEPER_IDLE))
		step_idle(keeper, replica);
	else if (replica_is_owner(replica))
		owner_step(keeper, replica);
	else
		backup_step(keeper, replica);
}

static void end_parking(struct keeper *keeper, struct replica *replica)
{
	const struct sent_copy *copy = sending_find_new(replica);
	bool may_win = replica_is(replica, KEEPER_CLAIMING) &&
		       !replica_proposal_is(replica, PROPOSAL_LOST);
	bool goes_on = replica_is(replica, KEEPER_OWNING)
			       ? replica->has_command || (copy && copy->is_cold)
			       : (replica_is_mine(keeper, replica) || may_win) &&
					 keeper->now_ms < replica->since_ms + PARKING_MS;

	if (goes_on)
		return;
	cluster_publish(keeper->options.cluster);
	replica->is_parking = dataplane_set_access(keeper->options.dataplane, replica->partition,
						   PARTITION_BY_ROUTE) != 0;
}

/* Those that the members have decided on: only they may take over. */
static uint32_t count_backups(const struct replica *replica)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++)
		count += replica_is_owner(replica) && replica->entry.backups[i].id != 0;
	return count;
}

static bool is_handing_over(const struct keeper *keeper, const struct replica *replica)
{
	if (replica_is(replica, KEEPER_OWNING))
		return replica->is_parking && keeper->now_ms < replica->command_ms + HAND_OVER_MS;
	if (replica_is(replica, KEEPER_IDLE) || replica->machine.state >= KEEPER_DROPPING)
		return false;
	return (replica->is_parking || held_is_released(&replica->held)) &&
	       keeper->now_ms < RTE_MAX(replica->since_ms, replica->command_ms) + HAND_OVER_MS;
}

/* Batches of other partitions that are under way would keep the target from a hand-over. */
static bool is_about_to_hand_over(const struct keeper *keeper, const struct replica *replica)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS && replica->giving.target != 0; slot++) {
		const struct sent_copy *copy = &replica->owner.copies[slot];

		if (copy->is_for_move && copy->state >= SENT_CHECKING &&
		    keeper->now_ms < copy->since_ms + HAND_OVER_MS)
			return true;
	}
	return false;
}

static void plan_run(struct keeper *keeper, const struct replica *replica)
{
	const struct sent_copy *copy = sending_find_new(replica);
	bool is_pressed = is_handing_over(keeper, replica);

	keeper->is_handing_over |= is_pressed || is_about_to_hand_over(keeper, replica);
	if ((replica->has_command || (copy && copy->state == SENT_CHECKING)) &&
	    keeper->now_ms < replica->command_ms + COMMAND_FRESH_MS)
		run_within(keeper, is_pressed ? COMMAND_WAIT_PARKED_US : COMMAND_WAIT_US);
	if (!keeper_view(keeper, replica->partition).is_settled)
		run_within(keeper, BUSY_US);
}

static void run_one(struct keeper *keeper, struct replica *replica)
{
	uint32_t role = KEEPER_ROLE_COUNT;

	ownership_follow(keeper, replica);
	conclude(keeper, replica);
	if (replica->is_parking)
		end_parking(keeper, replica);
	moves_step(keeper, replica);
	for (uint32_t i = 0;
	     i < STEPS_MAX && !replica->has_command && role != replica->machine.state; i++) {
		role = replica->machine.state;
		step(keeper, replica);
	}
	dataplane_set_backups(keeper->options.dataplane, replica->partition,
			      count_backups(replica));
	if (replica->has_command)
		command_submit(keeper->options.dataplane, &replica->command);
	ownership_run(keeper, replica);
	old_copy_offer(keeper, replica);
	plan_run(keeper, replica);
}

/* ---- all partitions ---- */

/* Backups make reads slower. A cluster without any does not pay for that. */
bool keeper_prepare(struct keeper *keeper, enum copy_kind kind)
{
	const struct cluster_config *config = cluster_config_of(keeper->options.cluster);
	const struct copy_settings settings = {
		.lease_ms = failover_times(config->failover_ms).lane_lease_ms,
		.answers_at_once = config->acknowledges_locally,
		.backlog_max = keeper->options.backlog_max,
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

	if (keeper->replica)
		return true;
	keeper->replica = calloc(count, sizeof(*keeper->replica));
	for (uint32_t p = 0; keeper->replica && p < count; p++) {
		keeper->replica[p].partition = p;
		state_machine_init(&keeper->replica[p].machine, &role_kind, KEEPER_IDLE);
		held_begin(&keeper->replica[p].held, BACKUP_WATCHING);
	}
	return keeper->replica != NULL;
}

/* No item that this cache has at present is served again. Without backups or a move it is dropped, and the partition is then taken empty. */
static void doubt_all(struct keeper *keeper)
{
	struct cluster *cluster = keeper->options.cluster;

	for (uint32_t p = 0; p < cluster_owners(keeper->options.cluster)->partition_count; p++) {
		struct replica *replica = &keeper->replica[p];
		bool is_held = partition_set_has(cluster_held(cluster), p);

		partition_set_add(&keeper->agenda.due, p);
		replica->is_doubted = is_held || !replica_is(replica, KEEPER_IDLE);
		if (is_held)
			recovery_drop_doubted(cluster, p);
		if (is_held && replica_is(replica, KEEPER_IDLE))
			backup_drop(keeper, replica);
	}
	cluster_end_doubt(cluster);
	keeper->are_routes_old = true;
}

static bool has_work(const struct keeper *keeper)
{
	for (uint32_t p = 0; p < cluster_owners(keeper->options.cluster)->partition_count; p++) {
		if (recovery_reason(keeper->options.cluster, p) != RECOVERY_NO_REASON ||
		    is_orphan(keeper, p))
			return true;
	}
	return cluster_backups_wanted(keeper->options.cluster) > 0 ||
	       cluster_doubts_all(keeper->options.cluster);
}

/* The state of a settled partition has left the CPU's caches since its last step. */
static void prefetch(const struct keeper *keeper, uint32_t partition)
{
	for (size_t at = 0; partition < PARTITION_COUNT_MAX && at < sizeof(struct replica);
	     at += RTE_CACHE_LINE_SIZE)
		__builtin_prefetch((const char *)&keeper->replica[partition] + at);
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
		run_one(keeper, &keeper->replica[p]);
		count += sending_find_new(&keeper->replica[p]) != NULL;
		is_claiming |= replica_is(&keeper->replica[p], KEEPER_CLAIMING) ||
			       replica_is(&keeper->replica[p], KEEPER_PROMOTING);
		open_count += replica_proposal_is(&keeper->replica[p], PROPOSAL_OPEN);
		agenda_review(keeper, &keeper->replica[p]);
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

	for (uint32_t p = 0;
	     !keeper->replica && p < cluster_owners(keeper->options.cluster)->partition_count;
	     p++) {
		if (!renewal_is_due(keeper, p))
			continue;
		if (cluster_config_of(cluster)->has_bus)
			make_roles(keeper);
		else
			recovery_renew_alone(cluster, p);
	}
}

/* A thread that has stood still for half the time of a probe knows nothing about the silence of others. */
static void read_clock(struct keeper *keeper)
{
	keeper->now_ms = world_now_ms(keeper->options.world);
	if (keeper->now_ms > keeper->ran_ms + keeper->shortest.silent_ms / 2) {
		keeper->asleep_ms = keeper->ran_ms;
		keeper->awake_ms = keeper->now_ms;
	}
}

/* Returns the time from the last run to the next. A keeper at rest wakes with the other timers. */
static uint64_t find_interval_us(const struct keeper *keeper)
{
	if (keeper->wait_us != REST_US)
		return keeper->wait_us;
	return (deadline_next_beat_ms(keeper->ran_ms, REST_US / 1000) - keeper->ran_ms) * 1000;
}

bool keeper_run(struct keeper *keeper)
{
	enum cluster_phase phase = cluster_phase(keeper->options.cluster);

	read_clock(keeper);
	if (keeper->now_ms < keeper->ran_ms + find_interval_us(keeper) / 1000 ||
	    keeper->now_ms < keeper->paused_until_ms)
		return false;
	if (phase == CLUSTER_MEMBER &&
	    keeper->now_ms / RENEWAL_LOOK_MS != keeper->ran_ms / RENEWAL_LOOK_MS)
		look_at_sequences(keeper);
	keeper->ran_ms = keeper->now_ms;
	keeper->wait_us = REST_US;
	keeper->is_handing_over = false;
	if ((phase == CLUSTER_MEMBER || phase == CLUSTER_LEAVING) &&
	    cluster_uses_table(keeper->options.cluster) && (keeper->replica || has_work(keeper)) &&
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
	if (!keeper->replica || (keeper->wait_us == REST_US && !keeper->has_backups))
		return UINT64_MAX;
	return past_us < find_interval_us(keeper) ? find_interval_us(keeper) - past_us : 0;
}

/* ---- what others say ---- */

/* A backup's peer serves in the epoch of the copy, and the winner of a hand-over in the next one. */
static uint32_t find_peer_epoch(const struct held_copy *held)
{
	return held_is_releasing(held) || held_by_heir(held) ? held->first.epoch + 1
							     : held->first.epoch;
}

static void hear_note(struct keeper *keeper, struct replica *replica, uint64_t from,
		      const struct copy_note *note)
{
	partition_set_add(&keeper->agenda.due, replica->partition);
	switch (note->kind) {
	case COPY_NOTE_READY:
	case COPY_NOTE_PROMISED:
		sending_hear(keeper, replica, from, note);
		break;
	case COPY_NOTE_DECLINE:
		sending_hear(keeper, replica, from, note);
		heir_hear(keeper, replica, from, note);
		break;
	case COPY_NOTE_BID:
	case COPY_NOTE_HAND_OVER:
		heir_hear(keeper, replica, from, note);
		break;
	case COPY_NOTE_HOLDING:
		owner_hear_holder(keeper, replica, from, note);
		break;
	case COPY_NOTE_WANT:
	case COPY_NOTE_CANCEL:
	case COPY_NOTE_STATUS:
		moves_hear(keeper, replica, from, note);
		break;
	case COPY_NOTE_INVITE:
	case COPY_NOTE_RESUME:
	case COPY_NOTE_DISMISS:
	case COPY_NOTE_RELEASE:
		backup_hear(keeper, replica, from, note);
		break;
	case COPY_NOTE_SEARCH:
		backup_hear(keeper, replica, from, note);
		vacancy_hear(keeper, replica, from, note);
		break;
	case COPY_NOTE_NOTHING:
		sending_hear(keeper, replica, from, note);
		vacancy_hear(keeper, replica, from, note);
		break;
	case COPY_NOTE_POLL:
	case COPY_NOTE_REACHED:
	case COPY_NOTE_UNREACHED:
	case COPY_NOTE_ABSTAINED:
		keeper_hear_poll(keeper, from, note);
		break;
	case COPY_NOTE_SERVING:
		replica->held.has_peer_served |= from == replica->held.peer.life.id &&
						 note->epoch >= find_peer_epoch(&replica->held);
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

			if (note->partition <
			    cluster_owners(keeper->options.cluster)->partition_count)
				hear_note(keeper, &keeper->replica[note->partition], from, note);
		}
	}
	if (member_is_end_proven(keeper->options.cluster, membership_find(keeper->members, from)) &&
	    !packet && cluster_table_names(cluster_owners(keeper->options.cluster), from))
		keeper->repair_at_ms = keeper->now_ms + REPAIR_PAUSE_MS;
	keeper->agenda.has_table_changed |= !packet;
	wake(keeper);
}

/* ---- for this node's other parts ---- */

bool keeper_want(struct keeper *keeper, uint32_t partition, uint64_t job)
{
	struct replica *replica;

	if (!make_roles(keeper))
		return false;
	replica = &keeper->replica[partition];
	if (job == 0 && replica->taking.job != 0 && !replica_is_mine(keeper, replica))
		keeper_tell(keeper,
			    cluster_table_owner(cluster_owners(keeper->options.cluster), partition),
			    &(struct copy_note){ .kind = COPY_NOTE_CANCEL,
						 .partition = partition,
						 .copy = replica->taking.job,
						 .obstacle = replica->taking.obstacle });
	replica->taking = (struct taking_side){ .job = job };
	if (job != 0)
		replica->progress = (struct sync_progress){ 0 };
	keeper_wake(keeper, partition);
	return true;
}

void keeper_give_up(struct keeper *keeper, uint32_t partition, enum migration_reason reason)
{
	keeper->replica[partition].taking.obstacle = reason;
	keeper_want(keeper, partition, 0);
}

/* ---- life ---- */

struct keeper *keeper_create(const struct keeper_options *options)
{
	struct keeper *keeper = calloc(1, sizeof(*keeper));

	if (!keeper)
		return NULL;
	keeper->options = *options;
	keeper->shortest = failover_times(FAILOVER_MS_MAX);
	keeper->gossip = cluster_gossip(options->cluster);
	keeper->members = gossip_membership(keeper->gossip);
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
	free(keeper->replica);
	free(keeper);
}
