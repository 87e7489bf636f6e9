/* SPDX-License-Identifier: BSD-3-Clause */
/* The largest messages fit, and what is incomplete is refused. The fuzzer tries other bytes. */
#include "controlplane/table/table_message.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/membership/partition_map.h"
#include "controlplane/table/table.pb-c.h"
#include "tests/unit/unit.h"

#define ANY UINT64_MAX

static const struct raft_term last_term = { RAFT_TERM_NUMBER_MAX, ANY };
static const struct node_instance last_instance = { ANY, ANY };
static const struct table_member largest_member = {
	.instance = { ANY, ANY },
	.storage_id = ANY,
	.place = ANY,
	.zone = UINT32_MAX,
	.lease_ms = UINT32_MAX,
	.may_vote = true,
	.has_disk = true,
	.standing = TABLE_ACTIVE,
	.order = TABLE_ORDER_OFF,
	.version = ANY,
	.failover_ms = 3500,
	.is_weightless = true,
	.failures = TABLE_FAILURES_MAX,
	.is_flapping = true,
};
static const struct partition_entry largest_partition = {
	PARTITION_EPOCH_MAX, UINT32_MAX, { ANY, ANY }, { { ANY, ANY }, { ANY, ANY } }
};

static struct partition_loss largest_loss(void)
{
	struct partition_loss loss = { ANY - 1, ANY, ANY, ANY, ANY, UINT32_MAX, { { 0 } } };

	memset(&loss.partitions, 0xaa, sizeof(loss.partitions));
	return loss;
}

static struct table_piece largest_piece(void)
{
	struct table_piece piece = { .plan = { .members = ANY,
					       .number = UINT32_MAX,
					       .requests = UINT32_MAX,
					       .answered = UINT32_MAX,
					       .next = PARTITION_COUNT_MAX - 1,
					       .before_percent = UINT16_MAX,
					       .after_percent = UINT16_MAX,
					       .is_asked = true,
					       .is_by_load = true,
					       .is_shifted = true,
					       .keeps_even = true } };

	for (; piece.count < TABLE_PIECE_MAX; piece.count++) {
		piece.partitions[piece.count] =
			(uint16_t)(PARTITION_COUNT_MAX - TABLE_PIECE_MAX + piece.count);
		piece.goals[piece.count] = (struct partition_goal){
			{ ANY, ANY - 1, ANY - 2 }, UINT32_MAX, true, true
		};
	}
	return piece;
}

/* The largest command of that verb that a table can allow. */
static struct table_command largest_command(enum table_verb verb)
{
	struct table_command command = { .verb = verb };

	switch (verb) {
	case TABLE_SET_MEMBER:
		return (struct table_command){ .verb = verb,
					       .version = ANY,
					       .member = largest_member };
	case TABLE_SET_COPIES:
		return (struct table_command){
			.verb = verb, .version = ANY, .copies = UINT32_MAX, .instance.id = ANY
		};
	case TABLE_SET_ORDER:
		return (struct table_command){ .verb = verb,
					       .instance = last_instance,
					       .order = TABLE_ORDER_OFF };
	case TABLE_MERGE_LOSS:
		return (struct table_command){ .verb = verb, .loss = largest_loss() };
	case TABLE_PLAN:
		return (struct table_command){ .verb = verb,
					       .version = ANY,
					       .piece = largest_piece() };
	case TABLE_DROP_INSTANCE:
	case TABLE_TAKE_VACANCIES:
		command.instance = last_instance;
		command.version = ANY;
		command.epoch = command.change = UINT32_MAX;
		memset(&command.partitions, 0xaa, sizeof(command.partitions));
		return command;
	case TABLE_REMOVE_MEMBER:
	case TABLE_END_INSTANCE:
	case TABLE_RETIRE:
	case TABLE_SETTLE:
		return (struct table_command){ .verb = verb, .instance = last_instance };
	default:
		break;
	}
	command.partition = PARTITION_COUNT_MAX - 1;
	command.epoch = PARTITION_EPOCH_MAX;
	command.change = UINT32_MAX;
	command.next = largest_partition;
	if (verb == TABLE_PASS_VACANT) {
		command.instance = last_instance;
		memset(command.next.backups, 0, sizeof(command.next.backups));
	}
	return command;
}

static bool members_equal(const struct table_member *a, const struct table_member *b)
{
	return node_instance_equals(&a->instance, &b->instance) && a->storage_id == b->storage_id &&
	       a->place == b->place && a->zone == b->zone && a->lease_ms == b->lease_ms &&
	       a->may_vote == b->may_vote && a->has_disk == b->has_disk &&
	       a->standing == b->standing && a->order == b->order && a->version == b->version &&
	       a->failover_ms == b->failover_ms && a->is_weightless == b->is_weightless &&
	       a->failures == b->failures && a->is_flapping == b->is_flapping;
}

static bool plans_equal(const struct table_plan *a, const struct table_plan *b)
{
	return a->members == b->members && a->number == b->number && a->next == b->next &&
	       a->requests == b->requests && a->answered == b->answered &&
	       a->is_asked == b->is_asked && a->is_by_load == b->is_by_load &&
	       a->is_shifted == b->is_shifted && a->keeps_even == b->keeps_even &&
	       a->before_percent == b->before_percent && a->after_percent == b->after_percent;
}

static bool pieces_equal(const struct table_piece *a, const struct table_piece *b)
{
	for (uint32_t i = 0; i < a->count; i++) {
		if (a->partitions[i] != b->partitions[i] ||
		    !partition_goal_equals(&a->goals[i], &b->goals[i]) ||
		    a->goals[i].load != b->goals[i].load ||
		    a->goals[i].is_detour != b->goals[i].is_detour ||
		    a->goals[i].moves_owner != b->goals[i].moves_owner)
			return false;
	}
	return a->count == b->count && plans_equal(&a->plan, &b->plan);
}

/* A loss and a bundle's set share their memory with the piece, whose padding is undefined. */
static bool unions_equal(const struct table_command *a, const struct table_command *b)
{
	if (table_verb_is_bundle(a->verb))
		return memcmp(&a->partitions, &b->partitions, sizeof(a->partitions)) == 0;
	return a->verb == TABLE_MERGE_LOSS ? partition_loss_equals(&a->loss, &b->loss)
					   : pieces_equal(&a->piece, &b->piece);
}

static bool commands_equal(const struct table_command *a, const struct table_command *b)
{
	return a->verb == b->verb && a->order == b->order && a->version == b->version &&
	       members_equal(&a->member, &b->member) &&
	       node_instance_equals(&a->instance, &b->instance) && a->copies == b->copies &&
	       a->partition == b->partition && a->epoch == b->epoch && a->change == b->change &&
	       unions_equal(a, b) && memcmp(&a->next, &b->next, sizeof(a->next)) == 0;
}

/* An entry with as many copies of the command as fit. */
static struct raft_entry entry_with(struct table_command command)
{
	struct raft_entry entry = { last_term, ANY, { RAFT_VOTER_COUNT_MAX, { { 0 } } }, 0, { 0 } };
	struct table_command commands[TABLE_BATCH_MAX];

	for (uint32_t i = 0; i < RAFT_VOTER_COUNT_MAX; i++)
		entry.voters.ids[i] = (struct raft_id){ ANY - i, ANY };
	for (uint32_t i = 0; i < TABLE_BATCH_MAX; i++)
		commands[i] = command;
	table_commands_encode(commands, table_commands_fit(commands, TABLE_BATCH_MAX), &entry);
	return entry;
}

static struct table_packet append_of(const struct raft_entry *entry)
{
	return (struct table_packet){ .kind = RAFT_APPEND,
				      .raft = { .from = { ANY, ANY },
						.term = last_term,
						.position = { last_term, ANY - 1, last_term },
						.round = ANY,
						.entry = entry } };
}

static int pass(const struct table_packet *packet, struct raft_entry *entry)
{
	uint8_t bytes[TABLE_PACKET_SIZE_MAX];
	struct table_packet read;

	return table_packet_decode(&read, entry, bytes, table_packet_encode(packet, bytes));
}

static void a_batch_of_the_largest_commands_of_each_verb_fits_one_datagram(void)
{
	uint32_t largest = 0;

	for (enum table_verb verb = TABLE_SET_MEMBER; verb < TABLE_VERB_END; verb++) {
		const struct table_command command = largest_command(verb);
		const struct raft_entry entry = entry_with(command);
		const struct table_packet packet = append_of(&entry);
		const int count =
			verb == TABLE_MERGE_LOSS || verb == TABLE_PLAN || table_verb_is_bundle(verb)
				? 1
				: 10;
		struct table_command commands[TABLE_BATCH_MAX];
		struct raft_entry read;

		largest = MAX(largest, entry.size);
		CU_ASSERT_EQUAL_FATAL(pass(&packet, &read), 0);
		CU_ASSERT_TRUE(raft_voters_equal(&read.voters, &entry.voters));
		CU_ASSERT_EQUAL_FATAL(table_commands_decode(commands, &read), count);
		for (int i = 0; i < count; i++)
			CU_ASSERT_TRUE(commands_equal(&commands[i], &command));
	}
	printf("the largest payload has %u of %u bytes\n", largest, RAFT_PAYLOAD_SIZE_MAX);
	CU_ASSERT_TRUE(largest <= RAFT_PAYLOAD_SIZE_MAX);
}

static void small_bundles_share_an_entry(void)
{
	struct table_command bundle = largest_command(TABLE_TAKE_VACANCIES),
			     commands[TABLE_BATCH_MAX];

	partition_set_clear(&bundle.partitions);
	for (uint32_t size = 1; size <= 300; size++) {
		struct raft_entry entry;
		int count;

		partition_set_add(&bundle.partitions, PARTITION_COUNT_MAX - 13 * size);
		entry = entry_with(bundle);
		count = table_commands_decode(commands, &entry);
		CU_ASSERT_FATAL(count >= (size <= 20 ? 10 : 1));
		CU_ASSERT(commands_equal(&commands[count - 1], &bundle));
	}
}

static void a_loss_takes_an_entry_of_its_own(void)
{
	const struct table_command commands[] = { { .verb = TABLE_SETTLE },
						  { .verb = TABLE_SETTLE },
						  { .verb = TABLE_MERGE_LOSS },
						  { .verb = TABLE_SETTLE } };

	CU_ASSERT_EQUAL(table_commands_fit(commands, 4), 2);
	CU_ASSERT_EQUAL(table_commands_fit(commands + 2, 2), 1);
	CU_ASSERT_EQUAL(table_commands_fit(commands, 0), 0);
}

/* No kind has both an entry and a member, so the largest packet has a full entry and all other fields. */
static void the_largest_packet_is_within_its_bound(void)
{
	struct raft_entry entry = entry_with(largest_command(TABLE_SET_MEMBER));
	struct table_packet packet = append_of(&entry);
	uint8_t bytes[2 * TABLE_PACKET_SIZE_MAX];
	size_t size;

	entry.size = RAFT_PAYLOAD_SIZE_MAX;
	packet.raft.is_granted = true;
	packet.asked_ms = packet.age_ms = packet.via = ANY;
	packet.off_voters = UINT32_MAX;
	size = table_packet_encode(&packet, bytes);
	printf("the largest packet has %zu of %u bytes\n", size, TABLE_PACKET_SIZE_MAX);
	CU_ASSERT_TRUE(size > RAFT_PAYLOAD_SIZE_MAX && size <= TABLE_PACKET_SIZE_MAX);
}

static void an_ask_comes_back_whole(void)
{
	const struct table_packet ask = { .kind = TABLE_ASK,
					  .raft.from = { ANY, ANY },
					  .member = largest_member,
					  .asked_ms = ANY - 1,
					  .age_ms = ANY - 2,
					  .via = ANY - 3,
					  .off_voters = 0x15 };
	uint8_t bytes[TABLE_PACKET_SIZE_MAX];
	struct table_packet read;
	struct raft_entry entry;

	CU_ASSERT_EQUAL_FATAL(
		table_packet_decode(&read, &entry, bytes, table_packet_encode(&ask, bytes)), 0);
	CU_ASSERT_TRUE(members_equal(&read.member, &largest_member));
	CU_ASSERT_TRUE(read.asked_ms == ask.asked_ms && read.age_ms == ask.age_ms);
	CU_ASSERT_TRUE(read.via == ask.via && read.off_voters == ask.off_voters);
}

static void an_entry_that_this_release_cannot_apply_is_refused(void)
{
	struct raft_entry entry = entry_with((struct table_command){ .verb = TABLE_VERB_END }),
			  read;
	struct table_packet packet = append_of(&entry);

	CU_ASSERT_EQUAL(pass(&packet, &read), -EINVAL);
	entry = entry_with((struct table_command){ .verb = TABLE_SETTLE });
	CU_ASSERT_EQUAL(pass(&packet, &read), 0);
	packet.raft.term.number++;
	CU_ASSERT_EQUAL(pass(&packet, &read), -EINVAL);
	packet.raft.term.number--;
	entry.index--;
	CU_ASSERT_EQUAL(pass(&packet, &read), -EINVAL);
	entry.index++;
	entry.voters.ids[1] = entry.voters.ids[0];
	CU_ASSERT_EQUAL(pass(&packet, &read), -EINVAL);
}

/* That release knows the verbs up to 13, and its table does not allow 0 copies. */
static void release_0_3_0_reads_a_later_verb_as_a_command_without_effect(void)
{
	const struct raft_entry entry = entry_with(largest_command(TABLE_SET_ORDER));
	Godwit__TableCommands *all =
		godwit__table_commands__unpack(NULL, entry.size, entry.payload);

	CU_ASSERT_PTR_NOT_NULL_FATAL(all);
	CU_ASSERT(all->commands[0]->verb == TABLE_SET_COPIES && all->commands[0]->copies == 0);
	godwit__table_commands__free_unpacked(all, NULL);
}

static struct cluster_table *largest_table(uint32_t partition_count)
{
	struct cluster_table *table = cluster_table_create(partition_count);

	table->copies = UINT32_MAX;
	table->copies_version = table->copies_source = ANY;
	table->is_settling = true;
	table->loss = largest_loss();
	for (; table->member_end < NODE_COUNT_MAX; table->member_end++) {
		table->members[table->member_end] = largest_member;
		table->members[table->member_end].instance.id -= table->member_end;
	}
	for (uint32_t p = 0; p < partition_count; p++) {
		table->entries[p] = largest_partition;
		table->entries[p].change -= p;
		cluster_table_set_goal(
			table, p, &(struct partition_goal){ { 1, 2, 3 }, UINT32_MAX, true, true });
		table->homes[p] = (struct partition_goal){ .nodes = { 4, 5, 6 + p } };
	}
	return table;
}

static void check_largest_state(uint32_t partition_count)
{
	struct cluster_table *table = largest_table(partition_count), *read;
	struct raft_saved saved = { .id = { ANY, ANY - 1 },
				    .term = last_term,
				    .pending_term = last_term,
				    .pending = entry_with(largest_command(TABLE_SET_MEMBER)) };
	struct raft_saved back;
	uint8_t *bytes;
	size_t size;

	saved.base = (struct raft_base){ last_term, ANY - 2, ANY - 1, saved.pending.voters };
	bytes = table_state_encode(&saved, table, &size);
	/* The pending entry could have a full payload. */
	printf("the largest state with %u partitions has %zu of %zu bytes\n", partition_count,
	       size + RAFT_PAYLOAD_SIZE_MAX - saved.pending.size,
	       TABLE_STATE_SIZE(partition_count));
	CU_ASSERT_TRUE(size + RAFT_PAYLOAD_SIZE_MAX - saved.pending.size <=
		       TABLE_STATE_SIZE(partition_count));
	read = table_state_decode(&back, bytes, size);
	CU_ASSERT_PTR_NOT_NULL_FATAL(read);
	CU_ASSERT_TRUE(read->copies == UINT32_MAX && read->copies_version == ANY &&
		       read->copies_source == ANY && read->is_settling);
	CU_ASSERT_TRUE(partition_loss_equals(&read->loss, &table->loss));
	CU_ASSERT_EQUAL(read->member_end, NODE_COUNT_MAX);
	for (uint32_t p = 0; p < partition_count; p++)
		CU_ASSERT_TRUE(partition_goal_equals(&read->homes[p], &table->homes[p]));
	for (uint32_t row = 0; row < NODE_COUNT_MAX; row++)
		CU_ASSERT_TRUE(members_equal(&read->members[row], &table->members[row]));
	CU_ASSERT_EQUAL_FATAL(read->partition_count, partition_count);
	CU_ASSERT_EQUAL(
		memcmp(read->entries, table->entries, partition_count * sizeof(table->entries[0])),
		0);
	CU_ASSERT_TRUE(back.id.storage_id == ANY - 1 && back.base.era_index == ANY - 2 &&
		       back.pending.index == ANY);
	CU_ASSERT_EQUAL(memcmp(back.pending.payload, saved.pending.payload, saved.pending.size), 0);
	CU_ASSERT_PTR_NULL(table_state_decode(&back, bytes, size / 2));
	free(read);
	free(bytes);
	free(table);
}

static void the_largest_state_is_within_its_bound_and_comes_back_whole(void)
{
	check_largest_state(1);
	check_largest_state(PARTITION_COUNT_MAX);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(release_0_3_0_reads_a_later_verb_as_a_command_without_effect),
		UNIT_TEST(a_batch_of_the_largest_commands_of_each_verb_fits_one_datagram),
		UNIT_TEST(small_bundles_share_an_entry),
		UNIT_TEST(a_loss_takes_an_entry_of_its_own),
		UNIT_TEST(the_largest_packet_is_within_its_bound),
		UNIT_TEST(an_ask_comes_back_whole),
		UNIT_TEST(an_entry_that_this_release_cannot_apply_is_refused),
		UNIT_TEST(the_largest_state_is_within_its_bound_and_comes_back_whole),
		{ NULL, NULL },
	};

	return unit_run("table_message", tests);
}
