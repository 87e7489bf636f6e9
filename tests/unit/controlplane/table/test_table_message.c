/* SPDX-License-Identifier: BSD-3-Clause */
/* The largest messages fit, and what is incomplete is refused. The fuzzer tries other bytes. */
#include "controlplane/table/table_message.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/membership/partition_map.h"
#include "tests/unit/unit.h"

#define ANY UINT64_MAX

static const struct raft_term last_term = { RAFT_TERM_NUMBER_MAX, ANY };
static const struct node_life last_life = { ANY, ANY };
static const struct table_member largest_member = { { ANY, ANY }, ANY,  UINT32_MAX,   UINT32_MAX,
						    true,         true, TABLE_ACTIVE, ANY };

static struct raft_entry entry_with(struct table_command command)
{
	struct raft_entry entry = { last_term, ANY, { RAFT_VOTER_COUNT_MAX, { { 0 } } }, 0, { 0 } };
	struct table_command commands[TABLE_BATCH_MAX];

	for (uint32_t i = 0; i < RAFT_VOTER_COUNT_MAX; i++)
		entry.voters.ids[i] = (struct raft_id){ ANY - i, ANY };
	for (uint32_t i = 0; i < TABLE_BATCH_MAX; i++)
		commands[i] = command;
	table_commands_encode(commands, TABLE_BATCH_MAX, &entry);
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

static void a_batch_of_the_largest_commands_fits_one_datagram(void)
{
	const struct raft_entry entries[] = {
		entry_with((struct table_command){ .verb = TABLE_SET_MEMBER,
						   .version = ANY,
						   .member = largest_member,
						   .copies = UINT32_MAX }),
		entry_with((struct table_command){ .verb = TABLE_TAKE_COPY,
						   .partition = PARTITION_COUNT_MAX - 1,
						   .epoch = PARTITION_EPOCH_MAX,
						   .change = UINT32_MAX,
						   .owner = last_life,
						   .backups = { last_life, last_life },
						   .losses = UINT32_MAX }),
	};
	struct table_command commands[TABLE_BATCH_MAX];
	struct raft_entry read;

	for (uint32_t i = 0; i < 2; i++) {
		const struct table_packet packet = append_of(&entries[i]);

		CU_ASSERT_EQUAL_FATAL(pass(&packet, &read), 0);
		CU_ASSERT_TRUE(raft_voters_equal(&read.voters, &entries[i].voters));
		CU_ASSERT_EQUAL(table_commands_decode(commands, &read), TABLE_BATCH_MAX);
	}
	CU_ASSERT_EQUAL(commands[9].partition, PARTITION_COUNT_MAX - 1);
	CU_ASSERT_EQUAL(commands[9].change, UINT32_MAX);
	CU_ASSERT_TRUE(node_life_equals(&commands[9].backups[1], &last_life));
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

static void the_largest_state_comes_back_whole(void)
{
	struct cluster_table *table = cluster_table_create(PARTITION_COUNT_MAX), *read;
	struct raft_saved saved = { .id = { 1, 2 },
				    .term = last_term,
				    .pending_term = last_term,
				    .pending = entry_with(
					    (struct table_command){ .verb = TABLE_SETTLE }) };
	struct raft_saved back;
	uint8_t *bytes;
	size_t size;

	saved.base = (struct raft_base){ last_term, 5, ANY - 1, saved.pending.voters };
	table->copies = 3;
	table->is_settling = true;
	for (; table->member_end < NODE_COUNT_MAX; table->member_end++) {
		table->members[table->member_end] = largest_member;
		table->members[table->member_end].life.id -= table->member_end;
	}
	for (uint32_t p = 0; p < PARTITION_COUNT_MAX; p++)
		table->partitions[p] =
			(struct table_partition){ { p, p, last_life, { last_life, last_life } },
						  p };
	bytes = table_state_encode(&saved, table, &size);
	read = table_state_decode(&back, bytes, size);
	CU_ASSERT_PTR_NOT_NULL_FATAL(read);
	CU_ASSERT_TRUE(read->copies == 3 && read->is_settling && !read->is_cache);
	CU_ASSERT_EQUAL(read->member_end, NODE_COUNT_MAX);
	CU_ASSERT_EQUAL(cluster_table_find(read, ANY - 1000)->zone, UINT32_MAX);
	CU_ASSERT_EQUAL(read->partitions[4095].losses, 4095);
	CU_ASSERT_TRUE(node_life_equals(&read->partitions[4095].entry.backups[1], &last_life));
	CU_ASSERT_TRUE(back.id.memory == 2 && back.base.era_index == 5 &&
		       back.pending.index == ANY);
	CU_ASSERT_EQUAL(memcmp(back.pending.payload, saved.pending.payload, saved.pending.size), 0);
	CU_ASSERT_PTR_NULL(table_state_decode(&back, bytes, size / 2));
	free(read);
	free(bytes);
	free(table);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_batch_of_the_largest_commands_fits_one_datagram),
		UNIT_TEST(an_entry_that_this_release_cannot_apply_is_refused),
		UNIT_TEST(the_largest_state_comes_back_whole),
		{ NULL, NULL },
	};

	return unit_run("table_message", tests);
}
