/* SPDX-License-Identifier: BSD-3-Clause */
/* This node's view of its cluster: who owns each partition, what each member may do, and whether
 * this node may serve. cluster/ drives gossip and the table, and turns both into the workers'
 * routes. It moves no data and makes no plan.
 *
 * This header declares what every folder above may ask. A caller can rely on these rules:
 *
 * 1. A question takes a const cluster. It is answered from memory, and sends nothing.
 * 2. What the agreed table says was committed by the voters, but this node's copy may lag.
 *    What gossip says may be wrong, so it never gives a partition another owner.
 * 3. A returned table, entry or member belongs to the cluster, and is valid until its next event.
 * 4. A caller changes the table by cluster_propose(), and repeats that until it sees the result.
 * 5. A function with an 'error' argument, here or in the folders above, returns 0, or -errno and
 *    a sentence of at most CLUSTER_ERROR_SIZE bytes that says what to do. It has changed nothing
 *    in that case.
 *
 * Nothing here sets the phase, the lease, the routes or this node's record. The other headers are
 * open only to the folders that scripts/check-includes names for each: cluster.h to those that
 * drive the view, cluster_moves.h also to migration/, and cluster_reports.h to those that report.
 *
 * Thread safety: only the control thread calls these functions.
 */
#ifndef CONTROLPLANE_CLUSTER_CONTRACT_H
#define CONTROLPLANE_CLUSTER_CONTRACT_H

#include "controlplane/bus/bus_crypto.h"
#include "controlplane/cluster/cluster_config.h"
#include "controlplane/cluster/member_verdict.h"
#include "controlplane/membership/gossip.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/membership/item_clock.h"
#include "controlplane/membership/membership.h"
#include "controlplane/membership/node.h"
#include "controlplane/membership/note_message.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/raft.h"
#include "controlplane/table/table_node.h"
#include "controlplane/util/log.h"
#include "controlplane/util/refusal.h"
#include "controlplane/util/world.h"
#include "dataplane/core/core_peer_path.h"
#include "dataplane/wire/wire_node_address.h"
#include "storage/snapshot/snapshot_format.h"

/* --- This node (cluster.c) --- */

/*               found, or no bus
 *      WAITING ------------------> MEMBER ---------> LEAVING ---------> LEFT
 *         |  ^                        ^      asked      |   it owns no     (the process ends)
 *    asked|  | given up: asked        | a member        |   partition any
 *         v  | by the operator        | answers         |   more
 *      JOINING -----------------------+   or found      |
 *         |                           ^                 |
 *         |                           +-----------------+ cancelled
 *         +---> (given up, told so by the configuration: the process ends)
 */
enum cluster_phase {
	CLUSTER_WAITING, /* in no cluster, until the operator says what to do */
	CLUSTER_JOINING,
	CLUSTER_MEMBER, /* also a node by itself, without a bus */
	CLUSTER_LEAVING,
	CLUSTER_LEFT,
	CLUSTER_PHASE_COUNT,
};

struct cluster_config;
struct cluster_options;
struct cluster_exchange_purpose;

/* Thread safety: none; the control thread owns it. It knows no socket and no clock. */
struct cluster;

/* The size of every 'error' argument. */
#define CLUSTER_ERROR_SIZE REFUSAL_TEXT_SIZE

const struct cluster_config *cluster_config_of(const struct cluster *cluster);
enum cluster_phase cluster_phase(const struct cluster *cluster);
const struct gossip *cluster_gossip(const struct cluster *cluster);
bool cluster_is_leaving(const struct cluster *cluster);

uint64_t cluster_now(const struct cluster *cluster);

const struct membership *cluster_members(const struct cluster *cluster);

bool cluster_is_in(const struct cluster *cluster, enum cluster_phase phase);

struct node_instance cluster_instance(const struct cluster *cluster);

struct log *cluster_log(const struct cluster *cluster);

const struct world *cluster_world(const struct cluster *cluster);

uint64_t cluster_self_id(const struct cluster *cluster);

/* Returns this node's present record. */
const struct node *cluster_self(const struct cluster *cluster);

/* --- The table, and the owners of partitions (cluster_entries.c) --- */

/* Returns this node's copy of the agreed table, which is valid until the cluster's next event.
 * Returns NULL if the node has no bus, is in no cluster, or has not got a table yet (see
 * join/first_table.h).
 */
const struct cluster_table *cluster_table_of(const struct cluster *cluster);

static inline bool cluster_uses_table(const struct cluster *cluster)
{
	return cluster_table_of(cluster) != NULL;
}

/* Whether this node is a member of a cluster, and has no table yet. */
bool cluster_awaits_first_table(const struct cluster *cluster);

/* Returns this node's Raft state. Call this only if cluster_uses_table(). */
const struct raft *cluster_raft(const struct cluster *cluster);

/* Returns the table from which all modules read owners and epochs. It is valid until the cluster's
 * next event, and is never NULL.
 *
 * This is the agreed table if the node has one. A node without a bus has a table of its own
 * instead, which only it writes. So has a member that still waits for the agreed table, and serves
 * nothing. Such a local table has only owners and epochs. Until the node is in a cluster, its
 * 'partition_count' is 0.
 */
const struct cluster_table *cluster_owners(const struct cluster *cluster);

/* Whether the table names this node as the owner. That may mean an earlier process of this node. */
bool cluster_is_mine(const struct cluster *cluster, uint32_t partition);

/* Returns the partition's entry in this node's copy of the agreed table. Without that table it
 * returns an empty entry with epoch 0.
 */
const struct partition_entry *cluster_entry(const struct cluster *cluster, uint32_t partition);

/* Returns the partition's entry if it names this process as the owner or as a backup, and otherwise
 * an empty entry with epoch 0.
 */
const struct partition_entry *cluster_own_entry(const struct cluster *cluster, uint32_t partition);

/* Returns the id of the node that an operator calls 'name', or 0 if that is no valid name. A member
 * that is in the table but unknown to gossip is shown by its id, so that text is accepted as its
 * name.
 */
uint64_t cluster_id_of_name(const struct cluster *cluster, const char *name);

/* Queues the command for cluster_send_proposals() if this node's table allows it. A proposal may
 * get lost, so the caller repeats it until the table shows the result.
 */
void cluster_propose(struct cluster *cluster, const struct table_command *command);

/* Sends the queued proposals to the leader. They are queued so that up to TABLE_BATCH_MAX of them
 * share a datagram.
 */
void cluster_send_proposals(struct cluster *cluster);

/* --- Members (member_status.c) --- */

/* Says whether a member has ended, may serve, or may get data. Other modules ask here instead of
 * combining the sources themselves.
 *
 * There are three sources, and each can be wrong in its own way:
 *
 *   gossip      gives the verdict of member_verdict.h. It is quick, but an unreached member may only be cut off from this node, and still serve.
 *   the table   says active, suspended or expired. Only "expired" is certain, and it takes as long as a lease.
 *   a proof     comes within milliseconds, when the member's host refuses a connection to its bus. A dead host gives none.
 *
 * For example, b's cable is pulled. Gossip soon calls b dead, so it gets no more data. But b serves
 * the clients on its own host until its lease ends. So nobody may take b's partitions without a
 * copy before cluster_stopped_at_ms().
 *
 * Every 'member' may be NULL unless a function says otherwise. Thread safety: none; the control
 * thread calls these.
 */

#define CLUSTER_NEVER UINT64_MAX

/* Returns the process that the member's record describes. 'member' is not NULL. */
static inline struct node_instance member_instance(const struct member *member)
{
	return (struct node_instance){ member->node.id, member->node.generation };
}

bool cluster_is_end_proven(const struct cluster *cluster, const struct node_instance *instance);

static inline bool member_is_end_proven(const struct cluster *cluster, const struct member *member)
{
	return member &&
	       cluster_is_end_proven(cluster, &(struct node_instance){ member->node.id,
								       member->node.generation });
}

/* Whether the process has surely ended: it has said good-bye, or its host has given a proof. */
static inline bool member_has_ended(const struct cluster *cluster, const struct member *member)
{
	return member_has_left(member) || member_is_end_proven(cluster, member);
}

/* Whether the process probably runs. A suspect member counts, because most suspicions are wrong. */
static inline bool member_may_run(const struct cluster *cluster, const struct member *member)
{
	return member && member_is_present(member) && !member_is_end_proven(cluster, member);
}

/* Whether the process runs, and nobody suspects it. */
static inline bool member_answers(const struct cluster *cluster, const struct member *member)
{
	return member && member_may_run(cluster, member) && member_is_heard(member);
}

/* Whether the table lets that process have a lease. Without the table that is not known, and the
 * answer is yes.
 */
bool cluster_is_active(const struct cluster *cluster, const struct node_instance *instance);

static inline bool member_is_active(const struct cluster *cluster, const struct member *member)
{
	return member &&
	       cluster_is_active(cluster, &(struct node_instance){ member->node.id,
								   member->node.generation });
}

/* Whether the table lets the process serve, and no proof of its end has come. Gossip need not know
 * it.
 */
static inline bool instance_may_serve(const struct cluster *cluster,
				      const struct node_instance *instance)
{
	return cluster_is_active(cluster, instance) && !cluster_is_end_proven(cluster, instance);
}

/* Returns the time on this node's clock from which the member surely serves nothing. That is 0 if
 * its process is over, and CLUSTER_NEVER if it is thought alive or this node sees no majority.
 * 'member' is not NULL.
 */
uint64_t cluster_stopped_at_ms(const struct cluster *cluster, const struct member *member);

/* Whether an earlier process of the member 'id' may only be cut off, and still serve. */
bool cluster_has_overlap(const struct cluster *cluster, uint64_t id);

/* Whether the member is thought alive, stays in the cluster, and has a weight. Such a member is
 * called a taker.
 */
static inline bool member_is_taker(const struct member *member)
{
	return member && member_stays(member) && member->node.weight > 0;
}

/* Counts the takers, without the member 'except' and without those in 'except_zone'. Each of these
 * may be 0.
 */
uint32_t cluster_count_takers(const struct cluster *cluster, uint64_t except, uint64_t except_zone);

/* Whether an owner may send the member a new copy. */
static inline bool member_may_get_copy(const struct cluster *cluster, const struct member *member)
{
	return member && member_is_serving(member) && member->node.weight > 0 &&
	       member_may_run(cluster, member);
}

/* Whether the member can take a partition that has lost its owner. Its weight is left to the
 * caller.
 */
static inline bool member_may_take_over(const struct cluster *cluster, const struct member *member)
{
	return member && member_is_heard(member) && member_is_serving(member) &&
	       member_is_active(cluster, member);
}

/* Whether the member has failed again and again, and has not been well for long enough since. It is
 * the last choice for a missing copy.
 */
static inline bool member_is_flapping(const struct cluster *cluster, const struct member *member)
{
	const struct cluster_table *table = cluster_table_of(cluster);
	const struct table_member *row =
		table && member ? cluster_table_find(table, member->node.id) : NULL;

	return row && row->is_flapping;
}

/* Whether a plan may move copies to the member or away from it. */
bool cluster_is_planned_with(const struct cluster *cluster, const struct member *member);

/* --- The lease (cluster_lease.c) --- */

/* Whether this node has a lease. With cluster.fencing: none it also serves without one, but takes
 * no partition.
 */
bool cluster_has_lease(const struct cluster *cluster);

/* Whether this node answers for the partitions it owns. */
bool cluster_is_serving(const struct cluster *cluster);

/* Whether the leader has answered a request that this node sent within the last
 * MEMBERSHIP_MAJORITY_WINDOW_MS, with a lease or without. It is false for a member that still waits
 * for its first table, and true for any other node without a table.
 */
bool cluster_sees_majority(const struct cluster *cluster);

/* Whether this node has reached a majority since it learned of the dead member's process, and still
 * does. Otherwise this node may be the one that is cut off, so cluster_remove() refuses to remove
 * the member.
 */
bool cluster_majority_misses(const struct cluster *cluster, const struct member *dead);

/* --- Which partitions are served (cluster_service.c) --- */

enum cluster_service {
	CLUSTER_SERVED,
	/* This node is the owner, and the partition is in a hand-over that has time left. Requests wait for its end. */
	CLUSTER_HANDING_OVER,
	/* The owner runs, but does not serve the partition. News of another node's fence is about a second old. */
	CLUSTER_OWNER_FENCED,
	/* The owner is dead or has left, its process has ended, or it does not answer while this node reaches no majority. */
	CLUSTER_OWNER_LOST,
};

/* Whether clients get their answers. */
static inline bool cluster_service_answers(enum cluster_service service)
{
	return service == CLUSTER_SERVED || service == CLUSTER_HANDING_OVER;
}

/* Returns whether the partition is served, or why it is not. The answer rests on gossip and may be
 * outdated, so it is for reports only: no decision about ownership may depend on it.
 */
enum cluster_service cluster_service_of(const struct cluster *cluster, uint32_t partition);

/* Returns the partitions whose items this node has as their owner. */
const struct partition_set *cluster_held(const struct cluster *cluster);

/* --- Backups (cluster_copies.c) --- */

/* Fills 'backups' with the partition's backups that the table names and whose processes probably
 * still run. Returns their number.
 */
uint32_t cluster_find_backups(const struct cluster *cluster, uint32_t partition,
			      const struct node *backups[BACKUP_COUNT_MAX]);

/* Counts the partitions that member 'id' owns and that have no running backup. */
uint32_t cluster_count_uncopied(const struct cluster *cluster, uint64_t id);

/* Whether all copies of the partition are in one zone, although a member of another zone could take
 * one.
 */
bool cluster_lacks_second_zone(const struct cluster *cluster, uint32_t partition);

/* Whether a dead member may have the last copy of a partition. cluster_remove() refuses it then. */
bool cluster_may_be_in_step(const struct cluster *cluster, const struct member *member);

/* Whether the partition has a backup, and its entry names this very process. Callers ask this about
 * a partition that this node owns but does not serve. True then means that the partition is being
 * handed over, and that its items were not lost in a restart.
 */
bool cluster_is_changing_places(const struct cluster *cluster, uint32_t partition);

/* --- Settings that depend on all members (cluster_settings.c) --- */

/* Returns how many backups each partition should have. That is the table's number, or, while the
 * table has none, the highest that a member asks for. placement/copy_count.c says how the number
 * changes.
 */
uint32_t cluster_backups_wanted(const struct cluster *cluster);

/* Points to the members with the lowest and the highest cluster.copies. In release 0.2.0 an
 * operator's command changed the number in the records. A number from a later such command counts
 * as higher, whatever its value.
 */
struct option_range {
	const struct node *low, *high;
};

/* Finds the lowest and the highest cluster.copies among the running members. With 'counts_absent',
 * dead and stopped members that may return count too.
 */
struct option_range cluster_find_copy_options(const struct cluster *cluster, bool counts_absent);

/* Whether this node and all members that keep data have storage.mode: cache. All must agree, so
 * that a wrong option on one node cannot make a store discard its items.
 */
bool cluster_is_cache(const struct cluster *cluster);

/* Whether a partition that no running node has is likely to be in a second snapshot. This node takes its own settings for those of all members. */
bool cluster_saves_replicas(const struct cluster *cluster);

/* --- Voters (cluster_voters.c) --- */

/* Checks that the table can be changed, as a move requires. Returns 0, or -EAGAIN and a sentence in
 * 'error' if there is no table yet or too many voters are away.
 */
int cluster_need_majority(const struct cluster *cluster, char *error);

/* --- The data network (data_network.c) --- */

/* Whether neither of the two reports that it misses the other on the data network. */
bool nodes_are_linked(const struct node *a, const struct node *b);

/* Returns what 'node' reports of its path to 'other'. */
enum peer_symptom node_symptom_towards(const struct node *node, const struct node *other);

/* Whether the member should own nothing because of a broken link. 'member' may be NULL.
 *
 * For example, a and b miss each other, and c reaches both. Both have moved their backups to c, but
 * neither can forward a request to the other. So b changes places with its backups, and then sends
 * its clients away. The clients of a and c reach all keys.
 */
bool cluster_gives_way(const struct cluster *cluster, const struct member *member);

/* --- Clocks (cluster_clock.c) --- */

/* Returns this node's item clock. Only the control thread may use it. */
const struct item_clock *cluster_clock(const struct cluster *cluster);

/* Returns how far this machine's wall clock is ahead of the cluster's calendar, or 0 while the item
 * clock is not set.
 */
int64_t cluster_clock_offset_ms(const struct cluster *cluster);

/* --- What this node's snapshot says (cluster_snapshot.c) --- */

/* Describes the snapshot that an earlier process of this node has saved. It is read at the start,
 * and is cluster_config.snapshot.
 */
struct cluster_snapshot {
	/* This is 0 if the process was in no cluster. The snapshot has no gossip state then. */
	uint64_t cluster_id;
	/* This is the gossip state at the time of the save, encoded as for an exchange with GOSSIP_SCOPE_ALL. */
	const uint8_t *state;
	uint32_t state_size;
	bool is_outdated; /* The process may have gone on serving after the save. */
	/* This is the last gossip state that was appended to the file after the save. If none was, it equals 'state'. */
	const uint8_t *latest;
	uint32_t latest_size;
	/* The snapshot contains items. This is set only if the process was in no cluster. */
	bool has_items;
	/* This is the file's header, or NULL if that is not known. It is also set if the process was in no cluster. */
	const struct snapshot_head *head;
};

/* Returns what this node's earlier process has last saved of its cluster, or NULL. That is the
 * snapshot if there is one. Otherwise it is the list of members in the file of votes, in the form
 * of a snapshot without items.
 */
const struct cluster_snapshot *cluster_last_state(const struct cluster *cluster);

/* Decodes the snapshot's latest record of member 'id' into '*node'. Returns false if there is none,
 * or if 'snapshot' is NULL.
 */
bool cluster_recall_record(const struct cluster_snapshot *snapshot, uint64_t id, struct node *node);

/* --- Running the table (table_driver.c) --- */

/* Encodes this node's gossip state and its table into 'bytes', for an exchange of states. Returns
 * what gossip_state() returns, or -ENOMEM.
 */
int cluster_give_state(struct cluster *cluster, bool is_request, struct gossip_extent extent,
		       uint8_t *bytes, size_t size_max);

#endif
