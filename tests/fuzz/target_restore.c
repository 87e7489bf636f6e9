/* SPDX-License-Identifier: BSD-3-Clause */
/* Payloads of RESTORE: a refused one changes nothing, and DUMP gives an accepted one back. */
#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "dataplane/front/front_host.h"
#include "dataplane/resp/resp_payload.h"
#include "dataplane/wire/wire_hash.h"
#include "tests/fuzz/fuzz.h"

static void restore(struct front_host *host, const uint8_t *data, size_t size)
{
	struct resp_working_copy key = { .host = host };
	struct resp_reply reply =
		resp_payload_restore(&key, (struct resp_word){ data, (uint32_t)size });

	FUZZ_CHECK(key.is_changed == (reply.kind != RESP_ERROR));
	if (key.is_changed) {
		FUZZ_CHECK(!key.is_hash || wire_hash_is_valid(key.value.at, key.value.size));
		reply = resp_payload_dump(&key);
		FUZZ_CHECK(reply.size == size && memcmp(reply.bytes, data, size) == 0);
		front_block_free(host, reply.bytes);
		front_block_free(host, key.made);
	}
	FUZZ_CHECK(host->large_size == 0);
}

/* An input is a payload. It is tried as it is, and with its checksum corrected. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct core_shared shared = { .large_value_size_max = 1u << 16 };
	static struct core core = { .shared = &shared };
	static struct front_host host = { .core = &core, .pools.memory.has_stages = true };
	uint8_t *copy = size >= 8 ? malloc(size) : NULL;

	front_host_read_core(&host);
	restore(&host, data, size);
	if (copy) {
		wire_put_u64(mempcpy(copy, data, size - 8), XXH3_64bits(data, size - 8));
		restore(&host, copy, size);
	}
	free(copy);
	return 0;
}
