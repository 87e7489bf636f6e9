/* SPDX-License-Identifier: BSD-3-Clause */
/* The keys take turns, so no key is hot, and each batch is as skewed as the whole. */
#include "controlplane/ctl/playground/skewed_load.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/text/json_path.h"
#include "dataplane/wire/wire_partition.h"

#define BATCH_MS 20u
#define BATCH_COUNT (SKEWED_LOAD_KEY_COUNT * BATCH_MS / 1000u)
#define WRITE_EVERY 11u /* a prime, so that each key has its turn */
#define TTL_MS 600000u

enum ctl_exit skewed_load_ask_slots(struct ctl *ctl, bool *has_slots)
{
	json_t *cluster;
	enum ctl_exit code = admin_get(ctl, "/v1/cluster", &cluster);

	if (code != CTL_OK)
		return code;
	*has_slots = json_is_true(json_value_at(cluster, "cluster.slots"));
	json_decref(cluster);
	return CTL_OK;
}

static bool owns(const char *node, const json_t *partitions, size_t partition)
{
	return strcmp(json_text_at(json_array_get(partitions, partition), "owner"), node) == 0;
}

bool skewed_load_init(struct skewed_load *load, const json_t *partitions, bool has_slots,
		      const char *node)
{
	uint32_t count = (uint32_t)json_array_size(partitions), owned = 0, number = 0;
	pid_t self = getpid(); /* two loads at once must not share keys */

	for (uint32_t i = 0; node && i < count; i++)
		owned += owns(node, partitions, i);
	if (node && (owned == 0 || owned == count))
		return false;
	memset(load, 0, sizeof(*load));
	for (uint32_t i = 0; i < SKEWED_LOAD_KEY_COUNT; number++) {
		char *key = load->items[i].key;
		bool is_hot = i % 100 < SKEWED_LOAD_HOT_PERCENT;

		snprintf(key, sizeof(load->items[i].key), "skew:%d:%u", self, number);
		if (!node || owns(node, partitions,
				  wire_place_key(key, strlen(key), count, has_slots)) == is_hot)
			i++;
	}
	return true;
}

/* Of operation 'i' of the present batch. */
static struct skewed_item *item_of(struct skewed_load *load, size_t i)
{
	return &load->items[(load->operation_count + i) % SKEWED_LOAD_KEY_COUNT];
}

static bool is_write(const struct skewed_load *load, size_t i)
{
	uint64_t number = load->operation_count + i;

	return number < SKEWED_LOAD_KEY_COUNT || number % WRITE_EVERY == 0;
}

static bool describe(void *context, size_t i, struct godwit_operation *operation,
		     size_t *reply_size)
{
	struct skewed_load *load = context;
	struct skewed_item *item = item_of(load, i);

	operation->key = item->key;
	operation->key_size = strlen(item->key);
	if (is_write(load, i)) {
		snprintf(item->value, sizeof(item->value), "%" PRIu64, load->operation_count + i);
		operation->opcode = GODWIT_OP_SET;
		operation->value = item->value;
		operation->value_size = strlen(item->value);
		operation->ttl_ms = TTL_MS;
	} else {
		operation->opcode = GODWIT_OP_GET;
		*reply_size = strlen(item->value);
	}
	return true;
}

static void verify(void *context, size_t i, const struct godwit_result *result)
{
	struct skewed_load *load = context;
	const struct skewed_item *item = item_of(load, i);

	if (is_write(load, i))
		return;
	if (result->status != GODWIT_OK || result->value_size != strlen(item->value) ||
	    memcmp(result->value, item->value, result->value_size) != 0)
		load->wrong = item;
}

static enum ctl_exit send_batch(struct skewed_load *load, struct transfer *transfer)
{
	const struct transfer_job job = { BATCH_COUNT, load, describe, verify };

	if (transfer_run(transfer, &job))
		load->operation_count += BATCH_COUNT;
	if (transfer->status != GODWIT_OK) {
		const char *key = item_of(load, transfer->failed)->key;

		return transfer_complain(transfer, "", (const uint8_t *)key, strlen(key));
	}
	if (load->wrong)
		return command_fail(transfer->ctl, CTL_ERROR,
				    "%s does not have the value that was written last",
				    load->wrong->key);
	return CTL_OK;
}

enum ctl_exit skewed_load_send(struct skewed_load *load, struct transfer *transfer)
{
	uint64_t due_ms = command_steady_ms(), end_ms = due_ms + 1000;

	while (command_steady_ms() < end_ms && !command_is_interrupted()) {
		enum ctl_exit code = send_batch(load, transfer);
		uint64_t now_ms = command_steady_ms();

		if (code != CTL_OK)
			return code;
		due_ms += BATCH_MS;
		if (now_ms < due_ms)
			transfer->ctl->pause(transfer->ctl, (uint32_t)(due_ms - now_ms));
	}
	return CTL_OK;
}
