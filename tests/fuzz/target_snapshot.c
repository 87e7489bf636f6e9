/* SPDX-License-Identifier: BSD-3-Clause */
/* Snapshots: files from anywhere, read to their end. Checksums would stop nearly all changes, so a mutator sets them right again. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "storage/snapshot/snapshot_reader.h"
#include "tests/fuzz/fuzz.h"

static int fd = -1;
static char path[64];

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc, (void)argv;
	fd = memfd_create("snapshot", MFD_CLOEXEC);
	FUZZ_CHECK(fd >= 0);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	return 0;
}

static void check_info(struct snapshot_reader *reader)
{
	struct snapshot_info info;
	enum snapshot_outcome outcome = snapshot_reader_info(reader, &info);

	FUZZ_CHECK(outcome != SNAPSHOT_NONE && outcome != SNAPSHOT_FOREIGN);
	for (uint32_t i = 0; i < info.row_count; i++) {
		FUZZ_CHECK(info.rows[i].partition < info.partition_count);
		FUZZ_CHECK(info.rows[i].epoch <= info.rows[i].epoch_last);
	}
	snapshot_info_free(&info);
}

static void check_items(const uint8_t *contents, uint32_t size)
{
	uint8_t *copy = malloc(size + 1u); /* of exactly its size, for the sanitizer */
	struct snapshot_record record;
	size_t offset = 0;

	FUZZ_CHECK(copy);
	memcpy(copy, contents, size);
	while (snapshot_record_next(copy, size, &offset, &record)) {
		FUZZ_CHECK(record.key_size > 0 && record.key_size <= KEY_SIZE_MAX);
		FUZZ_CHECK(record.value + record.value_size == copy + offset);
	}
	FUZZ_CHECK(offset <= size);
	free(copy);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct snapshot_buffer buffer = { 0 };
	struct snapshot_section section;
	struct snapshot_reader reader;
	enum snapshot_outcome outcome;
	size_t steps = 0;

	FUZZ_CHECK(ftruncate(fd, 0) == 0 && pwrite(fd, data, size, 0) == (ssize_t)size);
	outcome = snapshot_reader_open(&reader, path);
	if (outcome != SNAPSHOT_GOOD && outcome != SNAPSHOT_DAMAGED)
		return 0;
	check_info(&reader);
	while ((outcome = snapshot_reader_next(&reader, &section, &buffer)) != SNAPSHOT_NONE) {
		FUZZ_CHECK(outcome != SNAPSHOT_FOREIGN && steps++ <= size);
		if (outcome == SNAPSHOT_GOOD)
			check_items(buffer.bytes, section.size);
	}
	free(buffer.bytes);
	snapshot_reader_close(&reader);
	return 0;
}

/* ---- mutants that a reader looks into ---- */

static void seal_head(uint8_t *data, size_t size)
{
	struct snapshot_head head;
	uint8_t bytes[SNAPSHOT_HEAD_SIZE];

	if (size < sizeof(bytes))
		return;
	memcpy(&head.id, data + 16, 8);
	memcpy(&head.saved_ms, data + 24, 8);
	memcpy(&head.size, data + 32, 8);
	memcpy(&head.partitions_at, data + 40, 8);
	memcpy(&head.items, data + 48, 8);
	memcpy(&head.memory, data + 56, 8);
	memcpy(head.release, data + 64, SNAPSHOT_RELEASE_SIZE);
	snapshot_head_write(bytes, &head);
	memcpy(data, bytes, sizeof(bytes));
}

/* Those that follow each other from the first one on. */
static void seal_sections(uint8_t *data, size_t size)
{
	size_t at = SNAPSHOT_HEAD_SIZE;
	struct snapshot_section section;

	while (at + SNAPSHOT_SECTION_HEAD_SIZE <= size &&
	       snapshot_section_read(&section, data + at) &&
	       at + SNAPSHOT_SECTION_HEAD_SIZE + section.size <= size) {
		snapshot_section_seal(data + at, &section, data + at + SNAPSHOT_SECTION_HEAD_SIZE);
		at += snapshot_section_span(section.size);
	}
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t size_max, unsigned seed)
{
	size = LLVMFuzzerMutate(data, size, size_max);
	if (fuzz_below(&seed, 8) == 0)
		return size;
	seal_head(data, size);
	seal_sections(data, size);
	return size;
}
