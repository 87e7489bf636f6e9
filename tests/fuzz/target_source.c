/* SPDX-License-Identifier: BSD-3-Clause */
/* The URL of godwitctl import --from, and what Valkey or memcached answers to it. */
#include <ctype.h>
#include <stdlib.h>

#include "dataplane/wire/wire_hash.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/controlplane/ctl/played_source.h"

static void offer(struct source *source, const struct source_item *found)
{
	const struct item_line *item = &found->item;

	if (found->obstacle)
		return;
	FUZZ_CHECK(item->value && item->value_size <= source->value_size_max);
	FUZZ_CHECK(!item->is_hash || wire_hash_is_valid(item->value, item->value_size));
}

/* hiredis reserves memory for as many elements as are announced, which would end the fuzzer. */
static bool has_long_number(const uint8_t *data, size_t size)
{
	size_t digits = 0;

	for (size_t i = 0; i < size && digits <= 6; i++)
		digits = isdigit(data[i]) ? digits + 1 : data[i] == '~' ? digits : 0;
	return digits > 6;
}

static void play(const struct source_reader *reader, const uint8_t *data, size_t size)
{
	played_begin((const char *)data, size, offer);
	played.commands = json_object();
	FUZZ_CHECK((reader->survey(&played) && reader->read(&played)) || played.access.problem[0]);
	json_decref(played.commands);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size);
	struct source_url url;

	FUZZ_CHECK(source_url_read(&url, text) || (url.host[0] && url.port != 0));
	free(text);
	play(&source_of_memcached, data, size);
	if (!has_long_number(data, size))
		play(&source_of_redis, data, size);
	return 0;
}
