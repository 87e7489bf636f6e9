/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers plain reads of all three protocols straight from this node's items, without the proxy. It
 * stops before the first key that would wait or fail, and rewinds the parser to it for
 * memcached_session.c.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/memcached/memcached_direct.h"

#include "dataplane/memcached/memcached_binary_reply.h"

#define END "END\r\n"

/* A group holds consecutive reads of one connection, whose keys are looked up in one batch. */
struct group {
	/* The reads need the rights of this user, which is NULL if nobody has to log in. */
	const struct user *user;
	struct read {
		/* Parsing resumes at this byte offset of the input, with 'position', once the key
		 * is answered.
		 */
		size_t input_end;
		struct memcached_position position;
		bool ends_line;
		struct memcached_form form;
	} reads[SHARD_BATCH_MAX];
	struct shard_batch batch;
};

/* Returns whether the next command may be a get, by its first two bytes. This saves parsing other
 * commands twice.
 */
static bool may_be_read(const struct memcached_parser *parser, const uint8_t *at, size_t size)
{
	if (size < 2)
		return false;
	if (parser->dialect == MEMCACHED_DIALECT_BINARY)
		return at[1] == BINARY_GET || at[1] == BINARY_GETK || at[1] == BINARY_GETQ ||
		       at[1] == BINARY_GETKQ;
	return parser->position.has_keys || at[0] == 'g' || at[1] == 'g';
}

/* Whether the command only reads the value, and changes nothing in the item. A key in base64 does
 * not qualify, because the parser can keep only one decoded key.
 */
static bool is_plain_read(const struct memcached_command *command)
{
	const struct memcached_meta_flags *meta_flags = &command->meta_flags;

	if (command->verb != MEMCACHED_GET || command->has_expiry || command->has_cas)
		return false;
	return !command->is_meta ||
	       !(command->creates || meta_flags->renewal != 0 || meta_flags->wants_use ||
		 meta_flags->peeks || command->meta.wants_ttl || command->meta.has_binary_key);
}

/* Fills the group with the reads that begin at offset 'at' of the input. */
static void gather(struct memcached_session *session, struct group *group, const uint8_t *bytes,
		   size_t size, size_t at)
{
	const struct front_host *host = session->front.host;
	struct memcached_parser *parser = &session->parser;
	const struct memcached_position before = parser->position;

	group->batch.count = 0;
	for (struct read *read = group->reads; may_be_read(parser, bytes + at, size - at); read++) {
		struct memcached_command command;

		at += memcached_parse(parser, bytes + at, size - at, &command);
		if (!is_plain_read(&command) ||
		    (group->user &&
		     !user_may_use_key(group->user, USER_READ, command.key, command.key_size)) ||
		    !front_read_add(host, &group->batch, command.key, command.key_size,
				    front_partition_of(host, command.key, command.key_size)))
			break;
		read->input_end = at;
		read->position = parser->position;
		read->ends_line = command.ends_line && !command.is_meta && !command.is_binary;
		memcached_form_fill(&read->form, &command);
	}
	parser->position = before;
}

/* Copies the value of item 'i' to the host's scratch buffer if it is stored in parts. Returns false
 * if that fails, so that the proxy must fetch it.
 */
static bool join_parts(const struct front_host *host, const struct shard_batch *batch, uint32_t i)
{
	const struct item *item = batch->items[i];

	return !item || likely(!item_is_manifest(item)) ||
	       (key_walk_value_size(item) <= host->value_size_max &&
		front_read_parts(host, batch, i, host->scratch));
}

static void write_reply(struct front_session *front, const struct read *read,
			const struct key_ref *key, const struct item *item,
			struct front_output *output)
{
	uint8_t *begin = output->bytes + output->used, *end;
	struct memcached_answer answer = { .result = item ? MEMCACHED_DONE : MEMCACHED_ABSENT,
					   .key = key->bytes,
					   .key_size = key->size };

	if (item) {
		answer.value = item_is_manifest(item) ? front->host->scratch : item_value(item);
		answer.value_size = key_walk_value_size(item);
		answer.client_flags = item_client_flags(item);
		answer.cas = item->version;
	}
	end = read->form.is_binary ? memcached_binary_reply_write(begin, &read->form, &answer)
				   : memcached_reply_write(begin, &read->form, &answer);
	if (read->ends_line)
		end = mempcpy(end, END, strlen(END));
	front_session_hold_back(
		front, read->position.has_keys ? front->gathered + (size_t)(end - begin) : 0);
	output->used += (size_t)(end - begin);
}

/* Looks the group's keys up, and writes their replies. Returns how many it has answered. */
static uint32_t answer_group(struct front_session *front, struct group *group,
			     struct front_output *output)
{
	const uint32_t readable = front_read(front->host, &group->batch);
	const size_t room_min = front->host->output_size_min;
	uint32_t count = 0, misses;

	for (; count < readable && output->used + room_min <= output->size &&
	       join_parts(front->host, &group->batch, count);
	     count++)
		write_reply(front, &group->reads[count], &group->batch.keys[count],
			    group->batch.items[count], output);
	misses = front_read_count(front->host, &group->batch, count);
	front_count_add(front->counters, MEMCACHED_COUNT_CMD_GET, count);
	front_count_add(front->counters, MEMCACHED_COUNT_GET_HITS, count - misses);
	front_count_add(front->counters, MEMCACHED_COUNT_GET_MISSES, misses);
	front_session_count(front, count);
	return count;
}

size_t memcached_direct_read(struct front_session *front, const uint8_t *bytes, size_t size,
			     struct front_output *output)
{
	struct memcached_session *session = (struct memcached_session *)front;
	const struct users *users = front_users_of(front->host);
	struct group group;
	size_t done = 0;
	uint32_t count;

	group.user = users ? front_session_known_user(front, users) : NULL;
	if ((users && !group.user) || session->store || session->step > 0 || session->is_broken ||
	    session->keys_result != MEMCACHED_DONE)
		return 0;
	do {
		gather(session, &group, bytes, size, done);
		count = group.batch.count > 0 ? answer_group(front, &group, output) : 0;
		if (count == 0)
			break;
		done = group.reads[count - 1].input_end;
		session->parser.position = group.reads[count - 1].position;
	} while (count == SHARD_BATCH_MAX);
	return done;
}
