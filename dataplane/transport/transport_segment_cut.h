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

/* Takes all frames of core->tx, and leaves it empty. */
struct segment_sink {
	void (*transmit)(struct core *core, void *context);
	void *context;
};

/* Returns NULL if there is no memory. */
struct segment_cutter *segment_cutter_create(void);
/* Frees the frames that wait, too. Accepts NULL. */
void segment_cutter_destroy(struct segment_cutter *cutter);

/* False: the frames of core->tx may go to the port as they are. */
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

/* Takes the frames of core->tx, and transmits those that need not wait. */
void segment_cut_frames(struct core *core, const struct segment_sink *sink);

/* Transmits those that wait, if core->has_uncut says that there are any. core->tx must be empty. */
void segment_cut_finish(struct core *core, const struct segment_sink *sink);

/* So many of the longest datagrams fill one message to the kernel. */
#define SEGMENT_SERIES_DATAGRAMS 7u

/* Whether core->tx ends with enough long datagrams for such a message. They should leave now,
 * while the CPU's cache has them, so that the next ones can use the same buffers.
 */
static inline bool segment_series_is_full(const struct core *core)
{
	return core->tx_count >= SEGMENT_SERIES_DATAGRAMS && core->shared->port &&
	       core->tx[core->tx_count - 1]->data_len > WIRE_LONG_VALUE_SIZE &&
	       core->tx[core->tx_count - SEGMENT_SERIES_DATAGRAMS]->data_len > WIRE_LONG_VALUE_SIZE;
}

#endif
