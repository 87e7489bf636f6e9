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
/* Does PARTITION_COPY_SYNCED. */
void replication_send_synced(struct core *core, struct copy_out *out,
			     struct partition_command *command);
/* Replies wait for the copy from now on. */
void replication_send_need(struct core *core, struct copy_out *out);
/* Recomputes which versions the partition's copies have, in their status and in replication->told.
 */
void replication_send_renew(struct core *core, uint32_t partition);
/* Whether this node may answer for the copy's partition without asking. */
bool replication_send_is_leased(const struct core *core, const struct copy_out *out);
/* The answer to a write: WIRE_OK if each backup has acknowledged a datagram that was sent within
 * the last lease. Else WIRE_RETRY, because a stream that is new will soon answer, and a silent
 * backup will soon be given up. After two leases a backup may be the owner, and WIRE_UNAVAILABLE
 * sends clients there.
 */
enum wire_status replication_send_judge_lease(const struct core *core, uint32_t partition);
/* Is called when the clock has moved. If a stream's lease is over, this clears replication->told,
 * so that no reply skips the check for backups.
 */
void replication_send_end_leases(struct core *core);
/* Whether this node or a backup of the partition has said that it is full. Only then is the next
 * function needed.
 */
bool replication_send_may_be_full(const struct core *core, uint32_t partition);
/* Whether the node at 'ipv4' has a backup of the partition that replies wait for. */
bool replication_send_is_backup(const struct core *core, uint32_t partition, uint32_t ipv4);
/* The answer to a write that needs memory, and perhaps a new entry in the index. WIRE_OK if this
 * node and the partition's backups have room for it. Else WIRE_RETRY if all that have none are
 * freeing some, or WIRE_NO_SPACE. It counts a NO_SPACE whose cause is a backup.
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
/* When the clock has moved: checks backups, keeps streams alive. */
void replication_send_tick(struct core *core);
/* Puts datagrams into core->tx as long as there is room. */
void replication_send_transmit(struct core *core);

#endif
