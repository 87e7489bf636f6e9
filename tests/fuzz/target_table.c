/* SPDX-License-Identifier: BSD-3-Clause */
/* A datagram about the table, another node's table, or a state file. It reaches the leader of a cluster of one. */
#include <stdlib.h>
#include <string.h>

#include "controlplane/table/table_message.h"
#include "controlplane/table/table_node.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/fuzz_proto.h"

#define SELF 1u
#define MAIL_MAX 64u

/* The datagrams that the node has sent to itself. */
struct mail {
	uint32_t count;
	size_t sizes[MAIL_MAX];
	uint8_t bytes[MAIL_MAX][TABLE_PACKET_SIZE_MAX];
};

static void on_send(void *context, uint64_t node, const uint8_t *bytes, size_t size)
{
	struct mail *mail = context;
	struct table_packet packet;
	struct raft_entry entry;

	FUZZ_CHECK(size <= TABLE_PACKET_SIZE_MAX);
	FUZZ_CHECK(table_packet_decode(&packet, &entry, bytes, size) == 0);
	if (node == SELF && mail->count < MAIL_MAX) {
		memcpy(mail->bytes[mail->count], bytes, size);
		mail->sizes[mail->count++] = size;
	}
}

static void on_send_state(void *context, uint64_t node)
{
	(void)context, (void)node;
}

static void run(struct table_node *node, struct mail *mail, uint64_t now_ms)
{
	table_node_run(node, now_ms);
	for (uint32_t i = 0; i < mail->count; i++) {
		table_node_take(node, now_ms, mail->bytes[i], mail->sizes[i]);
		table_node_run(node, now_ms);
	}
	mail->count = 0;
}

/* Whatever the node has taken, it can start again from its own state. */
static void check_state(const struct table_node *node, const struct table_options *options)
{
	struct table_node *again;
	size_t size;
	uint8_t *state = table_node_state(node, &size);

	FUZZ_CHECK(state && table_node_create(&again, options, 1, state, size) == 0);
	table_node_destroy(again);
	free(state);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct mail mail;
	const struct table_options options = {
		.host = { &mail, on_send, on_send_state, NULL, NULL, NULL },
		.self = { .instance = { SELF, 1 },
			  .storage_id = 1,
			  .lease_ms = 5000,
			  .may_vote = true },
	};
	struct cluster_table *table = cluster_table_create(4);
	struct table_node *node;

	if (size > 0 && table_node_create(&node, &options, 1, data, size) == 0)
		table_node_destroy(node);
	FUZZ_CHECK(table_node_create(&node, &options, 1, NULL, 0) == 0);
	FUZZ_CHECK(table);
	for (uint32_t p = 0; p < table->partition_count; p++)
		table->entries[p] =
			(struct partition_entry){ .epoch = 1, .owner = options.self.instance };
	table_node_found(node, 1, table);
	run(node, &mail, 1);
	run(node, &mail, 100);
	table_node_take(node, 100, data, size);
	table_node_take_state(node, 100, data, size);
	run(node, &mail, 100);
	run(node, &mail, 5000);
	check_state(node, &options);
	table_node_destroy(node);
	return 0;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t size_max, unsigned seed)
{
	return fuzz_below(&seed, 2) ? fuzz_proto_append(data, size, size_max, &seed)
				    : LLVMFuzzerMutate(data, size, size_max);
}
