/* SPDX-License-Identifier: BSD-3-Clause */
/* Each block begins with its size, so that it is counted out exactly as it was counted in. */
#include "dataplane/resp/resp_room.h"

#include <stdlib.h>

#define GROWTH_MAX 65536u
/* Sizes of replies have 32 bits. */
#define BLOCK_SIZE_MAX (1u << 30)

uint64_t resp_room_limit(const struct front_host *host, enum resp_stage stage)
{
	return host->large_size_max +
	       ((uint64_t)stage + 1) * (resp_value_size_max(host) + RESP_STAGE_SIZE);
}

bool resp_room_has(struct front_host *host, size_t size, enum resp_stage stage)
{
	if (host->large_size + size <= resp_room_limit(host, stage))
		return true;
	host->lacks_memory = true;
	return false;
}

void *resp_room_resize(struct front_host *host, void *block, size_t size)
{
	uint64_t *old = block ? (uint64_t *)block - 1 : NULL;
	uint64_t before = old ? *old : 0;
	uint64_t *head;

	if (size > BLOCK_SIZE_MAX)
		return NULL;
	size += sizeof(*head);
	if (size > before && !resp_room_has(host, size - before, RESP_STAGE_REPLY))
		return NULL;
	head = realloc(old, size);
	if (!head)
		return NULL;
	host->large_size += size - before;
	*head = size;
	return head + 1;
}

void *resp_room_take(struct front_host *host, size_t size)
{
	void *block = resp_room_resize(host, NULL, size);

	return block ? memset(block, 0, size) : NULL;
}

void resp_room_free(struct front_host *host, const void *block)
{
	uint64_t *head;

	if (!block)
		return;
	head = (uint64_t *)block - 1;
	host->large_size -= *head;
	free(head);
}

bool resp_buffer_reserve(struct front_host *host, struct resp_buffer *buffer, size_t size)
{
	size_t capacity = buffer->size + size + RTE_MIN(buffer->size, (size_t)GROWTH_MAX) + 64;
	uint8_t *bytes;

	if (buffer->bytes && buffer->size + size <= buffer->capacity)
		return true;
	bytes = resp_room_resize(host, buffer->bytes, capacity);
	if (!bytes)
		return false;
	buffer->bytes = bytes;
	buffer->capacity = capacity;
	return true;
}

void resp_buffer_add(struct front_host *host, struct resp_buffer *buffer, const void *bytes,
		     size_t size)
{
	buffer->has_failed = buffer->has_failed || !resp_buffer_reserve(host, buffer, size);
	if (buffer->has_failed || size == 0)
		return;
	memcpy(buffer->bytes + buffer->size, bytes, size);
	buffer->size += size;
}

void resp_buffer_clear(struct front_host *host, struct resp_buffer *buffer)
{
	resp_room_free(host, buffer->bytes);
	*buffer = (struct resp_buffer){ 0 };
}
