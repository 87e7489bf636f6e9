/* SPDX-License-Identifier: BSD-3-Clause */
/* Encodes and decodes the outcome query, RECALL. It asks a partition's present owner what became of
 * a write that was sent to an earlier one. The functions touch only their arguments, so any thread
 * may call them.
 */
#ifndef DATAPLANE_WIRE_WIRE_QUERY_H
#define DATAPLANE_WIRE_WIRE_QUERY_H

#include "dataplane/wire/wire_opcode.h"

/* The key is the write's. The value:
 *   0 token u64 | 8 session_id u32 | 12 sequence u32 | 16 index u8 | 17 opcode u8 | 18 zeros
 *
 * The reply is that of the write, and its value always a u64. Or it is OK with WIRE_REPLY_NOT_SEEN:
 * the node will not execute that datagram any more, and the u64 says for how many milliseconds back
 * it knows every write of the partition.
 */
#define WIRE_QUERY_SIZE 24u

struct wire_query {
	/* The token, session and sequence identify the datagram of the write whose outcome is
	 * queried.
	 */
	uint64_t token;
	uint32_t session_id;
	uint32_t sequence;
	/* The write had this position among the operations of its datagram. */
	uint8_t index;
	uint8_t opcode;
};

static inline void wire_query_write(uint8_t at[WIRE_QUERY_SIZE], const struct wire_query *query)
{
	wire_put_u64(at, query->token);
	wire_put_u32(at + 8, query->session_id);
	wire_put_u32(at + 12, query->sequence);
	wire_put_u64(at + 16, (uint64_t)query->index << 56 | (uint64_t)query->opcode << 48);
}

static inline struct wire_query wire_query_read(const uint8_t at[WIRE_QUERY_SIZE])
{
	return (struct wire_query){ wire_get_u64(at), wire_get_u32(at + 8), wire_get_u32(at + 12),
				    at[16], at[17] };
}

/* Returns the RECALL of 'write'. It points into 'value', and to the write's key. */
static inline struct wire_request_op wire_query_operation(const struct wire_request_op *write,
							  const struct wire_query *query,
							  uint8_t value[WIRE_QUERY_SIZE])
{
	wire_query_write(value, query);
	return (struct wire_request_op){ .opcode = WIRE_RECALL,
					 .key = write->key,
					 .key_size = write->key_size,
					 .value = value,
					 .value_size = WIRE_QUERY_SIZE };
}

/* Returns whether the status says that the operation was not executed, and may be sent again. */
static inline bool wire_status_is_refusal(uint8_t status)
{
	return status == WIRE_RETRY || status == WIRE_NOT_OWNER || status == WIRE_UNAVAILABLE;
}

/* Turns the reply to a RECALL, which must be no refusal, into the reply to its write, or into RETRY
 * if the write was not executed. The write was first sent 'age_ms' ago by CLOCK_MONOTONIC_RAW.
 * Returns false if its outcome stays unknown.
 */
static inline bool wire_query_conclude(struct wire_reply_op *reply, uint8_t opcode, uint64_t age_ms)
{
	const struct wire_opcode_rule *rule = wire_opcode_rule(opcode);
	/* This margin allows for rounding, and for oscillators that differ in speed. */
	uint64_t doubt_ms = 3 + age_ms / 512;

	if (reply->value_size != sizeof(uint64_t))
		return false;
	reply->opcode = opcode;
	if (reply->flags & WIRE_REPLY_NOT_SEEN) {
		reply->status = WIRE_RETRY;
		reply->value_size = 0;
		return wire_get_u64(reply->value) > age_ms + doubt_ms;
	}
	reply->value_size = reply->status == WIRE_OK ? rule->number_size : 0;
	if (opcode != WIRE_GET_AND_TOUCH)
		return !rule->returns_value || reply->status == WIRE_NOT_FOUND;
	/* A GET_AND_TOUCH that got TOO_LARGE has changed nothing, so it may be repeated. */
	if (reply->status == WIRE_TOO_LARGE)
		reply->status = WIRE_RETRY;
	return reply->status != WIRE_NO_SPACE;
}

/* Returns whether an outcome query has found that a GET_AND_TOUCH was executed. Replicas do not
 * remember the value that it returned, so the caller has to read the item.
 */
static inline bool wire_query_lacks_value(const struct wire_reply_op *reply)
{
	return reply->opcode == WIRE_GET_AND_TOUCH && reply->status == WIRE_OK;
}

#endif
