/* SPDX-License-Identifier: BSD-3-Clause */
/* Cards that bring each worker its packets, that spread them, and that lose some. */
#include "dataplane/net/port_probe.h"

#include "tests/unit/unit.h"

/* What becomes of a probe. */
#define LOST 0xffffu

/* A card, and the way to another node. */
struct card {
	uint16_t ports, queues;
	uint16_t (*queue_of)(const struct card *card, uint16_t port, uint32_t target);
	uint32_t deaf_targets; /* the first so many do not answer */
	uint16_t still_worker; /* that makes no turns, and answers nothing; 0 = none */
	uint32_t late;         /* rounds until an answer comes */
};

static uint16_t by_rule(const struct card *card, uint16_t port, uint32_t target)
{
	(void)target;
	return port % card->queues;
}

static uint16_t by_hash(const struct card *card, uint16_t port, uint32_t target)
{
	return (uint16_t)((port * 7u + target * 5u + 3u) % card->queues);
}

static uint16_t without_the_last(const struct card *card, uint16_t port, uint32_t target)
{
	return port + 1u == card->queues ? LOST : by_rule(card, port, target);
}

static uint16_t without_port_2(const struct card *card, uint16_t port, uint32_t target)
{
	return port == 2 ? LOST : by_rule(card, port, target);
}

/* Sends the probes of the present round: what comes back is in 'counts' at once, or 'late' rounds later. */
static void answer(const struct card *card, const struct port_probe *probe,
		   struct port_probe_counts *counts)
{
	uint32_t round = probe->round - card->late;

	for (uint16_t port = 0; port < card->ports; port++) {
		uint16_t queue = card->queue_of(card, port, probe->target);
		bool is_still = card->still_worker && port == card->still_worker;

		counts->turns[port] += !is_still;
		if (queue != LOST && !is_still && probe->target > card->deaf_targets &&
		    port_probe_wants(probe, port) && probe->round >= probe->first + card->late)
			port_probe_came(&counts->came[port], round | PORT_PROBE_MARK,
					queue != port);
	}
}

/* Looks until there is a verdict, 200 times at most. */
static enum port_probe_verdict verdict_of(const struct card *card, struct port_probe *probe)
{
	struct port_probe_counts counts = { 0 };
	enum port_probe_verdict verdict = PORT_PROBE_GOES_ON;

	*probe = (struct port_probe){ 0 };
	port_probe_start(probe, card->ports, card->queues);
	for (int look = 0; look < 200 && verdict == PORT_PROBE_GOES_ON; look++) {
		answer(card, probe, &counts);
		verdict = port_probe_look(probe, &counts);
	}
	CU_ASSERT_EQUAL(port_probe_look(probe, &counts), verdict);
	return verdict;
}

static void a_card_that_keeps_to_its_rules_is_right_at_once(void)
{
	const struct card card = { .ports = 8, .queues = 8, .queue_of = by_rule };
	struct port_probe probe;

	CU_ASSERT_EQUAL(verdict_of(&card, &probe), PORT_PROBE_RIGHT);
	CU_ASSERT_EQUAL(probe.round, 1 + PORT_PROBE_PASSES);
}

static void a_card_that_goes_by_a_hash_is_mixed(void)
{
	const struct card card = { .ports = 2, .queues = 2, .queue_of = by_hash };
	struct port_probe probe;

	CU_ASSERT_EQUAL(verdict_of(&card, &probe), PORT_PROBE_MIXED);
	CU_ASSERT_EQUAL(probe.round, 1 + PORT_PROBE_PASSES);
}

static void workers_without_a_queue_are_always_passed_their_packets(void)
{
	const struct card card = { .ports = 8, .queues = 4, .queue_of = by_rule };
	struct port_probe probe;

	CU_ASSERT_EQUAL(verdict_of(&card, &probe), PORT_PROBE_RIGHT);
}

static void a_queue_that_loses_packets_is_found(void)
{
	const struct card card = { .ports = 4, .queues = 4, .queue_of = without_the_last };
	struct port_probe probe;

	CU_ASSERT_EQUAL(verdict_of(&card, &probe), PORT_PROBE_LOST);
	CU_ASSERT_EQUAL(probe.lost_port, 3);
	CU_ASSERT_EQUAL(probe.round, 1 + PORT_PROBE_ROUNDS_LOST);
	CU_ASSERT_EQUAL(port_probe_fewer_queues(&probe), 3);
}

/* Fewer queues each time, until the card can no longer be the cause. */
static void what_one_queue_does_not_receive_the_network_has_lost(void)
{
	struct card card = { .ports = 4, .queues = 4, .queue_of = without_port_2 };
	struct port_probe probe;

	CU_ASSERT_EQUAL(verdict_of(&card, &probe), PORT_PROBE_LOST);
	CU_ASSERT_EQUAL_FATAL(card.queues = port_probe_fewer_queues(&probe), 2);
	CU_ASSERT_EQUAL(verdict_of(&card, &probe), PORT_PROBE_LOST);
	CU_ASSERT_EQUAL_FATAL(card.queues = port_probe_fewer_queues(&probe), 1);
	CU_ASSERT_EQUAL(verdict_of(&card, &probe), PORT_PROBE_LOST);
	CU_ASSERT_EQUAL(port_probe_fewer_queues(&probe), 0);
}

static void nodes_that_do_not_answer_say_nothing_of_the_card(void)
{
	const struct card deaf = { 4, 4, by_rule, .deaf_targets = 1000 };
	const struct card some_deaf = { 4, 4, by_rule, .deaf_targets = 5 };
	struct port_probe probe;

	CU_ASSERT_EQUAL(verdict_of(&deaf, &probe), PORT_PROBE_GOES_ON);
	CU_ASSERT_EQUAL(verdict_of(&some_deaf, &probe), PORT_PROBE_RIGHT);
}

static void a_worker_that_stands_still_loses_nothing(void)
{
	const struct card card = { 4, 4, by_rule, .still_worker = 2 };
	struct port_probe probe;

	CU_ASSERT_EQUAL(verdict_of(&card, &probe), PORT_PROBE_GOES_ON);
}

static void late_answers_count(void)
{
	const struct card card = { 4, 4, by_rule, .late = 3 };
	struct port_probe probe;

	CU_ASSERT_EQUAL(verdict_of(&card, &probe), PORT_PROBE_RIGHT);
}

/* Answers to the trial before must not decide the next one. */
static void a_new_trial_begins_anew(void)
{
	struct card card = { .ports = 4, .queues = 4, .queue_of = by_hash };
	struct port_probe_counts counts = { 0 };
	struct port_probe probe;

	CU_ASSERT_EQUAL(verdict_of(&card, &probe), PORT_PROBE_MIXED);
	port_probe_start(&probe, 4, 4);
	for (uint16_t port = 0; port < 4; port++)
		port_probe_came(&counts.came[port], (probe.first - 1) | PORT_PROBE_MARK, true);
	CU_ASSERT_EQUAL(port_probe_look(&probe, &counts), PORT_PROBE_GOES_ON);
	CU_ASSERT_EQUAL(probe.done, 0);
}

static void a_few_dozen_packets_of_clients_are_proof(void)
{
	CU_ASSERT_EQUAL(port_probe_judge_clients(0, 0), PORT_PROBE_GOES_ON);
	CU_ASSERT_EQUAL(port_probe_judge_clients(100, 10), PORT_PROBE_GOES_ON);
	CU_ASSERT_EQUAL(port_probe_judge_clients(100, 40), PORT_PROBE_MIXED);
	CU_ASSERT_EQUAL(port_probe_judge_clients(5000, 3), PORT_PROBE_RIGHT);
	CU_ASSERT_EQUAL(port_probe_judge_clients(5000, 2500), PORT_PROBE_MIXED);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_card_that_keeps_to_its_rules_is_right_at_once),
		UNIT_TEST(a_card_that_goes_by_a_hash_is_mixed),
		UNIT_TEST(workers_without_a_queue_are_always_passed_their_packets),
		UNIT_TEST(a_queue_that_loses_packets_is_found),
		UNIT_TEST(what_one_queue_does_not_receive_the_network_has_lost),
		UNIT_TEST(nodes_that_do_not_answer_say_nothing_of_the_card),
		UNIT_TEST(a_worker_that_stands_still_loses_nothing),
		UNIT_TEST(late_answers_count),
		UNIT_TEST(a_new_trial_begins_anew),
		UNIT_TEST(a_few_dozen_packets_of_clients_are_proof),
		{ NULL, NULL },
	};

	return unit_run("port_probe", tests);
}
