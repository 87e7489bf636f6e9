/* SPDX-License-Identifier: BSD-3-Clause */
/* Whole conversations with nodes without sockets: what clients send, and what they are told. */
#include "tests/unit/dataplane/memcached/memcached_story.h"

struct row {
	const char *input;
	const char *expected;
};

/* What memcached 1.6.18 answers to the same bytes. */
static const struct row rows[] = {
	{ "get a\r\nset a 7 0 2\r\nhi\r\nget a\r\nget a b a\r\n",
	  "END\r\nSTORED\r\nVALUE a 7 2\r\nhi\r\nEND\r\nVALUE a 7 2\r\nhi\r\nVALUE a 7 "
	  "2\r\nhi\r\nEND\r\n" },
	{ "add a 0 0 1\r\nx\r\nadd b 0 0 1\r\ny\r\nreplace b 0 0 1\r\nz\r\nreplace c 0 0 "
	  "1\r\nz\r\nget a b c\r\n",
	  "NOT_STORED\r\nSTORED\r\nSTORED\r\nNOT_STORED\r\nVALUE a 7 2\r\nhi\r\nVALUE b 0 "
	  "1\r\nz\r\nEND\r\n" },
	{ "append a 5 5 2\r\nxx\r\nprepend a 5 5 2\r\nyy\r\nget a\r\nappend c 0 0 "
	  "1\r\nx\r\nprepend c 0 0 1\r\nx\r\n",
	  "STORED\r\nSTORED\r\nVALUE a 7 6\r\nyyhixx\r\nEND\r\nNOT_STORED\r\nNOT_STORED\r\n" },
	{ "cas a 0 0 2 1\r\nhi\r\ncas c 0 0 2 1\r\nhi\r\n", "EXISTS\r\nNOT_FOUND\r\n" },
	{ "delete a\r\ndelete a\r\nget a\r\n", "DELETED\r\nNOT_FOUND\r\nEND\r\n" },
	{ "set n 3 0 1\r\n5\r\nincr n 3\r\ndecr n 100\r\nincr n 10\r\nincr c 1\r\ndecr c 1\r\nget "
	  "n\r\n",
	  "STORED\r\n8\r\n0\r\n10\r\nNOT_FOUND\r\nNOT_FOUND\r\nVALUE n 3 2\r\n10\r\nEND\r\n" },
	{ "set n 0 0 20\r\n18446744073709551615\r\nincr n 1\r\nset n 0 0 2\r\nab\r\nincr n 1\r\n",
	  "STORED\r\n0\r\nSTORED\r\nCLIENT_ERROR cannot increment or decrement non-numeric "
	  "value\r\n" },
	{ "touch n 10\r\ntouch c 10\r\ntouch n -1\r\nget n\r\n",
	  "TOUCHED\r\nNOT_FOUND\r\nTOUCHED\r\nEND\r\n" },
	/* what expires at once */
	{ "set a 0 0 1\r\nx\r\nset a 0 -1 1\r\ny\r\nget a\r\nset a 0 2592001 1\r\ny\r\nget a\r\n",
	  "STORED\r\nSTORED\r\nEND\r\nSTORED\r\nEND\r\n" },
	{ "add a 0 -1 1\r\nx\r\nget a\r\nset a 0 0 1\r\nx\r\nadd a 0 2678400 0\r\n\r\nget a\r\n",
	  "STORED\r\nEND\r\nSTORED\r\nNOT_STORED\r\nVALUE a 0 1\r\nx\r\nEND\r\n" },
	{ "replace c 0 -1 1\r\nx\r\nreplace a 0 -1 1\r\nx\r\nget a\r\n",
	  "NOT_STORED\r\nSTORED\r\nEND\r\n" },
	{ "set a 7 0 2\r\nhi\r\ngat 10 a c a\r\ngat -1 a\r\nget a\r\n",
	  "STORED\r\nVALUE a 7 2\r\nhi\r\nVALUE a 7 2\r\nhi\r\nEND\r\nVALUE a 7 "
	  "2\r\nhi\r\nEND\r\nEND\r\n" },
	/* silence */
	{ "set a 0 0 1 noreply\r\nx\r\nadd a 0 0 1 noreply\r\ny\r\nget a\r\ndelete a "
	  "noreply\r\nget a\r\n",
	  "VALUE a 0 1\r\nx\r\nEND\r\nEND\r\n" },
	/* an error instead of the whole reply */
	{ "set a 0 0 1\r\nx\r\nget a "
	  "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	  "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	  "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa a\r\nget "
	  "a\r\n",
	  "STORED\r\nCLIENT_ERROR bad command line format\r\nVALUE a 0 1\r\nx\r\nEND\r\n" },
	{ "flush_all\r\nget a\r\nset a 0 0 1\r\nx\r\nget a\r\n",
	  "OK\r\nEND\r\nSTORED\r\nVALUE a 0 1\r\nx\r\nEND\r\n" },
	{ "version\r\nverbosity 1\r\nfoo\r\nstats detail on\r\n",
	  "VERSION 1.6.99\r\nOK\r\nERROR\r\nSTAT argument 'detail on'\r\nEND\r\n" },
	/* meta commands */
	{ "ms a 2 T30 F5\r\nhi\r\nmg a\r\nmg a v\r\nmg a s k f O123 t v\r\nmg c k O1 v\r\nmg c v "
	  "q\r\nmn\r\n",
	  "HD\r\nHD\r\nVA 2\r\nhi\r\nVA 2 s2 ka f5 O123 t30\r\nhi\r\nEN kc O1\r\nMN\r\n" },
	{ "ms a 2 ME\r\nhi\r\nms a 2 MA\r\nxx\r\nms a 2 MP q\r\nyy\r\nms c 2 MR\r\nrr\r\nms a 2 C1 "
	  "k\r\nhi\r\nms c 2 C1\r\nhi\r\nmg a v\r\n",
	  "NS\r\nHD\r\nNS\r\nEX ka\r\nNF\r\nVA 6\r\nyyhixx\r\n" },
	{ "mg a T100 t\r\nmg a t\r\nmg a T0 t\r\nmg a t\r\nmg a T-1\r\nmg a\r\n",
	  "HD t100\r\nHD t100\r\nHD t-1\r\nHD t-1\r\nHD\r\nEN\r\n" },
	{ "md a\r\nmd a q\r\nms a 1\r\nx\r\nmd a C1\r\nmd a k O5\r\n",
	  "NF\r\nNF\r\nHD\r\nEX\r\nHD ka O5\r\n" },
	{ "ma a\r\nma a N30 J13 v t\r\nma a D10 v t\r\nma a MD D50 v\r\nma a q v\r\n",
	  "NF\r\nVA 2 t30\r\n13\r\nVA 2 t30\r\n23\r\nVA 1\r\n0\r\n" },
	{ "ma a C1 v\r\nma a C1 q\r\n", "EX\r\nEX\r\n" },
	{ "ms AAE= 2 b\r\nxy\r\nmg AAE= b k v\r\nmd AAE= b\r\n",
	  "HD\r\nVA 2 kAAE= b\r\nxy\r\nHD\r\n" },
	{ NULL, NULL },
};

static void answers_as_memcached(void)
{
	struct story *story = begin(1, 1);

	for (const struct row *row = rows; row->input; row++)
		talk(story, row->input, row->expected);
	end(story);
}

/* The same, byte by byte. */
static void answers_pieces(void)
{
	struct story *story = begin(1, 1);

	for (const struct row *row = rows; row->input; row++) {
		for (const char *at = row->input; *at; at++) {
			give(story, at, 1);
			turn(story);
		}
		expect(story, row->expected);
	}
	end(story);
}

/* The same where most keys are other workers' and other nodes'. */
static void answers_for_all_workers_and_nodes(void)
{
	struct story *story = begin(3, 2);

	for (uint32_t p = 0; p < UNIT_CLUSTER_PARTITIONS; p++)
		unit_cluster_agree(&story->cluster, p, (uint16_t)(p % 3), 2);
	unit_cluster_introduce(&story->cluster);
	for (const struct row *row = rows; row->input; row++)
		talk(story, row->input, row->expected);
	end(story);
}

/* ---- order ---- */

/* Replies to reads of many keys of all nodes leave in the order of the keys. */
static void replies_leave_in_order(void)
{
	static char input[40000], expected[40000];
	struct story *story = begin(3, 2);
	size_t input_size = 0, expected_size = 0;

	for (uint32_t p = 0; p < UNIT_CLUSTER_PARTITIONS; p++)
		unit_cluster_agree(&story->cluster, p, (uint16_t)(p % 3), 2);
	unit_cluster_introduce(&story->cluster);
	for (uint32_t i = 0; i < 700; i++)
		input_size += (size_t)sprintf(input + input_size,
					      "set key%u 0 0 4 noreply\r\n%04u\r\n", i, i);
	input_size += (size_t)sprintf(input + input_size, "get");
	for (uint32_t i = 700; i-- > 0;) {
		input_size += (size_t)sprintf(input + input_size, " key%u", i);
		expected_size += (size_t)sprintf(expected + expected_size,
						 "VALUE key%u 0 4\r\n%04u\r\n", i, i);
	}
	sprintf(input + input_size, "\r\n");
	sprintf(expected + expected_size, "END\r\n");
	give(story, input, strlen(input));
	for (uint32_t i = 0; i < 2000 && (story->input_size > 0 || story->session.front.first); i++)
		turn(story);
	expect(story, expected);
	end(story);
}

/* Each 'append' sees the one before it, whoever owns the key. */
static void writes_keep_their_order(void)
{
	struct story *story = begin(2, 2);

	for (uint32_t p = 0; p < UNIT_CLUSTER_PARTITIONS; p++)
		unit_cluster_agree(&story->cluster, p, (uint16_t)(p % 2), 2);
	unit_cluster_introduce(&story->cluster);
	for (int key = 'a'; key < 'k'; key++) {
		char input[256], expected[256];

		sprintf(input,
			"set %c 0 0 1 noreply\r\n1\r\nappend %c 0 0 1 noreply\r\n2\r\n"
			"append %c 0 0 1 noreply\r\n3\r\nget %c\r\ndelete %c\r\nget %c\r\n",
			key, key, key, key, key, key);
		sprintf(expected, "VALUE %c 0 3\r\n123\r\nEND\r\nDELETED\r\nEND\r\n", key);
		talk(story, input, expected);
	}
	end(story);
}

/* ---- trouble ---- */

static void a_parked_write_waits(void)
{
	struct story *story = begin(1, 1);
	char key[16], input[128];

	key_in(3, key);
	unit_node_set_access(&story->cluster.nodes[0], 3, ROUTE_WRITES_PARKED);
	sprintf(input, "set %s 0 0 1\r\nx\r\nget %s\r\n", key, key);
	give(story, input, strlen(input));
	for (uint32_t i = 0; i < 10; i++)
		turn(story);
	expect(story, "");
	unit_node_set_access(&story->cluster.nodes[0], 3, ROUTE_BY_OWNER);
	sprintf(input, "STORED\r\nVALUE %s 0 1\r\nx\r\nEND\r\n", key);
	talk(story, "", input);
	end(story);
}

/* On a busy host the hand-over of a partition may take seconds. */
static void what_is_put_off_is_asked_again(void)
{
	struct story *story = begin(1, 2);
	char key[16], input[128];

	key_in(3, key);
	unit_node_set_access(&story->cluster.nodes[0], 3, ROUTE_REFUSED);
	sprintf(input, "set %s 0 0 1\r\n5\r\nincr %s 1\r\n", key, key);
	give(story, input, strlen(input));
	for (uint32_t i = 0; i < 900; i++) {
		turn(story);
		unit_cluster_advance(&story->cluster, 10);
	}
	expect(story, "");
	unit_node_set_access(&story->cluster.nodes[0], 3, ROUTE_BY_OWNER);
	talk(story, "", "STORED\r\n6\r\n");
	end(story);
}

/* Each of two nodes thinks that the other one owns the partition. */
static void two_nodes_may_refuse_for_a_while(void)
{
	struct story *story = begin(2, 1);
	char key[16], input[128];

	key_in(3, key);
	unit_cluster_believe(&story->cluster, 0, 3, 1, 2);
	unit_cluster_introduce(&story->cluster);
	sprintf(input, "set %s 0 0 1\r\n5\r\nget %s\r\n", key, key);
	give(story, input, strlen(input));
	for (uint32_t i = 0; i < 400; i++) {
		turn(story);
		unit_cluster_advance(&story->cluster, 10);
	}
	expect(story, "");
	unit_cluster_agree(&story->cluster, 3, 1, 2);
	sprintf(input, "STORED\r\nVALUE %s 0 1\r\n5\r\nEND\r\n", key);
	talk(story, "", input);
	end(story);
}

/* Nobody owns the partition: after two seconds the client is told the truth. It never takes a failure for a miss. */
static void what_cannot_be_done_is_said(void)
{
	struct story *story = begin(1, 1);
	char key[16], other[16], input[128];

	key_in(3, key);
	key_in(4, other);
	sprintf(input, "set %s 0 0 1\r\nx\r\n", other);
	talk(story, input, "STORED\r\n");
	unit_cluster_agree(&story->cluster, 3, WIRE_MAP_NO_OWNER, 2);
	sprintf(input, "set %s 0 0 1\r\nx\r\nget %s %s %s\r\nget %s\r\n", key, other, key, other,
		other);
	give(story, input, strlen(input));
	for (uint32_t i = 0; i < 500; i++) {
		turn(story);
		unit_cluster_advance(&story->cluster, 10);
	}
	sprintf(input,
		"SERVER_ERROR not done, try again\r\nSERVER_ERROR not done, try again\r\n"
		"VALUE %s 0 1\r\nx\r\nEND\r\n",
		other);
	expect(story, input);
	end(story);
}

/* talk() waits for one second at most. */
static void a_lost_partition_costs_no_wait(void)
{
	struct story *story = begin(1, 1);
	char key[16], other[16], input[256], output[256];
	struct route_table *route;

	key_in(3, key);
	key_in(4, other);
	sprintf(input, "set %s 0 0 1\r\nx\r\n", other);
	talk(story, input, "STORED\r\n");
	unit_cluster_agree(&story->cluster, 3, WIRE_MAP_NO_OWNER, 2);
	route = story->cluster.nodes[0].route;
	route->is_lost[3] = true;
	sprintf(input, "get %s %s\r\n", key, other);
	talk(story, input, "SERVER_ERROR not done, try again\r\n");
	route->is_cache = true;
	sprintf(output, "VALUE %s 0 1\r\nx\r\nEND\r\n", other);
	talk(story, input, output);
	route->replica_count = 1;
	talk(story, input, output);
	sprintf(input,
		"set %s 0 0 1\r\nx\r\nms %s 1\r\nx\r\nmg %s v\r\nincr %s 1\r\ntouch %s 1\r\n", key,
		key, key, key, key);
	talk(story, input, NOT_DONE NOT_DONE "EN\r\n" NOT_DONE NOT_DONE);
	sprintf(input, "delete %s\r\nset %s 0 -1 1\r\nx\r\n", key, key);
	talk(story, input,
	     "SERVER_ERROR not done, try again\r\nSERVER_ERROR not done, try again\r\n");
	end(story);
}

static void a_gat_of_some_keys_is_not_called_refused(void)
{
	struct story *story = begin(1, 1);
	char lost[16], key[16], input[128];

	key_in(3, lost);
	key_in(4, key);
	sprintf(input, "set %s 0 0 1\r\nx\r\n", key);
	talk(story, input, "STORED\r\n");
	unit_cluster_agree(&story->cluster, 3, WIRE_MAP_NO_OWNER, 2);
	story->cluster.nodes[0].route->is_lost[3] = true;
	sprintf(input, "gat 100 %s %s\r\nmg %s t\r\n", key, lost, key);
	talk(story, input, "SERVER_ERROR may be done or not\r\nHD t100\r\n");
	sprintf(input, "gats 200 %s %s\r\nmg %s t\r\n", lost, key, key);
	talk(story, input, "SERVER_ERROR may be done or not\r\nHD t200\r\n");
	sprintf(input, "gat 300 %s\r\n", lost);
	talk(story, input, "SERVER_ERROR not done, try again\r\n");
	end(story);
}

/* "not done" is said only if nothing was. */
static void a_flush_of_some_partitions_is_not_called_refused(void)
{
	struct story *story = begin(1, 1);
	struct core_shared *shared = story->cluster.nodes[0].shared;
	char key[16], input[128];

	key_in(3, key);
	sprintf(input, "set %s 0 0 1\r\nx\r\n", key);
	talk(story, input, "STORED\r\n");
	shared->backups_min = 1;
	shared->backups[3] = 1;
	sprintf(input, "flush_all\r\nget %s\r\n", key);
	talk(story, input, "SERVER_ERROR may be done or not\r\nEND\r\n");
	shared->backups[3] = 0;
	talk(story, "flush_all\r\n", "SERVER_ERROR not done, too few copies\r\n");
	shared->backups_min = 0;
	unit_cluster_agree(&story->cluster, 3, WIRE_MAP_NO_OWNER, 2);
	story->cluster.nodes[0].route->is_lost[3] = true;
	talk(story, "flush_all\r\n", "SERVER_ERROR may be done or not\r\n");
	end(story);
}

/* Frames between nodes that get lost are sent again, and nothing is applied twice. */
static enum unit_fate lose_every_third(struct unit_cluster *cluster, uint32_t from, uint32_t to,
				       const uint8_t *frame, size_t size)
{
	uint32_t *frames = cluster->context;

	(void)from, (void)to, (void)frame, (void)size;
	return ++*frames % 3 == 0 ? UNIT_LOSE : UNIT_DELIVER;
}

static void losses_are_made_up_for(void)
{
	struct story *story = begin(2, 1);
	uint32_t frames = 0;
	char expected[64];

	for (uint32_t p = 0; p < UNIT_CLUSTER_PARTITIONS; p++)
		unit_cluster_agree(&story->cluster, p, 1, 2);
	unit_cluster_introduce(&story->cluster);
	talk(story, "set n 0 0 1\r\n0\r\n", "STORED\r\n");
	story->cluster.decide = lose_every_third;
	story->cluster.context = &frames;
	for (uint32_t i = 1; i <= 20; i++) {
		sprintf(expected, "%u\r\n", i);
		talk(story, "incr n 1\r\n", expected);
	}
	CU_ASSERT(frames > 20);
	end(story);
}

static void only_a_cache_removes_the_key_of_a_set_that_is_too_large(void)
{
	struct story *story = begin(1, 1);
	char input[4096];

	story->cluster.nodes[0].shared->large_value_size_max = 2999;
	front_host_read_core(&story->host);
	talk(story, "set a 0 0 1\r\nx\r\n", "STORED\r\n");
	sprintf(input, "set a 0 0 3000\r\n%03000d\r\nget a\r\n", 1);
	talk(story, input, TOO_LARGE "VALUE a 0 1\r\nx\r\nEND\r\n");
	give_text(story, "set a 0 0 3000 noreply\r\n%03000d\r\n", 1);
	give_text(story, "ms a 3000 q\r\n%03000d\r\n", 1);
	talk(story, "mg a v\r\n", TOO_LARGE "VA 1\r\nx\r\n");
	sprintf(input, "replace a 0 0 3000\r\n%03000d\r\nget a\r\n", 1);
	talk(story, input,
	     "SERVER_ERROR object too large for cache\r\nVALUE a 0 1\r\nx\r\nEND\r\n");
	CU_ASSERT_EQUAL(story->session.front.counters->values[MEMCACHED_COUNT_STORE_TOO_LARGE], 4);
	story->cluster.nodes[0].route->is_cache = true;
	give_text(story, "add a 0 0 3000 noreply\r\n%03000d\r\n", 1);
	give_text(story, "cas a 0 0 3000 1 noreply\r\n%03000d\r\n", 1);
	give_text(story, "append a 0 0 3000 noreply\r\n%03000d\r\n", 1);
	talk(story, "mg a\r\n", "HD\r\n");
	talk(story, input,
	     "SERVER_ERROR object too large for cache\r\nVALUE a 0 1\r\nx\r\nEND\r\n");
	give_text(story, "set a 0 0 3000\r\n%03000d\r\n", 1);
	talk(story, "get a\r\n", TOO_LARGE "END\r\n");
	give_text(story, "ms a 1 q\r\nx\r\nms a 3000\r\n%03000d\r\n", 1);
	talk(story, "get a\r\n", TOO_LARGE "END\r\n");
	end(story);
}

/* The largest values that fit, together more than a datagram. */
static void values_come_whole(void)
{
	struct story *story = begin(1, 1);
	char input[2048], expected[8192];
	size_t size = 0;

	for (int key = 'a'; key < 'f'; key++) {
		sprintf(input, "set %c 0 0 1300\r\n%01300d\r\n", key, key);
		talk(story, input, "STORED\r\n");
		size += (size_t)sprintf(expected + size, "VALUE %c 0 1300\r\n%01300d\r\n", key,
					key);
	}
	sprintf(expected + size, "END\r\n");
	talk(story, "get a b c d e\r\n", expected);
	end(story);
}

/* ---- users ---- */

static void only_users_get_in(void)
{
	struct story *story = begin(1, 1);

	use_passwords(story, "user secret", "bob word");
	talk(story,
	     "get a b\r\nversion\r\nset x 0 0 10\r\nuser wrong\r\nset x 0 0 11\r\nuser "
	     "secret\r\nget a\r\n",
	     "CLIENT_ERROR unauthenticated\r\nCLIENT_ERROR unauthenticated\r\n"
	     "CLIENT_ERROR unauthenticated\r\nSTORED\r\nEND\r\n");
	CU_ASSERT_EQUAL(story->session.front.counters->values[MEMCACHED_COUNT_AUTH_CMDS], 2);
	CU_ASSERT_EQUAL(story->session.front.counters->values[MEMCACHED_COUNT_AUTH_ERRORS], 1);
	end(story);
}

static void a_connection_outlives_the_change_of_its_password(void)
{
	struct story *story = begin(1, 1);

	use_passwords(story, "user secret", "bob word");
	talk(story, "set x 0 0 8\r\nbob word\r\n", "STORED\r\n");
	use_passwords(story, "user secret", "bob other");
	talk(story, "set a 0 0 1\r\ny\r\nget a\r\n", "STORED\r\nVALUE a 0 1\r\ny\r\nEND\r\n");
	end(story);
}

#define DENIED "CLIENT_ERROR permission denied\r\n"
#define LOG_IN "set login 0 0 10\r\nann secret\r\n"

static void a_user_has_only_its_keys(void)
{
	struct story *story = begin(1, 1);

	talk(story, "set other 0 0 1\r\nx\r\n", "STORED\r\n");
	use_users_file(story, "ann write" SECRET "a: b:");
	talk(story, LOG_IN "set a:1 0 0 1\r\ny\r\nget a:1 b:1\r\n",
	     "STORED\r\nSTORED\r\nVALUE a:1 0 1\r\ny\r\nEND\r\n");
	talk(story, "get b:1 other a:1\r\nget other\r\nmg b3RoZXI= b v q\r\nme other\r\nmn\r\n",
	     DENIED DENIED DENIED DENIED "MN\r\n");
	talk(story, "set a 0 0 2\r\nmn\r\ndelete other noreply\r\nincr other 1\r\n", DENIED DENIED);
	talk(story,
	     "flush_all\r\nlru_crawler metadump all\r\nstats cachedump 1 0\r\nstats reset\r\n",
	     DENIED DENIED DENIED DENIED);
	CU_ASSERT_EQUAL(story->front.counters->values[MEMCACHED_COUNT_DENIED], 11);
	CU_ASSERT_EQUAL(story->host.refusals[DIALECT_MEMCACHED][FRONT_REFUSAL_DENIED].count, 11);
	use_users_file(story, "ann read" SECRET "*");
	talk(story, "get other\r\n", "VALUE other 0 1\r\nx\r\nEND\r\n");
	end(story);
}

static void a_reader_changes_nothing(void)
{
	struct story *story = begin(1, 1);

	talk(story, "set k 0 0 1\r\n1\r\n", "STORED\r\n");
	use_users_file(story, "ann read" SECRET "*");
	talk(story, LOG_IN "gat -1 k\r\nmg k T-1\r\nmg new N30\r\nmg k R30\r\ntouch k -1\r\n",
	     "STORED\r\n" DENIED DENIED DENIED DENIED DENIED);
	talk(story, "append k 0 0 1\r\n2\r\nma k\r\nmd k\r\nflush_all\r\nmg k v\r\n",
	     DENIED DENIED DENIED DENIED "VA 1\r\n1\r\n");
	end(story);
}

static void a_needless_login_is_not_stored(void)
{
	struct story *story = begin(1, 1);

	use_users_file(story, "all write none *\nann read" SECRET "*");
	talk(story, "get k\r\n" LOG_IN "get login\r\ndelete k\r\n",
	     "END\r\nSTORED\r\nEND\r\n" DENIED);
	end(story);
}

static void counts_as_memcached(void)
{
	static const struct {
		enum memcached_counter counter;
		uint64_t value;
	} expected[] = {
		{ MEMCACHED_COUNT_CMD_GET, 3 },     { MEMCACHED_COUNT_GET_HITS, 2 },
		{ MEMCACHED_COUNT_GET_MISSES, 1 },  { MEMCACHED_COUNT_CMD_SET, 3 },
		{ MEMCACHED_COUNT_INCR_HITS, 1 },   { MEMCACHED_COUNT_INCR_MISSES, 1 },
		{ MEMCACHED_COUNT_DECR_HITS, 1 },   { MEMCACHED_COUNT_CAS_BADVAL, 1 },
		{ MEMCACHED_COUNT_CAS_MISSES, 1 },  { MEMCACHED_COUNT_TOUCH_HITS, 1 },
		{ MEMCACHED_COUNT_DELETE_HITS, 1 }, { MEMCACHED_COUNT_DELETE_MISSES, 1 },
		{ MEMCACHED_COUNT_ERRORS, 1 },
	};
	struct story *story = begin(1, 1);

	talk(story,
	     "set a 0 0 1\r\n5\r\nget a b a\r\nincr a 1\r\nincr b 1\r\ndecr a 1\r\n"
	     "cas a 0 0 1 1\r\nx\r\ncas b 0 0 1 1\r\nx\r\ntouch a 5\r\ndelete a\r\ndelete "
	     "a\r\nfoo\r\n",
	     "STORED\r\nVALUE a 0 1\r\n5\r\nVALUE a 0 1\r\n5\r\nEND\r\n6\r\nNOT_FOUND\r\n5\r\n"
	     "EXISTS\r\nNOT_FOUND\r\nTOUCHED\r\nDELETED\r\nNOT_FOUND\r\nERROR\r\n");
	for (size_t i = 0; i < sizeof(expected) / sizeof(expected[0]); i++)
		CU_ASSERT_EQUAL(story->session.front.counters->values[expected[i].counter],
				expected[i].value);
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(answers_as_memcached),
		UNIT_TEST(answers_pieces),
		UNIT_TEST(answers_for_all_workers_and_nodes),
		UNIT_TEST(replies_leave_in_order),
		UNIT_TEST(writes_keep_their_order),
		UNIT_TEST(a_parked_write_waits),
		UNIT_TEST(what_is_put_off_is_asked_again),
		UNIT_TEST(two_nodes_may_refuse_for_a_while),
		UNIT_TEST(what_cannot_be_done_is_said),
		UNIT_TEST(a_lost_partition_costs_no_wait),
		UNIT_TEST(a_gat_of_some_keys_is_not_called_refused),
		UNIT_TEST(a_flush_of_some_partitions_is_not_called_refused),
		UNIT_TEST(losses_are_made_up_for),
		UNIT_TEST(only_a_cache_removes_the_key_of_a_set_that_is_too_large),
		UNIT_TEST(values_come_whole),
		UNIT_TEST(only_users_get_in),
		UNIT_TEST(a_connection_outlives_the_change_of_its_password),
		UNIT_TEST(a_user_has_only_its_keys),
		UNIT_TEST(a_reader_changes_nothing),
		UNIT_TEST(a_needless_login_is_not_stored),
		UNIT_TEST(counts_as_memcached),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("memcached_session", tests);
}
