/* SPDX-License-Identifier: BSD-3-Clause */
/* One operation from its submission to its result: checked, encoded once, then handed between
 * queues and requests.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_OPERATION_H
#define DATAPLANE_CLIENT_CLIENT_OPERATION_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "dataplane/client/client_address.h"
#include "dataplane/client/godwit.h"
#include "dataplane/wire/wire_transfer.h"

/* godwitctl adds this bit to an opcode. A TTL then reads the cluster's item clock, and a write of
 * an ITEM ends at the time of that clock which 'initial' has: see wire_date.h.
 */
#define CLIENT_OP_BY_CLOCK 0x40000000u

struct client_request;
struct client_session;
struct client_transfer;
struct client_query;

TAILQ_HEAD(client_operation_list, client_operation);

/* A caller's operation has room for at least this many bytes. So the memory of a small one can serve
 * any other small one, and each can keep its result there.
 */
constexpr size_t CLIENT_OPERATION_ROOM_MIN = 192;

enum client_caller_kind : uint8_t {
	CLIENT_CALLER_BLOCKS,
	CLIENT_CALLER_IS_CALLED,
	CLIENT_CALLER_COLLECTS,
};

/* This says who gets the result of an operation. */
struct client_caller {
	enum client_caller_kind kind;
	godwit_callback *callback;
	union {
		/* A blocking call waits until this is filled. */
		struct godwit_result *result;
		void *context;
		/* godwit_collect() returns this number with the result. */
		uint64_t tag;
	};
};

/* A handle keeps the memory of small operations that have ended, because malloc() is slow for many
 * at once.
 */
struct client_spares {
	struct client_operation *first;
	uint32_t count;
};

/* Always in the client's list of live operations, which is sorted by deadline, and in one more
 * place at most: the queue of a session, a request, or the client's list of those that wait for a
 * route. In none of them its outcome is settled, and told by the next godwit_process().
 */
struct client_operation {
	TAILQ_ENTRY(client_operation) live_link;
	TAILQ_ENTRY(client_operation) list_link;
	TAILQ_ENTRY(client_operation) part_link; /* among the parts of a transfer */
	struct client_session *session; /* whose queue it is in, or NULL */
	struct client_request *request; /* which it is in, or NULL */
	uint32_t request_index;         /* its place among the request's operations */
	bool is_unrouted;               /* it waits for a route */
	bool is_denied;                 /* It waits there for a new secret: see client_denial.h. */
	bool was_denied_former;         /* A session with 'has_former_ticket' has denied it. */
	uint8_t opcode;
	bool is_write;
	bool is_alone;              /* to be sent in a datagram of its own */
	bool is_gathered;           /* This attempt goes to another worker of the key's node. */
	bool was_too_large;         /* its value did not fit beside others */
	bool was_sent;              /* in an earlier request that was given up */
	bool was_unavailable;       /* and another node was looked for since */
	struct client_session
		*probed;            /* This is a probe of that session. Nobody gets its result. */
	enum godwit_status refusal; /* why a server would not execute it; GODWIT_OK = none did */
	struct node_address redirect; /* where a server sent it to; port 0 = by the map */
	uint32_t redirect_count;
	uint64_t not_before_us; /* in the list of those that wait for a route */
	uint64_t deadline_us;
	uint32_t early_us; /* The caller gives up this long before the deadline. */
	struct client_caller caller;
	struct client_query *query;       /* the write that it asks about, or NULL */
	struct client_transfer *transfer; /* that brings its value in parts, or NULL */
	struct client_transfer *part_of;  /* NULL for all that callers have made */
	struct wire_transfer_part part;   /* of a part, and of the write that publishes parts */
	uint64_t made_us;                 /* of a part */
	bool tells_type;                  /* the result's number may have GODWIT_ITEM_HASH */
	bool reads_after;                 /* a TOUCH that was a GET_AND_TOUCH ... */
	bool reads_flags_after;           /* ... with client flags */
	uint64_t touched_version;         /* If it was queried, the read must find this version. */
	/* The item ends at this date, unless it is 0. The head of a large value has no room for it. */
	uint64_t date_ms;
	uint32_t value_size;
	uint16_t key_size;
	uint16_t key_offset;
	bool is_small; /* 'bytes' has room for exactly CLIENT_OPERATION_ROOM_MIN. */
	uint32_t wire_size;
	/* A PUT_PART leaves its last part.size bytes in the whole value, here. Others have NULL. */
	const uint8_t *tail;
	uint8_t *wire; /* the request operation as it is sent: 'bytes', or made of it */
	uint8_t bytes[];
};

static inline const uint8_t *client_operation_key(const struct client_operation *operation)
{
	return operation->wire + operation->key_offset;
}

/* Returns whether the operation continues what has had its turn: it is a part of a large value or
 * its publication, an outcome query, or a probe. Such an operation is never late.
 */
static inline bool client_operation_continues(const struct client_operation *operation)
{
	return operation->part_of || operation->transfer || operation->query || operation->probed;
}

/* Writes the 'wire_size' bytes that are sent. */
static inline void client_operation_write(const struct client_operation *operation, uint8_t *to)
{
	const uint32_t head_size =
		operation->wire_size - (operation->tail ? operation->part.size : 0);

	memcpy(to, operation->wire, head_size);
	if (operation->tail)
		memcpy(to + head_size, operation->tail, operation->part.size);
}

/* For the maker of a part: where its value is to be written. */
static inline uint8_t *client_operation_value(struct client_operation *operation)
{
	return operation->wire + operation->wire_size - operation->value_size;
}

/* An operation with room for 'value_size' bytes of value; 'op' has none. NULL: no memory. */
struct client_operation *client_operation_make(const struct wire_request_op *op,
					       uint32_t value_size);

/* A checked copy of 'wanted' with nothing but itself set, owned by the caller, who ends it by
 * client_operation_destroy(). GODWIT_OK, or GODWIT_INVALID_ARGUMENT, GODWIT_TOO_LARGE (no node takes such a
 * value), GODWIT_NO_MEMORY.
 */
enum godwit_status client_operation_create(struct client_operation **operation,
					   const struct godwit_operation *wanted,
					   struct client_spares *spares);

/* Frees the operation, or keeps its memory among the spares. */
void client_operation_destroy(struct client_operation *operation, struct client_spares *spares);

void client_spares_fini(struct client_spares *spares);

/* Returns the result of an operation that has failed. Its version is not 0, because a caller may pass
 * it to a delete, for which 0 means any version.
 */
static inline struct godwit_result client_failure(enum godwit_status status)
{
	return (struct godwit_result){ .status = status, .version = GODWIT_NO_VERSION };
}

/* The higher bits of a client's opcode only choose a variant. */
static inline uint8_t wire_opcode_of(const struct godwit_operation *wanted)
{
	return (uint8_t)wanted->opcode;
}

#endif
