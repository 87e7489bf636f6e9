/* SPDX-License-Identifier: BSD-3-Clause */
/* An entry keeps its question, which has its key, until it is done, begins a transfer, or goes to a step. */
#include "dataplane/resp/resp_fetch.h"

#include "dataplane/front/front_entry.h"
#include "dataplane/front/front_large.h"
#include "dataplane/resp/resp_step.h"
#include "dataplane/own_client/near_value.h"

struct resp_fetch {
	struct resp_entry *entry; /* that owns it; those that share it follow by 'next_in_step' */
	uint64_t version;         /* that their GETs have found; 0 = it is not known */
	uint8_t *value;
	uint32_t room_size; /* of 'value' */
	struct resp_word key;
	uint8_t key_bytes[WIRE_KEY_SIZE_MAX];
	struct core_transfer parts;
};

static struct front_host *host_of(const struct resp_entry *entry)
{
	return resp_session_of(entry)->front.host;
}

static struct resp_word key_of(const struct resp_entry *entry)
{
	struct resp_word key;

	key.at = core_question_key(&entry->front.question, &key.size);
	return key;
}

static struct resp_fetch **place_of(const struct resp_entry *entry)
{
	return &resp_host_of(host_of(entry))
			->fetches[core_hash_bucket(entry->front.hash, RESP_STEP_BUCKETS)];
}

static uint8_t *take_granted(struct front_host *host, const struct front_wish *wish)
{
	uint8_t *value = resp_room_resize(host, NULL, wish->size);

	resp_room_assign(host, value, wish->kind);
	return value;
}

/* NULL: the entry may not have so many bytes without waiting. */
static uint8_t *take_room(struct resp_entry *entry, uint32_t size)
{
	struct front_host *host = host_of(entry);
	struct front_wish wish = { .size = size };
	bool is_admitted =
		resp_session_of(entry)->front.first == &entry->front
			? front_room_ask_for_value(host, FRONT_NO_PLACE, &wish) == FRONT_GO
			: front_large_admit(&entry->front, size) && front_room_is_spare(host, size);

	return is_admitted ? take_granted(host, &wish) : NULL;
}

static void end_question(struct resp_entry *entry)
{
	if (entry->front.question.parcel)
		core_question_end(host_of(entry)->client, &entry->front.question);
}

static void finish(struct resp_entry *entry)
{
	end_question(entry);
	entry->is_done = true;
	front_entry_leave_line(&entry->front);
}

/* The reply takes the block 'value'. */
static void finish_with(struct resp_entry *entry, const uint8_t *value, uint32_t size)
{
	entry->calls->reply = resp_string(value, size);
	entry->calls->reply.is_owned = true;
	finish(entry);
}

/* ---- from this node ---- */

/* Returns whether the whole reply is told. */
static bool tell_near(const struct resp_entry *entry, const struct near_value *near,
		      struct front_output *output)
{
	struct iovec pieces[FRONT_PIECES_MAX];

	for (uint32_t i = 0; i < near->count; i++)
		pieces[i + 1] = near_value_piece(near, i);
	return resp_reply_write_pieces(&entry->calls->reply, pieces, near->count + 2,
				       &resp_session_of(entry)->told, output);
}

/* The items may be gone after this turn, so the room for what the client does not take is made first. */
static bool read_near(struct resp_entry *entry, const struct wire_outline *outline,
		      const struct front_wish *granted, struct front_output *output)
{
	struct resp_session *session = resp_session_of(entry);
	const struct resp_word key = key_of(entry);
	struct near_value near;
	uint8_t *value;

	if (!near_value_find(host_of(entry)->core, key.at, key.size, outline, &near))
		return false;
	value = take_granted(host_of(entry), granted);
	if (!value)
		return false;
	finish_with(entry, value, outline->size);
	if (entry->kind == RESP_ENTRY_SINGLE && outline->size > FRONT_PAGE_SIZE_MAX &&
	    near.count + 2 <= FRONT_PIECES_MAX && tell_near(entry, &near, output)) {
		front_count(session->front.counters, RESP_COUNT_GET_HITS);
		resp_reply_replace(host_of(entry), &entry->calls->reply, resp_nothing());
	} else {
		near_value_copy(&near, session->told - RTE_MIN(session->told, RESP_HEAD_SIZE_MAX),
				value);
	}
	return true;
}

/* ---- from the owner ---- */

void resp_fetch_forget(struct resp_entry *entry)
{
	struct resp_fetch *fetch = entry->fetch;

	if (!fetch)
		return;
	if (*place_of(entry) == fetch)
		*place_of(entry) = NULL;
	core_transfer_fini(&fetch->parts);
	resp_room_free(host_of(entry), fetch->value);
	resp_room_free(host_of(entry), fetch);
	entry->fetch = NULL;
}

uint32_t resp_fetch_size(const struct resp_entry *entry)
{
	return entry->fetch ? resp_room_size(entry->fetch->value) : 0;
}

void resp_fetch_give_up(struct resp_entry *entry)
{
	if (!entry->fetch || entry->next_in_step)
		return;
	entry->fetch->version = 0; /* nobody may share its failure */
	core_transfer_cancel(&entry->fetch->parts);
}

/* As core_transfer_room. */
static uint8_t *room_for_value(void *context, uint32_t size)
{
	struct resp_fetch *fetch = context;

	if (fetch->value && size <= fetch->room_size)
		return fetch->value;
	resp_room_free(host_of(fetch->entry), fetch->value);
	fetch->room_size = size;
	fetch->value = take_room(fetch->entry, size);
	return fetch->value;
}

/* Gives the result to one of its entries. The owner comes last, and takes the value itself. */
static void conclude(struct resp_fetch *fetch, struct resp_entry *entry)
{
	const struct wire_transfer *machine = &fetch->parts.machine;
	const bool has_value = machine->status == WIRE_OK && fetch->value;

	if (fetch->parts.outcome != CORE_ANSWERED) {
		if (!resp_session_of(entry)->front.has_left)
			resp_calls_go_unanswered(entry, fetch->parts.outcome);
		finish(entry);
	} else if (machine->status == WIRE_NOT_FOUND) {
		entry->calls->reply = resp_null();
		finish(entry);
	} else if (machine->is_hash) {
		entry->calls->reply = resp_action_wrong_type(&entry->calls->action);
		finish(entry);
	} else if (has_value && entry == fetch->entry) {
		finish_with(entry, fetch->value, machine->total);
		fetch->value = NULL;
	} else if (has_value) {
		uint8_t *copy = take_room(entry, machine->total);

		if (copy)
			finish_with(entry, memcpy(copy, fetch->value, machine->total),
				    machine->total);
	}
	entry->is_fetching = false;
	front_session_answered(&resp_session_of(entry)->front);
}

static void take_result(void *context)
{
	struct resp_fetch *fetch = context;
	struct resp_entry *owner = fetch->entry;

	for (struct resp_entry *entry = owner->next_in_step; entry; entry = entry->next_in_step)
		conclude(fetch, entry);
	conclude(fetch, owner);
	if (owner->is_done)
		resp_fetch_forget(owner);
}

static void await(struct resp_entry *entry, struct resp_entry *next)
{
	entry->next_in_step = next;
	entry->is_fetching = true;
	resp_session_of(entry)->front.open_count++;
}

/* The transfer ends with the version that the entry's own GET has found, or with a later state of the key. Either is a valid reply. */
static bool share(struct resp_entry *entry, uint64_t version)
{
	const struct resp_fetch *fetch = *place_of(entry);

	if (!fetch || version == 0 || fetch->version != version ||
	    core_transfer_is_over(&fetch->parts) ||
	    resp_word_compare(fetch->key, key_of(entry)) != 0 ||
	    core_client_is_crowded(host_of(entry)->client) || host_of(entry)->pools.wanted > 0)
		return false;
	await(entry, fetch->entry->next_in_step);
	fetch->entry->next_in_step = entry;
	return true;
}

/* Without memory it leaves the entry as it is. 'granted' may be NULL. */
static void begin_fetch(struct resp_entry *entry, const struct wire_outline *outline,
			const struct front_wish *granted)
{
	struct front_host *host = host_of(entry);
	const struct resp_word key = key_of(entry);
	struct wire_request_op get = { .opcode = WIRE_GET, .key_size = (uint16_t)key.size };
	struct resp_fetch *fetch;

	if (share(entry, outline->version))
		return;
	fetch = resp_room_take(host, sizeof(*fetch));
	if (!fetch)
		return;
	get.key = memcpy(fetch->key_bytes, key.at, key.size);
	fetch->key = (struct resp_word){ get.key, key.size };
	if (granted) {
		fetch->value = take_granted(host, granted);
		fetch->room_size = outline->size;
	}
	fetch->entry = entry;
	fetch->version = outline->version;
	fetch->parts.all = &host->transfers;
	fetch->parts.room = room_for_value;
	fetch->parts.done = take_result;
	fetch->parts.context = fetch;
	*place_of(entry) = entry->fetch = fetch;
	end_question(entry);
	await(entry, NULL);
	core_transfer_read(&fetch->parts, &get, outline,
			   host->core->now_ms + FRONT_TRANSFER_MS_MAX);
	if (core_transfer_is_over(&fetch->parts))
		take_result(fetch);
}

/* ---- entries ---- */

/* False: the entry waits for memory. */
static bool begin_first(struct resp_entry *entry, struct front_output *output)
{
	const struct wire_outline outline = wire_outline_of(&entry->front.question.reply);
	const struct resp_word key = key_of(entry);
	struct front_session *front = &resp_session_of(entry)->front;
	struct front_wish wish = { .size = outline.size, .key = key.at, .key_size = key.size };
	enum front_verdict verdict = FRONT_REFUSED;

	if (outline.version == 0) {
		begin_fetch(entry, &outline, NULL);
		return true;
	}
	if (!entry->batch || entry->batch->reply_size + wish.size <=
				     front_room_limit(front->host, FRONT_STAGE_VALUE))
		verdict = front_room_ask_for_value(front->host, front_place_of_entry(front), &wish);
	if (verdict == FRONT_REFUSED) {
		resp_calls_lack_room(entry);
		finish(entry);
	} else if (verdict == FRONT_GO && !read_near(entry, &outline, &wish, output)) {
		begin_fetch(entry, &outline, &wish);
	}
	return verdict != FRONT_WAIT;
}

void resp_fetch_first(struct resp_entry *entry, struct front_output *output)
{
	const struct core_question *question = &entry->front.question;

	if (!entry->is_fetching && question->parcel && !begin_first(entry, output))
		return;
	if (entry->is_done || entry->is_fetching || (!entry->fetch && !question->parcel))
		return;
	resp_step_join(entry, entry->fetch ? entry->fetch->key : key_of(entry));
	resp_fetch_forget(entry);
	end_question(entry);
}

/* A value that this node has stays where it is until its entry is the first one. */
static bool go_ahead(struct resp_entry *entry)
{
	const struct wire_outline outline = wire_outline_of(&entry->front.question.reply);
	const struct resp_word key = key_of(entry);
	struct near_value near;

	entry->is_near = near_value_find(host_of(entry)->core, key.at, key.size, &outline, &near);
	if (entry->is_near)
		return true;
	if (!front_large_admit(&entry->front,
			       outline.version ? outline.size : FRONT_AHEAD_SIZE_GUESS))
		return false;
	begin_fetch(entry, &outline, NULL);
	return true;
}

void resp_fetch_ahead(const struct front_session *front)
{
	for (struct front_entry *next = front->first->next; next; next = next->next) {
		struct resp_entry *entry = (struct resp_entry *)next;

		if (resp_fetch_is_wanted(entry) && !entry->is_near && next->ahead_size == 0 &&
		    !go_ahead(entry))
			return;
	}
}
