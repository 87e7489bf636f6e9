/* SPDX-License-Identifier: BSD-3-Clause */
/* Values that no datagram can carry: stored and read through moves, overwrites and want of memory. */
#include "dataplane/memcached/memcached_transfer.h"

#include <stdarg.h>
#include "tests/unit/dataplane/memcached/memcached_story.h"

#define MIB 1048576u
#define LARGE 300000u

/* Text in the making. */
struct text {
	size_t size;
	char bytes[3 * MIB];
};

static void add(struct text *text, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	text->size += (size_t)vsnprintf(text->bytes + text->size, 1000, format, arguments);
	va_end(arguments);
}

/* 'size' letters that tell where they stand, and of which value they are. */
static void add_letters(struct text *text, uint32_t size, uint32_t seed)
{
	uint64_t state = seed;

	for (uint32_t i = 0; i < size; i++) {
		state = state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
		text->bytes[text->size++] = (char)('a' + (state >> 33) % 26);
	}
}

static void add_value(struct text *text, uint32_t size, uint32_t seed)
{
	add_letters(text, size, seed);
	add(text, "\r\n");
}

/* Lets the client say it, as far as the session takes it. */
static void say(struct story *story, const struct text *text)
{
	for (size_t at = 0; at < text->size;) {
		size_t size = text->size - at;

		if (size > 30000)
			size = 30000;
		if (story->input_size + size <= sizeof(story->input)) {
			give(story, text->bytes + at, size);
			at += size;
		}
		turn(story);
	}
}

/* Lets time pass until all was answered, at most half a minute. */
static void expect_text(struct story *story, const struct text *expected)
{
	const char *text;

	for (uint32_t i = 0; i < 6000 && (story->input_size > 0 || story->session.front.first);
	     i++) {
		turn(story);
		unit_cluster_advance(&story->cluster, 5);
	}
	text = said(story);
	CU_ASSERT(strcmp(text, expected->bytes) == 0);
	if (strcmp(text, expected->bytes) != 0)
		fprintf(stderr, "  said %zu bytes\n%.200s\n  instead of %zu\n%.200s\n",
			strlen(text), text, expected->size, expected->bytes);
}

/* Both texts of a conversation. */
struct talk {
	struct text input;
	struct text expected;
};

static struct talk *begin_talk(struct talk *talk)
{
	talk->input.size = 0;
	talk->expected.size = 0;
	talk->expected.bytes[0] = '\0';
	return talk;
}

static void end_talk(struct story *story, const struct talk *talk)
{
	say(story, &talk->input);
	expect_text(story, &talk->expected);
}

static struct talk talk_now;

/* Stores a value of 'size' bytes under 'key'. */
static void store(struct story *story, const char *key, uint32_t size, uint32_t seed)
{
	struct talk *talk = begin_talk(&talk_now);

	add(&talk->input, "set %s 7 0 %u\r\n", key, size);
	add_value(&talk->input, size, seed);
	add(&talk->expected, "STORED\r\n");
	end_talk(story, talk);
}

static void expect_value(struct story *story, const char *key, uint32_t size, uint32_t seed)
{
	struct talk *talk = begin_talk(&talk_now);

	add(&talk->input, "get %s\r\n", key);
	add(&talk->expected, "VALUE %s 7 %u\r\n", key, size);
	add_value(&talk->expected, size, seed);
	add(&talk->expected, "END\r\n");
	end_talk(story, talk);
}

/* Partitions belong to all nodes in turn. */
static struct story *begin_spread(uint32_t node_count, uint32_t worker_count)
{
	struct story *story = begin(node_count, worker_count);

	for (uint32_t p = 0; p < UNIT_CLUSTER_PARTITIONS; p++)
		unit_cluster_agree(&story->cluster, p, (uint16_t)(p % node_count), 2);
	unit_cluster_introduce(&story->cluster);
	return story;
}

/* ---- all goes well ---- */

static void values_of_all_sizes_come_back(void)
{
	static const uint32_t sizes[] = { 1380, 1395, 1420, 1500, 2800, 8192, 70001, LARGE };
	struct story *story = begin_spread(3, 2);
	char key[16];

	for (uint32_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++)
		store(story, key_in(i % 8, key), sizes[i], i);
	for (uint32_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++)
		expect_value(story, key_in(i % 8, key), sizes[i], i);
	end(story);
}

static void every_command_takes_them(void)
{
	struct story *story = begin_spread(2, 1);
	struct talk *talk = begin_talk(&talk_now);

	/* stores */
	add(&talk->input, "replace a 0 0 5000\r\n");
	add_value(&talk->input, 5000, 1);
	add(&talk->input, "add a 0 0 5000 noreply\r\n");
	add_value(&talk->input, 5000, 2);
	add(&talk->input, "add a 0 0 5000\r\n");
	add_value(&talk->input, 5000, 3);
	add(&talk->input, "cas a 0 0 5000 1\r\n");
	add_value(&talk->input, 5000, 4);
	add(&talk->input, "ms a 6000 F9 T100 k O77\r\n");
	add_value(&talk->input, 6000, 5);
	add(&talk->input, "ms b 6000 MR\r\n");
	add_value(&talk->input, 6000, 5);
	add(&talk->expected, "NOT_STORED\r\nNOT_STORED\r\nEXISTS\r\nHD ka O77\r\nNS\r\n");
	/* reads */
	add(&talk->input, "mg a s f k t\r\nmg a s v\r\ngat 200 a b\r\nmg a t\r\nappend a 0 0 "
			  "1\r\nx\r\nincr a 1\r\n");
	add(&talk->expected, "HD s6000 f9 ka t100\r\nVA 6000 s6000\r\n");
	add_value(&talk->expected, 6000, 5);
	add(&talk->expected, "VALUE a 9 6000\r\n");
	add_value(&talk->expected, 6000, 5);
	add(&talk->expected, "END\r\nHD t200\r\nSTORED\r\n"
			     "CLIENT_ERROR cannot increment or decrement non-numeric value\r\n");
	/* a write behind a read, on the same key: the read is of before */
	add(&talk->input, "get a\r\nset a 0 0 1\r\nx\r\nget a\r\ngat -1 a\r\nget a\r\n");
	add(&talk->expected, "VALUE a 9 6001\r\n");
	add_letters(&talk->expected, 6000, 5);
	add(&talk->expected,
	    "x\r\nEND\r\nSTORED\r\nVALUE a 0 1\r\nx\r\nEND\r\nVALUE a 0 1\r\nx\r\nEND\r\nEND\r\n");
	end_talk(story, talk);
	CU_ASSERT_EQUAL(story->session.front.counters->values[MEMCACHED_COUNT_TOUCH_HITS], 2);
	end(story);
}

static void cas_takes_the_version_of_gets(void)
{
	struct story *story = begin_spread(2, 1);
	struct talk *talk = begin_talk(&talk_now);
	unsigned long long cas = 0;

	store(story, "a", 9000, 1);
	give(story, "gets a\r\n", 8);
	for (uint32_t i = 0; i < 50; i++)
		turn(story);
	CU_ASSERT_EQUAL(sscanf(said(story), "VALUE a 7 9000 %llu", &cas), 1);
	begin_talk(talk);
	for (uint32_t i = 0; i < 2; i++) {
		add(&talk->input, "cas a 7 0 9001 %llu\r\n", cas);
		add_value(&talk->input, 9001, 2);
	}
	add(&talk->expected, "STORED\r\nEXISTS\r\n");
	end_talk(story, talk);
	expect_value(story, "a", 9001, 2);
	end(story);
}

/* Small and large ones, in the order of the keys. */
static void many_keys_are_read_at_once(void)
{
	struct story *story = begin_spread(3, 2);
	struct talk *talk;
	char key[16];

	for (uint32_t p = 0; p < 8; p++)
		store(story, key_in(p, key), p % 2 ? 100 : 100000 + p, p);
	talk = begin_talk(&talk_now);
	add(&talk->input, "get");
	for (uint32_t i = 0; i < 16; i++) {
		add(&talk->input, " %s none", key_in(i % 8, key));
		add(&talk->expected, "VALUE %s 7 %u\r\n", key, i % 2 ? 100 : 100000 + i % 8);
		add_value(&talk->expected, i % 2 ? 100 : 100000 + i % 8, i % 8);
	}
	add(&talk->input, "\r\n");
	add(&talk->expected, "END\r\n");
	end_talk(story, talk);
	end(story);
}

/* ---- others interfere ---- */

static void move(struct story *story, uint32_t partition, uint16_t from, uint16_t to,
		 uint32_t epoch)
{
	unit_cluster_move_data(&story->cluster, partition, from, to, epoch);
	unit_cluster_agree(&story->cluster, partition, to, epoch);
	unit_cluster_introduce(&story->cluster);
}

/* Of a key in partition 2. */
static void begin_upload(struct story *story, struct talk *talk, char key[16], uint32_t size)
{
	key_in(2, key);
	unit_node_fill_offers(&story->cluster.nodes[0]);
	add(&talk->input, "set %s 7 0 %u\r\n", key, size);
	add_value(&talk->input, size, 1);
	add(&talk->expected, "STORED\r\n");
	say(story, &talk->input);
}

static void pass(struct story *story, uint32_t ms)
{
	for (uint32_t i = 0; i < ms; i += 10) {
		turn(story);
		unit_cluster_advance(&story->cluster, 10);
		unit_node_settle_once(&story->cluster.nodes[1]); /* tells its shard the time */
	}
}

/* The owner of partition 2 puts everything off for so long. */
static void hold_up(struct story *story, uint32_t ms)
{
	unit_node_set_access(&story->cluster.nodes[0], 2, ROUTE_REFUSED);
	pass(story, ms);
	CU_ASSERT_EQUAL(heard(story), 0);
	unit_node_set_access(&story->cluster.nodes[0], 2, ROUTE_BY_OWNER);
}

/* The new owner knows nothing of the parts that the old one got. */
static void a_partition_moves_while_a_value_comes(void)
{
	struct story *story = begin_spread(2, 1);
	struct talk *talk = begin_talk(&talk_now);
	char key[16];

	begin_upload(story, talk, key, LARGE);
	for (uint32_t i = 0; i < 3; i++)
		turn(story);
	CU_ASSERT_PTR_NOT_NULL_FATAL(story->front.first);
	CU_ASSERT(memcached_slot_of(story->front.first)->transfer->value.parts.machine.done - 1 <
		  LARGE - 1);
	move(story, 2, 0, 1, 3);
	expect_text(story, &talk->expected);
	expect_value(story, key, LARGE, 1);
	end(story);
}

/* The copy of the partition has no room for more, for seconds. */
static void a_value_waits_for_the_copy_of_its_partition(void)
{
	struct story *story = begin_spread(2, 1);
	struct talk *talk = begin_talk(&talk_now);
	char key[16];

	begin_upload(story, talk, key, LARGE);
	hold_up(story, 9000);
	expect_text(story, &talk->expected);
	expect_value(story, key, LARGE, 1);
	end(story);
}

/* Each wait is shorter than a command may take, both together are longer. Then the new owner needs all parts again. */
static void a_slow_upload_survives_the_move(void)
{
	struct story *story = begin_spread(2, 1);
	struct talk *talk = begin_talk(&talk_now);
	char key[16];

	begin_upload(story, talk, key, MIB);
	for (uint32_t i = 0; i < 2; i++) {
		hold_up(story, 6000);
		pass(story, 40);
	}
	CU_ASSERT_EQUAL(story->host.transfers.count, 1);
	move(story, 2, 0, 1, 3);
	pass(story, 1000);
	expect_text(story, &talk->expected);
	expect_value(story, key, MIB, 1);
	end(story);
}

/* No part waits too long, but all of them together do. */
static void an_upload_ends_at_its_deadline(void)
{
	struct story *story = begin_spread(2, 1);
	struct talk *talk = begin_talk(&talk_now);
	char key[16];

	begin_upload(story, talk, key, MIB);
	for (uint32_t ms = 4000; ms < FRONT_TRANSFER_MS_MAX; ms += 4000) {
		hold_up(story, 4000);
		pass(story, 20);
	}
	unit_node_set_access(&story->cluster.nodes[0], 2, ROUTE_REFUSED);
	pass(story, 2000);
	expect(story, "SERVER_ERROR not done, try again\r\n");
	end(story);
}

static void a_partition_moves_while_a_value_is_read(void)
{
	struct story *story = begin_spread(2, 1);
	struct talk *talk;
	char key[16];

	store(story, key_in(1, key), LARGE, 1);
	talk = begin_talk(&talk_now);
	add(&talk->input, "get %s\r\n", key);
	add(&talk->expected, "VALUE %s 7 %u\r\n", key, LARGE);
	add_value(&talk->expected, LARGE, 1);
	add(&talk->expected, "END\r\n");
	say(story, &talk->input);
	for (uint32_t i = 0; i < 5; i++)
		turn(story);
	CU_ASSERT_EQUAL(heard(story), 0);
	move(story, 1, 1, 0, 3);
	expect_text(story, &talk->expected);
	end(story);
}

/* Another client stores "new" while 'command' reads the large value of 'key'. */
static struct story *overwrite_during(const char *command, const char *key)
{
	const struct wire_request_op op = unit_operation(WIRE_SET, key, "new");
	struct story *story = begin_spread(2, 1);
	struct unit_client client = { .ipv4 = 0x0a000063, .port = 5000, .token = 99 };
	struct unit_datagram datagram;
	uint8_t payload[2048];
	char line[64];

	store(story, key, LARGE, 1);
	snprintf(line, sizeof(line), "%s %s\r\n", command, key);
	give(story, line, strlen(line));
	for (uint32_t i = 0; i < 5; i++)
		turn(story);
	CU_ASSERT_EQUAL(heard(story), 0);
	CU_ASSERT_EQUAL(story->session.front.large_count, 1);
	unit_cluster_hello(&story->cluster, &client);
	unit_request_begin(&datagram, &client);
	unit_request_add(&datagram, &op);
	CU_ASSERT(unit_cluster_exchange(&story->cluster, &client, 0, &datagram, payload) > 0);
	begin_talk(&talk_now);
	return story;
}

/* Returns the CAS value that gets tells, or 0 for a miss. Another client deletes the item after so many turns. */
static unsigned long long read_cas_beside_delete(uint32_t turns)
{
	struct story *story = begin_spread(2, 1);
	struct unit_client client = { .ipv4 = 0x0a000063, .port = 5000, .token = 99 };
	unsigned long long cas = 0;
	struct unit_datagram datagram;
	struct wire_request_op op;
	uint8_t payload[2048];
	char key[16], line[32];
	const char *reply;

	store(story, key_in(2, key), 9000, 1);
	sprintf(line, "touch %s 100\r\n", key);
	talk(story, line, "TOUCHED\r\n");
	unit_cluster_hello(&story->cluster, &client);
	op = unit_operation(WIRE_DELETE, key, NULL);
	unit_request_begin(&datagram, &client);
	unit_request_add(&datagram, &op);
	sprintf(line, "gets %s\r\n", key);
	give(story, line, strlen(line));
	for (uint32_t i = 0; i < 50; i++) {
		if (i == turns)
			unit_cluster_exchange(&story->cluster, &client, 0, &datagram, payload);
		turn(story);
	}
	reply = said(story);
	CU_ASSERT(sscanf(reply, "VALUE %*s 7 9000 %llu", &cas) == 1 ||
		  strcmp(reply, "END\r\n") == 0);
	end(story);
	return cas;
}

/* The parts tell only the item's version, and after a touch that is not its CAS value. */
static void a_touched_value_that_goes_while_it_is_read_keeps_its_cas_value(void)
{
	unsigned long long usual = read_cas_beside_delete(UINT32_MAX);

	CU_ASSERT(usual != 0);
	for (uint32_t turns = 0; turns < 16; turns++) {
		unsigned long long cas = read_cas_beside_delete(turns);

		CU_ASSERT(cas == usual || cas == 0);
	}
}

/* The reader finishes the value that it has begun; the next one gets the new value. */
static void a_value_is_overwritten_while_it_is_read(void)
{
	char key[16], get[32], expected[64];
	struct story *story = overwrite_during("get", key_in(1, key));

	add(&talk_now.expected, "VALUE %s 7 %u\r\n", key, LARGE);
	add_value(&talk_now.expected, LARGE, 1);
	add(&talk_now.expected, "END\r\n");
	expect_text(story, &talk_now.expected);
	sprintf(get, "get %s\r\n", key);
	sprintf(expected, "VALUE %s 0 3\r\nnew\r\nEND\r\n", key);
	talk(story, get, expected);
	end(story);
}

static void a_gat_with_a_past_time_answers_with_the_value_that_it_removes(void)
{
	char key[16], get[32];
	struct story *story = overwrite_during("gat -1", key_in(1, key));

	add(&talk_now.expected, "VALUE %s 0 3\r\nnew\r\nEND\r\n", key);
	expect_text(story, &talk_now.expected);
	sprintf(get, "get %s\r\n", key);
	talk(story, get, "END\r\n");
	end(story);
}

/* ---- what is refused ---- */

static void append_and_prepend_outgrow_a_datagram(void)
{
	static const uint32_t sizes[] = { 20000, 3, 1000, 1000,
					  LARGE }; /* in the order of the result */
	static const uint32_t order[] = { 2, 3, 1, 4, 0 };
	struct story *story = begin_spread(2, 2);

	for (int key = 'a'; key < 'e'; key++) {
		struct talk *talk = begin_talk(&talk_now);

		for (uint32_t i = 0; i < RTE_DIM(order); i++) {
			const char *verb = order[i] > 2 ? "append" : "prepend";

			add(&talk->input, "%s %c %u %u %u\r\n", i == 0 ? "set" : verb, key, 7 + i,
			    100 + i, sizes[order[i]]);
			add_value(&talk->input, sizes[order[i]], order[i]);
			add(&talk->expected, "STORED\r\n");
		}
		add(&talk->input, "append %c 0 0 0\r\n\r\nmg %c f t v\r\n", key, key);
		add(&talk->expected, "STORED\r\nVA %u f7 t100\r\n", LARGE + 22003);
		for (uint32_t i = 0; i < RTE_DIM(sizes); i++)
			add_letters(&talk->expected, sizes[i], i);
		add(&talk->expected, "\r\n");
		end_talk(story, talk);
	}
	CU_ASSERT_EQUAL(story->session.front.counters->values[MEMCACHED_COUNT_CAS_HITS], 0);
	end(story);
}

static void an_append_that_is_refused_changes_nothing(void)
{
	struct story *story = begin_spread(2, 1);
	struct talk *talk;

	store(story, "a", MIB, 1);
	talk = begin_talk(&talk_now);
	add(&talk->input, "append a 0 0 1\r\nx\r\nappend b 0 0 5000\r\n");
	add_value(&talk->input, 5000, 2);
	add(&talk->input, "get b\r\n");
	add(&talk->expected, TOO_LARGE "NOT_STORED\r\nEND\r\n");
	end_talk(story, talk);
	expect_value(story, "a", MIB, 1);
	CU_ASSERT_EQUAL(story->session.front.host->large_size, 0);
	end(story);
}

static void what_is_wrong_is_said(void)
{
	struct story *story = begin(1, 1);
	struct talk *talk;

	store(story, "a", 5000, 1);
	talk = begin_talk(&talk_now);
	add(&talk->input, "set a 0 0 5000\r\n");
	add_value(&talk->input, 5000, 2);
	talk->input.bytes[talk->input.size - 2] = 'x';
	add(&talk->input, "mn\r\n");
	add(&talk->expected, "CLIENT_ERROR bad data chunk\r\nMN\r\n");
	end_talk(story, talk);
	expect_value(story, "a", 5000, 1);
	/* a byte more than is allowed: the store keeps the old value, and the next command is read */
	talk = begin_talk(&talk_now);
	add(&talk->input, "set a 0 0 %u\r\n", MIB + 1);
	add_value(&talk->input, MIB + 1, 1);
	add(&talk->input, "mn\r\n");
	add(&talk->expected, TOO_LARGE "MN\r\n");
	end_talk(story, talk);
	expect_value(story, "a", 5000, 1);
	end(story);
}

/* Other clients have all memory for large values, and do not give it back. */
static void want_of_memory_is_said(void)
{
	struct story *story = begin(1, 1);
	struct talk *talk;

	store(story, "a", 5000, 1);
	store(story, "b", 5000, 1);
	story->host.large_size_max = 10000;
	story->host.large_size = 1u << 30;
	talk = begin_talk(&talk_now);
	add(&talk->input, "set b 0 0 5000\r\n"); /* A store keeps the old value. */
	add_value(&talk->input, 5000, 2);
	add(&talk->expected, NO_MEMORY);
	end_talk(story, talk);
	story->cluster.nodes[0].route->is_cache = true; /* A cache must not call it a miss. */
	talk = begin_talk(&talk_now);
	add(&talk->input, "set a 0 0 5000\r\n");
	add_value(&talk->input, 5000, 2);
	add(&talk->input, "get a\r\nget b\r\nmn\r\n");
	add(&talk->expected, "SERVER_ERROR out of memory storing object\r\nEND\r\n"
			     "SERVER_ERROR not done, try again\r\nMN\r\n");
	end_talk(story, talk);
	CU_ASSERT_EQUAL(story->host.pools.tickets, 3);
	story->host.large_size = 0;
	expect_value(story, "b", 5000, 1);
	end(story);
}

static void a_touched_value_that_finds_no_memory_is_not_called_refused(void)
{
	struct story *story = begin(1, 1);
	struct talk *talk;

	store(story, "a", 5000, 1);
	story->host.large_size_max = 10000;
	story->host.large_size = 1u << 30;
	talk = begin_talk(&talk_now);
	add(&talk->input, "gat 1000 a\r\nmg a v T1000\r\nmn\r\n");
	add(&talk->expected, "SERVER_ERROR may be done or not\r\n"
			     "SERVER_ERROR may be done or not\r\nMN\r\n");
	end_talk(story, talk);
	story->host.large_size = 0;
	end(story);
}

/* The client is gone in the midst of one value that it reads, and one that it sends. */
static void who_leaves_leaves_nothing(void)
{
	struct story *story = begin_spread(2, 1);
	char key[16];

	store(story, key_in(1, key), 100000, 1);
	give_text(story, "get %s\r\nset %s 0 0 5000\r\nxxx", key, key);
	for (uint32_t i = 0; i < 3; i++)
		turn(story);
	CU_ASSERT_EQUAL(story->session.front.large_count, 1);
	CU_ASSERT(story->host.large_size > 100000);
	CU_ASSERT_FALSE(memcached_dialect.is_filling(&story->session.front));
	for (uint32_t i = 0; i < 50; i++)
		turn(story);
	CU_ASSERT(memcached_dialect.is_filling(&story->session.front));
	CU_ASSERT(story->host.large_size > 5000 && story->host.large_size < 5100);
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(values_of_all_sizes_come_back),
		UNIT_TEST(every_command_takes_them),
		UNIT_TEST(cas_takes_the_version_of_gets),
		UNIT_TEST(many_keys_are_read_at_once),
		UNIT_TEST(a_partition_moves_while_a_value_comes),
		UNIT_TEST(a_value_waits_for_the_copy_of_its_partition),
		UNIT_TEST(a_slow_upload_survives_the_move),
		UNIT_TEST(an_upload_ends_at_its_deadline),
		UNIT_TEST(a_partition_moves_while_a_value_is_read),
		UNIT_TEST(a_value_is_overwritten_while_it_is_read),
		UNIT_TEST(a_touched_value_that_goes_while_it_is_read_keeps_its_cas_value),
		UNIT_TEST(a_gat_with_a_past_time_answers_with_the_value_that_it_removes),
		UNIT_TEST(append_and_prepend_outgrow_a_datagram),
		UNIT_TEST(an_append_that_is_refused_changes_nothing),
		UNIT_TEST(what_is_wrong_is_said),
		UNIT_TEST(want_of_memory_is_said),
		UNIT_TEST(a_touched_value_that_finds_no_memory_is_not_called_refused),
		UNIT_TEST(who_leaves_leaves_nothing),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("memcached_transfer", tests);
}
