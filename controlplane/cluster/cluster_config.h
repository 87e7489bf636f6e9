/* SPDX-License-Identifier: BSD-3-Clause */
/* What a node brings to its cluster, from its options: identity, addresses, keys. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_CONFIG_H
#define CONTROLPLANE_CLUSTER_CLUSTER_CONFIG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "controlplane/bus/bus_crypto.h"
#include "controlplane/config/options.h"
#include "controlplane/membership/node.h"
#include "controlplane/util/world.h"

/* What an earlier life of this node has given to cluster_host.save_table() last. */
struct cluster_state_file {
	uint64_t cluster_id;  /* 0 = nothing */
	const uint8_t *bytes; /* they outlive the cluster */
	size_t size;
	bool has_failed; /* the node should have the file, but cannot use it */
	bool is_left;    /* and cannot remove it either, so a later life may read old votes */
	/* Why a slot was discarded, or NULL. Without 'bytes', the whole file was discarded. */
	const char *discard_reason;
};

struct cluster_config {
	char name[BUS_CLUSTER_NAME_SIZE];
	struct node self; /* the first record */
	uint32_t partition_count;
	bool has_auto_partitions; /* no option has set that number */
	bool may_start_anew;      /* with the number of the cluster: see greeting.h */
	bool has_bus;             /* false: a node by itself; what follows is not looked at */
	struct node_address listen;
	char key_file[OPTION_TEXT_SIZE]; /* "" = insecure */
	struct bus_keys keys;            /* count 0 = insecure */
	bool is_key_open_to_all;         /* others of this host can read the file */
	uint32_t seed_count;             /* this node's own address left out */
	struct node_address seeds[OPTION_ENDPOINT_COUNT_MAX];
	bool is_joining;     /* seeds were given, be they this node's own */
	bool lacks_seeds;    /* a name among them has not resolved */
	bool has_seed_names; /* cluster.join has names, whose addresses may change */
	bool may_found;
	uint32_t expected; /* cluster.expect */
	bool auto_rebalance;
	bool is_fencing;
	uint32_t fence_ms;
	bool is_fence_set;    /* The operator has set cluster.fence_ms. */
	uint32_t failover_ms; /* 0 stands for the default. */
	uint32_t probe_ms;
	/* A store without a number in cluster.copies creates a cluster with so many copies, and asks
	 * any cluster for the number that it has. 0: the node asks for 'self.backups', whatever happens.
	 */
	uint32_t default_copies;
	uint32_t copies_min;       /* cluster.copies_min */
	bool acknowledges_locally; /* writes do not wait for backups */
	bool takes_proof;          /* cluster.proof */
	bool never_votes;          /* cluster.votes: off */
	uint32_t forget_ms;        /* cluster.forget_ms */
	struct cluster_state_file state_file;
	bool has_snapshots; /* what this node has survives its process */
	const struct cluster_snapshot *
		snapshot; /* by an earlier life of this node; outlives the cluster. NULL = nothing */
};

/* Fills '*config' from options that are checked. The generation is the present moment and chance: a
 * later start has a greater one; the session secret is chance alone. 0, or -errno after writing what is wrong and what to do into
 * 'error'.
 */
int cluster_config_make(struct cluster_config *config, const struct options *options,
			const struct world *world, char *error, size_t error_size);

/* Returns how long this node serves without a majority. A short cluster.failover_ms shortens that, unless cluster.fence_ms is set. */
uint32_t cluster_config_lease_ms(const struct cluster_config *config);

/* Whether this node is a cache. cluster_is_cache() asks that of all members. */
static inline bool cluster_config_is_cache(const struct cluster_config *config)
{
	return config->self.health.settings.is_cache;
}

/* Whether this node keeps its file up to date for the time after a crash, as only a store does. */
static inline bool cluster_config_files_partitions(const struct cluster_config *config)
{
	return config->has_snapshots && !cluster_config_is_cache(config);
}

/* Whether the node places keys by Redis' slots. */
bool cluster_config_has_slots(const struct cluster_config *config);

/* Reads a key file, and waits 'ms_max' for it at most. 0, or -errno after writing what is wrong into 'error'. */
int cluster_config_read_keys(struct bus_keys *keys, const char *path, uint32_t ms_max,
			     bool *is_open_to_all, char *error, size_t error_size);

#endif
