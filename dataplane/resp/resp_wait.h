/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements WAIT. It asks the workers that own the partitions which the session has written, and
 * replies with the fewest replicas that have acknowledged in any of these. In doubt it counts fewer,
 * and it never counts more than cluster.copies asks for. If the session has written since a WAIT that
 * found all replicas, and the routes are still the same, it asks only about these new writes.
 *
 * A new owner may lack a write if it was no replica, or if replication is asynchronous. Unless an
 * earlier WAIT has confirmed that write, WAIT then replies 0 until the session writes again.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_WAIT_H
#define DATAPLANE_RESP_RESP_WAIT_H

#include "dataplane/resp/resp_state.h"
#include "dataplane/wire/wire_replicas.h"

/* Notes that the session begins a write to the partitions of 'filter'. */
static inline void resp_wait_note_write(struct resp_session *session, uint32_t filter)
{
	struct resp_writes *writes = &session->writes;

	if (unlikely(writes->since_ms == 0)) {
		writes->since_ms = front_now_ms(session->front.host);
		writes->unconfirmed = 0;
	}
	writes->unconfirmed |= filter;
	writes->all |= filter;
}

/* Returns the reply of a WAIT that cannot block, as in a transaction: 0, or an error. */
struct resp_reply resp_wait_at_once(const struct resp_command *command);

/* Returns the bytes of memory that a WAIT holds until its reply. */
size_t resp_wait_size(const struct front_host *host);

/* Adds a reply slot for the WAIT, whose memory was granted under the enum front_kind 'kind'. Returns
 * RESP_NOTHING, or an error.
 */
struct resp_reply resp_wait_begin(struct resp_session *session, const struct resp_command *command,
				  uint8_t kind);

/* Returns the reply, or RESP_NOTHING if it must be polled again. All earlier commands are done. */
struct resp_reply resp_wait_run(struct resp_wait *wait);

/* Frees a wait for which no answer will come any more. */
void resp_wait_destroy(struct resp_wait *wait);

#endif
