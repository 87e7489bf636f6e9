/* SPDX-License-Identifier: BSD-3-Clause */
/* Seals the datagrams for other nodes just before they leave, and opens theirs before anything else
 * reads them.
 */
#ifndef DATAPLANE_TRANSPORT_TRANSPORT_PEER_SEAL_H
#define DATAPLANE_TRANSPORT_TRANSPORT_PEER_SEAL_H

#include <rte_branch_prediction.h>

#include "dataplane/core/core_state.h"

/* Two instances seal all that they send each other, or nothing: their records decide it, so there
 * is no handshake and no moment of change. Between opening and sealing a datagram is clear text.
 * Replay windows, streams and held replies never see a sealed one.
 *
 * A fresh datagram may come twice, as on any network, and replay windows and streams recognize it.
 * An older one is dropped.
 *
 * Thread safety: the core's own, but for peer_seal_prepare().
 */

/* A sealed COPY or COPIED is longer by so many bytes. A FORWARD and its reply keep their size, so
 * clients' limits do not change.
 */
#define PEER_SEAL_COPY_GROWTH (WIRE_SEAL_OVERHEAD - WIRE_HEADER_SIZE)

/* The control thread calls this before it publishes 'table'. It gives the table's sealed peers
 * their keys, and the workers their ciphers when they first need them. 0 or -ENOMEM.
 */
int peer_seal_prepare(struct core_shared *shared, struct route_table *table);

/* Frees a worker's 'sealer'. Accepts NULL. */
void peer_sealer_destroy(struct peer_sealer *sealer);

/* Encrypts the frames in core->tx that are for peers with keys. route_seals() must be true. */
void peer_seal_each_frame(struct core *core);

/* Seals the frames in core->tx that are for sealed peers. It drops those for a node that has left
 * the routes, so no item leaves in clear. A PONG for such a node cannot be told from one for a
 * client. It leaves in clear, with a token that no sealed peer accepts.
 */
static inline void peer_seal_frames(struct core *core)
{
	if (unlikely(route_seals(core->route)))
		peer_seal_each_frame(core);
}

/* Encrypts a replication datagram for the peer's UDP 'port' into 'datagram', which has the clear
 * headers. The data comes from 'part', a part of a large value. Returns false if the cipher fails.
 */
bool peer_seal_part(struct core *core, uint8_t *datagram, uint16_t port,
		    const struct peer_keys *keys, const struct item *part);

/* Decrypts a peer's datagram, on the worker of its UDP port. Returns true if the frame and 'view'
 * are now the clear datagram. Otherwise it takes 'mbuf', and may add a frame to core->tx.
 *
 * A full part of a large value may be decrypted into a new item instead of the frame. '*blank' then
 * is that item, which the caller owns. Otherwise it is NULL.
 */
bool peer_seal_open(struct core *core, struct rte_mbuf *mbuf, struct packet_view *view,
		    struct item **blank);

/* Returns whether a datagram that came in clear may be processed. A node that encrypts takes clear
 * node-to-node traffic only from members that do not encrypt.
 */
bool peer_seal_allows_clear(const struct core *core, const struct packet_view *view);

#endif
