/* SPDX-License-Identifier: BSD-3-Clause */
/* What members tell the planner of their load, and what it tells them to move, as parts of gossip's packets. */
#ifndef CONTROLPLANE_MEMBERSHIP_LOAD_MESSAGE_H
#define CONTROLPLANE_MEMBERSHIP_LOAD_MESSAGE_H

#include "controlplane/membership/cluster.pb-c.h"
#include "controlplane/membership/node.h"

/* As many of the largest fit a packet. */
#define LOAD_ROW_MAX 32u
#define LOAD_MOVE_MAX 32u

/* So many bytes of values count as one more operation. */
#define LOAD_BYTES_PER_OPERATION 1024u

struct load_row {
	uint32_t partition;
	uint32_t operations_per_s;
	uint64_t bytes_per_s;
	uint32_t size_kb; /* of its items */
};

static inline uint64_t load_of(const struct load_row *row)
{
	return row->operations_per_s + row->bytes_per_s / LOAD_BYTES_PER_OPERATION;
}

/* About the sender's partitions among first..end-1. Those without a row have no load. */
struct load_report {
	uint32_t first;
	uint32_t end;
	uint64_t room;           /* as in a rebalance_member */
	struct node_key hot_key; /* has most of the operations of its partition */
	uint32_t row_count;
	struct load_row rows[LOAD_ROW_MAX]; /* ascending */
};

struct load_move {
	uint32_t partition;
	uint64_t from;
	uint64_t to;
	uint64_t load;
};

/* The next moves of a plan. Each such message replaces the one before; one without moves ends the plan. */
struct load_plan {
	uint32_t number; /* random, never 0 */
	uint64_t serial; /* grows with each message of a life */
	uint32_t moves_left;
	bool is_asked;           /* by an operator */
	uint32_t before_percent; /* of its share that the busiest worker has */
	uint32_t after_percent;
	uint32_t move_count;
	struct load_move moves[LOAD_MOVE_MAX]; /* ascending */
};

struct load_message {
	bool is_plan;
	union {
		struct load_report report;
		struct load_plan plan;
	};
};

/* The messages that an encoded packet points at. */
struct load_message_room {
	Godwit__LoadReport report;
	Godwit__PartitionLoad rows[LOAD_ROW_MAX];
	Godwit__PartitionLoad *row_pointers[LOAD_ROW_MAX];
	Godwit__LoadPlan plan;
	Godwit__LoadMove moves[LOAD_MOVE_MAX];
	Godwit__LoadMove *move_pointers[LOAD_MOVE_MAX];
};

/* Sets a field of '*packet', which points into '*room' and '*load'. */
void load_message_encode(const struct load_message *load, Godwit__GossipPacket *packet,
			 struct load_message_room *room);
/* 0, or -EINVAL. */
int load_message_decode(struct load_message *load, const Godwit__GossipPacket *packet);

#endif
