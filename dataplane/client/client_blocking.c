/* SPDX-License-Identifier: BSD-3-Clause */
/* The blocking calls: each submits, waits, and hands out what came. */
#include <stdlib.h>
#include <string.h>

#include "dataplane/client/client.h"
#include "dataplane/client/client_batch_order.h"
#include "dataplane/wire/wire_partition.h"
#include "storage/base/limits.h"

/* So many operations of a batch are pending at once: enough to fill every flight, few enough that
 * none waits its time-out away behind the others.
 */
#define BATCH_PENDING_MAX 8192u

static void wait_for_one(struct godwit *client)
{
	size_t before = client->blocked;

	client_flush(client);
	while (client->blocked && client->blocked == before)
		client_wait(client, CLIENT_FOREVER);
}

/* GODWIT_BUSY, when asynchronous operations fill the handle, passes as soon as some of them are
 * resolved.
 */
static enum godwit_status submit_when_possible(struct godwit *client,
					       const struct godwit_operation *operation,
					       struct godwit_result *result)
{
	const struct client_caller caller = { CLIENT_CALLER_BLOCKS, .result = result };
	enum godwit_status status;

	while ((status = client_submit(client, operation, &caller)) == GODWIT_BUSY) {
		client_flush(client);
		client_wait(client, CLIENT_FOREVER);
	}
	return status;
}

/* Takes the values of the last blocking call from the handle. The present call's arguments may
 * point into them, so it frees them only when it has copied all its arguments. A call from a
 * callback is refused, and takes nothing.
 */
static struct client_values take_last_values(struct godwit *client)
{
	const struct client_values values = client->values;

	if (client->is_in_callback)
		return (struct client_values){ 0 };
	client->values = (struct client_values){ 0 };
	return values;
}

static describe_operation describe_get;

static void submit_one(struct godwit *client, describe_operation *describe, const void *source,
		       size_t i, struct godwit_result *results)
{
	struct godwit_operation operation = { 0 };
	enum godwit_status status;

	while (client->blocked >= BATCH_PENDING_MAX)
		wait_for_one(client);
	describe(source, i, &operation);
	status = submit_when_possible(client, &operation, &results[i]);
	if (status != GODWIT_OK)
		results[i] = client_failure(status);
}

static void submit_in_order(struct godwit *client, describe_operation *describe, const void *source,
			    size_t count, struct godwit_result *results)
{
	struct client_batch_order order;
	const bool has_memory = client_batch_order_init(&order, describe, source, count);

	for (size_t step = 0; step < count; step++) {
		if (!has_memory) {
			results[step] = client_failure(GODWIT_NO_MEMORY);
			continue;
		}
		if (client_batch_order_begins_stage(&order, step)) {
			while (client->blocked)
				wait_for_one(client);
			client_batch_order_end_stage(&order, step, results);
		}
		if (client_batch_order_is_too_late(&order, step))
			results[order.steps[step].index] = client_failure(GODWIT_TIMEOUT);
		else
			submit_one(client, describe, source, order.steps[step].index, results);
	}
	client_batch_order_fini(&order);
}

static size_t run(struct godwit *client, describe_operation *describe, const void *source,
		  size_t count, struct godwit_result *results)
{
	struct client_values last_values = take_last_values(client);
	size_t ok_count = 0;

	if (client->is_in_callback) {
		for (size_t i = 0; i < count; i++)
			results[i] = client_failure(GODWIT_INVALID_ARGUMENT);
		return 0;
	}
	client_begin_call(client);
	if (count > 1 && describe != describe_get) {
		submit_in_order(client, describe, source, count, results);
	} else {
		for (size_t i = 0; i < count; i++)
			submit_one(client, describe, source, i, results);
	}
	client_values_fini(&last_values);
	while (client->blocked)
		wait_for_one(client);
	while (client_login_is_worth_waiting(&client->login, client->now_us))
		client_wait(client, CLIENT_FOREVER);
	for (size_t i = 0; i < count; i++)
		ok_count += results[i].status == GODWIT_OK;
	return ok_count;
}

/* ---- batches ---- */

static void describe_given(const void *source, size_t i, struct godwit_operation *operation)
{
	*operation = ((const struct godwit_operation *)source)[i];
}

size_t godwit_execute(struct godwit *client, const struct godwit_operation *operations,
		      size_t count, struct godwit_result *results)
{
	return run(client, describe_given, operations, count, results);
}

static void describe_get(const void *source, size_t i, struct godwit_operation *operation)
{
	const struct godwit_key *key = (const struct godwit_key *)source + i;

	operation->opcode = GODWIT_OP_GET;
	operation->key = key->key;
	operation->key_size = key->key_size;
}

size_t godwit_get_many(struct godwit *client, const struct godwit_key *keys, size_t count,
		       struct godwit_result *results)
{
	return run(client, describe_get, keys, count, results);
}

struct pairs {
	const struct godwit_pair *pairs;
	uint32_t ttl_ms;
};

static void describe_set(const void *source, size_t i, struct godwit_operation *operation)
{
	const struct pairs *pairs = source;
	const struct godwit_pair *pair = &pairs->pairs[i];

	operation->opcode = GODWIT_OP_SET;
	operation->key = pair->key;
	operation->key_size = pair->key_size;
	operation->value = pair->value;
	operation->value_size = pair->value_size;
	operation->ttl_ms = pairs->ttl_ms;
}

size_t godwit_set_many(struct godwit *client, const struct godwit_pair *pairs, size_t count,
		       uint32_t ttl_ms, struct godwit_result *results)
{
	struct pairs source = { pairs, ttl_ms };

	return run(client, describe_set, &source, count, results);
}

/* ---- single operations ---- */

static enum godwit_status run_one(struct godwit *client, const struct godwit_operation *operation,
				  struct godwit_result *result)
{
	struct godwit_result unwanted;

	if (!result)
		result = &unwanted;
	run(client, describe_given, operation, 1, result);
	return result->status;
}

static struct godwit_operation on_key(enum godwit_opcode opcode, const void *key, size_t key_size)
{
	return (struct godwit_operation){ .opcode = opcode, .key = key, .key_size = key_size };
}

static enum godwit_status store(struct godwit *client, struct godwit_operation operation,
				const void *value, size_t value_size, uint32_t ttl_ms,
				struct godwit_result *result)
{
	operation.value = value;
	operation.value_size = value_size;
	operation.ttl_ms = ttl_ms;
	return run_one(client, &operation, result);
}

enum godwit_status godwit_get(struct godwit *client, const void *key, size_t key_size,
			      struct godwit_result *result)
{
	struct godwit_operation operation = on_key(GODWIT_OP_GET, key, key_size);

	return run_one(client, &operation, result);
}

enum godwit_status godwit_get_into(struct godwit *client, const void *key, size_t key_size,
				   void *buffer, size_t buffer_size, struct godwit_result *result)
{
	struct godwit_result unwanted;

	if (!result)
		result = &unwanted;
	if (godwit_get(client, key, key_size, result) != GODWIT_OK)
		return result->status;
	if (result->value_size > buffer_size) {
		result->value = NULL;
		return result->status = GODWIT_BUFFER_TOO_SMALL;
	}
	if (result->value_size)
		memcpy(buffer, result->value, result->value_size);
	result->value = buffer;
	return GODWIT_OK;
}

enum godwit_status godwit_set(struct godwit *client, const void *key, size_t key_size,
			      const void *value, size_t value_size, uint32_t ttl_ms,
			      struct godwit_result *result)
{
	return store(client, on_key(GODWIT_OP_SET, key, key_size), value, value_size, ttl_ms,
		     result);
}

enum godwit_status godwit_add(struct godwit *client, const void *key, size_t key_size,
			      const void *value, size_t value_size, uint32_t ttl_ms,
			      struct godwit_result *result)
{
	return store(client, on_key(GODWIT_OP_ADD, key, key_size), value, value_size, ttl_ms,
		     result);
}

enum godwit_status godwit_replace(struct godwit *client, const void *key, size_t key_size,
				  const void *value, size_t value_size, uint32_t ttl_ms,
				  struct godwit_result *result)
{
	return store(client, on_key(GODWIT_OP_REPLACE, key, key_size), value, value_size, ttl_ms,
		     result);
}

enum godwit_status godwit_cas(struct godwit *client, const void *key, size_t key_size,
			      uint64_t version, const void *value, size_t value_size,
			      uint32_t ttl_ms, struct godwit_result *result)
{
	struct godwit_operation operation = on_key(GODWIT_OP_CAS, key, key_size);

	operation.version = version;
	return store(client, operation, value, value_size, ttl_ms, result);
}

enum godwit_status godwit_delete(struct godwit *client, const void *key, size_t key_size,
				 uint64_t version, struct godwit_result *result)
{
	struct godwit_operation operation = on_key(GODWIT_OP_DELETE, key, key_size);

	operation.version = version;
	return run_one(client, &operation, result);
}

enum godwit_status godwit_increment(struct godwit *client, const void *key, size_t key_size,
				    int64_t delta, struct godwit_result *result)
{
	struct godwit_operation operation = on_key(GODWIT_OP_INCREMENT, key, key_size);

	operation.delta = delta;
	return run_one(client, &operation, result);
}

enum godwit_status godwit_increment_initial(struct godwit *client, const void *key, size_t key_size,
					    int64_t delta, int64_t initial, uint32_t ttl_ms,
					    struct godwit_result *result)
{
	struct godwit_operation operation = on_key(GODWIT_OP_INCREMENT, key, key_size);

	operation.delta = delta;
	operation.has_initial = true;
	operation.initial = initial;
	operation.ttl_ms = ttl_ms;
	return run_one(client, &operation, result);
}

enum godwit_status godwit_append(struct godwit *client, const void *key, size_t key_size,
				 const void *value, size_t value_size, struct godwit_result *result)
{
	return store(client, on_key(GODWIT_OP_APPEND, key, key_size), value, value_size,
		     GODWIT_NO_TTL, result);
}

enum godwit_status godwit_prepend(struct godwit *client, const void *key, size_t key_size,
				  const void *value, size_t value_size,
				  struct godwit_result *result)
{
	return store(client, on_key(GODWIT_OP_PREPEND, key, key_size), value, value_size,
		     GODWIT_NO_TTL, result);
}

enum godwit_status godwit_count(struct godwit *client, const void *key, size_t key_size,
				int64_t delta, struct godwit_result *result)
{
	struct godwit_operation operation = on_key(GODWIT_OP_COUNT, key, key_size);

	operation.delta = delta;
	return run_one(client, &operation, result);
}

enum godwit_status godwit_set_with_flags(struct godwit *client, const void *key, size_t key_size,
					 const void *value, size_t value_size,
					 uint32_t client_flags, uint32_t ttl_ms,
					 struct godwit_result *result)
{
	struct godwit_operation operation = on_key(GODWIT_OP_SET_FLAGS, key, key_size);

	operation.delta = client_flags;
	return store(client, operation, value, value_size, ttl_ms, result);
}

enum godwit_status godwit_get_with_flags(struct godwit *client, const void *key, size_t key_size,
					 uint32_t *client_flags, struct godwit_result *result)
{
	struct godwit_operation operation = on_key(GODWIT_OP_GET_FLAGS, key, key_size);
	struct godwit_result unwanted;

	if (!result)
		result = &unwanted;
	run_one(client, &operation, result);
	*client_flags = (uint32_t)result->number;
	return result->status;
}

struct partitions {
	uint8_t keys[PARTITION_COUNT_MAX][WIRE_PARTITION_KEY_SIZE];
	struct godwit_result results[PARTITION_COUNT_MAX];
	uint32_t delay_ms;
};

static void describe_flush(const void *source, size_t i, struct godwit_operation *operation)
{
	const struct partitions *partitions = source;

	*operation = on_key(GODWIT_OP_FLUSH, partitions->keys[i], WIRE_PARTITION_KEY_SIZE);
	operation->ttl_ms = partitions->delay_ms;
}

enum godwit_status godwit_remove_all(struct godwit *client, uint32_t delay_ms)
{
	enum godwit_status status = GODWIT_OK;
	struct partitions *partitions;
	struct godwit_info info;

	if (godwit_info(client, &info) != GODWIT_OK)
		return GODWIT_NO_SERVER;
	partitions = malloc(sizeof(*partitions));
	if (!partitions)
		return GODWIT_NO_MEMORY;
	partitions->delay_ms = delay_ms;
	wire_partition_keys(partitions->keys, info.partition_count, client->map.has_slots);
	run(client, describe_flush, partitions, info.partition_count, partitions->results);
	for (uint32_t i = 0; i < info.partition_count && status == GODWIT_OK; i++)
		status = partitions->results[i].status;
	free(partitions);
	return status;
}

enum godwit_status godwit_touch(struct godwit *client, const void *key, size_t key_size,
				uint32_t ttl_ms, struct godwit_result *result)
{
	return store(client, on_key(GODWIT_OP_TOUCH, key, key_size), NULL, 0, ttl_ms, result);
}

enum godwit_status godwit_get_and_touch(struct godwit *client, const void *key, size_t key_size,
					uint32_t ttl_ms, struct godwit_result *result)
{
	return store(client, on_key(GODWIT_OP_GET_AND_TOUCH, key, key_size), NULL, 0, ttl_ms,
		     result);
}

enum godwit_status godwit_exists(struct godwit *client, const void *key, size_t key_size,
				 struct godwit_result *result)
{
	struct godwit_operation operation = on_key(GODWIT_OP_EXISTS, key, key_size);

	return run_one(client, &operation, result);
}

enum godwit_status godwit_ttl(struct godwit *client, const void *key, size_t key_size,
			      struct godwit_result *result)
{
	struct godwit_operation operation = on_key(GODWIT_OP_TTL, key, key_size);

	return run_one(client, &operation, result);
}
