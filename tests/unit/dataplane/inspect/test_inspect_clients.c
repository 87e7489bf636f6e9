/* SPDX-License-Identifier: BSD-3-Clause */
/* The list of the data port's clients has each session once, and rates that add up. */
#include "dataplane/inspect/inspect_clients.h"

#include <pthread.h>

#include "dataplane/dataplane_state.h"
#include "dataplane/wire/wire_part.h"
#include "dataplane/worker/request_watch.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_cluster.h"
#include "tests/unit/unit_login.h"

/* A owns all partitions, and B forwards. */
enum { A, B, NODE_COUNT };

static constexpr uint32_t WORKERS = 2;
static constexpr uint32_t HOST = 0x0a010164;
static constexpr uint32_t OTHER_HOST = 0x0a010165;

static struct unit_cluster cluster;
static struct census_client rows[CENSUS_ROWS];
static uint8_t reply[2048];

static void begin(void)
{
	unit_cluster_create(&cluster, NODE_COUNT, WORKERS);
	unit_cluster_introduce(&cluster);
}

static struct dataplane *dataplane_of(const struct unit_node *node)
{
	static struct dataplane dataplane;

	dataplane.shared = node->shared;
	return &dataplane;
}

/* Fills 'rows', and returns the number of slices. */
static uint32_t list(const struct unit_node *node)
{
	struct client_walk walk = {};
	uint32_t slices = 1;

	memset(rows, 0, sizeof(rows));
	while (!dataplane_walk_clients(dataplane_of(node), nullptr, &walk,
				       (struct census_table){ rows, CENSUS_ROWS }))
		slices++;
	return slices;
}

/* Returns the only row of that host, or an empty one if it has none. */
static struct census_client row_at(struct node_address host)
{
	struct census_client found = {};

	for (uint32_t i = 0; i < CENSUS_ROWS; i++) {
		if (!rows[i].protocol || !node_address_same_host(&rows[i].address, &host))
			continue;
		CU_ASSERT_PTR_NULL(found.protocol);
		found = rows[i];
	}
	return found;
}

static struct census_client row_of(uint32_t node, uint32_t ipv4)
{
	list(&cluster.nodes[node]);
	return row_at(node_address_ipv4(ipv4, 0));
}

/* Opens a session in clear without any frame. */
static struct session_answer grant(struct core *core, struct session_greeting greeting)
{
	struct session_answer answer;

	CU_ASSERT_EQUAL(session_grant(core->sessions, &greeting, false, core->now_ms, &answer),
			SESSION_GRANTED);
	return answer;
}

/* Sends one datagram with 'count' copies of 'op' to the client's node, as a burst of its own. */
static void send_copies(struct unit_client *client, struct wire_request_op op, uint32_t count)
{
	struct unit_datagram datagram;

	unit_request_begin(&datagram, client);
	for (uint32_t i = 0; i < count; i++)
		unit_request_add(&datagram, &op);
	for (uint32_t i = 0; i < NODE_COUNT * WORKERS; i++)
		request_watch_burst(cluster.nodes[i / WORKERS].cores[i % WORKERS], 1, 1);
	CU_ASSERT(unit_cluster_exchange(&cluster, client, 0, &datagram, reply) > 0);
}

static void send_gets(struct unit_client *client, uint32_t count)
{
	send_copies(client, unit_operation(WIRE_GET, "key", nullptr), count);
}

static void end_period(uint64_t ms)
{
	for (uint32_t node = 0; node < NODE_COUNT; node++)
		dataplane_end_client_period(dataplane_of(&cluster.nodes[node]), ms);
}

/* The second client sends all its datagrams in two moments, and so has only two samples. */
static void rates_count_operations_also_of_short_floods(void)
{
	struct unit_client steady = { .ipv4 = HOST, .port = 1 };
	struct unit_client hasty = { .ipv4 = OTHER_HOST, .port = 1 };

	begin();
	cluster.nodes[A].shared->skips_samples = true;
	unit_cluster_hello(&cluster, &steady);
	unit_cluster_hello(&cluster, &hasty);
	for (uint32_t i = 0; i < 20; i++) {
		unit_cluster_advance(&cluster, REQUEST_SAMPLE_MS);
		send_gets(&steady, i == 0 ? SHARD_BATCH_MAX + 1 : 3);
		unit_cluster_advance(&cluster, REQUEST_SAMPLE_MS);
		for (uint32_t sent = 0; i % 10 == 0 && sent < 200; sent++)
			send_gets(&hasty, 1);
	}
	end_period(500);
	CU_ASSERT_EQUAL(row_of(A, HOST).requests, 2 * (SHARD_BATCH_MAX + 1 + 19 * 3));
	CU_ASSERT_EQUAL(row_of(A, OTHER_HOST).requests, 2 * 400);
	end_period(500);
	CU_ASSERT(row_of(A, HOST).requests == 0 && row_of(A, HOST).connection_count == 1);
	unit_cluster_destroy(&cluster);
}

static void forwarded_requests_count_only_where_the_client_sends_them(void)
{
	struct unit_client client = { .ipv4 = HOST, .port = 1, .node = B };

	begin();
	unit_cluster_hello(&cluster, &client);
	for (uint32_t i = 0; i < 10; i++) {
		unit_cluster_advance(&cluster, REQUEST_SAMPLE_MS);
		send_gets(&client, 2);
	}
	end_period(1000);
	CU_ASSERT_EQUAL(unit_node_counter(&cluster.nodes[A], "forwards_received"), 10);
	CU_ASSERT(row_of(B, HOST).requests == 20 && row_of(B, HOST).connection_count == 1);
	list(&cluster.nodes[A]);
	for (uint32_t i = 0; i < CENSUS_ROWS; i++)
		CU_ASSERT_PTR_NULL(rows[i].protocol);
	unit_cluster_destroy(&cluster);
}

/* Sends the parts of a value and a write, and then reads as many parts. */
static void write_and_read_in_parts(struct unit_client *client, uint32_t upload)
{
	constexpr uint32_t size = WIRE_PART_SIZE_MIN;
	constexpr uint32_t total = 8 * size;
	uint8_t value[WIRE_PUT_PART_SIZE + size] = {};
	struct wire_request_op op = unit_operation(WIRE_PUT_PART, "key", nullptr);

	op.value = value;
	op.value_size = sizeof(value);
	for (uint32_t offset = 0; offset < total; offset += size) {
		wire_put_part_write(value, &(struct wire_put_part){ upload, total, offset, size });
		send_copies(client, op, 1);
	}
	send_copies(client, unit_operation(WIRE_SET, "key", "value"), 1);
	op.opcode = WIRE_GET_PART;
	op.value_size = WIRE_GET_PART_SIZE;
	for (uint32_t offset = 0; offset < total; offset += size) {
		wire_get_part_write(value, &(struct wire_get_part){ offset, size });
		send_copies(client, op, 1);
	}
}

static void the_parts_of_a_value_count_as_one_operation(void)
{
	for (uint32_t node = A; node <= B; node++) {
		struct unit_client client = { .ipv4 = HOST, .port = 1, .node = node };

		begin();
		unit_cluster_hello(&cluster, &client);
		for (uint32_t i = 1; i <= 3; i++) {
			unit_cluster_advance(&cluster, 100);
			write_and_read_in_parts(&client, i);
		}
		end_period(1000);
		CU_ASSERT_EQUAL(row_of(node, HOST).requests, 2 * 3);
		unit_cluster_destroy(&cluster);
	}
}

/* Opens an encrypted session at A, with the secret that is the text 'secret'. */
static void log_in(uint32_t ipv4, const char *secret)
{
	const struct godwit_ticket ticket = unit_ticket(cluster.nodes[A].cores[0], secret, 60);
	const struct unit_client client = { .ipv4 = ipv4, .port = 1 };
	struct wire_hello_reply answer = {};
	struct client_key key = {};
	struct unit_datagram hello;

	hello.size = unit_sealed_hello(hello.payload, &key, &ticket, 1, 0);
	unit_cluster_exchange(&cluster, &client, 1, &hello, reply);
	wire_hello_reply_read(reply + WIRE_HEADER_SIZE, WIRE_HELLO_BODY_SIZE, &answer);
	hello.size = unit_sealed_hello(hello.payload, &key, &ticket, 1, answer.challenge);
	CU_ASSERT(unit_cluster_exchange(&cluster, &client, 1, &hello, reply) > 0);
	client_key_fini(&key, unit_security());
}

static void an_idle_session_follows_the_users(void)
{
	struct user users[] = { unit_user("first", USER_WRITE, nullptr),
				unit_user("second", USER_WRITE, nullptr) };
	struct unit_node *node = &cluster.nodes[A];

	begin();
	strcpy(users[0].name, "shop");
	strcpy(users[1].name, "shop");
	unit_set_users(node->shared, node->period, users, 1, 1, 0);
	log_in(HOST, "first");
	grant(node->cores[0], (struct session_greeting){ .ipv4 = OTHER_HOST });
	CU_ASSERT_EQUAL(row_of(A, HOST).secret, CENSUS_SECRET_NEWEST);
	CU_ASSERT_STRING_EQUAL(row_of(A, OTHER_HOST).user, "(guest)");

	users[0].has_old_secret = true;
	unit_set_users(node->shared, node->period, users, 2, 1, 0);
	CU_ASSERT_EQUAL(dataplane_users(dataplane_of(node))->count, 2);
	CU_ASSERT_STRING_EQUAL(row_of(A, HOST).user, "shop");
	unit_cluster_advance(&cluster, CLIENT_SILENT_MS - 1);
	CU_ASSERT(row_of(A, HOST).secret == CENSUS_SECRET_OLD && !row_of(A, HOST).is_silent);
	unit_cluster_advance(&cluster, 1);
	CU_ASSERT(row_of(A, HOST).secret == CENSUS_SECRET_OLD && row_of(A, HOST).is_silent);

	unit_set_users(node->shared, node->period, users + 1, 1, 1, 0);
	CU_ASSERT_STRING_EQUAL(row_of(A, HOST).user, "(removed)");
	CU_ASSERT_EQUAL(row_of(A, HOST).secret, CENSUS_SECRET_REMOVED);
	CU_ASSERT_EQUAL(row_of(A, OTHER_HOST).secret, CENSUS_SECRET_NONE);
	unit_cluster_destroy(&cluster);
}

static void a_client_is_as_idle_as_its_last_used_session(void)
{
	struct session_answer used;
	struct core *core;

	begin();
	core = cluster.nodes[A].cores[0];
	grant(cluster.nodes[A].cores[1], (struct session_greeting){ .ipv4 = HOST, .port = 1 });
	used = grant(core, (struct session_greeting){ .ipv4 = HOST, .port = 2 });
	unit_cluster_advance(&cluster, CLIENT_SILENT_MS);
	CU_ASSERT(session_check_foreign(core->sessions, used.session_id, used.token, HOST, 2,
					core->now_ms));
	unit_cluster_advance(&cluster, 7000);
	CU_ASSERT(row_of(A, HOST).idle_ms == 7000 && !row_of(A, HOST).is_silent);
	session_end(core->sessions, used.session_id);
	CU_ASSERT(row_of(A, HOST).connection_count == 1 && row_of(A, HOST).is_silent);
	unit_cluster_destroy(&cluster);
}

static void full_tables_are_read_in_slices_and_shorten_the_history(void)
{
	constexpr uint32_t count = SESSION_COUNT_DEFAULT;
	struct unit_node node;

	unit_node_create(&node,
			 &(struct unit_node_options){ .worker_count = 8, .session_count = count });
	node.shared->started_ms = node.cores[0]->now_ms;
	unit_node_advance(&node, 10'000);
	for (uint32_t i = 0; i < 8 * count; i++)
		grant(node.cores[i / count],
		      (struct session_greeting){ .ipv4 = HOST + i % 2, .port = i % count });
	CU_ASSERT(list(&node) >= 8 * count / CLIENT_WALK_SLICE);
	CU_ASSERT_EQUAL(row_at(node_address_ipv4(HOST, 0)).connection_count, 4 * count);
	CU_ASSERT_EQUAL(row_at(node_address_ipv4(OTHER_HOST, 0)).connection_count, 4 * count);

	unit_node_advance(&node, SESSION_IDLE_MIN_MS);
	CU_ASSERT_EQUAL(dataplane_client_history_ms(dataplane_of(&node)),
			10'000 + SESSION_IDLE_MIN_MS);
	grant(node.cores[5], (struct session_greeting){ .ipv4 = HOST + 2 });
	CU_ASSERT_EQUAL(dataplane_client_history_ms(dataplane_of(&node)), SESSION_IDLE_MIN_MS);
	unit_node_destroy(&node);
}

/* Each host of the churn has this address, with its number in the first and the last byte. */
static struct node_address ipv6_host(uint8_t number)
{
	return node_address_of_ip((const uint8_t[16]){ [0] = number, [15] = number }, number);
}

static void *churn(void *context)
{
	struct session_table *table = context;

	for (uint32_t i = 0; i < 200'000; i++) {
		const struct node_address host = ipv6_host(2 + i % 2);
		const struct session_greeting greeting = { .port = host.port, .ipv6 = host.ip };
		struct session_answer answer;

		session_grant(table, &greeting, false, 1, &answer);
		session_end(table, answer.session_id);
	}
	return nullptr;
}

static void a_list_beside_a_worker_has_only_whole_ipv6_addresses(void)
{
	const struct node_address lasting = ipv6_host(1);
	uint32_t wrong_count = 0;
	struct unit_node node;
	pthread_t worker;

	unit_node_create(&node, &(struct unit_node_options){});
	CU_ASSERT_FATAL(session_table_use_ipv6(node.cores[0]->sessions) == 0);
	grant(node.cores[0], (struct session_greeting){ .port = 1, .ipv6 = lasting.ip });
	CU_ASSERT_FATAL(pthread_create(&worker, nullptr, churn, node.cores[0]->sessions) == 0);
	do {
		list(&node);
		wrong_count += row_at(lasting).connection_count != 1;
		for (uint32_t i = 0; i < CENSUS_ROWS; i++) {
			const struct node_address *at = &rows[i].address;

			wrong_count += at->ip[0] != at->port || at->ip[15] != at->port;
		}
	} while (pthread_tryjoin_np(worker, nullptr) != 0);
	CU_ASSERT_EQUAL(wrong_count, 0);
	unit_node_destroy(&node);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(rates_count_operations_also_of_short_floods),
		UNIT_TEST(forwarded_requests_count_only_where_the_client_sends_them),
		UNIT_TEST(the_parts_of_a_value_count_as_one_operation),
		UNIT_TEST(an_idle_session_follows_the_users),
		UNIT_TEST(a_client_is_as_idle_as_its_last_used_session),
		UNIT_TEST(full_tables_are_read_in_slices_and_shorten_the_history),
		UNIT_TEST(a_list_beside_a_worker_has_only_whole_ipv6_addresses),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("inspect_clients", tests);
}
