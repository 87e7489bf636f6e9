/* SPDX-License-Identifier: BSD-3-Clause */
/* What a reader of Valkey or memcached and the command that stores its items know of each other.
 *
 * A reader that succeeds has offered every key that the source had from its beginning to its end.
 * It sends only commands that read.
 */
#ifndef CONTROLPLANE_CTL_SOURCE_SOURCE_H
#define CONTROLPLANE_CTL_SOURCE_SOURCE_H

#include <jansson.h>

#include "controlplane/ctl/bulk/item_line.h"
#include "controlplane/ctl/source/source_stream.h"

/* A reader gives up when the source has let it make no progress for so long. */
#define SOURCE_PATIENCE_MS 30000u
#define SOURCE_PAUSE_MS 100u
#define SOURCE_TEXT_TOO_LARGE "the value is larger than storage.value_size_max"
#define SOURCE_TEXT_IS_GODWIT "this is Godwit: copy it with godwitctl backup and restore"
#define SOURCE_PROCESS_SIZE 64u

struct source_item {
	uint32_t database;
	/* The key is as the source has it. The item expires no later than it does there. */
	struct item_line item;
	/* Unless it is NULL, this says why the item cannot be copied. Only its key is set then. */
	const char *obstacle;
};

struct source {
	struct source_access access;
	size_t value_size_max;

	void *context;
	/* Returns whether the key is wanted, and has not been offered yet. Lists may repeat keys. */
	bool (*is_new)(struct source *source, const struct source_item *key);
	/* Takes a borrowed item. It may set 'is_stopped'. */
	void (*offer)(struct source *source, const struct source_item *item);
	bool is_stopped;

	/* A reader adds the source's keys to this number when it only surveys. */
	uint64_t key_count;
	/* Likewise, it adds the bytes of memory that the source says it uses. */
	uint64_t used_bytes;
	/* It also adds up the keys of each database that the URL leaves out, by its number. */
	json_t *other_databases;
	/* Unless this is NULL, it adds up the calls of each command too, by its name. */
	json_t *commands;
	/* With 'commands', it sets this if Sentinel may be the only user of a server's channels. */
	bool may_have_sentinel;

	/* This identifies the process of a single server. It is empty if that is not known. */
	char process[SOURCE_PROCESS_SIZE];
	/* The connection first broke at this time. A reader sets it to 0 when it makes progress. */
	uint64_t broken_ms;
	/* A reader may keep memory here between its calls. The source's owner frees it. */
	void *reading;
};

/* These are keys of one database. Each stands behind a byte with its size. */
struct source_keys {
	uint32_t database;
	const uint8_t *at;
	const uint8_t *end;
};

/* Points 'keys' at the contents of 'list'. Returns false without memory. */
static inline bool source_keys_view(struct source_keys *keys, struct evbuffer *list)
{
	keys->at = evbuffer_pullup(list, -1);
	keys->end = keys->at ? keys->at + evbuffer_get_length(list) : NULL;
	return keys->at || evbuffer_get_length(list) == 0;
}

/* Each function connects anew. After false, 'access.problem' says why, unless it was stopped. */
struct source_reader {
	bool (*survey)(struct source *source);
	bool (*read)(struct source *source);
	/* Asks for each of these keys by name, and offers those that the source has. */
	bool (*read_keys)(struct source *source, struct source_keys keys);
};

extern const struct source_reader source_of_redis;
extern const struct source_reader source_of_memcached;

/* Notes which process has answered. If it is another one than before, the stream fails. */
bool source_expect_process(struct source *source, struct source_stream *stream,
			   const char process[SOURCE_PROCESS_SIZE]);

/* After a failure, returns whether the reader should connect again, and pauses if so. */
bool source_may_reconnect(struct source *source);

/* Adds to the number that has this name in 'counts'. */
static inline void source_count(json_t *counts, const char *name, uint64_t count)
{
	count += (uint64_t)json_integer_value(json_object_get(counts, name));
	json_object_set_new(counts, name, json_integer((json_int_t)count));
}

#endif
