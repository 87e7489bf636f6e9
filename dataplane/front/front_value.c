/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds memory for a value that fits no datagram, and reads it through the proxy. Only the value
 * that a client needs next may queue for memory, so values that are fetched ahead cannot block it.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/front/front_host.h"

#include <sys/param.h>

static enum front_verdict ask_pool(const struct front_value_user *user, struct front_waker waker,
				   struct front_allocation *allocation)
{
	const struct front_session *session = user->slot ? user->slot->request.caller : NULL;

	if (session ? session->first == user->slot : user->is_awaited)
		return front_memory_ask_for_value(user->host, waker, allocation);
	if (session && !front_large_admit(user->slot, (uint32_t)allocation->size))
		return FRONT_WAIT;
	return front_memory_is_spare(user->host, allocation->size) ? FRONT_GO : FRONT_WAIT;
}

enum front_verdict front_value_find_memory(const struct front_value_user *user,
					   struct front_waker waker, uint32_t size, uint8_t **block)
{
	struct front_allocation allocation = { .size = size,
					       .key = user->key,
					       .key_size = user->key_size };
	enum front_verdict verdict;

	if (front_block_holds(*block, size + FRONT_VALUE_TRAILER_SIZE))
		return FRONT_GO;
	front_block_free(user->host, *block);
	verdict = ask_pool(user, waker, &allocation);
	*block = verdict == FRONT_GO ? front_block_of_allocation(user->host, &allocation,
								 FRONT_VALUE_TRAILER_SIZE)
				     : NULL;
	return verdict == FRONT_GO && !*block ? FRONT_REFUSED : verdict;
}

/* Returns the buffer for a value of 'size' bytes, or NULL if no bytes are wanted or no memory is
 * free. A read that is under way cannot wait for memory.
 */
static uint8_t *allocate_for_read(struct proxy_transfer *parts, uint32_t size)
{
	struct front_value *value = container_of(parts, struct front_value, parts);

	if (!value->wants_bytes) {
		wire_transfer_stop(&parts->machine, WIRE_OK);
		return NULL;
	}
	/* Without memory the read ends with WIRE_RETRY. The status is set directly, because it is
	 * OK already if the first part was the whole value.
	 */
	if (front_value_find_memory(&value->user, FRONT_NO_WAKER, size + value->added_size,
				    &value->bytes) != FRONT_GO)
		parts->machine.status = WIRE_RETRY;
	return value->bytes;
}

void front_value_init(struct front_value *value, struct front_value_user user,
		      struct proxy_transfers *all, void (*done)(void *context), void *context)
{
	value->user = user;
	value->user.key = memcpy(value->key, user.key, user.key_size);
	value->parts.all = all;
	value->parts.allocate = allocate_for_read;
	value->parts.done = done;
	value->parts.context = context;
}

void front_value_read(struct front_value *value, struct wire_descriptor descriptor,
		      struct wire_transfer_range range, uint64_t deadline_ms)
{
	const struct wire_request_op get = { .opcode = WIRE_GET,
					     .flags = WIRE_CLIENT_FLAGS,
					     .key = value->key,
					     .key_size = value->user.key_size };

	value->wants_bytes = range.size > 0;
	proxy_transfer_read(&value->parts, &get, &descriptor, range, deadline_ms);
}

enum front_value_result front_value_result(const struct front_value *value)
{
	if (!proxy_transfer_is_over(&value->parts))
		return FRONT_VALUE_MOVING;
	if (value->parts.outcome != PROXY_ANSWERED)
		return FRONT_VALUE_UNANSWERED;
	switch (value->parts.machine.status) {
	case WIRE_OK:
		return FRONT_VALUE_DONE;
	case WIRE_NOT_FOUND:
		return FRONT_VALUE_ABSENT;
	case WIRE_RETRY:
		return FRONT_VALUE_LACKS_MEMORY;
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
	proxy_transfer_fini(&value->parts);
	front_value_drop_bytes(value);
}

void front_values_go_ahead(const struct front_session *session,
			   bool (*wants)(struct front_slot *slot, bool has_room),
			   void (*begin)(struct front_slot *slot))
{
	bool has_room = true;

	for (struct front_slot *slot = session->first->next; slot; slot = slot->next) {
		uint32_t size;

		if (!slot->is_large || !wants(slot, has_room))
			continue;
		size = proxy_request_descriptor(&slot->request).size;
		has_room = front_large_admit(slot, size ? size : FRONT_AHEAD_SIZE_GUESS);
		if (has_room)
			begin(slot);
	}
}

/* ---- the budget of values that are fetched ahead ---- */

static uint32_t cost_of(uint32_t size)
{
	return size + (uint32_t)sizeof(struct proxy_transfer);
}

static bool fits_budget(const struct front_session *session, uint32_t size)
{
	const struct front_host *host = session->host;

	return session->ahead_size + size <= FRONT_AHEAD_SIZE_MAX &&
	       host->ahead_size + size <= host->large_size_max / 4 &&
	       front_memory_is_spare(host, size + host->large_size_max / 4);
}

bool front_large_fits_budget(const struct front_session *session, uint32_t size)
{
	return fits_budget(session, cost_of(size));
}

/* Returns how many more bytes must be counted for the slot to transfer a value of 'size' bytes
 * early. That is 0 for a session's first slot.
 */
static uint32_t growth_of(const struct front_slot *slot, uint32_t size)
{
	const struct front_session *session = slot->request.caller;

	return session->first == slot ? 0 : cost_of(size) - MIN(cost_of(size), slot->ahead_size);
}

void front_large_count(struct front_slot *slot, uint32_t size)
{
	struct front_session *session = slot->request.caller;
	uint32_t more = growth_of(slot, size);

	assert(slot->is_large);
	slot->ahead_size += more;
	session->ahead_size += more;
	session->host->ahead_size += more;
}

bool front_large_admit(struct front_slot *slot, uint32_t size)
{
	uint32_t more = growth_of(slot, size);

	if (more > 0 && !fits_budget(slot->request.caller, more))
		return false;
	front_large_count(slot, size);
	return true;
}
