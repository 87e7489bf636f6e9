/* SPDX-License-Identifier: BSD-3-Clause */
/* One node in this process. */
#ifndef CONTROLPLANE_DAEMON_DAEMON_H
#define CONTROLPLANE_DAEMON_DAEMON_H

#include "controlplane/cluster/contract.h"
#include "controlplane/config/command_line.h"
#include "controlplane/config/options.h"
#include "controlplane/join/contract.h"
#include "controlplane/util/log.h"
#include "controlplane/util/log_writer.h"
#include "controlplane/util/world.h"

enum exit_code {
	EXIT_STOPPED = 0,
	EXIT_CANNOT_START = 1,
	EXIT_USAGE = 2,
	EXIT_EXCLUDED = 3, /* the cluster does not want this node any more */
};

/* What a node finds when it starts. */
struct process {
	struct command_line line;
	struct options options;
	struct world world;
	struct log log;
	struct log_writer *log_writer;
	/* After daemon_run(): whether the node wants another instance at once, and what that is
	 * told.
	 */
	bool starts_anew;
	char rejoin[CLUSTER_SEEDS_TEXT_SIZE]; /* its cluster.join; "" = the same */
	uint32_t partitions_found;            /* the number that the cluster has; 0 = unknown */
	struct node_address address_found;    /* its data.address; none = the same */
};

/* Starts the node, runs it until it is told to stop or its cluster ends it, and stops it. */
enum exit_code daemon_run(struct process *process);

#endif
