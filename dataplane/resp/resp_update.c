/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs the commands that need a key's value as an optimistic transaction, which is called an
 * update. This file finds or creates a key's update, and drives its states. Slots are served in the
 * order in which they joined.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_update.h"

#include <stdlib.h>

#include "dataplane/resp/resp_round.h"

/* All ready updates may run so many times in a turn. An update of this worker's own key needs three
 * passes: to read, to write, and to take the answer.
 */
#define PASSES_MIN 3u
/* Further passes follow until so many runs have been made. The updates of an ordered pipeline begin
 * one after the other, and would otherwise each cost a turn with its system calls.
 */
#define RUNS_MAX (PASSES_MIN * 128u)

static_assert(sizeof(struct resp_update) <= RESP_UPDATE_SIZE, "the plan of memory has its size");

static bool go_on(struct resp_update *update)
{
	const struct round *round = &update->round;

	switch (update->state) {
	case UPDATE_BEGIN:
		return resp_update_begin(update);
	case UPDATE_READ:
		return !round->request.datagram && proxy_is_full(update->host->proxy)
			       ? resp_round_starve(update)
			       : resp_update_read_key(update);
	case UPDATE_READ_PARTS:
		return resp_update_read_parts(update);
	case UPDATE_RUN:
		return resp_update_run(update);
	case UPDATE_WRITE:
		return resp_update_write_key(update);
	case UPDATE_STORING:
		return !is_open(&round->request) &&
		       resp_update_end_writing(update, round->request.outcome,
					       round->request.reply.status,
					       round->request.reply.version);
	case UPDATE_WRITE_PARTS:
		return front_value_result(round->large) != FRONT_VALUE_MOVING &&
		       resp_update_end_writing(update, round->large->parts.outcome,
					       round->large->parts.machine.status,
					       round->large->parts.machine.version);
	}
	return false;
}

static struct resp_update **bucket_of(const struct front_host *host, uint32_t hash)
{
	return &resp_host_of(host)->updates[front_hash_bucket(hash, RESP_UPDATE_BUCKETS)];
}

/* Searches a hash bucket for the update of 'key', and returns the link to it, or the empty link at
 * the bucket's end. The updates of RENAME are never shared.
 */
static struct resp_update **find(struct resp_update **link, struct resp_word key, bool is_renaming)
{
	while (*link &&
	       (is_renaming || (*link)->is_renaming ||
		resp_word_compare(key, (struct resp_word){ (*link)->key, (*link)->key_size }) != 0))
		link = &(*link)->next;
	return link;
}

static void leave_bucket(const struct resp_update *update)
{
	struct resp_update **link = bucket_of(update->host, update->hash);

	while (*link != update)
		link = &(*link)->next;
	*link = update->next;
}

static uint8_t take_answer(void *context, struct proxy_request *request)
{
	(void)request;
	resp_round_make_ready(context);
	return 0;
}

/* Allocates an update, or returns NULL without memory. Memory that small commands have borrowed is
 * not available for updates, except for a connection's only command.
 */
static struct resp_update *allocate_update(const struct front_session *session)
{
	struct resp_host *state = resp_host_of(session->host);
	const size_t borrowed = session->slot_count > 1 ? front_memory_borrowed(session->host) : 0;
	struct resp_update *update = NULL;

	if (state->updates_size + borrowed < RESP_UPDATES_SIZE)
		update = malloc(sizeof(*update));
	state->updates_size += update ? RESP_UPDATE_SIZE : 0;
	return update;
}

void resp_update_join(struct resp_slot *slot, struct resp_word key)
{
	struct front_session *front = &resp_session_of(slot)->front;
	const bool is_renaming = slot->batch && slot->batch->is_renaming;
	struct resp_update **link =
		find(bucket_of(front->host, slot->front.hash), key, is_renaming);
	const bool is_new = !*link;
	struct resp_update *update = is_new ? allocate_update(front) : *link;

	if (!update) {
		resp_tasks_set_replies(slot, resp_no_memory());
		slot->is_done = true;
		return;
	}
	if (is_new) {
		*update = (struct resp_update){ .caller = { take_answer },
						.host = front->host,
						.hash = slot->front.hash,
						.key_size = (uint16_t)key.size };
		memcpy(update->key, key.at, key.size);
		update->is_renaming = is_renaming;
		if (is_renaming)
			update->reservation = slot->batch->rename.reservation;
		*link = update;
		resp_round_make_ready(update);
	}
	slot->end_ms = front_now_ms(front->host) + PROXY_DEADLINE_MS;
	slot->next_in_update = NULL;
	update->has_closed_sessions |= front->has_left;
	*(update->first ? &update->last->next_in_update : &update->first) = slot;
	update->last = slot;
	front_session_await(front);
}

void resp_update_note_closed(const struct resp_slot *slot)
{
	const struct resp_host *state = resp_host_of(resp_session_of(slot)->front.host);

	for (struct resp_update *update =
		     state->updates[front_hash_bucket(slot->front.hash, RESP_UPDATE_BUCKETS)];
	     update; update = update->next) {
		if (update->hash != slot->front.hash)
			continue;
		update->has_closed_sessions = true;
		if (update->waiter)
			resp_round_make_ready(update);
	}
}

enum front_awaits resp_updates_run(struct front_host *host)
{
	struct resp_host *state = resp_host_of(host);

	for (uint32_t pass = 0, runs = 0;
	     state->ready && (pass < PASSES_MIN || (state->has_woken && runs < RUNS_MAX)); pass++) {
		struct resp_update *update = state->ready;

		state->ready = NULL;
		state->has_woken = false;
		for (struct resp_update *next; update; update = next, runs++) {
			next = update->next_ready;
			update->is_ready = false;
			while (update->first && go_on(update))
				;
			if (update->first)
				continue;
			assert(!update->is_ready && update->state == UPDATE_BEGIN);
			leave_bucket(update);
			front_waiter_cancel(host, &update->waiter);
			state->updates_size -= RESP_UPDATE_SIZE;
			free(update);
		}
		proxy_send(host->proxy, PROXY_SELF);
	}
	if (!state->ready)
		return FRONT_AWAITS_EVENT;
	return state->has_woken ? FRONT_AWAITS_TURN : FRONT_AWAITS_OTHERS;
}

void resp_updates_destroy(struct front_host *host)
{
	for (uint32_t i = 0; i < RESP_UPDATE_BUCKETS; i++) {
		for (struct resp_update *update = resp_host_of(host)->updates[i], *next; update;
		     update = next) {
			next = update->next;
			/* The listed reply slots were freed when their sessions were closed. */
			update->first = NULL;
			proxy_reservation_forget(&update->reservation);
			resp_round_end(update);
			free(update);
		}
	}
}
