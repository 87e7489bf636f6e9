/* SPDX-License-Identifier: BSD-3-Clause */
/* Each key takes up to four steps, and a round sends the next step of many keys in one pipeline:
 *
 *     TYPE  ->  STRLEN or HLEN  ->  PTTL, GET or HGETALL, PTTL  ->  HPTTL, for a hash
 *
 * A redirected key repeats its step at the other server, and one that has changed begins again.
 * No transaction is used, since a user that may only read has no right to MULTI. So the time to
 * live is read before and after the value, and the shorter one counts.
 */
#include "controlplane/ctl/source/redis_fetch.h"

#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/ctl/command.h"
#include "dataplane/wire/wire_hash.h"

#define BATCH_KEYS 1024u
/* A round asks for about so many bytes, which the source has to buffer. A hash's size is a guess. */
#define ROUND_BYTES (16u << 20)
#define HASH_BYTES (128u << 10)
#define SETBACKS_MAX 32u
#define STEP_COMMANDS_MAX 3u

enum step { STEP_TYPE, STEP_SIZE, STEP_VALUE, STEP_FIELD_TIMES, STEP_DONE };

struct fetch {
	struct source_item found;
	enum step step;
	struct redis_link *link;
	/* The key has moved ahead of its slot, so each command needs ASKING. */
	bool is_asking;
	uint32_t setbacks;
	/* This is the reply to GET or HGETALL, or NULL. */
	redisReply *value;
};

struct batch {
	struct source *source;
	struct redis_nodes *nodes;
	/* The round began at this Unix time. */
	uint64_t asked_ms;
	uint32_t count;
	struct fetch fetches[BATCH_KEYS];
};

/* ---- commands ---- */

/* With 'hash', the names of its fields follow the key. */
static void send_command(struct fetch *fetch, const char *name, const redisReply *hash)
{
	const char *words[4 + WIRE_HASH_FIELDS_MAX];
	size_t sizes[4 + WIRE_HASH_FIELDS_MAX];
	char number[24];
	int count = 2;

	words[0] = name;
	sizes[0] = strlen(name);
	words[1] = (const char *)fetch->found.item.key;
	sizes[1] = fetch->found.item.key_size;
	if (hash) {
		words[count] = "FIELDS";
		sizes[count++] = strlen("FIELDS");
		words[count] = number;
		sizes[count++] =
			(size_t)snprintf(number, sizeof(number), "%zu", hash->elements / 2);
		for (size_t i = 0; i < hash->elements; i += 2) {
			words[count] = hash->element[i]->str;
			sizes[count++] = hash->element[i]->len;
		}
	}
	if (fetch->is_asking)
		redis_link_send(fetch->link, "ASKING");
	redis_link_send_words(fetch->link, count, words, sizes);
}

static void send_step(struct fetch *fetch)
{
	const bool is_hash = fetch->found.item.is_hash;

	if (fetch->step == STEP_TYPE) {
		send_command(fetch, "TYPE", NULL);
	} else if (fetch->step == STEP_SIZE) {
		send_command(fetch, is_hash ? "HLEN" : "STRLEN", NULL);
	} else if (fetch->step == STEP_VALUE) {
		send_command(fetch, "PTTL", NULL);
		send_command(fetch, is_hash ? "HGETALL" : "GET", NULL);
		send_command(fetch, "PTTL", NULL);
	} else {
		send_command(fetch, "HPTTL", fetch->value);
	}
}

/* ---- the ends of a key ---- */

static bool go_to(struct fetch *fetch, enum step step)
{
	freeReplyObject(fetch->value);
	fetch->value = NULL;
	fetch->step = step;
	return true;
}

static bool finish(const struct batch *batch, struct fetch *fetch, const char *obstacle)
{
	struct source_item found = fetch->found;

	found.obstacle = obstacle;
	if (!obstacle && found.item.value_size > batch->source->value_size_max)
		found.obstacle = SOURCE_TEXT_TOO_LARGE;
	batch->source->offer(batch->source, &found);
	return go_to(fetch, STEP_DONE) && !batch->source->is_stopped;
}

static bool begin_again(const struct batch *batch, struct fetch *fetch)
{
	if (++fetch->setbacks > SETBACKS_MAX)
		return finish(batch, fetch, "it has changed during each attempt to read it");
	return go_to(fetch, STEP_TYPE);
}

/* Packs the fields as wire_hash.h describes. */
static bool finish_hash(const struct batch *batch, struct fetch *fetch)
{
	char *packed = NULL;
	FILE *out = open_memstream(&packed, &fetch->found.item.value_size);
	bool is_good = out;

	for (size_t i = 0; is_good && i < fetch->value->elements; i++) {
		const redisReply *word = fetch->value->element[i];

		is_good = fprintf(out, "$%zu\r\n", word->len) > 0 &&
			  fwrite(word->str, 1, word->len, out) == word->len &&
			  fputs("\r\n", out) >= 0;
	}
	is_good = out && fclose(out) == 0 && is_good && packed;
	fetch->found.item.value = (const uint8_t *)packed;
	is_good = is_good ? finish(batch, fetch, NULL)
			  : source_stream_fail(&fetch->link->stream, "out of memory");
	free(packed);
	return is_good;
}

/* ---- replies ---- */

static bool take_type(const struct batch *batch, struct fetch *fetch, const redisReply *reply)
{
	char obstacle[64];

	if (reply->type != REDIS_REPLY_STATUS)
		return redis_link_refuse(fetch->link, reply, "TYPE");
	if (strcmp(reply->str, "none") == 0)
		return go_to(fetch, STEP_DONE);
	fetch->found.item.is_hash = strcmp(reply->str, "hash") == 0;
	if (fetch->found.item.is_hash || strcmp(reply->str, "string") == 0)
		return go_to(fetch, STEP_SIZE);
	snprintf(obstacle, sizeof(obstacle), "Godwit lacks the type %.32s", reply->str);
	return finish(batch, fetch, obstacle);
}

static bool take_size(const struct batch *batch, struct fetch *fetch, const redisReply *reply)
{
	struct item_line *item = &fetch->found.item;

	if (reply->type != REDIS_REPLY_INTEGER)
		return redis_link_refuse(fetch->link, reply, "STRLEN or HLEN");
	if (item->is_hash && reply->integer > WIRE_HASH_FIELDS_MAX)
		return finish(batch, fetch, "the hash has over 1000 fields");
	if (!item->is_hash && (size_t)reply->integer > batch->source->value_size_max)
		return finish(batch, fetch, SOURCE_TEXT_TOO_LARGE);
	item->value_size = item->is_hash ? HASH_BYTES : (size_t)reply->integer;
	return go_to(fetch, STEP_VALUE);
}

/* It takes the value out of 'replies'. PTTL is -1 for a lasting key, and -2 for an absent one. */
static bool take_value(const struct batch *batch, struct fetch *fetch, redisReply **replies)
{
	const uint64_t ttl_ms = MIN((uint64_t)replies[0]->integer, (uint64_t)replies[2]->integer);
	struct item_line *item = &fetch->found.item;
	const redisReply *value = fetch->value = replies[1];

	replies[1] = NULL;
	if (replies[0]->type != REDIS_REPLY_INTEGER || replies[2]->type != REDIS_REPLY_INTEGER)
		return redis_link_refuse(fetch->link, replies[0], "PTTL");
	if (replies[0]->integer < -1 || replies[2]->integer < -1 || value->type == REDIS_REPLY_NIL)
		return begin_again(batch, fetch);
	item->expires_at_ms = ttl_ms == UINT64_MAX ? 0 : batch->asked_ms + ttl_ms;
	if (!item->is_hash && value->type == REDIS_REPLY_STRING) {
		item->value = (const uint8_t *)value->str;
		item->value_size = value->len;
		return finish(batch, fetch, NULL);
	}
	if (!item->is_hash || !redis_is_array_of(value, REDIS_REPLY_STRING) ||
	    value->elements % 2 != 0)
		return redis_link_refuse(fetch->link, value, "GET or HGETALL");
	if (value->elements == 0 || value->elements / 2 > WIRE_HASH_FIELDS_MAX)
		return begin_again(batch, fetch);
	fetch->step = STEP_FIELD_TIMES;
	return !fetch->link->lacks_field_times || finish_hash(batch, fetch);
}

static bool take_field_times(const struct batch *batch, struct fetch *fetch,
			     const redisReply *reply)
{
	bool has_changed = reply->elements != fetch->value->elements / 2;

	if (reply->type != REDIS_REPLY_NIL && !redis_is_array_of(reply, REDIS_REPLY_INTEGER))
		return redis_link_refuse(fetch->link, reply, "HPTTL");
	for (size_t i = 0; i < reply->elements; i++) {
		if (reply->element[i]->integer >= 0)
			return finish(batch, fetch, "a field of the hash has its own TTL");
		has_changed |= reply->element[i]->integer != -1;
	}
	return has_changed ? begin_again(batch, fetch) : finish_hash(batch, fetch);
}

static bool take_error(const struct batch *batch, struct fetch *fetch, const redisReply *error)
{
	if (redis_is_error(error, "WRONGTYPE"))
		return begin_again(batch, fetch);
	if (redis_is_error(error, "NOPERM"))
		return finish(batch, fetch, "the source's user may not read it");
	if (fetch->step == STEP_FIELD_TIMES && redis_is_error(error, "ERR unknown command")) {
		fetch->link->lacks_field_times = true;
		return finish_hash(batch, fetch);
	}
	fetch->is_asking = redis_is_error(error, "ASK ");
	if ((!fetch->is_asking && !redis_is_error(error, "MOVED ")) || !batch->nodes->is_cluster ||
	    ++fetch->setbacks > SETBACKS_MAX)
		return redis_link_refuse(fetch->link, error, "a read");
	fetch->link = redis_nodes_find(batch->nodes, fetch->link, strrchr(error->str, ' ') + 1);
	return fetch->link;
}

static bool take_replies(const struct batch *batch, struct fetch *fetch, redisReply **replies)
{
	const uint32_t count = fetch->step == STEP_VALUE ? STEP_COMMANDS_MAX : 1;

	for (uint32_t i = 0; i < count; i++) {
		if (fetch->is_asking)
			freeReplyObject(
				redis_link_expect(fetch->link, REDIS_REPLY_STATUS, "ASKING"));
		replies[i] = redis_link_read(fetch->link);
		if (!replies[i])
			return false;
	}
	for (uint32_t i = 0; i < count; i++) {
		if (replies[i]->type == REDIS_REPLY_ERROR)
			return take_error(batch, fetch, replies[i]);
	}
	if (count == STEP_COMMANDS_MAX)
		return take_value(batch, fetch, replies);
	if (fetch->step == STEP_FIELD_TIMES)
		return take_field_times(batch, fetch, replies[0]);
	return (fetch->step == STEP_TYPE ? take_type : take_size)(batch, fetch, replies[0]);
}

/* ---- rounds ---- */

/* Takes the next step of the keys from 'first' on, as far as their values fit a round. */
static bool run_round(struct batch *batch, struct fetch *first)
{
	struct fetch *end = first;
	bool is_good = true;

	for (size_t bytes = 0; end < batch->fetches + batch->count && bytes < ROUND_BYTES; end++) {
		if (end->step != STEP_DONE && !redis_link_open(end->link, end->found.database))
			return false;
		bytes += end->step == STEP_VALUE ? end->found.item.value_size : 0;
	}
	for (struct fetch *fetch = first; fetch < end; fetch++) {
		if (fetch->step != STEP_DONE)
			send_step(fetch);
	}
	batch->asked_ms = command_unix_ms();
	for (struct fetch *fetch = first; fetch < end && is_good; fetch++) {
		redisReply *replies[STEP_COMMANDS_MAX] = { NULL };

		is_good = fetch->step == STEP_DONE || take_replies(batch, fetch, replies);
		for (uint32_t i = 0; i < STEP_COMMANDS_MAX; i++)
			freeReplyObject(replies[i]);
	}
	return is_good;
}

static bool run_batch(struct batch *batch)
{
	bool is_good = true;

	for (struct fetch *first = batch->fetches; first < batch->fetches + batch->count; first++) {
		while (is_good && first->step != STEP_DONE)
			is_good = run_round(batch, first);
		go_to(first, STEP_DONE);
	}
	batch->count = 0;
	return is_good;
}

bool redis_fetch(struct source *source, struct redis_nodes *nodes, struct redis_link *link,
		 const redisReply *keys)
{
	bool is_good = redis_is_array_of(keys, REDIS_REPLY_STRING) ||
		       redis_link_refuse(link, keys, "a request for keys");
	struct batch batch = { .source = source, .nodes = nodes };

	for (size_t i = 0; is_good && i < keys->elements; i++) {
		const struct source_item key = {
			.database = link->database,
			.item = { .key = (const uint8_t *)keys->element[i]->str,
				  .key_size = keys->element[i]->len }
		};

		if (source->is_new(source, &key))
			batch.fetches[batch.count++] = (struct fetch){ .found = key, .link = link };
		if (batch.count == BATCH_KEYS || i + 1 == keys->elements)
			is_good = run_batch(&batch);
	}
	if (!is_good)
		redis_nodes_close(nodes);
	return is_good;
}

bool redis_fetch_named(struct source *source, struct redis_nodes *nodes, struct redis_link *link,
		       struct source_keys *keys)
{
	struct batch batch = { .source = source, .nodes = nodes };
	const uint8_t *at = keys->at;

	for (; at < keys->end && batch.count < BATCH_KEYS; at += 1 + *at)
		batch.fetches[batch.count++] = (struct fetch){
			.found = { keys->database, { .key = at + 1, .key_size = *at }, NULL },
			.link = link,
		};
	if (!run_batch(&batch)) {
		redis_nodes_close(nodes);
		return false;
	}
	keys->at = at;
	return true;
}
