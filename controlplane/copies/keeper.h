/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the copies of partitions: finds backups for this node's, is a backup of others', and takes over. */
#ifndef CONTROLPLANE_COPIES_KEEPER_H
#define CONTROLPLANE_COPIES_KEEPER_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/util/log.h"
#include "controlplane/util/world.h"

struct dataplane;

/* What this node does for one partition:
 *
 *              invited                    the owner is silent,              its lease
 *      IDLE ------------> FOLLOWING ----- has ended, or lets go ---> CLOSED - is over --> CLAIMING
 *       | ^                 |   ^                                    |  ^  ^                 |
 *       | |    dismissed,   |   +------- a new owner goes on --------+  |  |                 | a majority
 *       | +--- or voted out-+                                           |  +-- voted out --+ | agrees
 *       |      (also from CLOSED and CLAIMING)       hands over, or     |                  | v
 *       +--- owns it ---> OWNING ------------------- is voted out ------+               PROMOTING
 *                           ^                                                                |
 *                           +------------ the other backups follow, or are voted out --------+
 *
 * Four rules keep every acknowledged write:
 * 1. Replies wait for a backup from before an entry names it until a majority has accepted one that does not.
 * 2. Only a life that the newest entry names takes the partition with data.
 * 3. It asks for votes only when the owner cannot answer any more.
 * 4. No node gives up another one that has the data, unless that has ended, says so itself, is replaced, or is lost to a majority.
 */
enum keeper_role {
	KEEPER_IDLE,
	KEEPER_OWNING,
	KEEPER_FOLLOWING,
	KEEPER_CLOSED,
	KEEPER_CLAIMING,
	KEEPER_PROMOTING,
	KEEPER_DROPPING, /* on the way to IDLE */
	KEEPER_VACATING, /* has no data, and asks the members to agree that nobody has */
	KEEPER_ROLE_COUNT,
};

/* An owner answers for so long after it sent a datagram that its backups have acknowledged. */
#define KEEPER_LEASE_MS 1500u
/* A backup claims so long after its last acknowledgement: the owner's clock may run half as fast. */
#define KEEPER_CLAIM_MS (2 * KEEPER_LEASE_MS + 250u)

/* None of them calls the keeper, except to look. */
struct keeper_host {
	void *context;
	/* Whether a migration works on the partition's data. */
	bool (*is_migrating)(void *context, uint32_t partition);
	/* Bytes that items may still take; 0 = not known. */
	uint64_t (*room)(void *context);
	/* keeper_wait_us() is less than it was. */
	void (*wake)(void *context);
};

struct keeper_options {
	struct cluster *cluster;
	struct dataplane *dataplane;
	const struct world *world;
	struct log *log;
	uint32_t sending_max;        /* new copies that this node sends at once */
	const uint64_t *bytes_per_s; /* of each; 0 = no limit. Outlives the keeper */
	uint32_t cpu_permille;       /* of all, while there are requests; 0 = no limit */
	struct keeper_host host;
};

struct keeper_counters {
	uint64_t begun;
	uint64_t resumed;
	uint64_t failed;
	uint64_t failovers;
	uint64_t handovers;
	/* Partitions that were taken from this node without a hand-over. They count once it reaches others again, and can take them back. */
	uint64_t deposals;
};

/* Does nothing, and takes little memory, until the cluster wants copies.
 *
 * Thread safety: none; the control thread owns it. It knows no socket and no clock.
 */
struct keeper;

/* NULL: no memory. */
struct keeper *keeper_create(const struct keeper_options *options);
/* Once the workers are stopped. Accepts NULL. */
void keeper_destroy(struct keeper *keeper);

/* Does what is due. To be called several times a second, and when keeper_wait_us() is over. */
void keeper_run(struct keeper *keeper);
uint64_t keeper_wait_us(const struct keeper *keeper);

/* Whether this node asks the partition's owner to hand it over. False: there is no memory. */
bool keeper_want(struct keeper *keeper, uint32_t partition, bool is_wanted);

struct keeper_view {
	enum keeper_role role;
	bool is_in_step;         /* an entry names this node */
	bool is_settled;         /* no vote, command or first copy is under way */
	bool lacks_memory;       /* for the partition, since it was last wanted */
	uint64_t items_expected; /* of the copy that it takes */
	uint64_t bytes_expected;
};

struct keeper_view keeper_view(const struct keeper *keeper, uint32_t partition);
/* A member that writes of the partition wait for: its lane is not answered; 0 = none. */
uint64_t keeper_find_awaited(const struct keeper *keeper, uint32_t partition);
const struct keeper_counters *keeper_counters(const struct keeper *keeper);

#endif
