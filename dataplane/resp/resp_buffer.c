/* SPDX-License-Identifier: BSD-3-Clause */
/* Gathers the bytes of a command or a reply within the front's memory budget. A buffer doubles
 * while it is small, and then grows by equal amounts.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_buffer.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define GROWTH_MAX 65536u

bool resp_buffer_reserve(struct front_host *host, struct resp_buffer *buffer, size_t size)
{
	size_t capacity = buffer->size + size + RTE_MIN(buffer->size, GROWTH_MAX) + 64;
	uint8_t *bytes;

	if (buffer->bytes && buffer->size + size <= buffer->capacity)
		return true;
	bytes = front_block_resize(host, buffer->bytes, capacity);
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

void resp_page_print(struct resp_page *page, const char *format, ...)
{
	va_list arguments;
	char text[512];
	int size;

	if (page->is_muted)
		return;
	va_start(arguments, format);
	size = vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	assert((size_t)size < sizeof(text));
	resp_buffer_add(page->host, &page->buffer, text, (size_t)size);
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
	front_block_free(host, buffer->bytes);
	*buffer = (struct resp_buffer){ 0 };
}
