/* SPDX-License-Identifier: BSD-3-Clause */
/* Memory for commands and replies. All of it counts against the front's room for large values. */
#ifndef DATAPLANE_RESP_RESP_ROOM_H
#define DATAPLANE_RESP_RESP_ROOM_H

#include "dataplane/front/front_session.h"

/* Works as realloc() does, within the limit of the last stage. */
void *resp_room_resize(struct front_host *host, void *block, size_t size);
/* Returns zeroed memory, or NULL. */
void *resp_room_take(struct front_host *host, size_t size);
/* Accepts NULL. */
void resp_room_free(struct front_host *host, const void *block);

/* From now on the block counts under that enum front_kind. A new block counts as FRONT_SPARE. Accepts NULL. */
void resp_room_assign(struct front_host *host, const void *block, uint8_t kind);
/* Accepts NULL. */
uint32_t resp_room_size(const void *block);
/* Returns its enum front_kind. Accepts NULL. */
uint8_t resp_room_kind(const void *block);

/* Bytes that grow. A buffer is all zero at first. */
struct resp_buffer {
	uint8_t *bytes;
	uint32_t size;
	uint32_t capacity;
	bool has_failed; /* something was left out for lack of memory */
};

/* Makes room for 'size' more bytes. */
bool resp_buffer_reserve(struct front_host *host, struct resp_buffer *buffer, size_t size);
void resp_buffer_add(struct front_host *host, struct resp_buffer *buffer, const void *bytes,
		     size_t size);
/* Puts the bytes of 'head' before those of the buffer, without a second copy of these, and clears 'head'. */
void resp_buffer_prepend(struct front_host *host, struct resp_buffer *buffer,
			 struct resp_buffer *head);
void resp_buffer_clear(struct front_host *host, struct resp_buffer *buffer);

#endif
