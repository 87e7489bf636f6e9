/* SPDX-License-Identifier: BSD-3-Clause */
/* How fast a worker sends new copies: migration.rate and migration.cpu. */
#ifndef DATAPLANE_REPLICATION_LEGACY_COPY_PACE_H
#define DATAPLANE_REPLICATION_LEGACY_COPY_PACE_H

#include <stdbool.h>
#include <stdint.h>

/* Each copy keeps to a rate. While there are requests, all copies together are sent only in a share of the milliseconds. The worker serves
 * requests in those, too.
 *
 * Thread safety: one worker; another thread may call copy_pace_set(). All zero is a pace without limits.
 */
struct copy_pace {
	uint64_t bytes_per_s; /* these two are naturally atomic; 0 = no limit */
	uint32_t share_permille;
	uint64_t requests;
	uint64_t serving_until_ms;
	uint64_t used_ms; /* the last one in which something was sent */
	uint64_t next_us; /* no further one is used before */
};

void copy_pace_set(struct copy_pace *pace, uint64_t bytes_per_s, uint32_t share_permille);

/* Whether a copy may go on. 'due_us' belongs to it, and is 0 at first. 'requests' counts those of the worker. */
bool copy_pace_allows(struct copy_pace *pace, uint64_t due_us, uint64_t requests, uint64_t now_ms);
/* It has gone on by so many bytes. */
void copy_pace_charge(struct copy_pace *pace, uint64_t *due_us, uint64_t bytes, uint64_t now_ms);

#endif
