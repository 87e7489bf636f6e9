/* SPDX-License-Identifier: BSD-3-Clause */
/* Copies the values of results into blocks, or takes them over from their transfers. */
#include "dataplane/client/client_values.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "dataplane/client/client_operation.h"

/* A block has up to this many bytes for the values that are still awaited. */
static constexpr size_t SPARE_SIZE_MAX = 16384;

static void close_block(struct client_values *values, struct client_value *block)
{
	block->next = values->closed;
	values->closed = block;
}

static bool open_block(struct client_values *values, size_t size)
{
	struct client_value *block = malloc(sizeof(*block) + size);

	if (!block)
		return false;
	if (values->open)
		close_block(values, values->open);
	values->open = block;
	values->used = 0;
	values->size = size;
	return true;
}

struct godwit_result client_values_keep(struct client_values *values, struct client_value **whole,
					const struct godwit_result *result, size_t awaited)
{
	const size_t size = roundup(MAX(result->value_size, 1), sizeof(uint64_t));
	struct godwit_result kept = *result;

	if (!result->value)
		return kept;
	if (whole && *whole && (*whole)->bytes == result->value) {
		close_block(values, *whole);
		*whole = nullptr;
		return kept;
	}
	if (size > values->size - values->used &&
	    !open_block(values, size * (1 + MIN(awaited, SPARE_SIZE_MAX / size))))
		return client_failure(GODWIT_NO_MEMORY);
	kept.value = memcpy(values->open->bytes + values->used, result->value, result->value_size);
	values->used += size;
	return kept;
}

void client_values_free(struct client_value *blocks)
{
	while (blocks) {
		struct client_value *next = blocks->next;

		free(blocks);
		blocks = next;
	}
}

void client_values_fini(struct client_values *values)
{
	free(values->open);
	client_values_free(values->closed);
}
