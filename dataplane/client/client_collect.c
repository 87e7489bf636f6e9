/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements godwit_enqueue(), godwit_collect() and godwit_cancel_tags() with a callback of the library's own. */
#include "dataplane/client/client_collect.h"

#include <stdlib.h>
#include <string.h>

#include "dataplane/client/client.h"

/* This is allocated with its operation, so that the outcome of a write never lacks memory. */
struct client_kept {
	STAILQ_ENTRY(client_kept) link;
	struct client_collector *collector;
	struct godwit_completion completion;
	void *value;
};

static void free_all(struct client_kept_list *list)
{
	struct client_kept *kept;

	while ((kept = STAILQ_FIRST(list))) {
		STAILQ_REMOVE_HEAD(list, link);
		free(kept->value);
		free(kept);
	}
}

void client_collector_init(struct client_collector *collector)
{
	STAILQ_INIT(&collector->finished);
	STAILQ_INIT(&collector->collected);
}

void client_collector_fini(struct client_collector *collector)
{
	free_all(&collector->finished);
	free_all(&collector->collected);
}

static void keep(void *context, const struct godwit_result *result)
{
	struct client_kept *kept = context;
	struct godwit_result *copy = &kept->completion.result;

	*copy = *result;
	if (result->value) {
		kept->value = malloc(result->value_size + 1);
		if (kept->value)
			copy->value = memcpy(kept->value, result->value, result->value_size);
		else
			*copy = client_failure(GODWIT_NO_MEMORY);
	}
	STAILQ_INSERT_TAIL(&kept->collector->finished, kept, link);
	kept->collector->finished_count++;
}

static enum godwit_status enqueue(struct godwit *client, const struct godwit_operation *operation,
				  uint64_t tag)
{
	struct client_kept *kept;
	enum godwit_status status;

	if (client->pending + client->collector.finished_count >= client->pending_max)
		return GODWIT_BUSY;
	kept = malloc(sizeof(*kept));
	if (!kept)
		return GODWIT_NO_MEMORY;
	*kept = (struct client_kept){ .collector = &client->collector, .completion.tag = tag };
	status = client_submit(client, operation, keep, kept);
	if (status != GODWIT_OK)
		free(kept);
	return status;
}

/* One of 'operations' and 'keys' is NULL. */
static size_t enqueue_all(struct godwit *client, const struct godwit_operation *operations,
			  const struct godwit_key *keys, size_t count, uint64_t first_tag,
			  enum godwit_status *refusal)
{
	enum godwit_status status = operations || keys ? GODWIT_OK : GODWIT_INVALID_ARGUMENT;
	struct godwit_operation get = { .opcode = GODWIT_OP_GET };
	size_t i = 0;

	client_begin_call(client);
	while (i < count && status == GODWIT_OK) {
		if (keys) {
			get.key = keys[i].key;
			get.key_size = keys[i].key_size;
		}
		status = enqueue(client, keys ? &get : &operations[i], first_tag + i);
		i += status == GODWIT_OK;
	}
	if (refusal)
		*refusal = i < count ? status : GODWIT_OK;
	return i;
}

size_t godwit_enqueue(struct godwit *client, const struct godwit_operation *operations,
		      size_t count, uint64_t first_tag, enum godwit_status *refusal)
{
	return enqueue_all(client, operations, NULL, count, first_tag, refusal);
}

size_t godwit_enqueue_gets(struct godwit *client, const struct godwit_key *keys, size_t count,
			   uint64_t first_tag, enum godwit_status *refusal)
{
	return enqueue_all(client, NULL, keys, count, first_tag, refusal);
}

size_t godwit_collect(struct godwit *client, struct godwit_completion *completions, size_t room)
{
	struct client_collector *collector = &client->collector;
	struct client_kept *kept;
	size_t count = 0;

	if (client->is_in_callback)
		return 0;
	free_all(&collector->collected);
	godwit_process(client);
	while (count < room && (kept = STAILQ_FIRST(&collector->finished))) {
		STAILQ_REMOVE_HEAD(&collector->finished, link);
		STAILQ_INSERT_TAIL(&collector->collected, kept, link);
		collector->finished_count--;
		completions[count++] = kept->completion;
	}
	return count;
}

static int compare_tags(const void *a, const void *b)
{
	const uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;

	return (left > right) - (left < right);
}

/* A session learns only from requests that live on whether its node is slow or dead. Callers that always cancel early would hide both,
 * so a probe takes the place of what was sent.
 */
static void cancel(struct godwit *client, struct client_operation *operation)
{
	struct client_session *session = operation->request || operation->transfer
						 ? client_map_route(client, operation)
						 : NULL;

	if (session)
		client_probe(client, session, operation);
	client_cancel(client, operation);
}

/* Ending an operation frees the parts of its value, which follow it in the list. So the search goes on after the last enqueued
 * operation that stays, which no other operation's end can free.
 */
void godwit_cancel_tags(struct godwit *client, const uint64_t *tags, size_t count)
{
	size_t left = tags && !client->is_in_callback ? count : 0;
	struct client_operation *operation, *staying = NULL;

	client_begin_call(client);
	operation = TAILQ_FIRST(&client->live);
	while (operation && left > 0) {
		const struct client_kept *kept =
			operation->callback == keep ? operation->context : NULL;

		if (kept &&
		    bsearch(&kept->completion.tag, tags, count, sizeof(*tags), compare_tags)) {
			cancel(client, operation);
			left--;
			operation = staying ? staying : TAILQ_FIRST(&client->live);
		} else {
			staying = kept ? operation : staying;
			operation = TAILQ_NEXT(operation, live_link);
		}
	}
}
