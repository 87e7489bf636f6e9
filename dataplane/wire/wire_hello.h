/* SPDX-License-Identifier: BSD-3-Clause */
/* The bodies of HELLO and HELLO_REPLY between bytes and structs. */
#ifndef DATAPLANE_WIRE_WIRE_HELLO_H
#define DATAPLANE_WIRE_WIRE_HELLO_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "dataplane/wire/wire_format.h"

struct wire_hello {
	uint64_t client_nonce; /* random, chosen by the client for this session */
	uint64_t challenge;    /* 0 at first; then what HELLO_REPLY brought */
	uint32_t repeat_ms;    /* a request is sent again for so long; 0 = WIRE_RETRANSMIT_MS_MAX */
	bool takes_segments;
	bool knows_slots;
	/* The reply's header is to have the cluster's tag in place of the sequence. */
	bool wants_cluster;
};

/* A tag names a cluster in 32 bits. A client has this one until a member has told its own. */
#define WIRE_CLUSTER_UNTOLD 0u
/* A node tells this until it is a member of a cluster. */
#define WIRE_CLUSTER_NONE_YET 1u

/* Returns the tag of the cluster with this id, which is 0 at a node that is no member yet. */
static inline uint32_t wire_cluster_tag(uint64_t cluster_id)
{
	return cluster_id ? (uint32_t)cluster_id | 0x80000000u : WIRE_CLUSTER_NONE_YET;
}

/* This bit of 'features' says that the port of the answering worker holds a megabyte of requests. */
#define WIRE_HELLO_HAS_ROOM 0x80000000u
#define WIRE_HELLO_ROOM_SIZE (1u << 20)
/* This bit says that each worker of the node tries the simple reads of all the node's keys. */
#define WIRE_HELLO_SHARES_READS 0x40000000u

struct wire_hello_reply {
	uint64_t client_nonce; /* the HELLO's */
	uint64_t challenge;
	uint64_t boot_id; /* of this run of the node: another run has forgotten all sessions */
	uint8_t stage;    /* enum wire_hello_stage */
	uint8_t version_max;
	uint16_t worker_count;
	uint16_t partition_count;
	uint16_t value_size_max;     /* bytes */
	uint32_t datagram_size_max;  /* bytes of UDP payload */
	uint16_t base_port;          /* worker w listens on base_port + w */
	uint16_t worker_index;       /* who answered */
	uint32_t replay_window_size; /* sequences */
	uint32_t uptime_ms;          /* of this run; UINT32_MAX = or more; 0 = not told */
	uint32_t ipv4;               /* the alias of the node's address in the map; 0 = not told */
	uint32_t features; /* enum wire_feature: those that all nodes of the cluster have */
	uint32_t
		large_value_size_max; /* bytes of a value that comes and goes in parts; 0 = none does */
	uint32_t long_size_max;       /* bytes of a datagram in segments; 0 = there are none */
};

/* Writers fill WIRE_HELLO_BODY_SIZE bytes. Readers return false when 'size' is less, and judge
 * nothing else: bytes behind the body and unused bytes in it are ignored, so that a later version
 * may fill them. Pure; any thread.
 */
void wire_hello_write(uint8_t *body, const struct wire_hello *hello);
bool wire_hello_read(const uint8_t *body, size_t size, struct wire_hello *hello);
void wire_hello_reply_write(uint8_t *body, const struct wire_hello_reply *reply);
bool wire_hello_reply_read(const uint8_t *body, size_t size, struct wire_hello_reply *reply);

#endif
