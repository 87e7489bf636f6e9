/* SPDX-License-Identifier: BSD-3-Clause */
/* What was refused, and to whom last: cores note it, and the control thread logs it. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_REFUSAL_H
#define DATAPLANE_MEMCACHED_MEMCACHED_REFUSAL_H

#include <stdint.h>

enum memcached_refusal_kind {
	MEMCACHED_REFUSAL_COMMAND,   /* it is unknown or malformed */
	MEMCACHED_REFUSAL_FORBIDDEN, /* an option has switched it off */
	MEMCACHED_REFUSAL_LOGIN,
	MEMCACHED_REFUSAL_TOO_LARGE,
	MEMCACHED_REFUSAL_NO_MEMORY,
	MEMCACHED_REFUSAL_CLUSTER, /* it could not do it */
	MEMCACHED_REFUSAL_STRANGER,
	MEMCACHED_REFUSAL_TOO_MANY,
	MEMCACHED_REFUSAL_SLOW,
	MEMCACHED_REFUSAL_KINDS,
};

/* A client is its IPv4 address and port in one number, or this. */
#define MEMCACHED_CLIENT_UNIX UINT64_C(1)
#define MEMCACHED_CLIENT_TEXT_SIZE 24u

static inline uint64_t memcached_client_of(uint32_t ipv4, uint16_t port)
{
	return (uint64_t)ipv4 << 16 | port;
}

/* "10.0.0.1:40000" or "unix"; returns 'text'. In memcached_stats.c. */
const char *memcached_client_text(uint64_t client, char text[MEMCACHED_CLIENT_TEXT_SIZE]);

/* Of one kind. It holds no byte that a client has sent: a line that is refused may be a password.
 *
 * Thread safety: one core writes; any thread reads. 'client' and 'answer' may be of two refusals that follow each other.
 */
struct memcached_refusal {
	uint64_t count;
	uint64_t client;
	const char *answer; /* a constant; may end with a line's end */
};

static inline void memcached_refusal_note(struct memcached_refusal *refusal, uint64_t client,
					  const char *answer)
{
	__atomic_store_n(&refusal->client, client, __ATOMIC_RELAXED);
	__atomic_store_n(&refusal->answer, answer, __ATOMIC_RELAXED);
	__atomic_store_n(&refusal->count, refusal->count + 1, __ATOMIC_RELEASE);
}

static inline struct memcached_refusal
memcached_refusal_read(const struct memcached_refusal *refusal)
{
	struct memcached_refusal copy;

	copy.count = __atomic_load_n(&refusal->count, __ATOMIC_ACQUIRE);
	copy.client = __atomic_load_n(&refusal->client, __ATOMIC_RELAXED);
	copy.answer = __atomic_load_n(&refusal->answer, __ATOMIC_RELAXED);
	return copy;
}

#endif
