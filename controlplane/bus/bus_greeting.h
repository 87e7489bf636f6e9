/* SPDX-License-Identifier: BSD-3-Clause */
/* The first messages of a channel between two nodes: who they are, what it is for, and yes or no. */
#ifndef CONTROLPLANE_BUS_BUS_GREETING_H
#define CONTROLPLANE_BUS_BUS_GREETING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "controlplane/bus/bus_crypto.h"
#include "controlplane/membership/node.h"

#define BUS_SERVICE_NAME_SIZE 16u /* NUL included */
#define BUS_DETAIL_SIZE 208u

/* Bytes of the largest greeting. */
#define BUS_GREETING_SIZE_MAX 512u

/* What a node says of itself to whom it meets. */
struct bus_peer {
	uint64_t id;
	uint64_t generation;
	char name[NODE_NAME_SIZE];
	struct node_address control;
	uint64_t cluster_id; /* 0 = not a member yet */
	uint32_t partition_count;
	struct node_address data; /* of its first worker */
	uint16_t workers;         /* with ports from that of 'data' on */
	uint32_t features;        /* see struct node */
	bool has_auto_partitions; /* no option has set its partition_count */
	bool may_start_anew;      /* with another partition_count */
	bool may_found;           /* not a member yet, and founds a cluster when it finds none */
	bool brings_items; /* not a member yet, and has the snapshot of a node that ran by itself */
	bool knows_retirement; /* It understands BUS_REFUSED_RETIRED, which release 0.7.0 does not. */
	/* It is going to continue the cluster of its snapshot, or waits for its members: bus_peer_bits() of each of them. 0 = neither. */
	uint64_t remembered;
};

/* Two bits that stand for a node in a set of a few. In a large set most nodes seem to be. */
static inline uint64_t bus_peer_bits(uint64_t id)
{
	return UINT64_C(1) << (id % 64) | UINT64_C(1) << (id / 64 % 64);
}

/* Why a node does not take part in a channel. Numbers are on the wire: never change one. */
enum [[nodiscard]] bus_refusal {
	BUS_ACCEPTED = 0,
	BUS_REFUSED_UNTRUSTED =
		1,               /* the first message was not authentic: detail names the reason */
	BUS_REFUSED_SERVICE = 2, /* no such service, or the caller can never be a member */
	BUS_REFUSED_NOT_MEMBER = 3, /* the node asked is not in a cluster (yet) */
	BUS_REFUSED_CLUSTER = 4,    /* a cluster of the same name, but founded apart */
	BUS_REFUSED_SELF = 5,       /* the node called itself */
	BUS_REFUSED_NAME = 6,       /* another running node bears the caller's name */
	BUS_REFUSED_PARTITIONS = 7, /* the cluster has another number of partitions */
	BUS_REFUSED_GONE = 8,       /* the caller was removed, or lives in a later generation */
	BUS_REFUSED_BUSY = 9,       /* too many channels, or the service takes no more at present */
	BUS_REFUSED_OTHER = 10,     /* a reason that only a newer version knows */
	BUS_REFUSED_DATA = 11,      /* a living member has the caller's data address */
	BUS_REFUSED_RETIRED = 12,   /* the operator has removed the caller */
	BUS_REFUSED_LAST = BUS_REFUSED_RETIRED,
};

/* "not_member": for logs and JSON. */
const char *bus_refusal_name(enum bus_refusal refusal);

struct bus_open {
	struct bus_peer peer;
	char service[BUS_SERVICE_NAME_SIZE];
};

struct bus_answer {
	struct bus_peer peer;
	enum bus_refusal refusal;
	char detail[BUS_DETAIL_SIZE]; /* for people; control characters become '?' */
};

/* Thread safety: pure functions.
 *
 * Encode into 'bytes' of BUS_GREETING_SIZE_MAX; return the size. A detail that is too long is cut.
 */
size_t bus_open_encode(const struct bus_open *open, uint8_t *bytes);
size_t bus_answer_encode(const struct bus_answer *answer, uint8_t *bytes);

/* 0, or -EINVAL: not such a message, or a peer without id or with a name that is none. */
int bus_open_decode(struct bus_open *open, const uint8_t *bytes, size_t size);
int bus_answer_decode(struct bus_answer *answer, const uint8_t *bytes, size_t size);

#endif
