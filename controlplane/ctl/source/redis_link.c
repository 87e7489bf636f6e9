/* SPDX-License-Identifier: BSD-3-Clause */
/* It speaks version 2 of the protocol, which every server has. */
#include "controlplane/ctl/source/redis_link.h"

#include <sys/param.h>

#include "controlplane/ctl/bulk/transfer.h"

/* A hash tells its size only by being read. */
#define REPLY_SIZE_MAX (1u << 30)

static void add_command(struct redis_link *link, char *command, long long size)
{
	if (link->stream.bio &&
	    (size < 0 || evbuffer_add(link->stream.output, command, (size_t)size) != 0))
		source_stream_fail(&link->stream, "out of memory");
	redisFreeCommand(command);
}

void redis_link_send(struct redis_link *link, const char *format, ...)
{
	char *command = NULL;
	va_list arguments;
	int size;

	va_start(arguments, format);
	size = redisvFormatCommand(&command, format, arguments);
	va_end(arguments);
	add_command(link, command, size);
}

void redis_link_send_words(struct redis_link *link, int count, const char **words,
			   const size_t *sizes)
{
	char *command = NULL;
	const long long size = redisFormatCommandArgv(&command, count, words, sizes);

	add_command(link, command, size);
}

redisReply *redis_link_read(struct redis_link *link)
{
	struct source_stream *stream = &link->stream;
	void *reply = NULL;

	for (size_t total = 0; stream->bio && !reply;) {
		if (redisReaderGetReply(link->reader, &reply) != REDIS_OK) {
			source_stream_fail(
				stream,
				"it does not answer as Valkey does: %s; check the URL's scheme",
				link->reader->errstr);
		} else if (!reply && total > REPLY_SIZE_MAX) {
			source_stream_fail(
				stream,
				"a reply has over 1 GiB: find that hash with redis-cli --memkeys");
		} else if (!reply && source_stream_exchange(stream)) {
			const size_t size = evbuffer_get_length(stream->input);

			redisReaderFeed(link->reader, (char *)evbuffer_pullup(stream->input, -1),
					size);
			evbuffer_drain(stream->input, size);
			total += size;
		}
	}
	return reply;
}

bool redis_link_refuse(struct redis_link *link, const redisReply *reply, const char *command)
{
	const char *advice = "";
	int size = 200;

	if (reply->type != REDIS_REPLY_ERROR)
		return source_stream_fail(&link->stream, "its reply to %s makes no sense", command);
	if (redis_is_error(reply, "NOAUTH") || redis_is_error(reply, "WRONGPASS"))
		advice = "; give the user in the URL, and the password in --from-password-file";
	if (redis_is_error(reply, "NOPERM"))
		advice = "; the user needs ~* +@read +@connection +info +cluster|nodes "
			 "+cluster|getkeysinslot";
	/* An error may repeat the arguments in quotes, and those of AUTH are the password. */
	if (strcmp(command, "AUTH") == 0)
		size = MIN(size, (int)strcspn(reply->str, "'`\":"));
	return source_stream_fail(&link->stream, "it answers %s with '%.*s'%s", command, size,
				  reply->str, advice);
}

redisReply *redis_link_expect(struct redis_link *link, int type, const char *command)
{
	redisReply *reply = redis_link_read(link);

	if (!reply || reply->type == type)
		return reply;
	redis_link_refuse(link, reply, command);
	freeReplyObject(reply);
	return NULL;
}

bool redis_is_array_of(const redisReply *reply, int type)
{
	for (size_t i = 0; i < reply->elements; i++) {
		if (reply->element[i]->type != type)
			return false;
	}
	return reply->type == REDIS_REPLY_ARRAY;
}

void redis_link_close(struct redis_link *link)
{
	source_stream_close(&link->stream);
	if (link->reader)
		redisReaderFree(link->reader);
	link->reader = NULL;
	link->database = 0;
	link->lacks_field_times = false;
}

/* As with redis-cli, a single word before the URL's @ is a password. */
static void log_in(struct redis_link *link)
{
	const struct source_url *url = &link->stream.access->url;

	if (!url->user[0] && !url->password[0])
		return;
	if (url->user[0] && url->password[0])
		redis_link_send(link, "AUTH %s %s", url->user, url->password);
	else
		redis_link_send(link, "AUTH %s", url->password[0] ? url->password : url->user);
	freeReplyObject(redis_link_expect(link, REDIS_REPLY_STATUS, "AUTH"));
}

bool redis_link_open(struct redis_link *link, uint32_t database)
{
	if (command_is_interrupted())
		return false;
	if (!link->stream.bio) {
		redis_link_close(link);
		link->reader = redisReaderCreate();
		if (!link->reader)
			return source_stream_fail(&link->stream, "out of memory");
		if (!source_stream_open(&link->stream))
			return false;
		log_in(link);
	}
	if (link->database != database) {
		link->database = database;
		redis_link_send(link, "SELECT %u", database);
		freeReplyObject(redis_link_expect(link, REDIS_REPLY_STATUS, "SELECT"));
	}
	return link->stream.bio;
}
