/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers GET and MGET straight from this node's items, without the proxy. It stops before the
 * first command that would wait or fail, which resp_session.c then handles.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_direct.h"

#include "dataplane/resp/resp_redirect.h"

/* A group holds consecutive GETs and MGETs, whose keys are looked up together. */
struct group {
	/* This is the client's user, or NULL if the node needs no login. */
	const struct user *user;
	uint32_t count;
	struct read {
		/* The command ends at byte 'input_end' of the input. Its keys end before index
		 * 'key_end' of the keys that are looked up together.
		 */
		uint32_t input_end;
		uint8_t key_end;
		bool is_mget;
	} reads[SHARD_BATCH_MAX];
	struct shard_batch batch;
};

/* Returns whether the input may begin with GET or MGET, so that other commands are not parsed
 * twice. It expects a count of one or two digits, as in "*2 CRLF $3 CRLF GET".
 */
static bool may_be_read(const uint8_t *at, size_t size)
{
	if (size < 16 || at[0] != '*')
		return false;
	at += at[2] != '\r';
	return (at[5] == '3' && (at[8] | 0x20) == 'g') || (at[5] == '4' && (at[9] | 0x20) == 'g');
}

static bool add_keys(const struct front_session *front, struct group *group,
		     const struct resp_word *keys, uint32_t count)
{
	const struct front_host *host = front->host;
	const bool has_one_slot = resp_is_cluster_client(front);
	const uint32_t hash_slot = has_one_slot ? wire_slot_of(keys->at, keys->size) : 0;
	uint32_t partition = wire_slot_partition(hash_slot, host->partition_count);

	for (const struct resp_word *key = keys; key < keys + count; key++) {
		if (!resp_key_is_stored_as_is(((const struct resp_session *)front)->database,
					      *key) ||
		    (group->user && !user_may_use_key(group->user, USER_READ, key->at, key->size)))
			return false;
		if (!has_one_slot)
			partition = front_partition_of(host, key->at, key->size);
		else if (key != keys && wire_slot_of(key->at, key->size) != hash_slot)
			return false;
		if (!front_read_add(host, &group->batch, key->at, key->size, partition))
			return false;
	}
	return true;
}

/* Fills 'group' with the consecutive GETs and MGETs from offset 'at' of the input on. */
static void gather(const struct front_session *front, struct group *group, const uint8_t *bytes,
		   size_t size, size_t at)
{
	group->count = group->batch.count = 0;
	while (may_be_read(bytes + at, size - at)) {
		struct resp_word words[1 + SHARD_BATCH_MAX];
		struct resp_parser parser = { 0 };
		const uint32_t key_first = group->batch.count;
		bool is_mget;

		at += resp_parse(&parser, bytes + at, size - at, words, RTE_DIM(words));
		if (!parser.is_whole || parser.count < 2 ||
		    key_first + parser.count > RTE_DIM(words))
			return;
		is_mget = resp_word_is(words[0], "mget");
		if (!(is_mget || (parser.count == 2 && resp_word_is(words[0], "get"))) ||
		    !add_keys(front, group, words + 1, parser.count - 1)) {
			group->batch.count = key_first;
			return;
		}
		group->reads[group->count++] =
			(struct read){ (uint32_t)at, (uint8_t)group->batch.count, is_mget };
	}
}

/* Writes the reply for the batch's key 'i' to 'at', and returns its end. Returns NULL if a large
 * value was replaced meanwhile.
 */
static uint8_t *put_value(const struct resp_session *session, const struct shard_batch *batch,
			  uint32_t i, uint8_t *at)
{
	const struct item *item = batch->items[i];

	if (!item)
		return resp_reply_put(at, resp_null(), session->is_resp3);
	if (likely(!item_is_manifest(item)))
		return resp_reply_put(at, resp_string(item_value(item), item_body_size(item)),
				      false);
	at = resp_reply_put_length(at, key_walk_value_size(item));
	if (!front_read_parts(session->front.host, batch, i, at))
		return NULL;
	return mempcpy(at + key_walk_value_size(item), "\r\n", 2);
}

/* Writes the reply of the GET or MGET whose keys begin at index 'first' of the batch. Returns false
 * if it does not fit the output, or a value was replaced meanwhile.
 */
static bool write_reply(const struct resp_session *session, const struct shard_batch *batch,
			uint32_t first, const struct read *read, struct front_output *output)
{
	uint8_t *at = output->bytes + output->used;
	size_t size = RESP_HEAD_SIZE_MAX;

	for (uint32_t i = first; i < read->key_end; i++)
		size += RESP_HEAD_SIZE_MAX +
			(batch->items[i] ? key_walk_value_size(batch->items[i]) : 0);
	if (output->used + size > output->size)
		return false;
	if (read->is_mget)
		at = resp_reply_put(at, resp_number(RESP_ARRAY, read->key_end - first), false);
	for (uint32_t i = first; i < read->key_end && at; i++)
		at = put_value(session, batch, i, at);
	if (at)
		output->used = (size_t)(at - output->bytes);
	return at != NULL;
}

/* Answers the group's GETs and MGETs in order from this node's items. Returns how many it could
 * answer.
 */
static uint32_t answer(struct resp_session *session, struct group *group,
		       struct front_output *output)
{
	struct front_session *front = &session->front;
	const uint32_t readable = front_read(front->host, &group->batch);
	uint32_t count = 0, key_count = 0, misses;

	for (const struct read *read = group->reads; count < group->count; read++, count++) {
		if (read->key_end > readable ||
		    !write_reply(session, &group->batch, key_count, read, output))
			break;
		key_count = read->key_end;
	}
	misses = front_read_count(front->host, &group->batch, key_count);
	front_count_add(front->counters, RESP_COUNT_COMMANDS, count);
	front_count_add(front->counters, RESP_COUNT_GET_HITS, key_count - misses);
	front_count_add(front->counters, RESP_COUNT_GET_MISSES, misses);
	front_session_count(front, count);
	return count;
}

size_t resp_direct_read(struct front_session *front, const uint8_t *bytes, size_t size,
			struct front_output *output)
{
	struct resp_session *session = (struct resp_session *)front;
	const struct users *users = front_users_of(front->host);
	struct group group;
	size_t done = 0;
	uint32_t count;

	if (!may_be_read(bytes, size) || session->batch || session->parser.count > 0 ||
	    session->parser.is_whole || resp_in_transaction(session))
		return 0;
	group.user = users ? front_session_known_user(front, users) : NULL;
	if (users && !group.user)
		return 0;
	do {
		gather(front, &group, bytes, size, done);
		count = group.count > 0 ? answer(session, &group, output) : 0;
		if (count > 0)
			done = group.reads[count - 1].input_end;
	} while (count > 0 && count == group.count);
	return done;
}
