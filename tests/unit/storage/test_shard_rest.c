/* SPDX-License-Identifier: BSD-3-Clause */
/* A shard tells its owner how long it may sleep, and when the housekeeper is needed. */
#include "storage/shard_rest.h"

#include "tests/unit/storage/shard_fixture.h"

struct scene {
	struct fixture fixture;
	struct shard_rest rest;
	bool is_eager; /* the housekeeper works after each turn */
};

static void scene_begin(struct scene *scene)
{
	struct fixture_options options = { .memory_bytes = 32 << 20, .partition_count = 4 };

	*scene = (struct scene){ 0 };
	fixture_open(&scene->fixture, &options);
	shard_set_now(scene->fixture.shard, scene->fixture.now_ms);
}

static void put(struct scene *scene, uint64_t number, uint64_t expires_at_ms)
{
	struct shard_batch batch;
	struct fixture_key key;

	fixture_batch_one(&scene->fixture, &batch, &key, number);
	CU_ASSERT_EQUAL(fixture_batch_put(&scene->fixture, &batch, 0, number, 1, expires_at_ms),
			STATUS_OK);
}

static uint64_t due_ms(struct scene *scene)
{
	return shard_rest_due_ms(&scene->rest, scene->fixture.shard, scene->fixture.now_ms);
}

static bool wants_housekeeping(struct scene *scene)
{
	return shard_rest_wants_housekeeping(&scene->rest, scene->fixture.shard);
}

static struct shard_stats stats_of(const struct scene *scene)
{
	struct shard_stats stats;

	shard_stats(scene->fixture.shard, &stats);
	return stats;
}

/* The housekeeper works only if it is told. Returns whether it was. */
static bool make_turn(struct scene *scene)
{
	struct fixture *fixture = &scene->fixture;

	shard_background(fixture->shard, fixture->now_ms, FIXTURE_WORK_MAX);
	if (!wants_housekeeping(scene) && !scene->is_eager)
		return false;
	fixture_grace(fixture);
	while (shard_housekeeping(fixture->shard))
		;
	return true;
}

/* An owner that makes a turn only when the shard asks for one, until 'end_ms' at most. Returns how often it woke. */
static uint32_t sleep_until(struct scene *scene, uint64_t end_ms)
{
	struct fixture *fixture = &scene->fixture;
	uint32_t sleeps = 0;

	for (uint32_t turn = 0; turn < 100000; turn++) {
		uint64_t due;

		make_turn(scene);
		if (shard_rest_is_behind(fixture->shard))
			continue;
		due = due_ms(scene);
		if (due >= end_ms)
			return sleeps;
		fixture->now_ms = due > fixture->now_ms ? due : fixture->now_ms + 1;
		sleeps++;
	}
	CU_FAIL("the shard never settles");
	return sleeps;
}

static uint32_t sleep_until_settled(struct scene *scene)
{
	return sleep_until(scene, UINT64_MAX);
}

static void the_housekeeper_is_told_of_new_items_and_until_old_ones_are_free(void)
{
	struct scene scene;

	scene_begin(&scene);
	CU_ASSERT_FALSE(wants_housekeeping(&scene));
	put(&scene, 1, 0);
	CU_ASSERT_TRUE(wants_housekeeping(&scene));
	CU_ASSERT_FALSE(wants_housekeeping(&scene));
	CU_ASSERT_EQUAL(due_ms(&scene), UINT64_MAX);
	put(&scene, 1, 0);
	for (uint32_t i = 0; i < 2; i++) {
		CU_ASSERT_FALSE(wants_housekeeping(&scene));
		CU_ASSERT_EQUAL(due_ms(&scene), scene.fixture.now_ms + SHARD_REST_COLLECT_MS);
		scene.fixture.now_ms += SHARD_REST_COLLECT_MS;
		shard_set_now(scene.fixture.shard, scene.fixture.now_ms);
		CU_ASSERT_TRUE(wants_housekeeping(&scene));
	}
	sleep_until_settled(&scene);
	CU_ASSERT_EQUAL(stats_of(&scene).retired_pending, 0);
	fixture_close(&scene.fixture);
}

struct load {
	uint32_t per_ms; /* writes */
	uint32_t keys;
	uint64_t writes;
	uint32_t refused;
	uint32_t rings;
};

/* The owner would sleep after the writes of each millisecond. */
static void write_for(struct scene *scene, struct load *load, uint32_t ms)
{
	struct fixture *fixture = &scene->fixture;

	load->rings = 0;
	for (uint64_t end_ms = fixture->now_ms + ms; fixture->now_ms < end_ms; fixture->now_ms++) {
		for (uint32_t i = 0; i < load->per_ms; i++)
			load->refused +=
				fixture_put(fixture, load->writes++ % load->keys, 1) != STATUS_OK;
		load->rings += make_turn(scene);
		due_ms(scene);
	}
}

static void a_light_load_seldom_wakes_the_housekeeper(void)
{
	struct load load = { .per_ms = 1, .keys = 100 };
	struct scene scene;

	scene_begin(&scene);
	write_for(&scene, &load, 10000);
	CU_ASSERT_EQUAL(load.refused, 0);
	CU_ASSERT_TRUE(load.rings < 120);
	CU_ASSERT_TRUE(stats_of(&scene).retired_pending <= UINT64_C(2) * SHARD_REST_COLLECT_MS);
	fixture_close(&scene.fixture);
}

static void a_heavy_load_leaves_little_retired(void)
{
	struct load load = { .per_ms = 200, .keys = 100 };
	struct scene scene;

	scene_begin(&scene);
	for (uint32_t ms = 0; ms < 2000; ms++) {
		write_for(&scene, &load, 1);
		CU_ASSERT_TRUE_FATAL(stats_of(&scene).retired_pending < 1000);
	}
	fixture_close(&scene.fixture);
}

/* A heavy load overfills a cache, and a light one follows. The rings are those of the light one. */
static struct load overfill_cache(bool is_eager)
{
	const struct fixture_options options = { .memory_bytes = 8 << 20,
						 .partition_count = 4,
						 .eviction = EVICTION_ON };
	struct load load = { .per_ms = 50, .keys = UINT32_MAX };
	struct scene scene = { .is_eager = is_eager };

	fixture_open(&scene.fixture, &options);
	write_for(&scene, &load, 6000);
	CU_ASSERT_TRUE(stats_of(&scene).evicted > 0);
	load.per_ms = 1;
	write_for(&scene, &load, 10000);
	fixture_close(&scene.fixture);
	return load;
}

static void a_full_cache_collects_only_what_no_write_waits_for(void)
{
	const struct load collected = overfill_cache(false), eager = overfill_cache(true);

	CU_ASSERT_TRUE(collected.refused <= eager.refused);
	CU_ASSERT_TRUE(collected.rings < eager.rings / 20);
}

/* While anything is retired, such a store answers RETRY in place of NO_SPACE. */
static void a_full_store_collects_nothing(void)
{
	const struct fixture_options options = { .memory_bytes = 8 << 20, .partition_count = 4 };
	struct load load = { .per_ms = 50, .keys = UINT32_MAX };
	struct scene scene = { 0 };

	fixture_open(&scene.fixture, &options);
	write_for(&scene, &load, 4000);
	CU_ASSERT_TRUE(load.refused > 0);
	for (uint64_t number = 0; number < UINT64_C(3) * SHARD_REST_COLLECT_MS; number++) {
		CU_ASSERT_EQUAL(fixture_remove(&scene.fixture, number), STATUS_OK);
		CU_ASSERT_TRUE(due_ms(&scene) <= scene.fixture.now_ms + 1);
		CU_ASSERT_TRUE_FATAL(make_turn(&scene));
		scene.fixture.now_ms++;
	}
	fixture_close(&scene.fixture);
}

static void items_expire_while_their_owner_sleeps(void)
{
	struct scene scene;
	uint64_t expiry_ms;

	scene_begin(&scene);
	expiry_ms = scene.fixture.now_ms + 10000;
	put(&scene, 1, expiry_ms);
	CU_ASSERT_TRUE(sleep_until_settled(&scene) < 200);
	CU_ASSERT_EQUAL(stats_of(&scene).expired, 1);
	CU_ASSERT_TRUE(scene.fixture.now_ms < expiry_ms + 4500);
	fixture_close(&scene.fixture);
}

/* A sweep without pauses wakes its owner 6,000 times or more. Slots cannot tell 30 days from the past. */
static void distant_expiries_seldom_wake_their_owner(void)
{
	struct scene scene;
	uint64_t expiry_ms;

	scene_begin(&scene);
	expiry_ms = scene.fixture.now_ms + 600000;
	put(&scene, 1, expiry_ms);
	put(&scene, 2, expiry_ms + UINT64_C(30) * 86400000);
	CU_ASSERT_TRUE(sleep_until(&scene, expiry_ms) < 1000);
	CU_ASSERT_EQUAL(stats_of(&scene).expired, 0);
	sleep_until(&scene, expiry_ms + 4500);
	CU_ASSERT_EQUAL(stats_of(&scene).expired, 1);
	fixture_close(&scene.fixture);
}

/* Also when it takes the place of another, so that their number stays. */
static void a_new_expiry_ends_the_pause_of_the_sweep(void)
{
	struct scene scene;

	scene_begin(&scene);
	put(&scene, 1, scene.fixture.now_ms + 600000);
	sleep_until(&scene, scene.fixture.now_ms + 100000);
	CU_ASSERT_TRUE(due_ms(&scene) > scene.fixture.now_ms + 10000);
	put(&scene, 1, scene.fixture.now_ms + 100);
	sleep_until(&scene, scene.fixture.now_ms + 4600);
	CU_ASSERT_EQUAL(stats_of(&scene).expired, 1);
	fixture_close(&scene.fixture);
}

static void rest_partitions(struct scene *scene, bool is_resting)
{
	for (uint32_t p = 0; p < 4; p++)
		partition_rest(shard_partition(scene->fixture.shard, p), is_resting);
}

static void what_expired_in_a_resting_partition_goes_soon_afterwards(void)
{
	struct scene scene;

	scene_begin(&scene);
	put(&scene, 1, scene.fixture.now_ms + 1000);
	rest_partitions(&scene, true);
	sleep_until(&scene, scene.fixture.now_ms + 100000);
	CU_ASSERT_EQUAL(stats_of(&scene).expired, 0);
	rest_partitions(&scene, false);
	sleep_until(&scene, scene.fixture.now_ms + 4500);
	CU_ASSERT_EQUAL(stats_of(&scene).expired, 1);
	fixture_close(&scene.fixture);
}

static void a_flush_that_is_to_come_ends_the_sleep(void)
{
	struct scene scene;
	uint64_t at_ms;

	scene_begin(&scene);
	at_ms = scene.fixture.now_ms + 300;
	put(&scene, 1, 0);
	for (uint32_t p = 0; p < 4; p++)
		shard_flush(scene.fixture.shard, p, at_ms);
	make_turn(&scene);
	CU_ASSERT_EQUAL(due_ms(&scene), at_ms);
	sleep_until_settled(&scene);
	CU_ASSERT_EQUAL(stats_of(&scene).pool.items, 0);
	fixture_close(&scene.fixture);
}

static void an_index_grows_without_a_sleep_between_its_steps(void)
{
	struct scene scene;
	uint64_t count = 0;

	scene_begin(&scene);
	while (count < 20000 || !stats_of(&scene).is_growing) {
		put(&scene, count++, 0);
		fixture_turn(&scene.fixture);
	}
	CU_ASSERT_TRUE(sleep_until_settled(&scene) < 10);
	CU_ASSERT_FALSE(stats_of(&scene).is_growing);
	fixture_close(&scene.fixture);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_housekeeper_is_told_of_new_items_and_until_old_ones_are_free),
		UNIT_TEST(a_light_load_seldom_wakes_the_housekeeper),
		UNIT_TEST(a_heavy_load_leaves_little_retired),
		UNIT_TEST(a_full_cache_collects_only_what_no_write_waits_for),
		UNIT_TEST(a_full_store_collects_nothing),
		UNIT_TEST(items_expire_while_their_owner_sleeps),
		UNIT_TEST(distant_expiries_seldom_wake_their_owner),
		UNIT_TEST(a_new_expiry_ends_the_pause_of_the_sweep),
		UNIT_TEST(what_expired_in_a_resting_partition_goes_soon_afterwards),
		UNIT_TEST(a_flush_that_is_to_come_ends_the_sleep),
		UNIT_TEST(an_index_grows_without_a_sleep_between_its_steps),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("shard_rest", tests);
}
