/* SPDX-License-Identifier: BSD-3-Clause */
/* What an owner makes of the options of requests. Each request has a letter, and each answer is noted as that letter and its statuses. */
#include "dataplane/worker/request_reserve.h"

#include <stdio.h>

#include "dataplane/wire/wire_part.h"
#include "dataplane/worker/request_dispatch.h"
#include "tests/unit/dataplane/worker/story.h"

#define FIRST wire_options_reserving(1, 0)
#define SECOND wire_options_reserving(2, 0)

static struct story story;
static char answers[512];

/* A status is '+' for OK and NOT_FOUND, 'w' for a RETRY because of a reservation, 'r' for another RETRY, and '!' otherwise. */
static void note_answer(void *context, struct rte_mbuf *mbuf)
{
	const uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *);
	const uint8_t *at = frame + PACKET_AT_UDP_PAYLOAD + WIRE_HEADER_SIZE;
	char *to = answers + strlen(answers);
	struct wire_reply_op op;

	(void)context;
	*to++ = (char)wire_get_u32(frame + PACKET_AT_UDP_PAYLOAD + WIRE_AT_SEQUENCE);
	while ((at = wire_reply_op_read(at, frame + mbuf->data_len, &op))) {
		if (op.status == WIRE_RETRY)
			*to++ = op.flags & WIRE_REPLY_RESERVED ? 'w' : 'r';
		else
			*to++ = op.status <= WIRE_NOT_FOUND ? '+' : '!';
	}
	*to = '\0';
	rte_pktmbuf_free(mbuf);
}

static void begin(void)
{
	story_begin(&story);
	story.node.cores[0]->guest.answer = note_answer;
}

/* Each letter of 'keys' is an operation: a capital sets its key, and a small one gets it. A '?' is an invalid operation.
 * A '^' publishes an upload to the key k that lacks its parts.
 */
static void request(char name, const char *keys, uint32_t options)
{
	uint8_t bytes[1400] = { 0 }, *at = bytes + WIRE_HEADER_SIZE;
	struct request_local local = { .port = request_local_port(0),
				       .datagram = bytes,
				       .header = { .kind = WIRE_REQUEST,
						   .op_count = (uint8_t)strlen(keys),
						   .token = 1,
						   .sequence = (uint8_t)name,
						   .map_version = options } };
	struct rte_mbuf *mbuf;

	for (; *keys; keys++) {
		const char key[2] = { (char)(*keys == '^' ? 'k' : *keys | 0x20) };
		const uint8_t write = *keys == '?' ? WIRE_CAS : WIRE_SET;
		struct wire_request_op op =
			unit_operation(*keys >= 'a' ? WIRE_GET : write, key, NULL);
		uint8_t upload[WIRE_UPLOAD_SIZE];

		if (*keys == '^') {
			wire_upload_write(upload, &(struct wire_upload){ 1, 100000 });
			op.flags |= WIRE_UPLOAD;
			op.value = upload;
			op.value_size = sizeof(upload);
		}
		at = wire_request_op_write(at, &op);
	}
	local.size = (uint16_t)(at - bytes);
	mbuf = request_local_packet(story.node.shared, &local);
	request_dispatch(story.node.cores[0], mbuf, &core_mail(mbuf)->view);
	request_flush(story.node.cores[0]);
}

static void expect_after(uint32_t ms, const char *expected)
{
	unit_node_advance(&story.node, ms);
	unit_node_unpark(&story.node);
	CU_ASSERT_STRING_EQUAL(answers, expected);
	if (strcmp(answers, expected) != 0)
		fprintf(stderr, "  %s instead of %s\n", answers, expected);
	answers[0] = '\0';
}

static void only_writes_of_the_key_wait_for_its_holder(void)
{
	begin();
	request('A', "k", FIRST);
	request('B', "K", 0);
	request('C', "kX", 0);
	request('D', "k", SECOND | WIRE_OPTIONS_ENDS);
	expect_after(1, "A+C++D+");
	request('E', "K", FIRST | WIRE_OPTIONS_ENDS);
	expect_after(0, "E+B+");
	story_end(&story);
}

static void waiting_writes_run_between_two_holders(void)
{
	begin();
	request('A', "k", FIRST);
	request('B', "k", SECOND);
	request('C', "K", 0);
	request('D', "K", FIRST | WIRE_OPTIONS_ENDS);
	request('E', "k", wire_options_reserving(3, 0));
	expect_after(0, "A+D+C+B+");
	request('F', "k", SECOND | WIRE_OPTIONS_ENDS);
	expect_after(0, "F+E+");
	story_end(&story);
}

static void a_reservation_ends_by_its_time(void)
{
	begin();
	request('A', "k", FIRST);
	request('B', "Kk", 2);
	request('C', "k", SECOND);
	expect_after(PARKED_MS_MAX, "A+BwwCw");
	request('D', "k", FIRST);
	expect_after(WIRE_RESERVATION_MS - PARKED_MS_MAX, "D+");
	request('E', "k", FIRST);
	request('F', "K", 0);
	expect_after(0, "E+F+");
	CU_ASSERT_EQUAL(unit_node_counter(&story.node, "parked_refused"), 0);
	CU_ASSERT_EQUAL(wire_options_reservation_ms(UINT32_MAX), 2000);
	story_end(&story);
}

static void the_read_that_has_waited_longest_gets_the_key(void)
{
	const uint32_t third = wire_options_reserving(3, 0), fourth = wire_options_reserving(4, 0);

	begin();
	request('A', "k", FIRST);
	request('B', "k", SECOND);
	expect_after(1, "A+");
	request('C', "k", third);
	expect_after(WIRE_RESERVATION_WAIT_MS, "BwCw");
	request('D', "k", fourth);
	request('E', "k", third);
	request('F', "K", 0);
	request('G', "k", SECOND);
	request('H', "k", FIRST | WIRE_OPTIONS_ENDS);
	expect_after(0, "H+F+G+");
	request('I', "k", SECOND | WIRE_OPTIONS_ENDS);
	expect_after(0, "I+E+");
	request('J', "k", third | WIRE_OPTIONS_ENDS);
	expect_after(0, "J+D+");
	story_end(&story);
}

static void a_write_that_comes_before_its_parts_keeps_the_key(void)
{
	begin();
	request('A', "k", FIRST);
	request('B', "k", SECOND);
	request('C', "^", FIRST | WIRE_OPTIONS_ENDS);
	expect_after(1, "A+C!");
	request('D', "K", FIRST | WIRE_OPTIONS_ENDS);
	expect_after(0, "D+B+");
	story_end(&story);
}

static void a_request_waits_for_one_key_only(void)
{
	begin();
	request('A', "k", FIRST);
	request('B', "x", SECOND);
	request('C', "KX", 0);
	request('D', "K", FIRST | WIRE_OPTIONS_ENDS);
	expect_after(0, "A+B+D+C+w");
	story_end(&story);
}

static void a_request_of_several_batches_waits_too(void)
{
	char keys[SHARD_BATCH_MAX + 2] = "K", expected[SHARD_BATCH_MAX + 3] = "Bw";

	memset(keys + 1, 'X', SHARD_BATCH_MAX);
	memset(expected + 2, '+', SHARD_BATCH_MAX);
	begin();
	request('A', "k", FIRST);
	request('B', keys, 0);
	request('C', keys, 2);
	expect_after(0, "A+C!");
	expect_after(PARKED_MS_MAX, expected);
	story_end(&story);
}

static void the_map_version_of_a_client_holds_no_options(void)
{
	struct packet_view view = { .wire.map_version = FIRST, .is_forwarded = true };

	CU_ASSERT_EQUAL(request_options(&view), FIRST);
	view.source_ipv4 = 0x0a010102;
	CU_ASSERT_EQUAL(request_options(&view), 0);
}

static void followers_stop_behind_an_unfinished_operation(void)
{
	begin();
	request('A', "KK?KX", 0x0e);
	expect_after(0, "A++!r+");
	story_end(&story);
}

static void the_other_clients_of_a_node_do_not_wait(void)
{
	begin();
	request('A', "k", FIRST);
	request('B', "KkxX", 0);
	request('C', "KX", 2);
	expect_after(0, "A+Bw+++");
	expect_after(WIRE_RESERVATION_WAIT_MS, "Cww");
	story_end(&story);
}

static void a_hand_over_parks_no_operation_of_another_partition(void)
{
	uint32_t moving;

	begin();
	moving = core_partition_of(story.node.shared, (const uint8_t *)"k", 1);
	CU_ASSERT_NOT_EQUAL(core_partition_of(story.node.shared, (const uint8_t *)"x", 1), moving);
	unit_node_set_access(&story.node, moving, ROUTE_PARKED);
	request('A', "kx", 0);
	request('B', "XK", 0);
	request('C', "Kk", 0);
	request('D', "KX", 1u << 1); /* X has to follow K. */
	expect_after(1, "Ar+B+rDrr");
	unit_node_set_access(&story.node, moving, ROUTE_BY_OWNER);
	expect_after(0, "C++");
	story_end(&story);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(only_writes_of_the_key_wait_for_its_holder),
		UNIT_TEST(waiting_writes_run_between_two_holders),
		UNIT_TEST(a_hand_over_parks_no_operation_of_another_partition),
		UNIT_TEST(a_reservation_ends_by_its_time),
		UNIT_TEST(the_read_that_has_waited_longest_gets_the_key),
		UNIT_TEST(a_write_that_comes_before_its_parts_keeps_the_key),
		UNIT_TEST(a_request_waits_for_one_key_only),
		UNIT_TEST(a_request_of_several_batches_waits_too),
		UNIT_TEST(the_map_version_of_a_client_holds_no_options),
		UNIT_TEST(followers_stop_behind_an_unfinished_operation),
		UNIT_TEST(the_other_clients_of_a_node_do_not_wait),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("request_reserve", tests);
}
