/* SPDX-License-Identifier: BSD-3-Clause */
/* Large values in libgodwit: turns the parts that wire_transfer names into operations. */
#ifndef DATAPLANE_CLIENT_CLIENT_TRANSFER_H
#define DATAPLANE_CLIENT_CLIENT_TRANSFER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "dataplane/client/client_operation.h"
#include "dataplane/wire/wire_meta.h"
#include "dataplane/wire/wire_transfer.h"

/* A transfer begins when a GET is answered TOO_LARGE or is expected to be, or a write fits no datagram. The caller's operation has it, and ends with
 * it. Parts are operations that no caller sees: they are routed, repeated and redirected like others, each in a datagram of its
 * own. The write that publishes them is the caller's operation itself, with other bytes. GET_AND_TOUCH is a TOUCH first, then the
 * same as GET.
 */

/* So many parts of one value are under way at most, and so many values. Others wait for their turn. */
#define CLIENT_PARTS_MAX WIRE_TRANSFER_WINDOW_MAX
#define CLIENT_TRANSFERS_MAX 32u
/* More values than these share the parts that these may have. With client_transfer_follow_progress() no more begin. */
#define CLIENT_TRANSFERS_FEW 4u

struct client_transfer {
	TAILQ_ENTRY(client_transfer) link;
	struct client_operation *operation; /* the caller's ... */
	struct wire_request_op whole;       /* ... as it was submitted */
	struct client_operation_list parts; /* under way */
	struct client_session *uploads_to;  /* when it began; NULL for a read */
	bool is_active;                     /* its turn has come */
	struct client_value *value;         /* that is read */
	uint8_t publication[WIRE_REQUEST_OP_SIZE + 12 + WIRE_KEY_SIZE_MAX + WIRE_UPLOAD_SIZE +
			    WIRE_TRAILER_SIZE_MAX];
	/* So many parts may be open. A refusal leaves one, and each part that arrives adds one. */
	uint32_t window;
	/* New parts wait until this time, as the last refusal has asked. */
	uint64_t not_before_us;
	struct wire_transfer machine;
};

TAILQ_HEAD(client_transfer_list, client_transfer);

/* A handle whose GETs keep finding values of one number of parts asks for those with each GET. */
struct client_guess {
	/* The last GET found so many parts; 0 if its value fitted a reply or was missing. */
	uint32_t part_count;
	/* So many more GETs must find the same before the handle guesses. */
	uint32_t doubt;
};

struct client_session;
struct godwit;

/* Begins to read the parts of a GET that was just queued, if its value is expected to be large.
 * The GET is sent too, so a wrong guess costs no round trip, and the node counts hits and misses.
 */
void client_transfer_guess(struct godwit *client, struct client_operation *operation);

/* A GET has ended with a value of 'size' bytes, or with none. */
void client_transfer_learn(struct client_guess *guess, size_t size);

/* From now on the time-out of a large value counts from the last part that has arrived, of it or of another value that it shares
 * the way with, and no more parts are under way than arrive in an eighth of it. For programs that would rather wait for a slow network
 * than end within timeout_ms.
 */
void client_transfer_follow_progress(struct godwit *client);

/* Takes 'operation', which fits no datagram of 'session', out of its queue. It goes on in parts, or in smaller parts, or ends
 * with GODWIT_TOO_LARGE. Other parts of its value may leave the queue too. With 'may_be_long',
 * the parts of a new upload may travel in segments.
 */
void client_transfer_split(struct godwit *client, const struct client_session *session,
			   struct client_operation *operation, bool may_be_long);

/* Makes a GET_AND_TOUCH that is in no request a TOUCH, after which the value is read in parts. */
void client_transfer_touch_first(struct client_operation *operation);

/* Whether the answer of 'session' to 'operation', which is in no queue now, leads to more: then it goes on by itself. */
bool client_transfer_go_on(struct godwit *client, const struct client_session *session,
			   struct client_operation *operation, const struct wire_reply_op *reply);

/* The answer to a part; it is gone afterwards. */
void client_transfer_take(struct godwit *client, struct client_operation *part,
			  const struct wire_reply_op *reply);

/* The node had no room for a part of this upload. All its parts that are in no request are freed,
 * and it goes on with a single one at 'not_before_us'.
 */
void client_transfer_slow_down(struct godwit *client, struct client_transfer *transfer,
			       uint64_t not_before_us);

/* A part ended with 'status', without an answer, and is about to be freed. */
void client_transfer_fail(struct godwit *client, struct client_operation *part,
			  enum godwit_status status);

/* 'operation', which has a transfer, is over. */
void client_transfer_end(struct godwit *client, struct client_operation *operation);

#endif
