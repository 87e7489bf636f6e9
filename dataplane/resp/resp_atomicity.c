/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides whether a transaction or an MSET may use several keys.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_atomicity.h"

#include <stdlib.h>

#include "dataplane/resp/resp_redirect.h"
#include "dataplane/wire/wire_slot.h"

enum resp_reliance resp_reliance_of(const struct resp_action *action)
{
	if (action->verb == RESP_DEL && !(action->options & RESP_RETURNS_OLD))
		return RESP_RELIANCE_DELETES;
	if (resp_action_is_read(action) || resp_action_is_blind(action) ||
	    action->verb == RESP_EXPIRE || action->verb == RESP_PERSIST)
		return RESP_RELIANCE_BATCH;
	return RESP_RELIANCE_ATOMIC;
}

static int compare_tags(const void *left, const void *right)
{
	const struct resp_word a = (*(struct resp_task *const *)left)->key,
			       b = (*(struct resp_task *const *)right)->key;
	size_t a_size = a.size, b_size = b.size;
	const uint8_t *a_tag = wire_slot_tag(a.at, &a_size), *b_tag = wire_slot_tag(b.at, &b_size);

	return resp_word_compare((struct resp_word){ a_tag, (uint32_t)a_size },
				 (struct resp_word){ b_tag, (uint32_t)b_size });
}

/* Returns whether the tasks, which are sorted by key, may write two keys with one hash tag. It
 * overwrites the array.
 */
static bool writes_tag_twice(struct resp_task **tasks, uint32_t count)
{
	bool has_tag = false, is_listed = false;
	uint32_t key_count = 0;

	for (uint32_t i = 0; i < count; i++) {
		is_listed &= tasks[i]->follows;
		if (is_listed || resp_action_is_read(&tasks[i]->action))
			continue;
		has_tag |= memchr(tasks[i]->key.at, '{', tasks[i]->key.size) != NULL;
		tasks[key_count++] = tasks[i];
		is_listed = true;
	}
	if (!has_tag)
		return false;
	qsort(tasks, key_count, sizeof(struct resp_task *), compare_tags);
	for (uint32_t i = 1; i < key_count; i++) {
		if (compare_tags(&tasks[i - 1], &tasks[i]) == 0)
			return true;
	}
	return false;
}

static const struct resp_settings *settings_of(const struct resp_session *session)
{
	return &resp_host_of(session->front.host)->node->settings;
}

static struct resp_reply check(const struct resp_session *session, enum resp_reliance reliance,
			       bool is_transaction, bool is_watching)
{
	const bool takes_batch = front_route(session->front.host)->is_cache ||
				 (!is_transaction && resp_is_cluster_client(&session->front));

	if (is_watching)
		return resp_refusal(
			FRONT_REFUSAL_MISSING,
			"CROSSSLOT after WATCH, a transaction may use only the watched key");
	if (settings_of(session)->allows_several_keys ||
	    (settings_of(session)->allows_batches &&
	     reliance <= (takes_batch ? RESP_RELIANCE_BATCH : RESP_RELIANCE_DELETES)))
		return resp_nothing();
	return resp_refusal(FRONT_REFUSAL_FORBIDDEN,
			    "CROSSSLOT Godwit is atomic only for one key, also within a hash tag: "
			    "keep the data in one key, such as a hash, or send separate commands, "
			    "or set resp.several_keys: on to run MSET and MULTI key by key");
}

struct resp_reply resp_atomicity_check_queued(const struct resp_session *session)
{
	return check(session, session->transaction.reliance, true, session->watch.key_size > 0);
}

struct resp_reply resp_atomicity_check_tasks(const struct resp_session *session,
					     struct resp_task **tasks, uint32_t count)
{
	enum resp_reliance reliance = RESP_RELIANCE_DELETES;

	for (uint32_t i = 0; i < count; i++)
		reliance = RTE_MAX(reliance, resp_reliance_of(&tasks[i]->action));
	if (reliance == RESP_RELIANCE_BATCH && !settings_of(session)->allows_several_keys &&
	    writes_tag_twice(tasks, count))
		reliance = RESP_RELIANCE_ATOMIC;
	return check(session, reliance, session->batch->is_transaction,
		     session->batch->is_watching);
}
