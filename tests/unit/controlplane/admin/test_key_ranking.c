/* SPDX-License-Identifier: BSD-3-Clause */
/* The keys that are asked for most are found among many that are not. */
#include "controlplane/admin/key_ranking.h"

#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "tests/unit/unit.h"

static void add(struct key_ranking *ranking, const char *key, double weight)
{
	key_ranking_add(ranking, (const uint8_t *)key, (uint8_t)strlen(key), weight);
}

static bool is_key(const struct ranked_key *ranked, const char *key)
{
	return ranked->key_size == strlen(key) && memcmp(ranked->key, key, ranked->key_size) == 0;
}

static void few_keys_are_counted_exactly(void)
{
	struct key_ranking *ranking = key_ranking_create(1);
	struct ranked_key top[4];

	CU_ASSERT_EQUAL(key_ranking_top(ranking, top, 4), 0);
	add(ranking, "b", 2);
	add(ranking, "a", 1);
	add(ranking, "ab", 5);
	add(ranking, "a", 3);
	CU_ASSERT_EQUAL_FATAL(key_ranking_top(ranking, top, 4), 3);
	CU_ASSERT_TRUE(is_key(&top[0], "ab") && top[0].weight == 5);
	CU_ASSERT_TRUE(is_key(&top[1], "a") && top[1].weight == 4);
	CU_ASSERT_TRUE(is_key(&top[2], "b") && top[2].weight == 2);
	CU_ASSERT_EQUAL(key_ranking_weight(ranking), 11);
	key_ranking_fade(ranking, 0.5);
	CU_ASSERT_EQUAL(key_ranking_weight(ranking), 5.5);
	CU_ASSERT_EQUAL(key_ranking_top(ranking, top, 1), 1);
	CU_ASSERT_EQUAL(top[0].weight, 2.5);
	key_ranking_destroy(ranking);
}

/* Key n is asked for as often as 1/n says, among 50,000; every tenth request is for a key of its own. */
static uint32_t draw(uint64_t *random, uint32_t number)
{
	double u = (double)(unit_random(random) >> 11) / 9007199254740992.0;

	return number % 10 == 0 ? 1000000 + number : (uint32_t)pow(50000, u);
}

static void hot_keys_stand_out_of_a_stream(void)
{
	struct key_ranking *ranking = key_ranking_create(2);
	static uint32_t counts[50001];
	struct ranked_key top[20];
	uint64_t random = 3;

	for (uint32_t i = 0; i < 300000; i++) {
		uint32_t number = draw(&random, i);
		char key[16];

		snprintf(key, sizeof(key), "key%u", number);
		add(ranking, key, 1);
		if (number <= 50000)
			counts[number]++;
	}
	CU_ASSERT_EQUAL(key_ranking_weight(ranking), 300000);
	CU_ASSERT_EQUAL_FATAL(key_ranking_top(ranking, top, 20), 20);
	for (uint32_t i = 0; i < 20; i++) {
		uint32_t number = 0;
		char key[KEY_SIZE_MAX + 1] = "";

		memcpy(key, top[i].key, top[i].key_size);
		sscanf(key, "key%u", &number);
		CU_ASSERT_TRUE_FATAL(number >= 1 && number <= 25);
		CU_ASSERT_TRUE(top[i].weight <= counts[number]);
		CU_ASSERT_TRUE(top[i].weight >= counts[number] - 300000.0 / KEY_RANKING_SIZE);
	}
	key_ranking_destroy(ranking);
}

static void new_keys_take_the_places_of_light_ones(void)
{
	struct key_ranking *ranking = key_ranking_create(4);
	struct ranked_key top[2];
	char key[16];

	add(ranking, "heavy", 1000);
	for (uint32_t i = 0; i < 20 * KEY_RANKING_SIZE; i++) {
		snprintf(key, sizeof(key), "once%u", i);
		add(ranking, key, 1);
	}
	CU_ASSERT_EQUAL(key_ranking_top(ranking, top, 2), 2);
	CU_ASSERT_TRUE(is_key(&top[0], "heavy") && top[0].weight == 1000);
	CU_ASSERT_EQUAL(top[1].weight, 1); /* what others left to it is not certain */
	key_ranking_destroy(ranking);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(few_keys_are_counted_exactly),
		UNIT_TEST(hot_keys_stand_out_of_a_stream),
		UNIT_TEST(new_keys_take_the_places_of_light_ones),
		{ 0 },
	};

	return unit_run("key_ranking", tests);
}
