/* SPDX-License-Identifier: BSD-3-Clause */
/* Cuts sealed datagrams into segments, as the last step before the port. */
#ifndef DATAPLANE_TRANSPORT_TRANSPORT_SEGMENT_CUT_H
#define DATAPLANE_TRANSPORT_TRANSPORT_SEGMENT_CUT_H

#include "dataplane/transport/transport_long_datagram.h"
#include "dataplane/wire/wire_segment.h"

/* On every port, a datagram is cut if it is longer than the frames of this node or of its receiver.
 *
 * On a port of sockets, each message costs microseconds in the kernel. So the datagrams for other
 * nodes wait there until the turn ends, and all for one worker of a peer leave as one series of
 * segments, in their order. A single short datagram leaves as it is.
 *
 * A peer whose path loses series or full frames gets single or short frames: see core_peer_path.h.
 *
 * Thread safety: only the core's own thread uses this.
 */

/* Receives the finished frames: 'transmit' must take all frames of core->tx, and leave it empty. */
struct segment_sink {
	void (*transmit)(struct core *core, void *context);
	void *context;
};

/* Creates a core's state for cutting datagrams into segments. Returns NULL without memory. */
struct segment_cutter *segment_cutter_create(void);
/* Frees the cutter and its unsent frames. Accepts NULL. */
void segment_cutter_destroy(struct segment_cutter *cutter);

/* Returns whether the frames of core->tx must pass segment_cut_frames() on their way to the port.
 */
static inline bool segment_cut_is_needed(const struct core *core)
{
	const struct core_shared *shared = core->shared;

	if (shared->gathers || core->route->short_size_min < shared->short_size_max ||
	    __atomic_load_n(&shared->has_fallen_back, __ATOMIC_RELAXED))
		return true;
	for (uint32_t i = 0; i < core->tx_count; i++) {
		if (unlikely(core->tx[i]->pool != shared->pool))
			return true;
	}
	return false;
}

/* Empties core->tx into 'sink', cutting long datagrams into segments. Datagrams for other nodes,
 * and short answers to long requests, may be held until segment_cut_finish().
 */
void segment_cut_frames(struct core *core, const struct segment_sink *sink);

/* Transmits the datagrams that segment_cut_frames() has held back. core->tx must be empty. */
void segment_cut_finish(struct core *core, const struct segment_sink *sink);

/* So many of the longest datagrams fill one message to the kernel. */
#define SEGMENT_SERIES_DATAGRAMS 7u

/* Returns whether core->tx ends with enough long datagrams to fill one message to the kernel. They
 * should leave now, so that the next ones reuse their buffers while those are in the CPU's cache.
 */
static inline bool segment_series_is_full(const struct core *core)
{
	return core->tx_count >= SEGMENT_SERIES_DATAGRAMS && core->shared->port &&
	       core->tx[core->tx_count - 1]->data_len > WIRE_LONG_VALUE_SIZE &&
	       core->tx[core->tx_count - SEGMENT_SERIES_DATAGRAMS]->data_len > WIRE_LONG_VALUE_SIZE;
}

#endif
