/* SPDX-License-Identifier: BSD-3-Clause */
/* The state of the node's own client, and the parcels in which it sends operations. */
#ifndef DATAPLANE_OWN_CLIENT_CORE_CLIENT_PARCEL_H
#define DATAPLANE_OWN_CLIENT_CORE_CLIENT_PARCEL_H

#include "dataplane/core/route_table.h"
#include "dataplane/own_client/core_client.h"
#include "dataplane/own_client/core_window.h"
#include "dataplane/wire/wire_partition.h"
#include "storage/prng.h"

/* Parcels in use, and those of them that are being filled. */
#define PARCELS_MAX CORE_CLIENT_PARCELS_MAX
#define FILLING_MAX 32u

#define PLACES (2 * PARCELS_MAX) /* by sequence */

/* In a larger cluster, several nodes share a window. */
#define WINDOWS_MAX 64u

/* A request gets one of these policies when it is made, and keeps it. */
enum proxy_policy {
	/* The request waits through a failover, for CORE_CLIENT_DEADLINE_MS at most. */
	PROXY_POLICY_PATIENT,
	/* The request waits for other nodes only as long as the option tcp.wait_ms allows. */
	PROXY_POLICY_LIMITED,
	/* The request is the control thread's. A RETRY from its owner does not extend its time. */
	PROXY_POLICY_CONTROL,
};

/* Whom the operations of a parcel are for. */
enum destination {
	TO_SELF = 0,                /* this worker, and reads of all partitions of this node */
	TO_WORKER = 1 << 24,        /* | worker: writes */
	TO_READ_AT_OWNER = 6 << 24, /* | worker: with copies, the reads of its partitions */
	TO_NODE = 2 << 24,          /* | node, with copies also the worker there: reads */
	TO_NODE_WORKER = 3 << 24, /* | node, worker there and worker here that it passes: writes */
	TO_NOBODY_YET = 4 << 24,  /* | partition: changes its owner */
};

struct core_parcel {
	struct core_parcel *next; /* that is free, or as open */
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
	uint16_t near_size;  /* of the values behind the request: see core_client_near.h */
	uint8_t count;
	uint8_t held; /* questions that still need it */
	bool has_write;
	bool takes_followers; /* it is being filled, and all its operations begin their commands */
	bool is_sent;
	bool is_unanswered; /* a copy is on its way */
	bool is_ambiguous;  /* so were two at a time: an answer may be to either */
	bool has_borrowed;  /* its token */
	bool is_aside;      /* it is a block of core_client_set_aside(), of 'claim.size' bytes */
	uint32_t terms;     /* see wire_terms.h */
	struct rte_mbuf *reply;
	struct core_window *window; /* NULL: it has no large values */
	struct core_question *questions[CORE_PARCEL_OPERATIONS_MAX];
	uint8_t *bytes; /* of the datagram */
	/* Only a parcel with a window has these. */
	struct core_claim claim;
	struct core_token borrowed;
	uint64_t first_sent_ms;
};

/* Asks a silent partition again and again, until its owner answers. */
struct core_probe {
	struct core_question
		question; /* is first; it has a parcel while the partition counts as silent */
	uint32_t epoch;   /* of the partition when it fell silent */
};

struct core_client {
	struct core_client_world world;
	core_question_done *done;
	void (*put_back)(struct core_question *question);
	void *context;
	struct prng random;
	uint64_t token;
	uint32_t sequence;       /* of the last parcel */
	uint32_t wraps;          /* of 'sequence': tokens of askers change with it */
	uint32_t sequence_first; /* no parcel of this token before it is open */
	uint32_t open_count;     /* questions */
	uint32_t value_size;     /* that answers are likely to have */
	uint32_t value_room;     /* that a reply leaves for each of them */
	uint32_t filling_count;
	struct core_parcel *filling[FILLING_MAX];
	struct core_parcel *closed; /* full, not sent */
	struct core_parcel *free;
	struct core_parcel *keeping; /* takes the operations that are kept, and is never sent */
	uint32_t used_count;         /* parcels */
				     /* New requests get this enum proxy_policy. */
	uint8_t policy;
	/* This is tcp.wait_ms. Only the functions of core_client_deadline.h read it. */
	uint32_t wait_ms;
	uint32_t probe_count;      /* that are open */
	struct core_probe *probes; /* by partition */
	uint8_t (*probe_keys)[WIRE_PARTITION_KEY_SIZE];
	size_t parcel_size;
	uint64_t aside_size;
	uint32_t made_count; /* parcels after so many were never used, and need not be resident */
	struct core_question *again;
	bool has_more; /* of these, to be asked at once */
	uint64_t looked_ms;
	uint64_t awaited_windows; /* bit i: claims may wait in window i */
	uint32_t port_room;       /* see peer_room.h */
	uint32_t spare_count;
	struct core_token spare_tokens[PARCELS_MAX];
	struct core_window windows[WINDOWS_MAX]; /* by node */
	struct core_parcel
		*places[PLACES]; /* by sequence: those that are sent and have no final answer */
	struct core_parcel parcels[PARCELS_MAX];
};

static inline const struct route_table *route_of(const struct core_client *client)
{
	return *client->world.route;
}

static inline bool is_control(const struct core_client *client)
{
	return client->world.index == CORE_CLIENT_CONTROL;
}

static inline bool is_remote(const struct core_parcel *parcel)
{
	return parcel->destination >> 24 == TO_NODE_WORKER >> 24;
}

static inline bool is_put_off_by_reservation(const struct core_question *question)
{
	return question->reply.status == WIRE_RETRY &&
	       (question->reply.flags & WIRE_REPLY_RESERVED);
}

/* A random number that is not 0, and lacks WIRE_TOKEN_IS_SHARED. */
uint64_t core_client_draw(struct core_client *client);

/* Lends a token that nothing else uses until it is returned. Tokens are used again, because each takes a replay window at its owners. */
struct core_token core_client_borrow_token(struct core_client *client);
void core_client_return_token(struct core_client *client, struct core_token token);
/* The last free parcel is replaced as long as there are new ones. */
void core_client_add_parcel(struct core_client *client);

/* A question needs the parcel no more. The last one frees it. */
void core_client_release(struct core_client *client, struct core_parcel *parcel);

/* The operation as it stands in its parcel. */
struct wire_request_op core_client_operation_of(const struct core_question *question);

uint32_t core_client_partition_of(const struct core_client *client,
				  const struct core_question *question);

/* Sends a copy of the parcel. Without memory the copy is lost, as on any way. */
void core_client_transmit(struct core_client *client, struct core_parcel *parcel);

uint64_t core_client_now_ms(const struct core_client *client);

/* The question, which was asked alone, is given up at 'end_ms' at the latest. */
void core_question_limit(struct core_question *question, uint64_t end_ms);

#endif
