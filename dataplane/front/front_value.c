/* SPDX-License-Identifier: BSD-3-Clause */
/* Joins the front's pool of memory to the transfers of the node's own client. */
#include "dataplane/front/front_host.h"

#include <sys/param.h>

static enum front_verdict ask_pool(const struct front_value_user *user, struct front_place place,
				   struct front_wish *wish)
{
	const struct front_session *session = user->entry ? user->entry->question.asker : NULL;

	if (session ? session->first == user->entry : user->is_awaited)
		return front_room_ask_for_value(user->host, place, wish);
	if (session && !front_large_admit(user->entry, (uint32_t)wish->size))
		return FRONT_WAIT;
	return front_room_is_spare(user->host, wish->size) ? FRONT_GO : FRONT_WAIT;
}

enum front_verdict front_value_find_room(const struct front_value_user *user,
					 struct front_place place, uint32_t size, uint8_t **block)
{
	struct front_wish wish = { .size = size, .key = user->key, .key_size = user->key_size };
	enum front_verdict verdict;

	if (front_block_holds(*block, size + FRONT_VALUE_TRAILER_SIZE))
		return FRONT_GO;
	front_block_free(user->host, *block);
	verdict = ask_pool(user, place, &wish);
	*block = verdict == FRONT_GO
			 ? front_block_of_wish(user->host, &wish, FRONT_VALUE_TRAILER_SIZE)
			 : NULL;
	return verdict == FRONT_GO && !*block ? FRONT_REFUSED : verdict;
}

/* This is a core_transfer_room. A read that is under way cannot wait for memory. */
static uint8_t *room_for_read(struct core_transfer *parts, uint32_t size)
{
	struct front_value *value = container_of(parts, struct front_value, parts);

	if (!value->wants_bytes) {
		wire_transfer_stop(&parts->machine, WIRE_OK);
		return NULL;
	}
	/* The first part may have been the whole value, which has ended the machine with OK. */
	if (front_value_find_room(&value->user, FRONT_NO_PLACE, size + value->added_size,
				  &value->bytes) != FRONT_GO)
		parts->machine.status = WIRE_RETRY;
	return value->bytes;
}

void front_value_init(struct front_value *value, struct front_value_user user,
		      struct core_transfers *all, void (*done)(void *context), void *context)
{
	value->user = user;
	value->user.key = memcpy(value->key, user.key, user.key_size);
	value->parts.all = all;
	value->parts.room = room_for_read;
	value->parts.done = done;
	value->parts.context = context;
}

void front_value_read(struct front_value *value, struct wire_outline outline,
		      struct wire_transfer_range range, uint64_t deadline_ms)
{
	const struct wire_request_op get = { .opcode = WIRE_GET,
					     .flags = WIRE_CLIENT_FLAGS,
					     .key = value->key,
					     .key_size = value->user.key_size };

	value->wants_bytes = range.size > 0;
	core_transfer_read(&value->parts, &get, &outline, range, deadline_ms);
}

enum front_value_result front_value_result(const struct front_value *value)
{
	if (!core_transfer_is_over(&value->parts))
		return FRONT_VALUE_MOVING;
	if (value->parts.outcome != CORE_ANSWERED)
		return FRONT_VALUE_UNANSWERED;
	switch (value->parts.machine.status) {
	case WIRE_OK:
		return FRONT_VALUE_DONE;
	case WIRE_NOT_FOUND:
		return FRONT_VALUE_ABSENT;
	case WIRE_RETRY:
		return FRONT_VALUE_LACKS_ROOM;
	default:
		return FRONT_VALUE_REFUSED;
	}
}

void front_value_drop_bytes(struct front_value *value)
{
	front_block_free(value->user.host, value->bytes);
	value->bytes = NULL;
}

void front_value_fini(struct front_value *value)
{
	core_transfer_fini(&value->parts);
	front_value_drop_bytes(value);
}

void front_values_go_ahead(const struct front_session *session,
			   bool (*wants)(struct front_entry *entry, bool has_room),
			   void (*begin)(struct front_entry *entry))
{
	bool has_room = true;

	for (struct front_entry *entry = session->first->next; entry; entry = entry->next) {
		uint32_t size;

		if (!entry->is_large || !wants(entry, has_room))
			continue;
		size = core_question_outline(&entry->question).size;
		has_room = front_large_admit(entry, size ? size : FRONT_AHEAD_SIZE_GUESS);
		if (has_room)
			begin(entry);
	}
}

/* ---- the budget of values that are fetched ahead ---- */

static uint32_t cost_of(uint32_t size)
{
	return size + (uint32_t)sizeof(struct core_transfer);
}

static bool fits_budget(const struct front_session *session, uint32_t size)
{
	const struct front_host *host = session->host;

	return session->ahead_size + size <= FRONT_AHEAD_SIZE_MAX &&
	       host->ahead_size + size <= host->large_size_max / 4 &&
	       front_room_is_spare(host, size + host->large_size_max / 4);
}

bool front_large_has_room(const struct front_session *session, uint32_t size)
{
	return fits_budget(session, cost_of(size));
}

/* Bytes by which the entry's count would grow. */
static uint32_t growth_of(const struct front_entry *entry, uint32_t size)
{
	const struct front_session *session = entry->question.asker;

	return session->first == entry ? 0 : cost_of(size) - MIN(cost_of(size), entry->ahead_size);
}

void front_large_count(struct front_entry *entry, uint32_t size)
{
	struct front_session *session = entry->question.asker;
	uint32_t more = growth_of(entry, size);

	assert(entry->is_large);
	entry->ahead_size += more;
	session->ahead_size += more;
	session->host->ahead_size += more;
}

bool front_large_admit(struct front_entry *entry, uint32_t size)
{
	uint32_t more = growth_of(entry, size);

	if (more > 0 && !fits_budget(entry->question.asker, more))
		return false;
	front_large_count(entry, size);
	return true;
}
