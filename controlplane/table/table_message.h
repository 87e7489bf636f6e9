/* SPDX-License-Identifier: BSD-3-Clause */
/* The table's datagrams, commands and state file as bytes. table.proto has the formats. */
#ifndef CONTROLPLANE_TABLE_TABLE_MESSAGE_H
#define CONTROLPLANE_TABLE_TABLE_MESSAGE_H

#include <stddef.h>

#include "controlplane/table/raft.h"
#include "controlplane/table/cluster_table.h"

/* So much fits into a packet of gossip. */
#define TABLE_PACKET_SIZE_MAX 1248u
/* No state is larger. */
#define TABLE_STATE_SIZE(partition_count)                                                          \
	(4096u + 72u * NODE_COUNT_MAX + 136u * (size_t)(partition_count))
/* Commands in one entry. So many of the largest ones fit. */
#define TABLE_BATCH_MAX 10u

/* These follow enum raft_kind. The numbers are on the wire: never change one. */
enum table_kind {
	TABLE_ASK = RAFT_APPENDED + 1, /* for a lease; with 'member', 'asked_ms' and 'age_ms' */
	TABLE_GRANT, /* with the ask's 'asked_ms' and instance; not 'is_granted' for an instance without a row */
	TABLE_PROPOSE,   /* the entry's payload has the commands */
	TABLE_COMMITTED, /* with the entry */
};

struct table_packet {
	uint32_t kind;            /* enum raft_kind or enum table_kind */
	struct raft_message raft; /* all kinds have 'from' and 'position' */
	struct table_member member;
	uint64_t asked_ms; /* by the asker's clock */
	uint64_t age_ms;   /* since the asker's table was last known to be current */
	uint64_t
		via; /* ASK and PROPOSE: the voter that has passed it on to the leader; 0: none has */
	uint32_t
		off_voters; /* ASK: the places (bits) of voters that the asker's operator has declared off */
};

/* Returns the size. */
size_t table_packet_encode(const struct table_packet *packet, uint8_t bytes[TABLE_PACKET_SIZE_MAX]);
/* 'packet->raft.entry' becomes NULL or 'entry'. 0, or -EINVAL: the bytes make no sense. */
int table_packet_decode(struct table_packet *packet, struct raft_entry *entry, const uint8_t *bytes,
			size_t size);

/* How many of the first commands fit into one entry. A loss, and a piece of a plan, take an entry of their own. */
uint32_t table_commands_fit(const struct table_command *commands, uint32_t count);
/* Writes commands that fit into the entry's payload. */
void table_commands_encode(const struct table_command *commands, uint32_t count,
			   struct raft_entry *entry);
/* Returns how many there are, or -EINVAL. */
int table_commands_decode(struct table_command commands[TABLE_BATCH_MAX],
			  const struct raft_entry *entry);

/* The caller frees the result. NULL: there is no memory. */
uint8_t *table_state_encode(const struct raft_saved *saved, const struct cluster_table *table,
			    size_t *size);
/* The caller frees the result. NULL: the bytes make no sense, or there is no memory. */
struct cluster_table *table_state_decode(struct raft_saved *saved, const uint8_t *bytes,
					 size_t size);

/* Appends a gossip state to the '*size' bytes from table_state_encode(), and returns them as realloc() does. */
uint8_t *table_state_append_gossip(uint8_t *bytes, size_t *size, const uint8_t *gossip,
				   size_t gossip_size);
/* Returns that gossip state, which the caller frees. NULL: there is none, or no memory. */
uint8_t *table_state_copy_gossip(const uint8_t *bytes, size_t size, size_t *gossip_size);

#endif
