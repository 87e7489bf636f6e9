/* SPDX-License-Identifier: BSD-3-Clause */
/* Shares the scripts of SCRIPT LOAD among the nodes of a cluster, as items outside all databases.
 * The key is 0xff 0xff and the digest. The value is the Unix time of the load in milliseconds, as
 * u64, and the source.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_share.h"

#include "dataplane/resp/resp_script.h"
#include "dataplane/resp/resp_update.h"

#define TIME_SIZE 8u

static void ask(struct resp_session *session, const struct resp_digest *digest,
		const struct resp_task *task)
{
	uint8_t key[2 + sizeof(digest->text) - 1] = { RESP_KEY_MARK, RESP_KEY_MARK };
	struct resp_slot *slot = resp_session_add(session, RESP_SLOT_SHARE);

	memcpy(key + 2, digest->text, sizeof(key) - 2);
	slot->batch = NULL;
	slot->own = *task;
	slot->tasks = &slot->own;
	front_slot_set_key(&slot->front, key, sizeof(key));
	front_slot_hold(&session->front, &slot->front);
	resp_update_join(slot, (struct resp_word){ key, sizeof(key) });
}

static bool is_alone(const struct resp_session *session)
{
	return front_route(session->front.host)->node_count == 1;
}

/* Returns the script digest number 'index' of an EVALSHA or SCRIPT EXISTS, or NULL if there is
 * none.
 */
static const struct resp_word *digest_at(const struct resp_command *command, uint32_t index)
{
	if (command->rule->options & RESP_BY_DIGEST)
		return index == 0 ? &command->words[1] : NULL;
	if (command->rule->verb != RESP_SCRIPT || !resp_word_is(command->words[1], "exists"))
		return NULL;
	return index < RTE_MIN(command->count - 2, RESP_SCRIPTS_MAX) ? &command->words[2 + index]
								     : NULL;
}

bool resp_share_fetch(struct resp_session *session, const struct resp_command *command)
{
	const struct resp_node *node = resp_host_of(session->front.host)->node;
	const struct resp_word *word;

	while ((word = digest_at(command, session->batch->sought_count))) {
		const struct resp_digest digest = resp_digest_read(*word);

		session->batch->sought_count++;
		if (resp_node_may_have_script(node, &digest) ||
		    !resp_script_is_allowed(&session->front))
			continue;
		ask(session, &digest, &(struct resp_task){ .action.verb = RESP_GET, .key = *word });
		return true;
	}
	return false;
}

bool resp_share_publish(struct resp_session *session, const struct resp_command *command,
			const struct resp_reply *reply)
{
	struct resp_task task = { .action = { .verb = RESP_SET,
					      .options = RESP_HAS_TIME,
					      .number = RESP_SHARE_TTL_MS } };
	struct front_host *host = session->front.host;
	struct resp_digest digest;
	uint8_t *value;

	if (command->rule->verb != RESP_SCRIPT || reply->kind != RESP_STRING || is_alone(session))
		return false;
	front_block_free(host, session->batch->carried);
	task.action.value.size = TIME_SIZE + command->words[2].size;
	session->batch->carried = value = front_block_resize(host, NULL, task.action.value.size);
	if (!value)
		return false;
	wire_put_u64(value, front_unix_ms(host));
	memcpy(value + TIME_SIZE, command->words[2].at, command->words[2].size);
	task.action.value.at = value;
	digest = resp_digest_read((struct resp_word){ reply->bytes, reply->size });
	ask(session, &digest, &task);
	return true;
}

/* Keeps the script that the slot has fetched from the cluster. Clients of other ports can overwrite
 * a script's item, so its text must have the SHA-1 that was asked for.
 */
void resp_share_take(const struct resp_slot *slot)
{
	struct resp_node *node = resp_host_of(resp_session_of(slot)->front.host)->node;
	const struct resp_reply *reply = &slot->own.reply;
	struct resp_digest digest;
	struct resp_word source;

	if (reply->kind != RESP_STRING || reply->size < TIME_SIZE ||
	    reply->size > TIME_SIZE + RESP_SOURCE_SIZE_MAX ||
	    wire_get_u64(reply->bytes) <= __atomic_load_n(&node->flushed_ms, __ATOMIC_RELAXED))
		return;
	source = (struct resp_word){ reply->bytes + TIME_SIZE, reply->size - TIME_SIZE };
	digest = resp_digest_of(source);
	if (digest.text[0] && resp_word_is(slot->own.key, digest.text))
		resp_node_add_script(node, &digest, source);
}
