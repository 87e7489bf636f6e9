/* SPDX-License-Identifier: BSD-3-Clause */
/* The founder "a" and a second host "b" run on a clock that is set. Only a leave or the operator's
 * removal retires b, which then stays out until it is let in.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/daemon/cluster_dispatch.h"
#include "controlplane/join/contract.h"
#include "dataplane/wire/wire_format.h"
#include "dataplane/wire/wire_opcode.h"
#include "storage/base/prng.h"
#include "tests/unit/unit.h"

constexpr uint32_t STEP_MS = 10;
constexpr uint32_t INBOX_MAX = 256;
constexpr uint32_t FORGET_MS = 60'000;

struct datagram {
	size_t size;
	uint8_t bytes[GOSSIP_PACKET_SIZE_MAX];
};

struct host {
	const char *name;
	struct node_address address;
	struct cluster *cluster; /* It is null while the host is off. */
	bool is_cut_off;
	bool has_ended;
	bool has_note;
	bool cannot_note;
	/* The node has snapshots, but finds none at its start. */
	bool misses_snapshot;
	/* The table still had the order to leave when the host took its note. */
	bool was_leave_ordered;
	/* These are the file of votes, and the copy that the running process has read. */
	struct cluster_state_file votes;
	uint8_t *votes_read;
	bool is_saving;
	bool wants_exchange;
	struct cluster_exchange_purpose purpose;
	uint32_t inbox_count;
	struct datagram inbox[INBOX_MAX];
};

static struct host a, b;
static uint64_t clock_ms, random_state;

static uint64_t tell_time(void *)
{
	return clock_ms;
}

static void draw_bytes(void *, void *bytes, size_t size)
{
	for (size_t i = 0; i < size; i++)
		((uint8_t *)bytes)[i] = (uint8_t)prng_digest(++random_state, 1);
}

static const struct world world = { tell_time, tell_time, draw_bytes, tell_time,
				    .context = nullptr };
static struct log errors;

static struct host *other_than(const struct host *host)
{
	return host == &a ? &b : &a;
}

static bool are_connected(void)
{
	return a.cluster && b.cluster && !b.is_cut_off;
}

static void send_datagram(void *context, const struct node_address *, const uint8_t *bytes,
			  size_t size)
{
	struct host *to = other_than(context);

	if (!are_connected() || to->inbox_count == INBOX_MAX)
		return;
	to->inbox[to->inbox_count].size = size;
	memcpy(to->inbox[to->inbox_count++].bytes, bytes, size);
}

static int begin_exchange(void *context, const struct node_address *, enum gossip_scope,
			  const struct cluster_exchange_purpose *purpose)
{
	struct host *host = context;

	if (host->wants_exchange || !are_connected())
		return -ENOBUFS;
	host->wants_exchange = true;
	host->purpose = *purpose;
	return 0;
}

static void forget_votes(struct host *host)
{
	free((void *)host->votes.bytes);
	host->votes = (struct cluster_state_file){};
}

static void save_votes(void *context, uint64_t cluster_id, uint8_t *bytes, size_t size)
{
	struct host *host = context;

	forget_votes(host);
	host->votes = (struct cluster_state_file){ .cluster_id = cluster_id,
						   .bytes = bytes,
						   .size = size };
	host->is_saving = true;
}

static bool take_routes(void *, struct route_table *table)
{
	route_table_destroy(table);
	return true;
}

static void ignore(void *)
{
}

static void end_process(void *context, enum cluster_end)
{
	((struct host *)context)->has_ended = true;
}

static void take_note(void *context)
{
	struct host *host = context;

	host->has_note = !host->cannot_note;
	host->was_leave_ordered = cluster_is_leave_ordered(host->cluster);
}

static void boot(struct host *host)
{
	struct cluster_config config = {
		.name = "unit",
		.self = { .id = node_id_of_name(host->name),
			  .generation = clock_ms << 20,
			  .incarnation = 1,
			  .record_version = 1,
			  .state = NODE_ACTIVE,
			  .control = host->address,
			  .data = host->address,
			  .workers = 1,
			  .features = WIRE_FEATURES_OF_MEMBERS,
			  .weight = host == &a ? NODE_WEIGHT_DEFAULT : 0 },
		.partition_count = 8,
		.has_bus = true,
		.has_snapshots = host->misses_snapshot,
		.may_found = host == &a,
		.seed_count = b.votes.bytes || host == &b,
		.seeds = { other_than(host)->address },
		.never_votes = host == &b,
		.fence_ms = 5000,
		.probe_ms = 500,
		.forget_ms = FORGET_MS,
		.copies_min = 1,
		.state_file = host->votes,
	};
	const struct cluster_options options = {
		.config = &config,
		.world = &world,
		.log = &errors,
		.host = { .context = host,
			  .send = send_datagram,
			  .exchange = begin_exchange,
			  .save_table = save_votes,
			  .set_routes = take_routes,
			  .wake = ignore,
			  .end = end_process,
			  .retire = take_note },
	};

	strcpy(config.self.name, host->name);
	if (host->votes.bytes) {
		host->votes_read = malloc(host->votes.size);
		CU_ASSERT_PTR_NOT_NULL_FATAL(host->votes_read);
		config.state_file.bytes =
			memcpy(host->votes_read, host->votes.bytes, host->votes.size);
	}
	CU_ASSERT_EQUAL_FATAL(cluster_create(&host->cluster, &options), 0);
	cluster_start(host->cluster);
}

static void switch_off(struct host *host)
{
	cluster_destroy(host->cluster);
	free(host->votes_read);
	host->cluster = nullptr;
	host->votes_read = nullptr;
	host->has_ended = host->is_saving = host->wants_exchange = false;
	host->inbox_count = 0;
}

static void exchange_states(struct host *from, struct host *to)
{
	static uint8_t bytes[GOSSIP_STATE_SIZE_MAX];
	struct bus_close close = { .kind = BUS_CLOSE_REFUSED };
	struct bus_open open = { .service = CLUSTER_EXCHANGE_SERVICE };
	struct gossip_extent extent = GOSSIP_EXTENT_ALL;
	int size;

	cluster_introduce(from->cluster, &open.peer);
	cluster_introduce(to->cluster, &close.peer);
	close.refusal = cluster_admit(to->cluster, &open, close.detail);
	if (close.refusal == BUS_ACCEPTED) {
		size = cluster_give_state(from->cluster, true, extent, bytes, sizeof(bytes));
		CU_ASSERT_TRUE_FATAL(cluster_take_state(to->cluster, bytes, (size_t)size, &extent));
		size = cluster_give_state(to->cluster, false, extent, bytes, sizeof(bytes));
		cluster_take_state(from->cluster, bytes, (size_t)size, &extent);
	}
	from->wants_exchange = false;
	cluster_exchanged(from->cluster, &to->address, &from->purpose,
			  close.refusal == BUS_ACCEPTED ? nullptr : &close);
}

static void take_turn(struct host *host)
{
	if (!host->cluster)
		return;
	for (uint32_t i = 0; i < host->inbox_count; i++)
		cluster_take_datagram(host->cluster, &other_than(host)->address,
				      host->inbox[i].bytes, host->inbox[i].size);
	host->inbox_count = 0;
	if (host->is_saving) {
		host->is_saving = false;
		cluster_table_saved(host->cluster, CLUSTER_SAVED);
	}
	if (host->wants_exchange && are_connected())
		exchange_states(host, other_than(host));
	cluster_turn(host->cluster);
	if (host->has_ended) {
		cluster_say_goodbye(host->cluster);
		switch_off(host);
	}
}

static void run_for(uint32_t ms)
{
	for (const uint64_t until_ms = clock_ms + ms; clock_ms < until_ms; clock_ms += STEP_MS) {
		take_turn(&a);
		take_turn(&b);
	}
}

static enum member_state state_of_b(void)
{
	const struct member *member =
		membership_find(cluster_members(a.cluster), node_id_of_name(b.name));

	return member ? member_state(member) : MEMBER_UNKNOWN;
}

static void expect_b_to_join(void)
{
	boot(&b);
	run_for(5000);
	CU_ASSERT_TRUE_FATAL(b.cluster && cluster_has_lease(b.cluster));
	CU_ASSERT_EQUAL(state_of_b(), MEMBER_ALIVE);
	CU_ASSERT_FALSE(b.has_note);
}

static void expect_b_to_end_retired(enum member_state state)
{
	run_for(20'000);
	CU_ASSERT_PTR_NULL_FATAL(b.cluster);
	CU_ASSERT_TRUE(b.has_note);
	CU_ASSERT_EQUAL(state_of_b(), state);
}

/* The note has taken the place of the votes, and the operator deletes it. */
static void let_b_in(void)
{
	b.has_note = false;
	forget_votes(&b);
	expect_b_to_join();
}

static void begin(void)
{
	clock_ms = 1000;
	errors = (struct log){ fopen("/dev/null", "w"), LOG_LEVEL_ERROR, &world };
	a = (struct host){ .name = "a", .address = node_address_ipv4(0x0a000001, 7800) };
	b = (struct host){ .name = "b", .address = node_address_ipv4(0x0a000002, 7800) };
	boot(&a);
	run_for(10'000);
	expect_b_to_join();
}

static void end(void)
{
	switch_off(&a);
	switch_off(&b);
	forget_votes(&a);
	forget_votes(&b);
	fclose(errors.stream);
}

static void remove_b(void)
{
	char error[CLUSTER_ERROR_SIZE];

	run_for(20'000);
	CU_ASSERT_EQUAL_FATAL(cluster_remove(a.cluster, b.name, error), 0);
	run_for(2000);
}

static void order_leave(bool is_leaving)
{
	char error[CLUSTER_ERROR_SIZE];

	CU_ASSERT_EQUAL_FATAL(cluster_order_leave(b.cluster, is_leaving, error), 0);
}

static void a_leave_is_noted_before_its_order_ends(void)
{
	begin();
	order_leave(true);
	expect_b_to_end_retired(MEMBER_LEFT);
	CU_ASSERT_TRUE(b.was_leave_ordered);
	let_b_in();
	end();
}

static void a_host_that_has_left_without_a_note_stays_out(void)
{
	begin();
	b.cannot_note = true;
	order_leave(true);
	run_for(10'000);
	CU_ASSERT_PTR_NULL_FATAL(b.cluster);
	b.cannot_note = false;
	boot(&b);
	expect_b_to_end_retired(MEMBER_LEFT);
	let_b_in();
	end();
}

static void a_stop_after_a_cancelled_leave_retires_nobody(void)
{
	begin();
	order_leave(true);
	run_for(100);
	order_leave(false);
	run_for(2000);
	cluster_stop(b.cluster, 10'000, false);
	run_for(10'000);
	CU_ASSERT_PTR_NULL_FATAL(b.cluster);
	expect_b_to_join();
	end();
}

/* A process whose start fails after it has joined says the good-bye of a leave. */
static void a_bare_goodbye_retires_nobody(void)
{
	begin();
	b.has_ended = true;
	run_for(2000);
	CU_ASSERT_EQUAL(state_of_b(), MEMBER_LEFT);
	expect_b_to_join();
	end();
}

static void a_missing_snapshot_after_a_bare_goodbye_retires_nobody(void)
{
	begin();
	switch_off(&b);
	b.misses_snapshot = true;
	expect_b_to_join();
	b.has_ended = true;
	run_for(2000);
	CU_ASSERT_EQUAL(state_of_b(), MEMBER_LEFT);
	expect_b_to_join();
	end();
}

static void a_host_that_was_removed_while_off_stays_out(void)
{
	begin();
	switch_off(&b);
	remove_b();
	switch_off(&a);
	boot(&a);
	run_for(20'000);
	boot(&b);
	expect_b_to_end_retired(MEMBER_REMOVED);
	let_b_in();
	switch_off(&b);
	expect_b_to_join();
	end();
}

/* The record of b is put back to its first process, as a snapshot from that time would do. */
static void a_removal_covers_a_process_that_only_the_table_knows(void)
{
	uint64_t first;

	begin();
	first = cluster_self(b.cluster)->generation;
	switch_off(&b);
	expect_b_to_join();
	switch_off(&b);
	run_for(20'000);
	struct member *member = (struct member *)(uintptr_t)membership_find(
		cluster_members(a.cluster), node_id_of_name(b.name));

	member->node.generation = member->rumor.generation = first;
	remove_b();
	boot(&b);
	expect_b_to_end_retired(MEMBER_REMOVED);
	end();
}

/* Otherwise a member that has missed how b was let in would retire it again by the old removal. */
static void a_process_announces_its_last_admission(void)
{
	uint64_t admitted;

	begin();
	admitted = cluster_self(b.cluster)->generation;
	switch_off(&b);
	boot(&b);
	CU_ASSERT_EQUAL(cluster_self(b.cluster)->past.generation, admitted);
	end();
}

/* Each of those starts saves files with a generation that is later than the removal. */
static void starts_out_of_reach_do_not_undo_a_removal(void)
{
	begin();
	switch_off(&b);
	remove_b();
	b.is_cut_off = true;
	for (uint32_t i = 0; i < 2; i++) {
		switch_off(&b);
		boot(&b);
		run_for(20'000);
		CU_ASSERT_EQUAL(cluster_phase(b.cluster), CLUSTER_MEMBER);
	}
	b.is_cut_off = false;
	expect_b_to_end_retired(MEMBER_REMOVED);
	end();
}

static void no_member_joins_through_a_retired_host(void)
{
	begin();
	switch_off(&b);
	remove_b();
	switch_off(&a);
	boot(&b);
	run_for(20'000);
	CU_ASSERT_EQUAL(cluster_phase(b.cluster), CLUSTER_MEMBER);
	boot(&a);
	expect_b_to_end_retired(MEMBER_REMOVED);
	CU_ASSERT_TRUE(cluster_has_lease(a.cluster));
	end();
}

static void a_host_that_was_removed_while_cut_off_takes_a_note(void)
{
	begin();
	b.is_cut_off = true;
	remove_b();
	b.is_cut_off = false;
	expect_b_to_end_retired(MEMBER_REMOVED);
	end();
}

static void a_forgotten_member_rejoins(void)
{
	begin();
	switch_off(&b);
	run_for(2 * FORGET_MS);
	CU_ASSERT_EQUAL(state_of_b(), MEMBER_REMOVED);
	expect_b_to_join();
	end();
}

static void votes_of_another_cluster_do_not_count(void)
{
	begin();
	switch_off(&b);
	remove_b();
	b.votes.cluster_id++;
	expect_b_to_join();
	end();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_leave_is_noted_before_its_order_ends),
		UNIT_TEST(a_host_that_has_left_without_a_note_stays_out),
		UNIT_TEST(a_stop_after_a_cancelled_leave_retires_nobody),
		UNIT_TEST(a_bare_goodbye_retires_nobody),
		UNIT_TEST(a_missing_snapshot_after_a_bare_goodbye_retires_nobody),
		UNIT_TEST(a_host_that_was_removed_while_off_stays_out),
		UNIT_TEST(a_removal_covers_a_process_that_only_the_table_knows),
		UNIT_TEST(a_process_announces_its_last_admission),
		UNIT_TEST(starts_out_of_reach_do_not_undo_a_removal),
		UNIT_TEST(no_member_joins_through_a_retired_host),
		UNIT_TEST(a_host_that_was_removed_while_cut_off_takes_a_note),
		UNIT_TEST(a_forgotten_member_rejoins),
		UNIT_TEST(votes_of_another_cluster_do_not_count),
		{},
	};

	return unit_run("retirement", tests);
}
