/* SPDX-License-Identifier: BSD-3-Clause */
/* FILE.kept. The input describes one section and then damages the file, because the checksum would
 * stop nearly all changes.
 */
#include <string.h>

#include "controlplane/snapshot/kept_format.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/unit_kept_file.h"

#define FILE_ID 77u

enum damage { NO_DAMAGE, CUT, FLIPPED, FOREIGN, DAMAGE_COUNT };

static struct kept_section written, found;
static uint8_t bytes[KEPT_MAGIC_SIZE + SNAPSHOT_SECTION_HEAD_SIZE + KEPT_CONTENTS_SIZE_MAX + 1];

static size_t write_file(struct fuzz_reader *reader, uint64_t id, uint32_t kind)
{
	const uint32_t count = (uint32_t)fuzz_number(reader, 2);
	FILE *file = fmemopen(bytes, sizeof(bytes), "w");
	size_t size;
	const uint8_t *contents = fuzz_bytes(reader, KEPT_CONTENTS_SIZE_MAX, &size);

	written.head = (struct snapshot_section){
		.kind = kind, .size = (uint32_t)size, .count = count, .file = id
	};
	if (size > 0)
		memcpy(written.contents, contents, size);
	FUZZ_CHECK(file && fputs(KEPT_MAGIC, file) != EOF &&
		   unit_write_kept_section(file, &written));
	size = (size_t)ftello(file);
	fclose(file);
	return size;
}

/* What was read must give the same bytes when it is written again. */
static void check_records(void)
{
	struct sync_batch_writer writer = { .bytes = bytes, .size_max = sizeof(bytes) };

	for (uint32_t i = 0; i < found.head.count; i++) {
		FUZZ_CHECK(!found.records[i].is_flush && !found.records[i].is_tombstone);
		FUZZ_CHECK(sync_batch_writer_add(&writer, &found.records[i]));
	}
	FUZZ_CHECK(writer.size == written.head.size &&
		   memcmp(bytes, written.contents, writer.size) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_reader reader = fuzz_reader(data, size);
	const uint32_t choice = fuzz_u8(&reader), damage = choice % DAMAGE_COUNT;
	const uint32_t kind = SNAPSHOT_ITEMS + choice / DAMAGE_COUNT % SNAPSHOT_CHANGES;
	const size_t at = fuzz_number(&reader, 2);
	const size_t file_size = write_file(&reader, FILE_ID + (damage == FOREIGN), kind);
	FILE *file = fmemopen(bytes, damage == CUT ? 1 + at % (file_size - 1) : file_size, "r");
	bool is_read;

	FUZZ_CHECK(file);
	if (damage == FLIPPED)
		bytes[at / 8 % file_size] ^= (uint8_t)(1u << at % 8);
	is_read = kept_magic_read(file) && kept_section_read(file, FILE_ID, &found);
	fclose(file);
	FUZZ_CHECK(!is_read || damage == NO_DAMAGE);
	if (is_read && kind == SNAPSHOT_ITEMS)
		check_records();
	else if (is_read)
		FUZZ_CHECK(found.head.size ==
			   (kind == SNAPSHOT_CHANGES ? sizeof(struct kept_end) : 0));
	return 0;
}
