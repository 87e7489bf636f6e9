/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks in virtual time what a handle sends to a node that is slow, silent or refuses. */
#include "dataplane/wire/wire_partition.h"
#include "tests/unit/dataplane/client/fake_server.h"
#include "tests/unit/unit.h"

#define MS UINT64_C(1000)
#define SECOND (1000 * MS)
#define BATCH_MAX 2000u
#define LARGE_SIZE 10000u

/* The node takes 'service_us' for each datagram, one after the other, and its reply then travels for
 * 'path_us'. Each write has a datagram of its own, because its value has 1,000 bytes.
 */
struct scene {
	struct fake_server *fake;
	uint64_t service_us, path_us, jitter_us, busy_until_us;
	/* The node answers RETRY before this time. */
	uint64_t refuses_until_us;
	uint32_t value_size;
	uint32_t submitted, good, unknown, not_done;
	/* The node has taken this many parts, and this many writes of large values. */
	uint32_t parts, publications;
};

static struct scene scene;
static const uint8_t value[LARGE_SIZE];

static bool serve_slowly(struct fake_server *fake, struct fake_port *port,
			 const struct wire_header *header, const uint8_t *bytes, size_t size)
{
	const uint8_t opcode = bytes[WIRE_HEADER_SIZE];
	uint8_t wait_us[4];

	scene.busy_until_us = MAX(scene.busy_until_us, fake->now_us) + scene.service_us;
	fake->round_trip_us = (uint32_t)(scene.busy_until_us - fake->now_us + scene.path_us);
	wire_put_u32(wait_us, 2 * MS);
	if (fake->now_us < scene.refuses_until_us) {
		fake_server_refuse(fake, port, header, bytes, size, WIRE_RETRY, wait_us, 4);
	} else if (opcode == WIRE_PUT_PART || (opcode == WIRE_SET && size < 1000)) {
		++*(opcode == WIRE_SET ? &scene.publications : &scene.parts);
		fake_server_refuse(fake, port, header, bytes, size, WIRE_OK, NULL, 0);
	} else {
		fake_server_execute(fake, port, header, bytes, size);
	}
	fake->round_trip_us = (uint32_t)scene.path_us;
	return true;
}

/* All operations have the key "k", whose partition the first node owns. */
static uint32_t partition(void)
{
	return wire_partition_of("k", 1, 2);
}

static void begin(uint32_t timeout_ms, uint64_t service_us, uint64_t path_us)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;

	scene = (struct scene){ .fake = fake_server_create(2, 1, 2),
				.service_us = service_us,
				.path_us = path_us,
				.value_size = 1000 };
	options.timeout_ms = timeout_ms;
	scene.fake->owners[partition()] = 0;
	scene.fake->owners[!partition()] = 1;
	scene.fake->round_trip_us = (uint32_t)path_us;
	scene.fake->intercept = serve_slowly;
	CU_ASSERT_EQUAL_FATAL(fake_server_open(scene.fake, &options), GODWIT_OK);
	CU_ASSERT_EQUAL_FATAL(godwit_set(scene.fake->client, "k", 1, value, 1000, 0, NULL),
			      GODWIT_OK);
	scene.fake->executed = 0;
}

static struct client_session *session(void)
{
	return client_session_lookup(scene.fake->client, scene.fake->ports[0].address);
}

/* An operation that expires on its way to a new owner ends with NOT_OWNER or NO_SERVER. */
static void count(void *context, const struct godwit_result *result)
{
	(void)context;
	scene.good += result->status == GODWIT_OK;
	scene.unknown += result->status == GODWIT_UNKNOWN;
	scene.not_done += result->status == GODWIT_TIMEOUT || result->status == GODWIT_RETRY ||
			  result->status == GODWIT_NOT_OWNER || result->status == GODWIT_NO_SERVER;
}

static struct godwit_operation operation_of(enum godwit_opcode opcode)
{
	return (struct godwit_operation){ .opcode = opcode,
					  .key = "k",
					  .key_size = 1,
					  .value = value,
					  .value_size =
						  opcode == GODWIT_OP_SET ? scene.value_size : 0 };
}

static void submit(enum godwit_opcode opcode, uint32_t number)
{
	const struct godwit_operation operation = operation_of(opcode);

	for (; number > 0; number--, scene.submitted++)
		CU_ASSERT_EQUAL_FATAL(godwit_submit(scene.fake->client, &operation, count, NULL),
				      GODWIT_OK);
}

static void pass(uint64_t us)
{
	const uint64_t until_us = scene.fake->now_us + us;

	godwit_flush(scene.fake->client);
	while (scene.fake->now_us < until_us)
		client_wait(scene.fake->client, until_us);
}

/* Submits a write every 'gap_us'. Returns how many writes were confirmed meanwhile. */
static uint32_t offer(uint64_t gap_us, uint64_t for_us)
{
	const uint32_t before = scene.good;

	for (uint64_t us = 0; us < for_us; us += gap_us) {
		submit(GODWIT_OP_SET, 1);
		pass(gap_us);
	}
	return scene.good - before;
}

/* Checks that each operation has ended as done or as not done. */
static void end(void)
{
	fake_server_settle(scene.fake);
	CU_ASSERT_EQUAL(scene.unknown, 0);
	CU_ASSERT_EQUAL(scene.good + scene.not_done, scene.submitted);
	fake_server_destroy(scene.fake);
}

/* The node serves 'capacity' writes in a time-out, and gets 'times' as many. */
static void overload(uint32_t times, uint32_t capacity)
{
	const uint64_t timeout_us = scene.fake->client->timeout_us;
	const uint64_t gap_us = timeout_us / capacity / times;

	offer(gap_us, 2 * timeout_us);
	CU_ASSERT(offer(gap_us, 2 * timeout_us) >= 2 * capacity * 95 / 100);
	fake_server_settle(scene.fake);
	CU_ASSERT(scene.not_done > 0);
}

/* ---- overload ---- */

static void an_overload_costs_only_the_excess(void)
{
	for (uint32_t times = 2; times <= 5; times += 3) {
		begin(1000, 1 * MS, 0);
		overload(times, 1000);
		CU_ASSERT_EQUAL(scene.fake->executed, scene.good);
		end();
	}
}

/* A full congestion window would wait at this node for longer than the time-out. */
static void a_very_slow_node_gets_few_requests_at_once(void)
{
	begin(1000, 20 * MS, 0);
	offer(15 * MS, 2 * SECOND);
	overload(2, 50);
	end();
}

/* Other clients keep 200 ms of work at the node, however little this one sends. */
static void a_queue_of_other_clients_lowers_the_limit_and_raises_the_needed_time(void)
{
	begin(1000, 0, 1 * MS);
	scene.path_us = 200 * MS;
	offer(5 * MS, 1500 * MS);
	CU_ASSERT(session()->overload.limit <= 8);
	CU_ASSERT(session()->overload.expected_us >= 350 * MS);
	scene.path_us = 1 * MS;
	offer(5 * MS, 1500 * MS);
	CU_ASSERT_EQUAL(session()->overload.limit, 64);
	end();
}

static void an_overload_behind_a_long_round_trip_costs_only_the_excess(void)
{
	begin(1000, 5 * MS, 200 * MS);
	overload(2, 200);
	end();
}

static void an_overload_under_a_short_time_out_costs_only_the_excess(void)
{
	begin(20, 50, 200);
	overload(5, 400);
	end();
}

/* Submits 2,000 writes in each of four seconds, and cancels each after 100 ms. Only the last two seconds count. */
static void offer_and_cancel(void)
{
	const uint64_t gap_us = 500, waiting_max = 100 * MS / gap_us;
	const struct godwit_operation set = operation_of(GODWIT_OP_SET);
	struct godwit_completion done;

	godwit_set_patience(scene.fake->client, 100);
	for (uint64_t tag = waiting_max; tag < waiting_max + 4 * SECOND / gap_us; tag++) {
		const uint64_t until_us = scene.fake->now_us + gap_us, oldest = tag - waiting_max;

		if (oldest == 2 * SECOND / gap_us)
			scene.good = scene.unknown = 0;
		CU_ASSERT_EQUAL_FATAL(godwit_enqueue(scene.fake->client, &set, 1, tag, NULL), 1);
		godwit_cancel_tags(scene.fake->client, &oldest, 1);
		while (scene.fake->now_us < until_us) {
			while (godwit_collect(scene.fake->client, &done, 1) > 0)
				count(NULL, &done.result);
			client_wait(scene.fake->client, until_us);
		}
	}
}

/* The time-out is 8 s. The node serves 500 writes in a second, and gets four times as many. */
static void an_overload_of_callers_that_cancel_early_costs_only_the_excess(void)
{
	begin(8000, 2 * MS, 0);
	offer_and_cancel();
	CU_ASSERT(scene.good >= 2 * 500 * 95 / 100);
	CU_ASSERT_EQUAL(scene.unknown, 0);
	fake_server_destroy(scene.fake);
}

/* Other clients leave a queue at the node once. The writes end by their time-out of 100 ms, or are cancelled before one of 8 s. */
static void a_queue_that_outlasts_the_callers_drains(void)
{
	for (uint32_t timeout_ms = 100; timeout_ms <= 8000; timeout_ms *= 80) {
		for (uint64_t service_ms = 2; service_ms <= 10; service_ms += 4) {
			for (uint64_t queue_ms = 0; queue_ms <= 400; queue_ms += 80) {
				begin(timeout_ms, service_ms * MS, 0);
				scene.busy_until_us = scene.fake->now_us + queue_ms * MS;
				offer_and_cancel();
				CU_ASSERT(scene.good >= 2000 / service_ms * 95 / 100);
				CU_ASSERT_EQUAL(scene.unknown, 0);
				fake_server_destroy(scene.fake);
			}
		}
	}
}

/* The round trip takes 50 ms. One caller gives up each write after 20 ms, while the others wait. */
static void a_hasty_caller_does_not_lower_the_limit_of_the_others(void)
{
	begin(1000, 0, 50 * MS);
	offer(5 * MS, 100 * MS);
	for (uint64_t tag = 0; tag < 20; tag++) {
		const struct godwit_operation set = operation_of(GODWIT_OP_SET);
		struct godwit_completion done;

		godwit_set_patience(scene.fake->client, 20);
		CU_ASSERT_EQUAL_FATAL(godwit_enqueue(scene.fake->client, &set, 1, tag, NULL), 1);
		godwit_set_patience(scene.fake->client, 0);
		offer(5 * MS, 20 * MS);
		godwit_cancel_tags(scene.fake->client, &tag, 1);
		CU_ASSERT_EQUAL(godwit_collect(scene.fake->client, &done, 1), 1);
		CU_ASSERT_EQUAL(done.result.status, GODWIT_UNKNOWN);
		CU_ASSERT_EQUAL(session()->overload.limit, 64);
	}
	end();
}

static void writes_that_expire_at_a_silent_node_keep_the_limit(void)
{
	begin(100, 0, 10 * MS);
	scene.fake->ports[0].is_dead = true;
	offer(5 * MS, SECOND);
	CU_ASSERT(scene.unknown >= 10);
	CU_ASSERT_EQUAL(session()->overload.limit, 64);
	fake_server_destroy(scene.fake);
}

/* The new owner takes 60 ms and has room for all, but its session has measured nothing yet. */
static void a_move_that_ends_an_overload_leaves_no_write_in_doubt(void)
{
	begin(1000, 10 * MS, 0);
	offer(5 * MS, 3 * SECOND);
	scene.fake->owners[partition()] = 1;
	scene.fake->map_version++;
	scene.service_us = 0;
	scene.path_us = 60 * MS;
	end();
}

static void allow_large_values(void)
{
	session()->large_value_size_max = LARGE_SIZE;
	scene.value_size = LARGE_SIZE;
}

static void an_overload_of_large_values_costs_only_the_excess(void)
{
	begin(1000, 1 * MS, 0);
	allow_large_values();
	offer(SECOND, SECOND);
	overload(3, 1000 / (scene.parts + scene.publications));
	CU_ASSERT_EQUAL(scene.publications, scene.good);
	end();
}

/* Submits values of 1 MB for both nodes, whose common link carries five of them in a time-out. */
static void submit_megabytes(uint32_t each)
{
	static const uint8_t megabyte[1000000];

	for (uint32_t i = 0; i < 2 * each; i++) {
		char key[16];
		const struct godwit_operation set = {
			.opcode = GODWIT_OP_SET,
			.key = key,
			.key_size = fake_server_key_in(scene.fake, i / each != partition(), 0, key),
			.value = megabyte,
			.value_size = sizeof(megabyte),
		};
		struct client_session *to = client_session_lookup(
			scene.fake->client, scene.fake->ports[i / each].address);

		if (i % each == 0)
			CU_ASSERT_EQUAL(godwit_exists(scene.fake->client, key, set.key_size, NULL),
					GODWIT_NOT_FOUND);
		to->large_value_size_max = sizeof(megabyte);
		CU_ASSERT_EQUAL(godwit_submit(scene.fake->client, &set, count, NULL), GODWIT_OK);
		scene.submitted++;
	}
}

static void a_burst_of_large_values_does_not_share_a_link_until_all_expire(void)
{
	begin(1000, 230, 0);
	submit_megabytes(10);
	end();
	CU_ASSERT(scene.good >= 4);
}

static void large_values_for_a_silent_node_hold_no_others_up(void)
{
	begin(1000, 100, 0);
	submit_megabytes(4);
	scene.fake->ports[0].is_dead = true;
	pass(900 * MS);
	CU_ASSERT_EQUAL(scene.good, 4);
	end();
}

static void take_large(void *context, const struct godwit_result *result)
{
	*(enum godwit_status *)context = result->status;
}

/* Each write of the overload waits for most of its time-out, so the parts cannot do so again. */
static void parts_pass_the_queue_of_an_overload(void)
{
	enum godwit_status status = GODWIT_UNKNOWN;
	struct godwit_operation large;

	begin(1000, 1 * MS, 0);
	allow_large_values();
	large = operation_of(GODWIT_OP_SET);
	scene.value_size = 1000;
	offer(500, 2 * SECOND);
	for (uint32_t i = 0; i < 10 && status != GODWIT_OK; i++) {
		CU_ASSERT_EQUAL(godwit_submit(scene.fake->client, &large, take_large, &status),
				GODWIT_OK);
		offer(500, SECOND + 500);
	}
	CU_ASSERT_EQUAL(status, GODWIT_OK);
	end();
}

/* ---- what is no overload ---- */

static size_t execute_batch(size_t size)
{
	static struct godwit_operation operations[BATCH_MAX];
	static struct godwit_result results[BATCH_MAX];
	size_t good;

	for (size_t i = 0; i < size; i++)
		operations[i] = operation_of(GODWIT_OP_SET);
	good = godwit_execute(scene.fake->client, operations, size, results);
	for (size_t i = 0; i < size; i++) {
		CU_ASSERT_EQUAL(results[i].status, i < good ? GODWIT_OK : GODWIT_TIMEOUT);
		if (i > 0 && i < good)
			CU_ASSERT(results[i].version > results[i - 1].version);
	}
	return good;
}

static void a_batch_that_just_fits_is_sent_whole_and_in_order(void)
{
	begin(1000, 500, 0);
	CU_ASSERT_EQUAL(execute_batch(1970), 1970);
	end();
}

static void a_batch_that_does_not_fit_leaves_no_write_in_doubt(void)
{
	begin(1000, 800, 0);
	CU_ASSERT(execute_batch(BATCH_MAX) >= 1250 * 95 / 100);
	end();
}

/* Unlike a batch's writes of one key, these do not wait for each other. */
static void a_burst_that_does_not_fit_leaves_no_write_in_doubt(void)
{
	begin(1000, 800, 0);
	submit(GODWIT_OP_SET, BATCH_MAX);
	fake_server_settle(scene.fake);
	CU_ASSERT(scene.good >= 1250 * 95 / 100);
	CU_ASSERT(scene.not_done > 0);
	end();
}

static void a_burst_that_fits_is_sent_whole_beside_later_calls(void)
{
	begin(1000, 500, 0);
	submit(GODWIT_OP_SET, 1850);
	offer(20 * MS, SECOND);
	fake_server_settle(scene.fake);
	CU_ASSERT_EQUAL(scene.not_done, 0);
	end();
}

static void a_round_trip_of_most_of_the_time_out_is_served(void)
{
	begin(1000, 0, 400 * MS);
	scene.path_us = 900 * MS;
	for (uint32_t i = 0; i < 10; i++)
		CU_ASSERT_EQUAL(godwit_get(scene.fake->client, "k", 1, NULL), GODWIT_OK);
	end();
}

static void the_limit_recovers_on_a_path_that_has_become_longer(void)
{
	begin(1000, 0, 1 * MS);
	scene.path_us = 150 * MS;
	offer(50 * MS, 20 * SECOND);
	CU_ASSERT_EQUAL(session()->overload.limit, 64);
	end();
}

static void writes_that_wait_for_a_distant_replica_keep_the_limit(void)
{
	struct client_overload overload;
	uint64_t now_us = SECOND;

	client_overload_init(&overload, SECOND, 64);
	client_overload_on_served(
		&overload, &(struct client_sample){ false, 1, now_us - MS, now_us, now_us, 0, 0 });
	for (uint32_t i = 0; i < 10; i++) {
		struct client_sample write = { true, 64, .first_sent_us = now_us };

		write.missing_us = write.now_us = now_us += 200 * MS;
		client_overload_on_served(&overload, &write);
	}
	CU_ASSERT_EQUAL(overload.limit, 64);
}

/* The callers wait for only 1 ms, and the replies take 0.3 ms longer than the first one. */
static void the_jitter_of_impatient_callers_keeps_the_limit(void)
{
	struct client_overload overload;
	uint64_t now_us = SECOND;

	client_overload_init(&overload, SECOND, 64);
	for (uint32_t i = 0; i < 100; i++) {
		struct client_sample read = { false, 64, .first_sent_us = now_us,
					      .early_us = SECOND - MS };

		read.missing_us = read.now_us = now_us += i == 0 ? 100 : 400;
		client_overload_on_served(&overload, &read);
	}
	CU_ASSERT_EQUAL(overload.limit, 64);
}

static bool serve_with_jitter(struct fake_server *fake, struct fake_port *port,
			      const struct wire_header *header, const uint8_t *bytes, size_t size)
{
	fake->round_trip_us =
		(uint32_t)(scene.path_us + unit_random(&fake->random) % scene.jitter_us +
			   unit_random(&fake->random) % scene.jitter_us);
	fake_server_execute(fake, port, header, bytes, size);
	return true;
}

/* Submits 4,000 operations, and cancels each after 'patience_ms'. Returns how many have failed. */
static uint32_t count_failures(enum godwit_opcode opcode, uint32_t patience_ms, uint64_t gap_us)
{
	const uint64_t waiting_max = patience_ms * MS / gap_us;
	const struct godwit_operation operation = operation_of(opcode);
	struct godwit_completion done;
	uint32_t failures = 0;

	scene.fake->intercept = serve_with_jitter;
	godwit_set_patience(scene.fake->client, patience_ms);
	for (uint64_t tag = waiting_max; tag < waiting_max + 4000; tag++) {
		const uint64_t oldest = tag - waiting_max;

		CU_ASSERT_EQUAL_FATAL(godwit_enqueue(scene.fake->client, &operation, 1, tag, NULL),
				      1);
		godwit_cancel_tags(scene.fake->client, &oldest, 1);
		while (godwit_collect(scene.fake->client, &done, 1) > 0)
			failures += done.result.status != GODWIT_OK;
		pass(gap_us);
	}
	fake_server_destroy(scene.fake);
	return failures;
}

/* The round trip takes 10 to 20 ms, or 1 to 11, and the callers wait for 50. */
static void jitter_fails_no_call_that_has_time(void)
{
	for (uint64_t gap_us = 500; gap_us <= 8000; gap_us *= 4) {
		for (uint32_t kind = 0; kind < 4; kind++) {
			begin(1000, 0, kind % 2 ? 10 * MS : 1 * MS);
			scene.jitter_us = 5 * MS;
			CU_ASSERT_EQUAL(count_failures(kind / 2 ? GODWIT_OP_SET : GODWIT_OP_GET, 50,
						       gap_us),
					0);
		}
	}
}

/* The node answers at once, but the caller looks at the replies only after 200 ms. */
static void a_busy_caller_keeps_the_limit(void)
{
	begin(1000, 0, 0);
	for (uint32_t i = 0; i < 20; i++) {
		submit(GODWIT_OP_SET, 50);
		godwit_flush(scene.fake->client);
		fake_server_turn(scene.fake);
		scene.fake->now_us += 200 * MS;
		fake_server_settle(scene.fake);
		CU_ASSERT_EQUAL(session()->overload.limit, 64);
	}
	end();
}

/* Writes wait unsent for a silent owner, while new ones keep coming. Shortly before the first of
 * them expires, another node has its keys, or it answers again.
 */
static void operations_wait_through_a_failover_for_their_whole_time_out(void)
{
	for (uint16_t successor = 0; successor < 2; successor++) {
		begin(4000, 10, 0);
		scene.fake->ports[0].is_dead = true;
		pass(SECOND);
		offer(100 * MS, 3800 * MS);
		CU_ASSERT_EQUAL(godwit_pending(scene.fake->client), scene.submitted);
		scene.fake->ports[0].is_dead = successor != 0;
		scene.fake->owners[partition()] = successor;
		scene.fake->map_version += successor;
		fake_server_settle(scene.fake);
		CU_ASSERT_EQUAL(scene.not_done, 0);
		end();
	}
}

/* ---- refusals ---- */

static void a_node_that_refuses_everything_is_asked_less(void)
{
	begin(1000, 10, 0);
	scene.refuses_until_us = scene.fake->now_us + 800 * MS;
	submit(GODWIT_OP_GET, 500);
	pass(200 * MS);
	scene.fake->requests = 0;
	pass(600 * MS);
	/* Each read is a datagram, and would be repeated 30 times at the usual pace. */
	CU_ASSERT(scene.fake->requests <= 500 * 5);
	fake_server_settle(scene.fake);
	CU_ASSERT_EQUAL(scene.not_done, 0);
	offer(1 * MS, 100 * MS);
	CU_ASSERT_EQUAL(session()->overload.limit, 64);
	end();
}

/* A write that was put off stays in doubt, because a copy of its datagram may still arrive. */
static void few_writes_are_left_with_a_node_that_keeps_refusing(void)
{
	begin(1000, 10, 0);
	scene.refuses_until_us = UINT64_MAX;
	offer(5 * MS, 2 * SECOND);
	scene.unknown = 0;
	offer(5 * MS, 2 * SECOND);
	CU_ASSERT(scene.unknown <= 10);
	fake_server_destroy(scene.fake);
}

static void a_single_refused_call_keeps_its_pace(void)
{
	begin(1000, 10, 0);
	scene.refuses_until_us = scene.fake->now_us + 900 * MS;
	CU_ASSERT_EQUAL(godwit_set(scene.fake->client, "k", 1, value, 1000, 0, NULL), GODWIT_OK);
	CU_ASSERT(scene.fake->now_us <= scene.refuses_until_us + 21 * MS);
	end();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_overload_costs_only_the_excess),
		UNIT_TEST(a_very_slow_node_gets_few_requests_at_once),
		UNIT_TEST(a_queue_of_other_clients_lowers_the_limit_and_raises_the_needed_time),
		UNIT_TEST(an_overload_behind_a_long_round_trip_costs_only_the_excess),
		UNIT_TEST(an_overload_under_a_short_time_out_costs_only_the_excess),
		UNIT_TEST(an_overload_of_callers_that_cancel_early_costs_only_the_excess),
		UNIT_TEST(a_queue_that_outlasts_the_callers_drains),
		UNIT_TEST(a_hasty_caller_does_not_lower_the_limit_of_the_others),
		UNIT_TEST(writes_that_expire_at_a_silent_node_keep_the_limit),
		UNIT_TEST(a_move_that_ends_an_overload_leaves_no_write_in_doubt),
		UNIT_TEST(an_overload_of_large_values_costs_only_the_excess),
		UNIT_TEST(a_burst_of_large_values_does_not_share_a_link_until_all_expire),
		UNIT_TEST(large_values_for_a_silent_node_hold_no_others_up),
		UNIT_TEST(parts_pass_the_queue_of_an_overload),
		UNIT_TEST(a_batch_that_just_fits_is_sent_whole_and_in_order),
		UNIT_TEST(a_batch_that_does_not_fit_leaves_no_write_in_doubt),
		UNIT_TEST(a_burst_that_does_not_fit_leaves_no_write_in_doubt),
		UNIT_TEST(a_burst_that_fits_is_sent_whole_beside_later_calls),
		UNIT_TEST(a_round_trip_of_most_of_the_time_out_is_served),
		UNIT_TEST(the_limit_recovers_on_a_path_that_has_become_longer),
		UNIT_TEST(writes_that_wait_for_a_distant_replica_keep_the_limit),
		UNIT_TEST(the_jitter_of_impatient_callers_keeps_the_limit),
		UNIT_TEST(jitter_fails_no_call_that_has_time),
		UNIT_TEST(a_busy_caller_keeps_the_limit),
		UNIT_TEST(operations_wait_through_a_failover_for_their_whole_time_out),
		UNIT_TEST(a_node_that_refuses_everything_is_asked_less),
		UNIT_TEST(few_writes_are_left_with_a_node_that_keeps_refusing),
		UNIT_TEST(a_single_refused_call_keeps_its_pace),
		{ NULL, NULL },
	};

	return unit_run("client_overload", tests);
}
