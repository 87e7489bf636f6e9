/* SPDX-License-Identifier: BSD-3-Clause */
/* A connection to one server of Valkey or Redis. hiredis writes its commands and reads its replies. */
#ifndef CONTROLPLANE_CTL_SOURCE_REDIS_LINK_H
#define CONTROLPLANE_CTL_SOURCE_REDIS_LINK_H

#include <hiredis/hiredis.h>
#include <string.h>

#include "controlplane/ctl/source/source_stream.h"

struct redis_link {
	struct source_stream stream;
	redisReader *reader;
	uint32_t database;
	/* The server does not know HPTTL, so no field of its hashes expires. */
	bool lacks_field_times;
};

/* Connects, logs in and selects the database, as far as that is not done yet. */
bool redis_link_open(struct redis_link *link, uint32_t database);
void redis_link_close(struct redis_link *link);

/* These add a command to the output, in the forms of redisCommand() and redisCommandArgv(). A
 * failure closes the link, so that redis_link_read() reports it.
 */
void redis_link_send(struct redis_link *link, const char *format, ...);
void redis_link_send_words(struct redis_link *link, int count, const char **words,
			   const size_t *sizes);

/* Returns the next reply, for freeReplyObject(), or NULL if the link is closed. */
redisReply *redis_link_read(struct redis_link *link);

/* The same, but a reply of another type closes the link. 'command' is for the message. */
redisReply *redis_link_expect(struct redis_link *link, int type, const char *command);

/* Closes the link because of this reply, and returns false. */
bool redis_link_refuse(struct redis_link *link, const redisReply *reply, const char *command);

static inline bool redis_is_error(const redisReply *reply, const char *start)
{
	return reply->type == REDIS_REPLY_ERROR && strncmp(reply->str, start, strlen(start)) == 0;
}

/* Returns whether the reply is an array whose elements all have this type. */
bool redis_is_array_of(const redisReply *reply, int type);

#endif
