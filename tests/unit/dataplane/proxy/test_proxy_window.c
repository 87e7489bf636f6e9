/* SPDX-License-Identifier: BSD-3-Clause */
/* Who gets the bytes of a window, and how its size follows answers and losses. */
#include "dataplane/proxy/proxy_window.h"

#include <string.h>

#include "dataplane/core/request_local.h"
#include "tests/unit/unit.h"

#define PART 8192u
#define SIZE (128 * PART)
#define CLAIMS 200u

static struct proxy_window window;
static struct proxy_claim claims[CLAIMS];
static uint32_t made_count;
static const struct proxy_claim *last_granted;

static void note_grant(struct proxy_claim *claim, void *context)
{
	(void)context;
	last_granted = claim;
}

static void begin(void)
{
	memset(&window, 0, sizeof(window));
	made_count = 0;
	last_granted = NULL;
	proxy_window_limit(&window, SIZE);
}

/* Returns how many of 'count' new claims are granted at once. */
static uint32_t claim_many(uint8_t kind, uint32_t size, uint32_t count)
{
	uint32_t granted = 0;

	for (uint32_t i = 0; i < count; i++) {
		claims[made_count] = (struct proxy_claim){
			.granted = note_grant, .size = size, .size_min = PART, .kind = kind
		};
		granted += proxy_window_claim(&window, &claims[made_count++], 0);
	}
	return granted;
}

static void claims_wait_in_their_order(void)
{
	begin();
	CU_ASSERT_EQUAL(claim_many(PROXY_CLAIM_TRANSFER, 20 * PART, 6), 4);
	CU_ASSERT_EQUAL(claim_many(PROXY_CLAIM_TRANSFER, PART, 1), 0);
	CU_ASSERT(proxy_window_grant(&window, 1, NULL) && !last_granted);
	proxy_window_release(&window, &claims[1]);
	CU_ASSERT(proxy_window_grant(&window, 1, NULL) && last_granted == &claims[4]);
	proxy_window_release(&window, &claims[5]);
	CU_ASSERT(!proxy_window_grant(&window, 1, NULL) && last_granted == &claims[6]);
}

static void each_kind_leaves_room_to_the_other(void)
{
	begin();
	CU_ASSERT_EQUAL(claim_many(PROXY_CLAIM_TRANSFER, 32 * PART, 10), 3);
	CU_ASSERT_EQUAL(claim_many(PROXY_CLAIM_DATAGRAM, PART, 50), 32);
	begin();
	CU_ASSERT_EQUAL(claim_many(PROXY_CLAIM_DATAGRAM, PART, 150), 96);
	CU_ASSERT_EQUAL(claim_many(PROXY_CLAIM_TRANSFER, 16 * PART, 10), 2);
}

static void short_transfers_are_limited_by_their_count(void)
{
	begin();
	CU_ASSERT_EQUAL(claim_many(PROXY_CLAIM_TRANSFER, PART, 90), PROXY_WINDOW_TRANSFERS_MAX);
}

static void a_claim_without_progress_loses_its_bytes(void)
{
	begin();
	claim_many(PROXY_CLAIM_TRANSFER, 32 * PART, 10);
	proxy_window_renew(&window, &claims[0], 32 * PART, 10);
	proxy_window_grant(&window, REQUEST_LOCAL_REPEAT_MS - 1, NULL);
	CU_ASSERT_PTR_NULL(last_granted);
	proxy_window_grant(&window, REQUEST_LOCAL_REPEAT_MS, NULL);
	CU_ASSERT_PTR_EQUAL(last_granted, &claims[4]);
	proxy_window_renew(&window, &claims[1], 32 * PART, REQUEST_LOCAL_REPEAT_MS);
	CU_ASSERT_EQUAL(claims[1].size, PART);
}

static void trouble_halves_it_and_answers_restore_it(void)
{
	begin();
	proxy_window_note_trouble(&window, 100);
	proxy_window_note_trouble(&window, 101);
	CU_ASSERT_EQUAL(window.size, SIZE / 2);
	for (uint32_t ms = 100; ms < 1000; ms++)
		proxy_window_note_trouble(&window, ms);
	CU_ASSERT_EQUAL(window.size, PROXY_WINDOW_SIZE_MIN);
	claim_many(PROXY_CLAIM_TRANSFER, 32 * PART, 1);
	CU_ASSERT_EQUAL(claims[0].size, PART);
	for (uint32_t i = 0; i < 1000; i++)
		proxy_window_note_answer(&window, PART, 1000, 1000);
	CU_ASSERT_EQUAL(window.size, SIZE);
}

static void a_long_way_gets_a_long_wait(void)
{
	begin();
	for (uint64_t ms = 0; ms < 3000; ms += 10)
		proxy_window_note_answer(&window, PART, ms, ms + 80);
	CU_ASSERT(proxy_window_wait_ms(&window) > 2 * 80 && window.shortest_ms >= 79);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(claims_wait_in_their_order),
		UNIT_TEST(each_kind_leaves_room_to_the_other),
		UNIT_TEST(short_transfers_are_limited_by_their_count),
		UNIT_TEST(a_claim_without_progress_loses_its_bytes),
		UNIT_TEST(trouble_halves_it_and_answers_restore_it),
		UNIT_TEST(a_long_way_gets_a_long_wait),
		{ NULL, NULL },
	};

	return unit_run("core_window", tests);
}
