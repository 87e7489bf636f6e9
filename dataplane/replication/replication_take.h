/* SPDX-License-Identifier: BSD-3-Clause */
/* This is the backup's side of replication. It receives COPY datagrams, and acknowledges them only
 * after they are applied.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_TAKE_H
#define DATAPLANE_REPLICATION_REPLICATION_TAKE_H

#include "dataplane/replication/replication_state.h"

/* Queues a COPY datagram for replication_take_all(). Takes ownership of 'mbuf' and of 'blank', the
 * item into which its value was decrypted, which may be NULL.
 */
void replication_take_receive(struct core *core, struct rte_mbuf *mbuf,
			      const struct packet_view *view, struct item *blank);
/* Applies the queued COPYs, and acknowledges each stream once. */
void replication_take_all(struct core *core);

#endif
