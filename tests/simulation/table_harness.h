/* SPDX-License-Identifier: BSD-3-Clause */
/* Many table nodes in one process on virtual time, with disks, clocks that differ, and a network that loses, doubles, delays and cuts.
 *
 * The nodes behave like caches: they take each partition whose owner has expired. After every event the harness checks that
 * no two nodes serve one partition, that no epoch has two owners or is served after a later one, and that equal positions have equal tables.
 */
#ifndef TESTS_SIMULATION_TABLE_HARNESS_H
#define TESTS_SIMULATION_TABLE_HARNESS_H

#include "controlplane/table/table_node.h"
#include "tests/simulation/event_heap.h"

#define TABLE_HARNESS_PARTITIONS 8u
#define TABLE_HARNESS_ERAS_MAX 64u
#define TABLE_HARNESS_LEASE_MS 5000u
/* Links can be cut, and hosts declared off, only among so many hosts. */
#define TABLE_HARNESS_BITS 64u

/* One host. A test sets the fields up to 'node' at any time; zone, disk and vote count from the next start. */
struct table_site {
	uint32_t zone;
	bool has_disk;
	bool is_proxy;
	bool is_slow;  /* its clock runs half as fast */
	uint32_t side; /* only hosts on the same side reach each other */
	bool is_deaf;
	bool is_mute;
	uint64_t cut_links; /* the hosts (bits) that this one does not reach */
	uint64_t save_ms;   /* each save takes so much longer; UINT64_MAX: it never ends */

	struct table_node *node; /* NULL: no process runs */
	struct node_instance instance;
	bool is_host_up;       /* while no process runs: others can find that out */
	bool is_off;           /* the operator has said so at some node */
	uint64_t declared_off; /* the hosts (bits) of which the operator has said so here */
	struct table_site
		*later; /* the host that runs a later instance of this node; NULL: none does */
	uint8_t *file;
	size_t file_size;

	struct table_harness *harness;
	uint64_t clock_us;
	uint64_t clock_set_us; /* the virtual time at which 'clock_us' held */
	uint64_t timer_us;
	uint64_t state_until_us; /* a table is on its way to this host until then */
	struct raft_position checked;
};

struct table_harness {
	uint32_t loss_percent; /* of datagrams; as many arrive twice */
	uint32_t delay_max_us;
	uint32_t save_max_us;
	const char *violation; /* the first; NULL: none */

	uint64_t now_us;
	uint64_t random;
	uint64_t datagrams;
	uint64_t catch_ups; /* the datagrams of the kind TABLE_COMMITTED */
	struct event_heap events;
	/* The newest entries that were served. */
	struct partition_entry served[TABLE_HARNESS_PARTITIONS];
	struct raft_term served_eras[TABLE_HARNESS_PARTITIONS];
	uint32_t era_count;
	struct {
		struct raft_term era, parent;
	} eras[TABLE_HARNESS_ERAS_MAX];
	struct table_digest *digests;
	uint32_t site_count;
	struct table_site sites[];
};

struct table_harness *table_harness_create(uint64_t seed, uint32_t site_count);
void table_harness_destroy(struct table_harness *harness);

uint32_t table_harness_draw(struct table_harness *harness, uint32_t bound);

/* Starts a process, with the host's state file if it has one. */
void table_harness_start(struct table_harness *harness, uint32_t site);
/* Starts a later instance of the node 'earlier' on a host that was never used. What is sent to the
 * node goes to both hosts.
 */
void table_harness_start_elsewhere(struct table_harness *harness, uint32_t site, uint32_t earlier);
/* Starts the first 'count' hosts. The first one creates a store, and the others join it. */
void table_harness_found(struct table_harness *harness, uint32_t count);
/* Ends the process. If its host stays up, the others soon have proof of that. */
void table_harness_kill(struct table_harness *harness, uint32_t site, bool is_host_up);
/* Deletes the state file of a host where no process runs. */
void table_harness_wipe(struct table_harness *harness, uint32_t site);
/* The operator tells the node 'site', and no other, that the host 'off' is off for good. */
void table_harness_declare_off(struct table_harness *harness, uint32_t site, uint32_t off);

/* Proposes the command once. */
void table_harness_propose(struct table_harness *harness, uint32_t site,
			   const struct table_command *command);
/* Proposes, once, what that node's table allows: a change of nothing but the version of the number of copies. */
void table_harness_write(struct table_harness *harness, uint32_t site);
/* After a test has called the node's machine directly. */
void table_harness_touch(struct table_harness *harness, uint32_t site);

void table_harness_run(struct table_harness *harness, uint64_t duration_ms);
/* Asks 'is_done' every millisecond. Returns the milliseconds that it took, or UINT64_MAX if 'duration_max_ms' were not enough. */
uint64_t table_harness_run_until(struct table_harness *harness, uint64_t duration_max_ms,
				 bool (*is_done)(struct table_harness *harness));

bool table_harness_is_serving(struct table_harness *harness, uint32_t site);
/* The running leader with the highest term; 'site_count': there is none. */
uint32_t table_harness_leader(const struct table_harness *harness);
/* Whether all running nodes have a lease and the leader's table, all partitions are served, and all voters that could be are. */
bool table_harness_is_well(struct table_harness *harness);
/* Prints a line for each running node. */
void table_harness_print(struct table_harness *harness);

#endif
