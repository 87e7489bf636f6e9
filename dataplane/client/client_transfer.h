/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads and writes large values in libgodwit, by turning the parts that wire_transfer.h chooses
 * into operations. It runs in the thread that uses the handle.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_TRANSFER_H
#define DATAPLANE_CLIENT_CLIENT_TRANSFER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "dataplane/client/client_operation.h"
#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_transfer.h"

/* A transfer begins when a GET is answered TOO_LARGE or is expected to be, or a write fits no
 * datagram. The caller's operation has it, and ends with it. Parts are operations that no caller
 * sees: they are routed, repeated and redirected like others, each in a datagram of its own. The
 * write that publishes them is the caller's operation itself, with other bytes. GET_AND_TOUCH is a
 * TOUCH first, then the same as GET.
 */

/* These limit the parts in flight for one value, and the values in transfer. Others wait. */
#define CLIENT_PARTS_MAX WIRE_TRANSFER_WINDOW_MAX
#define CLIENT_TRANSFERS_MAX 32u
/* Up to this many transfers get a full window each; more transfers share that total. After
 * client_transfer_follow_progress(), at most this many run at once.
 */
#define CLIENT_TRANSFERS_FEW 4u
/* More than a few transfers run only while their values have fewer bytes than this together. Many
 * large ones would share a narrow link, and all expire shortly before their end.
 */
#define CLIENT_TRANSFER_BYTES_MAX 4000000u

struct client_transfer {
	TAILQ_ENTRY(client_transfer) link;
	TAILQ_ENTRY(client_transfer) active_link;
	/* This is the caller's operation. */
	struct client_operation *operation;
	/* This is the caller's operation as it was submitted, with the whole value. */
	struct wire_request_op whole;
	/* These parts are queued or in flight. */
	struct client_operation_list parts;
	/* The upload began on this session, and counts against its limit. It is NULL for a read. */
	struct client_session *uploads_to;
	/* The transfer has started, and no longer waits for others to end. */
	bool is_active;
	/* The transfer is in the handle's 'late_transfers'. */
	bool is_late;
	uint64_t started_us;
	/* A read collects the parts of its value in this buffer. */
	struct client_value *value;
	uint8_t publication[WIRE_REQUEST_OP_SIZE + 12 + WIRE_KEY_SIZE_MAX + WIRE_UPLOAD_SIZE +
			    WIRE_TRAILER_SIZE_MAX];
	/* This many parts may be queued or in flight. A refusal sets it to 1, and each reply adds
	 * 1.
	 */
	uint32_t window;
	/* New parts wait until this time, as the last refusal has asked. */
	uint64_t not_before_us;
	struct wire_transfer machine;
};

TAILQ_HEAD(client_transfer_list, client_transfer);

/* Returns where the operation's transfer has the block of its value, or NULL without a transfer. */
static inline struct client_value **client_transfer_value_of(struct client_operation *operation)
{
	return operation->transfer ? &operation->transfer->value : nullptr;
}

/* If a handle's GETs keep finding values with the same number of parts, it requests that many parts
 * along with each GET. This saves a round trip.
 */
struct client_guess {
	/* The last GET found this many parts; 0 if its value fitted a reply or was missing. */
	uint32_t part_count;
	/* This many more GETs must find an unchanged number of parts before parts are requested in
	 * advance.
	 */
	uint32_t doubt;
};

struct client_session;
struct godwit;

/* Begins to read the parts of a GET that was just queued, if its value is expected to be large.
 * The GET is sent too, so a wrong guess costs no round trip, and the node counts hits and misses.
 */
void client_transfer_guess(struct godwit *client, struct client_operation *operation);

/* Updates the predicted number of parts after a GET found 'size' bytes, or no value. */
void client_transfer_learn(struct client_guess *guess, size_t size);

/* Makes the handle wait for a slow network rather than end within timeout_ms. From now on, each
 * part that arrives restarts the time-outs of its large values. The window is limited to the parts
 * that arrive in an eighth of the time-out.
 */
void client_transfer_follow_progress(struct godwit *client);

/* Takes 'operation', which fits no datagram of 'session', out of its queue. It goes on in parts, or
 * in smaller parts, or ends with GODWIT_TOO_LARGE. Other parts of its value may leave the queue
 * too. With 'may_be_long', the parts of a new upload may travel in segments.
 */
void client_transfer_split(struct godwit *client, const struct client_session *session,
			   struct client_operation *operation, bool may_be_long);

/* Makes a GET_AND_TOUCH that is in no request a TOUCH, after which the value is read in parts. */
void client_transfer_touch_first(struct client_operation *operation);

/* Starts or continues a transfer if the reply calls for one, as TOO_LARGE to a GET does. Returns
 * false if the caller must deliver the reply instead. 'operation' is in no queue.
 */
bool client_transfer_go_on(struct godwit *client, const struct client_session *session,
			   struct client_operation *operation, const struct wire_reply_op *reply);

/* Handles the reply to a part, and frees the part. */
void client_transfer_take(struct godwit *client, struct client_operation *part,
			  const struct wire_reply_op *reply);

/* Pauses an upload after the node had no room for a part. The parts that are in no request are
 * freed, and the upload goes on with a single one at 'not_before_us'.
 */
void client_transfer_slow_down(struct godwit *client, struct client_transfer *transfer,
			       uint64_t not_before_us);

/* Handles a part that ended with 'status' and without an answer. Its transfer fails, unless it no
 * longer depends on the part. The caller frees the part.
 */
void client_transfer_fail(struct godwit *client, struct client_operation *part,
			  enum godwit_status status);

/* Starts the waiting transfers for which there is room, also because a node has become silent. */
void client_transfer_tick(struct godwit *client);

/* Frees the transfer of an operation that has ended, and starts transfers that wait. */
void client_transfer_end(struct godwit *client, struct client_operation *operation);

#endif
