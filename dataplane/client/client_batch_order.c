/* SPDX-License-Identifier: BSD-3-Clause */
/* Splits a batch into stages. Keys are compared by their hashes, so a collision only causes a
 * needless wait, or lets two keys share a timeout.
 */
#include "dataplane/client/client_batch_order.h"

#include <stdlib.h>

#include "dataplane/client/client_operation.h"
#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_partition.h"

enum use_kind : uint8_t { USE_NONE, USE_READ, USE_INCREMENT, USE_INCREMENT_OR_ADD, USE_OTHER };

struct client_key_use {
	size_t stage;
	size_t index;
	uint32_t hash;
	enum use_kind kind;
	bool has_timed_out;
};

static enum use_kind kind_of(const struct godwit_operation *operation)
{
	const uint8_t opcode = wire_opcode_of(operation);

	if (opcode == WIRE_INCREMENT)
		return operation->has_initial ? USE_INCREMENT_OR_ADD : USE_INCREMENT;
	return wire_opcode_rule(opcode)->is_write ? USE_OTHER : USE_READ;
}

/* Whether the operation may share a stage with the last use of its key. */
static bool may_pass(const struct godwit_operation *operation, const struct client_key_use *use,
		     describe_operation *describe, const void *source)
{
	struct godwit_operation last = {};

	if (use->kind != kind_of(operation) || use->kind == USE_OTHER)
		return false;
	if (use->kind != USE_INCREMENT_OR_ADD)
		return true;
	describe(source, use->index, &last);
	return last.opcode == operation->opcode && last.ttl_ms == operation->ttl_ms &&
	       last.delta == operation->delta && last.initial == operation->initial;
}

static int compare_steps(const void *a, const void *b)
{
	const struct client_batch_step *left = a, *right = b;

	if (left->stage != right->stage)
		return left->stage < right->stage ? -1 : 1;
	return (left->index > right->index) - (left->index < right->index);
}

bool client_batch_order_init(struct client_batch_order *order, describe_operation *describe,
			     const void *source, size_t count)
{
	size_t size = 2;
	bool has_stages = false;

	while (size / 2 < count)
		size *= 2;
	*order = (struct client_batch_order){ .steps = calloc(count, sizeof(*order->steps)),
					      .uses = calloc(size, sizeof(*order->uses)) };
	if (!order->steps || !order->uses)
		return false;
	for (size_t i = 0; i < count; i++) {
		struct godwit_operation operation = {};
		struct client_key_use *use;
		uint32_t hash;

		describe(source, i, &operation);
		order->steps[i].index = i;
		if (!operation.key || operation.key_size > GODWIT_KEY_SIZE_MAX)
			continue;
		hash = wire_key_hash(operation.key, operation.key_size);
		use = &order->uses[hash & (size - 1)];
		while (use->kind != USE_NONE && use->hash != hash)
			use = &order->uses[(size_t)(use - order->uses + 1) & (size - 1)];
		use->stage += use->kind != USE_NONE && !may_pass(&operation, use, describe, source);
		use->index = i;
		use->hash = hash;
		use->kind = kind_of(&operation);
		order->steps[i].stage = use->stage;
		order->steps[i].key = use;
		has_stages |= use->stage > 0;
	}
	if (has_stages)
		qsort(order->steps, count, sizeof(*order->steps), compare_steps);
	return true;
}

void client_batch_order_fini(struct client_batch_order *order)
{
	free(order->steps);
	free(order->uses);
}

static bool has_timed_out(enum godwit_status status)
{
	return status == GODWIT_UNKNOWN || status == GODWIT_TIMEOUT || status == GODWIT_NO_SERVER ||
	       status == GODWIT_NOT_OWNER || status == GODWIT_RETRY ||
	       status == GODWIT_UNAVAILABLE || status == GODWIT_TOO_FEW_COPIES;
}

void client_batch_order_end_stage(struct client_batch_order *order, size_t step,
				  const struct godwit_result *results)
{
	for (; order->finished < step; order->finished++) {
		const struct client_batch_step *done = &order->steps[order->finished];

		if (done->key && has_timed_out(results[done->index].status))
			done->key->has_timed_out = true;
	}
}

bool client_batch_order_is_too_late(const struct client_batch_order *order, size_t step)
{
	return order->steps[step].key && order->steps[step].key->has_timed_out;
}
