/* SPDX-License-Identifier: BSD-3-Clause */
/* The state of the proxy, and the datagrams in which it sends operations. */
#ifndef DATAPLANE_PROXY_PROXY_DATAGRAM_H
#define DATAPLANE_PROXY_PROXY_DATAGRAM_H

#include "dataplane/core/route_table.h"
#include "dataplane/proxy/proxy.h"
#include "dataplane/proxy/proxy_window.h"
#include "dataplane/wire/wire_partition.h"
#include "storage/prng.h"

/* Datagrams in use, and those of them that are being filled. */
#define DATAGRAMS_MAX PROXY_DATAGRAMS_MAX
#define FILLING_MAX 32u

#define SEQUENCE_BUCKETS (2 * DATAGRAMS_MAX) /* by sequence */

/* In a larger cluster, several nodes share a window. */
#define WINDOWS_MAX 64u

/* A request gets one of these policies when it is made, and keeps it. */
enum proxy_policy {
	/* The request waits through a failover, for PROXY_DEADLINE_MS at most. */
	PROXY_POLICY_PATIENT,
	/* The request waits for other nodes only as long as the option tcp.wait_ms allows. */
	PROXY_POLICY_LIMITED,
	/* The request is the control thread's. A RETRY from its owner does not extend its time. */
	PROXY_POLICY_CONTROL,
};

/* Whom the operations of a datagram are for. */
enum destination {
	TO_SELF = 0,                /* this worker, and reads of all partitions of this node */
	TO_WORKER = 1 << 24,        /* | worker: writes */
	TO_READ_AT_OWNER = 6 << 24, /* | worker: with copies, the reads of its partitions */
	TO_NODE = 2 << 24,          /* | node, with copies also the worker there: reads */
	TO_NODE_WORKER = 3 << 24, /* | node, worker there and worker here that it passes: writes */
	TO_NOBODY_YET = 4 << 24,  /* | partition: changes its owner */
};

struct proxy_datagram {
	struct proxy_datagram *next; /* that is free, or as open */
	uint64_t token;
	uint32_t sequence;
	uint32_t destination;
	uint32_t interval_ms;
	uint32_t map_version; /* when it was opened, ... */
	uint64_t opened_ms;   /* ... which was then */
	uint64_t sent_ms;     /* for the last time */
	uint64_t due_ms;
	uint16_t size;       /* of 'bytes' */
	uint16_t reply_size; /* that its answers are expected to take */
	uint16_t local_size; /* of the values behind the request: see proxy_local.h */
	uint8_t count;
	uint8_t held; /* requests that still need it */
	bool has_write;
	bool takes_followers; /* it is being filled, and all its operations begin their commands */
	bool is_sent;
	bool is_unanswered; /* a copy is on its way */
	bool is_ambiguous;  /* so were two at a time: an answer may be to either */
	bool has_borrowed;  /* its token */
	bool is_aside;      /* it is a block of proxy_set_aside(), of 'claim.size' bytes */
	uint32_t terms;     /* see wire_terms.h */
	struct rte_mbuf *reply;
	struct proxy_window *window; /* NULL: it has no large values */
	struct proxy_request *requests[PROXY_DATAGRAM_OPERATIONS_MAX];
	uint8_t *bytes; /* of the datagram */
	/* Only a datagram with a window has these. */
	struct proxy_claim claim;
	struct proxy_token borrowed;
	uint64_t first_sent_ms;
};

/* Asks a silent partition again and again, until its owner answers. */
struct proxy_probe {
	struct proxy_request
		request; /* is first; it has a datagram while the partition counts as silent */
	uint32_t epoch;  /* of the partition when it fell silent */
};

struct proxy {
	struct proxy_world world;
	proxy_request_done *done;
	void (*put_back)(struct proxy_request *request);
	void *context;
	struct prng random;
	uint64_t token;
	uint32_t sequence;       /* of the last datagram */
	uint32_t wraps;          /* of 'sequence': tokens of callers change with it */
	uint32_t sequence_first; /* no datagram of this token before it is open */
	uint32_t open_count;     /* requests */
	uint32_t value_size;     /* that answers are likely to have */
	uint32_t value_room;     /* that a reply leaves for each of them */
	uint32_t filling_count;
	struct proxy_datagram *filling[FILLING_MAX];
	struct proxy_datagram *closed; /* full, not sent */
	struct proxy_datagram *free;
	struct proxy_datagram *keeping; /* takes the operations that are kept, and is never sent */
	uint32_t used_count;            /* datagrams */
	/* New requests get this enum proxy_policy. */
	uint8_t policy;
	/* This is tcp.wait_ms. Only the functions of proxy_deadline.h read it. */
	uint32_t wait_ms;
	uint32_t probe_count;       /* that are open */
	struct proxy_probe *probes; /* by partition */
	uint8_t (*probe_keys)[WIRE_PARTITION_KEY_SIZE];
	size_t datagram_size;
	uint64_t aside_size;
	uint32_t made_count; /* datagrams after so many were never used, and need not be resident */
	struct proxy_request *again;
	bool has_more; /* of these, to be asked at once */
	uint64_t looked_ms;
	uint64_t awaited_windows; /* bit i: claims may wait in window i */
	uint32_t port_room;       /* see peer_room.h */
	uint32_t spare_count;
	struct proxy_token spare_tokens[DATAGRAMS_MAX];
	struct proxy_window windows[WINDOWS_MAX]; /* by node */
	struct proxy_datagram *by_sequence
		[SEQUENCE_BUCKETS]; /* by sequence: those that are sent and have no final answer */
	struct proxy_datagram datagrams[DATAGRAMS_MAX];
};

static inline const struct route_table *route_of(const struct proxy *proxy)
{
	return *proxy->world.route;
}

static inline bool is_control(const struct proxy *proxy)
{
	return proxy->world.index == PROXY_CONTROL_THREAD;
}

static inline bool is_remote(const struct proxy_datagram *datagram)
{
	return datagram->destination >> 24 == TO_NODE_WORKER >> 24;
}

static inline bool is_put_off_by_reservation(const struct proxy_request *request)
{
	return request->reply.status == WIRE_RETRY && (request->reply.flags & WIRE_REPLY_RESERVED);
}

/* A random number that is not 0, and lacks WIRE_TOKEN_IS_SHARED. */
uint64_t proxy_draw(struct proxy *proxy);

/* Lends a token that nothing else uses until it is returned. Tokens are used again, because each takes a replay window at its owners. */
struct proxy_token proxy_borrow_token(struct proxy *proxy);
void proxy_return_token(struct proxy *proxy, struct proxy_token token);
/* The last free datagram is replaced as long as there are new ones. */
void proxy_add_datagram(struct proxy *proxy);

/* A request needs the datagram no more. The last one frees it. */
void proxy_release(struct proxy *proxy, struct proxy_datagram *datagram);

/* The operation as it stands in its datagram. */
struct wire_request_op proxy_operation_of(const struct proxy_request *request);

uint32_t proxy_partition_of(const struct proxy *proxy, const struct proxy_request *request);

/* Sends a copy of the datagram. Without memory the copy is lost, as on any way. */
void proxy_transmit(struct proxy *proxy, struct proxy_datagram *datagram);

uint64_t proxy_now_ms(const struct proxy *proxy);

/* The request, which was asked alone, is given up at 'end_ms' at the latest. */
void proxy_request_limit(struct proxy_request *request, uint64_t end_ms);

#endif
