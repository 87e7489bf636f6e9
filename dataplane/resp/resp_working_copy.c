/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds a key's value and expiry while commands change them, between the key's read and its write.
 * A working copy and each of its saved states own at most one block, however many commands change
 * the value.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_working_copy.h"

#include "dataplane/wire/wire_meta.h"

void resp_working_copy_descriptor(struct resp_working_copy *working,
				  struct wire_descriptor descriptor,
				  struct wire_transfer_range *wanted)
{
	static const uint8_t no_bytes[1];

	assert(!working->is_changed);
	working->value = (struct resp_word){ no_bytes, descriptor.size };
	working->version = descriptor.version;
	working->client_flags = descriptor.client_flags;
	working->is_hash = descriptor.is_hash;
	working->wanted = wanted;
}

bool resp_working_copy_has(struct resp_working_copy *working, struct wire_transfer_range range)
{
	if (!working->wanted || working->has_new_value || range.size == 0 ||
	    (range.offset >= working->known.offset &&
	     range.offset - working->known.offset + range.size <= working->known.size))
		return true;
	*working->wanted = range;
	working->missing_size = range.size;
	return false;
}

void resp_working_copy_set_ttl(struct resp_working_copy *working, int64_t ttl_ms)
{
	working->ttl_ms = ttl_ms;
	working->date_ms = 0;
	working->is_changed = true;
	working->has_new_ttl = true;
	if (ttl_ms != 0)
		return;
	working->value = (struct resp_word){ 0 };
	working->field_count = 0;
	working->client_flags = 0;
	working->is_hash = false;
}

void resp_working_copy_set_date(struct resp_working_copy *working, uint64_t date_ms)
{
	const uint64_t now_ms = front_item_ms(working->host);

	resp_working_copy_set_ttl(working, date_ms > now_ms ? (int64_t)(date_ms - now_ms) : 0);
	working->date_ms = date_ms;
}

uint64_t resp_working_copy_date(const struct resp_working_copy *working)
{
	if (working->date_ms != 0 || working->ttl_ms == RESP_TTL_NONE)
		return working->date_ms;
	return front_item_ms(working->host) + (uint64_t)working->ttl_ms;
}

void resp_working_copy_set_value(struct resp_working_copy *working, struct resp_word value,
				 bool is_hash)
{
	if (!working->value.at)
		resp_working_copy_set_ttl(working, RESP_TTL_NONE);
	working->value = value;
	working->field_count = 0;
	working->is_hash = is_hash;
	working->has_new_value = true;
	working->is_changed = true;
}

uint8_t *resp_working_copy_allocate(struct resp_working_copy *working, size_t size)
{
	uint8_t *block = front_block_resize(working->host, NULL, size + WIRE_TRAILER_SIZE_MAX);

	if (!block)
		working->missing_size =
			(uint32_t)RTE_MIN(size + WIRE_TRAILER_SIZE_MAX, (size_t)UINT32_MAX);
	return block;
}

void resp_working_copy_adopt(struct resp_working_copy *working, uint8_t *block, size_t size,
			     bool is_hash)
{
	resp_working_copy_set_value(working, (struct resp_word){ block, (uint32_t)size }, is_hash);
	front_block_free(working->host, working->made);
	working->made = block;
}

void resp_working_copy_refuse(struct resp_working_copy *working, enum front_write write,
			      enum front_refusal_kind reason)
{
	if (!front_removes_key(working->host, write, reason))
		return;
	resp_working_copy_reach(working, write);
	working->is_invalidated = true;
	if (working->value.at)
		resp_working_copy_set_ttl(working, 0);
}

struct resp_working_copy resp_working_copy_save(struct resp_working_copy *working)
{
	const struct resp_working_copy saved = *working;

	working->made = NULL;
	return saved;
}

void resp_working_copy_commit(struct resp_working_copy *working,
			      const struct resp_working_copy *saved)
{
	if (working->made)
		front_block_free(working->host, saved->made);
	else
		working->made = saved->made;
}

void resp_working_copy_undo(struct resp_working_copy *working,
			    const struct resp_working_copy *saved)
{
	const bool has_used_ttl = working->has_used_ttl;

	front_block_free(working->host, working->made);
	*working = *saved;
	/* The error of a script that is undone may still depend on the time to live. */
	working->has_used_ttl = has_used_ttl;
}
