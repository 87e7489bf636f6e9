/* SPDX-License-Identifier: BSD-3-Clause */
/* This part of the front's contract with a dialect allocates blocks from the memory budget, and
 * transfers large values and replies. It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_FRONT_FRONT_LARGE_H
#define DATAPLANE_FRONT_FRONT_LARGE_H

#include "dataplane/front/front_dialect.h"

/* ---- blocks of memory ---- */

/* Works as realloc() does, but also fails if the memory budget is used up. */
void *front_block_resize(struct front_host *host, void *block, size_t size);
/* Allocates zeroed memory from the host's budget. Returns NULL if there is none. */
void *front_block_calloc(struct front_host *host, size_t size);
/* Frees the block, and returns its bytes to the memory budget. Accepts NULL. */
void front_block_free(struct front_host *host, const void *block);

/* Counts the block's bytes under 'kind', an enum front_kind, from now on. A new block counts as
 * FRONT_SPARE. Accepts NULL.
 */
void front_block_assign(struct front_host *host, const void *block, uint8_t kind);
/* Returns the bytes that the block counts in the budget, or 0 for NULL. */
uint32_t front_block_size(const void *block);
/* Returns the enum front_kind under which the block counts. Accepts NULL. */
uint8_t front_block_kind(const void *block);

/* Allocates a block for a granted 'allocation', with 'more' extra bytes. Returns NULL on failure.
 */
void *front_block_of_allocation(struct front_host *host, const struct front_allocation *allocation,
				uint32_t more);

/* Counts bytes that wait to be appended to a value. A negative 'size' counts them out. */
static inline void front_memory_count_added(struct front_host *host, int64_t size)
{
	host->added_size += (uint64_t)size;
}

/* ---- large replies ---- */

/* A reply for front_large_send() has at most so many pieces. */
#define FRONT_PIECES_MAX 256u

/* Whether the memory budget allows transferring a value of 'size' bytes while earlier replies of
 * the session are still unsent.
 */
bool front_large_fits_budget(const struct front_session *session, uint32_t size);
/* Counts 'size' bytes for the slot against the budget of values that are transferred before their
 * reply is next. It does not check the limit.
 */
void front_large_count(struct front_slot *slot, uint32_t size);

/* Sends a reply that consists of 'pieces', from its byte '*sent' on. It advances '*sent', and
 * changes 'pieces'. 'is_last' says that no other reply could share the system call. Returns false
 * if the output is full before the end.
 */
bool front_large_send(struct front_output *output, struct iovec *pieces, uint32_t count,
		      uint32_t *sent, bool is_last);

/* ---- large values ---- */

/* A value's block has so many spare bytes at its end, for a CRLF or for an operation's client flags
 * and metadata.
 */
#define FRONT_VALUE_TRAILER_SIZE WIRE_TRAILER_SIZE_MAX

#define FRONT_VALUE_ALL ((struct wire_transfer_range){ 0, UINT32_MAX })
#define FRONT_VALUE_NO_BYTES ((struct wire_transfer_range){ 0, 0 })

/* Says on whose behalf a large value is transferred. Only a value that a client needs next may
 * queue for memory.
 */
struct front_value_user {
	struct front_host *host;
	/* The value belongs to this slot, which may be NULL. The client waits for it while the slot
	 * is its session's first.
	 */
	struct front_slot *slot;
	/* For a value without a slot, this says whether a client needs it next. */
	bool is_awaited;
	uint16_t key_size;
	const uint8_t *key;
};

enum [[nodiscard]] front_value_result {
	FRONT_VALUE_MOVING,
	FRONT_VALUE_DONE,
	FRONT_VALUE_ABSENT,
	/* A read has found no memory for the value's size. */
	FRONT_VALUE_LACKS_MEMORY,
	/* The owner has answered with an error, which is in 'parts.machine.status'. */
	FRONT_VALUE_REFUSED,
	/* No answer came. 'parts.outcome' says whether a write may have been applied. */
	FRONT_VALUE_UNANSWERED,
};

struct front_value {
	struct front_value_user user;
	/* This owned block holds the value, or is NULL. The caller may supply it, or take it away.
	 */
	uint8_t *bytes;
	/* A read allocates so many further bytes, for an append. */
	uint32_t added_size;
	bool wants_bytes;
	/* This transfer moves the value in parts. At its end it has the outcome, and
	 * 'parts.machine' has the status, the size and the version.
	 */
	struct proxy_transfer parts;
	uint8_t key[WIRE_KEY_SIZE_MAX];
};

/* Makes '*block' large enough for a value of 'size' bytes, and frees a smaller block first. Returns
 * FRONT_GO on success, FRONT_WAIT if the caller must ask again later, and FRONT_REFUSED if it must
 * give up.
 */
enum front_verdict front_value_find_memory(const struct front_value_user *user,
					   struct front_waker waker, uint32_t size,
					   uint8_t **block);

/* Initializes a zeroed 'value', and copies the key. done() is called when a transfer ends, unless
 * it ends within the call that began it.
 */
void front_value_init(struct front_value *value, struct front_value_user user,
		      struct proxy_transfers *all, void (*done)(void *context), void *context);

/* Begins to read the client flags and 'range' of the value. The bytes keep their offsets in the
 * block. 'descriptor' may be all zero. FRONT_VALUE_NO_BYTES allocates nothing.
 */
void front_value_read(struct front_value *value, struct wire_descriptor descriptor,
		      struct wire_transfer_range range, uint64_t deadline_ms);

enum front_value_result front_value_result(const struct front_value *value);

void front_value_drop_bytes(struct front_value *value);

/* Ends the value's transfer without a call of done(), and frees its bytes. */
void front_value_fini(struct front_value *value);

/* Begins to fetch the values behind the session's first slot, as far as the budget allows. It calls
 * wants() for each large slot, and begin() for those that want a value and fit.
 */
void front_values_go_ahead(const struct front_session *session,
			   bool (*wants)(struct front_slot *slot, bool has_room),
			   void (*begin)(struct front_slot *slot));

#endif
