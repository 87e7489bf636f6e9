/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads or writes many sockets with one system call, by io_uring. No call waits for its socket, and
 * all have ended when front_ring_run() returns. So the kernel keeps no buffer and no descriptor,
 * and epoll remains the only way to wait.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_FRONT_FRONT_RING_H
#define DATAPLANE_FRONT_FRONT_RING_H

#include <stdbool.h>
#include <stdint.h>

#define FRONT_RING_CALLS_MAX 64u

struct front_ring;

struct front_ring_call {
	int fd;
	uint32_t size;
	uint8_t *bytes;
	/* This becomes the result of recv() or send(), with -errno in the place of -1. */
	int result;
};

/* Creates an io_uring. Returns NULL if the kernel forbids io_uring or is older than 5.18, or if
 * memory is short.
 */
struct front_ring *front_ring_create(void);
/* Closes and frees the ring. Accepts NULL. */
void front_ring_destroy(struct front_ring *ring);

/* Returns false for NULL, and after io_uring has failed. Any thread may call it. */
bool front_ring_works(const struct front_ring *ring);

/* Does one send() for each of 'calls' if 'sends' is set, and otherwise one recv(). If io_uring
 * fails, plain system calls take its place until front_ring_renew(). They are also used if
 * 'ring' is NULL.
 */
void front_ring_run(struct front_ring *ring, struct front_ring_call *calls, uint32_t count,
		    bool sends);

/* Replaces a ring whose submission has failed, because the cause may be a passing lack of memory.
 * Accepts NULL.
 */
void front_ring_renew(struct front_ring *ring);

#endif
