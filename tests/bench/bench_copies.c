/* SPDX-License-Identifier: BSD-3-Clause */
/* Cycles of a SET without a backup, with one, with a sealed one, and with one in the last release if that is linked in. They are whole turns of
 * workers on memif ports. One thread is all of the workers, their clients and their switch. The cases take turns, so they meet the same pace of
 * the machine. Prints JSON, with medians over the third of the rounds that others disturbed least.
 *
 * Under callgrind it counts the instructions of owner and backup instead.
 *
 * This file is compiled against the last release too, with BENCH_OF_RELEASE.
 *
 * Usage: bench_copies EAL-ARGUMENTS -- KEYS OPERATIONS-IN-A-DATAGRAM ROUNDS
 */
#include <rte_cycles.h>
#include <rte_eal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <urcu-qsbr.h>
#include <valgrind/callgrind.h>

#include "dataplane/replication/replication_core.h"
#include "dataplane/worker/core_loop.h"
#include "storage/base/prng.h"
#include "tests/bench/bench_median.h"
#include "tests/unit/unit_node.h"
#include "tests/unit/unit_require.h"
#include "tests/unit/unit_session.h"

#define PARTITIONS 16u
#define SESSIONS 32u
#define OUTSTANDING_MAX 256u /* datagrams */
#define OUTSTANDING_SETS_MAX 1280u
#define ROUND_SETS 32768u
#define ROUNDS_MAX 1000u
#define CLIENT_IPV4 0x0a000063u
#define TOKEN UINT64_C(0x70ce)
/* A turn that takes longer was interrupted, and counts as the one before it. */
#define TURN_US_MAX 700u
/* Under callgrind the clocks are so much slower, or the work of timers would count too often. */
#define SLOWNESS (RUNNING_ON_VALGRIND ? 200u : 1u)
#define PATIENCE_S (10u * SLOWNESS)
/* No lease ends while the other cases are loaded or measured. */
#define LEASE_MS 3600000u

enum kind { ALONE, COPIED, SEALED, RELEASE, KIND_COUNT };
enum role { OWNER, BACKUP, ROLE_COUNT };

/* Of one SET. */
struct cost {
	double cycles[ROLE_COUNT];
	double copied_bytes;
};

/* The only symbol that is left of the release's copy of this file and of all that it calls. */
struct bench_copies_calls {
	/* Makes the nodes of a case, and stores the keys. */
	void (*start)(enum kind kind, uint64_t key_count, uint32_t ops_in_datagram);
	struct cost (*run_round)(enum kind kind);
	void (*stop)(enum kind kind);
};

extern const struct bench_copies_calls bench_copies_calls;

struct node {
	struct unit_node unit;
	struct node *other; /* its backup or its owner; NULL: it is alone */
	struct port *link;  /* the switch's end */
	struct unit_client clients[SESSIONS];
	uint64_t cycles;
	uint64_t turn_cycles;
	uint64_t copied_bytes; /* that it has sent to the other */
	uint32_t waiting;      /* frames in its port */
};

static struct node nodes[KIND_COUNT][ROLE_COUNT];
static uint64_t keys;
static uint32_t op_count;

/* ---- nodes ---- */

static struct port *open_port(uint32_t number, bool is_server)
{
	struct port_options options = { .kind = PORT_MEMIF,
					.memif_server = is_server,
					.ipv4 = UNIT_NODE_IPV4 + number };
	char name[8], error[256];
	const struct port_needs needs = { .name = name,
					  .queues = 1,
					  .mbuf_private_size = sizeof(struct core_mail),
					  .mbufs_held = 1024 };
	struct port *port = NULL;

	snprintf(name, sizeof(name), "%c%u", is_server ? 's' : 'c', number);
	snprintf(options.device, sizeof(options.device), "/tmp/bench-copies-%d-%u.sock",
		 (int)getpid(), number);
	require(port_open(&port, &options, &needs, error, sizeof(error)) == 0, error);
	return port;
}

static void set_routes(enum kind kind, enum role role)
{
	const uint32_t first = UNIT_NODE_IPV4 + kind * ROLE_COUNT;
	const struct wire_map_node both[] = {
		{ .ipv4 = first + OWNER, .base_port = UNIT_NODE_PORT, .worker_count = 1 },
		{ .ipv4 = first + BACKUP, .base_port = UNIT_NODE_PORT, .worker_count = 1 },
	};
	struct route_table *table = route_table_create(PARTITIONS, both, 2, (uint16_t)role);
	const uint32_t other = role == OWNER ? BACKUP : OWNER;

	require(table, "no memory");
	table->keeps_copies = true;
	for (uint32_t p = 0; p < PARTITIONS; p++) {
		table->owners[p] = OWNER;
		table->epochs[p] = 1;
	}
	table->peers[other].token_in = TOKEN + other;
	table->peers[other].token_out = TOKEN + role;
	table->peers[other].short_size_max = UNIT_NODE_DATAGRAM_MAX;
	table->peers[other].datagram_size_max = UNIT_NODE_DATAGRAM_MAX;
	if (kind == SEALED) {
		table->secrets = (struct peer_secrets){ 1, { "a key" }, { { (uint8_t)role } } };
		table->peers[other].instance = (struct peer_instance){ { (uint8_t)other } };
		table->peers[other].is_sealed = true;
	}
	unit_node_set_routes(&nodes[kind][role].unit, table);
}

static struct unit_client open_session(struct core *core, uint32_t number, uint16_t port)
{
	struct session_greeting greeting = { .ipv4 = CLIENT_IPV4,
					     .port = port,
					     .client_nonce = port };
	struct session_answer answer = { 0 };

	session_hello(core->sessions, &greeting, core->now_ms, &answer);
	greeting.challenge = answer.challenge;
	require(session_hello(core->sessions, &greeting, core->now_ms, &answer) == SESSION_GRANTED,
		"no session");
	return (struct unit_client){ .ipv4 = CLIENT_IPV4,
				     .port = port,
				     .session_id = answer.session_id,
				     .token = answer.token,
				     .node = number };
}

static void create_node(enum kind kind, enum role role)
{
	const struct copy_settings settings = { .lease_ms = LEASE_MS, .backlog_max = 4u << 20 };
	const uint32_t number = kind * ROLE_COUNT + role;
	struct node *node = &nodes[kind][role];
	struct rte_mbuf *mbuf;
	struct core *core;

	unit_node_create(&node->unit,
			 &(struct unit_node_options){ .partition_count = PARTITIONS,
						      .memory_limit_bytes = 128 * (keys + 500000),
						      .number = number });
	core = node->unit.cores[0];
	replay_table_destroy(core->replay);
	require(replay_table_create(&core->replay, NULL) == 0, "no memory");
	core_clock_init(&core->clock, CLOCK_MONOTONIC, core_clock_epoch(), rte_rdtsc(),
			rte_get_tsc_hz() * SLOWNESS);
	core->now_ms = core_clock_now_ms(&core->clock, rte_rdtsc());
	for (uint32_t i = 0; i < SESSIONS; i++)
		node->clients[i] = open_session(core, number, (uint16_t)(5000 + i));
	if (kind != ALONE) {
		node->other = &nodes[kind][role == OWNER ? BACKUP : OWNER];
		require(replication_core_prepare(core, &settings, true) == 0, "no memory");
		set_routes(kind, role);
	}
	core->shared->port = open_port(number, true);
	core->shared->pool = core->shared->port->pool;
	node->link = open_port(number, false);
	for (uint32_t ms = 0; !port_link_is_up(node->link) || !port_link_is_up(core->shared->port);
	     ms++) {
		require(ms < 1000 * PATIENCE_S, "no memif link");
		usleep(1000);
	}
	/* the first look gives the node buffers to send into */
	require(port_receive(node->link, 0, &mbuf, 1) == 0, "a frame from nowhere");
}

/* ---- the switch ---- */

static void send_to(struct node *node, struct rte_mbuf **mbufs, uint16_t count)
{
	require(port_transmit(node->link, 0, mbufs, count) == count, "a port is full");
	node->waiting += count;
}

/* A turn of the worker. Returns the replies that it has sent. */
static uint32_t turn(struct node *node)
{
	struct rte_mbuf *mbufs[PORT_BURST_MAX];
	uint64_t start = rte_rdtsc(), cycles;
	uint32_t replies = 0, count;

	CALLGRIND_TOGGLE_COLLECT;
	core_turn(node->unit.cores[0]);
	CALLGRIND_TOGGLE_COLLECT;
	cycles = rte_rdtsc() - start;
	if (cycles < rte_get_tsc_hz() / 1000000 * TURN_US_MAX)
		node->turn_cycles = cycles;
	node->cycles += node->turn_cycles;
	node->waiting -= RTE_MIN(node->waiting, PORT_BURST_MAX);
	while ((count = port_receive(node->link, 0, mbufs, PORT_BURST_MAX)) > 0) {
		for (uint32_t i = 0; i < count; i++) {
			const uint8_t *payload =
				rte_pktmbuf_mtod_offset(mbufs[i], uint8_t *, PACKET_AT_UDP_PAYLOAD);

			if (mbufs[i]->data_len > PACKET_AT_UDP_PAYLOAD + WIRE_HEADER_SIZE &&
			    payload[WIRE_AT_KIND] == WIRE_REPLY) {
				require(payload[WIRE_HEADER_SIZE + WIRE_AT_REPLY_STATUS] == WIRE_OK,
					"a SET has failed");
				rte_pktmbuf_free(mbufs[i]);
				replies++;
			} else {
				node->copied_bytes += mbufs[i]->data_len;
				send_to(node->other, &mbufs[i], 1);
			}
		}
	}
	return replies;
}

/* What the housekeeping thread does. */
static void keep_house(struct unit_node *unit)
{
	unit->period->completed = ++unit->period->started;
	shard_housekeeping(unit->cores[0]->shard);
	replication_core_housekeeping(unit->cores[0]);
}

static uint32_t turn_all(struct node *owner)
{
	uint32_t replies = turn(owner);

	keep_house(&owner->unit);
	while (owner->other && owner->other->waiting > 0) {
		turn(owner->other);
		keep_house(&owner->other->unit);
	}
	return replies;
}

static void order(struct node *owner, enum role role, uint32_t partition,
		  enum partition_command_kind kind)
{
	struct node *node = role == OWNER ? owner : owner->other;
	struct partition_command command = { .kind = kind,
					     .partition = partition,
					     .copy = 1 + partition,
					     .token = TOKEN + OWNER,
					     .ipv4 = UNIT_NODE_IPV4 + node->other->unit.number };

	unit_node_submit(&node->unit, &command);
	while (!partition_command_is_done(&command)) {
		turn(owner->other);
		turn_all(owner);
	}
	require(command.is_ok, "a backup cannot be made");
}

static void make_backup(struct node *owner, uint32_t partition)
{
	const struct replication *replication = owner->unit.cores[0]->replication;
	uint64_t end = rte_rdtsc() + PATIENCE_S * rte_get_tsc_hz();

	order(owner, BACKUP, partition, PARTITION_BEGIN_COPY);
	order(owner, OWNER, partition, PARTITION_COPY_TO);
	order(owner, OWNER, partition, PARTITION_COPY_SYNCED);
	while (replication->out[partition].slots[0].status.state != COPY_WHOLE) {
		require(rte_rdtsc() < end, "the backup does not answer");
		turn_all(owner);
	}
	order(owner, OWNER, partition, PARTITION_COPY_NEED);
}

/* ---- clients ---- */

/* Each SET has a new value. Like those of godwit-bench, frames have no UDP checksum. */
static void ask(struct node *node, uint32_t count, uint64_t *next_key)
{
	static struct prng random = { 1 };
	static uint64_t asked;
	uint64_t key[2] = { 0x6b }, value[4] = { 0 };
	const struct wire_request_op op = { .opcode = WIRE_SET,
					    .key_size = sizeof(key),
					    .key = (const uint8_t *)key,
					    .value_size = sizeof(value),
					    .value = (const uint8_t *)value };
	struct rte_mbuf *mbufs[PORT_BURST_MAX];

	require(rte_pktmbuf_alloc_bulk(node->link->pool, mbufs, count) == 0, "no mbufs");
	for (uint32_t i = 0; i < count; i++) {
		struct unit_client *client = &node->clients[asked++ % SESSIONS];
		uint8_t *frame = rte_pktmbuf_mtod(mbufs[i], uint8_t *);
		struct unit_datagram datagram;

		unit_request_begin(&datagram, client);
		for (uint32_t n = 0; n < op_count; n++) {
			value[0] = prng_next(&random);
			key[1] = (next_key ? (*next_key)++ : value[0]) % keys;
			unit_request_add(&datagram, &op);
		}
		rte_pktmbuf_append(mbufs[i], (uint16_t)unit_frame(frame, client, 0, &datagram));
		wire_put_u16(frame + PACKET_AT_UDP_CHECKSUM, 0);
	}
	send_to(node, mbufs, (uint16_t)count);
}

/* A closed loop, of random keys if 'next_key' is NULL. Returns the SETs, about 'count'. */
static uint64_t set(struct node *owner, uint64_t count, uint64_t *next_key)
{
	const uint64_t datagrams = count / op_count + 1;
	const uint32_t outstanding = RTE_MIN(OUTSTANDING_MAX, OUTSTANDING_SETS_MAX / op_count);
	uint64_t sent = 0, answered = 0, end = rte_rdtsc() + PATIENCE_S * rte_get_tsc_hz();

	while (answered < datagrams) {
		uint64_t more = RTE_MIN(datagrams - sent, outstanding - (sent - answered));

		more = RTE_MIN(more, PORT_BURST_MAX);
		if (more > 0)
			ask(owner, (uint32_t)more, next_key);
		sent += more;
		if (more < PORT_BURST_MAX || sent - answered == outstanding)
			answered += turn_all(owner);
		require(rte_rdtsc() < end, "SETs are not answered");
	}
	return datagrams * op_count;
}

static void load(struct node *owner)
{
	for (uint64_t next_key = 0; next_key < keys;) {
		set(owner, 256, &next_key);
		for (uint32_t i = 0; i < 4; i++) { /* the index grows */
			unit_node_settle_once(&owner->unit);
			if (owner->other)
				unit_node_settle_once(&owner->other->unit);
		}
	}
}

/* ---- cases ---- */

static uint32_t node_count(enum kind kind)
{
	return kind == ALONE ? 1 : ROLE_COUNT;
}

static void start(enum kind kind, uint64_t key_count, uint32_t ops_in_datagram)
{
	keys = key_count;
	op_count = ops_in_datagram;
	for (uint32_t role = 0; role < node_count(kind); role++)
		create_node(kind, role);
	for (uint32_t partition = 0; partition < PARTITIONS && kind != ALONE; partition++)
		make_backup(&nodes[kind][OWNER], partition);
	load(&nodes[kind][OWNER]);
}

static struct cost run_round(enum kind kind)
{
	struct node *owner = &nodes[kind][OWNER], *backup = &nodes[kind][BACKUP];
	double sets;

	owner->cycles = backup->cycles = owner->copied_bytes = 0;
	sets = (double)set(owner, ROUND_SETS, NULL);
	return (struct cost){ { (double)owner->cycles / sets, (double)backup->cycles / sets },
			      (double)owner->copied_bytes / sets };
}

static void stop(enum kind kind)
{
	for (uint32_t role = 0; role < node_count(kind); role++) {
		port_close(nodes[kind][role].link);
		port_close(nodes[kind][role].unit.shared->port);
	}
}

const struct bench_copies_calls bench_copies_calls = { start, run_round, stop };

/* ---- figures ---- */

#ifndef BENCH_OF_RELEASE

extern const struct bench_copies_calls bench_copies_calls_of_release __attribute__((weak));

static struct cost costs[ROUNDS_MAX][KIND_COUNT];
static uint32_t rounds;

/* Prints the median of 'value' over the first third of 'costs'. It is an expression of the costs of one 'round'. */
#define PRINT_MEDIAN(format, value)                                                                \
	do {                                                                                       \
		const uint32_t calm = (rounds + 2) / 3;                                            \
		double values[ROUNDS_MAX] = { 0 };                                                 \
                                                                                                   \
		for (uint32_t i = 0; i < calm; i++) {                                              \
			const struct cost *round = costs[i];                                       \
                                                                                                   \
			values[i] = (value);                                                       \
		}                                                                                  \
		printf(format, bench_median(values, calm));                                        \
	} while (0)

static double both(struct cost cost)
{
	return cost.cycles[OWNER] + cost.cycles[BACKUP];
}

static int compare_rounds(const void *a, const void *b)
{
	const struct cost *first = a, *second = b;
	double difference = 0;

	for (uint32_t kind = 0; kind < KIND_COUNT; kind++)
		difference += both(first[kind]) - both(second[kind]);
	return (difference > 0) - (difference < 0);
}

static void print_figures(bool has_release)
{
	qsort(costs, rounds, sizeof(costs[0]), compare_rounds);
	PRINT_MEDIAN("{\"alone\": %.0f", both(round[ALONE]));
	PRINT_MEDIAN(", \"owner\": %.0f", round[COPIED].cycles[OWNER]);
	PRINT_MEDIAN(", \"backup\": %.0f", round[COPIED].cycles[BACKUP]);
	PRINT_MEDIAN(", \"owner_ratio\": %.2f", round[COPIED].cycles[OWNER] / both(round[ALONE]));
	PRINT_MEDIAN(", \"both_ratio\": %.2f", both(round[COPIED]) / both(round[ALONE]));
	PRINT_MEDIAN(", \"copied_bytes\": %.0f", round[COPIED].copied_bytes);
	PRINT_MEDIAN(", \"sealed_ratio\": %.2f", both(round[SEALED]) / both(round[COPIED]));
	if (has_release) {
		PRINT_MEDIAN(", \"release_owner\": %.0f", round[RELEASE].cycles[OWNER]);
		PRINT_MEDIAN(", \"release_backup\": %.0f", round[RELEASE].cycles[BACKUP]);
		PRINT_MEDIAN(", \"ratio_to_release\": %.3f",
			     both(round[COPIED]) / both(round[RELEASE]));
	}
	printf("}\n");
}

static const struct bench_copies_calls *calls_of(enum kind kind)
{
	return kind == RELEASE ? &bench_copies_calls_of_release : &bench_copies_calls;
}

/* Callgrind writes a file that has the name and the number of SETs. */
static void count_instructions(enum kind kind, const char *name)
{
	char label[64];

	calls_of(kind)->start(kind, keys, op_count);
	calls_of(kind)->run_round(kind);
	CALLGRIND_START_INSTRUMENTATION;
	for (uint32_t i = 0; i < rounds; i++)
		calls_of(kind)->run_round(kind);
	snprintf(label, sizeof(label), "%s %u", name, rounds * ROUND_SETS);
	CALLGRIND_DUMP_STATS_AT(label);
	CALLGRIND_STOP_INSTRUMENTATION;
	calls_of(kind)->stop(kind);
}

int main(int argc, char **argv)
{
	const uint32_t kind_count = calls_of(RELEASE) ? KIND_COUNT : RELEASE;
	int used = rte_eal_init(argc, argv);

	require(used >= 0 && argc - used == 4,
		"usage: bench_copies EAL-ARGUMENTS -- KEYS OPERATIONS-IN-A-DATAGRAM ROUNDS");
	keys = strtoull(argv[used + 1], NULL, 10);
	op_count = (uint32_t)strtoul(argv[used + 2], NULL, 10);
	rounds = (uint32_t)strtoul(argv[used + 3], NULL, 10);
	require(keys > 0 && op_count > 0 && op_count <= 16 && rounds > 0 && rounds <= ROUNDS_MAX,
		"needs a key or more, 1 to 16 operations, and 1 to 1000 rounds");
	rcu_register_thread();
	if (RUNNING_ON_VALGRIND) {
		count_instructions(COPIED, "instructions");
		if (kind_count > RELEASE)
			count_instructions(RELEASE, "release_instructions");
		return 0;
	}
	for (uint32_t kind = 0; kind < kind_count; kind++)
		calls_of(kind)->start(kind, keys, op_count);
	for (uint32_t i = 0; i < rounds; i++) {
		for (uint32_t kind = 0; kind < kind_count; kind++)
			costs[i][kind] = calls_of(kind)->run_round(kind);
	}
	print_figures(kind_count > RELEASE);
	for (uint32_t kind = 0; kind < kind_count; kind++)
		calls_of(kind)->stop(kind);
	return 0;
}

#endif
