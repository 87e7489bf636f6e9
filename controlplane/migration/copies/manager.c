/* SPDX-License-Identifier: BSD-3-Clause */
/* A run over the partitions that are due: each one's command is looked after, then its role takes a step. */
#include "controlplane/migration/copies/manager.h"

#include <assert.h>
#include <stdlib.h>

#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/migration/copies/epoch_renewal.h"
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/util/deadline.h"

/* Between two runs: at rest, and while something is under way. */
#define REST_US 50000u
#define BUSY_US 10000u
/* For so long after a command the replica manager looks for its answer as often as command_submit.h
 * says.
 */
#define COMMAND_FRESH_MS 5u
/* A hand-over takes a millisecond. One that stays in a role for so long waits for something that hurrying does not help. */
#define HAND_OVER_MS 20u
/* Each commit wakes the replica manager, and a run over thousands of partitions takes longer than a
 * commit. So the replica manager leaves the thread to the table after each run, for one millisecond
 * for every 128 open proposals.
 */
#define PROPOSALS_PER_PAUSE_MS 128u
/* Changes of a partition's role in one run. */
#define STEPS_MAX 3u
/* After a member's crash, new copies wait until the table has its failover and this node
 * serves what it has taken, but for so long at most.
 * Their scans and commits would delay the failover, for which clients wait.
 */
#define FAILOVER_FIRST_MS_MAX 600u

#define TO(role) STATE_MACHINE_TO(MANAGER_##role)

static const struct state_machine_kind role_kind = {
	.name = "keeper",
	.state_count = MANAGER_ROLE_COUNT,
	.state_names = { "idle", "owning", "following", "closed", "claiming", "promoting", "dropping" },
	.allowed = {
		[MANAGER_IDLE] = TO(OWNING) | TO(FOLLOWING) | TO(CLAIMING) | TO(DROPPING),
		[MANAGER_OWNING] = TO(IDLE) | TO(CLOSED),
		[MANAGER_FOLLOWING] = TO(CLOSED) | TO(DROPPING) | TO(IDLE),
		[MANAGER_CLOSED] = TO(FOLLOWING) | TO(CLAIMING) | TO(DROPPING),
		[MANAGER_CLAIMING] = TO(CLOSED) | TO(PROMOTING) | TO(DROPPING),
		[MANAGER_PROMOTING] = TO(OWNING) | TO(CLOSED),
		[MANAGER_DROPPING] = TO(IDLE),
	},
};

static void run_within(struct replica_manager *manager, uint64_t us)
{
	if (us < manager->wait_us)
		manager->wait_us = us;
}

void manager_move(struct replica_manager *manager, struct replica *replica, enum manager_role role)
{
	manager->role_count += replica_is(replica, MANAGER_IDLE);
	manager->role_count -= role == MANAGER_IDLE;
	state_machine_move(&replica->machine, role, replica);
	replica->since_ms = manager->now_ms;
	ownership_follow_role(replica);
	run_within(manager, COMMAND_WAIT_US);
	log_debug(manager->options.log, "copies", "role",
		  "node=%s partition=%u role=%s entry=%u.%u", gossip_self(manager->gossip)->name,
		  replica->partition, state_machine_state_name(&replica->machine),
		  replica->entry.epoch, replica->entry.change);
}

bool manager_is_due(const struct replica_manager *manager, uint64_t *at_ms, uint32_t interval_ms)
{
	if (manager->now_ms < *at_ms)
		return false;
	*at_ms = manager->now_ms + interval_ms;
	return true;
}

/* ---- commands ---- */

struct partition_command *manager_command(struct replica_manager *manager, struct replica *replica,
					  enum partition_command_kind kind)
{
	assert(!replica->has_command);
	replica->command =
		(struct partition_command){ .kind = kind, .partition = replica->partition };
	replica->has_command = true;
	replica->command_ms = manager->now_ms;
	return &replica->command;
}

static void conclude(struct replica_manager *manager, struct replica *replica)
{
	if (!replica->has_command || !partition_command_is_done(&replica->command))
		return;
	replica->has_command = false;
	if (replica_is_owner(replica))
		owner_done(manager, replica);
	else
		backup_done(manager, replica);
}

/* ---- one partition ---- */

static bool is_orphan(const struct replica_manager *manager, uint32_t partition)
{
	uint64_t owner = cluster_table_owner(cluster_owners(manager->options.cluster), partition);

	return owner != 0 && partition_set_has(cluster_held(manager->options.cluster), partition) &&
	       (owner != gossip_self(manager->gossip)->id ||
		cluster_is_voted_out(manager->options.cluster, partition));
}

/* A new era has raised the epoch of a partition that this node holds. */
static bool must_take_again(const struct replica_manager *manager, uint32_t partition)
{
	const struct cluster *cluster = manager->options.cluster;

	return cluster_is_voted_out(cluster, partition) &&
	       node_instance_equals(&cluster_entry(cluster, partition)->owner, &manager->self);
}

void replica_log_ownership_lost(struct replica_manager *manager, const struct replica *replica)
{
	const struct partition_entry *vote =
		cluster_entry(manager->options.cluster, replica->partition);
	bool is_in_map = !replica_is_mine(manager, replica);
	char name[NODE_NAME_SIZE];

	manager->counters.forgotten++;
	log_warning(manager->options.log, "migration",
		    "another node took a partition of this one: its data is deleted here",
		    "partition=%u owner=%s epoch=%u", replica->partition,
		    membership_name(manager->members,
				    is_in_map ? cluster_table_owner(
							cluster_owners(manager->options.cluster),
							replica->partition)
					      : vote->owner.id,
				    name),
		    is_in_map ? cluster_table_epoch(cluster_owners(manager->options.cluster),
						    replica->partition)
			      : vote->epoch);
}

static void forget(struct replica_manager *manager, struct replica *replica)
{
	manager->deposals++;
	replica_log_ownership_lost(manager, replica);
	recovery_hold(manager->options.cluster, replica->partition, false);
	cluster_publish(manager->options.cluster);
	move_source_end(replica, MIGRATION_NO_REASON);
	backup_drop(manager, replica);
}

static void step_idle(struct replica_manager *manager, struct replica *replica)
{
	if (spare_step(manager, replica))
		return;
	if (is_orphan(manager, replica->partition) &&
	    !must_take_again(manager, replica->partition)) {
		forget(manager, replica);
	} else if (partition_set_has(cluster_held(manager->options.cluster), replica->partition)) {
		if (replica_is_mine(manager, replica) &&
		    (manager->backups_wanted > 0 || move_source_peer(replica) != 0 ||
		     must_take_again(manager, replica->partition) ||
		     renewal_is_due(manager, replica->partition)))
			owner_begin(manager, replica);
	} else if (recovery_stage(manager->options.cluster, replica->partition) != RECOVERY_IDLE) {
		return; /* A copy that arrived now could be served as the result of the recovery. */
	} else if (replica->held.offer.kind != 0) {
		backup_take_offer(manager, replica);
	} else {
		vacancy_step(manager, replica);
	}
}

static void step(struct replica_manager *manager, struct replica *replica)
{
	if (replica_is(replica, MANAGER_IDLE))
		step_idle(manager, replica);
	else if (replica_is_owner(replica))
		owner_step(manager, replica);
	else
		backup_step(manager, replica);
}

static void end_parking(struct replica_manager *manager, struct replica *replica)
{
	const struct sent_copy *copy = sending_find_new(replica);
	bool may_win = replica_is(replica, MANAGER_CLAIMING) &&
		       !replica_proposal_is(replica, PROPOSAL_LOST);
	bool has_time = manager->now_ms < replica->since_ms + CLUSTER_HAND_OVER_MS;
	bool goes_on = replica_is(replica, MANAGER_OWNING)
			       ? replica->has_command || (copy && copy->is_cold) ||
					 (swap_is_under_way(manager, replica) && has_time)
			       : (replica_is_mine(manager, replica) || may_win) && has_time;

	if (goes_on)
		return;
	cluster_publish(manager->options.cluster);
	replica->is_parking = dataplane_set_access(manager->options.dataplane, replica->partition,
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

/* Whether requests for the partition wait for a hand-over, here or at its other end. */
static bool is_in_hand_over(const struct replica *replica)
{
	if (replica_is(replica, MANAGER_OWNING))
		return replica->is_parking;
	if (replica_is(replica, MANAGER_IDLE) || replica->machine.state >= MANAGER_DROPPING)
		return false;
	return replica->is_parking || hand_over_is_released(replica);
}

/* A successor stays a backup until its owner releases it, however long that takes. */
static bool may_take_over(const struct replica *replica)
{
	if (replica_is(replica, MANAGER_FOLLOWING) || replica_is(replica, MANAGER_CLOSED))
		return replica->entry.epoch != 0;
	return replica_is(replica, MANAGER_CLAIMING) || replica_is(replica, MANAGER_PROMOTING);
}

static bool is_handing_over(const struct replica_manager *manager, const struct replica *replica)
{
	const uint64_t since_ms = replica_is(replica, MANAGER_OWNING) ? 0 : replica->since_ms;

	return is_in_hand_over(replica) &&
	       manager->now_ms < RTE_MAX(since_ms, replica->command_ms) + HAND_OVER_MS;
}

/* Batches of other partitions that are under way would keep the target from a hand-over. */
static bool is_about_to_hand_over(const struct replica_manager *manager,
				  const struct replica *replica)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS && move_source_peer(replica) != 0; slot++) {
		const struct sent_copy *copy = &replica->owner.copies[slot];

		if (copy->is_for_move && copy->state >= SENT_CHECKING &&
		    manager->now_ms < copy->since_ms + HAND_OVER_MS)
			return true;
	}
	return false;
}

static void plan_run(struct replica_manager *manager, const struct replica *replica)
{
	const struct sent_copy *copy = sending_find_new(replica);
	bool is_pressed = is_handing_over(manager, replica);

	manager->is_handing_over |= is_pressed || is_about_to_hand_over(manager, replica);
	if ((replica->has_command || (copy && copy->state == SENT_CHECKING)) &&
	    manager->now_ms < replica->command_ms + COMMAND_FRESH_MS)
		run_within(manager, is_pressed ? COMMAND_WAIT_PARKED_US : COMMAND_WAIT_US);
	if (!manager_is_settled(manager, replica->partition))
		run_within(manager, BUSY_US);
}

static void run_one(struct replica_manager *manager, struct replica *replica)
{
	uint32_t role = MANAGER_ROLE_COUNT;

	ownership_follow(manager, replica);
	conclude(manager, replica);
	if (replica->is_parking)
		end_parking(manager, replica);
	move_keep_in_touch(manager, replica);
	for (uint32_t i = 0;
	     i < STEPS_MAX && !replica->has_command && role != replica->machine.state; i++) {
		role = replica->machine.state;
		step(manager, replica);
	}
	dataplane_set_backups(manager->options.dataplane, replica->partition,
			      count_backups(replica));
	if (replica->has_command)
		command_submit(manager->options.dataplane, &replica->command);
	ownership_run(manager, replica);
	move_advance(manager, replica);
	spare_offer(manager, replica);
	spare_room_count(manager, replica);
	cluster_note_hand_over(manager->options.cluster, replica->partition,
			       is_in_hand_over(replica));
	cluster_note_takeover(manager->options.cluster, replica->partition, may_take_over(replica));
	plan_run(manager, replica);
}

/* ---- all partitions ---- */

/* Backups make reads slower. A cluster without any does not pay for that. */
bool manager_prepare(struct replica_manager *manager, enum copy_kind kind)
{
	const struct cluster_config *config = cluster_config_of(manager->options.cluster);
	const struct copy_settings settings = {
		.lease_ms = failover_times(config->failover_ms).stream_lease_ms,
		.answers_at_once = config->acknowledges_locally,
		.backlog_max = manager->options.backlog_max,
	};
	bool has_backups = manager->has_backups || kind != COPY_MOVE_TARGET;

	if (manager->has_streams && has_backups == manager->has_backups)
		return true;
	if (dataplane_keep_copies(manager->options.dataplane, &settings, has_backups) != 0)
		return false;
	manager->has_streams = true;
	manager->has_backups = has_backups;
	cluster_publish(manager->options.cluster);
	return true;
}

bool manager_make_roles(struct replica_manager *manager)
{
	uint32_t count = cluster_config_of(manager->options.cluster)->partition_count;
	struct replica *replicas;

	if (manager->replica)
		return true;
	replicas = calloc(count, sizeof(*replicas));
	manager->moves = replicas ? moves_create(replicas, count) : NULL;
	if (!manager->moves) {
		free(replicas);
		return false;
	}
	for (uint32_t p = 0; p < count; p++) {
		replicas[p].partition = p;
		state_machine_init(&replicas[p].machine, &role_kind, MANAGER_IDLE);
		replica_hold(&replicas[p], BACKUP_WATCHING);
	}
	manager->replica = replicas;
	return true;
}

/* No item that this cache has at present is served again. Without backups or a move it is dropped, and the partition is then taken empty. */
static void doubt_all(struct replica_manager *manager)
{
	struct cluster *cluster = manager->options.cluster;

	for (uint32_t p = 0; p < cluster_owners(manager->options.cluster)->partition_count; p++) {
		struct replica *replica = &manager->replica[p];
		bool is_held = partition_set_has(cluster_held(cluster), p);

		partition_set_add(&manager->agenda.due, p);
		replica->may_be_stale = is_held || !replica_is(replica, MANAGER_IDLE);
		if (is_held)
			recovery_hold(cluster, p, false);
		if (is_held && replica_is(replica, MANAGER_IDLE))
			backup_drop(manager, replica);
	}
	cluster_note_stale_dropped(cluster);
	manager->are_routes_old = true;
}

static bool has_work(const struct replica_manager *manager)
{
	for (uint32_t p = 0; p < cluster_owners(manager->options.cluster)->partition_count; p++) {
		if (recovery_reason(manager->options.cluster, p) != RECOVERY_NO_REASON ||
		    is_orphan(manager, p))
			return true;
	}
	return cluster_backups_wanted(manager->options.cluster) > 0 ||
	       cluster_may_all_be_stale(manager->options.cluster);
}

/* The state of a settled partition has left the CPU's caches since its last step. */
static void prefetch(const struct replica_manager *manager, uint32_t partition)
{
	for (size_t at = 0; partition < PARTITION_COUNT_MAX && at < sizeof(struct replica);
	     at += RTE_CACHE_LINE_SIZE)
		__builtin_prefetch((const char *)&manager->replica[partition] + at);
}

/* A partition with a new copy is always due, so this counts all of them. */
static void run_due(struct replica_manager *manager)
{
	const struct partition_set *due = &manager->agenda.due;
	uint32_t count_before = manager->sending_count, count = 0, open_count = 0;
	uint32_t scanning_count = 0, begun_count, room;
	bool is_claiming = false;

	agenda_fill(manager);
	for (uint32_t p = partition_set_next(due, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(due, p + 1)) {
		const struct sent_copy *copy;

		prefetch(manager, partition_set_next(due, p + 1));
		run_one(manager, &manager->replica[p]);
		copy = sending_find_new(&manager->replica[p]);
		count += copy != NULL;
		scanning_count += copy && copy->state < SENT_CHECKING;
		is_claiming |= replica_is_taking_over(&manager->replica[p]);
		open_count += replica_proposal_is(&manager->replica[p], PROPOSAL_OPEN);
		agenda_review(manager, &manager->replica[p]);
	}
	if (open_count >= PROPOSALS_PER_PAUSE_MS)
		manager->paused_until_ms =
			world_now_ms(manager->options.world) + open_count / PROPOSALS_PER_PAUSE_MS;
	cluster_set_claiming(manager->options.cluster, is_claiming);
	if (manager->now_ms < manager->repair_at_ms && !is_claiming &&
	    !cluster_table_names(cluster_owners(manager->options.cluster), manager->crashed_id))
		manager->repair_at_ms = 0;
	begun_count = manager->sending_count - count_before;
	room = placing_room(manager);
	manager->sending_count = count;
	manager->scanning_count = scanning_count;
	if (agenda_note_copies(manager, begun_count, RTE_MAX(placing_room(manager), room) - room))
		run_within(manager, COMMAND_WAIT_US);
}

static void run_all(struct replica_manager *manager)
{
	if (cluster_may_all_be_stale(manager->options.cluster))
		doubt_all(manager);
	placement_watch_absence(manager->options.cluster);
	manager_look_at_members(manager);
	if (!manager->is_able && manager->role_count > 0)
		manager->unable_ms = manager->now_ms;
	if (manager->backups_wanted > 0 && !manager_prepare(manager, COPY_BACKUP))
		return;
	refill_look(manager);
	spare_room_watch(manager);
	run_due(manager);
	if (manager->candidate_count > 0)
		manager->counters.deposals = manager->deposals;
	manager_run_probes(manager);
	if (manager->probes)
		run_within(manager, BUSY_US);
	cluster_set_keeping(manager->options.cluster, manager->role_count > 0);
	if (manager->are_routes_old)
		cluster_publish(manager->options.cluster);
	manager->are_routes_old = false;
	cluster_send_proposals(manager->options.cluster);
	manager_send_all(manager);
}

/* A node that has never had a copy or a move has no roles yet, and one without a bus needs none. */
static void look_at_sequences(struct replica_manager *manager)
{
	struct cluster *cluster = manager->options.cluster;

	for (uint32_t p = 0;
	     !manager->replica && p < cluster_owners(manager->options.cluster)->partition_count;
	     p++) {
		if (!renewal_is_due(manager, p))
			continue;
		if (cluster_config_of(cluster)->has_bus)
			manager_make_roles(manager);
		else
			recovery_renew_alone(cluster, p);
	}
}

/* A thread that has stood still for half the time of a probe knows nothing about the silence of others. */
static void read_clock(struct replica_manager *manager)
{
	manager->now_ms = world_now_ms(manager->options.world);
	if (manager->now_ms > manager->ran_ms + manager->shortest.silent_ms / 2) {
		manager->asleep_ms = manager->ran_ms;
		manager->awake_ms = manager->now_ms;
	}
}

/* Returns the time from the last run to the next. A replica manager at rest wakes with the other
 * timers.
 */
static uint64_t find_interval_us(const struct replica_manager *manager)
{
	if (manager->wait_us != REST_US)
		return manager->wait_us;
	return (deadline_next_beat_ms(manager->ran_ms, REST_US / 1000) - manager->ran_ms) * 1000;
}

bool manager_run(struct replica_manager *manager)
{
	enum cluster_phase phase = cluster_phase(manager->options.cluster);

	read_clock(manager);
	if (manager->now_ms < manager->ran_ms + find_interval_us(manager) / 1000 ||
	    manager->now_ms < manager->paused_until_ms)
		return false;
	if (phase == CLUSTER_MEMBER &&
	    manager->now_ms / RENEWAL_LOOK_MS != manager->ran_ms / RENEWAL_LOOK_MS)
		look_at_sequences(manager);
	manager->ran_ms = manager->now_ms;
	manager->wait_us = REST_US;
	manager->is_handing_over = false;
	if ((phase == CLUSTER_MEMBER || phase == CLUSTER_LEAVING) &&
	    cluster_uses_table(manager->options.cluster) &&
	    (manager->replica || has_work(manager)) && manager_make_roles(manager))
		run_all(manager);
	return true;
}

bool manager_is_handing_over(const struct replica_manager *manager)
{
	return manager->is_handing_over;
}

uint64_t manager_wait_us(const struct replica_manager *manager)
{
	uint64_t now_ms = world_now_ms(manager->options.world);
	uint64_t past_us = (now_ms - manager->ran_ms) * 1000;

	if (now_ms < manager->paused_until_ms)
		return (manager->paused_until_ms - now_ms) * 1000;
	if (!manager->replica || (manager->wait_us == REST_US && !manager->has_backups))
		return UINT64_MAX;
	return past_us < find_interval_us(manager) ? find_interval_us(manager) - past_us : 0;
}

/* ---- what others say ---- */

/* A backup's peer serves in the epoch of the copy, and the winner of a hand-over in the next one. */
static uint32_t find_peer_epoch(const struct held_copy *held)
{
	return held_is_releasing(held) || held_is(held, HELD_BY_MOVE_TARGET) ? held->first.epoch + 1
									     : held->first.epoch;
}

static void hear_as_role(struct replica_manager *manager, struct replica *replica, uint64_t from,
			 const struct copy_note *note)
{
	switch (note->kind) {
	case COPY_NOTE_READY:
	case COPY_NOTE_DECLINE:
		sending_hear(manager, replica, from, note);
		break;
	case COPY_NOTE_HOLDING:
		owner_hear_holder(manager, replica, from, note);
		break;
	case COPY_NOTE_INVITE:
	case COPY_NOTE_RESUME:
	case COPY_NOTE_DISMISS:
	case COPY_NOTE_RELEASE:
		backup_hear(manager, replica, from, note);
		break;
	case COPY_NOTE_SEARCH:
		backup_hear(manager, replica, from, note);
		vacancy_hear(manager, replica, from, note);
		break;
	case COPY_NOTE_NOTHING:
		sending_hear(manager, replica, from, note);
		vacancy_hear(manager, replica, from, note);
		break;
	case COPY_NOTE_POLL:
	case COPY_NOTE_REACHED:
	case COPY_NOTE_UNREACHED:
	case COPY_NOTE_ABSTAINED:
		manager_hear_poll(manager, from, note);
		break;
	case COPY_NOTE_SERVING:
		replica->held.has_peer_served |= from == replica->held.peer.instance.id &&
						 note->epoch >= find_peer_epoch(&replica->held);
		break;
	default:
		break;
	}
}

static void hear_note(struct replica_manager *manager, struct replica *replica, uint64_t from,
		      const struct copy_note *note)
{
	partition_set_add(&manager->agenda.due, replica->partition);
	if (!move_hear(manager, replica, from, note))
		hear_as_role(manager, replica, from, note);
	move_advance(manager, replica);
}

/* Each partition that has a move is due. */
static void hear_of_table(struct replica_manager *manager)
{
	const struct partition_set *due = &manager->agenda.due;

	for (uint32_t p = partition_set_next(due, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(due, p + 1)) {
		move_follow_table(manager, &manager->replica[p]);
		move_advance(manager, &manager->replica[p]);
	}
	manager->agenda.has_table_changed = true;
}

void manager_hurry(struct replica_manager *manager)
{
	manager->wait_us = 0;
}

static void wake(struct replica_manager *manager)
{
	manager_hurry(manager);
	manager->options.host.wake(manager->options.host.context);
}

void manager_wake(struct replica_manager *manager, uint32_t partition)
{
	partition_set_add(&manager->agenda.due, partition);
	wake(manager);
}

static void hear(void *context, uint64_t from, const struct note_packet *packet)
{
	struct replica_manager *manager = context;

	read_clock(manager);
	if (packet && manager_make_roles(manager)) {
		for (uint32_t i = 0; i < packet->note_count; i++) {
			const struct copy_note *note = &packet->notes[i];

			if (note->partition <
			    cluster_owners(manager->options.cluster)->partition_count)
				hear_note(manager, &manager->replica[note->partition], from, note);
		}
	}
	if (member_is_end_proven(manager->options.cluster,
				 membership_find(manager->members, from)) &&
	    !packet && cluster_table_names(cluster_owners(manager->options.cluster), from)) {
		manager->crashed_id = from;
		manager->repair_at_ms = manager->now_ms + FAILOVER_FIRST_MS_MAX;
	}
	if (!packet)
		hear_of_table(manager);
	wake(manager);
}

/* ---- for this node's other parts ---- */

bool manager_keep_copy(struct replica_manager *manager, uint32_t partition)
{
	if (!manager_make_roles(manager))
		return false;
	spare_adopt(manager, &manager->replica[partition]);
	manager_wake(manager, partition);
	return true;
}

/* ---- life ---- */

static bool is_being_replaced(const void *manager, uint32_t partition)
{
	return manager_view(manager, partition).is_being_replaced;
}

struct replica_manager *manager_create(const struct manager_options *options)
{
	struct replica_manager *manager = calloc(1, sizeof(*manager));

	if (!manager)
		return NULL;
	manager->options = *options;
	manager->shortest = failover_times(FAILOVER_MS_MAX);
	manager->gossip = cluster_gossip(options->cluster);
	manager->members = gossip_membership(manager->gossip);
	cluster_listen(options->cluster, (struct cluster_listener){ manager, hear });
	recovery_watch_replacements(options->cluster, is_being_replaced, manager);
	return manager;
}

void manager_destroy(struct replica_manager *manager)
{
	if (!manager)
		return;
	cluster_listen(manager->options.cluster, (struct cluster_listener){ 0 });
	recovery_watch_replacements(manager->options.cluster, NULL, NULL);
	manager_free_probes(manager);
	free(manager->letters);
	free(manager->replica);
	free(manager->moves);
	free(manager);
}
