/* SPDX-License-Identifier: BSD-3-Clause */
/* The transfer of a large value, against a node of one value that refuses, shortens, reorders and overwrites. */
#include "dataplane/wire/wire_transfer.h"

#include "storage/base/prng.h"
#include "tests/unit/unit.h"

#define SIZE 50001u
#define PART_SIZE 1000u
#define DEADLINE 100u
#define CLIENT_FLAGS 0xabcdu

static const struct wire_transfer_limits limits = { PART_SIZE, 8, DEADLINE };

struct world {
	struct wire_transfer transfer;
	struct wire_request_op whole;
	uint8_t mine[SIZE + WIRE_CLIENT_FLAGS_SIZE];
	uint32_t open_count;
	struct open_part {
		struct wire_transfer_part part;
		struct wire_request_op op;
		uint8_t value[WIRE_PUT_PART_SIZE + PART_SIZE];
	} open[WIRE_TRANSFER_WINDOW_MAX];

	uint64_t version;
	uint32_t total;
	uint32_t room; /* bytes of the value in one reply */
	uint32_t upload;
	uint32_t requests;
	uint32_t writes;
	uint8_t stored[SIZE];
	uint8_t uploaded[SIZE];
	uint8_t reply[PART_SIZE + 8];
};

static struct world world;

static void overwrite(uint32_t total)
{
	world.version++;
	world.total = total;
	for (uint32_t i = 0; i < total; i++)
		world.stored[i] = (uint8_t)(i % 251 + world.version);
}

static void begin(uint8_t opcode)
{
	memset(&world, 0, sizeof(world));
	world.room = PART_SIZE;
	world.whole = (struct wire_request_op){ .opcode = opcode,
						.flags = WIRE_CLIENT_FLAGS,
						.key = (const uint8_t *)"k",
						.key_size = 1,
						.value = world.mine };
	overwrite(SIZE);
	wire_transfer_init_read(&world.transfer, limits);
	if (opcode == WIRE_GET)
		return;
	for (uint32_t i = 0; i < SIZE; i++)
		world.mine[i] = (uint8_t)(i % 241);
	wire_put_u32(world.mine + SIZE, CLIENT_FLAGS);
	wire_transfer_init_write(&world.transfer, limits, SIZE, 1);
}

static void get_part(const struct wire_request_op *op, struct wire_reply_op *reply)
{
	struct wire_get_part get = wire_get_part_read(op->value);
	uint32_t size = get.size < world.room ? get.size : world.room;

	if ((op->flags & WIRE_HAS_VERSION) && op->version != world.version) {
		reply->status = WIRE_VERSION_MISMATCH;
		return;
	}
	if (get.offset > world.total) {
		reply->status = WIRE_BAD_REQUEST;
		return;
	}
	if (size > world.total - get.offset)
		size = world.total - get.offset;
	wire_put_u32(world.reply, world.total);
	memcpy(world.reply + WIRE_PART_TOTAL_SIZE, world.stored + get.offset, size);
	reply->value_size = WIRE_PART_TOTAL_SIZE + size;
	if (op->flags & WIRE_CLIENT_FLAGS) {
		wire_put_u32(world.reply + reply->value_size, CLIENT_FLAGS);
		reply->value_size += WIRE_CLIENT_FLAGS_SIZE;
		reply->flags = WIRE_REPLY_CLIENT_FLAGS;
	}
}

static struct wire_reply_op execute(const struct wire_request_op *op)
{
	struct wire_reply_op reply = { .version = world.version, .value = world.reply };

	if (op->opcode == WIRE_GET_PART) {
		get_part(op, &reply);
	} else if (op->opcode == WIRE_PUT_PART) {
		struct wire_put_part put = wire_put_part_read(op->value);

		CU_ASSERT_EQUAL(put.offset % put.part_size, 0);
		if (put.upload > world.upload) {
			world.upload = put.upload;
			memset(world.uploaded, 0, SIZE);
		}
		if (put.upload == world.upload)
			memcpy(world.uploaded + put.offset, op->value + WIRE_PUT_PART_SIZE,
			       op->value_size - WIRE_PUT_PART_SIZE);
	} else {
		CU_ASSERT_EQUAL(op->flags, WIRE_UPLOAD | WIRE_CLIENT_FLAGS);
		CU_ASSERT_EQUAL(wire_upload_read(op->value).upload, world.upload);
		CU_ASSERT_EQUAL(wire_get_u32(op->value + WIRE_UPLOAD_SIZE), CLIENT_FLAGS);
		memcpy(world.stored, world.uploaded, SIZE);
		world.writes++;
		reply.version = ++world.version;
	}
	return reply;
}

static void send_all(void)
{
	struct wire_transfer_part part;

	while (wire_transfer_next(&world.transfer, 0, &part)) {
		struct open_part *open = &world.open[world.open_count++];

		CU_ASSERT(world.open_count <= world.transfer.limits.window);
		open->part = part;
		open->op = wire_transfer_request(&world.transfer, &part, &world.whole, open->value);
		world.requests++;
	}
}

/* Answers open part 'i' with 'status'; WIRE_OK executes it. */
static enum wire_transfer_verdict answer(uint32_t i, uint8_t status)
{
	struct open_part open = world.open[i];
	struct wire_reply_op reply = { .status = status };
	struct wire_transfer_bytes bytes;
	enum wire_transfer_verdict verdict;

	world.open[i] = world.open[--world.open_count];
	open.op.value = open.value;
	if (status == WIRE_OK)
		reply = execute(&open.op);
	verdict = wire_transfer_take(&world.transfer, &open.part, &reply, &bytes);
	if (verdict == WIRE_TRANSFER_SIZED || verdict == WIRE_TRANSFER_BYTES)
		memcpy(world.mine + bytes.offset, bytes.bytes, bytes.size);
	CU_ASSERT_EQUAL(world.transfer.open, world.open_count);
	return verdict;
}

static void run_until(enum wire_transfer_state state)
{
	for (send_all(); world.transfer.state != state; send_all()) {
		CU_ASSERT_FATAL(world.open_count > 0);
		answer(0, WIRE_OK);
	}
}

static void finish(void)
{
	run_until(WIRE_TRANSFER_OVER);
	CU_ASSERT_EQUAL(world.transfer.status, WIRE_OK);
	CU_ASSERT_EQUAL(world.transfer.version, world.version);
	CU_ASSERT_EQUAL(world.transfer.total, world.total);
	CU_ASSERT(memcmp(world.mine, world.stored, world.total) == 0);
}

/* All parts are open, and the write is the last request. */
static void begin_eagerly(void)
{
	begin(WIRE_SET);
	world.transfer.is_eager = true;
	world.transfer.limits.window = WIRE_TRANSFER_WINDOW_MAX;
	send_all();
	CU_ASSERT_FATAL(wire_transfer_is_publication(&world.open[world.open_count - 1].part));
}

static void an_eager_write_that_came_too_early_repeats_only_what_is_missing(void)
{
	uint32_t requests;

	begin_eagerly();
	requests = world.requests;
	answer(world.open_count - 2, WIRE_RETRY);
	answer(world.open_count - 1, WIRE_NO_UPLOAD);
	finish();
	CU_ASSERT_EQUAL(world.requests, requests + 2);
	CU_ASSERT_EQUAL(world.writes, 1);
}

/* The repetition of a part may be refused after the write has succeeded. */
static void only_its_own_answer_ends_an_eager_write(void)
{
	begin_eagerly();
	answer(world.open_count - 2, WIRE_NO_SPACE);
	answer(world.open_count - 2, WIRE_OK);
	CU_ASSERT_EQUAL(world.transfer.state, WIRE_TRANSFER_PUBLISHING);
	answer(world.open_count - 1, WIRE_OK);
	CU_ASSERT(wire_transfer_is_over(&world.transfer) && world.transfer.status == WIRE_OK);
}

static void a_read_asks_for_each_part_once(void)
{
	begin(WIRE_GET);
	send_all();
	CU_ASSERT_EQUAL(world.open_count, 1);
	CU_ASSERT_EQUAL(answer(0, WIRE_OK), WIRE_TRANSFER_SIZED);
	finish();
	CU_ASSERT_EQUAL(world.requests, SIZE / PART_SIZE + 1);
	CU_ASSERT_EQUAL(world.transfer.client_flags, CLIENT_FLAGS);
}

static void short_parts_do_not_restart_a_read(void)
{
	begin(WIRE_GET);
	run_until(WIRE_TRANSFER_READING);
	world.room = 300;
	finish();
	CU_ASSERT_EQUAL(world.transfer.round, 0);
	CU_ASSERT_EQUAL(world.transfer.limits.part_size, 300);
}

static void a_replaced_value_is_read_anew(void)
{
	static const uint32_t totals[] = { 0, 1, PART_SIZE, SIZE };

	for (uint32_t i = 0; i < 4; i++) {
		begin(WIRE_GET);
		run_until(WIRE_TRANSFER_READING);
		overwrite(totals[i]);
		CU_ASSERT_EQUAL(answer(0, WIRE_OK), WIRE_TRANSFER_ANEW);
		finish();
		CU_ASSERT_EQUAL(world.transfer.round, 1);
	}
}

static void a_lost_upload_is_sent_again(void)
{
	begin(WIRE_SET);
	run_until(WIRE_TRANSFER_PUBLISHING);
	memset(world.uploaded, 0, SIZE);
	CU_ASSERT_EQUAL(answer(0, WIRE_NO_UPLOAD), WIRE_TRANSFER_ANEW);
	finish();
	CU_ASSERT_EQUAL(world.writes, 1);
}

static void a_refusal_is_the_result(void)
{
	begin(WIRE_CAS);
	run_until(WIRE_TRANSFER_PUBLISHING);
	answer(0, WIRE_VERSION_MISMATCH);
	CU_ASSERT_EQUAL(world.transfer.state, WIRE_TRANSFER_OVER);
	CU_ASSERT_EQUAL(world.transfer.status, WIRE_VERSION_MISMATCH);
	begin(WIRE_SET);
	send_all();
	answer(0, WIRE_NO_SPACE);
	answer(0, WIRE_BAD_REQUEST);
	CU_ASSERT_EQUAL(world.transfer.status, WIRE_NO_SPACE);
}

static void the_deadline_ends_all_but_a_write_that_was_sent(void)
{
	struct wire_transfer_part part;

	begin(WIRE_GET);
	run_until(WIRE_TRANSFER_READING);
	CU_ASSERT(!wire_transfer_next(&world.transfer, DEADLINE, &part));
	CU_ASSERT_EQUAL(world.transfer.state, WIRE_TRANSFER_LATE);
	begin(WIRE_SET);
	run_until(WIRE_TRANSFER_PUBLISHING);
	CU_ASSERT(!wire_transfer_next(&world.transfer, DEADLINE, &part));
	finish();
}

static void replies_that_make_no_sense_end_a_read(void)
{
	static const struct {
		uint32_t total, value_size;
		uint8_t status;
	} replies[] = {
		{ 10, 3, WIRE_BAD_REQUEST },
		{ 10, 4, WIRE_BAD_REQUEST },
		{ 10, 15, WIRE_BAD_REQUEST },
		{ SIZE, PART_SIZE + 5, WIRE_BAD_REQUEST },
		{ WIRE_TRANSFER_SIZE_MAX + 1, 100, WIRE_TOO_LARGE },
	};

	for (size_t i = 0; i < sizeof(replies) / sizeof(replies[0]); i++) {
		const struct wire_reply_op reply = { .value = world.reply,
						     .value_size = replies[i].value_size };
		struct wire_transfer_bytes bytes;

		begin(WIRE_GET);
		send_all();
		wire_put_u32(world.reply, replies[i].total);
		CU_ASSERT_EQUAL(
			wire_transfer_take(&world.transfer, &world.open[0].part, &reply, &bytes),
			WIRE_TRANSFER_TAKEN);
		CU_ASSERT_EQUAL(world.transfer.status, replies[i].status);
	}
}

static void make_trouble(struct prng *prng)
{
	uint32_t i = prng_below(prng, world.open_count);
	uint32_t size = WIRE_PART_SIZE_MIN + prng_below(prng, 700);
	uint32_t dice = prng_below(prng, 100);

	if (dice < 10) {
		answer(i, WIRE_RETRY);
	} else if (dice < 20) {
		wire_transfer_put_back(&world.transfer, &world.open[i].part);
		world.open[i] = world.open[--world.open_count];
	} else if (dice < 25) {
		world.transfer.limits.window = 1 + size % WIRE_TRANSFER_WINDOW_MAX;
	} else if (dice < 30) {
		world.room = size;
	} else if (dice < 32) {
		wire_transfer_resize(&world.transfer, size, world.transfer.upload + 1);
	} else {
		answer(i, WIRE_OK);
	}
}

static void any_order_and_any_trouble_give_the_value(void)
{
	for (uint64_t seed = 1; seed <= 400; seed++) {
		struct prng prng = { seed };

		begin(seed % 2 ? WIRE_GET : WIRE_SET);
		send_all();
		for (uint32_t step = 0; step < seed && world.open_count > 0; step++) {
			make_trouble(&prng);
			send_all();
		}
		finish();
		CU_ASSERT_EQUAL(world.writes, seed % 2 ? 0 : 1);
	}
}

static void a_right_guess_asks_for_all_parts_at_once(void)
{
	begin(WIRE_GET);
	overwrite(4500);
	world.transfer.guess = 5 * PART_SIZE;
	send_all();
	CU_ASSERT_EQUAL(world.requests, 5);
	while (world.open_count > 0)
		answer(world.open_count - 1, WIRE_OK);
	finish();
	CU_ASSERT_EQUAL(world.requests, 5);
}

static void any_guess_gives_one_version_of_the_value(void)
{
	for (uint32_t i = 0; i < 20 * 12 * 7 * 3; i++) {
		begin(WIRE_GET);
		overwrite(i % 20 * 500);
		world.transfer.guess = i / 20 % 12 * PART_SIZE;
		world.room = i % 11 == 0 ? 700 : PART_SIZE;
		send_all();
		answer(i % 7 % world.open_count, i % 13 == 0 ? WIRE_RETRY : WIRE_OK);
		if (i % 3 != 0 && !wire_transfer_is_over(&world.transfer))
			overwrite(world.total / (i % 3));
		finish();
	}
}

static void only_a_refusal_carries_a_descriptor(void)
{
	uint8_t value[WIRE_DESCRIPTOR_SIZE] = { 1 };
	struct wire_reply_op reply = { .status = WIRE_TOO_LARGE,
				       .value = value,
				       .value_size = sizeof(value) };

	wire_put_u32(value + 8, SIZE);
	CU_ASSERT_NOT_EQUAL(wire_descriptor_of(&reply).version, 0);
	reply.status = WIRE_OK;
	CU_ASSERT_EQUAL(wire_descriptor_of(&reply).version, 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_eager_write_that_came_too_early_repeats_only_what_is_missing),
		UNIT_TEST(only_its_own_answer_ends_an_eager_write),
		UNIT_TEST(a_read_asks_for_each_part_once),
		UNIT_TEST(a_right_guess_asks_for_all_parts_at_once),
		UNIT_TEST(any_guess_gives_one_version_of_the_value),
		UNIT_TEST(short_parts_do_not_restart_a_read),
		UNIT_TEST(a_replaced_value_is_read_anew),
		UNIT_TEST(a_lost_upload_is_sent_again),
		UNIT_TEST(a_refusal_is_the_result),
		UNIT_TEST(the_deadline_ends_all_but_a_write_that_was_sent),
		UNIT_TEST(replies_that_make_no_sense_end_a_read),
		UNIT_TEST(any_order_and_any_trouble_give_the_value),
		UNIT_TEST(only_a_refusal_carries_a_descriptor),
		{ NULL, NULL },
	};

	return unit_run("wire_transfer", tests);
}
