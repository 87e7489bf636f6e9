/* SPDX-License-Identifier: BSD-3-Clause */
/* Cycles of a SET without a backup, and with one: whole turns of three workers on memif ports. One thread is all of them, their clients and their switch.
 * Both cases take turns, so they meet the same pace of the machine. Prints JSON, with medians of the rounds.
 *
 * Usage: bench_copies EAL-ARGUMENTS -- KEYS OPERATIONS-IN-A-DATAGRAM ROUNDS
 */
#include <rte_cycles.h>
#include <rte_eal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <urcu-qsbr.h>

#include "dataplane/replication/copy_core.h"
#include "dataplane/worker/core_loop.h"
#include "storage/prng.h"
#include "tests/bench/bench_median.h"
#include "tests/unit/unit_node.h"
#include "tests/unit/unit_require.h"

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
#define PATIENCE_S 10u

enum role { OWNER, BACKUP, ALONE, ROLE_COUNT };

struct node {
	struct unit_node unit;
	struct port *link; /* the switch's end */
	struct unit_client clients[SESSIONS];
	uint64_t cycles;
	uint64_t turn_cycles;
	uint32_t waiting; /* frames in its port */
	double rounds[ROUNDS_MAX];
};

static struct node nodes[ROLE_COUNT];
static uint64_t keys;
static uint32_t op_count;
static uint64_t copied_bytes;

/* ---- nodes ---- */

static struct port *open_port(enum role role, bool is_server)
{
	struct port_options options = { .kind = PORT_MEMIF,
					.memif_server = is_server,
					.ipv4 = UNIT_NODE_IPV4 + role };
	char name[8], error[256];
	const struct port_needs needs = { .name = name,
					  .queues = 1,
					  .mbuf_private_size = sizeof(struct core_mail),
					  .mbufs_held = 1024 };
	struct port *port = NULL;

	snprintf(name, sizeof(name), "%c%d", is_server ? 's' : 'c', (int)role);
	snprintf(options.device, sizeof(options.device), "/tmp/bench-copies-%d-%d.sock",
		 (int)getpid(), (int)role);
	require(port_open(&port, &options, &needs, error, sizeof(error)) == 0, error);
	return port;
}

static void set_routes(enum role role)
{
	const struct wire_map_node both[] = { { UNIT_NODE_IPV4 + OWNER, UNIT_NODE_PORT, 1 },
					      { UNIT_NODE_IPV4 + BACKUP, UNIT_NODE_PORT, 1 } };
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
	table->peers[other].datagram_size_max = UNIT_NODE_DATAGRAM_MAX;
	unit_node_set_routes(&nodes[role].unit, table);
}

static struct unit_client open_session(struct core *core, enum role role, uint16_t port)
{
	struct session_greeting greeting = { CLIENT_IPV4, port, port, 0, 0 };
	struct session_answer answer = { 0 };

	session_hello(core->sessions, &greeting, core->now_ms, &answer);
	greeting.challenge = answer.challenge;
	require(session_hello(core->sessions, &greeting, core->now_ms, &answer) == SESSION_GRANTED,
		"no session");
	return (struct unit_client){ CLIENT_IPV4, port, answer.session_id, answer.token, 0, role };
}

static void create_node(enum role role)
{
	const struct copy_settings settings = { .lease_ms = 1500, .backlog_max = 4u << 20 };
	struct node *node = &nodes[role];
	struct rte_mbuf *mbuf;
	struct core *core;

	unit_node_create(&node->unit,
			 &(struct unit_node_options){ .partition_count = PARTITIONS,
						      .memory_limit_bytes = 128 * (keys + 500000),
						      .number = role });
	core = node->unit.cores[0];
	replay_table_destroy(core->replay);
	require(replay_table_create(&core->replay, NULL) == 0, "no memory");
	core_clock_init(&core->clock, core_clock_epoch(), rte_rdtsc(), rte_get_tsc_hz());
	core->now_ms = core_clock_now_ms(&core->clock, rte_rdtsc());
	for (uint32_t i = 0; i < SESSIONS; i++)
		node->clients[i] = open_session(core, role, (uint16_t)(5000 + i));
	if (role != ALONE) {
		require(copy_core_prepare(core, &settings, true) == 0, "no memory");
		set_routes(role);
	}
	core->shared->port = open_port(role, true);
	core->shared->pool = core->shared->port->pool;
	node->link = open_port(role, false);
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
static uint32_t turn(enum role role)
{
	struct node *node = &nodes[role];
	struct rte_mbuf *mbufs[PORT_BURST_MAX];
	uint64_t start = rte_rdtsc(), cycles;
	uint32_t replies = 0, count;

	core_turn(node->unit.cores[0]);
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
				copied_bytes += role == OWNER ? mbufs[i]->data_len : 0;
				send_to(&nodes[role == OWNER ? BACKUP : OWNER], &mbufs[i], 1);
			}
		}
	}
	return replies;
}

/* What the housekeeping thread does. */
static void keep_house(enum role role)
{
	struct unit_node *unit = &nodes[role].unit;

	unit->period->completed = ++unit->period->started;
	shard_housekeeping(unit->cores[0]->shard);
	copy_core_housekeeping(unit->cores[0]);
}

static uint32_t turn_all(enum role role)
{
	uint32_t replies = turn(role);

	keep_house(role);
	while (role == OWNER && nodes[BACKUP].waiting > 0) {
		turn(BACKUP);
		keep_house(BACKUP);
	}
	return replies;
}

static void order(enum role role, uint32_t partition, enum partition_command_kind kind)
{
	struct partition_command command = { .kind = kind,
					     .partition = partition,
					     .copy = 1 + partition,
					     .token = TOKEN + OWNER,
					     .ipv4 = UNIT_NODE_IPV4 +
						     (role == OWNER ? BACKUP : OWNER) };

	unit_node_submit(&nodes[role].unit, &command);
	while (!partition_command_is_done(&command)) {
		turn(BACKUP);
		turn_all(OWNER);
	}
	require(command.is_ok, "a backup cannot be made");
}

static void make_backup(uint32_t partition)
{
	const struct replication *replication = nodes[OWNER].unit.cores[0]->replication;
	uint64_t end = rte_rdtsc() + PATIENCE_S * rte_get_tsc_hz();

	order(BACKUP, partition, PARTITION_BEGIN_COPY);
	order(OWNER, partition, PARTITION_COPY_TO);
	order(OWNER, partition, PARTITION_COPY_SYNCED);
	while (replication->out[partition].slots[0].status.state != COPY_WHOLE) {
		require(rte_rdtsc() < end, "the backup does not answer");
		turn_all(OWNER);
	}
	order(OWNER, partition, PARTITION_COPY_NEED);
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
static uint64_t set(enum role role, uint64_t count, uint64_t *next_key)
{
	const uint64_t datagrams = count / op_count + 1;
	const uint32_t outstanding = RTE_MIN(OUTSTANDING_MAX, OUTSTANDING_SETS_MAX / op_count);
	uint64_t sent = 0, answered = 0, end = rte_rdtsc() + PATIENCE_S * rte_get_tsc_hz();

	while (answered < datagrams) {
		uint64_t more = RTE_MIN(datagrams - sent, outstanding - (sent - answered));

		more = RTE_MIN(more, PORT_BURST_MAX);
		if (more > 0)
			ask(&nodes[role], (uint32_t)more, next_key);
		sent += more;
		if (more < PORT_BURST_MAX || sent - answered == outstanding)
			answered += turn_all(role);
		require(rte_rdtsc() < end, "SETs are not answered");
	}
	return datagrams * op_count;
}

static void load(enum role role)
{
	for (uint64_t next_key = 0; next_key < keys;) {
		set(role, 256, &next_key);
		for (uint32_t i = 0; i < 4; i++) { /* the index grows */
			unit_node_settle_once(&nodes[role].unit);
			unit_node_settle_once(&nodes[BACKUP].unit);
		}
	}
}

/* ---- figures ---- */

static void measure(uint32_t rounds)
{
	static double owner[ROUNDS_MAX], both[ROUNDS_MAX];
	uint64_t sets = 0;

	copied_bytes = 0;
	for (uint32_t i = 0; i < rounds; i++) {
		for (uint32_t role = 0; role < ROLE_COUNT; role++)
			nodes[role].cycles = 0;
		set(ALONE, ROUND_SETS, NULL);
		sets = set(OWNER, ROUND_SETS, NULL);
		for (uint32_t role = 0; role < ROLE_COUNT; role++)
			nodes[role].rounds[i] = (double)nodes[role].cycles / (double)sets;
		owner[i] = nodes[OWNER].rounds[i] / nodes[ALONE].rounds[i];
		both[i] = owner[i] + nodes[BACKUP].rounds[i] / nodes[ALONE].rounds[i];
	}
	printf("{\"alone\": %.0f, \"owner\": %.0f, \"backup\": %.0f, \"owner_ratio\": %.2f, "
	       "\"both_ratio\": %.2f, \"copied_bytes\": %.0f}\n",
	       bench_median(nodes[ALONE].rounds, rounds), bench_median(nodes[OWNER].rounds, rounds),
	       bench_median(nodes[BACKUP].rounds, rounds), bench_median(owner, rounds),
	       bench_median(both, rounds), (double)copied_bytes / (double)(sets * rounds));
}

int main(int argc, char **argv)
{
	int used = rte_eal_init(argc, argv);
	uint32_t rounds;

	require(used >= 0 && argc - used == 4,
		"usage: bench_copies EAL-ARGUMENTS -- KEYS OPERATIONS-IN-A-DATAGRAM ROUNDS");
	keys = strtoull(argv[used + 1], NULL, 10);
	op_count = (uint32_t)strtoul(argv[used + 2], NULL, 10);
	rounds = (uint32_t)strtoul(argv[used + 3], NULL, 10);
	require(keys > 0 && op_count > 0 && op_count <= 16 && rounds > 0 && rounds <= ROUNDS_MAX,
		"needs a key or more, 1 to 16 operations, and 1 to 1000 rounds");
	rcu_register_thread();
	for (uint32_t role = 0; role < ROLE_COUNT; role++)
		create_node(role);
	for (uint32_t partition = 0; partition < PARTITIONS; partition++)
		make_backup(partition);
	load(ALONE);
	load(OWNER);
	measure(rounds);
	for (uint32_t role = 0; role < ROLE_COUNT; role++) {
		port_close(nodes[role].link);
		port_close(nodes[role].unit.shared->port);
	}
	return 0;
}
