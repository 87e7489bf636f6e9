/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists the keys of a memcached by `lru_crawler metadump hash`, and reads each item by `mg`.
 *
 * The walk of the hash table finds every key, whereas `metadump all` misses those that clients use
 * meanwhile. The whole list is fetched first, because memcached holds locks while it waits for a
 * slow reader. No client library has these commands together with TLS.
 */
#include <event2/http.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/ctl/source/source.h"
#include "controlplane/ctl/bulk/transfer.h"

#define LINE_SIZE_MAX 4096u
#define STATS_LINES_MAX 10000u
/* The requests of a batch fit the sockets' buffers, so neither side waits for the other to read. */
#define BATCH_KEYS 128u

struct reading {
	struct source *source;
	struct source_stream stream;
	/* This collects the listed keys, in the form of struct source_keys. */
	struct evbuffer *list;
	/* These keys are yet to be read. */
	struct source_keys keys;
	char line[LINE_SIZE_MAX + 1];
};

static bool read_line(struct reading *it)
{
	for (;;) {
		struct evbuffer *input = it->stream.input;
		size_t end_size = 0;
		const ssize_t size =
			evbuffer_search_eol(input, NULL, &end_size, EVBUFFER_EOL_CRLF).pos;

		if (size >= 0 && size <= LINE_SIZE_MAX) {
			evbuffer_remove(input, it->line, (size_t)size);
			evbuffer_drain(input, end_size);
			it->line[size] = '\0';
			return true;
		}
		if (evbuffer_get_length(input) > LINE_SIZE_MAX)
			return source_stream_fail(&it->stream,
						  "it does not answer as memcached does");
		if (command_is_interrupted() || !source_stream_exchange(&it->stream))
			return false;
	}
}

static bool line_begins(const struct reading *it, const char *start)
{
	return strncmp(it->line, start, strlen(start)) == 0;
}

static bool fail_with_line(struct reading *it, const char *advice)
{
	return source_stream_fail(&it->stream, "it answers '%.100s'; %s", it->line, advice);
}

static bool ask(struct reading *it, const char *command)
{
	evbuffer_add_printf(it->stream.output, "%s\r\n", command);
	return read_line(it);
}

/* A login looks like a write. A server that demands none would store the password as an item. */
static bool log_in(struct reading *it)
{
	const struct source_url *url = &it->source->access.url;

	it->stream = (struct source_stream){ .access = &it->source->access, .port = url->port };
	memcpy(it->stream.host, url->host, sizeof(url->host));
	if (!source_stream_open(&it->stream) || !ask(it, "version"))
		return false;
	if (line_begins(it, "VERSION "))
		return true;
	if (!line_begins(it, "CLIENT_ERROR"))
		return fail_with_line(it, "check that this is the port of a memcached");
	evbuffer_add_printf(it->stream.output, "set login 0 0 %zu\r\n%s ",
			    strlen(url->user) + 1 + strlen(url->password), url->user);
	if (url->password[0] && !ask(it, url->password))
		return false;
	return line_begins(it, "STORED") ||
	       fail_with_line(it,
			      "give the user in the URL, and the password in --from-password-file");
}

static void take_stat(const struct reading *it, const char *start, uint64_t *number)
{
	if (line_begins(it, start))
		*number = strtoull(it->line + strlen(start), NULL, 10);
}

/* Godwit's port lists only one node's keys, and gives hashes as strings. In a container the pid is
 * always the same, so the time of the start identifies a process too.
 */
static bool identify(struct reading *it)
{
	char process[SOURCE_PROCESS_SIZE];
	uint64_t pid = 0, time = 0, uptime = 0;
	bool is_good = ask(it, "stats");

	for (uint32_t i = 0; is_good && line_begins(it, "STAT ") && i < STATS_LINES_MAX; i++) {
		if (line_begins(it, "STAT godwit_version "))
			return source_stream_fail(&it->stream, SOURCE_TEXT_IS_GODWIT);
		take_stat(it, "STAT curr_items ", &it->source->key_count);
		take_stat(it, "STAT bytes ", &it->source->used_bytes);
		take_stat(it, "STAT pid ", &pid);
		take_stat(it, "STAT time ", &time);
		take_stat(it, "STAT uptime ", &uptime);
		is_good = read_line(it);
	}
	snprintf(process, sizeof(process), "%" PRIu64 " %" PRIu64, pid, time - uptime);
	return is_good && source_expect_process(it->source, &it->stream, process);
}

/* Connects and does the work, unless that is NULL. After a broken connection it does both again. */
static bool visit(struct reading *it, bool (*work)(struct reading *it))
{
	bool is_good;

	it->source->broken_ms = 0;
	do {
		is_good = log_in(it) && identify(it) && (!work || work(it));
		source_stream_close(&it->stream);
	} while (!is_good && source_may_reconnect(it->source));
	return is_good;
}

static bool survey(struct source *source)
{
	return visit(&(struct reading){ .source = source }, NULL);
}

/* ---- the list ---- */

static bool note_key(struct reading *it)
{
	size_t size = 0;
	bool is_good;
	char *key;

	it->line[strcspn(it->line, " ")] = '\0';
	key = evhttp_uridecode(it->line + strlen("key="), 0, &size);
	is_good = key && size > 0 && size <= GODWIT_KEY_SIZE_MAX &&
		  evbuffer_add(it->list, &(uint8_t){ (uint8_t)size }, 1) == 0 &&
		  evbuffer_add(it->list, key, size) == 0;
	free(key);
	return is_good || fail_with_line(it, "that is no key, or this host has no memory for it");
}

/* memcached has one crawler, which also runs by itself now and then. */
static bool list_keys(struct reading *it)
{
	const uint64_t end_ms = command_steady_ms() + SOURCE_PATIENCE_MS;

	evbuffer_drain(it->list, SIZE_MAX);
	for (;; command_pause(NULL, SOURCE_PAUSE_MS)) {
		if (!ask(it, "lru_crawler metadump hash"))
			return false;
		if (!line_begins(it, "BUSY") && !line_begins(it, "ERROR locked"))
			break;
		if (command_steady_ms() > end_ms)
			return fail_with_line(it, "try again when its crawler is free");
	}
	while (line_begins(it, "key=")) {
		if (!note_key(it) || !read_line(it))
			return false;
	}
	return line_begins(it, "END") ||
	       fail_with_line(it,
			      "a complete list of keys needs memcached 1.6.9 or later, with its "
			      "LRU crawler, and without -X");
}

/* ---- the items ---- */

/* The flag u leaves the item's place in the LRU as it is. */
static void ask_for_item(struct evbuffer *output, const uint8_t *key, uint8_t size)
{
	uint8_t encoded[UINT8_MAX / 3 * 4 + 1];

	if (!memchr(key, ' ', size) && !memchr(key, '\n', size) && !memchr(key, 0, size)) {
		evbuffer_add_printf(output, "mg %.*s v f t u\r\n", size, (const char *)key);
		return;
	}
	EVP_EncodeBlock(encoded, key, size);
	evbuffer_add_printf(output, "mg %s b v f t u\r\n", (const char *)encoded);
}

/* Reads "VA SIZE fFLAGS tSECONDS". The last of those seconds may be nearly over. */
static bool read_head(struct reading *it, struct source_item *found, uint64_t asked_ms)
{
	const char *flags = strstr(it->line, " f"), *time = strstr(it->line, " t");
	uint64_t number;

	if (!line_begins(it, "VA ") || !flags || !time)
		return fail_with_line(it, "expected an item");
	found->item.value_size = strtoull(it->line + 3, NULL, 10);
	number = strtoull(flags + 2, NULL, 10);
	found->item.flags = (uint32_t)number;
	if (time[2] != '-')
		found->item.expires_at_ms =
			asked_ms + UINT64_C(1000) * (uint32_t)strtoul(time + 2, NULL, 10) - 1000;
	if (number > UINT32_MAX)
		found->obstacle = "its flags have more than 32 bits";
	if (strpbrk(it->line, "XZ"))
		found->obstacle = "it is marked as stale, or a client is about to fill it";
	if (found->item.value_size > it->source->value_size_max)
		found->obstacle = SOURCE_TEXT_TOO_LARGE;
	return true;
}

/* Waits until the input begins with 'size' bytes, after it has dropped 'skipped' others. */
static bool await_bytes(struct source_stream *stream, size_t skipped, size_t size)
{
	do {
		const size_t dropped = MIN(skipped, evbuffer_get_length(stream->input));

		evbuffer_drain(stream->input, dropped);
		skipped -= dropped;
		if (skipped == 0 && evbuffer_get_length(stream->input) >= size)
			return true;
	} while (source_stream_exchange(stream));
	return false;
}

static bool read_item(struct reading *it, struct source_item *found, uint64_t asked_ms)
{
	struct item_line *item = &found->item;
	size_t size;

	if (!read_line(it))
		return false;
	if (strcmp(it->line, "EN") == 0)
		return true;
	if (line_begins(it, "CLIENT_ERROR")) {
		found->obstacle = "memcached's text protocol cannot name this key";
		it->source->offer(it->source, found);
		return true;
	}
	if (!read_head(it, found, asked_ms))
		return false;
	size = found->obstacle ? 0 : item->value_size;
	if (!await_bytes(&it->stream, item->value_size - size, size + 2))
		return false;
	item->value = evbuffer_pullup(it->stream.input, (ssize_t)size + 2);
	if (!item->value || memcmp(item->value + size, "\r\n", 2) != 0)
		return fail_with_line(it, "the value has another size, or memory is out");
	it->source->offer(it->source, found);
	evbuffer_drain(it->stream.input, size + 2);
	return true;
}

/* A key leaves 'it->keys' only when it has been read. memcached has no empty key. */
static bool read_batch(struct reading *it)
{
	const uint64_t asked_ms = command_unix_ms();
	struct source_item batch[BATCH_KEYS];
	const uint8_t *at = it->keys.at;
	uint32_t count = 0;

	for (; count < BATCH_KEYS && at < it->keys.end; at += 1 + *at) {
		batch[count] = (struct source_item){ .item = { .key = at + 1, .key_size = *at } };
		if (*at > 0 && it->source->is_new(it->source, &batch[count]))
			ask_for_item(it->stream.output, batch[count++].item.key, *at);
	}
	for (uint32_t i = 0; i < count; i++) {
		if (!read_item(it, &batch[i], asked_ms) || it->source->is_stopped)
			return false;
		it->keys.at = batch[i].item.key + batch[i].item.key_size;
		it->source->broken_ms = 0;
	}
	it->keys.at = at;
	return true;
}

static bool read_batches(struct reading *it)
{
	while (it->keys.at != it->keys.end) {
		if (!read_batch(it))
			return false;
	}
	return true;
}

static bool read_keys(struct source *source, struct source_keys keys)
{
	return visit(&(struct reading){ .source = source, .keys = keys }, read_batches);
}

static bool read_all(struct source *source)
{
	struct reading it = { .source = source, .list = evbuffer_new() };
	bool is_good;

	snprintf(source->access.problem, SOURCE_PROBLEM_SIZE, "out of memory");
	if (!it.list)
		return false;
	is_good = visit(&it, list_keys) && source_keys_view(&it.keys, it.list) &&
		  visit(&it, read_batches);
	evbuffer_free(it.list);
	return is_good;
}

const struct source_reader source_of_memcached = { survey, read_all, read_keys };
