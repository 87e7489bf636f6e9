/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds the proxy's state and its datagrams. Their number is fixed, so a request allocates no
 * memory.
 *
 * It runs on the thread that owns the proxy: a front's, or the control thread.
 */
#ifndef DATAPLANE_PROXY_PROXY_DATAGRAM_H
#define DATAPLANE_PROXY_PROXY_DATAGRAM_H

#include "dataplane/core/route_table.h"
#include "dataplane/proxy/proxy.h"
#include "dataplane/proxy/proxy_window.h"
#include "dataplane/wire/wire_partition.h"
#include "storage/prng.h"

/* So many datagrams may be in use, and so many of them may be open for further requests. */
#define DATAGRAMS_MAX PROXY_DATAGRAMS_MAX
#define FILLING_MAX 32u

/* The table that finds a datagram by its sequence number has this size. */
#define SEQUENCE_BUCKETS (2 * DATAGRAMS_MAX)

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

/* Requests may share a datagram if they have the same destination. The high byte is its kind. */
enum destination {
	/* This thread executes the operations itself. */
	TO_SELF = 0,
	/* They are writes for another worker of this node, whose index is in the low bits. */
	TO_WORKER = 1 << 24,
	/* They are reads that such a worker must answer, because they may wait for a replica. */
	TO_READ_AT_OWNER = 6 << 24,
	/* They are reads for another node. The low bits name it, and with replicas also its worker.
	 */
	TO_NODE = 2 << 24,
	/* They are writes for another node. The low bits name it, its worker, and the local worker
	 * that forwards them.
	 */
	TO_NODE_WORKER = 3 << 24,
	/* Their partition, which is in the low bits, is changing its owner. */
	TO_NOBODY_YET = 4 << 24,
};

struct proxy_datagram {
	/* This links the list 'free' or 'closed'. */
	struct proxy_datagram *next;
	uint64_t token;
	uint32_t sequence;
	uint32_t destination;
	uint32_t interval_ms;
	/* The map had this version when the datagram got its first request. */
	uint32_t map_version;
	uint64_t opened_ms;
	/* The datagram was last transmitted at this time. */
	uint64_t sent_ms;
	uint64_t due_ms;
	/* So many of 'bytes' are filled. */
	uint16_t size;
	/* The reply is expected to have so many bytes. */
	uint16_t reply_size;
	/* So many bytes behind the operations hold values that proxy_fill_local() has copied. */
	uint16_t local_size;
	uint8_t count;
	/* So many requests still refer to the datagram. */
	uint8_t held;
	bool has_write;
	/* proxy_follow() may add requests: the datagram is being filled, and has no repeated
	 * operation.
	 */
	bool takes_followers;
	bool is_sent;
	/* The last transmission has had no reply yet. */
	bool is_unanswered;
	/* Two transmissions were under way at once, so a reply may belong to either. */
	bool is_ambiguous;
	/* The token is from 'borrowed', and must be returned. */
	bool has_borrowed;
	/* This is no real datagram, but a block of proxy_set_aside() with 'claim.size' bytes. */
	bool is_aside;
	/* These bits ask the owner for an order or a reservation: see wire_options.h. */
	uint32_t options;
	struct rte_mbuf *reply;
	/* This is NULL unless the datagram carries large values. */
	struct proxy_window *window;
	struct proxy_request *requests[PROXY_DATAGRAM_OPERATIONS_MAX];
	uint8_t *bytes;
	/* Only a datagram with a window has these. */
	struct proxy_claim claim;
	struct proxy_token borrowed;
	uint64_t first_sent_ms;
};

/* Asks a silent partition again and again, until its owner answers. */
struct proxy_probe {
	/* The partition counts as silent while this request has a datagram. */
	struct proxy_request request;
	/* The partition had this epoch when it fell silent. */
	uint32_t epoch;
};

struct proxy {
	struct proxy_world world;
	proxy_request_done *done;
	void (*put_back)(struct proxy_request *request);
	void *context;
	struct prng random;
	uint64_t token;
	/* The newest datagram has this sequence number. */
	uint32_t sequence;
	/* 'sequence' has wrapped so often. This is mixed into tokens, so that no number repeats
	 * under one token.
	 */
	uint32_t wraps;
	/* No datagram of the current token with an earlier number is unanswered. */
	uint32_t sequence_first;
	/* So many requests have no outcome yet. */
	uint32_t open_count;
	/* This is a moving average of the sizes of values in replies. */
	uint32_t value_size;
	/* Each read is planned with so many bytes for its value. */
	uint32_t value_room;
	uint32_t filling_count;
	struct proxy_datagram *filling[FILLING_MAX];
	/* These datagrams are complete, and wait to be sent. */
	struct proxy_datagram *closed;
	struct proxy_datagram *free;
	/* This holds the operations of proxy_keep(), and is never sent. */
	struct proxy_datagram *keeping;
	/* So many datagrams are in use. */
	uint32_t used_count;
	/* New requests get this enum proxy_policy. */
	uint8_t policy;
	/* This is tcp.wait_ms. Only the functions of proxy_deadline.h read it. */
	uint32_t wait_ms;
	/* So many partitions are being probed. */
	uint32_t probe_count;
	/* The index is the partition. */
	struct proxy_probe *probes;
	uint8_t (*probe_keys)[WIRE_PARTITION_KEY_SIZE];
	size_t datagram_size;
	uint64_t aside_size;
	/* So many datagrams have ever been used. The memory of the others is untouched. */
	uint32_t made_count;
	struct proxy_request *again;
	/* Some request is to be sent at once, so proxy_send() makes another pass. */
	bool has_more;
	uint64_t looked_ms;
	/* Bit i says that claims may be waiting in window i. */
	uint64_t awaited_windows;
	/* This node's port can buffer so many bytes: see transport_peer_room.h. */
	uint32_t port_room;
	uint32_t spare_count;
	struct proxy_token spare_tokens[DATAGRAMS_MAX];
	/* The index is the node, modulo WINDOWS_MAX. */
	struct proxy_window windows[WINDOWS_MAX];
	/* This finds the datagrams that have no final reply, by their sequence number. */
	struct proxy_datagram *by_sequence[SEQUENCE_BUCKETS];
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

/* Lends a token that nothing else uses until it is returned. Tokens are reused, because owners keep
 * a record of each to detect repetitions.
 */
struct proxy_token proxy_borrow_token(struct proxy *proxy);
void proxy_return_token(struct proxy *proxy, struct proxy_token token);
/* Refills an empty free list with a datagram that was never used, if one is left. */
void proxy_add_datagram(struct proxy *proxy);

/* Drops one reference to the datagram. The last one frees it. */
void proxy_release(struct proxy *proxy, struct proxy_datagram *datagram);

/* The operation as it stands in its datagram. */
struct wire_request_op proxy_operation_of(const struct proxy_request *request);

uint32_t proxy_partition_of(const struct proxy *proxy, const struct proxy_request *request);

/* Transmits the datagram. If no packet buffer is free, that counts as a loss, and it is repeated
 * later.
 */
void proxy_transmit(struct proxy *proxy, struct proxy_datagram *datagram);

uint64_t proxy_now_ms(const struct proxy *proxy);

/* The request, which was asked alone, is given up at 'end_ms' at the latest. */
void proxy_request_limit(struct proxy_request *request, uint64_t end_ms);

#endif
