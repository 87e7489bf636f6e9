/* SPDX-License-Identifier: BSD-3-Clause */
/* This is the owner's side of replication. It opens copies, sends their streams, and tracks what
 * each backup has acknowledged. Writes are refused while a backup's lease is over.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_SEND_H
#define DATAPLANE_REPLICATION_REPLICATION_SEND_H

#include "dataplane/replication/replication_state.h"

/* Opens an outgoing copy of the partition. Returns false if it has to wait for memory. Otherwise
 * command->is_ok has the result.
 */
bool replication_send_open(struct core *core, struct partition *partition,
			   struct partition_command *command);
/* Ends an outgoing copy. Accepts a copy that is not open. */
void replication_send_end(struct core *core, struct copy_out *out);
/* Ends the copy's full sync after a scan, or begins another scan if writes were left out.
 * command->is_ok says whether either was possible, and command->is_done that none was left out.
 */
void replication_send_synced(struct core *core, struct copy_out *out,
			     struct partition_command *command);
/* Makes replies wait for the acknowledgements of the copy 'out' from now on. */
void replication_send_need(struct core *core, struct copy_out *out);
/* Recomputes which versions the partition's copies have, in their status and in replication->told.
 */
void replication_send_renew(struct core *core, uint32_t partition);
/* Returns whether the backup 'out' has acknowledged recently enough that it cannot have taken over
 * the partition.
 */
bool replication_send_is_leased(const struct core *core, const struct copy_out *out);
/* Returns WIRE_OK if the leases from all backups of the partition allow a write. If one has run out
 * it returns WIRE_RETRY, and after twice the lease's time WIRE_UNAVAILABLE, because that backup may
 * be the owner by then.
 */
enum wire_status replication_send_judge_lease(const struct core *core, uint32_t partition);
/* Returns whether the partition's writes must wait for a new backup that slows its writers. */
bool replication_send_is_backed_up(const struct core *core, uint32_t partition);
/* Is called when the clock has moved. If a stream's lease is over, this clears replication->told,
 * so that no reply skips the check for backups.
 */
void replication_send_end_leases(struct core *core);
/* Returns whether this node or a backup of the partition has reported that it is full. Only then
 * does a write need replication_send_room().
 */
bool replication_send_may_be_full(const struct core *core, uint32_t partition);
/* Returns whether the node at 'ipv4' has a backup of the partition that replies wait for. */
bool replication_send_is_backup(const struct core *core, uint32_t partition, uint32_t ipv4);
/* Returns WIRE_OK if this node and the partition's backups have memory for a write, and with
 * 'adds_key' an index entry. Otherwise it returns WIRE_RETRY if all full ones are freeing memory,
 * or else WIRE_NO_SPACE, which it counts if a backup is the cause.
 */
enum wire_status replication_send_room(struct core *core, uint32_t partition, bool adds_key);
/* Processes a COPIED, which acknowledges a stream's datagrams. Takes 'mbuf'. */
void replication_send_acknowledge(struct core *core, struct rte_mbuf *mbuf,
				  const struct packet_view *view);
/* Tells a backup that 'write' must never be executed. */
void replication_send_queried(const struct core *core, struct copy_out *out,
			      const struct queried_write *write);
/* Advances the state of one copy that no reply waits for yet. It is called once in each turn. */
void replication_send_look_at_new(struct core *core);
/* Returns the interval at which an idle stream sends an empty COPY as a heartbeat. */
uint32_t replication_send_idle_ms(const struct core *core);

/* Returns the time of the next heartbeat. All streams use multiples of 'idle_ms', so that one
 * wake-up serves them.
 */
static inline uint64_t replication_send_beat_after(uint64_t ms, uint32_t idle_ms)
{
	return ms - ms % idle_ms + idle_ms;
}
/* Runs the timers of outgoing streams: retransmissions, heartbeats and periodic comparisons of
 * copies. The worker calls it whenever its clock has advanced.
 */
void replication_send_tick(struct core *core);
/* Puts the streams' pending datagrams into the transmit buffer core->tx, while that has room. */
void replication_send_transmit(struct core *core);

#endif
