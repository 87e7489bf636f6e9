/* SPDX-License-Identifier: BSD-3-Clause */
/* Memory for commands and replies. All of it counts against the front's room for large values. */
#ifndef DATAPLANE_RESP_RESP_ROOM_H
#define DATAPLANE_RESP_RESP_ROOM_H

#include "dataplane/front/front_session.h"

/* The further a command has come, the more of the room it may use. So the commands that hold memory can finish, and give it back. */
enum resp_stage {
	RESP_STAGE_COMMAND,
	RESP_STAGE_VALUE, /* a large value is read for it */
	RESP_STAGE_REPLY,
};

/* Each stage adds the size of the largest value, and this, to the front's own limit. */
#define RESP_STAGE_SIZE (1u << 20)

static inline uint32_t resp_value_size_max(const struct front_host *host)
{
	return RTE_MAX(host->core->shared->large_value_size_max,
		       host->core->shared->value_size_max);
}

uint64_t resp_room_limit(const struct front_host *host, enum resp_stage stage);

/* Half of the front's own limit. Half-built commands and replies that hold no more than this leave room for one of them to finish. */
static inline uint64_t resp_room_half(const struct front_host *host)
{
	return host->large_size_max / 2;
}

/* Whether 'size' more bytes fit. If not, the front begins to close connections that stall while they hold memory. */
bool resp_room_has(struct front_host *host, size_t size, enum resp_stage stage);

/* Works as realloc() does, within the limit of the last stage. */
void *resp_room_resize(struct front_host *host, void *block, size_t size);
/* Returns zeroed memory, or NULL. */
void *resp_room_take(struct front_host *host, size_t size);
/* Accepts NULL. */
void resp_room_free(struct front_host *host, const void *block);

/* Bytes that grow. A buffer is all zero at first. */
struct resp_buffer {
	uint8_t *bytes;
	size_t size;
	size_t capacity;
	bool has_failed; /* something was left out for lack of memory */
};

/* Makes room for 'size' more bytes. */
bool resp_buffer_reserve(struct front_host *host, struct resp_buffer *buffer, size_t size);
void resp_buffer_add(struct front_host *host, struct resp_buffer *buffer, const void *bytes,
		     size_t size);
void resp_buffer_clear(struct front_host *host, struct resp_buffer *buffer);

#endif
