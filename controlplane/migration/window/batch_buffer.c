/* SPDX-License-Identifier: BSD-3-Clause */
/* Records and their bytes in one allocation. */
#include "controlplane/migration/window/batch_buffer.h"

#include <stdlib.h>
#include <string.h>

#include "storage/record.h"

bool batch_buffer_fill(struct batch_buffer *buffer, const struct sync_batch *batch)
{
	size_t size = batch->count * sizeof(struct record) + batch->records_size;
	struct sync_batch copy = *batch;
	size_t offset = 0;

	if (size > buffer->size_max) {
		free(buffer->records);
		buffer->records = malloc(size);
		buffer->size_max = buffer->records ? size : 0;
	}
	if (!buffer->records)
		return false;
	copy.records = memcpy(buffer->records + batch->count, batch->records, batch->records_size);
	for (uint32_t i = 0; i < batch->count; i++)
		sync_batch_next(&copy, &offset, &buffer->records[i]);
	return true;
}

void batch_buffer_fini(struct batch_buffer *buffer)
{
	free(buffer->records);
}
