/* SPDX-License-Identifier: BSD-3-Clause */
/* The one record of a cluster: its members, its settings, and the owner and backups of each partition. Only a committed command changes it. */
#ifndef CONTROLPLANE_TABLE_CLUSTER_TABLE_H
#define CONTROLPLANE_TABLE_CLUSTER_TABLE_H

#include "controlplane/membership/node.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/membership/partition_loss.h"
#include "controlplane/membership/partition_map.h"
#include "controlplane/table/partition_goal.h"

/*              it asks for a lease             it has been silent
 *              and hears the answer            for most of a lease
 *      (none) ---------------------> ACTIVE <--------------------> SUSPENDED
 *         ^                           ^  |     it is heard again       |
 *         |          this instance or |  | its process has             | its last lease
 *         | removed,     another asks |  v ended for certain           | has run out
 *         +------------------------- EXPIRED <-------------------------+
 *           or forgotten
 *
 * Only an active instance serves. A row gets another instance only when it has expired, so an
 * instance that has no row has expired, too. The numbers are on the wire: never change one.
 */
enum table_standing {
	TABLE_ACTIVE = 1,
	TABLE_SUSPENDED = 2,
	TABLE_EXPIRED = 3,
};

/* What the operator has ordered about a member. The numbers are on the wire: never change one. */
enum table_order {
	TABLE_NO_ORDER = 0,
	TABLE_ORDER_LEAVE = 1,  /* This order passes to the member's next instance. */
	TABLE_ORDER_REMOVE = 2, /* The instance is removed. */
	TABLE_ORDER_OFF =
		3, /* The instance is removed, and the operator has promised that it is off. */
};

/* A member's failures are counted up to this number. */
#define TABLE_FAILURES_MAX 8u

struct table_member {
	struct node_instance instance; /* id 0: the row is free */
	uint64_t storage_id;           /* see struct raft_id */
	uint64_t place; /* a hash of its bus address, which only one process can have */
	uint32_t zone;  /* 0: none */
	uint32_t lease_ms;
	bool may_vote; /* false for a proxy, and for a node that is stopping or was removed */
	bool has_disk;
	enum table_standing standing;
	/* This field does not change 'version', and only TABLE_SET_ORDER depends on it. */
	enum table_order order;
	uint64_t version; /* the index of the entry that last changed the row */

	/* No command depends on the following fields. They are 0 in rows of release 0.3.0. */
	uint16_t failover_ms; /* See failover_times.h. */
	bool is_weightless;   /* Its cluster.weight is 0, so it is a proxy or a witness. */
	uint8_t failures; /* The node has failed so often lately, in this instance and in earlier ones. */
	bool is_flapping; /* It has failed too often, and gets no data for a while. */
};

/* A new era raises all epochs by this much, so that those that the cluster has forgotten are not used again. That fails only if
 * it has forgotten a whole era.
 */
#define TABLE_ERA_EPOCHS 1024u

/* What the goals of the partitions are for. */
struct table_plan {
	uint64_t members;  /* a digest of the members that got their shares last */
	uint32_t number;   /* random; 0: there was no plan yet */
	uint32_t next;     /* the partition with which its next piece begins; 0: it is complete */
	uint32_t requests; /* for a plan, ever */
	uint32_t answered; /* of those */
	bool is_asked;     /* it answers a request, or an operator */
	bool is_by_load;
	bool is_shifted; /* plans by load have moved partitions since the last shares by count */
	/* Only plans by count have chosen owners since the last shares, so the leader may correct
	 * uneven ones at any time.
	 */
	bool keeps_even;
	uint16_t before_percent; /* by load: of its share that the busiest worker has */
	uint16_t after_percent;
};

/* So many goals fit into one entry. */
#define TABLE_PIECE_MAX 20u

struct table_piece {
	struct table_plan plan;
	uint32_t count;
	uint16_t partitions[TABLE_PIECE_MAX];
	struct partition_goal goals[TABLE_PIECE_MAX];
};

/* Thread safety: none. Its fields are for reading. */
struct cluster_table {
	uint32_t partition_count; /* 0: this node has no table yet */
	bool has_slots;           /* Keys are placed by Redis' slots. This never changes. */
	bool is_settling; /* a new era has begun, and leases of the earlier one may still run */
	uint32_t copies; /* 0: release 0.3.0 has made the table, and goes by the members' records */
	/* The member whose cluster.copies that number is; 0: the operator has ordered it. */
	uint64_t copies_source;
	uint64_t copies_version;
	struct partition_loss loss;
	struct table_plan plan;
	uint64_t plan_version;
	struct partition_set open_goals;
	struct partition_goal *goals; /* by partition; they are part of the table's memory */
	/* These are laid out like the goals, and are all zero for a partition that is at home. */
	struct partition_goal *homes;
	/* In at least so many of a partition's latest epochs, a backup has succeeded the owner. No
	 * command depends on these counts, and they begin at 0 in a table that is loaded or received.
	 */
	uint8_t successions[PARTITION_COUNT_MAX];
	/* For a partition that was passed and is not yet taken, this is the index of the entry that
	 * passed it. It is 0 for any other, and begins at 0 like the counts above.
	 */
	uint64_t pass_versions[PARTITION_COUNT_MAX];
	uint32_t member_end; /* all rows from here on are free */
	struct table_member members[NODE_COUNT_MAX];
	/* By partition. An owner of generation 0 was passed the partition, and has yet to load it. */
	struct partition_entry entries[];
};

/* The numbers are on the wire: never change one. */
enum table_verb {
	TABLE_SET_MEMBER = 1,    /* only the leader proposes it */
	TABLE_REMOVE_MEMBER = 2, /* 'instance' has expired, and no entry names its node */
	TABLE_SET_BACKUPS = 3,   /* by the owner */
	TABLE_TAKE_COPY = 4,     /* by an instance that the entry names */
	TABLE_TAKE_GIVEN = 5,    /* by the target of a move, which the owner has handed over to */
	TABLE_TAKE_VACANT = 6,   /* by any instance, if the owner has expired or is that instance */
	TABLE_PASS_VACANT = 7,   /* likewise, by 'instance', to the node that has the newest file */
	TABLE_SET_COPIES = 8,    /* the id in 'instance' is its source */
	TABLE_MERGE_LOSS = 9,    /* new losses, or the operator's acceptance */
	TABLE_SETTLE = 10,       /* only the leader proposes it */
	TABLE_END_INSTANCE = 11, /* the process of 'instance' has ended for certain */
	TABLE_RETIRE = 12,    /* 'instance' was removed or has left, so nobody waits for its vote */
	TABLE_PLAN = 13,      /* a piece of a plan, a request for one, or the end of a goal */
	TABLE_SET_ORDER = 14, /* about 'instance' */
	/* These two are bundles, as table_bundle.h describes them. */
	TABLE_DROP_INSTANCE = 15, /* The entries lose 'instance'. 'epoch' says who stays. */
	TABLE_TAKE_VACANCIES =
		16, /* 'instance' takes vacant partitions, and raises each epoch by 'epoch'. */
	TABLE_VERB_END,
};

/* If the 'epoch' of TABLE_DROP_INSTANCE is 0, all other instances stay in their order, so the first
 * backup follows a dropped owner. Otherwise it has TABLE_PLACE_BITS for each place of the next
 * entry, beginning with the owner's. They name the place that this instance has had: 1 is the
 * owner, 2 and 3 are the backups, and 0 is nobody. For example, 3 means that the second backup goes
 * on alone.
 */
#define TABLE_PLACE_BITS 2u

static inline bool table_verb_is_bundle(enum table_verb verb)
{
	return verb == TABLE_DROP_INSTANCE || verb == TABLE_TAKE_VACANCIES;
}

/* Each command names the state that it expects, and has no effect in any other. So it may be repeated, and arrive late. */
struct table_command {
	enum table_verb verb;
	uint64_t version; /* expected: of the member (0: no row), the copies or the plan */
	struct table_member member;
	struct node_instance instance;
	uint32_t copies;
	enum table_order order;
	union {
		struct table_piece piece;
		struct partition_loss loss;
		/* A bundle expects that their epochs add up to 'version', and their changes to 'change'. */
		struct partition_set partitions;
	};

	uint32_t partition;
	uint32_t epoch; /* expected, with 'change' */
	uint32_t change;
	struct partition_entry next;
};

/* A table without members and owners. NULL: there is no memory. free() releases it. */
struct cluster_table *cluster_table_create(uint32_t partition_count);

/* Returns the partition of a key. The table has partitions. */
uint32_t cluster_table_partition_of(const struct cluster_table *table, const void *key,
				    size_t size);

/* NULL: the node has no row. */
const struct table_member *cluster_table_find(const struct cluster_table *table, uint64_t id);

/* The standing of that instance, whether or not it has a row. */
enum table_standing cluster_table_standing_of(const struct cluster_table *table,
					      const struct node_instance *instance);

/* Whether any partition's entry names the node. */
bool cluster_table_names(const struct cluster_table *table, uint64_t id);

/* Whether 'taker' may take the partition without its owner's word. */
bool cluster_table_is_vacant(const struct cluster_table *table, uint32_t partition,
			     const struct node_instance *taker);

/* A goal that the partition has reached already ends at once. */
void cluster_table_set_goal(struct cluster_table *table, uint32_t partition,
			    const struct partition_goal *goal);

/* Returns the command for which a bundle stands at one partition. */
struct table_command cluster_table_unbundle(const struct cluster_table *table,
					    const struct table_command *bundle, uint32_t partition);

/* Whether the command would have an effect now. */
bool cluster_table_allows(const struct cluster_table *table, const struct table_command *command);

/* Applies the command of the entry 'index' if the table allows it, and says whether it did. */
bool cluster_table_apply(struct cluster_table *table, uint64_t index,
			 const struct table_command *command);

/* Committed commands may be forgotten. All epochs rise, so each owner has to take its partitions again. */
void cluster_table_begin_era(struct cluster_table *table);

/* Returns the id of the node that owns the partition, or 0 if none does. */
static inline uint64_t cluster_table_owner(const struct cluster_table *table, uint32_t partition)
{
	return table->entries[partition].owner.id;
}

static inline uint32_t cluster_table_epoch(const struct cluster_table *table, uint32_t partition)
{
	return table->entries[partition].epoch;
}

uint32_t cluster_table_count_owned(const struct cluster_table *table, uint64_t id);

/* Returns the sum of all epochs, which grows with every change of an owner. Clients and operators know it as the version of the map. */
uint64_t cluster_table_map_version(const struct cluster_table *table);

/* Fills the entries from gossip's map, and gives every owner 'generation'. The table must have been created for at least as many partitions. */
void cluster_table_take_map(struct cluster_table *table, const struct partition_map *map,
			    uint64_t generation);

#endif
