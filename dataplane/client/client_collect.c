/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements godwit_enqueue(), godwit_collect() and godwit_cancel_tags(). */
#include "dataplane/client/client_collect.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/client/client.h"

struct kept {
	struct godwit_result result;
	/* No later result has its value in this block, which may be NULL. */
	struct client_value *block;
};

static_assert(sizeof(struct kept) <= CLIENT_OPERATION_ROOM_MIN);

void client_collector_init(struct client_collector *collector)
{
	TAILQ_INIT(&collector->finished);
}

void client_collector_keep(struct client_collector *collector, struct client_operation *operation,
			   const struct godwit_result *result)
{
	struct client_values *values = &collector->values;
	struct kept kept = { client_values_keep(values, client_transfer_value_of(operation), result,
						SIZE_MAX),
			     nullptr };

	kept.block = values->closed;
	values->closed = nullptr;
	memcpy(operation->bytes, &kept, sizeof(kept));
	TAILQ_INSERT_TAIL(&collector->finished, operation, list_link);
	collector->finished_count++;
}

/* Takes out the oldest result, and returns its operation. */
static struct client_operation *take_oldest(struct client_collector *collector,
					    struct godwit_completion *completion)
{
	struct client_operation *operation = TAILQ_FIRST(&collector->finished);
	struct kept kept;

	memcpy(&kept, operation->bytes, sizeof(kept));
	*completion = (struct godwit_completion){ operation->caller.tag, kept.result };
	if (kept.block) {
		assert(!kept.block->next); /* A result closes at most one block. */
		kept.block->next = collector->collected;
		collector->collected = kept.block;
	}
	TAILQ_REMOVE(&collector->finished, operation, list_link);
	collector->finished_count--;
	return operation;
}

void client_collector_fini(struct client_collector *collector, struct client_spares *spares)
{
	struct godwit_completion dropped;

	while (collector->finished_count > 0)
		client_operation_destroy(take_oldest(collector, &dropped), spares);
	client_values_free(collector->collected);
	client_values_fini(&collector->values);
}

static enum godwit_status enqueue(struct godwit *client, const struct godwit_operation *operation,
				  uint64_t tag)
{
	if (client->pending + client->collector.finished_count >= client->pending_max)
		return GODWIT_BUSY;
	return client_submit(client, operation,
			     &(struct client_caller){ CLIENT_CALLER_COLLECTS, .tag = tag });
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
	size_t count = 0;

	if (client->is_in_callback)
		return 0;
	client_values_free(collector->collected);
	collector->collected = nullptr;
	if (collector->finished_count == 0)
		collector->values.used = 0;
	godwit_process(client);
	while (count < room && collector->finished_count > 0)
		client_operation_destroy(take_oldest(collector, &completions[count++]),
					 &client->spares);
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
		const bool is_enqueued = operation->caller.kind == CLIENT_CALLER_COLLECTS;

		if (is_enqueued &&
		    bsearch(&operation->caller.tag, tags, count, sizeof(*tags), compare_tags)) {
			cancel(client, operation);
			left--;
			operation = staying ? staying : TAILQ_FIRST(&client->live);
		} else {
			staying = is_enqueued ? operation : staying;
			operation = TAILQ_NEXT(operation, live_link);
		}
	}
}
