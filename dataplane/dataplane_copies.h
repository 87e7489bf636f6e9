/* SPDX-License-Identifier: BSD-3-Clause */
/* Copies of partitions on other nodes, as the control plane sees them. */
#ifndef DATAPLANE_DATAPLANE_COPIES_H
#define DATAPLANE_DATAPLANE_COPIES_H

#include <stdint.h>

#include "dataplane/core/core_peer_link.h"
#include "dataplane/dataplane.h"
#include "dataplane/replication/replication_copy_status.h"

/* Copies are opened and ended by commands: see partition_command.h. A copy that is needed has each
 * write before its client is answered.
 *
 * Times are of the monotonic clock, in milliseconds, as dataplane_serve_until() has them.
 *
 * Thread safety: the control thread calls these. What they tell is written by workers, each number
 * by itself, so two numbers may differ in age.
 */

/* Reads the status of the partition's outgoing copy in 'slot'. */
void dataplane_copy_status(const struct dataplane *dataplane, uint32_t partition, uint32_t slot,
			   struct copy_status *status);

/* Returns when this node last acknowledged anything new on the stream by which it receives a copy
 * of the partition, or 0 if it never has.
 */
uint64_t dataplane_copy_answered_ms(const struct dataplane *dataplane, uint32_t partition);
/* Returns when the partition's owner last sent on a stream that this node has closed or forgotten,
 * or 0.
 */
uint64_t dataplane_copy_ignored_ms(const struct dataplane *dataplane, uint32_t partition);

/* Returns whether that incoming copy has found no memory for a batch or a write. */
bool dataplane_copy_lacked_memory(const struct dataplane *dataplane, uint32_t partition,
				  uint64_t copy);

/* Returns whether a stream to or from a backup has had nothing new acknowledged after 'since_ms',
 * or a backup has refused its copy. Its cost does not depend on the number of partitions.
 */
bool dataplane_has_troubled_stream(const struct dataplane *dataplane, uint64_t since_ms);

/* Returns whether the partition's worker has a lease from each of its backups. Only then is it
 * certain that none of them has taken over, and has newer values.
 */
bool dataplane_has_stream_leases(const struct dataplane *dataplane, uint32_t partition,
				 uint64_t now_ms);

/* Returns the address of a backup whose lack of memory has made 'worker' refuse a write since the
 * last call. The result is all zero if there is none.
 */
struct dataplane_peer dataplane_take_full_backup(struct dataplane *dataplane, uint32_t worker);

/* Sends extra PINGs to the node with address 'ipv4' and outgoing 'token', to learn quickly whether
 * it answers. Call it every few milliseconds for as long as that is wanted.
 */
void dataplane_probe_peer(struct dataplane *dataplane, uint32_t ipv4, uint64_t token,
			  uint64_t now_ms);
enum peer_reach dataplane_peer_reach(const struct dataplane *dataplane, uint32_t ipv4,
				     uint64_t token);

/* Tests the network paths to other nodes with PINGs of several sizes. Call it several times a
 * second. Returns in how many milliseconds it wants an earlier call, or 0.
 */
uint32_t dataplane_try_paths(struct dataplane *dataplane, uint64_t now_ms);
/* Returns the state of the link to the node with 'ipv4' and outgoing 'token', or NULL if
 * there is none. It is valid until the routes change.
 */
struct peer_link *dataplane_peer_link(const struct dataplane *dataplane, uint32_t ipv4,
				      uint64_t token);

/* Tells the workers that 'count' backups of the partition are up to date; the default is 0. Workers
 * see the count before any later command.
 */
void dataplane_set_backups(struct dataplane *dataplane, uint32_t partition, uint32_t count);

/* Returns the most bytes that a worker needs for copies and moves, without what its streams borrow
 * from its pool and from the items' memory. Pure.
 */
uint64_t dataplane_copies_bytes_max(uint32_t mtu);

/* Prepares all workers for copies. Commands about copies may follow once the workers use routes
 * that were set after this call. 'has_backups' permanently turns on the checks that make replies
 * wait for backups. Returns 0 or -ENOMEM.
 */
int dataplane_keep_copies(struct dataplane *dataplane, const struct copy_settings *settings,
			  bool has_backups);

/* Opens or closes the memory reserve of every worker's shard: see shard_open_reserve(). */
void dataplane_open_reserves(struct dataplane *dataplane, bool is_open);

#endif
