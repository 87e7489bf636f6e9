/* SPDX-License-Identifier: BSD-3-Clause */
/* Splits a batch into stages. Keys are compared by their hashes, so a collision only causes a
 * needless wait.
 */
#include "dataplane/client/client_batch_order.h"

#include <stdlib.h>

#include "dataplane/wire/wire_opcode.h"
#include "dataplane/wire/wire_partition.h"

enum use_kind : uint8_t { USE_READ, USE_INCREMENT, USE_OTHER };

struct client_key_use {
	uint32_t hash;
	/* This is 0 in an empty place. */
	uint32_t stage;
	enum use_kind kind;
};

static enum use_kind kind_of(const struct godwit_operation *operation)
{
	/* The higher bits of a client's opcode only choose a variant. */
	const uint8_t opcode = (uint8_t)operation->opcode;

	if (opcode == WIRE_INCREMENT)
		return USE_INCREMENT;
	return wire_opcode_rule(opcode)->is_write ? USE_OTHER : USE_READ;
}

void client_batch_order_init(struct client_batch_order *order, size_t count)
{
	size_t size = 2;

	while (size / 2 < count)
		size *= 2;
	*order = (struct client_batch_order){ calloc(size, sizeof(*order->uses)), size - 1, 1 };
}

void client_batch_order_fini(struct client_batch_order *order)
{
	free(order->uses);
}

bool client_batch_order_add(struct client_batch_order *order,
			    const struct godwit_operation *operation)
{
	const enum use_kind kind = kind_of(operation);
	struct client_key_use *use;
	bool is_new_stage;
	uint32_t hash;

	if (!order->uses)
		return true;
	if (!operation->key || operation->key_size > GODWIT_KEY_SIZE_MAX)
		return false;
	hash = wire_key_hash(operation->key, operation->key_size);
	use = &order->uses[hash & order->mask];
	while (use->stage != 0 && use->hash != hash)
		use = &order->uses[(size_t)(use - order->uses + 1) & order->mask];
	is_new_stage = use->stage == order->stage && (kind != use->kind || kind == USE_OTHER);
	order->stage += is_new_stage;
	*use = (struct client_key_use){ hash, order->stage, kind };
	return is_new_stage;
}
