/* SPDX-License-Identifier: BSD-3-Clause */
/* Allocates memory for commands, values and replies, and counts it against the memory budget. Each
 * block begins with its size and kind, so that it is counted out exactly as it was counted in.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/front/front_host.h"

#include <stdlib.h>

/* A block is limited, because the size of a reply must fit 32 bits. */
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

void *front_block_resize(struct front_host *host, void *block, size_t size)
{
	struct head *old = block ? head_of(block) : NULL;
	const struct head before = old ? *old : (struct head){ 0, FRONT_SPARE };
	struct head *head;

	if (size > BLOCK_SIZE_MAX)
		return NULL;
	size += sizeof(*head);
	if (size > before.size && !front_memory_has(host, size - before.size))
		return NULL;
	head = realloc(old, size);
	if (!head)
		return NULL;
	front_memory_count(host, before.kind, (int64_t)size - before.size);
	*head = (struct head){ (uint32_t)size, before.kind };
	return head + 1;
}

void *front_block_calloc(struct front_host *host, size_t size)
{
	void *block = front_block_resize(host, NULL, size);

	return block ? memset(block, 0, size) : NULL;
}

void front_block_free(struct front_host *host, const void *block)
{
	if (!block)
		return;
	front_memory_count(host, head_of(block)->kind, -(int64_t)head_of(block)->size);
	free(head_of(block));
}

void front_block_assign(struct front_host *host, const void *block, uint8_t kind)
{
	if (!block || head_of(block)->kind == kind)
		return;
	front_memory_count(host, head_of(block)->kind, -(int64_t)head_of(block)->size);
	front_memory_count(host, kind, head_of(block)->size);
	head_of(block)->kind = kind;
}

uint8_t front_block_kind(const void *block)
{
	return block ? head_of(block)->kind : FRONT_SPARE;
}

uint32_t front_block_size(const void *block)
{
	return block ? head_of(block)->size : 0;
}

void *front_block_of_allocation(struct front_host *host, const struct front_allocation *allocation,
				uint32_t more)
{
	const uint32_t size = (uint32_t)(sizeof(struct head) + allocation->size + more);
	struct head *head = malloc(size);

	if (!head)
		return NULL;
	*head = (struct head){ size, allocation->kind };
	front_memory_count(host, allocation->kind, size);
	return head + 1;
}

bool front_block_holds(const void *block, size_t size)
{
	return front_block_size(block) >= sizeof(struct head) + size;
}
