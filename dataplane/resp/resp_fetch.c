/* SPDX-License-Identifier: BSD-3-Clause */
/* An entry keeps its question, which has its key, until it is done, begins a transfer, or goes to a step. */
#include "dataplane/resp/resp_fetch.h"

#include "dataplane/front/front_dialect.h"
#include "dataplane/resp/resp_call.h"
#include "dataplane/resp/resp_step.h"

struct resp_fetch {
	struct resp_entry *entry; /* that owns it; those that share it follow by 'next_in_step' */
	uint64_t version;         /* that their GETs have found; 0 = it is not known */
	struct front_value value;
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
			->fetches[front_hash_bucket(entry->front.hash, RESP_STEP_BUCKETS)];
}

static struct resp_word key_of_fetch(const struct resp_fetch *fetch)
{
	return (struct resp_word){ fetch->value.key, fetch->value.user.key_size };
}

static struct front_value_user user_of(struct resp_entry *entry)
{
	const struct resp_word key = key_of(entry);

	return (struct front_value_user){ host_of(entry), &entry->front, .key = key.at,
					  .key_size = (uint16_t)key.size };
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
static bool read_near(struct resp_entry *entry, const struct wire_outline *outline, uint8_t *value,
		      struct front_output *output)
{
	struct resp_session *session = resp_session_of(entry);
	const struct resp_word key = key_of(entry);
	struct near_value near;

	if (!front_find_near(host_of(entry), key.at, key.size, outline, &near))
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
	front_value_fini(&fetch->value);
	front_block_free(host_of(entry), fetch);
	entry->fetch = NULL;
}

uint32_t resp_fetch_size(const struct resp_entry *entry)
{
	return entry->fetch ? front_block_size(entry->fetch->value.bytes) : 0;
}

void resp_fetch_give_up(struct resp_entry *entry)
{
	if (!entry->fetch || entry->next_in_step)
		return;
	entry->fetch->version = 0; /* nobody may share its failure */
	core_transfer_cancel(&entry->fetch->value.parts);
}

/* Gives the result to one of its entries. The owner comes last, and takes the value itself. */
static void conclude(struct resp_fetch *fetch, struct resp_entry *entry)
{
	const struct wire_transfer *machine = &fetch->value.parts.machine;
	const enum front_value_result result = front_value_result(&fetch->value);

	if (result == FRONT_VALUE_UNANSWERED) {
		if (!resp_session_of(entry)->front.has_left)
			resp_calls_go_unanswered(entry, fetch->value.parts.outcome);
		finish(entry);
	} else if (result == FRONT_VALUE_ABSENT) {
		entry->calls->reply = resp_null();
		finish(entry);
	} else if (machine->is_hash) {
		entry->calls->reply = resp_action_wrong_type(&entry->calls->action);
		finish(entry);
	} else if (result == FRONT_VALUE_DONE && entry == fetch->entry) {
		finish_with(entry, fetch->value.bytes, machine->total);
		fetch->value.bytes = NULL;
	} else if (result == FRONT_VALUE_DONE) {
		const struct front_value_user user = { host_of(entry), .entry = &entry->front };
		uint8_t *copy = NULL;

		assert(fetch->value.bytes);
		if (front_value_find_room(&user, FRONT_NO_PLACE, machine->total, &copy) == FRONT_GO)
			finish_with(entry, memcpy(copy, fetch->value.bytes, machine->total),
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
	front_session_await(&resp_session_of(entry)->front);
}

/* The transfer ends with the version that the entry's own GET has found, or with a later state of the key. Either is a valid reply. */
static bool share(struct resp_entry *entry, uint64_t version)
{
	const struct resp_fetch *fetch = *place_of(entry);

	if (!fetch || version == 0 || fetch->version != version ||
	    core_transfer_is_over(&fetch->value.parts) ||
	    resp_word_compare(key_of_fetch(fetch), key_of(entry)) != 0 ||
	    core_client_is_crowded(host_of(entry)->client) || host_of(entry)->pools.wanted > 0)
		return false;
	await(entry, fetch->entry->next_in_step);
	fetch->entry->next_in_step = entry;
	return true;
}

/* Takes the block 'room', which may be NULL. Without memory it leaves the entry as it is. */
static void begin_fetch(struct resp_entry *entry, uint8_t *room)
{
	const struct wire_outline outline = core_question_outline(&entry->front.question);
	struct front_host *host = host_of(entry);
	struct resp_fetch *fetch =
		share(entry, outline.version) ? NULL : front_block_take(host, sizeof(*fetch));

	if (!fetch) {
		front_block_free(host, room);
		return;
	}
	front_value_init(&fetch->value, user_of(entry), &host->transfers, take_result, fetch);
	fetch->value.bytes = room;
	fetch->entry = entry;
	fetch->version = outline.version;
	*place_of(entry) = entry->fetch = fetch;
	end_question(entry);
	await(entry, NULL);
	front_value_read(&fetch->value, outline, FRONT_VALUE_ALL,
			 front_now_ms(host) + FRONT_TRANSFER_MS_MAX);
	if (front_value_result(&fetch->value) != FRONT_VALUE_MOVING)
		take_result(fetch);
}

/* ---- entries ---- */

/* False: the entry waits for memory. */
static bool begin_first(struct resp_entry *entry, struct front_output *output)
{
	const struct wire_outline outline = core_question_outline(&entry->front.question);
	const struct front_value_user user = user_of(entry);
	struct front_session *front = &resp_session_of(entry)->front;
	uint8_t *room = NULL;
	enum front_verdict verdict = FRONT_REFUSED;

	if (outline.version == 0) {
		begin_fetch(entry, NULL);
		return true;
	}
	if (!entry->batch || entry->batch->reply_size + outline.size <=
				     front_room_limit(front->host, FRONT_STAGE_VALUE))
		verdict = front_value_find_room(&user, front_place_of_entry(front), outline.size,
						&room);
	if (verdict == FRONT_REFUSED) {
		resp_calls_lack_room(entry);
		finish(entry);
	} else if (verdict == FRONT_GO && !read_near(entry, &outline, room, output)) {
		begin_fetch(entry, room);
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
	resp_step_join(entry, entry->fetch ? key_of_fetch(entry->fetch) : key_of(entry));
	resp_fetch_forget(entry);
	end_question(entry);
}

/* A value that this node has stays where it is until its entry is the first one. */
static bool wants_to_go_ahead(struct front_entry *front, bool has_room)
{
	struct resp_entry *entry = (struct resp_entry *)front;
	struct wire_outline outline;
	struct near_value near;
	struct resp_word key;

	if (!has_room || !resp_fetch_is_wanted(entry) || entry->is_near || front->ahead_size > 0)
		return false;
	outline = core_question_outline(&front->question);
	key = key_of(entry);
	entry->is_near = front_find_near(host_of(entry), key.at, key.size, &outline, &near);
	return !entry->is_near;
}

static void go_ahead(struct front_entry *entry)
{
	begin_fetch((struct resp_entry *)entry, NULL);
}

void resp_fetch_ahead(const struct front_session *front)
{
	front_values_go_ahead(front, wants_to_go_ahead, go_ahead);
}
