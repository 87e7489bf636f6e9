/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes and checks the payloads of DUMP and RESTORE.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_payload.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "dataplane/resp/resp_hash.h"

#define WRONG "ERR DUMP payload version or checksum are wrong"

enum { AT_TYPE = 3, AT_CLIENT_FLAGS = 4, AT_VALUE = 8 };
enum { TYPE_STRING, TYPE_HASH };

static const uint8_t magic_and_version[AT_TYPE] = { 'G', 'W', 1 };

struct resp_reply resp_payload_dump(struct resp_working_copy *working)
{
	const size_t size = working->value.size;
	uint8_t *block = resp_working_copy_allocate(working, size + RESP_PAYLOAD_OVERHEAD);
	struct resp_reply reply = resp_string(block, size + RESP_PAYLOAD_OVERHEAD);

	if (!block)
		return resp_no_memory();
	memcpy(block, magic_and_version, AT_TYPE);
	block[AT_TYPE] = working->is_hash ? TYPE_HASH : TYPE_STRING;
	wire_put_u32(block + AT_CLIENT_FLAGS, working->client_flags);
	memcpy(block + AT_VALUE, working->value.at, size);
	wire_put_u64(block + AT_VALUE + size, XXH3_64bits(block, AT_VALUE + size));
	reply.is_owned = true;
	return reply;
}

/* Redis' payload begins with a type below 32. It ends with a version from 1 to 255 as a
 * little-endian u16, and 8 bytes of checksum.
 */
static bool looks_like_redis(struct resp_word payload)
{
	return payload.size > 10 && payload.at[0] < 32 && payload.at[payload.size - 10] != 0 &&
	       payload.at[payload.size - 9] == 0;
}

struct resp_reply resp_payload_restore(struct resp_working_copy *working, struct resp_word payload)
{
	const uint8_t *at = payload.at;
	struct resp_word value;
	uint8_t *block;

	if (looks_like_redis(payload))
		return resp_refusal(FRONT_REFUSAL_MISSING,
				    WRONG ": copy keys from Redis with godwitctl import --from");
	if (payload.size < RESP_PAYLOAD_OVERHEAD || memcmp(at, magic_and_version, AT_TYPE) != 0)
		return resp_error(WRONG);
	value = (struct resp_word){ at + AT_VALUE, payload.size - RESP_PAYLOAD_OVERHEAD };
	if (wire_get_u64(value.at + value.size) != XXH3_64bits(at, AT_VALUE + value.size))
		return resp_error(WRONG);
	if (at[AT_TYPE] > TYPE_HASH || (at[AT_TYPE] == TYPE_HASH && !resp_hash_is_valid(value)))
		return resp_error("ERR Bad data format");
	if (value.size > front_value_size_max(working->host))
		return resp_failure(PROXY_ANSWERED, WIRE_TOO_LARGE);
	block = resp_working_copy_allocate(working, value.size);
	if (!block)
		return resp_no_memory();
	memcpy(block, value.at, value.size);
	resp_working_copy_adopt(working, block, value.size, at[AT_TYPE] == TYPE_HASH);
	working->client_flags = wire_get_u32(at + AT_CLIENT_FLAGS);
	return resp_status("OK");
}
