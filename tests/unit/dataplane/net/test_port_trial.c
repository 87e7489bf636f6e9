/* SPDX-License-Identifier: BSD-3-Clause */
/* Cards whose queues work, or do not, at rest and under load. */
#include "dataplane/net/port_trial.h"

#include "tests/unit/unit.h"

/* A card that has 'real' transmit queues, whatever it says; clients give each real queue 'load' frames between two looks. */
struct card {
	uint16_t queues, real;
	uint64_t load;
	uint64_t late; /* looks until the card's counter follows, as some update it now and then */
};

/* Runs the trial to its end; returns the queues that were found to work. */
static uint16_t working_queues(const struct card *card, uint32_t *looks)
{
	struct port_trial_counts counts = { 0 };
	enum port_trial_verdict verdict;
	struct port_trial trial;
	uint64_t sent = 0;

	port_trial_start(&trial, card->queues, &counts);
	for (*looks = 1;; (*looks)++) {
		for (uint16_t queue = 0; queue < card->queues; queue++) {
			uint64_t given = card->load + (queue == trial.queue);

			counts.given[queue] += given;
			sent += queue < card->real ? given : 0;
		}
		if (card->late == 0 || *looks % card->late == 0)
			counts.sent = sent;
		verdict = port_trial_look(&trial, &counts);
		if (verdict != PORT_TRIAL_GOES_ON)
			break;
		CU_ASSERT_FATAL(*looks < 10000);
	}
	CU_ASSERT_EQUAL(port_trial_look(&trial, &counts), verdict);
	return trial.queue;
}

static void queues_that_work_pass_at_once(void)
{
	const struct card card = { .queues = 8, .real = 8 }, busy = { 8, 8, 1000, 0 };
	uint32_t looks;

	CU_ASSERT_EQUAL(working_queues(&card, &looks), 8);
	CU_ASSERT_EQUAL(looks, 8);
	CU_ASSERT_EQUAL(working_queues(&busy, &looks), 8);
	CU_ASSERT_EQUAL(looks, 8);
}

static void a_queue_that_the_card_does_not_have_is_found(void)
{
	const struct card card = { .queues = 4, .real = 1 };
	uint32_t looks;

	CU_ASSERT_EQUAL(working_queues(&card, &looks), 1);
	CU_ASSERT_EQUAL(looks, 1 + PORT_TRIAL_SILENT_LOOKS);
}

static void a_counter_that_lags_condemns_no_queue(void)
{
	const struct card card = { .queues = 4, .real = 4, .late = 5 };
	uint32_t looks;

	CU_ASSERT_EQUAL(working_queues(&card, &looks), 4);
}

/* Nobody can tell who sent what: the queue is believed. */
static void a_queue_that_is_never_alone_is_believed(void)
{
	const struct card card = { .queues = 2, .real = 1, .load = 10 };
	uint32_t looks;

	CU_ASSERT_EQUAL(working_queues(&card, &looks), 2);
	CU_ASSERT_EQUAL(looks, 1 + PORT_TRIAL_LOOKS_MAX);
}

static void queues_that_a_driver_may_not_count_are_not_tried(void)
{
	const struct card card = { .queues = 20, .real = 16 };
	uint32_t looks;

	working_queues(&card, &looks);
	CU_ASSERT_EQUAL(looks, 16);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(queues_that_work_pass_at_once),
		UNIT_TEST(a_queue_that_the_card_does_not_have_is_found),
		UNIT_TEST(a_counter_that_lags_condemns_no_queue),
		UNIT_TEST(a_queue_that_is_never_alone_is_believed),
		UNIT_TEST(queues_that_a_driver_may_not_count_are_not_tried),
		{ NULL, NULL },
	};

	return unit_run("port_trial", tests);
}
