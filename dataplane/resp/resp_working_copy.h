/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds a key's value and expiry while commands change them, between the key's read and its write.
 * No other client sees the changes before that write.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_WORKING_COPY_H
#define DATAPLANE_RESP_RESP_WORKING_COPY_H

#include "dataplane/front/front_dialect.h"
#include "dataplane/resp/resp_parser.h"
#include "dataplane/resp/resp_reply.h"

#define RESP_TTL_NONE (-1)

/* A working copy is a key's value and expiry while an update changes them. If the value is a hash
 * or has client flags, its buffer has wire_trailer_size() spare bytes at the end.
 */
struct resp_working_copy {
	struct front_host *host;
	/* This is the key's current value. The bytes are borrowed, or are in 'digits' or 'made'.
	 * 'at' is NULL if the key is absent.
	 */
	struct resp_word value;
	/* This owned block holds a value that a command has built, or is NULL. */
	uint8_t *made;
	/* This is the key's time to live, or RESP_TTL_NONE if it never expires. */
	int64_t ttl_ms;
	/* The key ends at this time of the item clock. With 0, 'ttl_ms' counts from the write. */
	uint64_t date_ms;
	/* The key was read in this version. 0 means that it was absent. */
	uint64_t version;
	/* A command stores here which unread bytes of a large value it needs, and sets
	 * 'missing_size'. Only the range 'known' was read. This is NULL if the value came whole.
	 */
	struct wire_transfer_range *wanted;
	struct wire_transfer_range known;
	uint32_t client_flags;
	/* A command has stopped because it lacked so many bytes of memory or of the value, and may
	 * be run again.
	 */
	uint32_t missing_size;
	/* resp_hash.c has found the value to be a hash in its usual form, with so many fields. It is
	 * 0 until then, and after any change of the value.
	 */
	uint16_t field_count;
	bool is_hash;
	/* A cache has removed the key after a refused write. Later writes of the same transaction
	 * are removed too.
	 */
	bool is_invalidated;
	/* This is the highest enum front_write among the commands that the transaction or script
	 * has run so far. It decides whether a cache deletes the key if the write is refused.
	 */
	uint8_t reached;
	bool is_changed;
	bool has_new_value;
	bool has_new_ttl;
	/* A command's reply or effect has depended on the key's time to live. */
	bool has_used_ttl;
	uint8_t digits[DECIMAL_SIZE_MAX + WIRE_CLIENT_FLAGS_SIZE];
};

/* Gives the working copy the size, type and version of a value whose bytes have not been read. */
void resp_working_copy_descriptor(struct resp_working_copy *working,
				  struct wire_descriptor descriptor,
				  struct wire_transfer_range *wanted);

/* Returns whether 'range' of the value has been read. If not, it notes the range, so that the
 * update reads it and runs the command again.
 */
bool resp_working_copy_has(struct resp_working_copy *working, struct wire_transfer_range range);

/* Sets the key's time to live. 0 removes the key, and RESP_TTL_NONE keeps it for ever. */
void resp_working_copy_set_ttl(struct resp_working_copy *working, int64_t ttl_ms);
/* Sets when the key expires, by the item clock. A past date removes the key. */
void resp_working_copy_set_date(struct resp_working_copy *working, uint64_t date_ms);
/* Returns when an existing key expires, by the item clock, or 0 if it never does. */
uint64_t resp_working_copy_date(const struct resp_working_copy *working);
/* Sets the value without copying its bytes. An existing key keeps its expiry and client flags. */
void resp_working_copy_set_value(struct resp_working_copy *working, struct resp_word value,
				 bool is_hash);

/* Allocates a block for a value or a reply, with space for a trailer. On failure it sets
 * 'missing_size', and returns NULL.
 */
uint8_t *resp_working_copy_allocate(struct resp_working_copy *working, size_t size);
/* Takes over a block of resp_working_copy_allocate() as the key's value. Pointers into the earlier
 * value become invalid.
 */
void resp_working_copy_adopt(struct resp_working_copy *working, uint8_t *block, size_t size,
			     bool is_hash);

static inline void resp_working_copy_reach(struct resp_working_copy *working,
					   enum front_write write)
{
	if (write > working->reached)
		working->reached = (uint8_t)write;
}

/* Notes that a write was refused, and removes the key if front_removes_key() says so. */
void resp_working_copy_refuse(struct resp_working_copy *working, enum front_write write,
			      enum front_refusal_kind reason);

/* Returns a saved state of the working copy. The caller must pass it to either
 * resp_working_copy_commit() or resp_working_copy_undo(). Saves may be nested.
 */
struct resp_working_copy resp_working_copy_save(struct resp_working_copy *working);
void resp_working_copy_commit(struct resp_working_copy *working,
			      const struct resp_working_copy *saved);
void resp_working_copy_undo(struct resp_working_copy *working,
			    const struct resp_working_copy *saved);

#endif
