/* SPDX-License-Identifier: BSD-3-Clause */
/* One copy at its owner: invited, synced, checked, needed, and ended. */
#include "controlplane/migration/copies/manager_state.h"
#include "controlplane/recovery/contract.h"

#include <assert.h>

/* After a failure until the next invitation; doubled each time. */
#define RETRY_MS 100u
#define RETRY_MS_MAX 25600u
/* A node that has just joined is not ready for copies. So many of its refusals, about 6 s, are no failures. */
#define PUT_OFF_MAX 6u
/* A copy is given up when writes have overrun its stream during so many scans in a row. */
#define RESCANS_MAX 12u
/* A new backup gets so many further scans at full speed. Then the partition's writers are slowed. */
#define RESCANS_UNSLOWED 2u
/* Between two questions to a worker whose stream has to drain first. */
#define DRAINING_MS 2u

static uint32_t slot_of(const struct replica *replica, const struct sent_copy *copy)
{
	return (uint32_t)(copy - replica->owner.copies);
}

static void set_state(const struct replica_manager *manager, struct sent_copy *copy,
		      enum sent_state state)
{
	copy->state = state;
	copy->since_ms = manager->now_ms;
}

struct sent_copy *sending_find(struct replica *replica, uint64_t id)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		struct sent_copy *copy = &replica->owner.copies[slot];

		if (copy->state != SENT_NONE && copy->peer.instance.id == id)
			return copy;
	}
	return NULL;
}

const struct sent_copy *sending_find_new(const struct replica *replica)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		const struct sent_copy *copy = &replica->owner.copies[slot];

		if (copy->state != SENT_NONE && !copy->is_named)
			return copy;
	}
	return NULL;
}

static void invite(struct replica_manager *manager, struct replica *replica, struct sent_copy *copy)
{
	struct partition_stats stats;

	assert(copy->state == SENT_INVITED && !copy->is_given_up);
	if (!manager_is_due(manager, &copy->tell_at_ms, MANAGER_REPEAT_MS))
		return;
	partition_stats(dataplane_partition(manager->options.dataplane, replica->partition),
			&stats);
	if (!replica_is(replica, MANAGER_PROMOTING))
		replica->progress =
			(struct sync_progress){ .items_expected = stats.items + stats.parts,
						.bytes_expected = stats.item_bytes };
	manager_tell(manager, copy->peer.instance.id,
		     &(struct copy_note){
			     .kind = replica_is(replica, MANAGER_PROMOTING) ? COPY_NOTE_RESUME
									    : COPY_NOTE_INVITE,
			     .partition = replica->partition,
			     .copy = copy->number,
			     .kind_of_copy = copy->kind,
			     .epoch = replica->entry.epoch,
			     .change = replica->entry.change,
			     .version = stats.version_last,
			     .items = stats.items + stats.parts,
			     .bytes = stats.item_bytes,
			     .saved_version = recovery_newest_save(manager->options.cluster,
								   replica->partition),
		     });
}

static enum copy_kind choose_kind(const struct replica_manager *manager,
				  const struct replica *replica)
{
	return manager->backups_wanted == 0 && replica_is(replica, MANAGER_OWNING)
		       ? COPY_MOVE_TARGET
		       : COPY_BACKUP;
}

struct sent_copy *sending_begin(struct replica_manager *manager, struct replica *replica,
				struct manager_peer peer)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		struct sent_copy *copy = &replica->owner.copies[slot];

		if (copy->state != SENT_NONE)
			continue;
		*copy = (struct sent_copy){ .kind = choose_kind(manager, replica),
					    .peer = peer,
					    .heard_ms = manager->now_ms,
					    .number =
						    world_random_u64(manager->options.world) | 1 };
		set_state(manager, copy, SENT_INVITED);
		swap_adopt_former_owner(replica, copy);
		if (copy->state == SENT_INVITED)
			invite(manager, replica, copy);
		return copy;
	}
	return NULL;
}

void sending_note_failure(const struct replica_manager *manager, struct replica *replica,
			  uint64_t target, enum migration_reason reason)
{
	if (reason == MIGRATION_OUT_OF_MEMORY && node_is_stopping(gossip_self(manager->gossip)))
		replica->full_target = target;
}

/* Ends the copy. The next invitation comes after a pause. False: it had ended before. */
static bool give_up(struct replica_manager *manager, struct replica *replica,
		    struct sent_copy *copy, enum migration_reason reason)
{
	struct owner_side *owner = &replica->owner;

	if (copy->is_given_up)
		return false;
	copy->is_given_up = true;
	owner->invite_at_ms =
		manager->now_ms + migration_backoff_ms(RETRY_MS, owner->failures++, RETRY_MS_MAX);
	owner->was_overrun = reason == MIGRATION_DELTAS_LOST;
	sending_note_failure(manager, replica, copy->peer.instance.id, reason);
	manager->counters.differed += reason == MIGRATION_MISMATCH;
	if (copy->is_for_move)
		move_source_note_failure(replica, reason);
	return true;
}

void sending_fail(struct replica_manager *manager, struct replica *replica, struct sent_copy *copy,
		  enum migration_reason reason, const char *text)
{
	char name[NODE_NAME_SIZE];

	if (!give_up(manager, replica, copy, reason) || copy->kind == COPY_MOVE_TARGET)
		return;
	manager->counters.failed++;
	log_info(manager->options.log, "copies", "gives up a copy, and makes another",
		 "partition=%u node=%s reason=\"%s\"", replica->partition,
		 membership_name(manager->members, copy->peer.instance.id, name), text);
}

struct copy_status sending_status(const struct replica_manager *manager,
				  const struct replica *replica, const struct sent_copy *copy)
{
	struct copy_status status;

	dataplane_copy_status(manager->options.dataplane, replica->partition,
			      slot_of(replica, copy), &status);
	return status;
}

/* Nobody waits for a migration target, unless it is cold. */
static bool is_too_silent(const struct replica_manager *manager, const struct sent_copy *copy,
			  uint64_t quiet_ms)
{
	if (copy->kind != COPY_MOVE_TARGET || copy->is_cold)
		return copy->is_silent;
	return manager->now_ms >= quiet_ms + manager->options.syncs->options->silence_ms_max;
}

/* Replies wait for a named copy until the members find its node lost. That node may also have
 * dropped the copy, and closed the stream.
 */
static void watch_silence(struct replica_manager *manager, struct replica *replica,
			  struct sent_copy *copy, uint64_t quiet_ms)
{
	if (copy->is_named ? manager_is_lost(manager, &copy->peer.instance, quiet_ms)
			   : is_too_silent(manager, copy, quiet_ms))
		sending_fail(manager, replica, copy,
			     copy->is_cold && copy->state == SENT_CHECKING ? MIGRATION_NO_MAJORITY
									   : MIGRATION_PEER_SILENT,
			     "the node does not answer");
	else if (copy->is_silent &&
		 manager_is_due(manager, &copy->search_at_ms,
				manager_times_of(manager, &copy->peer.instance).stream_lease_ms /
					2))
		manager_say(manager, copy->peer.instance.id, COPY_NOTE_SEARCH, replica,
			    copy->number);
}

static void watch_sync(struct replica_manager *manager, struct replica *replica,
		       struct sent_copy *copy, const struct full_sync *sync)
{
	uint64_t shipped = partition_export_shipped(
		dataplane_partition(manager->options.dataplane, replica->partition));

	if (shipped > replica->progress.deltas)
		manager->counters.deltas_sent += shipped - replica->progress.deltas;
	replica->progress.items = sync->items;
	replica->progress.bytes = sync->bytes;
	replica->progress.deltas = shipped;
	if (copy->is_cold)
		copy->heard_ms =
			sync->batch_acked < sync->batch_last ? sync->waiting_ms : manager->now_ms;
	if (sync->state == FULL_SYNC_FAILED)
		sending_fail(manager, replica, copy, sync->reason,
			     migration_reason_text(sync->reason));
	else if (copy->is_cold && !move_source_needs_cold(manager, replica, &copy->peer))
		sending_fail(manager, replica, copy, MIGRATION_CANNOT_PAUSE, "");
	else if (sync->state == FULL_SYNC_APPLIED && !copy->is_silent &&
		 manager->now_ms >= RTE_MAX(sync->waiting_ms, manager->awake_ms) +
					    manager->options.syncs->options->silence_ms_max)
		sending_fail(manager, replica, copy, MIGRATION_DELTAS_LOST,
			     "its lane does not drain");
}

static enum migration_reason reason_of(enum wire_refusal_reason refusal)
{
	switch (refusal) {
	case WIRE_REFUSED_NO_SPACE:
		return MIGRATION_OUT_OF_MEMORY;
	case WIRE_REFUSED_DIFFERS:
	case WIRE_REFUSED_MALFORMED:
		return MIGRATION_MISMATCH;
	case WIRE_REFUSED_UNKNOWN:
		return MIGRATION_UNKNOWN_JOB;
	}
	return MIGRATION_DELTAS_LOST;
}

static bool has_ended(const struct replica_manager *manager, const struct sent_copy *copy)
{
	const struct member *member = manager_find(manager, &copy->peer.instance);

	return !member || manager_has_ended(manager, &copy->peer) ||
	       (copy->kind == COPY_MOVE_TARGET && member_is_unreached(member));
}

void sending_watch(struct replica_manager *manager, struct replica *replica, struct sent_copy *copy)
{
	const struct copy_status status = sending_status(manager, replica, copy);
	const struct full_sync *sync = full_sync_find(manager->options.syncs, replica->partition);
	uint64_t quiet_ms = RTE_MAX(copy->since_ms, manager->awake_ms);

	if (sync && sync->name.copy == copy->number && sync->state != FULL_SYNC_ENDING)
		watch_sync(manager, replica, copy, sync);
	copy->heard_ms = RTE_MAX(copy->heard_ms, status.answered_ms);
	quiet_ms = RTE_MAX(quiet_ms, copy->heard_ms);
	copy->is_silent =
		manager->now_ms >=
		quiet_ms + manager_times_of(manager, &copy->peer.instance).stream_lease_ms;
	if (has_ended(manager, copy))
		sending_fail(manager, replica, copy, MIGRATION_PEER_DEAD, "the node has ended");
	else if (status.state == COPY_REFUSED)
		sending_fail(manager, replica, copy, reason_of(status.refusal),
			     migration_reason_text(reason_of(status.refusal)));
	else if (!copy->is_given_up)
		watch_silence(manager, replica, copy, quiet_ms);
	if (copy->state == SENT_INVITED && !copy->is_given_up)
		invite(manager, replica, copy);
}

static bool give(struct replica_manager *manager, struct replica *replica,
		 const struct sent_copy *copy, enum partition_command_kind kind)
{
	struct partition_command *command = manager_command(manager, replica, kind);

	command->slot = slot_of(replica, copy);
	command->copy = copy->number;
	command->token = copy->peer.token_out;
	command->ipv4 = copy->peer.ipv4;
	command->is_cold = copy->is_cold;
	command->slows_writers = copy->kind == COPY_BACKUP &&
				 (copy->rescans >= RESCANS_UNSLOWED || replica->owner.was_overrun);
	return true;
}

/* The scanner of an earlier copy has to be gone. */
static bool open_copy(struct replica_manager *manager, struct replica *replica,
		      struct sent_copy *copy)
{
	assert(copy->state == SENT_READY && !copy->is_given_up);
	if (copy->is_named)
		return give(manager, replica, copy, PARTITION_COPY_ON);
	if (full_sync_find(manager->options.syncs, replica->partition))
		return false;
	copy->is_cold = copy->kind == COPY_MOVE_TARGET &&
			move_source_needs_cold(manager, replica, &copy->peer) &&
			owner_park(manager, replica, PARTITION_WRITES_FENCED);
	return give(manager, replica, copy, PARTITION_COPY_TO);
}

bool sending_command(struct replica_manager *manager, struct replica *replica,
		     struct sent_copy *copy)
{
	const struct full_sync *sync = full_sync_find(manager->options.syncs, replica->partition);

	if (copy->is_given_up && sync && sync->name.copy == copy->number)
		full_sync_end(manager->options.syncs, replica->partition);
	if (copy->is_given_up)
		return !copy->is_named && give(manager, replica, copy, PARTITION_COPY_END);
	if (copy->state == SENT_READY)
		return open_copy(manager, replica, copy);
	if (copy->state == SENT_SYNCING && sync && sync->state == FULL_SYNC_APPLIED)
		return manager_is_due(manager, &copy->ask_at_ms, DRAINING_MS) &&
		       give(manager, replica, copy, PARTITION_COPY_SYNCED);
	if (copy->state == SENT_CHECKING && copy->kind == COPY_MOVE_TARGET)
		hand_over_offer(manager, replica, copy);
	else if (copy->state >= SENT_SYNCING && copy->state < SENT_NEEDED &&
		 sending_status(manager, replica, copy).state == COPY_WHOLE)
		give(manager, replica, copy, PARTITION_COPY_NEED);
	return replica->has_command;
}

static void begin_sync(struct replica_manager *manager, struct replica *replica,
		       struct sent_copy *copy)
{
	const struct full_sync_name name = { replica->partition, copy->number,
					     copy->peer.instance.id };

	assert(replica->command.kind == PARTITION_COPY_TO && replica->command.is_ok);
	manager->counters.begun += copy->kind != COPY_MOVE_TARGET;
	set_state(manager, copy, SENT_SYNCING);
	if (!full_sync_send(manager->options.syncs, name, copy->way, copy->is_cold))
		sending_fail(manager, replica, copy, MIGRATION_AT_CAPACITY,
			     "this node is out of memory");
	else if (name.peer == replica->full_target)
		full_sync_find(manager->options.syncs, replica->partition)->is_retry = true;
}

/* The worker has sent the check, or has begun another export for the writes that it left out. */
static void end_scan(struct replica_manager *manager, struct replica *replica,
		     struct sent_copy *copy)
{
	assert(replica->command.kind == PARTITION_COPY_SYNCED && replica->command.is_ok);
	if (replica->command.is_done) {
		full_sync_end(manager->options.syncs, replica->partition);
		set_state(manager, copy, SENT_CHECKING);
		copy->tell_at_ms = 0;
	} else if (copy->rescans++ < RESCANS_MAX) {
		full_sync_scan_again(full_sync_find(manager->options.syncs, replica->partition));
	} else {
		sending_fail(manager, replica, copy, MIGRATION_DELTAS_LOST,
			     migration_reason_text(MIGRATION_DELTAS_LOST));
	}
}

void sending_done(struct replica_manager *manager, struct replica *replica)
{
	const struct partition_command *command = &replica->command;
	struct sent_copy *copy = &replica->owner.copies[command->slot];

	if (command->kind == PARTITION_COPY_END) {
		assert(!copy->is_named); /* rule 1 of manager.h */
		manager_say(manager, copy->peer.instance.id, COPY_NOTE_DISMISS, replica,
			    copy->number);
		*copy = (struct sent_copy){ .state = SENT_NONE };
	} else if (command->kind == PARTITION_COPY_SYNCED) {
		if (command->is_ok && !copy->is_given_up)
			end_scan(manager, replica, copy);
	} else if (!command->is_ok && copy->is_named &&
		   member_is_troubled(manager_find(manager, &copy->peer.instance))) {
		copy->state =
			SENT_INVITED; /* no stream leads to a member that is said to be dead */
	} else if (!command->is_ok && command->kind == PARTITION_COPY_NEED) {
		/* The stream may only be slow. sending_watch() ends a copy that does not advance.
		 */
		return;
	} else if (!command->is_ok) {
		sending_fail(manager, replica, copy, MIGRATION_PEER_SILENT,
			     "there is no working lane to the node");
	} else if (command->kind == PARTITION_COPY_TO) {
		begin_sync(manager, replica, copy);
	} else {
		manager->counters.resumed += command->kind == PARTITION_COPY_ON;
		replica->owner.was_overrun = false;
		set_state(manager, copy, SENT_NEEDED);
	}
}

static void note_ready(const struct replica_manager *manager, struct sent_copy *copy,
		       const struct copy_note *note)
{
	/* The answer to RESUME has the way 0, because that copy needs no full sync. */
	if (note->kind_of_copy > SYNC_BY_CATCH_UP)
		return;
	copy->way = (enum sync_way)note->kind_of_copy;
	set_state(manager, copy, SENT_READY);
}

void sending_hear(struct replica_manager *manager, struct replica *replica, uint64_t from,
		  const struct copy_note *note)
{
	struct sent_copy *copy = sending_find(replica, from);

	if (!copy || copy->number != note->copy)
		return;
	if (note->kind == COPY_NOTE_NOTHING)
		sending_fail(manager, replica, copy, MIGRATION_UNKNOWN_JOB,
			     "the node has dropped it");
	else if (note->kind == COPY_NOTE_READY && copy->state == SENT_INVITED)
		note_ready(manager, copy, note);
	if (note->kind != COPY_NOTE_DECLINE ||
	    (copy->state != SENT_INVITED && copy->kind != COPY_MOVE_TARGET))
		return;
	if (note->reason == COPY_REASON_NO_MEMORY)
		sending_fail(manager, replica, copy, MIGRATION_OUT_OF_MEMORY,
			     "the node has too little memory");
	else if (note->reason == COPY_REASON_BUSY && !copy->is_named &&
		 replica->owner.failures < PUT_OFF_MAX)
		give_up(manager, replica, copy, MIGRATION_UNKNOWN_JOB);
	else
		sending_fail(manager, replica, copy, MIGRATION_UNKNOWN_JOB, "the node declines it");
}
