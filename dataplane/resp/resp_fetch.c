/* SPDX-License-Identifier: BSD-3-Clause */
/* Fetches the large value of a GET, from this node's memory or in parts from its owner. A slot
 * keeps its request, which holds its key, until it is done or a transfer or an update has copied
 * the key.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_fetch.h"

#include "dataplane/front/front_large.h"
#include "dataplane/resp/resp_task.h"
#include "dataplane/resp/resp_update.h"

struct resp_fetch {
	/* This slot owns the fetch. Those that share it are linked by 'next_in_update'. */
	struct resp_slot *slot;
	/* This version of the value is being fetched. With 0, no further GET may share the fetch.
	 */
	uint64_t version;
	struct front_value value;
};

static struct front_host *host_of(const struct resp_slot *slot)
{
	return resp_session_of(slot)->front.host;
}

static struct resp_word key_of(const struct resp_slot *slot)
{
	struct resp_word key;

	key.at = proxy_request_key(&slot->front.request, &key.size);
	return key;
}

static struct resp_fetch **place_of(const struct resp_slot *slot)
{
	return &resp_host_of(host_of(slot))
			->fetches[front_hash_bucket(slot->front.hash, RESP_UPDATE_BUCKETS)];
}

static struct resp_word key_of_fetch(const struct resp_fetch *fetch)
{
	return (struct resp_word){ fetch->value.key, fetch->value.user.key_size };
}

static struct front_value_user user_of(struct resp_slot *slot)
{
	const struct resp_word key = key_of(slot);

	return (struct front_value_user){ host_of(slot), &slot->front, .key = key.at,
					  .key_size = (uint16_t)key.size };
}

static void end_request(struct resp_slot *slot)
{
	if (slot->front.request.datagram)
		proxy_request_end(host_of(slot)->proxy, &slot->front.request);
}

static void finish(struct resp_slot *slot)
{
	end_request(slot);
	slot->is_done = true;
	front_slot_leave_key_queue(&slot->front);
}

/* Finishes the slot's GET with 'value' as its reply, which takes over that memory. */
static void finish_with(struct resp_slot *slot, const uint8_t *value, uint32_t size)
{
	slot->tasks->reply = resp_string(value, size);
	slot->tasks->reply.is_owned = true;
	finish(slot);
}

/* ---- from this node ---- */

/* Sends a large value straight from this node's items. Returns whether the whole reply is sent. */
static bool send_local(const struct resp_slot *slot, const struct proxy_local_value *local,
		       struct front_output *output)
{
	struct iovec pieces[FRONT_PIECES_MAX];

	for (uint32_t i = 0; i < local->count; i++)
		pieces[i + 1] = proxy_local_value_piece(local, i);
	return resp_reply_write_pieces(&slot->tasks->reply, pieces, local->count + 2,
				       &resp_session_of(slot)->sent, output);
}

/* Answers a GET from this node's items, or returns false if they lack the descriptor's version.
 * Items may be gone after this turn, so what the socket does not accept is copied to 'value'.
 */
static bool read_local(struct resp_slot *slot, const struct wire_descriptor *descriptor,
		       uint8_t *value, struct front_output *output)
{
	struct resp_session *session = resp_session_of(slot);
	const struct resp_word key = key_of(slot);
	struct proxy_local_value local;

	if (!front_find_local(host_of(slot), key.at, key.size, descriptor, &local))
		return false;
	finish_with(slot, value, descriptor->size);
	if (slot->kind == RESP_SLOT_SINGLE && descriptor->size > FRONT_PAGE_SIZE_MAX &&
	    local.count + 2 <= FRONT_PIECES_MAX && send_local(slot, &local, output)) {
		front_count(session->front.counters, RESP_COUNT_GET_HITS);
		resp_reply_replace(host_of(slot), &slot->tasks->reply, resp_nothing());
	} else {
		proxy_local_value_copy(
			&local, session->sent - RTE_MIN(session->sent, RESP_HEAD_SIZE_MAX), value);
	}
	return true;
}

/* ---- from the owner ---- */

void resp_fetch_forget(struct resp_slot *slot)
{
	struct resp_fetch *fetch = slot->fetch;

	if (!fetch)
		return;
	if (*place_of(slot) == fetch)
		*place_of(slot) = NULL;
	front_value_fini(&fetch->value);
	front_block_free(host_of(slot), fetch);
	slot->fetch = NULL;
}

uint32_t resp_fetch_size(const struct resp_slot *slot)
{
	return slot->fetch ? front_block_size(slot->fetch->value.bytes) : 0;
}

void resp_fetch_give_up(struct resp_slot *slot)
{
	if (slot->is_fetching && slot->fetch && !slot->next_in_update) {
		/* No other slot may join a cancelled fetch. */
		slot->fetch->version = 0;
		proxy_transfer_cancel(&slot->fetch->value.parts);
	} else if (!slot->is_fetching && (slot->fetch || slot->front.request.datagram)) {
		finish(slot);
	}
}

/* Gives the result to one of the fetch's slots. Each gets a copy, except the owning slot, which
 * comes last.
 */
static void conclude(struct resp_fetch *fetch, struct resp_slot *slot)
{
	const struct wire_transfer *machine = &fetch->value.parts.machine;
	const enum front_value_result result = front_value_result(&fetch->value);

	if (result == FRONT_VALUE_UNANSWERED) {
		if (!resp_session_of(slot)->front.has_left)
			resp_tasks_go_unanswered(slot, fetch->value.parts.outcome);
		finish(slot);
	} else if (result == FRONT_VALUE_ABSENT) {
		slot->tasks->reply = resp_null();
		finish(slot);
	} else if (machine->is_hash) {
		slot->tasks->reply = resp_action_wrong_type(&slot->tasks->action);
		finish(slot);
	} else if (result == FRONT_VALUE_DONE && slot == fetch->slot) {
		finish_with(slot, fetch->value.bytes, machine->total);
		fetch->value.bytes = NULL;
	} else if (result == FRONT_VALUE_DONE) {
		const struct front_value_user user = { host_of(slot), .slot = &slot->front };
		uint8_t *copy = NULL;

		assert(fetch->value.bytes);
		if (front_value_find_memory(&user, FRONT_NO_WAKER, machine->total, &copy) ==
		    FRONT_GO)
			finish_with(slot, memcpy(copy, fetch->value.bytes, machine->total),
				    machine->total);
	}
	slot->is_fetching = false;
	front_session_answered(&resp_session_of(slot)->front);
}

static void take_result(void *context)
{
	struct resp_fetch *fetch = context;
	struct resp_slot *owner = fetch->slot;

	for (struct resp_slot *slot = owner->next_in_update; slot; slot = slot->next_in_update)
		conclude(fetch, slot);
	conclude(fetch, owner);
	if (owner->is_done)
		resp_fetch_forget(owner);
}

static void await(struct resp_slot *slot, struct resp_slot *next)
{
	slot->next_in_update = next;
	slot->is_fetching = true;
	front_session_await(&resp_session_of(slot)->front);
}

/* Lets the slot share a running fetch of its key and 'version', and returns whether it could. The
 * fetch yields that version or a later one, and either is a valid reply.
 */
static bool share(struct resp_slot *slot, uint64_t version)
{
	const struct resp_fetch *fetch = *place_of(slot);

	if (!fetch || version == 0 || fetch->version != version ||
	    proxy_transfer_is_over(&fetch->value.parts) ||
	    resp_word_compare(key_of_fetch(fetch), key_of(slot)) != 0 ||
	    proxy_is_crowded(host_of(slot)->proxy) || host_of(slot)->pools.wanted > 0)
		return false;
	await(slot, fetch->slot->next_in_update);
	fetch->slot->next_in_update = slot;
	return true;
}

/* Starts or joins a fetch, and takes over the block 'room', which may be NULL. Without memory the
 * slot stays as it is.
 */
static void begin_fetch(struct resp_slot *slot, uint8_t *room)
{
	const struct wire_descriptor descriptor = proxy_request_descriptor(&slot->front.request);
	struct front_host *host = host_of(slot);
	struct resp_fetch *fetch =
		share(slot, descriptor.version) ? NULL : front_block_calloc(host, sizeof(*fetch));

	if (!fetch) {
		front_block_free(host, room);
		return;
	}
	front_value_init(&fetch->value, user_of(slot), &host->transfers, take_result, fetch);
	fetch->value.bytes = room;
	fetch->slot = slot;
	fetch->version = descriptor.version;
	*place_of(slot) = slot->fetch = fetch;
	end_request(slot);
	await(slot, NULL);
	front_value_read(&fetch->value, descriptor, FRONT_VALUE_ALL,
			 front_now_ms(host) + FRONT_TRANSFER_MS_MAX);
	if (front_value_result(&fetch->value) != FRONT_VALUE_MOVING)
		take_result(fetch);
}

/* ---- reply slots ---- */

/* Begins to get the large value of a session's first reply slot. Returns false if it waits for
 * memory.
 */
static bool begin_first(struct resp_slot *slot, struct front_output *output)
{
	const struct wire_descriptor descriptor = proxy_request_descriptor(&slot->front.request);
	const struct front_value_user user = user_of(slot);
	struct front_session *front = &resp_session_of(slot)->front;
	uint8_t *room = NULL;
	enum front_verdict verdict = FRONT_REFUSED;

	if (descriptor.version == 0) {
		begin_fetch(slot, NULL);
		return true;
	}
	if (!slot->batch ||
	    front_memory_reach(front->host, slot->batch->reply_size + descriptor.size,
			       FRONT_STAGE_VALUE))
		verdict = front_value_find_memory(&user, front_waker_of_slot(front),
						  descriptor.size, &room);
	if (verdict == FRONT_REFUSED) {
		resp_tasks_lack_memory(slot);
		finish(slot);
	} else if (verdict == FRONT_GO && !read_local(slot, &descriptor, room, output)) {
		begin_fetch(slot, room);
	}
	return verdict != FRONT_WAIT;
}

void resp_fetch_first(struct resp_slot *slot, struct front_output *output)
{
	const struct proxy_request *request = &slot->front.request;

	if (!slot->is_fetching && request->datagram && !begin_first(slot, output))
		return;
	if (slot->is_done || slot->is_fetching || (!slot->fetch && !request->datagram))
		return;
	resp_update_join(slot, slot->fetch ? key_of_fetch(slot->fetch) : key_of(slot));
	resp_fetch_forget(slot);
	end_request(slot);
}

/* Whether to fetch a slot's value before its turn. That is needless if this node has the value. */
static bool wants_to_go_ahead(struct front_slot *front, bool has_room)
{
	struct resp_slot *slot = (struct resp_slot *)front;
	struct wire_descriptor descriptor;
	struct proxy_local_value local;
	struct resp_word key;

	if (!has_room || !resp_fetch_is_wanted(slot) || slot->is_local || front->ahead_size > 0)
		return false;
	descriptor = proxy_request_descriptor(&front->request);
	key = key_of(slot);
	slot->is_local = front_find_local(host_of(slot), key.at, key.size, &descriptor, &local);
	return !slot->is_local;
}

static void go_ahead(struct front_slot *slot)
{
	begin_fetch((struct resp_slot *)slot, NULL);
}

void resp_fetch_ahead(const struct front_session *front)
{
	front_values_go_ahead(front, wants_to_go_ahead, go_ahead);
}
