/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives the nodes their turns, and delivers their messages in order. */
#include "tests/simulation/wide_cluster.h"

#include <stdlib.h>
#include <string.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "dataplane/replication/replication_state.h"
#include "tests/simulation/sim_state.h"
#include "tests/unit/unit_require.h"

#define START_MS 1000u
#define HEALTH_MS 1000u
#define LOOK_MS 50u

enum wide_kind { WIDE_GOSSIP, WIDE_ASK, WIDE_ANSWER, WIDE_FRAME };

struct wide_message {
	struct wide_message *next;
	enum wide_kind kind;
	uint32_t from, to;
	enum sim_purpose purpose;
	uint32_t round;
	size_t size;
	uint8_t bytes[];
};

static uint64_t now_us(const struct wide_cluster *wide)
{
	return (START_MS + wide->now_ms) * 1000;
}

/* ---- the network ---- */

static struct wide_message *post(struct wide_cluster *wide, enum wide_kind kind, uint32_t from,
				 uint32_t to, const uint8_t *bytes, size_t size)
{
	struct wide_message *message = calloc(1, sizeof(*message) + size);

	require(message, "no memory");
	*message = (struct wide_message){ .kind = kind, .from = from, .to = to, .size = size };
	memcpy(message->bytes, bytes, size);
	*(wide->first ? &wide->last->next : &wide->first) = message;
	wide->last = message;
	return message;
}

static void on_gossip(void *wide, uint32_t from, uint32_t to, const uint8_t *bytes, size_t size)
{
	post(wide, WIDE_GOSSIP, from, to, bytes, size);
}

static void on_ask(void *wide, uint32_t from, uint32_t to, enum sim_purpose purpose, uint32_t round,
		   const uint8_t *bytes, size_t size)
{
	struct wide_message *ask = post(wide, WIDE_ASK, from, to, bytes, size);

	ask->purpose = purpose;
	ask->round = round;
}

static void on_answer(void *context, uint32_t from, const uint8_t *bytes, size_t size)
{
	struct wide_cluster *wide = context;
	struct wide_message *answer = post(wide, WIDE_ANSWER, from, wide->first->from, bytes, size);

	answer->purpose = wide->first->purpose;
	answer->round = wide->first->round;
}

static void on_frame(void *wide, uint32_t from, const uint8_t *frame, size_t size)
{
	bool is_arp = wire_get_u16(frame + PACKET_AT_ETHERTYPE) == PACKET_ETHERTYPE_ARP;
	size_t at = is_arp ? PACKET_AT_ARP_TARGET_IPV4 : PACKET_AT_IPV4_DESTINATION;

	post(wide, WIDE_FRAME, from, wire_get_u32(frame + at) - UNIT_NODE_IPV4, frame, size);
}

static void on_end(void *wide, uint32_t node, enum cluster_end end)
{
	(void)wide, (void)node, (void)end;
	require(false, "a node has ended");
}

static void ignore_routes(void *wide, uint32_t node, const struct route_table *table)
{
	(void)wide, (void)node, (void)table;
}

static void ignore(void *wide, uint32_t node, uint32_t other)
{
	(void)wide, (void)node, (void)other;
}

static void deliver(const struct wide_cluster *wide, const struct wide_message *m)
{
	struct sim_node *node = wide->nodes[m->to];
	uint64_t us = now_us(wide);

	if (m->kind == WIDE_GOSSIP)
		sim_node_take_gossip(node, us, m->from, m->bytes, m->size);
	else if (m->kind == WIDE_ASK)
		sim_node_take_ask(node, us, m->bytes, m->size);
	else if (m->kind == WIDE_ANSWER)
		sim_node_answered(node, us, m->from, m->purpose, m->round, m->bytes, m->size);
	else if (!wide->loses_frames[m->from] && !wide->loses_frames[m->to])
		sim_node_take_frame(node, us, m->bytes, m->size);
}

static void deliver_all(struct wide_cluster *wide)
{
	while (wide->first) {
		struct wide_message *message = wide->first;

		if (message->to < wide->node_count)
			deliver(wide, message);
		wide->first = message->next;
		free(message);
	}
}

/* ---- the nodes ---- */

void wide_add(struct wide_cluster *wide, uint32_t worker_count, uint32_t zone)
{
	uint32_t index = wide->node_count++;
	struct sim_node_options options = {
		.index = index,
		.node_count = WIDE_NODE_MAX,
		.worker_count = worker_count,
		.partition_count = wide->partition_count,
		.job_max = 16,
		.generation = 1,
		.homes = wide->homes,
		.place = index,
		.seed = index + 1,
		.now_us = now_us(wide),
		.weight = wide->weight > 0 ? wide->weight : NODE_WEIGHT_DEFAULT,
		.backups = 1,
		.backlog_max = 1u << 20,
		.zone = zone,
		.is_auto = wide->rebalances,
		.rebalance_seed = index,
		.pipes = sim_pipe_host(NULL),
		.host = { wide, on_gossip, on_ask, on_answer, on_frame, on_end, ignore_routes,
			  ignore },
		.log = &(struct log){ stderr, LOG_LEVEL_ERROR, NULL },
	};

	require(index < WIDE_NODE_MAX, "too many nodes");
	migration_options_default(&options.migration);
	wide->nodes[index] = sim_node_create(&options);
	if (index == 0)
		sim_node_found(wide->nodes[index]);
	else
		sim_node_join(wide->nodes[index]);
	deliver_all(wide);
}

void wide_fini(struct wide_cluster *wide)
{
	for (uint32_t i = 0; i < wide->node_count; i++)
		sim_node_destroy(wide->nodes[i]);
}

static bool has_commands(const struct sim_node *node)
{
	for (uint32_t i = 0; i < node->options.worker_count; i++) {
		const struct core *core = node->dataplane.node.cores[i];

		if (core->command_queues.first || !rte_ring_empty(core->commands))
			return true;
	}
	return false;
}

/* A simulated worker does one command in a turn. A real one makes thousands of turns in the time of a step. */
static void run_commands(struct sim_node *node)
{
	for (uint32_t i = 0; i < PARTITION_COMMANDS_MAX && has_commands(node); i++)
		unit_dataplane_turn(&node->dataplane);
}

/* All nodes share one small pool of packet buffers. So a node's PINGs leave in its own turn, before the next node makes any. */
static void run_node(struct wide_cluster *wide, struct sim_node *node)
{
	if (wide->now_ms % HEALTH_MS < wide->step_ms)
		sim_node_tell_health(node, 0);
	run_commands(node);
	sim_node_turn(node, now_us(wide));
	deliver_all(wide);
}

uint64_t wide_run(struct wide_cluster *wide, bool (*is_reached)(const struct wide_cluster *),
		  uint64_t ms_max)
{
	for (uint64_t ms = 0; ms < ms_max; ms += wide->step_ms) {
		if (is_reached && ms % LOOK_MS < wide->step_ms && is_reached(wide))
			return ms;
		wide->now_ms += wide->step_ms;
		for (uint32_t i = 0; i < wide->node_count; i++)
			run_node(wide, wide->nodes[i]);
	}
	return ms_max;
}

/* ---- questions ---- */

static bool has_copy(const struct sim_node *node, uint32_t partition)
{
	const struct replication *replication =
		node->dataplane.node.cores[partition % node->options.worker_count]->replication;
	const struct node *backups[BACKUP_COUNT_MAX];

	for (uint32_t slot = 0; replication && slot < COPY_SLOTS; slot++) {
		const struct copy_out *out = &replication->out[partition].slots[slot];

		if (out->is_needed && out->status.state == COPY_WHOLE)
			return cluster_find_backups(node->cluster, partition, backups) == 1;
	}
	return false;
}

bool wide_has_all_copies(const struct wide_cluster *wide)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < wide->node_count; i++) {
		const struct sim_node *node = wide->nodes[i];

		if (!sim_node_is_settled(node) || sim_node_is_rebalancing(node) ||
		    (wide->rebalances && partition_set_is_empty(node->held)))
			return false;
		for (uint32_t p = 0; p < wide->partition_count; p++)
			count += sim_node_serves(node, p) && has_copy(node, p);
	}
	return count == wide->partition_count;
}

uint32_t wide_count_streams(const struct wide_cluster *wide)
{
	uint32_t most = 0;

	for (uint32_t i = 0; i < wide->node_count; i++) {
		for (uint32_t worker = 0; worker < wide->nodes[i]->options.worker_count; worker++) {
			const struct replication *replication =
				wide->nodes[i]->dataplane.node.cores[worker]->replication;
			uint32_t count = 0;

			for (uint32_t stream_slot = 0;
			     replication && stream_slot < replication->stream_slot_count;
			     stream_slot++)
				count += replication->stream_slots[stream_slot].copies > 0;
			most = RTE_MAX(most, count);
		}
	}
	return most;
}
