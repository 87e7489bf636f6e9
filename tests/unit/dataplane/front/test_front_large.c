/* SPDX-License-Identifier: BSD-3-Clause */
/* Large values in both dialects: they travel together, within windows, and not at all if this node has them. */
#include "dataplane/front/front_host.h"

#include "dataplane/proxy/proxy.h"
#include "dataplane/replication/replication_core.h"
#include "dataplane/resp/resp_session.h"
#include "storage/shard_state.h"
#include "tests/unit/dataplane/front/front_story.h"

/* Partition 1 is of node 1, and partition 2 of node 2. */
#define FOR_EACH_DIALECT()                                                                         \
	for (struct story *story = begin(&resp_dialect); story; story = next_story(story))

struct text {
	size_t size;
	char bytes[HEARD_SIZE];
};

static struct text input, expected;
static uint64_t bytes_to[3];
static uint32_t deaf_node;
/* add_backup() copies the partition of this number, which the node of that number owns. */
static uint16_t copied;

static enum unit_fate count_bytes(struct unit_cluster *cluster, uint32_t from, uint32_t to,
				  const uint8_t *frame, size_t size)
{
	(void)cluster, (void)from, (void)frame;
	if (to < RTE_DIM(bytes_to))
		bytes_to[to] += size;
	return to == deaf_node ? UNIT_LOSE : UNIT_DELIVER;
}

static struct story *begin(const struct front_dialect *dialect)
{
	struct story *story = begin_sized(dialect, 3, 1, true);

	share_partitions(story);
	for (uint32_t i = 0; i < 3; i++)
		unit_node_turn(&story->cluster.nodes[i]);
	story->host.large_size_max = 64u << 20;
	copied = 1;
	story->cluster.decide = count_bytes;
	deaf_node = UNIT_CLUSTER_NODES_MAX;
	return story;
}

static bool is_resp(const struct story *story)
{
	return story->front.dialect == &resp_dialect;
}

static struct story *next_story(struct story *story)
{
	bool has_next = is_resp(story);

	end(story);
	return has_next ? begin(&memcached_dialect) : NULL;
}

__attribute__((format(printf, 2, 3))) static void add(struct text *text, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	text->size += (size_t)vsprintf(text->bytes + text->size, format, arguments);
	va_end(arguments);
}

static void add_value(struct text *text, uint32_t size, uint64_t seed)
{
	for (uint32_t i = 0; i < size; i++)
		text->bytes[text->size++] = (char)('a' + unit_random(&seed) % 26);
	add(text, "\r\n");
}

/* The result lasts until the next call. */
static const char *key_of(uint32_t partition, uint32_t number)
{
	static char key[32];
	uint32_t attempt = 0;

	do
		sprintf(key, "%u-%u", number, attempt++);
	while (wire_partition_of(key, strlen(key), UNIT_CLUSTER_PARTITIONS) != partition);
	return key;
}

static void add_sets(const struct story *story, uint32_t partition, uint32_t count, uint32_t size)
{
	for (uint32_t i = 0; i < count; i++) {
		const char *key = key_of(partition, i);

		if (is_resp(story))
			add(&input, "*3\r\n$3\r\nSET\r\n$%zu\r\n%s\r\n$%u\r\n", strlen(key), key,
			    size);
		else
			add(&input, "set %s 7 0 %u\r\n", key, size);
		add_value(&input, size, size + i);
		add(&expected, is_resp(story) ? "+OK\r\n" : "STORED\r\n");
	}
}

static void add_reads(const struct story *story, const char *verb, uint32_t count, uint32_t size)
{
	for (uint32_t i = 0; i < count; i++) {
		add(&input, "%s %s\r\n", verb, key_of(1, i));
		if (is_resp(story))
			add(&expected, "$%u\r\n", size);
		else
			add(&expected, "VALUE %s 7 %u\r\n", key_of(1, i), size);
		add_value(&expected, size, size + i);
		add(&expected, "%s", is_resp(story) ? "" : "END\r\n");
	}
}

/* A millisecond, in which the nodes make one round trip. */
static void make_trip(struct story *story)
{
	size_t done = 0;

	while (!front_session_run(&story->front, (uint8_t *)input.bytes, input.size, &done,
				  &story->output))
		hear(story);
	input.size -= done;
	memmove(input.bytes, input.bytes + done, input.size);
	pass_ms(story, 1);
	for (uint32_t i = 0; i < 3; i++)
		unit_node_turn(&story->cluster.nodes[i]);
	unit_cluster_pump(&story->cluster);
}

static void make_trips(struct story *story, uint32_t count)
{
	memset(bytes_to, 0, sizeof(bytes_to));
	while (count-- > 0)
		make_trip(story);
}

/* Compares all replies, and returns how many round trips they took. */
static uint32_t finish(struct story *story)
{
	uint32_t count = 0;

	memset(bytes_to, 0, sizeof(bytes_to));
	for (; count < 20000 && (input.size > 0 || story->front.first); count++)
		make_trip(story);
	CU_ASSERT(strcmp(said(story), expected.bytes) == 0);
	expected.size = 0;
	return count;
}

/* 'node' is 'copied' or 'backup'. */
static void order(struct story *story, uint32_t node, uint32_t backup,
		  enum partition_command_kind kind)
{
	struct partition_command command = {
		.kind = kind,
		.partition = copied,
		.copy = 1,
		.token = story->cluster.nodes[copied].route->peers[backup].token_out,
		.ipv4 = UNIT_NODE_IPV4 + (node == copied ? backup : copied),
	};

	unit_node_submit(&story->cluster.nodes[node], &command);
	while (!partition_command_is_done(&command))
		make_trip(story);
	CU_ASSERT_FATAL(command.is_ok);
	make_trips(story, 10);
}

static void add_backup(struct story *story, uint32_t backup)
{
	story->cluster.keeps_copies = true;
	for (uint32_t i = 0; i < 3; i++)
		replication_core_prepare(story->cluster.nodes[i].cores[0],
					 &(struct copy_settings){ 1500, false, 4u << 20 }, true);
	share_partitions(story);
	order(story, backup, backup, PARTITION_BEGIN_COPY);
	order(story, copied, backup, PARTITION_COPY_TO);
	order(story, copied, backup, PARTITION_COPY_SYNCED);
	order(story, copied, backup, PARTITION_COPY_NEED);
}

static uint64_t count_at(const struct story *story, uint32_t node, enum core_counter counter)
{
	return core_counter_read(&story->cluster.nodes[node].cores[0]->counters, counter);
}

static void the_values_of_a_pipeline_travel_together(void)
{
	FOR_EACH_DIALECT()
	{
		add_sets(story, 1, 20, 20000);
		CU_ASSERT(finish(story) <= 5);
		add_reads(story, "get", 20, 20000);
		CU_ASSERT(finish(story) <= 5);
	}
}

/* The owner executes the input, but its replies are lost until the map has changed. So the writes
 * are queried.
 */
static void lose_replies_until_the_map_changes(struct story *story)
{
	deaf_node = 0;
	make_trips(story, 250);
	story->cluster.nodes[0].route->map_version++;
	deaf_node = UNIT_CLUSTER_NODES_MAX;
}

static void a_queried_read_that_touches_gets_its_value(void)
{
	FOR_EACH_DIALECT()
	{
		add_backup(story, 2);
		for (uint32_t size = 8; size <= 8000; size *= 10) {
			add_sets(story, 1, 1, size);
			finish(story);
			add_reads(story, is_resp(story) ? "getex" : "gat 100", 1, size);
			input.size -= strlen("\r\n");
			add(&input, is_resp(story) ? " ex 100\r\n" : "\r\n");
			lose_replies_until_the_map_changes(story);
			finish(story);
		}
	}
}

static void a_queried_read_that_touches_gets_no_later_value(void)
{
	struct story *story = begin(&resp_dialect);

	add_backup(story, 2);
	add_sets(story, 1, 1, 10);
	finish(story);
	add(&input, "getex %s ex 100\r\n", key_of(1, 0));
	add(&expected, "-ERR may be done or not: read before you repeat it\r\n");
	add_sets(story, 1, 1, 20);
	lose_replies_until_the_map_changes(story);
	finish(story);
	end(story);
}

static void the_commands_of_one_key_keep_their_order(void)
{
	static const uint32_t sizes[] = { 300000, 20000, 100, 50000, 4000 };

	FOR_EACH_DIALECT()
	{
		for (uint32_t i = 0; i < 10; i++) {
			add_sets(story, 1, 2, sizes[i % 5]);
			if (i % 2 == 1)
				add_reads(story, "get", 2, sizes[i % 5]);
		}
		finish(story);
	}
}

static void values_go_ahead_only_within_their_share_of_the_memory(void)
{
	FOR_EACH_DIALECT()
	{
		add_sets(story, 1, 20, 100000);
		finish(story);
		story->host.large_size_max = 1000000;
		add_reads(story, "get", 20, 100000);
		make_trips(story, 2);
		CU_ASSERT(story->host.large_size > 200000 && story->host.large_size < 400000);
		finish(story);
	}
}

static void readers_of_one_version_share_a_transfer(void)
{
	struct story *story = begin(&resp_dialect);

	add_sets(story, 1, 1, 100000);
	finish(story);
	for (uint32_t i = 0; i < 10; i++)
		add_reads(story, "get", 1, 100000);
	finish(story);
	CU_ASSERT(bytes_to[0] < 120000);
	end(story);
}

static void a_backup_takes_the_bytes_from_its_own_memory(void)
{
	FOR_EACH_DIALECT()
	{
		add_backup(story, 0);
		for (uint32_t size = 2000; size < 300000; size *= 2) {
			add_sets(story, 1, 5, size);
			finish(story);
			add_reads(story, "get", 5, size);
			finish(story);
			CU_ASSERT(bytes_to[0] < 2000);
		}
	}
}

static void only_the_described_version_of_a_copy_is_near(void)
{
	static struct proxy_local_value near;
	struct story *story = begin(&resp_dialect);
	const struct core *core = story->host.core;
	const char *key = key_of(0, 0);
	const uint32_t size = (uint32_t)strlen(key);
	struct wire_descriptor descriptor = { .size = 20000 };

	add_sets(story, 0, 1, descriptor.size);
	finish(story);
	descriptor.version = partition_version(shard_partition(core->shard, 0)) + 1;
	CU_ASSERT_FALSE(
		proxy_local_value_find(core, (const uint8_t *)key, size, &descriptor, &near));
	descriptor.version--;
	CU_ASSERT(proxy_local_value_find(core, (const uint8_t *)key, size, &descriptor, &near));
	unit_cluster_agree(&story->cluster, 0, 1, 3);
	CU_ASSERT_FALSE(
		proxy_local_value_find(core, (const uint8_t *)key, size, &descriptor, &near));
	end(story);
}

static void a_silent_owner_gets_one_window_and_holds_up_no_other(void)
{
	FOR_EACH_DIALECT()
	{
		for (uint32_t size = 8000; size <= 128000; size *= 16) {
			uint64_t before = count_at(story, 2, COUNT_OP_SET);

			deaf_node = 1;
			add_sets(story, 1, 2560000 / size, size);
			add_sets(story, 2, 1, size);
			make_trips(story, 10);
			CU_ASSERT(bytes_to[1] > 0 && bytes_to[1] < 1000000);
			CU_ASSERT_EQUAL(count_at(story, 2, COUNT_OP_SET), before + 1);
			CU_ASSERT(front_host_due_ms(&story->host) >= story->host.core->now_ms &&
				  !story->host.needs_turn && !story->front.is_starved);
			deaf_node = UNIT_CLUSTER_NODES_MAX;
			finish(story);
		}
	}
}

/* Node 1 owns partition 4 too, which has no backup. */
static void parts_wait_for_a_silent_backup_and_let_others_pass(void)
{
	struct story *story = begin(&resp_dialect);

	add_backup(story, 2);
	deaf_node = 2;
	add_sets(story, 1, 3, 290000);
	add_sets(story, 4, 1, 150000);
	make_trips(story, 40);
	CU_ASSERT(count_at(story, 1, COUNT_REPLIES_HELD) > 0);
	make_trips(story, 100);
	CU_ASSERT_EQUAL(count_at(story, 1, COUNT_OP_SET), 1);
	deaf_node = UNIT_CLUSTER_NODES_MAX;
	finish(story);
	end(story);
}

static void a_refused_value_asks_with_one_part(void)
{
	struct story *story = begin(&resp_dialect);

	unit_node_set_access(&story->cluster.nodes[1], 1, ROUTE_REFUSED);
	add_sets(story, 1, 1, 1000000);
	make_trips(story, 500);
	CU_ASSERT(count_at(story, 1, COUNT_STATUS_RETRY) < PROXY_TRANSFER_PARTS_MAX + 35);
	unit_node_set_access(&story->cluster.nodes[1], 1, ROUTE_BY_OWNER);
	CU_ASSERT(finish(story) < 40);
	end(story);
}

/* The replies have more bytes than an owner remembers for one token. */
static void long_replies_to_writes_are_repeated_after_a_loss(void)
{
	struct story *story = begin(&memcached_dialect);

	add_sets(story, 1, 20, 4000);
	add_reads(story, "get", 20, 4000);
	finish(story);
	deaf_node = 0;
	add_reads(story, "gat 100", 20, 4000);
	make_trips(story, 5);
	deaf_node = UNIT_CLUSTER_NODES_MAX;
	CU_ASSERT(finish(story) < 100);
	end(story);
}

/* The replies have more bytes than the stream's list holds, so some writes have to be put off. */
static void long_replies_that_wait_for_a_backup_are_not_lost(void)
{
	struct story *story = begin(&memcached_dialect);

	add_backup(story, 2);
	add_sets(story, 1, 60, 8000);
	add_reads(story, "get", 60, 8000);
	finish(story);
	deaf_node = 2;
	add_reads(story, "gat 100", 60, 8000);
	make_trips(story, 200);
	deaf_node = UNIT_CLUSTER_NODES_MAX;
	finish(story);
	end(story);
}

/* Others hold all memory for a while. */
static void a_read_without_memory_lets_the_core_sleep(void)
{
	FOR_EACH_DIALECT()
	{
		add_sets(story, 1, 3, 100000);
		finish(story);
		story->host.large_size += 1u << 30;
		add_reads(story, "get", 3, 100000);
		make_trips(story, 5);
		for (uint32_t i = 0; i < 10; i++)
			turn(story);
		CU_ASSERT(story->front.waiter != NULL);
		CU_ASSERT(!story->host.needs_turn && !story->front.is_starved);
		story->host.large_size -= 1u << 30;
		CU_ASSERT(finish(story) < 20);
	}
}

/* The replies of the first round fill the room, and another client's write makes that round void. */
static void a_step_that_begins_again_frees_its_replies(void)
{
	static struct resp_session clients[8];
	static uint8_t bytes[OUTPUT_SIZE];
	struct story *story = begin(&resp_dialect);
	char command[128];
	size_t done[RTE_DIM(clients)] = { 0 };

	add_sets(story, 1, 1, 1000000);
	finish(story);
	story->host.large_size_max = 1000000;
	sprintf(command, "multi\r\nget %1$s\r\nexpire %1$s 99\r\nexec\r\n", key_of(1, 0));
	for (uint32_t i = 0; i < RTE_DIM(clients); i++)
		front_session_init(&clients[i].front, &story->host, &resp_dialect);
	for (uint32_t trip = 0; trip < 500; trip++) {
		for (uint32_t i = 0; i < RTE_DIM(clients); i++) {
			struct front_output output = { .bytes = bytes, .size = sizeof(bytes) };

			while (!front_session_run(&clients[i].front, (uint8_t *)command,
						  strlen(command), &done[i], &output))
				output.used = 0;
		}
		/* The other write comes while the first round reads the value. */
		if (trip == 2) {
			add(&input, "expire %s 50\r\n", key_of(1, 0));
			add(&expected, ":1\r\n");
		}
		make_trip(story);
	}
	finish(story);
	CU_ASSERT(count_at(story, 1, COUNT_KEYS_RESERVED) > 0);
	for (uint32_t i = 0; i < RTE_DIM(clients); i++) {
		CU_ASSERT_PTR_NULL_FATAL(clients[i].front.first);
		resp_dialect.close(&clients[i].front);
	}
	end(story);
}

static void replies_that_cannot_leave_yet_leave_room_for_the_first_one(void)
{
	struct story *story = begin(&resp_dialect);

	add_sets(story, 1, 1, 100000);
	add_sets(story, 2, 1, 100000);
	finish(story);
	story->host.large_size_max = 300000;
	story->host.core->shared->large_value_size_max = 100000;
	front_host_read_core(&story->host);
	deaf_node = 2;
	for (uint32_t i = 0; i < 30; i++) {
		add(&input, "multi\r\nget %1$s\r\nexists %1$s\r\nexec\r\n",
		    key_of(i == 0 ? 2 : 1, 0));
		add(&expected, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n$100000\r\n");
		add_value(&expected, 100000, 100000);
		add(&expected, ":1\r\n");
	}
	make_trips(story, 20);
	deaf_node = UNIT_CLUSTER_NODES_MAX;
	CU_ASSERT(finish(story) < 500);
	end(story);
}

#define RIVAL_COUNT 60u

/* All clients send the input at once, and must get their replies in that order. */
static void expect_turns(struct story *story)
{
	static struct memcached_session clients[RIVAL_COUNT];
	static uint8_t bytes[OUTPUT_SIZE];
	const size_t size = input.size;
	size_t done[RIVAL_COUNT] = { 0 };
	uint32_t served = 0;

	input.size = 0;
	for (uint32_t i = 0; i < RIVAL_COUNT; i++)
		front_session_init(&clients[i].front, &story->host, &memcached_dialect);
	for (uint32_t trip = 0; trip < 20 * RIVAL_COUNT && served < RIVAL_COUNT; trip++) {
		for (uint32_t i = 0; i < RIVAL_COUNT; i++) {
			struct front_output output = { .bytes = bytes, .size = sizeof(bytes) };

			front_session_run(&clients[i].front, (uint8_t *)input.bytes, size, &done[i],
					  &output);
			served += i == served && output.used > 0 && !memcmp(bytes, "STORED", 6);
		}
		make_trip(story);
	}
	CU_ASSERT_EQUAL_FATAL(served, RIVAL_COUNT);
	for (uint32_t i = 0; i < RIVAL_COUNT; i++)
		memcached_dialect.close(&clients[i].front);
}

/* The longer additions would fill the room together. */
static void appends_to_one_value_take_turns(void)
{
	for (uint32_t size = 1; size <= 10000; size *= 10000) {
		struct story *story = begin(&memcached_dialect);

		add_sets(story, 1, 1, 30000);
		finish(story);
		story->host.large_size_max = 300000;
		add(&input, "append %s 0 0 %u\r\n", key_of(1, 0), size);
		add_value(&input, size, 1);
		expect_turns(story);
		CU_ASSERT_EQUAL(count_at(story, 1, COUNT_OP_CAS), RIVAL_COUNT);
		end(story);
	}
}

static void an_append_whose_client_has_left_loses_its_turn(void)
{
	struct story *story = begin(&memcached_dialect);
	static struct memcached_session left;
	static uint8_t bytes[OUTPUT_SIZE];
	struct front_output output = { .bytes = bytes, .size = sizeof(bytes) };
	size_t done = 0;

	add_sets(story, 1, 1, 30000);
	finish(story);
	add(&input, "append %s 0 0 20000\r\n", key_of(1, 0));
	add_value(&input, 20000, 1);
	front_session_init(&left.front, &story->host, &memcached_dialect);
	front_session_run(&left.front, (uint8_t *)input.bytes, input.size, &done, &output);
	CU_ASSERT_FATAL(!LIST_EMPTY(&memcached_host_of(&story->host)->extensions));
	make_trips(story, 300);
	CU_ASSERT_EQUAL(count_at(story, 1, COUNT_OP_CAS), 1);
	memcached_dialect.close(&left.front);
	make_trips(story, 100);
	end(story);
}

static void store_after_ms(struct story *story, uint32_t ms)
{
	deaf_node = 1;
	add_sets(story, 1, 1, 30000);
	make_trips(story, ms);
	deaf_node = UNIT_CLUSTER_NODES_MAX;
	finish(story);
}

static void a_limited_wait_allows_for_an_owner_that_is_slow_now(void)
{
	FOR_EACH_DIALECT()
	{
		CU_ASSERT_EQUAL_FATAL(proxy_limit_wait(story->host.proxy, 250), 0);
		store_after_ms(story, 100);
		store_after_ms(story, 320);
		make_trips(story, 6500);
		deaf_node = 1;
		add(&input, "get %s\r\n", key_of(1, 0));
		make_trips(story, 260);
		CU_ASSERT_PTR_NULL(story->front.first);
		deaf_node = UNIT_CLUSTER_NODES_MAX;
		make_trips(story, 500);
	}
}

/* All parts are lost for a second, while the windows hear of answers to other clients. The value needs several round trips. A shorter one
 * leaves together with the write that publishes it, and that write keeps the limited wait, because it may be waiting for a silent replica.
 */
static void an_upload_outlasts_losses_while_its_owner_answers_others(void)
{
	FOR_EACH_DIALECT()
	{
		struct proxy *client = story->host.proxy;

		CU_ASSERT_EQUAL_FATAL(proxy_limit_wait(client, 250), 0);
		deaf_node = 1;
		add_sets(story, 1, 1, 500000);
		for (uint32_t tenth = 0; tenth < 14; tenth++) {
			const uint64_t now_ms = proxy_now_ms(client);

			for (uint32_t i = 0; i < RTE_DIM(client->windows); i++)
				proxy_window_note_answer(&client->windows[i], 0, now_ms, now_ms);
			if (tenth == 10)
				deaf_node = UNIT_CLUSTER_NODES_MAX;
			make_trips(story, 100);
		}
		finish(story);
	}
}

/* The values do not fit into one reply, so some are asked for again after the limit of the wait. */
static void a_slow_owner_is_asked_again_for_what_did_not_fit(void)
{
	FOR_EACH_DIALECT()
	{
		CU_ASSERT_EQUAL_FATAL(proxy_limit_wait(story->host.proxy, 250), 0);
		store_after_ms(story, 100);
		add_sets(story, 1, 4, 5000);
		finish(story);
		story->host.proxy->value_size = story->host.proxy->value_room = 10;
		deaf_node = 1;
		add_reads(story, "get", 4, 5000);
		make_trips(story, 300);
		deaf_node = UNIT_CLUSTER_NODES_MAX;
		finish(story);
	}
}

static uint32_t count_of(const char *text, const char *word)
{
	uint32_t count = 0;

	while ((text = strstr(text, word))) {
		count++;
		text++;
	}
	return count;
}

static enum unit_fate queue_for_node_1(struct unit_cluster *cluster, uint32_t from, uint32_t to,
				       const uint8_t *frame, size_t size)
{
	(void)from, (void)frame, (void)size;
	if (to != 1)
		return UNIT_DELIVER;
	return cluster->flight_count < 1000 ? UNIT_DELAY : UNIT_LOSE;
}

/* The link to the owner carries two frames in a millisecond, and so 1,000 writes in three seconds.
 * Three times as many come. One that left just before its deadline would have an unknown outcome.
 */
static void a_write_that_has_waited_too_long_for_its_window_is_not_sent(void)
{
	struct story *story = begin(&resp_dialect);
	const char *replies;

	CU_ASSERT_EQUAL_FATAL(proxy_limit_wait(story->host.proxy, 250), 0);
	story->host.proxy->port_room = PROXY_WINDOW_SIZE_MIN;
	story->cluster.decide = queue_for_node_1;
	story->cluster.holds_delayed = true;
	for (uint32_t ms = 0; ms < 3000 || story->front.first || story->cluster.flight_count > 0;
	     ms++) {
		const char *key = key_of(1, ms % 500);

		if (ms < 3000 && input.size == 0) {
			add(&input, "*3\r\n$3\r\nSET\r\n$%zu\r\n%s\r\n$8000\r\n", strlen(key), key);
			add_value(&input, 8000, ms);
		}
		make_trip(story);
		for (uint32_t i = 0; i < 2 && story->cluster.flight_count > 0; i++)
			unit_cluster_release(&story->cluster, 0);
	}
	unit_cluster_pump(&story->cluster); /* The last frames may have been repetitions. */
	replies = said(story);
	CU_ASSERT(count_of(replies, "+OK") >= 950 && count_of(replies, "TRYAGAIN") > 0);
	CU_ASSERT_EQUAL(count_of(replies, "may be done"), 0);
	CU_ASSERT_EQUAL(count_at(story, 1, COUNT_OP_SET), count_of(replies, "+OK"));
	end(story);
}

static size_t socket_room;

/* A socket that takes 'socket_room' bytes, and then nothing. */
static size_t pass_some(struct front_output *output, const struct iovec *pieces, uint32_t count)
{
	size_t sent = 0;

	output->bytes += output->used;
	output->used = 0;
	for (uint32_t i = 0; i < count; i++) {
		size_t size = RTE_MIN(pieces[i].iov_len, socket_room - sent);

		output->bytes = mempcpy(output->bytes, pieces[i].iov_base, size);
		sent += size;
	}
	socket_room -= sent;
	return sent;
}

static void a_socket_may_take_any_share_of_a_reply(void)
{
	static const size_t rooms[] = { 0, 3, 9, 16000, 134490, 200001, 200009, 200010, 300000 };

	FOR_EACH_DIALECT()
	{
		add_backup(story, 0);
		story->output.pass = pass_some;
		for (uint32_t i = 0; i < RTE_DIM(rooms); i++) {
			socket_room = rooms[i];
			add_sets(story, 1, 2, 200000);
			add_reads(story, "get", 2, 200000);
			finish(story);
			CU_ASSERT_EQUAL(socket_room, 0);
		}
	}
}

static void unexpected_long_replies_displace_no_lost_one(void)
{
	struct story *story = begin(&memcached_dialect);

	add_sets(story, 1, 10, 8000);
	finish(story);
	deaf_node = 0;
	for (uint32_t i = 0; i < 10; i++) {
		add(&input, "gat 100 %s\r\n", key_of(1, i));
		make_trip(story);
	}
	add_reads(story, "gat 100", 10, 8000);
	input.size = 0; /* these commands are under way */
	deaf_node = UNIT_CLUSTER_NODES_MAX;
	CU_ASSERT(finish(story) < 100);

	/* Now the front expects such values. */
	add_reads(story, "gat 100", 10, 8000);
	CU_ASSERT(finish(story) <= 2);
	end(story);
}

static void hundreds_of_writes_for_a_silent_backup_let_others_pass(void)
{
	for (uint32_t size = 4000; size <= 10000; size += 6000) {
		struct story *story = begin(&resp_dialect);
		const struct core *owner = story->cluster.nodes[1].cores[0];
		const uint64_t version = partition_version(shard_partition(owner->shard, 4));
		const uint32_t count = size == 4000 ? 400 : 30;

		story->host.proxy->port_room = PROXY_WINDOW_SIZE_MIN;
		add_backup(story, 2);
		deaf_node = 2;
		add_sets(story, 1, count, size);
		add_sets(story, 4, 1, size);
		make_trips(story, 150);
		CU_ASSERT(partition_version(shard_partition(owner->shard, 4)) > version);
		deaf_node = UNIT_CLUSTER_NODES_MAX;
		finish(story);
		end(story);
	}
}

/* ---- a write at its owner ---- */

/* Node 2 is the backup of the front's own partition 0, and the two nodes seal. */
static void add_sealed_backup(struct story *story)
{
	for (uint32_t i = 0; i < 3; i++) {
		story->cluster.secrets[i].key_count = 1;
		wire_put_u64(story->cluster.secrets[i].self.bytes, i + 1);
	}
	copied = 0;
	add_backup(story, 2);
}

static struct shard *shard_at(const struct story *story, uint32_t node)
{
	return story->cluster.nodes[node].cores[0]->shard;
}

/* Whether the backup has the value that add_sets() gives the first key. */
static bool has_backup(const struct story *story, uint32_t size)
{
	static struct text wanted, found;
	const struct wire_descriptor descriptor = {
		partition_version(shard_partition(shard_at(story, 2), 0)), .size = size
	};
	const char *key = key_of(0, 0);
	struct proxy_local_value near;

	wanted.size = 0;
	add_value(&wanted, size, size);
	if (!proxy_local_value_find(story->cluster.nodes[2].cores[0], (const uint8_t *)key,
				    (uint32_t)strlen(key), &descriptor, &near))
		return false;
	proxy_local_value_copy(&near, 0, (uint8_t *)found.bytes);
	return memcmp(found.bytes, wanted.bytes, size) == 0;
}

static void a_write_at_its_owner_is_one_operation(void)
{
	FOR_EACH_DIALECT()
	{
		add_sealed_backup(story);
		add_sets(story, 0, 1, 100000);
		add_sets(story, 3, 1, 1000000);
		finish(story);
		CU_ASSERT_EQUAL(count_at(story, 0, COUNT_OP_SET), 2);
		CU_ASSERT_EQUAL(count_at(story, 0, COUNT_OP_PUT_PART), 0);
		CU_ASSERT(count_at(story, 2, COUNT_DATAGRAMS_OPENED) > 100000 / LARGE_PART_SIZE);
		CU_ASSERT(has_backup(story, 100000));
	}
}

static void a_value_that_its_stream_cannot_take_goes_in_parts(void)
{
	struct story *story = begin(&resp_dialect);

	add_sealed_backup(story);
	add_sets(story, 0, 1, 1000000);
	finish(story);
	CU_ASSERT(count_at(story, 0, COUNT_OP_PUT_PART) > 100);
	CU_ASSERT(has_backup(story, 1000000));
	end(story);
}

/* For one of these sizes, the COPY with the value's parts is as long as that of one full part. */
static void other_copies_may_have_the_size_of_a_part(void)
{
	struct story *story = begin(&resp_dialect);

	add_sealed_backup(story);
	for (uint32_t size = LARGE_PART_SIZE - 200; size <= LARGE_PART_SIZE + 1; size++) {
		add_sets(story, 0, 1, size);
		finish(story);
		CU_ASSERT_FATAL(has_backup(story, size));
	}
	end(story);
}

static void a_silent_backup_holds_only_the_parts_in_its_stream(void)
{
	for (uint32_t returns = 0; returns < 2; returns++) {
		struct story *story = begin(&resp_dialect);
		struct shard *shard = shard_at(story, 0);

		add_sealed_backup(story);
		deaf_node = 2;
		add_sets(story, 0, 1, 10 * LARGE_PART_SIZE);
		add_sets(story, 3, 1, 100000);
		make_trips(story, 10);
		shard_flush(shard, 0, 0);
		shard_flush(shard, 3, 0);
		for (uint32_t i = 0; i < 20; i++) {
			make_trip(story);
			unit_node_settle_once(&story->cluster.nodes[0]);
		}
		CU_ASSERT_EQUAL(shard->held_bytes, 10 * (LARGE_PART_SIZE + LARGE_PART_OVERHEAD));
		CU_ASSERT_EQUAL(shard->retired_bytes, 0);
		if (returns)
			deaf_node = UNIT_CLUSTER_NODES_MAX;
		else
			order(story, 0, 2, PARTITION_COPY_END);
		finish(story);
		CU_ASSERT_EQUAL(shard->held_bytes, 0);
		end(story);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_values_of_a_pipeline_travel_together),
		UNIT_TEST(a_queried_read_that_touches_gets_its_value),
		UNIT_TEST(a_queried_read_that_touches_gets_no_later_value),
		UNIT_TEST(the_commands_of_one_key_keep_their_order),
		UNIT_TEST(values_go_ahead_only_within_their_share_of_the_memory),
		UNIT_TEST(readers_of_one_version_share_a_transfer),
		UNIT_TEST(a_backup_takes_the_bytes_from_its_own_memory),
		UNIT_TEST(only_the_described_version_of_a_copy_is_near),
		UNIT_TEST(a_silent_owner_gets_one_window_and_holds_up_no_other),
		UNIT_TEST(parts_wait_for_a_silent_backup_and_let_others_pass),
		UNIT_TEST(a_refused_value_asks_with_one_part),
		UNIT_TEST(long_replies_to_writes_are_repeated_after_a_loss),
		UNIT_TEST(long_replies_that_wait_for_a_backup_are_not_lost),
		UNIT_TEST(a_read_without_memory_lets_the_core_sleep),
		UNIT_TEST(a_step_that_begins_again_frees_its_replies),
		UNIT_TEST(replies_that_cannot_leave_yet_leave_room_for_the_first_one),
		UNIT_TEST(appends_to_one_value_take_turns),
		UNIT_TEST(a_limited_wait_allows_for_an_owner_that_is_slow_now),
		UNIT_TEST(an_upload_outlasts_losses_while_its_owner_answers_others),
		UNIT_TEST(a_slow_owner_is_asked_again_for_what_did_not_fit),
		UNIT_TEST(a_write_that_has_waited_too_long_for_its_window_is_not_sent),
		UNIT_TEST(an_append_whose_client_has_left_loses_its_turn),
		UNIT_TEST(a_socket_may_take_any_share_of_a_reply),
		UNIT_TEST(unexpected_long_replies_displace_no_lost_one),
		UNIT_TEST(hundreds_of_writes_for_a_silent_backup_let_others_pass),
		UNIT_TEST(a_write_at_its_owner_is_one_operation),
		UNIT_TEST(a_value_that_its_stream_cannot_take_goes_in_parts),
		UNIT_TEST(other_copies_may_have_the_size_of_a_part),
		UNIT_TEST(a_silent_backup_holds_only_the_parts_in_its_stream),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("front_large", tests);
}
