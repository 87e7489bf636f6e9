/* SPDX-License-Identifier: BSD-3-Clause */
/* DBSIZE needs one request for each partition, and listings take long pages. */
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

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_database_is_counted_without_a_scan),
		UNIT_TEST(a_small_database_is_counted_without_its_expired_keys),
		UNIT_TEST(a_large_database_is_not_scanned_for_its_expired_keys),
		UNIT_TEST(flushed_keys_never_count),
		UNIT_TEST(a_listing_takes_long_pages),
		UNIT_TEST(an_earlier_release_gets_short_pages),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("resp_scan", tests);
}
