/* SPDX-License-Identifier: BSD-3-Clause */
/* DBSIZE needs one request for each partition, and listings take long pages and share memory. */
#include "dataplane/resp/resp_key.h"
#include "tests/unit/dataplane/resp/resp_story.h"

static uint64_t requests_for_keys(const struct story *story)
{
	uint64_t count = 0;

	for (uint32_t i = 0; i < story->cluster.node_count; i++)
		count += unit_node_counter(&story->cluster.nodes[i], "op_keys");
	return count;
}

/* Checks the replies, and returns how many KEYS operations the owners have executed for them. */
static uint64_t cost_of(struct story *story, const char *input, const char *expected)
{
	const uint64_t before = requests_for_keys(story);

	check(story, input, expected);
	return requests_for_keys(story) - before;
}

/* Stores so many keys of 'size' digits in partition 1, which node 1 owns. */
static void fill(struct story *story, uint32_t count, int size, const char *options)
{
	/* The background work that enlarges the index would also sweep, so few keys get none. */
	const bool needs_larger_index = count > 2000;

	for (uint32_t i = 0; count > 0; i++) {
		char key[WIRE_KEY_SIZE_MAX + 1];
		uint8_t room[WIRE_KEY_SIZE_MAX];
		const int length = snprintf(key, sizeof(key), "%0*u", size, i);
		const struct resp_word stored = resp_key_build(
			story->resp.database,
			(struct resp_word){ (uint8_t *)key, (uint32_t)length }, room);

		if (wire_partition_of(stored.at, stored.size, UNIT_CLUSTER_PARTITIONS) != 1)
			continue;
		check(story, text("SET %s v %s\n", key, options), "+OK ");
		count--;
		if (needs_larger_index)
			unit_node_turn(&story->cluster.nodes[1]);
	}
}

static struct story *begin_with_segments(void)
{
	struct story *story = begin_sized(&resp_dialect, 2, 2, true);

	share_partitions(story);
	return story;
}

static void each_database_is_counted_without_a_scan(void)
{
	struct story *story = begin_with_segments();

	fill(story, 1100, 8, "");
	check(story, "SET \"\\xff\\x01a\" 0\nSCRIPT LOAD 'return 1'\nSELECT 15\n", "+OK ~ +OK ");
	fill(story, 200, 8, "EX 100");
	check(story, set_large("large", 100000), "+OK ");
	CU_ASSERT_EQUAL(cost_of(story, "DBSIZE\n", ":201 "), UNIT_CLUSTER_PARTITIONS);
	check(story, "SET large 1\nHSET h f v\nDBSIZE\nDEL h large\nDBSIZE\n",
	      "+OK :1 :202 :2 :200 ");
	CU_ASSERT_EQUAL(cost_of(story, "SELECT 1\nDBSIZE\nSELECT 0\nDBSIZE\n", "+OK :0 +OK :1101 "),
			2 * UNIT_CLUSTER_PARTITIONS);
	unit_cluster_move_data(&story->cluster, 1, 1, 0, 3);
	unit_cluster_agree(&story->cluster, 1, 0, 3);
	check(story, "DBSIZE\nSELECT 15\nDBSIZE\n", ":1101 +OK :200 ");
	end(story);
}

/* No sweep runs in these stories, so expired and flushed items stay in memory. */
static void a_small_database_is_counted_without_its_expired_keys(void)
{
	struct story *story = begin_with_segments();

	fill(story, 1100, 8, "");
	check(story, "SELECT 1\n", "+OK ");
	fill(story, 20, 8, "PX 900");
	fill(story, 5, 8, "PX 100");
	unit_cluster_advance(&story->cluster, 100);
	check(story, "DBSIZE\n", ":15 ");
	unit_cluster_advance(&story->cluster, 800);
	check(story, "DBSIZE\nSELECT 2\nSET a 1\nSET b 1 PX 50\nDBSIZE\n", ":0 +OK +OK +OK :2 ");
	unit_cluster_advance(&story->cluster, 50);
	check(story, "DBSIZE\n", ":1 ");
	end(story);
}

static void a_large_database_is_not_scanned_for_its_expired_keys(void)
{
	struct story *story = begin_with_segments();

	fill(story, 300, 8, "");
	fill(story, 5, 8, "PX 100");
	unit_cluster_advance(&story->cluster, 100);
	CU_ASSERT_EQUAL(cost_of(story, "DBSIZE\n", ":300 "), UNIT_CLUSTER_PARTITIONS);
	end(story);
}

/* The manual gives these limits. They count all keys of the partition, and expired ones too. */
static void a_small_database_is_exact_up_to_a_size_of_its_partition(void)
{
	struct story *story = begin_with_segments();

	fill(story, 4096 - 256, 8, "");
	check(story, "SELECT 1\n", "+OK ");
	fill(story, 256, 8, "");
	fill(story, 6, 8, "PX 100");
	unit_cluster_advance(&story->cluster, 100);
	check(story, "DBSIZE\nSELECT 0\n", ":250 +OK ");
	fill(story, 1, 9, "");
	CU_ASSERT_EQUAL(cost_of(story, "SELECT 1\nDBSIZE\n", "+OK :256 "), UNIT_CLUSTER_PARTITIONS);
	end(story);
}

/* The new keys replace flushed items that would have expired earlier. */
static void keys_that_replace_flushed_ones_expire_from_the_count(void)
{
	struct story *story = begin_with_segments();

	fill(story, 5, 8, "PX 100");
	check(story, "FLUSHALL\n", "+OK ");
	fill(story, 5, 8, "PX 200");
	unit_cluster_advance(&story->cluster, 200);
	check(story, "DBSIZE\n", ":0 ");
	end(story);
}

static void flushed_keys_never_count(void)
{
	struct story *story = begin_with_segments();

	fill(story, 600, 8, "");
	check(story, "SELECT 1\n", "+OK ");
	fill(story, 600, 8, "");
	check(story, "FLUSHDB\nDBSIZE\n", "+OK :0 ");
	fill(story, 7, 8, "");
	check(story, "DBSIZE\nSELECT 0\n", ":7 +OK ");
	CU_ASSERT_EQUAL(cost_of(story, "DBSIZE\n", ":600 "), UNIT_CLUSTER_PARTITIONS);
	check(story, "FLUSHALL\nDBSIZE\n", "+OK :0 ");
	fill(story, 3, 8, "");
	check(story, "DBSIZE\nSELECT 1\nDBSIZE\n", ":3 +OK :0 ");
	end(story);
}

/* The keys take 21,000 bytes, which are three long pages. */
static void a_listing_takes_long_pages(void)
{
	struct story *story = begin_with_segments();

	fill(story, 1000, 20, "");
	CU_ASSERT_EQUAL(cost_of(story, "KEYS *\n", "*1000 ~"), UNIT_CLUSTER_PARTITIONS + 2);
	CU_ASSERT_EQUAL(cost_of(story, "SCAN 0 COUNT 2000\n", "*2 $1 0 *1000 ~"),
			UNIT_CLUSTER_PARTITIONS + 2);
	check(story, "SCAN 0 COUNT 100\n", "*2 $~ *100 ~");
	end(story);
}

/* Like an earlier release, this SCAN asks for at most 64 keys. A short page has eight of these. */
static void an_earlier_release_gets_short_pages(void)
{
	struct story *story = begin_with_segments();

	fill(story, 64, 240, "");
	CU_ASSERT_EQUAL(cost_of(story, "SCAN 1 COUNT 64\n", "*2 $~ *64 ~"), 8);
	end(story);
}

/* ---- long keys ---- */

#define UNDECIDED "-ERR the pattern cannot be decided~shorter keys "

static void a_pattern_that_needs_the_end_of_a_long_key_is_refused(void)
{
	static const struct {
		const char *pattern;
		const char *reply;
	} cases[] = {
		{ "*", "*2 ~" },
		{ "page:*", "*2 ~" },
		{ "p?[a-h]e:0*", "*1 $2~" },
		{ "*:00*", "*1 $2~" },
		{ "page:*?", "*2 ~" },
		{ "user:*:7", "*0 " },
		{ "page:[a-z]*7", "*1 $12 page:a:user7 " },
		{ "page:?:user7", "*1 $12 page:a:user7 " },
		{ "page:*:user7", UNDECIDED },
		{ "*user*", UNDECIDED },
		{ "*7", UNDECIDED },
		{ "'page:*\\*'", UNDECIDED },
		{ "page:*[*]", UNDECIDED },
	};
	struct story *story = begin(2, 1);

	for (uint32_t database = 0; database < 2; database++) {
		check(story, text("SELECT %u\nSET page:a:user7 x\nKEYS *7\n", database),
		      "+OK +OK *1 ~");
		check(story, text("SET page:%0300u:user7 x\n", 0u), "+OK ");
		for (uint32_t i = 0; i < RTE_DIM(cases); i++)
			check(story, text("KEYS %s\n", cases[i].pattern), cases[i].reply);
		check(story, "SCAN 0 MATCH page:*:user7 COUNT 100\n", UNDECIDED);
		check(story, "SCAN 0 MATCH page:*:user7 COUNT 100 TYPE hash\n", "*2 $1 0 *0 ");
		check(story, text("KEYS page:%0210u*\n", 0u), "*1 ~");
		check(story, text("KEYS page:%0213u*\n", 0u), UNDECIDED);
		check(story, text("KEYS page:%0300u:user7\n", 0u), "*1 ~");
		check(story, text("KEYS page:%0300u:user8\n", 0u), "*0 ");
		check(story, text("KEYS page:%0300u:user?\n", 0u), UNDECIDED);
	}
	end(story);
}

static uint32_t draw(uint64_t *state, uint32_t count)
{
	*state = *state * UINT64_C(6364136223846793005) + 1;
	return (uint32_t)(*state >> 33) % count;
}

/* Makes a pattern from the key: it replaces some bytes by wildcards, and may end early. */
static struct resp_word draw_pattern(uint64_t *state, struct resp_word key, uint8_t *room)
{
	static const char *const pieces[] = { "*", "*", "?", "[ab]", "[^a]", "\\*", "b", "*?" };
	const uint32_t end = draw(state, 2) ? key.size : draw(state, key.size);
	uint8_t *at = room;

	for (uint32_t i = 0; i < end; i++) {
		if (draw(state, 150) > 0) {
			*at++ = key.at[i];
			continue;
		}
		at = (uint8_t *)stpcpy((char *)at, pieces[draw(state, RTE_DIM(pieces))]);
		i += at[-1] == '*' ? draw(state, 300) : 0;
	}
	if (draw(state, 2))
		at = (uint8_t *)stpcpy((char *)at, pieces[draw(state, RTE_DIM(pieces))]);
	return (struct resp_word){ room, (uint32_t)(at - room) };
}

static void a_decided_pattern_agrees_with_the_whole_key(void)
{
	uint32_t counts[RESP_KEY_UNDECIDED + 1] = {}, wrong_count = 0;
	uint64_t state = 1;

	for (uint32_t i = 0; i < 30000; i++) {
		uint8_t bytes[300], room[WIRE_KEY_SIZE_MAX], pattern_room[RESP_PATTERN_SIZE_MAX];
		const struct resp_word key = { bytes, 240 + draw(&state, 60) };
		const uint8_t database = (uint8_t)draw(&state, 2);

		for (uint32_t j = 0; j < key.size; j++)
			bytes[j] = (uint8_t)"aaab\xff"[draw(&state, 5)];
		const struct resp_word pattern = draw_pattern(&state, key, pattern_room);

		/* Half of the keys differ in one byte from the one that the pattern was made for. */
		bytes[draw(&state, key.size)] ^= (uint8_t)(3 * draw(&state, 2));
		const enum resp_key_match match = resp_key_match_stored(
			database, resp_key_stored(database, key, room), pattern);

		counts[match]++;
		wrong_count += match != RESP_KEY_UNDECIDED &&
			       (match == RESP_KEY_MATCHES) != resp_key_matches(key, pattern);
	}
	CU_ASSERT_EQUAL(wrong_count, 0);
	for (uint32_t i = 0; i < RTE_DIM(counts); i++)
		CU_ASSERT(counts[i] > 1000);
}

/* ---- several clients at once ---- */

struct client {
	struct resp_session session;
	size_t done;
	bool is_answered;
	/* These are the first bytes of the reply. */
	char head[64];
};

static void run_client(struct client *client, const char *input)
{
	static uint8_t bytes[OUTPUT_SIZE];
	struct front_output output;
	bool has_room;

	do {
		output = (struct front_output){ .bytes = bytes, .size = sizeof(bytes) };
		has_room = front_session_run(&client->session.front, (const uint8_t *)input,
					     strlen(input), &client->done, &output);
		if (!client->head[0])
			memcpy(client->head, bytes, RTE_MIN(output.used, sizeof(client->head) - 1));
	} while (!has_room);
	client->is_answered = client->head[0] && !client->session.front.first;
}

/* Another client's value leaves less room in the reply than a long key would take in a listing. */
static void a_count_fits_at_the_end_of_a_datagram(void)
{
	struct story *story = begin(2, 1);
	struct client other = { 0 };
	char key[16];

	check(story, set_large(key_in(1, key), 1150), "+OK ");
	front_session_init(&other.session.front, &story->host, &resp_dialect);
	run_client(&other, text("GET %s\n", key));
	CU_ASSERT_EQUAL(cost_of(story, "DBSIZE\n", ":1 "), UNIT_CLUSTER_PARTITIONS);
	resp_dialect.close(&other.session.front);
	end(story);
}

/* All clients send the command at once, with the memory budget of a node of 32 MB. Their replies
 * would take many times that. Returns how many replies are like 'expected'.
 */
static uint32_t list_at_once(uint32_t count, const char *input, const char *expected)
{
	struct story *story = begin_with_segments();
	struct client *clients = calloc(count, sizeof(*clients));
	uint32_t answered = 0, good = 0;

	CU_ASSERT_PTR_NOT_NULL_FATAL(clients);
	fill(story, 3000, 240, "");
	story->host.large_size_max = 2u << 20;
	for (uint32_t i = 0; i < count; i++)
		front_session_init(&clients[i].session.front, &story->host, &resp_dialect);
	for (uint32_t turns = 0; turns < 100000 && answered < count; turns++) {
		answered = 0;
		for (uint32_t i = 0; i < count; i++) {
			run_client(&clients[i], input);
			answered += clients[i].is_answered;
		}
		turn(story);
	}
	for (uint32_t i = 0; i < count; i++) {
		good += is_like(clients[i].head, expected);
		resp_dialect.close(&clients[i].session.front);
	}
	free(clients);
	end(story);
	return good;
}

static void many_scans_share_the_memory_for_their_replies(void)
{
	CU_ASSERT_EQUAL(list_at_once(300, "SCAN 0 COUNT 3000\n", "*2\r\n~"), 300);
}

static void many_listings_of_all_keys_wait_their_turn(void)
{
	CU_ASSERT_EQUAL(list_at_once(30, "KEYS *\n", "*3000\r\n~"), 30);
}

/* Takes all memory that is not kept for the listing whose turn it is. */
static void *take_memory(struct story *story)
{
	void *block = front_block_calloc(&story->host, HEARD_SIZE + FRONT_STAGE_SIZE);

	CU_ASSERT_PTR_NOT_NULL_FATAL(block);
	return block;
}

/* A page has 34 of these keys. */
static void a_scan_ends_early_while_memory_is_short(void)
{
	struct story *story = begin_with_segments();
	void *block;

	fill(story, 200, 240, "");
	block = take_memory(story);
	check(story, "SCAN 1 COUNT 200\n", "*2 $~ *33 ~");
	front_block_free(&story->host, block);
	check(story, "SCAN 1 COUNT 200\n", "*2 $~ *200 ~");
	end(story);
}

/* The other client stands still while its listing has the turn. */
static void a_listing_waits_for_memory_until_its_deadline(void)
{
	struct story *story = begin_with_segments();
	struct client other = { 0 };
	void *block;

	fill(story, 200, 240, "");
	front_session_init(&other.session.front, &story->host, &resp_dialect);
	run_client(&other, "KEYS *\n");
	give_text(story, "KEYS *\n");
	turn(story);
	block = take_memory(story);
	run_client(&other, "KEYS *\n");
	pass_ms(story, PROXY_DEADLINE_MS - 100);
	CU_ASSERT_PTR_NOT_NULL(story->front.first);
	pass_ms(story, 200);
	check(story, "", "-OOM ~");
	resp_dialect.close(&other.session.front);
	front_block_free(&story->host, block);
	end(story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_database_is_counted_without_a_scan),
		UNIT_TEST(a_small_database_is_counted_without_its_expired_keys),
		UNIT_TEST(a_large_database_is_not_scanned_for_its_expired_keys),
		UNIT_TEST(a_small_database_is_exact_up_to_a_size_of_its_partition),
		UNIT_TEST(keys_that_replace_flushed_ones_expire_from_the_count),
		UNIT_TEST(flushed_keys_never_count),
		UNIT_TEST(a_listing_takes_long_pages),
		UNIT_TEST(an_earlier_release_gets_short_pages),
		UNIT_TEST(a_pattern_that_needs_the_end_of_a_long_key_is_refused),
		UNIT_TEST(a_decided_pattern_agrees_with_the_whole_key),
		UNIT_TEST(a_count_fits_at_the_end_of_a_datagram),
		UNIT_TEST(many_scans_share_the_memory_for_their_replies),
		UNIT_TEST(many_listings_of_all_keys_wait_their_turn),
		UNIT_TEST(a_scan_ends_early_while_memory_is_short),
		UNIT_TEST(a_listing_waits_for_memory_until_its_deadline),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("resp_scan", tests);
}
