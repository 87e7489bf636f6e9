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

/* When this node last acknowledged anything new on the stream by which it takes a copy of the
 * partition; 0 = never.
 */
uint64_t dataplane_copy_answered_ms(const struct dataplane *dataplane, uint32_t partition);
/* Returns when the partition's owner last sent on a stream that this node has closed or forgotten,
 * or 0.
 */
uint64_t dataplane_copy_ignored_ms(const struct dataplane *dataplane, uint32_t partition);

/* Whether a stream to or from a backup has had nothing new acknowledged after 'since_ms', or a
 * backup has refused its copy. Its cost does not depend on the number of partitions.
 */
bool dataplane_has_troubled_stream(const struct dataplane *dataplane, uint64_t since_ms);

/* The worker of a full backup for which 'worker' has refused a write since the last call; all zero:
 * there is none.
 */
struct dataplane_peer dataplane_take_full_backup(struct dataplane *dataplane, uint32_t worker);

/* Asks the node with that address and outgoing token more often than dataplane_ping_peers() does,
 * for as long as it is called every few milliseconds.
 */
void dataplane_probe_peer(struct dataplane *dataplane, uint32_t ipv4, uint64_t token,
			  uint64_t now_ms);
enum peer_reach dataplane_peer_reach(const struct dataplane *dataplane, uint32_t ipv4,
				     uint64_t token);

/* Sends and judges the trials of core_peer_path.h. It is to be called several times a second.
 * Returns the time after which it wants an earlier call, or 0.
 */
uint32_t dataplane_try_paths(struct dataplane *dataplane, uint64_t now_ms);
/* Returns the path to that node, which lives until the routes change, or NULL. */
struct peer_path *dataplane_peer_path(const struct dataplane *dataplane, uint32_t ipv4,
				      uint64_t token);

/* So many backups of the partition are in step: 0 until this is called. Workers know it before they
 * get a later command.
 */
void dataplane_set_backups(struct dataplane *dataplane, uint32_t partition, uint32_t count);

/* The most that a worker takes for copies and moves, beside what its streams borrow from its pool
 * and from the items' memory. Pure.
 */
uint64_t dataplane_copies_bytes_max(uint32_t mtu);

/* Prepares all workers for copies. Commands about them may follow once the workers go by routes
 * that are set after this call.  Only with 'has_backups' requests pay for that, and replies may
 * wait; it stays so. 0 or -ENOMEM.
 */
int dataplane_keep_copies(struct dataplane *dataplane, const struct copy_settings *settings,
			  bool has_backups);

/* Calls shard_open_reserve() for each worker. */
void dataplane_open_reserves(struct dataplane *dataplane, bool is_open);

#endif
