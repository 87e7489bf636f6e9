/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads or writes many sockets with one system call, by io_uring. Calls have MSG_DONTWAIT, so the
 * kernel completes them during the submission.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/front/front_ring.h"

#include <assert.h>
#include <errno.h>
#include <liburing.h>
#include <stdlib.h>

#define SEND_FLAGS (MSG_DONTWAIT | MSG_NOSIGNAL)

struct front_ring {
	struct io_uring ring;
	bool is_open;
	/* The ring has entries that the kernel did not take, so it is not used until it is renewed.
	 */
	bool has_failed;
};

static bool reopen(struct front_ring *ring)
{
	if (ring->is_open)
		io_uring_queue_exit(&ring->ring);
	ring->is_open = io_uring_queue_init(FRONT_RING_CALLS_MAX, &ring->ring,
					    IORING_SETUP_SUBMIT_ALL) == 0;
	return ring->is_open;
}

struct front_ring *front_ring_create(void)
{
	struct front_ring *ring = calloc(1, sizeof(*ring));

	if (ring && reopen(ring))
		return ring;
	free(ring);
	return NULL;
}

void front_ring_destroy(struct front_ring *ring)
{
	if (ring && ring->is_open)
		io_uring_queue_exit(&ring->ring);
	free(ring);
}

void front_ring_renew(struct front_ring *ring)
{
	if (ring && !front_ring_works(ring))
		__atomic_store_n(&ring->has_failed, !reopen(ring), __ATOMIC_RELAXED);
}

bool front_ring_works(const struct front_ring *ring)
{
	return ring && !__atomic_load_n(&ring->has_failed, __ATOMIC_RELAXED);
}

/* Submits the calls to io_uring, and stores their results. Returns how many, counted from the
 * first, the kernel has carried out.
 */
static uint32_t submit(struct io_uring *ring, struct front_ring_call *calls, uint32_t count,
		       bool sends)
{
	int submitted;

	for (struct front_ring_call *call = calls; call < calls + count; call++) {
		struct io_uring_sqe *sqe = io_uring_get_sqe(ring);

		assert(sqe);
		if (sends)
			io_uring_prep_send(sqe, call->fd, call->bytes, call->size, SEND_FLAGS);
		else
			io_uring_prep_recv(sqe, call->fd, call->bytes, call->size, MSG_DONTWAIT);
		io_uring_sqe_set_data(sqe, &call->result);
	}
	submitted = io_uring_submit(ring);
	for (int i = 0; i < submitted; i++) {
		struct io_uring_cqe *completion;
		int status;

		do
			status = io_uring_wait_cqe(ring, &completion);
		while (status == -EINTR);
		assert(status == 0);
		*(int *)io_uring_cqe_get_data(completion) = completion->res;
		io_uring_cqe_seen(ring, completion);
	}
	return submitted > 0 ? (uint32_t)submitted : 0;
}

void front_ring_run(struct front_ring *ring, struct front_ring_call *calls, uint32_t count,
		    bool sends)
{
	uint32_t done = 0;

	assert(count <= FRONT_RING_CALLS_MAX);
	if (count > 1 && front_ring_works(ring)) {
		done = submit(&ring->ring, calls, count, sends);
		__atomic_store_n(&ring->has_failed, done < count, __ATOMIC_RELAXED);
	}
	for (struct front_ring_call *call = calls + done; call < calls + count; call++) {
		const ssize_t size = sends ? send(call->fd, call->bytes, call->size, SEND_FLAGS)
					   : recv(call->fd, call->bytes, call->size, MSG_DONTWAIT);

		call->result = size < 0 ? -errno : (int)size;
	}
}
