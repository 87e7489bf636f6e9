/* SPDX-License-Identifier: BSD-3-Clause */
/* Replaces source_stream.c in the one file of a program that includes this. Whenever a reader
 * waits for any server, it gets the next piece of a script. The pieces are separated by '~'.
 * A piece that is only '!' breaks the connection.
 */
#ifndef TESTS_UNIT_CONTROLPLANE_CTL_PLAYED_SOURCE_H
#define TESTS_UNIT_CONTROLPLANE_CTL_PLAYED_SOURCE_H

#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/source/source.h"

static struct source played;
static const char *played_at, *played_end;
/* The fuzzer leaves this false, because a reader pauses after each break. */
static bool played_has_breaks;

void source_stream_close(struct source_stream *stream)
{
	if (!stream->bio)
		return;
	evbuffer_free(stream->input);
	evbuffer_free(stream->output);
	stream->bio = NULL;
}

bool source_stream_fail(struct source_stream *stream, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(stream->access->problem, SOURCE_PROBLEM_SIZE, format, arguments);
	va_end(arguments);
	stream->access->is_broken = false;
	source_stream_close(stream);
	return false;
}

bool source_stream_open(struct source_stream *stream)
{
	stream->bio = (BIO *)stream;
	stream->input = evbuffer_new();
	stream->output = evbuffer_new();
	return true;
}

bool source_stream_exchange(struct source_stream *stream)
{
	const char *end = memchr(played_at, '~', (size_t)(played_end - played_at));

	if (!end) {
		played.is_stopped = true;
		return source_stream_fail(stream, "the script has ended");
	}
	if (played_has_breaks && end == played_at + 1 && *played_at == '!') {
		played_at = end + 1;
		source_stream_fail(stream, "the connection has broken");
		stream->access->is_broken = true;
		return false;
	}
	evbuffer_add(stream->input, played_at, (size_t)(end - played_at));
	played_at = end + 1;
	return true;
}

static bool played_is_new(struct source *source, const struct source_item *key)
{
	(void)source, (void)key;
	return true;
}

static void played_begin(const char *script, size_t size,
			 void (*offer)(struct source *, const struct source_item *))
{
	free(played.reading);
	played = (struct source){ .value_size_max = 100, .is_new = played_is_new, .offer = offer };
	source_url_read(&played.access.url, "redis://a:1");
	played_at = script;
	played_end = script + size;
}

#endif
