/* SPDX-License-Identifier: BSD-3-Clause */
/* The control thread's requests for items of any size, through a core_client of its own. */
#ifndef DATAPLANE_CONTROL_CLIENT_H
#define DATAPLANE_CONTROL_CLIENT_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/own_client/core_client.h"

/*      control thread                         a worker
 *        | packet with a REQUEST  --mailbox-->  | dispatched as if it had come by the port: executed, parked,
 *        |                                      | handed to another worker, forwarded to another node, refused
 *        | packet with the REPLY  <--ring-----  |
 *
 * The worker makes no system call for it, so answers are to be polled for. An operation ends after CORE_CLIENT_SILENCE_MS, with copies after
 * REQUEST_LOCAL_FAILOVER_MS. So does each part of a large value, and the whole value after CONTROL_LARGE_MS_MAX.
 *
 * Thread safety: one thread, the node's control thread, which also sets the routes. Workers may run or not.
 */
struct control_client;

/* Open at a time: operations in one datagram; writes of large values; all requests. */
#define CONTROL_SMALL_MAX 64u
#define CONTROL_UPLOADS_MAX 16u
#define CONTROL_REQUESTS_MAX 256u

#define CONTROL_LARGE_MS_MAX 8000u
/* A read of a large value that takes longer ends if its caller has gone. */
#define CONTROL_GONE_MS 1000u

struct control_answer {
	enum core_outcome outcome; /* never CORE_OPEN */
	uint8_t status;            /* enum wire_status; of CORE_NOT_APPLIED the last refusal */
	uint64_t version;
	const uint8_t *value; /* valid during the call */
	uint32_t value_size;
	uint32_t client_flags; /* of the item, when the request asked for them */
};

struct control_caller {
	/* Called once, by control_client_poll() or control_client_destroy(). It may make new requests in the former. */
	void (*done)(void *context, const struct control_answer *answer);
	bool (*has_gone)(void *context); /* NULL = never */
	void *context;
	/* Is asked at each poll before a large value is read. 0: go on; -errno ends the read. NULL = always go on. */
	int (*reserve)(void *context, uint32_t size);
	/* The caller of a GET needs only the size, so the answer for a large value has no bytes. */
	bool wants_only_size;
};

/* A client of the node that 'shared' belongs to and that outlives it. 0 or -errno. */
int control_client_create(struct control_client **client, const struct core_shared *shared);

/* Ends what is open as if its time were over. Accepts NULL. */
void control_client_destroy(struct control_client *client);

/* Makes a request of one operation, which is copied. 0; -EMSGSIZE: the value has more than control_client_value_size_max() bytes, without its
 * client flags; -EAGAIN: too many requests are open; -ENOMEM. On failure 'done' is not called. 'now_ms' is monotonic. A GET that asks for
 * client flags is also answered in a cluster in which not all nodes know them.
 */
int control_client_send(struct control_client *client, const struct wire_request_op *op,
			uint64_t now_ms, const struct control_caller *caller);

/* Takes answers, sends, and ends what is past its deadline. Returns whether requests are open: then call it again within about a
 * millisecond.
 */
bool control_client_poll(struct control_client *client, uint64_t now_ms);

/* Bytes of the largest value that may be stored under a key of 'key_size' bytes. */
uint32_t control_client_value_size_max(const struct control_client *client, uint32_t key_size);

uint32_t control_client_partition_count(const struct control_client *client);
bool control_client_has_slots(const struct control_client *client);

#endif
