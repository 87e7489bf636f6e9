/* SPDX-License-Identifier: BSD-3-Clause */
/* The notes from which the log learns who was refused, and who has flushed. */
#include "dataplane/access/access_client_refusal.h"

#include "tests/unit/unit.h"

static const struct user nightly = { .name = "nightly" }, ann = { .name = "ann" };

static void a_note_is_not_read_while_it_is_written(void)
{
	struct client_refusal note = { 0 }, news = { 0 };
	uint64_t seen = 0;

	client_refusal_note_by(&note, node_address_ipv4(1, 1), "no", &nightly, "get");
	note.begun++;
	client_refusal_gather(&news, &note, &seen);
	CU_ASSERT_EQUAL(news.count, 0);
	client_refusal_note_by(&note, node_address_ipv4(1, 2), "no", &ann, "set");
	client_refusal_gather(&news, &note, &seen);
	CU_ASSERT(news.count == 2 && address_cell_read(&news.client).port == 2);
	CU_ASSERT_STRING_EQUAL(news.user, "ann");
}

static void one_flush_does_not_hide_another(void)
{
	struct client_flushes flushes = { 0 };
	struct client_refusal flush;

	for (uint32_t i = 0; i < 64; i++)
		client_flushes_note(&flushes, node_address_ipv4(1, 1), "data",
				    i == 0 ? &ann : &nightly, "flush", i);
	CU_ASSERT(client_flushes_take(&flushes, &flush) && strcmp(flush.user, "ann") == 0);
	CU_ASSERT(client_flushes_take(&flushes, &flush) && strcmp(flush.user, "nightly") == 0);
	CU_ASSERT_FALSE(client_flushes_take(&flushes, &flush));
}

static void a_command_counts_only_its_own_refusals(void)
{
	static const char *const commands[] = { "lpush", "lpush", "lpush", "sadd" };
	struct client_refusal refusal = { 0 }, news = { 0 };
	uint64_t seen = 0;

	for (uint32_t i = 0; i < 4; i++)
		client_refusal_note_by(&refusal, NODE_ADDRESS_NONE, "ERR", NULL, commands[i]);
	client_refusal_gather(&news, &refusal, &seen);
	CU_ASSERT(news.count == 4 && news.command == commands[3] && news.command_count == 1);
	client_refusal_note_by(&refusal, NODE_ADDRESS_NONE, "ERR", NULL, commands[3]);
	client_refusal_gather(&news, &refusal, &seen);
	CU_ASSERT_EQUAL(news.command_count, 2);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_note_is_not_read_while_it_is_written),
		UNIT_TEST(one_flush_does_not_hide_another),
		UNIT_TEST(a_command_counts_only_its_own_refusals),
		{ NULL, NULL },
	};

	return unit_run("access_client_refusal", tests);
}
