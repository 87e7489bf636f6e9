/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads and stores large values, which travel or are stored in parts. */
#ifndef DATAPLANE_WORKER_REQUEST_PART_H
#define DATAPLANE_WORKER_REQUEST_PART_H

#include "dataplane/worker/request_execution.h"
#include "storage/large_upload.h"

/* GET_PART and PUT_PART are executed by the worker that owns the key, like writes, but may be
 * repeated like reads: no replay window knows them. wire_part.h says what is in their values.
 *
 * Thread safety: only the core's own thread uses this.
 */

/* Whether a GET comes from the TCP front of a backup, which has the value and needs only its
 * descriptor.
 */
bool request_needs_no_bytes(const struct execution *e, const struct item *item);
/* Answers TOO_LARGE to a GET whose value does not fit the reply, with a descriptor if the sender
 * takes one. Any core that may read the item may call it.
 */
void request_reply_too_large(const struct execution *e, const struct item *item);

void request_get_part(const struct execution *e);
void request_put_part(const struct execution *e);

/* Publishes the uploaded parts as the key's value, and replies. The caller has checked the
 * conditions of the write, which has WIRE_UPLOAD.
 */
void request_store_upload(const struct execution *e);

/* Returns the name of the upload that operation 'i' of the batch publishes. Call it before
 * executing the operation, because the reply overwrites it.
 */
struct large_upload_name request_upload_name(const struct core *core, const struct request *request,
					     uint32_t i);

/* Ends the upload after its write was answered 'status', unless that write will be repeated. */
void request_end_upload(struct core *core, const struct large_upload_name *name,
			enum wire_status status);

/* ---- values that travel in one datagram, although they may be stored in parts ---- */

/* The size of a value alone decides how it is stored, and not the way by which it came. So it takes
 * the same memory after a restart, a restore or a write through another port, and a full store can
 * keep it.
 */

/* Points to a value that is to be copied into a reply. The bytes stay readable until the turn ends,
 * even if the item is replaced.
 */
struct request_value {
	const struct item *item;
	uint32_t size;
	/* These items hold the bytes of a value that is stored in parts. Otherwise they are not
	 * set.
	 */
	struct item *parts[LARGE_PARTS_AT_ONCE_MAX];
};

/* Finds the bytes of 'item', which may be another worker's. Returns false if they do not fit the
 * reply beside 'beside_size' other bytes, or if a part is gone. The caller then reads the value
 * with GET_PART.
 */
bool request_value_find(const struct execution *e, const struct item *item, uint32_t beside_size,
			struct request_value *value);

void request_value_copy(const struct request_value *value, uint8_t *to);

/* Finds the item's bytes for '*value'. Returns false if they and the client flags do not fit the
 * reply, or if a part is gone.
 */
static inline bool request_value_fits(const struct execution *e, const struct item *item,
				      struct request_value *value)
{
	return request_value_find(e, item, told_client_flags(e, item) ? WIRE_CLIENT_FLAGS_SIZE : 0,
				  value);
}

static inline void request_value_reply(const struct execution *e, const struct request_value *value,
				       enum wire_status status, uint64_t version)
{
	request_value_copy(value, reply_open_value(e, value->item, value->size, status, version));
}

/* Stores the first 'size' bytes of the operation's value, which are too many for one item, and
 * replies.
 */
void request_value_store_parts(struct execution e, uint32_t size, uint32_t client_flags);

#endif
