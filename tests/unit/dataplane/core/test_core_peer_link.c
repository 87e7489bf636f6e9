/* SPDX-License-Identifier: BSD-3-Clause */
/* Links to other nodes: asked port by port, silent after some PINGs without an answer, and back. */
#include "dataplane/core/core_peer_link.h"

#include "tests/unit/unit.h"

#define T0 UINT64_C(1000000)

/* Asks 'count' times, a second apart, and answers those to ports below 'open_count'. */
static void run(struct peer_link *link, uint64_t *now_ms, uint32_t count, uint16_t open_count)
{
	for (uint32_t i = 0; i < count; i++) {
		*now_ms += PEER_LINK_ASK_MS;
		CU_ASSERT_TRUE(peer_link_ask(link, 4, false, *now_ms));
		if (link->worker < open_count)
			peer_link_answered(link, link->asked);
	}
}

static void a_new_link_is_not_silent_before_it_was_asked_in_vain(void)
{
	struct peer_link link = { 0 };
	uint64_t now_ms = T0;

	CU_ASSERT_FALSE(peer_link_is_silent(&link));
	run(&link, &now_ms, PEER_LINK_MISSED_MAX, 0);
	CU_ASSERT_FALSE(peer_link_is_silent(&link));
	run(&link, &now_ms, 1, 0);
	CU_ASSERT_TRUE(peer_link_is_silent(&link));
}

static void pings_keep_their_distance(void)
{
	struct peer_link link = { 0 };
	uint32_t count = 0;

	for (uint64_t ms = 0; ms < 10000; ms += 10)
		count += peer_link_ask(&link, 4, false, T0 + ms);
	CU_ASSERT_EQUAL(count, 10000 / PEER_LINK_ASK_MS);
}

static void all_ports_are_asked_in_turn(void)
{
	struct peer_link link = { 0 };
	uint64_t now_ms = T0;

	for (uint32_t i = 0; i < 9; i++) {
		run(&link, &now_ms, 1, 4);
		CU_ASSERT_EQUAL(link.worker, i % 4);
		CU_ASSERT_FALSE(peer_link_is_silent(&link));
	}
}

/* A firewall that lets the first port through is no data network. */
static void one_closed_port_makes_it_silent_until_it_opens(void)
{
	struct peer_link link = { 0 };
	uint64_t now_ms = T0;

	run(&link, &now_ms, 20, 3);
	CU_ASSERT_TRUE(peer_link_is_silent(&link));
	CU_ASSERT_EQUAL(link.worker, 3);
	run(&link, &now_ms, 2, 4);
	CU_ASSERT_FALSE(peer_link_is_silent(&link));
}

static void a_late_answer_of_another_port_says_nothing(void)
{
	struct peer_link link = { 0 };
	uint64_t now_ms = T0;

	run(&link, &now_ms, 1, 1);
	for (uint32_t i = 0; i < PEER_LINK_MISSED_MAX + 1; i++) {
		run(&link, &now_ms, 1, 0);
		peer_link_answered(&link, 1);
	}
	CU_ASSERT_TRUE(peer_link_is_silent(&link));
}

/* One second of loss must not do, as when a link is full. */
static void a_node_in_doubt_is_silent_after_two_seconds(void)
{
	struct peer_link link = { 0 };
	uint64_t now_ms = T0;

	run(&link, &now_ms, 1, 4);
	CU_ASSERT_EQUAL(peer_link_reach(&link), PEER_ANSWERS);
	for (uint64_t ms = 100; ms <= 2100; ms += 10) {
		CU_ASSERT_NOT_EQUAL(peer_link_reach(&link), PEER_SILENT);
		peer_link_ask(&link, 4, true, now_ms + ms);
	}
	CU_ASSERT_EQUAL(peer_link_reach(&link), PEER_SILENT);
	peer_link_answered(&link, link.asked);
	CU_ASSERT_EQUAL(peer_link_reach(&link), PEER_ANSWERS);
}

static void a_replayed_answer_makes_no_node_silent(void)
{
	struct peer_link link = { 0 };
	uint64_t now_ms = T0;

	for (uint32_t i = 0; i < 3 * PEER_LINK_URGENT_MISSED_MAX; i++) {
		run(&link, &now_ms, 1, 4);
		peer_link_answered(&link, 1);
		CU_ASSERT_FALSE(peer_link_is_silent(&link));
	}
}

static void an_idle_link_of_many_workers_gets_one_ping_a_second(void)
{
	struct peer_link link = { .own_workers = 32 };
	uint32_t count = 0;

	for (uint64_t ms = T0; ms < T0 + 100000; ms += 10) {
		count += peer_link_ask(&link, 32, false, ms);
		count += peer_flow_ask(&link.flow_test, 32, 32, ms);
		peer_link_answered(&link, link.asked);
	}
	CU_ASSERT_EQUAL(count, 100);
}

/* The first port is closed, and a bond that hashes the ports has a dead leg. */
static void a_dead_flow_among_many_is_found_in_five_seconds(void)
{
	struct peer_flow_test test = { 0 };
	const struct peer_flow *control = &test.flows[PEER_FLOW_CONTROL];

	peer_flow_report(&test, (struct peer_flow){ 0, 0 });
	for (uint64_t ms = T0; ms < T0 + 5000; ms += 10) {
		if (peer_flow_ask(&test, 32, 32, ms) && control->from != 0 &&
		    (control->from ^ control->to) & 1)
			peer_flow_answered(&test, peer_flow_sequence(&test, PEER_FLOW_CONTROL));
	}
	CU_ASSERT(peer_flow_is_dead(&test));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_new_link_is_not_silent_before_it_was_asked_in_vain),
		UNIT_TEST(pings_keep_their_distance),
		UNIT_TEST(all_ports_are_asked_in_turn),
		UNIT_TEST(one_closed_port_makes_it_silent_until_it_opens),
		UNIT_TEST(a_late_answer_of_another_port_says_nothing),
		UNIT_TEST(a_node_in_doubt_is_silent_after_two_seconds),
		UNIT_TEST(a_replayed_answer_makes_no_node_silent),
		UNIT_TEST(an_idle_link_of_many_workers_gets_one_ping_a_second),
		UNIT_TEST(a_dead_flow_among_many_is_found_in_five_seconds),
		{ NULL, NULL },
	};

	return unit_run("core_peer_link", tests);
}
