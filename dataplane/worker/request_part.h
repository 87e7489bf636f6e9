/* SPDX-License-Identifier: BSD-3-Clause */
/* Values that come and go in parts. */
#ifndef DATAPLANE_WORKER_REQUEST_PART_H
#define DATAPLANE_WORKER_REQUEST_PART_H

#include "dataplane/worker/request_execution.h"
#include "storage/large_upload.h"

/* GET_PART and PUT_PART are executed by the worker that owns the key, like writes, but may be repeated like reads: no replay window knows
 * them. wire_part.h says what is in their values.
 *
 * Thread safety: the core's own.
 */

/* Answers a GET whose item does not fit the reply. Any core that may read the item. */
void request_reply_too_large(const struct execution *e, const struct item *item);

void request_get_part(const struct execution *e);
void request_put_part(const struct execution *e);

/* Stores what an upload has brought, as SET does; an operation with UPLOAD whose conditions hold comes here. */
void request_store_upload(const struct execution *e);

/* The upload that an operation with UPLOAD names. It is read before the operation is executed: the reply stands where the operation stood. */
struct large_upload_name request_upload_name(const struct core *core, const struct request *request,
					     uint32_t i);

/* To be called when the operation was answered 'status': what need not come again is over. */
void request_end_upload(struct core *core, const struct large_upload_name *name,
			enum wire_status status);

#endif
