/* SPDX-License-Identifier: BSD-3-Clause */
/* The notes from which the log learns who was refused, and who has flushed. */
#include "dataplane/access/client_refusal.h"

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

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_note_is_not_read_while_it_is_written),
		UNIT_TEST(one_flush_does_not_hide_another),
		{ NULL, NULL },
	};

	return unit_run("client_refusal", tests);
}
