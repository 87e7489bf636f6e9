/* SPDX-License-Identifier: BSD-3-Clause */
/* What godwitctl import reads. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "controlplane/ctl/bulk/item_reader.h"
#include "controlplane/util/json_bytes.h"
#include "dataplane/client/godwit.h"
#include "tests/fuzz/fuzz.h"

#define NOW_MS UINT64_C(1800000000000)

/* Files in memory: the input, and a line that was written. */
static int input_fd = -1;
static int line_fd = -1;

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc, (void)argv;
	input_fd = memfd_create("input", MFD_CLOEXEC);
	line_fd = memfd_create("line", MFD_CLOEXEC);
	FUZZ_CHECK(input_fd >= 0 && line_fd >= 0);
	return 0;
}

static struct item_reader *reader_of(int fd, const void *bytes, size_t size)
{
	struct item_reader *reader = item_reader_create(fd, NOW_MS);

	FUZZ_CHECK(reader && ftruncate(fd, 0) == 0);
	FUZZ_CHECK(pwrite(fd, bytes, size, 0) == (ssize_t)size && lseek(fd, 0, SEEK_SET) == 0);
	return reader;
}

static bool are_same(const void *a, size_t a_size, const void *b, size_t b_size)
{
	return a_size == b_size && memcmp(a, b, a_size) == 0;
}

static void check_bytes(const json_t *object, const char *name, const void *bytes, size_t size)
{
	size_t read_size = 0;
	void *read = json_bytes_get(object, name, &read_size);

	FUZZ_CHECK(read && are_same(read, read_size, bytes, size));
	free(read);
}

/* The line of an item is that item, to this reader and to another parser of JSON. */
static void check_line(const struct item_line *item)
{
	struct item_reader *reader;
	struct item_line again;
	char *line = NULL;
	size_t size = 0;
	FILE *out = open_memstream(&line, &size);
	json_t *object;

	FUZZ_CHECK(out);
	item_line_write(item, out);
	fclose(out);
	FUZZ_CHECK(memchr(line, '\n', size) == line + size - 1);
	reader = reader_of(line_fd, line, size);
	FUZZ_CHECK(item_reader_next(reader, &again) == ITEM_READER_ITEM);
	FUZZ_CHECK(are_same(again.key, again.key_size, item->key, item->key_size));
	FUZZ_CHECK(are_same(again.value, again.value_size, item->value, item->value_size));
	FUZZ_CHECK(again.flags == item->flags && again.ttl_ms == item->ttl_ms &&
		   again.expires_at_ms == item->expires_at_ms);
	FUZZ_CHECK(item_reader_next(reader, &again) == ITEM_READER_END);
	object = json_loadb(line, size, JSON_REJECT_DUPLICATES, NULL);
	check_bytes(object, "key", item->key, item->key_size);
	FUZZ_CHECK(again.is_hash == item->is_hash);
	check_bytes(object, item->is_hash ? "packed_hash" : "value", item->value, item->value_size);
	json_decref(object);
	item_reader_destroy(reader);
	free(line);
}

/* Where jansson finds a text, the reader has found the same. */
static void check_text(const json_t *object, const char *name, const void *bytes, size_t size)
{
	const json_t *text = json_object_get(object, name);

	if (json_is_string(text))
		FUZZ_CHECK(
			are_same(json_string_value(text), json_string_length(text), bytes, size));
}

static void check_input(const uint8_t *data, size_t size)
{
	json_t *object = json_loadb((const char *)data, size, JSON_ALLOW_NUL, NULL);
	struct item_reader *reader = reader_of(input_fd, data, size);
	enum item_reader_outcome outcome;
	struct item_line item;

	while ((outcome = item_reader_next(reader, &item)) == ITEM_READER_ITEM) {
		FUZZ_CHECK(item.key_size >= 1 && item.key_size <= GODWIT_KEY_SIZE_MAX &&
			   item.value);
		FUZZ_CHECK(item.ttl_ms <= GODWIT_TTL_MS_MAX);
		FUZZ_CHECK(reader->start_line <= reader->line && reader->line <= reader->scan.line);
		check_text(object, "key", item.key, item.key_size);
		check_text(object, "value", item.value, item.value_size);
		check_line(&item);
	}
	FUZZ_CHECK(outcome != ITEM_READER_UNREADABLE);
	FUZZ_CHECK((outcome == ITEM_READER_BAD) == (reader->scan.problem[0] != '\0'));
	FUZZ_CHECK(reader->scan.line <= size + 1);
	item_reader_destroy(reader);
	json_decref(object);
}

/* An input is a file, and also the value of an item. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct item_line item = {
		.key = data, .key_size = size < 9 ? size : 9, .value = data, .value_size = size
	};

	if (size == 0)
		return 0;
	check_input(data, size);
	check_line(&item);
	return 0;
}
