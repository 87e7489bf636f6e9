/* SPDX-License-Identifier: BSD-3-Clause */
/* Frames and control messages: round trips, truncation, corruption, malice. */
#include "controlplane/migration/legacy/sync_message.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <string.h>

static struct sync_message message_of_kind(enum sync_message_kind kind)
{
	return (struct sync_message){
		.kind = kind,
		.partition = 4095,
		.job = UINT64_C(0x0123456789abcdef),
		.attempt = 3,
		.sender = UINT64_C(0xfedcba9876543210),
		.generation = UINT64_MAX,
		.epoch = (1u << 24) - 1,
		.owner = UINT64_MAX,
		.items = UINT64_MAX,
		.item_bytes = UINT64_MAX,
		.reason = MIGRATION_OUT_OF_MEMORY,
		.busy_job = UINT64_MAX,
		.batch = UINT64_MAX,
		.delta = UINT64_MAX,
		.fence = UINT32_MAX,
		.digest = UINT64_MAX,
		.version = UINT64_MAX,
		.phase = SYNC_PHASE_SETTLED,
		.is_question = true,
	};
}

static bool messages_are_equal(const struct sync_message *a, const struct sync_message *b)
{
	return a->kind == b->kind && a->partition == b->partition && a->job == b->job &&
	       a->attempt == b->attempt && a->sender == b->sender &&
	       a->generation == b->generation && a->epoch == b->epoch && a->owner == b->owner &&
	       a->items == b->items && a->item_bytes == b->item_bytes && a->reason == b->reason &&
	       a->busy_job == b->busy_job && a->batch == b->batch && a->delta == b->delta &&
	       a->fence == b->fence && a->digest == b->digest && a->version == b->version &&
	       a->phase == b->phase && a->is_question == b->is_question;
}

static int decode_message(struct sync_message *message, const uint8_t *bytes, size_t size)
{
	struct sync_frame frame;
	int result = sync_frame_decode(&frame, bytes, size);

	return result != 0 ? result : sync_message_decode(message, &frame);
}

/* Encodes, decodes and returns the result. */
static int pass_message(const struct sync_message *message, struct sync_message *back)
{
	uint8_t bytes[SYNC_MESSAGE_FRAME_SIZE_MAX];

	return decode_message(back, bytes, sync_message_encode(message, bytes));
}

static void test_every_kind_of_message_comes_back_equal(void)
{
	for (uint32_t kind = SYNC_PREPARE; kind <= SYNC_MESSAGE_KIND_MAX; kind++) {
		struct sync_message message = message_of_kind((enum sync_message_kind)kind);
		struct sync_message back = { 0 };

		CU_ASSERT_EQUAL(pass_message(&message, &back), 0);
		CU_ASSERT(messages_are_equal(&message, &back));
	}
}

static void test_a_message_of_zeros_comes_back_equal(void)
{
	struct sync_message message = {
		.kind = SYNC_ACK, .job = 1, .attempt = 1, .sender = 1, .generation = 1
	};
	struct sync_message back = { 0 };

	CU_ASSERT_EQUAL(pass_message(&message, &back), 0);
	CU_ASSERT(messages_are_equal(&message, &back));
}

static void test_a_message_without_what_it_needs_is_refused(void)
{
	struct sync_message good = message_of_kind(SYNC_PREPARE);
	struct sync_message bad;
	struct sync_message back = { 0 };

#define REFUSES(change)                                                                            \
	do {                                                                                       \
		bad = good;                                                                        \
		change;                                                                            \
		CU_ASSERT_EQUAL(pass_message(&bad, &back), -EINVAL);                               \
	} while (0)
	REFUSES(bad.partition = 4096);
	REFUSES(bad.job = 0);
	REFUSES(bad.attempt = 0);
	REFUSES(bad.sender = 0);
	REFUSES(bad.generation = 0);
	REFUSES(bad.epoch = 1u << 24);
	REFUSES(bad.epoch = 0);
	REFUSES(bad.kind = (enum sync_message_kind)0);
	good.kind = SYNC_ABORT;
	REFUSES(bad.reason = MIGRATION_NO_REASON);
	good.kind = SYNC_NOT_OWNER;
	REFUSES(bad.owner = 0);
	REFUSES(bad.epoch = 0);
#undef REFUSES
}

static void test_a_newer_peer_is_understood_as_far_as_possible(void)
{
	struct sync_message message = message_of_kind(SYNC_ABORT);
	struct sync_message back = { 0 };
	uint8_t bytes[SYNC_MESSAGE_FRAME_SIZE_MAX];
	size_t size;

	message.reason = (enum migration_reason)1000;
	CU_ASSERT_EQUAL(pass_message(&message, &back), 0);
	CU_ASSERT_EQUAL(back.reason, MIGRATION_OTHER);
	message.kind = (enum sync_message_kind)(SYNC_MESSAGE_KIND_MAX + 1);
	CU_ASSERT_EQUAL(pass_message(&message, &back), -ENOTSUP);
	/* A field with number 1000 that this version does not know: tag, then its value. */
	message = message_of_kind(SYNC_ACK);
	size = sync_message_encode(&message, bytes) - SYNC_FRAME_HEADER_SIZE;
	memcpy(bytes + SYNC_FRAME_HEADER_SIZE + size, (const uint8_t[]){ 0xc0, 0x3e, 0x07 }, 3);
	size = sync_frame_seal(bytes, SYNC_FRAME_CONTROL, size + 3);
	CU_ASSERT_EQUAL(decode_message(&back, bytes, size), 0);
	CU_ASSERT(messages_are_equal(&message, &back));
}

static void test_a_message_cut_at_any_byte_is_refused(void)
{
	struct sync_message message = message_of_kind(SYNC_FINAL);
	uint8_t bytes[SYNC_MESSAGE_FRAME_SIZE_MAX];
	size_t size = sync_message_encode(&message, bytes);
	struct sync_message back = { 0 };

	for (size_t cut = 0; cut < size; cut++)
		CU_ASSERT_NOT_EQUAL(decode_message(&back, bytes, cut), 0);
	/* Cut by somebody who seals it anew: never more than the fields that are left. */
	for (size_t cut = 0; cut < size - SYNC_FRAME_HEADER_SIZE; cut++) {
		uint8_t copy[SYNC_MESSAGE_FRAME_SIZE_MAX];
		size_t copy_size;

		memcpy(copy, bytes, size);
		copy_size = sync_frame_seal(copy, SYNC_FRAME_CONTROL, cut);
		if (decode_message(&back, copy, copy_size) == 0)
			CU_ASSERT_EQUAL(back.is_question, false);
	}
}

static void test_a_stream_tells_where_its_frames_end(void)
{
	struct sync_message message = message_of_kind(SYNC_ACK);
	uint8_t bytes[SYNC_MESSAGE_FRAME_SIZE_MAX];
	size_t size = sync_message_encode(&message, bytes);
	size_t measured = 0;

	for (size_t i = 0; i < SYNC_FRAME_HEADER_SIZE; i++)
		CU_ASSERT_EQUAL(sync_frame_measure(bytes, i, &measured), -EAGAIN);
	CU_ASSERT_EQUAL(sync_frame_measure(bytes, SYNC_FRAME_HEADER_SIZE, &measured), 0);
	CU_ASSERT_EQUAL(measured, size);
	bytes[4]++;
	CU_ASSERT_EQUAL(sync_frame_measure(bytes, size, &measured), -EPROTO);
	bytes[4]--;
	bytes[0] = 1;
	CU_ASSERT_EQUAL(sync_frame_measure(bytes, size, &measured), -EMSGSIZE);
}

static void test_any_flipped_bit_of_a_frame_is_found(void)
{
	struct sync_message message = message_of_kind(SYNC_COMMIT);
	uint8_t bytes[SYNC_MESSAGE_FRAME_SIZE_MAX];
	size_t size = sync_message_encode(&message, bytes);
	struct sync_message back = { 0 };

	for (size_t bit = 0; bit < 8 * size; bit++) {
		bytes[bit / 8] = (uint8_t)(bytes[bit / 8] ^ 1u << bit % 8);
		CU_ASSERT_NOT_EQUAL(decode_message(&back, bytes, size), 0);
		bytes[bit / 8] = (uint8_t)(bytes[bit / 8] ^ 1u << bit % 8);
	}
	bytes[size - 1] ^= 0x80;
	CU_ASSERT_EQUAL(decode_message(&back, bytes, size), -EBADMSG);
}

static void test_random_bytes_never_pass(void)
{
	uint64_t seed = 3;

	for (uint32_t i = 0; i < 20000; i++) {
		uint8_t bytes[256];
		struct sync_message message;
		size_t size = SYNC_FRAME_HEADER_SIZE + unit_random(&seed) % 200;

		for (size_t b = 0; b < sizeof(bytes); b++)
			bytes[b] = (uint8_t)unit_random(&seed);
		CU_ASSERT_NOT_EQUAL(decode_message(&message, bytes, size), 0);
		/* Sealed, so that the decoders behind the checksum see them too. */
		sync_frame_seal(bytes, SYNC_FRAME_DELTA, size - SYNC_FRAME_HEADER_SIZE);
		CU_ASSERT_EQUAL(decode_message(&message, bytes, size), -EINVAL);
		sync_frame_seal(bytes, SYNC_FRAME_CONTROL, size - SYNC_FRAME_HEADER_SIZE);
		if (decode_message(&message, bytes, size) == 0)
			CU_ASSERT(message.job != 0 && message.sender != 0);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(test_every_kind_of_message_comes_back_equal),
		UNIT_TEST(test_a_message_of_zeros_comes_back_equal),
		UNIT_TEST(test_a_message_without_what_it_needs_is_refused),
		UNIT_TEST(test_a_newer_peer_is_understood_as_far_as_possible),
		UNIT_TEST(test_a_message_cut_at_any_byte_is_refused),
		UNIT_TEST(test_a_stream_tells_where_its_frames_end),
		UNIT_TEST(test_any_flipped_bit_of_a_frame_is_found),
		UNIT_TEST(test_random_bytes_never_pass),
		{ NULL, NULL },
	};

	return unit_run("sync_message", tests);
}
