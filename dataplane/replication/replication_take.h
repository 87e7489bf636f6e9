/* SPDX-License-Identifier: BSD-3-Clause */
/* The backup's side of replication: stream packets are applied and acknowledged. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_TAKE_H
#define DATAPLANE_REPLICATION_REPLICATION_TAKE_H

#include "dataplane/replication/replication_state.h"

/* A COPY; it is done at the end of the burst. Takes 'mbuf', and the 'blank' of peer_seal_open(). */
void replication_take_receive(struct core *core, struct rte_mbuf *mbuf,
			      const struct packet_view *view, struct item *blank);
/* Does them, and answers each stream once. */
void replication_take_all(struct core *core);

#endif
