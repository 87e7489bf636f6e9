/* SPDX-License-Identifier: BSD-3-Clause */
/* Each block begins with its size and kind, so that it is counted out exactly as it was counted in. */
#include "dataplane/resp/resp_room.h"

#include <stdlib.h>

#define GROWTH_MAX 65536u
/* Sizes of replies have 32 bits. */
#define BLOCK_SIZE_MAX (1u << 30)

struct head {
	uint32_t size;
	uint8_t kind;
};

static_assert(sizeof(struct head) == sizeof(uint64_t), "blocks are aligned");

static struct head *head_of(const void *block)
{
	return (struct head *)block - 1;
}

void *resp_room_resize(struct front_host *host, void *block, size_t size)
{
	struct head *old = block ? head_of(block) : NULL;
	const struct head before = old ? *old : (struct head){ 0, FRONT_SPARE };
	struct head *head;

	if (size > BLOCK_SIZE_MAX)
		return NULL;
	size += sizeof(*head);
	if (size > before.size && !front_room_has(host, size - before.size))
		return NULL;
	head = realloc(old, size);
	if (!head)
		return NULL;
	front_room_count(host, before.kind, (int64_t)size - before.size);
	*head = (struct head){ (uint32_t)size, before.kind };
	return head + 1;
}

void *resp_room_take(struct front_host *host, size_t size)
{
	void *block = resp_room_resize(host, NULL, size);

	return block ? memset(block, 0, size) : NULL;
}

void resp_room_free(struct front_host *host, const void *block)
{
	if (!block)
		return;
	front_room_count(host, head_of(block)->kind, -(int64_t)head_of(block)->size);
	free(head_of(block));
}

void resp_room_assign(struct front_host *host, const void *block, uint8_t kind)
{
	if (!block || head_of(block)->kind == kind)
		return;
	front_room_count(host, head_of(block)->kind, -(int64_t)head_of(block)->size);
	front_room_count(host, kind, head_of(block)->size);
	head_of(block)->kind = kind;
}

uint8_t resp_room_kind(const void *block)
{
	return block ? head_of(block)->kind : FRONT_SPARE;
}

uint32_t resp_room_size(const void *block)
{
	return block ? head_of(block)->size : 0;
}

bool resp_buffer_reserve(struct front_host *host, struct resp_buffer *buffer, size_t size)
{
	size_t capacity = buffer->size + size + RTE_MIN(buffer->size, GROWTH_MAX) + 64;
	uint8_t *bytes;

	if (buffer->bytes && buffer->size + size <= buffer->capacity)
		return true;
	bytes = resp_room_resize(host, buffer->bytes, capacity);
	if (!bytes)
		return false;
	buffer->bytes = bytes;
	buffer->capacity = (uint32_t)capacity;
	return true;
}

void resp_buffer_add(struct front_host *host, struct resp_buffer *buffer, const void *bytes,
		     size_t size)
{
	buffer->has_failed = buffer->has_failed || !resp_buffer_reserve(host, buffer, size);
	if (buffer->has_failed || size == 0)
		return;
	memcpy(buffer->bytes + buffer->size, bytes, size);
	buffer->size += (uint32_t)size;
}

void resp_buffer_prepend(struct front_host *host, struct resp_buffer *buffer,
			 struct resp_buffer *head)
{
	buffer->has_failed |= head->has_failed || !resp_buffer_reserve(host, buffer, head->size);
	if (!buffer->has_failed) {
		memmove(buffer->bytes + head->size, buffer->bytes, buffer->size);
		memcpy(buffer->bytes, head->bytes, head->size);
		buffer->size += head->size;
	}
	resp_buffer_clear(host, head);
}

void resp_buffer_clear(struct front_host *host, struct resp_buffer *buffer)
{
	resp_room_free(host, buffer->bytes);
	*buffer = (struct resp_buffer){ 0 };
}
