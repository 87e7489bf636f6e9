/* SPDX-License-Identifier: BSD-3-Clause */
/* Gathers the bytes of a command or a reply within the front's memory budget. A failed allocation
 * is remembered, so callers check only at the end.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_BUFFER_H
#define DATAPLANE_RESP_RESP_BUFFER_H

#include "dataplane/front/front_large.h"

/* A buffer grows as bytes are added. It is all zero at first. */
struct resp_buffer {
	uint8_t *bytes;
	uint32_t size;
	uint32_t capacity;
	/* Something was left out for lack of memory. */
	bool has_failed;
};

/* Makes room for 'size' more bytes. */
bool resp_buffer_reserve(struct front_host *host, struct resp_buffer *buffer, size_t size);
void resp_buffer_add(struct front_host *host, struct resp_buffer *buffer, const void *bytes,
		     size_t size);

/* Inserts the bytes of 'head' at the start of 'buffer', and clears 'head'. */
void resp_buffer_prepend(struct front_host *host, struct resp_buffer *buffer,
			 struct resp_buffer *head);
void resp_buffer_clear(struct front_host *host, struct resp_buffer *buffer);

/* A page gathers formatted text, for replies such as those of INFO and CLUSTER. */
struct resp_page {
	struct front_host *host;
	struct resp_buffer buffer;
	/* While this is set, resp_page_print() adds nothing. */
	bool is_muted;
};

/* Adds formatted text of less than 512 bytes. */
__attribute__((format(printf, 2, 3))) void resp_page_print(struct resp_page *page,
							   const char *format, ...);

#endif
