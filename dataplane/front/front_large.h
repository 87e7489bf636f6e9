/* SPDX-License-Identifier: BSD-3-Clause */
/* What the dialects share for large values: which of a session's travel together, and how one gets to its client. */
#ifndef DATAPLANE_FRONT_FRONT_LARGE_H
#define DATAPLANE_FRONT_FRONT_LARGE_H

#include <sys/uio.h>

#include "dataplane/front/front_session.h"

/* Bytes of values that a session moves behind its first entry at most. */
#define FRONT_AHEAD_SIZE_MAX (8u << 20)
/* A value whose owner has not told its size counts as so many bytes until its first part comes. */
#define FRONT_AHEAD_SIZE_GUESS 16384u
/* Pieces of one reply at most. */
#define FRONT_PIECES_MAX 256u

/* Whether the entry may have a value of 'size' bytes in memory now. The first entry of a session always may. Later ones cannot be told
 * yet, so together they get only a quarter of the room for large values. Their bytes count until the entry is removed.
 */
bool front_large_admit(struct front_entry *entry, uint32_t size);
/* Whether a further entry of the session would be admitted. */
bool front_large_has_room(const struct front_session *session, uint32_t size);
/* Counts the value of such an entry without judging it again. */
void front_large_count(struct front_entry *entry, uint32_t size);

/* Tells a reply that consists of 'pieces', from its byte '*told' on, and moves '*told'. It changes 'pieces'. What the client's socket
 * takes at once is not copied. 'is_last' says that no other reply could share that system call. False: the output has no room for the rest.
 */
bool front_large_tell(struct front_output *output, struct iovec *pieces, uint32_t count,
		      uint32_t *told, bool is_last);

#endif
