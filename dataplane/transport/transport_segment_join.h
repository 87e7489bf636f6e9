/* SPDX-License-Identifier: BSD-3-Clause */
/* Turns the segments of members and clients back into datagrams, before anything else reads them.
 */
#ifndef DATAPLANE_TRANSPORT_TRANSPORT_SEGMENT_JOIN_H
#define DATAPLANE_TRANSPORT_TRANSPORT_SEGMENT_JOIN_H

#include "dataplane/core/core_state.h"

/* The core that receives the segments joins them, because a port gives all packets of a flow to one
 * queue.
 *
 * A burst of segments may hold more datagrams than a burst has room for, and no later frame may
 * overtake them: a stream would take that for a loss. So the whole burst waits in a backlog, and
 * the core receives nothing new while core->has_backlog is set.
 *
 * Thread safety: only the core's own thread uses this.
 */

/* Creates a core's state for joining segments into datagrams. Returns NULL without memory. */
struct segment_joiner *segment_joiner_create(void);
/* Frees the joiner and the frames that it holds. Accepts NULL. */
void segment_joiner_destroy(struct segment_joiner *joiner);

/* Queues a parsed burst, whose views are in core->views, for segment_join_burst().
 * core->has_backlog must be false.
 */
void segment_join_begin(struct core *core, struct rte_mbuf *const *mbufs,
			const enum drop_reason *reasons, uint32_t count);

/* Fills 'mbufs', 'reasons' and core->views with the next queued frames, joining segments into whole
 * datagrams. Returns their number, at most PORT_BURST_MAX.
 */
uint32_t segment_join_burst(struct core *core, struct rte_mbuf **mbufs, enum drop_reason *reasons);

#endif
