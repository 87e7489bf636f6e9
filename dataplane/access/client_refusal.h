/* SPDX-License-Identifier: BSD-3-Clause */
/* What was refused, and to whom last: cores note it, and the control thread logs it. */
#ifndef DATAPLANE_ACCESS_CLIENT_REFUSAL_H
#define DATAPLANE_ACCESS_CLIENT_REFUSAL_H

#include <stdint.h>

/* Of one kind. It holds no byte that a client has sent: a line that is refused may be a password.
 *
 * Thread safety: one core writes; any thread reads. 'client' and 'answer' may be of two refusals that follow each other.
 */
struct client_refusal {
	uint64_t count;
	uint64_t client;
	const char *answer; /* a constant; may end with a line's end */
};

static inline void client_refusal_note(struct client_refusal *refusal, uint64_t client,
				       const char *answer)
{
	__atomic_store_n(&refusal->client, client, __ATOMIC_RELAXED);
	__atomic_store_n(&refusal->answer, answer, __ATOMIC_RELAXED);
	__atomic_store_n(&refusal->count, refusal->count + 1, __ATOMIC_RELEASE);
}

/* Adds to 'news' what one core has noted since its count was '*seen', which is moved on. */
static inline void client_refusal_gather(struct client_refusal *news,
					 const struct client_refusal *refusal, uint64_t *seen)
{
	const uint64_t count = __atomic_load_n(&refusal->count, __ATOMIC_ACQUIRE);

	if (count == *seen)
		return;
	news->count += count - *seen;
	news->client = __atomic_load_n(&refusal->client, __ATOMIC_RELAXED);
	news->answer = __atomic_load_n(&refusal->answer, __ATOMIC_RELAXED);
	*seen = count;
}

#endif
