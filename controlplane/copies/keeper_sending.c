/* SPDX-License-Identifier: BSD-3-Clause */
/* One copy at its owner: invited, sent, needed, and ended. */
#include "controlplane/copies/keeper_state.h"

/* After a failure until the next invitation; doubled each time. */
#define RETRY_MS 100u
#define RETRY_DOUBLINGS_MAX 8u

static uint32_t slot_of(const struct kept *kept, const struct sent_copy *copy)
{
	return (uint32_t)(copy - kept->owner.copies);
}

static void set_state(const struct keeper *keeper, struct sent_copy *copy, enum sent_state state)
{
	copy->state = state;
	copy->since_ms = keeper->now_ms;
}

struct sent_copy *sending_find(struct kept *kept, uint64_t id)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		struct sent_copy *copy = &kept->owner.copies[slot];

		if (copy->state != SENT_NONE && copy->peer.life.id == id)
			return copy;
	}
	return NULL;
}

static void invite(struct keeper *keeper, const struct kept *kept, struct sent_copy *copy)
{
	struct partition_stats stats;

	if (!keeper_is_due(keeper, &copy->tell_at_ms, KEEPER_REPEAT_MS))
		return;
	partition_stats(dataplane_partition(keeper->options.dataplane, kept->partition), &stats);
	keeper_tell(keeper, copy->peer.life.id,
		    &(struct copy_note){
			    .kind = kept_is(kept, KEEPER_PROMOTING) ? COPY_NOTE_RESUME
								    : COPY_NOTE_INVITE,
			    .partition = kept->partition,
			    .copy = copy->number,
			    .epoch = kept->entry.epoch,
			    .change = kept->entry.change,
			    .version = stats.version_last,
			    .items = stats.items + stats.parts,
			    .bytes = stats.item_bytes,
		    });
}

struct sent_copy *sending_begin(struct keeper *keeper, struct kept *kept, struct keeper_peer peer)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++) {
		struct sent_copy *copy = &kept->owner.copies[slot];

		if (copy->state != SENT_NONE)
			continue;
		*copy = (struct sent_copy){ .peer = peer,
					    .heard_ms = keeper->now_ms,
					    .number = world_random_u64(keeper->options.world) | 1 };
		set_state(keeper, copy, SENT_INVITED);
		invite(keeper, kept, copy);
		return copy;
	}
	return NULL;
}

void sending_fail(struct keeper *keeper, struct kept *kept, struct sent_copy *copy,
		  const char *reason)
{
	struct owner_side *owner = &kept->owner;
	char name[NODE_NAME_SIZE];
	uint32_t suppressed;

	if (copy->is_given_up)
		return;
	copy->is_given_up = true;
	owner->invite_at_ms =
		keeper->now_ms + (RETRY_MS << RTE_MIN(owner->failures, RETRY_DOUBLINGS_MAX));
	owner->failures++;
	keeper->counters.failed++;
	if (log_limit_pass(&keeper->failure_limit, keeper->options.log, &suppressed))
		log_info(keeper->options.log, "copies", "gives up a copy, and makes another",
			 "partition=%u node=%s reason=\"%s\" suppressed=%u", kept->partition,
			 membership_name(keeper->members, copy->peer.life.id, name), reason,
			 suppressed);
}

static struct copy_status status_of(const struct keeper *keeper, const struct kept *kept,
				    const struct sent_copy *copy)
{
	struct copy_status status;

	dataplane_copy_status(keeper->options.dataplane, kept->partition, slot_of(kept, copy),
			      &status);
	return status;
}

/* Replies wait for a named copy until the members find its node lost. That node may also have dropped the copy, and closed the lane. */
static void watch_silence(struct keeper *keeper, struct kept *kept, struct sent_copy *copy,
			  uint64_t quiet_ms)
{
	if (copy->is_named ? keeper_is_lost(keeper, &copy->peer.life, quiet_ms) : copy->is_silent)
		sending_fail(keeper, kept, copy, "the node does not answer");
	else if (copy->is_silent && keeper_is_due(keeper, &copy->search_at_ms, KEEPER_LEASE_MS / 2))
		keeper_say(keeper, copy->peer.life.id, COPY_NOTE_SEARCH, kept, copy->number);
}

void sending_watch(struct keeper *keeper, struct kept *kept, struct sent_copy *copy)
{
	const struct copy_status status = status_of(keeper, kept, copy);
	uint64_t quiet_ms = RTE_MAX(copy->since_ms, keeper->awake_ms);

	copy->heard_ms = RTE_MAX(copy->heard_ms, status.answered_ms);
	quiet_ms = RTE_MAX(quiet_ms, status.answered_ms);
	copy->is_silent = keeper->now_ms >= quiet_ms + KEEPER_LEASE_MS;
	if (!keeper_find(keeper, &copy->peer.life) || keeper_has_ended(keeper, &copy->peer))
		sending_fail(keeper, kept, copy, "the node has ended");
	else if (status.state == COPY_REFUSED)
		sending_fail(keeper, kept, copy, "the node is full, or its copy differs");
	else if (!copy->is_given_up)
		watch_silence(keeper, kept, copy, quiet_ms);
	if (copy->state == SENT_INVITED && !copy->is_given_up)
		invite(keeper, kept, copy);
}

static bool give(struct keeper *keeper, struct kept *kept, const struct sent_copy *copy,
		 enum partition_command_kind kind)
{
	struct partition_command *command = keeper_command(keeper, kept, kind);

	command->slot = slot_of(kept, copy);
	command->copy = copy->number;
	command->token = copy->peer.token_out;
	command->ipv4 = copy->peer.ipv4;
	return true;
}

bool sending_command(struct keeper *keeper, struct kept *kept, struct sent_copy *copy)
{
	if (copy->is_given_up)
		return !copy->is_named && give(keeper, kept, copy, PARTITION_COPY_END);
	if (copy->state == SENT_READY)
		return give(keeper, kept, copy,
			    copy->is_named ? PARTITION_COPY_ON : PARTITION_COPY_TO);
	if (copy->state == SENT_SENDING && status_of(keeper, kept, copy).state == COPY_WHOLE)
		return give(keeper, kept, copy, PARTITION_COPY_NEED);
	return false;
}

void sending_done(struct keeper *keeper, struct kept *kept)
{
	const struct partition_command *command = &kept->command;
	struct sent_copy *copy = &kept->owner.copies[command->slot];

	if (command->kind == PARTITION_COPY_END) {
		keeper_say(keeper, copy->peer.life.id, COPY_NOTE_DISMISS, kept, copy->number);
		*copy = (struct sent_copy){ .state = SENT_NONE };
	} else if (!command->is_ok && copy->is_named &&
		   keeper_is_troubled(keeper_find(keeper, &copy->peer.life))) {
		copy->state = SENT_INVITED; /* no lane leads to a member that is said to be dead */
	} else if (!command->is_ok) {
		sending_fail(keeper, kept, copy, "there is no working lane to the node");
	} else if (command->kind == PARTITION_COPY_TO) {
		keeper->counters.begun++;
		set_state(keeper, copy, SENT_SENDING);
	} else {
		keeper->counters.resumed += command->kind == PARTITION_COPY_ON;
		set_state(keeper, copy, SENT_NEEDED);
	}
}

void sending_hear(struct keeper *keeper, struct kept *kept, uint64_t from,
		  const struct copy_note *note)
{
	struct sent_copy *copy = sending_find(kept, from);

	if (!copy || copy->number != note->copy)
		return;
	if (note->kind == COPY_NOTE_NOTHING)
		sending_fail(keeper, kept, copy, "the node has dropped it");
	if (copy->state != SENT_INVITED)
		return;
	if (note->kind == COPY_NOTE_READY)
		set_state(keeper, copy, SENT_READY);
	else
		sending_fail(keeper, kept, copy,
			     note->reason == COPY_REASON_NO_MEMORY
				     ? "the node has too little memory"
				     : "the node declines it");
}
