/* SPDX-License-Identifier: BSD-3-Clause */
/* The owner's side of replication: streams to peers, what goes there, and what the backups have. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_SEND_H
#define DATAPLANE_REPLICATION_REPLICATION_SEND_H

#include "dataplane/replication/replication_state.h"

/* Opens the copy of a partition. False: it has to wait for memory. Else the command has its answer. */
bool replication_send_open(struct core *core, struct partition *partition,
			   struct partition_command *command);
/* Accepts a copy that is not open. */
void replication_send_end(struct core *core, struct copy_out *out);
/* Does PARTITION_COPY_SYNCED. */
void replication_send_synced(struct core *core, struct copy_out *out,
			     struct partition_command *command);
/* Replies wait for the copy from now on. */
void replication_send_need(struct core *core, struct copy_out *out);
/* What the partition's copies have: updates copies->told and their status. */
void replication_send_renew(struct core *core, uint32_t partition);
/* Whether this node may answer for the copy's partition without asking. */
bool replication_send_is_leased(const struct core *core, const struct copy_out *out);
/* The answer to a write: WIRE_OK if each backup has acknowledged a datagram that was sent within
 * the last lease. Else WIRE_RETRY, because a stream that is new will soon answer, and a silent
 * backup will soon be given up. After two leases a backup may be the owner, and WIRE_UNAVAILABLE
 * sends clients there.
 */
enum wire_status replication_send_judge_lease(const struct core *core, uint32_t partition);
/* The clock has moved: replies about partitions whose lease is over are looked at from now on. */
void replication_send_end_leases(struct core *core);
/* Whether this node or a backup of the partition has said that it is full. Only then is the next function needed. */
bool replication_send_may_be_full(const struct core *core, uint32_t partition);
/* Whether the node at 'ipv4' has a backup of the partition that replies wait for. */
bool replication_send_is_backup(const struct core *core, uint32_t partition, uint32_t ipv4);
/* The answer to a write that needs memory, and perhaps a new entry in the index. WIRE_OK if this node and the partition's backups have room for it.
 * Else WIRE_RETRY if all that have none are freeing some, or WIRE_NO_SPACE. It counts a NO_SPACE whose cause is a backup.
 */
enum wire_status replication_send_room(struct core *core, uint32_t partition, bool adds_key);
/* A COPIED. Takes 'mbuf'. */
void replication_send_acknowledge(struct core *core, struct rte_mbuf *mbuf,
				  const struct packet_view *view);
/* Tells a backup that 'write' must never be executed. */
void replication_send_queried(const struct core *core, struct copy_out *out,
			      const struct queried_write *write);
/* Once each turn: looks at one of the copies that no reply waits for. */
void replication_send_look_at_new(struct core *core);
/* A stream that has sent nothing for so long says that its owner lives. */
uint32_t replication_send_idle_ms(const struct core *core);

/* Idle streams all speak at multiples of that time, so that one wake-up serves them. */
static inline uint64_t replication_send_beat_after(uint64_t ms, uint32_t idle_ms)
{
	return ms - ms % idle_ms + idle_ms;
}
/* When the clock has moved: checks backups, keeps streams alive. */
void replication_send_tick(struct core *core);
/* Puts datagrams into core->tx as long as there is room. */
void replication_send_transmit(struct core *core);

#endif
