/* SPDX-License-Identifier: BSD-3-Clause */
/* Drives a value that no datagram carries, for both TCP dialects and for the control thread.
 *
 * It finds and holds the value's memory, reads or writes the value through the node's own client,
 * and names the result. What a command does with that result is left to the command.
 *
 * Thread safety: that of the client.
 */
#ifndef DATAPLANE_FRONT_FRONT_VALUE_H
#define DATAPLANE_FRONT_FRONT_VALUE_H

#include "dataplane/front/front_block.h"
#include "dataplane/wire/wire_meta.h"

/* A value's block has so many bytes behind the value, for the end of a line or of a request. */
#define FRONT_VALUE_TRAILER_SIZE WIRE_TRAILER_SIZE_MAX

#define FRONT_VALUE_ALL ((struct wire_transfer_range){ 0, UINT32_MAX })
#define FRONT_VALUE_NO_BYTES ((struct wire_transfer_range){ 0, 0 })

/* Says for whom a value is moved. Only a value that a client waits for may queue for memory. */
struct front_value_user {
	/* This is NULL on the control thread. */
	struct front_host *host;
	/* The value of an entry is awaited while that is its session's first. It may be NULL. */
	struct front_entry *entry;
	/* This says the same of a value that has no entry of its own. */
	bool is_awaited;
	uint16_t key_size;
	const uint8_t *key;
};

enum front_value_result {
	FRONT_VALUE_MOVING,
	FRONT_VALUE_DONE,
	FRONT_VALUE_ABSENT,
	/* A read has found no memory for the value's size. */
	FRONT_VALUE_LACKS_ROOM,
	/* The owner has given another status. */
	FRONT_VALUE_REFUSED,
	/* The outcome tells whether a write may have been applied. */
	FRONT_VALUE_UNANSWERED,
};

struct front_value {
	struct front_value_user user;
	/* This block is owned, or NULL. The user may put one here, or take it away. */
	uint8_t *bytes;
	/* A read leaves room for so many bytes that the user will add. */
	uint32_t added_size;
	bool wants_bytes;
	/* This has the outcome, and its machine has the status, the size and the version. */
	struct core_transfer parts;
	uint8_t key[WIRE_KEY_SIZE_MAX];
};

/* Makes '*block' hold a value of 'size' bytes. A smaller block is freed first. */
enum front_verdict front_value_find_room(const struct front_value_user *user,
					 struct front_place place, uint32_t size, uint8_t **block);

/* Prepares a value that is all zero, and copies the key. 'done' is as in struct core_transfer. */
void front_value_init(struct front_value *value, struct front_value_user user,
		      struct core_transfers *all, void (*done)(void *context), void *context);

/* Begins to read 'range' of the value, which takes its usual place in the block, and the client
 * flags. 'outline' may be all zero. With FRONT_VALUE_NO_BYTES it takes no memory.
 */
void front_value_read(struct front_value *value, struct wire_outline outline,
		      struct wire_transfer_range range, uint64_t deadline_ms);

/* Begins a write, whose value outlives it. */
void front_value_write(struct front_value *value, const struct wire_request_op *write,
		       uint64_t deadline_ms);

enum front_value_result front_value_result(const struct front_value *value);

void front_value_drop_bytes(struct front_value *value);

/* Ends what is under way without a call of done(), and frees the block. */
void front_value_fini(struct front_value *value);

/* Begins to fetch the values behind the session's first entry, as far as front_large_admit()
 * allows. 'wants' sees each large entry, and learns whether it could still be admitted.
 */
void front_values_go_ahead(const struct front_session *session,
			   bool (*wants)(struct front_entry *entry, bool has_room),
			   void (*begin)(struct front_entry *entry));

#endif
