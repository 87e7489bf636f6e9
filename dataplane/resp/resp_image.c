/* SPDX-License-Identifier: BSD-3-Clause */
/* An image and each of its saved states own at most one block, however many commands change the value. */
#include "dataplane/resp/resp_image.h"

#include "dataplane/wire/wire_meta.h"

void resp_image_outline(struct resp_image *image, struct wire_outline outline,
			struct wire_transfer_range *wanted)
{
	static const uint8_t no_bytes[1];

	assert(!image->is_changed);
	image->value = (struct resp_word){ no_bytes, outline.size };
	image->version = outline.version;
	image->client_flags = outline.client_flags;
	image->is_hash = outline.is_hash;
	image->wanted = wanted;
}

bool resp_image_has(struct resp_image *image, struct wire_transfer_range range)
{
	if (!image->wanted || image->has_new_value || range.size == 0 ||
	    (range.offset >= image->known.offset &&
	     range.offset - image->known.offset + range.size <= image->known.size))
		return true;
	*image->wanted = range;
	image->missing_size = range.size;
	return false;
}

void resp_image_set_ttl(struct resp_image *image, int64_t ttl_ms)
{
	image->ttl_ms = ttl_ms;
	image->date_ms = 0;
	image->is_changed = true;
	image->has_new_ttl = true;
	if (ttl_ms != 0)
		return;
	image->value = (struct resp_word){ 0 };
	image->client_flags = 0;
	image->is_hash = false;
}

void resp_image_set_date(struct resp_image *image, uint64_t date_ms)
{
	const uint64_t now_ms = front_item_ms(image->host);

	resp_image_set_ttl(image, date_ms > now_ms ? (int64_t)(date_ms - now_ms) : 0);
	image->date_ms = date_ms;
}

uint64_t resp_image_date(const struct resp_image *image)
{
	if (image->date_ms != 0 || image->ttl_ms == RESP_TTL_NONE)
		return image->date_ms;
	return front_item_ms(image->host) + (uint64_t)image->ttl_ms;
}

void resp_image_set_value(struct resp_image *image, struct resp_word value, bool is_hash)
{
	if (!image->value.at)
		resp_image_set_ttl(image, RESP_TTL_NONE);
	image->value = value;
	image->is_hash = is_hash;
	image->has_new_value = true;
	image->is_changed = true;
}

uint8_t *resp_image_take_room(struct resp_image *image, size_t size)
{
	uint8_t *block = front_block_resize(image->host, NULL, size + WIRE_TRAILER_SIZE_MAX);

	if (!block)
		image->missing_size =
			(uint32_t)RTE_MIN(size + WIRE_TRAILER_SIZE_MAX, (size_t)UINT32_MAX);
	return block;
}

void resp_image_adopt(struct resp_image *image, uint8_t *block, size_t size, bool is_hash)
{
	resp_image_set_value(image, (struct resp_word){ block, (uint32_t)size }, is_hash);
	front_block_free(image->host, image->made);
	image->made = block;
}

void resp_image_refuse(struct resp_image *image, enum front_write write,
		       enum front_refusal_kind reason)
{
	if (!front_removes_key(image->host, write, reason))
		return;
	resp_image_reach(image, write);
	image->is_stale = true;
	if (image->value.at)
		resp_image_set_ttl(image, 0);
}

struct resp_image resp_image_save(struct resp_image *image)
{
	const struct resp_image saved = *image;

	image->made = NULL;
	return saved;
}

void resp_image_commit(struct resp_image *image, const struct resp_image *saved)
{
	if (image->made)
		front_block_free(image->host, saved->made);
	else
		image->made = saved->made;
}

void resp_image_undo(struct resp_image *image, const struct resp_image *saved)
{
	front_block_free(image->host, image->made);
	*image = *saved;
}
