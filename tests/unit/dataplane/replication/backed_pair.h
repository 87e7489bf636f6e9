/* SPDX-License-Identifier: BSD-3-Clause */
/* Two unit nodes, the owner of a partition and its backup, and a client. The test gives the replica
 * manager's orders.
 */
#ifndef TESTS_UNIT_DATAPLANE_REPLICATION_BACKED_PAIR_H
#define TESTS_UNIT_DATAPLANE_REPLICATION_BACKED_PAIR_H

#include "dataplane/replication/replication_core.h"
#include "dataplane/wire/wire_partition.h"
#include "dataplane/wire/wire_query.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_cluster.h"

#define OWNER 0u
#define BACKUP 1u
#define KEY "k"

static struct unit_cluster cluster;
static struct unit_client client;
static struct unit_datagram request;
static uint32_t partition;
static uint32_t worker_count = 1;
static uint8_t payload[2048];
static struct wire_reply_op reply;
static bool withholds;           /* all that the backup sends to the owner */
static bool slows_writers;       /* of the next copy */
static uint8_t added_flags;      /* to those of the backup's COPIED */
static uint32_t answered_count;  /* such records */
static uint32_t answer_size_max; /* of the values of ANSWER records */

static inline void note_answers(const uint8_t *at, const uint8_t *end)
{
	struct wire_copy_section section;
	struct wire_copy_record record;

	while (at && (at = wire_copy_section_read(at, end, &section))) {
		for (uint32_t i = 0; at && i < section.record_count; i++) {
			at = wire_copy_record_read(at, end, &record);
			answered_count += at && record.kind == WIRE_COPY_PUT_ANSWERED;
			if (at && record.kind == WIRE_COPY_ANSWER)
				answer_size_max = RTE_MAX(answer_size_max, record.value_size);
		}
	}
}

static inline enum unit_fate decide(struct unit_cluster *network, uint32_t from, uint32_t to,
				    const uint8_t *frame, size_t size)
{
	const uint8_t *datagram = frame + PACKET_AT_UDP_PAYLOAD;
	const uint8_t kind = unit_frame_kind(frame, size);

	(void)network;
	if (added_flags && kind == WIRE_COPIED) {
		uint8_t *changed = (uint8_t *)(uintptr_t)frame;
		uint8_t *flags = &changed[PACKET_AT_UDP_PAYLOAD + WIRE_HEADER_SIZE + 12];

		*flags |= added_flags;
		wire_put_u16(changed + PACKET_AT_UDP_CHECKSUM, 0);
	}
	if (to == BACKUP && kind == WIRE_COPY)
		note_answers(datagram + WIRE_HEADER_SIZE + WIRE_COPY_HEAD_SIZE, frame + size);
	return withholds && from == BACKUP && to == OWNER ? UNIT_DELAY : UNIT_DELIVER;
}

static inline void pass(uint32_t ms)
{
	for (uint32_t i = 0; i < ms; i++) {
		unit_cluster_advance(&cluster, 1);
		for (uint32_t worker = 0; worker < worker_count; worker++)
			core_count(&cluster.nodes[OWNER].cores[worker]->counters, COUNT_HEARTBEATS);
		unit_node_turn(&cluster.nodes[OWNER]);
		unit_node_turn(&cluster.nodes[BACKUP]);
		unit_cluster_pump(&cluster);
	}
}

static inline void order(uint32_t node, enum partition_command_kind kind)
{
	struct partition_command command = {
		.kind = kind,
		.partition = partition,
		.copy = 1,
		.slows_writers = slows_writers,
		.token = cluster.nodes[OWNER].route->peers[BACKUP].token_out,
		.ipv4 = UNIT_NODE_IPV4 + (node == OWNER ? BACKUP : OWNER),
	};

	if (kind == PARTITION_FINALIZE) {
		command.epoch = 2;
		command.version = partition_version(shard_partition(
			cluster.nodes[node].cores[partition % worker_count]->shard, partition));
	}
	unit_node_submit(&cluster.nodes[node], &command);
	while (!partition_command_is_done(&command))
		pass(1);
	CU_ASSERT_FATAL(command.is_ok);
	pass(10);
}

/* Whether a reply has come; the first of its operations is in 'reply'. */
static inline bool take(void)
{
	size_t size = unit_cluster_take(&cluster, &client, 0, payload);

	return size > 0 && wire_reply_op_read(payload + WIRE_HEADER_SIZE, payload + size, &reply);
}

/* Sends the client's last request, and returns whether a reply has come. */
static inline bool send_request(void)
{
	uint8_t frame[2048];

	unit_cluster_send(&cluster, frame, unit_frame(frame, &client, 0, &request));
	pass(2);
	return take();
}

static inline bool ask_times(struct wire_request_op op, uint32_t count)
{
	unit_request_begin(&request, &client);
	for (uint32_t i = 0; i < count; i++)
		unit_request_add(&request, &op);
	return send_request();
}

static inline bool ask(struct wire_request_op op)
{
	return ask_times(op, 1);
}

/* The partition is empty, and has no backup yet. */
static inline void begin_alone(void)
{
	unit_cluster_create(&cluster, 2, worker_count);
	cluster.keeps_copies = cluster.holds_delayed = true;
	cluster.decide = decide;
	withholds = slows_writers = false;
	added_flags = 0;
	answer_size_max = answered_count = 0;
	partition = wire_partition_of(KEY, 1, UNIT_CLUSTER_PARTITIONS);
	for (uint32_t i = 0; i < 2 * worker_count; i++)
		CU_ASSERT_EQUAL_FATAL(replication_core_prepare(
					      cluster.nodes[i % 2].cores[i / 2],
					      &(struct copy_settings){ 1500, false, 65536 }, true),
				      0);
	unit_cluster_agree(&cluster, partition, OWNER, 1);
	unit_cluster_introduce(&cluster);
	client = (struct unit_client){ .ipv4 = 0x0a000063, .port = 5000 };
	unit_cluster_hello(&cluster, &client);
}

static inline void copy_empty_partition(void)
{
	order(BACKUP, PARTITION_BEGIN_COPY);
	order(OWNER, PARTITION_COPY_TO);
	order(OWNER, PARTITION_COPY_SYNCED);
	order(OWNER, PARTITION_COPY_NEED);
}

/* The backup is in step, and has KEY. */
static inline void begin(void)
{
	struct wire_request_op set = unit_operation(WIRE_SET, KEY, "1");

	begin_alone();
	copy_empty_partition();
	set.flags = WIRE_HAS_TTL;
	set.ttl_ms = 30000;
	CU_ASSERT_FATAL(ask(set));
	pass(1000);
}

#endif
