/* SPDX-License-Identifier: BSD-3-Clause */
/* Values that no datagram can carry: between owners and clients they are whole in memory. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_TRANSFER_H
#define DATAPLANE_MEMCACHED_MEMCACHED_TRANSFER_H

#include "dataplane/memcached/memcached_entry.h"

/*      set ----> the client's bytes gather           get ----> TOO_LARGE
 *                PUT_PART, many at a time            GET_PART, one, tells the size
 *                SET with UPLOAD ----> the reply     GET_PART, many at a time
 *                     | NO_UPLOAD: the partition     the value is whole: the reply, piece by piece as the client reads
 *                     +-> has moved: all again            | VERSION_MISMATCH: it was overwritten
 *                                                         +-> begins anew
 *
 * append and prepend with a large result read the value and its time to live, and store it with the new bytes by CAS. They begin again if
 * somebody else has written it meanwhile.
 *
 * Each belongs to an entry, and is under way when that is the first one of its session. So what came before is done, and nothing that
 * comes behind a store, and no write behind a read, is begun.
 *
 * Without sockets and clocks, as the session.
 */

/* Parts of one value on their way. */
#define MEMCACHED_TRANSFER_PARTS_MAX 32u
/* Bytes of output behind which the rest of a value waits until they are sent. */
#define MEMCACHED_TRANSFER_OUTPUT_SIZE 65536u

struct memcached_part {
	struct core_question question; /* first, so that it leads to the part */
	struct memcached_transfer *transfer;
	uint32_t offset;
	uint32_t size; /* that was asked for, or sent */
};

struct memcached_transfer {
	struct memcached_session *session;
	struct memcached_entry *entry;
	bool is_store;
	bool wants_bytes; /* of a read: not only its size */
	bool is_total_known;
	bool begins_anew; /* when no part is on its way */
	bool is_asked;    /* the operation that ends a store */
	bool is_told;     /* the reply's first line */
	uint32_t total;   /* bytes of the value */
	uint32_t missing; /* bytes that the client has not sent yet, with the value's end */
	uint32_t part_size;
	uint32_t next; /* offset of the next part */
	uint32_t done; /* bytes that are there */
	uint32_t told; /* bytes that have gone to the client */
	uint32_t client_flags;
	uint64_t version;
	uint64_t wait_until_ms; /* before it asks again */
	uint64_t deadline_ms;   /* until which it may begin anew; 0 = not under way yet */
	uint32_t upload_count;  /* uploads of it that were lost to a move */
	uint32_t room;          /* bytes of 'bytes' */
	uint8_t *added;         /* what append or prepend brought; NULL = the command is neither */
	uint32_t added_size;
	uint64_t expires_at_ms; /* of the value that they add to; 0 = never */
	struct memcached_upload *upload;
	struct wire_request_op op; /* that stores the value; of a read only its key */
	uint8_t *bytes;            /* the value and its end */
	uint32_t open;             /* bit i: parts[i] is in use */
	struct memcached_part parts[MEMCACHED_TRANSFER_PARTS_MAX];
	uint8_t key[MEMCACHED_KEY_SIZE_MAX];
};

/* Makes room for the value of 'command', which 'op' stores. NULL: there is no memory, now. */
struct memcached_transfer *memcached_transfer_begin_store(struct memcached_session *session,
							  const struct wire_request_op *op,
							  const struct memcached_command *command);

/* Makes it the entry's, and the one that the session has to finish first. */
void memcached_transfer_attach(struct memcached_transfer *transfer, struct memcached_entry *entry);

/* Takes what is missing of a store from the client's bytes; returns how many it took. */
size_t memcached_transfer_fill(struct memcached_transfer *transfer, const uint8_t *bytes,
			       size_t size);
bool memcached_transfer_is_filling(const struct memcached_transfer *transfer);

/* Goes on with the value of a session's first entry, and begins if it is a read. Returns whether the reply can be told. */
bool memcached_transfer_run(struct memcached_entry *entry);

/* Fills in what the reply tells of the value, but for 'result'. */
void memcached_transfer_answer(const struct memcached_transfer *transfer,
			       struct memcached_answer *answer);

/* Adds the value that follows the reply's first line, if one does. False: there is more, for which 'output' has no room. */
bool memcached_transfer_write(struct memcached_transfer *transfer, struct memcached_output *output);

/* Accepts NULL. */
void memcached_transfer_end(struct memcached_transfer *transfer);

/* Whose part it is. */
static inline struct memcached_session *
memcached_transfer_session(const struct core_question *question)
{
	return ((const struct memcached_part *)question)->transfer->session;
}

#endif
