/* SPDX-License-Identifier: BSD-3-Clause */
/* What members tell the planner of their load, as a part of gossip's packets. */
#ifndef CONTROLPLANE_MEMBERSHIP_LOAD_MESSAGE_H
#define CONTROLPLANE_MEMBERSHIP_LOAD_MESSAGE_H

#include "controlplane/membership/cluster.pb-c.h"
#include "controlplane/membership/node.h"

/* As many of the largest fit a packet. */
#define LOAD_ROW_MAX 32u

/* A partition without load has a row every so many seconds, for its size. */
#define LOAD_IDLE_ROW_S 4u

/* So many bytes of values count as one more operation. */
#define LOAD_BYTES_PER_OPERATION 1024u

struct load_row {
	uint32_t partition;
	uint32_t operations_per_s;
	uint64_t bytes_per_s;
	uint32_t size_kb;       /* of its items */
	uint32_t write_percent; /* of the operations */
};

static inline uint64_t load_of(const struct load_row *row)
{
	return row->operations_per_s + row->bytes_per_s / LOAD_BYTES_PER_OPERATION;
}

/* About the sender's partitions among first..end-1. Those without a row have no load. */
struct load_report {
	uint32_t first;
	uint32_t end;
	struct node_key hot_key; /* has most of the operations of its partition */
	uint32_t row_count;
	struct load_row rows[LOAD_ROW_MAX]; /* ascending */
};

/* The messages that an encoded packet points at. */
struct load_message_room {
	Godwit__LoadReport report;
	Godwit__PartitionLoad rows[LOAD_ROW_MAX];
	Godwit__PartitionLoad *row_pointers[LOAD_ROW_MAX];
};

/* Sets a field of '*packet', which points into '*room' and '*load'. */
void load_message_encode(const struct load_report *load, Godwit__GossipPacket *packet,
			 struct load_message_room *room);
/* 0, or -EINVAL. */
int load_message_decode(struct load_report *load, const Godwit__GossipPacket *packet);

#endif
