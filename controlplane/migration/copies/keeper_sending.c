/* SPDX-License-Identifier: BSD-3-Clause */
/* One copy at its owner: invited, synced, checked, needed, and ended. */
#include "controlplane/migration/copies/keeper_state.h"

/* After a failure until the next invitation; doubled each time. */
#define RETRY_MS 100u
#define RETRY_MS_MAX 25600u
/* A node that has just joined is not ready for copies. So many of its refusals, about 6 s, are no failures. */
#define PUT_OFF_MAX 6u
/* A copy is given up when writes have overrun its lane during so many scans in a row. */
#define RESCANS_MAX 12u
/* Between two questions to a worker whose lane has to drain first. */
#define DRAINING_MS 2u
/* A node that stops holds writes back after so many failures: else its items would be lost. */
#define WARM_FAILURES_MAX 2u

static uint32_t slot_of(const struct replica *replica, const struct sent_copy *copy)
{
	return (uint32_t)(copy - replica->owner.copies);
}

static void set_state(const struct keeper *keeper, struct sent_copy *copy, enum sent_state state)
{
	copy->state = state;
	copy->since_ms = keeper->now_ms;
}

struct sent_copy *sending_find(struct replica *replica, uint64_t id)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		struct sent_copy *copy = &replica->owner.copies[slot];

		if (copy->state != SENT_NONE && copy->peer.life.id == id)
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

static void invite(struct keeper *keeper, struct replica *replica, struct sent_copy *copy)
{
	struct partition_stats stats;

	if (!keeper_is_due(keeper, &copy->tell_at_ms, KEEPER_REPEAT_MS))
		return;
	partition_stats(dataplane_partition(keeper->options.dataplane, replica->partition), &stats);
	if (!replica_is(replica, KEEPER_PROMOTING))
		replica->progress =
			(struct sync_progress){ .items_expected = stats.items + stats.parts,
						.bytes_expected = stats.item_bytes };
	keeper_tell(keeper, copy->peer.life.id,
		    &(struct copy_note){
			    .kind = replica_is(replica, KEEPER_PROMOTING) ? COPY_NOTE_RESUME
									  : COPY_NOTE_INVITE,
			    .partition = replica->partition,
			    .copy = copy->number,
			    .kind_of_copy = copy->kind,
			    .epoch = replica->entry.epoch,
			    .change = replica->entry.change,
			    .version = stats.version_last,
			    .items = stats.items + stats.parts,
			    .bytes = stats.item_bytes,
		    });
}

static enum copy_kind choose_kind(const struct keeper *keeper, const struct replica *replica)
{
	return keeper->backups_wanted == 0 && replica_is(replica, KEEPER_OWNING) ? COPY_HEIR
										 : COPY_BACKUP;
}

/* Whether an heir has to get the partition without a lane. */
static bool needs_cold(const struct keeper *keeper, const struct replica *replica,
		       const struct keeper_peer *peer)
{
	return keeper_data_reach(keeper, peer) == PEER_SILENT ||
	       (node_is_stopping(gossip_self(keeper->gossip)) &&
		replica->giving.attempt > WARM_FAILURES_MAX);
}

struct sent_copy *sending_begin(struct keeper *keeper, struct replica *replica,
				struct keeper_peer peer)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		struct sent_copy *copy = &replica->owner.copies[slot];

		if (copy->state != SENT_NONE)
			continue;
		*copy = (struct sent_copy){ .kind = choose_kind(keeper, replica),
					    .peer = peer,
					    .heard_ms = keeper->now_ms,
					    .number = world_random_u64(keeper->options.world) | 1 };
		set_state(keeper, copy, SENT_INVITED);
		invite(keeper, replica, copy);
		return copy;
	}
	return NULL;
}

/* Ends the copy. The next invitation comes after a pause. False: it had ended before. */
static bool give_up(struct keeper *keeper, struct replica *replica, struct sent_copy *copy,
		    enum migration_reason reason)
{
	struct owner_side *owner = &replica->owner;

	if (copy->is_given_up)
		return false;
	copy->is_given_up = true;
	owner->invite_at_ms =
		keeper->now_ms + migration_backoff_ms(RETRY_MS, owner->failures++, RETRY_MS_MAX);
	keeper->counters.differed += reason == MIGRATION_MISMATCH;
	if (copy->is_for_move && replica->giving.target != 0)
		replica->giving.obstacle = reason;
	return true;
}

void sending_fail(struct keeper *keeper, struct replica *replica, struct sent_copy *copy,
		  enum migration_reason reason, const char *text)
{
	char name[NODE_NAME_SIZE];

	if (!give_up(keeper, replica, copy, reason) || copy->kind == COPY_HEIR)
		return;
	keeper->counters.failed++;
	log_info(keeper->options.log, "copies", "gives up a copy, and makes another",
		 "partition=%u node=%s reason=\"%s\"", replica->partition,
		 membership_name(keeper->members, copy->peer.life.id, name), text);
}

struct copy_status sending_status(const struct keeper *keeper, const struct replica *replica,
				  const struct sent_copy *copy)
{
	struct copy_status status;

	dataplane_copy_status(keeper->options.dataplane, replica->partition, slot_of(replica, copy),
			      &status);
	return status;
}

/* Nobody waits for an heir, unless it is cold. */
static bool is_too_silent(const struct keeper *keeper, const struct sent_copy *copy,
			  uint64_t quiet_ms)
{
	if (copy->kind != COPY_HEIR || copy->is_cold)
		return copy->is_silent;
	return keeper->now_ms >= quiet_ms + keeper->options.syncs->options->silence_ms_max;
}

/* Replies wait for a named copy until the members find its node lost. That node may also have dropped the copy, and closed the lane. */
static void watch_silence(struct keeper *keeper, struct replica *replica, struct sent_copy *copy,
			  uint64_t quiet_ms)
{
	if (copy->is_named ? keeper_is_lost(keeper, &copy->peer.life, quiet_ms)
			   : is_too_silent(keeper, copy, quiet_ms))
		sending_fail(keeper, replica, copy,
			     copy->is_cold && copy->state == SENT_CHECKING ? MIGRATION_NO_MAJORITY
									   : MIGRATION_PEER_SILENT,
			     "the node does not answer");
	else if (copy->is_silent &&
		 keeper_is_due(keeper, &copy->search_at_ms,
			       keeper_times_of(keeper, &copy->peer.life).lane_lease_ms / 2))
		keeper_say(keeper, copy->peer.life.id, COPY_NOTE_SEARCH, replica, copy->number);
}

static void watch_sync(struct keeper *keeper, struct replica *replica, struct sent_copy *copy,
		       const struct full_sync *sync)
{
	uint64_t shipped = partition_export_shipped(
		dataplane_partition(keeper->options.dataplane, replica->partition));

	if (shipped > replica->progress.deltas)
		keeper->counters.deltas_sent += shipped - replica->progress.deltas;
	replica->progress.items = sync->items;
	replica->progress.bytes = sync->bytes;
	replica->progress.deltas = shipped;
	if (copy->is_cold)
		copy->heard_ms = sync->batch_acked < sync->batch_last ? sync->source.waiting_ms
								      : keeper->now_ms;
	if (sync->state == FULL_SYNC_FAILED)
		sending_fail(keeper, replica, copy, sync->reason,
			     migration_reason_text(sync->reason));
	else if (copy->is_cold && !needs_cold(keeper, replica, &copy->peer))
		sending_fail(keeper, replica, copy, MIGRATION_CANNOT_PAUSE, "");
	else if (sync->state == FULL_SYNC_APPLIED && !copy->is_silent &&
		 keeper->now_ms >= RTE_MAX(sync->source.waiting_ms, keeper->awake_ms) +
					   keeper->options.syncs->options->silence_ms_max)
		sending_fail(keeper, replica, copy, MIGRATION_DELTAS_LOST,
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

static bool has_ended(const struct keeper *keeper, const struct sent_copy *copy)
{
	const struct member *member = keeper_find(keeper, &copy->peer.life);

	return !member || keeper_has_ended(keeper, &copy->peer) ||
	       (copy->kind == COPY_HEIR && member_is_unreached(member));
}

void sending_watch(struct keeper *keeper, struct replica *replica, struct sent_copy *copy)
{
	const struct copy_status status = sending_status(keeper, replica, copy);
	const struct full_sync *sync = full_sync_find(keeper->options.syncs, replica->partition);
	uint64_t quiet_ms = RTE_MAX(copy->since_ms, keeper->awake_ms);

	if (sync && sync->name.copy == copy->number && sync->state != FULL_SYNC_ENDING)
		watch_sync(keeper, replica, copy, sync);
	copy->heard_ms = RTE_MAX(copy->heard_ms, status.answered_ms);
	quiet_ms = RTE_MAX(quiet_ms, copy->heard_ms);
	copy->is_silent = keeper->now_ms >=
			  quiet_ms + keeper_times_of(keeper, &copy->peer.life).lane_lease_ms;
	if (has_ended(keeper, copy))
		sending_fail(keeper, replica, copy, MIGRATION_PEER_DEAD, "the node has ended");
	else if (status.state == COPY_REFUSED)
		sending_fail(keeper, replica, copy, reason_of(status.refusal),
			     migration_reason_text(reason_of(status.refusal)));
	else if (!copy->is_given_up)
		watch_silence(keeper, replica, copy, quiet_ms);
	if (copy->state == SENT_INVITED && !copy->is_given_up)
		invite(keeper, replica, copy);
}

static bool give(struct keeper *keeper, struct replica *replica, const struct sent_copy *copy,
		 enum partition_command_kind kind)
{
	struct partition_command *command = keeper_command(keeper, replica, kind);

	command->slot = slot_of(replica, copy);
	command->copy = copy->number;
	command->token = copy->peer.token_out;
	command->ipv4 = copy->peer.ipv4;
	command->is_cold = copy->is_cold;
	return true;
}

/* The scanner of an earlier copy has to be gone. */
static bool open_copy(struct keeper *keeper, struct replica *replica, struct sent_copy *copy)
{
	if (copy->is_named)
		return give(keeper, replica, copy, PARTITION_COPY_ON);
	if (full_sync_find(keeper->options.syncs, replica->partition))
		return false;
	copy->is_cold = copy->kind == COPY_HEIR && needs_cold(keeper, replica, &copy->peer) &&
			owner_park(keeper, replica, PARTITION_WRITES_FENCED);
	return give(keeper, replica, copy, PARTITION_COPY_TO);
}

bool sending_command(struct keeper *keeper, struct replica *replica, struct sent_copy *copy)
{
	const struct full_sync *sync = full_sync_find(keeper->options.syncs, replica->partition);

	if (copy->is_given_up && sync && sync->name.copy == copy->number)
		full_sync_end(keeper->options.syncs, replica->partition);
	if (copy->is_given_up)
		return !copy->is_named && give(keeper, replica, copy, PARTITION_COPY_END);
	if (copy->state == SENT_READY)
		return open_copy(keeper, replica, copy);
	if (copy->state == SENT_SYNCING && sync && sync->state == FULL_SYNC_APPLIED)
		return keeper_is_due(keeper, &copy->ask_at_ms, DRAINING_MS) &&
		       give(keeper, replica, copy, PARTITION_COPY_SYNCED);
	if (copy->state == SENT_CHECKING && copy->kind == COPY_HEIR)
		heir_offer(keeper, replica, copy);
	else if (copy->state >= SENT_SYNCING && copy->state < SENT_NEEDED &&
		 sending_status(keeper, replica, copy).state == COPY_WHOLE)
		give(keeper, replica, copy, PARTITION_COPY_NEED);
	return replica->has_command;
}

static void begin_sync(struct keeper *keeper, struct replica *replica, struct sent_copy *copy)
{
	const struct full_sync_name name = { replica->partition, copy->number, copy->peer.life.id };

	keeper->counters.begun += copy->kind != COPY_HEIR;
	set_state(keeper, copy, SENT_SYNCING);
	if (!full_sync_send(keeper->options.syncs, name, copy->is_cold))
		sending_fail(keeper, replica, copy, MIGRATION_AT_CAPACITY,
			     "this node is out of memory");
}

/* The worker has sent the check, or has begun another export for the writes that it left out. */
static void end_scan(struct keeper *keeper, struct replica *replica, struct sent_copy *copy)
{
	if (replica->command.is_done) {
		full_sync_end(keeper->options.syncs, replica->partition);
		set_state(keeper, copy, SENT_CHECKING);
		copy->tell_at_ms = 0;
	} else if (copy->rescans++ < RESCANS_MAX) {
		full_sync_scan_again(full_sync_find(keeper->options.syncs, replica->partition));
	} else {
		sending_fail(keeper, replica, copy, MIGRATION_DELTAS_LOST,
			     migration_reason_text(MIGRATION_DELTAS_LOST));
	}
}

void sending_done(struct keeper *keeper, struct replica *replica)
{
	const struct partition_command *command = &replica->command;
	struct sent_copy *copy = &replica->owner.copies[command->slot];

	if (command->kind == PARTITION_COPY_END) {
		assert(!copy->is_named); /* rule 1 of keeper.h */
		keeper_say(keeper, copy->peer.life.id, COPY_NOTE_DISMISS, replica, copy->number);
		*copy = (struct sent_copy){ .state = SENT_NONE };
	} else if (command->kind == PARTITION_COPY_SYNCED) {
		if (command->is_ok && !copy->is_given_up)
			end_scan(keeper, replica, copy);
	} else if (!command->is_ok && copy->is_named &&
		   member_is_troubled(keeper_find(keeper, &copy->peer.life))) {
		copy->state = SENT_INVITED; /* no lane leads to a member that is said to be dead */
	} else if (!command->is_ok && command->kind == PARTITION_COPY_NEED) {
		/* The lane may only be slow. sending_watch() ends a copy that does not advance. */
		return;
	} else if (!command->is_ok) {
		sending_fail(keeper, replica, copy, MIGRATION_PEER_SILENT,
			     "there is no working lane to the node");
	} else if (command->kind == PARTITION_COPY_TO) {
		begin_sync(keeper, replica, copy);
	} else {
		keeper->counters.resumed += command->kind == PARTITION_COPY_ON;
		set_state(keeper, copy, SENT_NEEDED);
	}
}

void sending_hear(struct keeper *keeper, struct replica *replica, uint64_t from,
		  const struct copy_note *note)
{
	struct sent_copy *copy = sending_find(replica, from);

	if (!copy || copy->number != note->copy)
		return;
	if (note->kind == COPY_NOTE_NOTHING)
		sending_fail(keeper, replica, copy, MIGRATION_UNKNOWN_JOB,
			     "the node has dropped it");
	else if (note->kind == COPY_NOTE_PROMISED && copy->promised_ms == 0)
		copy->promised_ms = keeper->now_ms;
	else if (note->kind == COPY_NOTE_READY && copy->state == SENT_INVITED)
		set_state(keeper, copy, SENT_READY);
	if (note->kind != COPY_NOTE_DECLINE ||
	    (copy->state != SENT_INVITED && copy->kind != COPY_HEIR))
		return;
	if (note->reason == COPY_REASON_NO_MEMORY)
		sending_fail(keeper, replica, copy, MIGRATION_OUT_OF_MEMORY,
			     "the node has too little memory");
	else if (note->reason == COPY_REASON_BUSY && !copy->is_named &&
		 replica->owner.failures < PUT_OFF_MAX)
		give_up(keeper, replica, copy, MIGRATION_UNKNOWN_JOB);
	else
		sending_fail(keeper, replica, copy, MIGRATION_UNKNOWN_JOB, "the node declines it");
}
