/* SPDX-License-Identifier: BSD-3-Clause */
/* The file in which a node keeps its votes. The input describes its two slots, because checksums would stop nearly all changes. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "controlplane/cluster/state_file.h"
#include "dataplane/wire/wire_codec.h"
#include "tests/fuzz/fuzz.h"

#define PARTITIONS 1u
#define CLUSTER_ID 77u
/* state_file.c has the layout of a slot. */
enum { AT_MAGIC = 8, AT_NUMBER = 16, AT_CLUSTER = 24, AT_INODE = 32, AT_SIZE = 40, HEAD_SIZE = 48 };

/* The bits of the first byte of a slot's description. */
enum { WRONG_MAGIC = 1, WRONG_INODE = 2, WRONG_CHECKSUM = 4, ANY_SIZE = 8 };

static char path[] = "/tmp/godwit-fuzz-votes-XXXXXX";
static int fd;
static struct stat status; /* of the file as state_file_open() lays it out */
static struct event_base *base;

static void on_saved(void *context, int error, bool is_removed)
{
	(void)context;
	FUZZ_CHECK(error == 0 && !is_removed);
	event_base_loopbreak(base);
}

static struct state_file *open_file(struct cluster_state_file *content)
{
	const struct state_file_options options = {
		.path = path, .partition_count = PARTITIONS, .base = base, .saved = on_saved
	};
	struct state_file *file;

	FUZZ_CHECK(state_file_open(&file, &options, content) == 0);
	return file;
}

static void remove_file(void)
{
	unlink(path);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	struct cluster_state_file content;

	(void)argc, (void)argv;
	fd = mkstemp(path);
	base = event_base_new();
	FUZZ_CHECK(fd >= 0 && base && atexit(remove_file) == 0);
	state_file_close(open_file(&content));
	FUZZ_CHECK(fstat(fd, &status) == 0);
	return 0;
}

/* Returns the number of the slot, or 0 if the node must not use it. */
static uint64_t make_slot(struct fuzz_reader *reader, uint8_t *slot, size_t slot_size)
{
	uint8_t flags = fuzz_u8(reader);
	uint64_t number = fuzz_number(reader, 7); /* no node saves more often */
	uint32_t claimed = (uint32_t)fuzz_number(reader, 4);
	size_t size;
	const uint8_t *bytes = fuzz_bytes(reader, fuzz_u8(reader), &size);

	if (size > 0)
		memcpy(slot + HEAD_SIZE, bytes, size);
	if (flags & ANY_SIZE)
		size = claimed;
	wire_put_u64(slot + AT_MAGIC,
		     wire_get_u64((const uint8_t *)"gdwtvot1") + !!(flags & WRONG_MAGIC));
	wire_put_u64(slot + AT_NUMBER, number);
	wire_put_u64(slot + AT_CLUSTER, ~number);
	wire_put_u64(slot + AT_INODE, status.st_ino + !!(flags & WRONG_INODE));
	wire_put_u32(slot + AT_SIZE, (uint32_t)size);
	if (size > slot_size - HEAD_SIZE)
		return 0;
	wire_put_u64(slot,
		     XXH3_64bits_withSeed(slot + HEAD_SIZE, size,
					  XXH3_64bits(slot + AT_MAGIC, HEAD_SIZE - AT_MAGIC)) +
			     !!(flags & WRONG_CHECKSUM));
	return flags & (WRONG_MAGIC | WRONG_INODE | WRONG_CHECKSUM) ? 0 : number;
}

/* Whatever the file had, the next instance finds what this one saves. */
static void check_save(struct state_file *file)
{
	struct cluster_state_file content;
	uint8_t *bytes = (uint8_t *)strdup("next");

	FUZZ_CHECK(bytes);
	state_file_save(file, CLUSTER_ID, bytes, 4);
	event_base_dispatch(base);
	state_file_close(file);
	file = open_file(&content);
	FUZZ_CHECK(content.cluster_id == CLUSTER_ID && content.size == 4);
	FUZZ_CHECK(memcmp(content.bytes, "next", 4) == 0);
	state_file_close(file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct fuzz_reader reader = fuzz_reader(data, size);
	size_t slot_size = (size_t)status.st_size / 2;
	uint8_t *slots = calloc(2, slot_size);
	struct cluster_state_file content;
	struct state_file *file;
	const uint8_t *newest;
	uint64_t first, second;

	FUZZ_CHECK(slots);
	first = make_slot(&reader, slots, slot_size);
	second = make_slot(&reader, slots + slot_size, slot_size);
	FUZZ_CHECK(pwrite(fd, slots, 2 * slot_size, 0) == status.st_size);
	if (fuzz_u8(&reader) == 1) {
		FUZZ_CHECK(ftruncate(fd, (off_t)fuzz_number(&reader, 3) % status.st_size) == 0);
		first = second = 0;
	}
	file = open_file(&content);
	newest = second > first ? slots + slot_size : slots;
	if (first == 0 && second == 0) {
		FUZZ_CHECK(content.cluster_id == 0 && content.size == 0);
	} else {
		FUZZ_CHECK(content.cluster_id == wire_get_u64(newest + AT_CLUSTER));
		FUZZ_CHECK(content.size == wire_get_u32(newest + AT_SIZE));
		FUZZ_CHECK(memcmp(content.bytes, newest + HEAD_SIZE, content.size) == 0);
	}
	check_save(file);
	free(slots);
	return 0;
}
