/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks in virtual time that reads go on while a node holds back writes whose replica is silent. */
#include "tests/unit/dataplane/client/fake_server.h"
#include "tests/unit/unit.h"

static constexpr uint64_t GAP_US = 100;
static constexpr uint64_t CALLS = 9000;

/* A node answers no datagram that has a write of the value "held". */
static bool hold_writes(struct fake_server *, struct fake_port *, const struct wire_header *,
			const uint8_t *bytes, size_t size)
{
	const uint8_t *at = bytes + WIRE_HEADER_SIZE;
	struct wire_request_op op;

	while ((at = wire_request_op_read(at, bytes + size, &op))) {
		if (op.opcode == WIRE_SET && op.value[0] == 'h')
			return true;
	}
	return false;
}

struct load {
	uint32_t writes_percent;
	/* This many calls are made at once. */
	uint32_t burst;
	uint32_t patience_ms;
};

static void enqueue(struct fake_server *fake, uint64_t tag, bool is_write)
{
	const uint32_t key = (uint32_t)(unit_random(&fake->random) % 1000);
	struct godwit_operation operation = { GODWIT_OP_GET, &key, sizeof(key), .value = nullptr };

	if (is_write) {
		operation.opcode = GODWIT_OP_SET;
		operation.value = key % 2 ? "held" : "free";
		operation.value_size = 4;
	}
	CU_ASSERT_EQUAL_FATAL(godwit_enqueue(fake->client, &operation, 1, tag, nullptr), 1);
}

/* Returns the percentage of reads that are answered before their callers cancel them. */
static uint32_t answered_percent(struct load load)
{
	const uint64_t waiting_max = load.patience_ms * UINT64_C(1000) / GAP_US;
	struct fake_server *fake = fake_server_create(2, 1, 64);
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	static bool is_write[CALLS];
	uint32_t reads = 0, answered = 0;
	struct godwit_completion done;

	options.timeout_ms = 8000;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
	fake->round_trip_us = 100;
	fake->intercept = hold_writes;
	godwit_set_patience(fake->client, load.patience_ms);
	for (uint64_t tag = 0; tag < CALLS; tag++) {
		const uint64_t until_us = fake->now_us + GAP_US * load.burst;

		is_write[tag] = unit_random(&fake->random) % 100 < load.writes_percent;
		reads += !is_write[tag];
		enqueue(fake, tag, is_write[tag]);
		if (tag >= waiting_max)
			godwit_cancel_tags(fake->client, &(uint64_t){ tag - waiting_max }, 1);
		while (tag % load.burst == 0 && fake->now_us < until_us) {
			while (godwit_collect(fake->client, &done, 1) > 0)
				answered += !is_write[done.tag] &&
					    done.result.status <= GODWIT_NOT_FOUND;
			client_wait(fake->client, until_us);
		}
	}
	fake_server_destroy(fake);
	return 100 * answered / reads;
}

static void reads_pass_writes_that_wait_for_a_replica(void)
{
	for (uint32_t percent = 2; percent <= 50; percent *= 5) {
		for (uint32_t burst = 5; burst <= 80; burst *= 4) {
			CU_ASSERT(answered_percent((struct load){ percent, burst, 50 }) >= 90);
			CU_ASSERT(answered_percent((struct load){ percent, burst, 200 }) >= 90);
		}
	}
}

static void count_writes(void *context, const struct godwit_result *result)
{
	*(uint32_t *)context += result->status == GODWIT_OK;
}

static void read_again(void *context, const struct godwit_result *result)
{
	static const struct godwit_operation get = { GODWIT_OP_GET, "k", 1, .value = nullptr };

	if (result->status != GODWIT_CLOSED)
		godwit_submit(context, &get, read_again, context);
}

/* The window has one request, and readers always wait for it. */
static void writes_keep_their_turn_among_reads(void)
{
	static const struct godwit_operation set = { GODWIT_OP_SET, "k", 1, .value = "v",
						     .value_size = 1 };
	struct fake_server *fake = fake_server_create(1, 1, 4);
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	uint32_t written = 0;

	options.in_flight_max = 1;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
	fake->round_trip_us = 1000;
	client_session_part_reads(fake->client, fake->client->map.home);
	for (uint32_t i = 0; i < 500; i++) {
		read_again(fake->client, &(struct godwit_result){ .status = GODWIT_OK });
		if (i % 5 == 0)
			godwit_submit(fake->client, &set, count_writes, &written);
	}
	for (const uint64_t until_us = fake->now_us + 50000; fake->now_us < until_us;)
		client_wait(fake->client, until_us);
	CU_ASSERT_EQUAL(written, 100);
	fake_server_destroy(fake);
}

static void note_status(void *context, const struct godwit_result *result)
{
	*(enum godwit_status *)context = result->status;
}

/* The parts of a large value are such reads. */
static void a_read_that_needs_its_own_datagram_passes_too(void)
{
	static const struct godwit_operation get = { GODWIT_OP_GET, "k", 1, .value = nullptr };
	static const struct godwit_operation set = { GODWIT_OP_SET, "k", 1, .value = "held",
						     .value_size = 4 };
	struct fake_server *fake = fake_server_create(1, 1, 4);
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	enum godwit_status status = GODWIT_BUSY;
	uint32_t written = 0;

	options.in_flight_max = 1;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, &options), GODWIT_OK);
	fake->intercept = hold_writes;
	for (uint32_t i = 0; i < 2; i++) {
		godwit_submit(fake->client, &set, count_writes, &written);
		godwit_flush(fake->client);
	}
	godwit_submit(fake->client, &get, note_status, &status);
	TAILQ_LAST(&fake->client->live, client_operation_list)->is_alone = true;
	for (const uint64_t until_us = fake->now_us + 30000; fake->now_us < until_us;)
		client_wait(fake->client, until_us);
	CU_ASSERT_EQUAL(status, GODWIT_NOT_FOUND);
	fake_server_destroy(fake);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(reads_pass_writes_that_wait_for_a_replica),
		UNIT_TEST(writes_keep_their_turn_among_reads),
		UNIT_TEST(a_read_that_needs_its_own_datagram_passes_too),
		{ nullptr, nullptr },
	};

	return unit_run("client_reads_first", tests);
}
