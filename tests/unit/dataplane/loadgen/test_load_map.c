/* SPDX-License-Identifier: BSD-3-Clause */
/* From the map's pages to the places that requests go to. */
#include "dataplane/loadgen/load_map.h"

#include "dataplane/loadgen/load_steps.h"
#include "tests/unit/unit.h"

#define PARTITIONS 8u
#define SERVER_IPV4 0x0a4d000bu
#define OTHER_IPV4 0x0a4d000cu

static const struct wire_hello_reply server = {
	.worker_count = 2, .partition_count = PARTITIONS, .base_port = 7700, .ipv4 = SERVER_IPV4
};

static const struct wire_map_node nodes[] = { { SERVER_IPV4, 7700, 2, { 0 } },
					      { OTHER_IPV4, 7800, 3, { 0 } } };

/* Brings the page of 'owners' that begins at 'first', from the last partition's place, and returns what load_map_take() answers. */
static bool bring(struct load_map *map, const uint16_t *owners, uint32_t version, uint16_t first,
		  size_t room)
{
	const struct wire_map whole = { owners, nodes, PARTITIONS, 2 };
	const struct wire_header header = { .kind = WIRE_MAP_REPLY, .map_version = version };
	uint8_t body[256];
	size_t size = wire_map_reply_write(body, room, &whole, first);

	map->is_asked = true;
	return load_map_take(map, &header, body, size, map->owners[PARTITIONS - 1]);
}

static void test_the_server_is_asked_before_there_is_a_map(void)
{
	static struct load_map map;

	load_map_init(&map, &server, 9000);
	CU_ASSERT_EQUAL(map.places[map.owners[4]].port, 9000);
	CU_ASSERT_EQUAL(map.places[map.owners[5]].port, 9001);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&map.places[map.owners[5]]), 0);
	CU_ASSERT_TRUE(load_map_is_old(&map, 1));
	CU_ASSERT_FALSE(load_map_is_old(&map, 0));
}

/* The server keeps the address it was reached by, which may be another one than in the map. */
static void test_owners_are_asked_at_their_workers_ports(void)
{
	static const uint16_t owners[PARTITIONS] = { 0, 0, 0, 0, 1, 1, 1, 1 };
	static struct load_map map;

	load_map_init(&map, &server, 9000);
	CU_ASSERT_FALSE(bring(&map, owners, 5, 0, 256));
	CU_ASSERT_EQUAL(map.version, 5);
	CU_ASSERT_FALSE(map.is_asked);
	CU_ASSERT_EQUAL(map.places[map.owners[3]].port, 9001);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&map.places[map.owners[3]]), 0);
	for (uint16_t p = 4; p < PARTITIONS; p++) {
		CU_ASSERT_EQUAL(node_address_to_ipv4(&map.places[map.owners[p]]), OTHER_IPV4);
		CU_ASSERT_EQUAL(map.places[map.owners[p]].port, 7800 + p % 3);
	}
	CU_ASSERT_EQUAL(map.place_count, 2 + 3);
}

static void test_places_keep_their_numbers_when_partitions_move(void)
{
	static const uint16_t before[PARTITIONS] = { 0, 0, 0, 0, 0, 0, 0, 1 };
	static const uint16_t after[PARTITIONS] = { 1, 1, 0, 0, 0, 0, 0, 1 };
	static struct load_map map;
	uint16_t place;

	load_map_init(&map, &server, 9000);
	bring(&map, before, 5, 0, 256);
	place = map.owners[7];
	bring(&map, after, 6, 0, 256);
	CU_ASSERT_EQUAL(map.owners[7], place);
	CU_ASSERT_EQUAL(map.places[map.owners[0]].port, 7800);
}

static void test_a_partition_without_owner_is_asked_where_the_map_came_from(void)
{
	static const uint16_t before[PARTITIONS] = { 0, 0, 0, 0, 0, 0, 0, 1 };
	static const uint16_t after[PARTITIONS] = { WIRE_MAP_NO_OWNER, 0, 0, 0, 0, 0, 0, 1 };
	static struct load_map map;

	load_map_init(&map, &server, 9000);
	bring(&map, before, 5, 0, 256);
	bring(&map, after, 6, 0, 256);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&map.places[map.owners[0]]), OTHER_IPV4);
	CU_ASSERT_TRUE(map.is_asked);
}

static uint32_t acquire_one(struct transport *transport, struct transport_datagram *datagrams,
			    uint32_t count)
{
	static uint8_t payload[256];

	(void)transport, (void)count;
	datagrams->payload = payload;
	return 1;
}

static void send_nowhere(struct transport *transport, struct transport_datagram *datagrams,
			 uint32_t count)
{
	(void)transport, (void)datagrams, (void)count;
}

/* Answers the question of 'flow' with a map in which partition 0 has no owner. */
static void answer_without_owner(struct load_worker *worker, struct flow *flow)
{
	static const uint16_t owners[PARTITIONS] = { WIRE_MAP_NO_OWNER };
	const struct wire_header header = { .kind = WIRE_MAP_REPLY,
					    .map_version = 5,
					    .sequence = worker->map.sequence,
					    .token = flow->token };
	const struct wire_map whole = { owners, nodes, PARTITIONS, 2 };
	uint8_t payload[WIRE_HEADER_SIZE + 256];
	size_t size = wire_map_reply_write(payload + WIRE_HEADER_SIZE, 256, &whole, 0);
	const struct transport_datagram datagram = { .payload = payload,
						     .size = (uint16_t)(WIRE_HEADER_SIZE + size) };

	load_connect_take_map(worker, flow, &header, &datagram, 3);
}

static void test_a_question_counts_only_when_it_is_sent(void)
{
	static const struct transport_ops ops = { .acquire = acquire_one, .send = send_nowhere };
	static struct transport transport = { .ops = &ops };
	static struct load_settings settings;
	static struct load_worker worker = { .settings = &settings, .transport = &transport };
	struct flow *flow = flow_create(0, 3, 1, 1);

	CU_ASSERT_PTR_NOT_NULL_FATAL(flow);
	load_map_init(&worker.map, &server, 9000);
	load_connect_ask_map(&worker, flow, 1);
	CU_ASSERT_TRUE(load_map_is_old(&worker.map, 1));
	flow->state = FLOW_OPEN;
	load_connect_ask_map(&worker, flow, 2);
	CU_ASSERT_FALSE(load_map_is_old(&worker.map, 1));
	answer_without_owner(&worker, flow);
	CU_ASSERT_EQUAL(worker.map.owners[0], 3); /* the place that was asked */
	flow_destroy(flow);
}

static void test_a_map_of_several_pages_counts_when_it_is_whole(void)
{
	static const uint16_t owners[PARTITIONS] = { 1, 1, 1, 1, 1, 1, 1, 1 };
	static struct load_map map;

	load_map_init(&map, &server, 9000);
	CU_ASSERT_TRUE(bring(&map, owners, 5, 0, 24)); /* the node and some owners */
	CU_ASSERT_TRUE(map.next > 0 && map.next < PARTITIONS);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&map.places[map.owners[0]]), 0);
	CU_ASSERT_FALSE(bring(&map, owners, 5, map.next, 256));
	CU_ASSERT_EQUAL(node_address_to_ipv4(&map.places[map.owners[0]]), OTHER_IPV4);
}

/* It is asked for again from the beginning. */
static void test_a_map_that_changes_between_two_pages_is_not_used(void)
{
	static const uint16_t owners[PARTITIONS] = { 1, 1, 1, 1, 1, 1, 1, 1 };
	static struct load_map map;

	load_map_init(&map, &server, 9000);
	bring(&map, owners, 5, 0, 24);
	CU_ASSERT_FALSE(bring(&map, owners, 6, map.next, 256));
	CU_ASSERT_TRUE(map.is_asked);
	CU_ASSERT_EQUAL(map.next, 0);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&map.places[map.owners[0]]), 0);
}

static void test_the_older_map_of_a_minority_is_ignored(void)
{
	static const uint16_t newer[PARTITIONS] = { 1, 1, 1, 1, 1, 1, 1, 1 };
	static const uint16_t older[PARTITIONS] = { 0 };
	static struct load_map map;

	load_map_init(&map, &server, 9000);
	bring(&map, newer, 6, 0, 256);
	load_map_doubt(&map);
	CU_ASSERT_TRUE(map.is_asked);
	CU_ASSERT_FALSE(bring(&map, older, 5, 0, 256));
	CU_ASSERT_FALSE(map.is_asked);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&map.places[map.owners[0]]), OTHER_IPV4);
}

static void test_partitions_without_an_owner_are_the_servers(void)
{
	static const uint16_t owners[PARTITIONS] = { 1, 1, 1, WIRE_MAP_NO_OWNER, 1, 1, 1, 1 };
	static struct load_map map;

	load_map_init(&map, &server, 9000);
	bring(&map, owners, 5, 0, 256);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&map.places[map.owners[3]]), 0);
	CU_ASSERT_TRUE(map.is_asked);
	bring(&map, (const uint16_t[PARTITIONS]){ 1, 1, 1, 1, 1, 1, 1, 1 }, 5, 0, 256);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&map.places[map.owners[3]]), OTHER_IPV4);
	CU_ASSERT_FALSE(map.is_asked);
}

static void test_a_redirect_changes_one_partition(void)
{
	static struct load_map map;

	load_map_init(&map, &server, 9000);
	load_map_redirect(&map, 3, node_address_ipv4(OTHER_IPV4, 7800));
	CU_ASSERT_EQUAL(node_address_to_ipv4(&map.places[map.owners[3]]), OTHER_IPV4);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&map.places[map.owners[5]]), 0);
	load_map_redirect(&map, 3, NODE_ADDRESS_NONE);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&map.places[map.owners[3]]), OTHER_IPV4);
	load_map_redirect(&map, 3, node_address_ipv4(SERVER_IPV4, 7701));
	CU_ASSERT_EQUAL(map.places[map.owners[3]].port, 9001);
	CU_ASSERT_EQUAL(map.place_count, 3);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(test_the_server_is_asked_before_there_is_a_map),
		UNIT_TEST(test_owners_are_asked_at_their_workers_ports),
		UNIT_TEST(test_places_keep_their_numbers_when_partitions_move),
		UNIT_TEST(test_a_partition_without_owner_is_asked_where_the_map_came_from),
		UNIT_TEST(test_a_question_counts_only_when_it_is_sent),
		UNIT_TEST(test_a_map_of_several_pages_counts_when_it_is_whole),
		UNIT_TEST(test_a_map_that_changes_between_two_pages_is_not_used),
		UNIT_TEST(test_the_older_map_of_a_minority_is_ignored),
		UNIT_TEST(test_partitions_without_an_owner_are_the_servers),
		UNIT_TEST(test_a_redirect_changes_one_partition),
		{ NULL, NULL },
	};

	return unit_run("load_map", tests);
}
