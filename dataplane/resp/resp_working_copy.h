/* SPDX-License-Identifier: BSD-3-Clause */
/* A key as commands see and change it, between its read and its write. */
#ifndef DATAPLANE_RESP_RESP_WORKING_COPY_H
#define DATAPLANE_RESP_RESP_WORKING_COPY_H

#include "dataplane/front/front_dialect.h"
#include "dataplane/resp/resp_parser.h"
#include "dataplane/resp/resp_reply.h"

#define RESP_TTL_NONE (-1)

/* A hash, and a value with client flags, has room for wire_trailer_size() behind it. Thread safety: that of the host. */
struct resp_working_copy {
	struct front_host *host;
	struct resp_word
		value;  /* is borrowed, or is in 'digits' or 'made'; 'at' NULL: the key is absent */
	uint8_t *made;  /* an owned block of front_block.h, or NULL */
	int64_t ttl_ms; /* or RESP_TTL_NONE */
	/* The key ends at this time of the item clock. With 0, 'ttl_ms' counts from the write. */
	uint64_t date_ms;
	uint64_t version; /* that was read; 0: the key was absent */
	/* Unless this is NULL, only the bytes 'known' of the value were read. A command that needs
	 * others names them here, and sets 'missing_size'.
	 */
	struct wire_transfer_range *wanted;
	struct wire_transfer_range known;
	uint32_t client_flags;
	uint32_t
		missing_size; /* bytes for which a command has found no memory; it may be run again */
	bool is_hash;
	/* A refusal has removed the key. What the same transaction writes later must go too. */
	bool is_invalidated;
	/* This is the highest enum front_write that the running transaction or script has reached. */
	uint8_t reached;
	bool is_changed;
	bool has_new_value;
	bool has_new_ttl;
	bool has_used_ttl; /* a reply or a change depends on 'ttl_ms' */
	uint8_t digits[DECIMAL_SIZE_MAX + WIRE_CLIENT_FLAGS_SIZE];
};

/* The key has the outlined value, of which no byte is known yet. */
void resp_working_copy_outline(struct resp_working_copy *working, struct wire_outline outline,
			       struct wire_transfer_range *wanted);

/* Whether the working copy has these bytes of its value. If not, the command will be run again. */
bool resp_working_copy_has(struct resp_working_copy *working, struct wire_transfer_range range);

/* A time of 0 removes the key. */
void resp_working_copy_set_ttl(struct resp_working_copy *working, int64_t ttl_ms);
/* A date that is past removes it too. */
void resp_working_copy_set_date(struct resp_working_copy *working, uint64_t date_ms);
/* Returns when a key that is there ends, by the item clock, or 0 if it never does. */
uint64_t resp_working_copy_date(const struct resp_working_copy *working);
/* A key that is there keeps its time to live and its client flags. */
void resp_working_copy_set_value(struct resp_working_copy *working, struct resp_word value,
				 bool is_hash);

/* Returns a block of front_block.h for a value or a reply, with room for a trailer. NULL: 'missing_size' is set. */
uint8_t *resp_working_copy_allocate(struct resp_working_copy *working, size_t size);
/* Makes such a block the value. What has borrowed the earlier value is invalid afterwards. */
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

/* Returns a state that the working copy can go back to. Exactly one of the two other functions must follow. Such pairs may be nested. */
struct resp_working_copy resp_working_copy_save(struct resp_working_copy *working);
void resp_working_copy_commit(struct resp_working_copy *working,
			      const struct resp_working_copy *saved);
void resp_working_copy_undo(struct resp_working_copy *working,
			    const struct resp_working_copy *saved);

#endif
