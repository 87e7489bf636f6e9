/* SPDX-License-Identifier: BSD-3-Clause */
/* No cut and no damage makes a backup look complete, or gives an item that was not written. */
#include "controlplane/ctl/bulk/backup_format.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define NOW_MS UINT64_C(1800000000000)
#define BYTES(text) (const uint8_t *)(text), sizeof(text) - 1
#define ITEM_COUNT 3u

static const struct item_line items[ITEM_COUNT] = {
	{ BYTES("greeting"), BYTES("hello"), 0, 0, 0, false },
	{ BYTES("\xff\x03k"), BYTES("a\0b"), UINT32_MAX, NOW_MS + 5000, 5000, false },
	{ BYTES("empty"), BYTES(""), 7, 0, 0, false },
};

/* Every later release has to read this. */
#define BEGIN                                                                                      \
	"{\"godwit_backup\":1,\"backup_begun_ms\":1800000000000,\"backup_check\":1801306668}\n"
#define FIRST "{\"key\":\"greeting\",\"value\":\"hello\",\"backup_check\":3476594247}\n"
#define SECOND                                                                                     \
	"{\"key_base64\":\"/"                                                                      \
	"wNr\",\"expires_at_ms\":1800000005000,\"ttl_at_export_ms\":5000,\"ttl_ms\":5000,"         \
	"\"flags\":4294967295,\"value_base64\":\"YQBi\",\"backup_check\":723182412}\n"
#define THIRD "{\"key\":\"empty\",\"flags\":7,\"value\":\"\",\"backup_check\":4004024859}\n"
#define END "{\"backup_items\":3,\"backup_check\":1134704809}\n"
#define WHOLE BEGIN FIRST SECOND THIRD END

static bool is_item(const struct item_line *item, uint64_t index)
{
	const struct item_line *wanted = &items[index % ITEM_COUNT];

	return item->key_size == wanted->key_size && item->value_size == wanted->value_size &&
	       memcmp(item->key, wanted->key, item->key_size) == 0 &&
	       memcmp(item->value, wanted->value, item->value_size) == 0 &&
	       item->flags == wanted->flags && item->expires_at_ms == wanted->expires_at_ms;
}

/* Returns whether it is complete. Otherwise the refusal has to contain 'cause'. */
static bool read_all(const char *bytes, size_t size, const char *cause)
{
	int fd = memfd_create("backup", MFD_CLOEXEC);
	struct item_reader *reader = item_reader_create(fd, NOW_MS);
	enum item_reader_outcome outcome;
	struct backup backup = { 0 };
	struct item_line item;

	CU_ASSERT_FATAL(reader && pwrite(fd, bytes, size, 0) == (ssize_t)size);
	while ((outcome = backup_read(&backup, reader, &item)) == ITEM_READER_ITEM)
		CU_ASSERT(is_item(&item, backup.items - 1));
	CU_ASSERT(outcome == ITEM_READER_END
			  ? backup.items == ITEM_COUNT && backup.begun_ms == NOW_MS
			  : strstr(reader->scan.problem, cause) != NULL);
	item_reader_destroy(reader);
	close(fd);
	return outcome == ITEM_READER_END;
}

static void the_format_stays_as_it_is(void)
{
	struct backup backup;
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	backup_write_begin(&backup, NOW_MS, out);
	for (size_t i = 0; i < ITEM_COUNT; i++)
		backup_write_item(&backup, &items[i], out);
	backup_write_end(&backup, out);
	fclose(out);
	CU_ASSERT_STRING_EQUAL(text, WHOLE);
	CU_ASSERT(read_all(text, size, ""));
	free(text);
}

static void every_cut_is_noticed(void)
{
	for (size_t size = 0; size < strlen(WHOLE) - 1; size++)
		CU_ASSERT_FALSE(read_all(WHOLE, size, size < strlen(BEGIN) ? "" : "lacks its end"));
}

/* A flip may change only the spelling, so read_all() judges the items and not the outcome. */
static void no_flipped_bit_changes_an_item(void)
{
	for (size_t bit = 0; bit < 8 * strlen(WHOLE); bit++) {
		uint8_t text[] = WHOLE;

		text[bit / 8] ^= (uint8_t)(1u << bit % 8);
		read_all((const char *)text, strlen(WHOLE), "");
	}
}

static void other_lines_are_refused_with_the_cause(void)
{
	static const char *const cases[][2] = {
		{ BEGIN FIRST THIRD END, "damaged at line 3" },
		{ BEGIN FIRST SECOND END, "damaged at line 4" },
		{ BEGIN SECOND FIRST THIRD END, "damaged at line 2" },
		{ BEGIN FIRST WHOLE, "damaged at line 3" },
		{ WHOLE WHOLE, "follows the last line" },
		{ FIRST SECOND THIRD END, "godwitctl import" },
		{ "{\"godwit_backup\":2,\"more\":[]}\n", "newer format" },
		{ BEGIN "{\"more\":1}\n" FIRST, "damaged at line 2" },
		{ "\xff\xfe{", "iconv" },
		{ "", "empty" },
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		CU_ASSERT_FALSE(read_all(cases[i][0], strlen(cases[i][0]), cases[i][1]));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_format_stays_as_it_is),
		UNIT_TEST(every_cut_is_noticed),
		UNIT_TEST(no_flipped_bit_changes_an_item),
		UNIT_TEST(other_lines_are_refused_with_the_cause),
		{ NULL, NULL },
	};

	return unit_run("backup_format", tests);
}
