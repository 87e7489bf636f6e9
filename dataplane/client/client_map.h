/* SPDX-License-Identifier: BSD-3-Clause */
/* The partition map: fetched page by page, and the session that serves each partition. */
#ifndef DATAPLANE_CLIENT_CLIENT_MAP_H
#define DATAPLANE_CLIENT_CLIENT_MAP_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/client/client_address.h"
#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_map.h"
#include "storage/base/limits.h"

struct godwit;
struct client_operation;
struct client_session;

/* Every node owns a partition, or is not in the map. */
#define CLIENT_NODE_COUNT_MAX PARTITION_COUNT_MAX

struct client_map {
	uint32_t version;
	uint32_t partition_count; /* 0 = no map yet */
	bool has_slots;           /* Keys are placed by wire_slot.h. */
	uint32_t node_count;
	struct wire_map_node *nodes;    /* CLIENT_NODE_COUNT_MAX at most */
	uint16_t *owners;               /* node of each partition, or WIRE_MAP_NO_OWNER */
	struct client_session **routes; /* session of each partition, NULL without an owner */
	struct client_session *home;    /* who gave the map */
};

/* The fetch of a newer map; at most one runs. */
struct client_map_fetch {
	bool is_wanted;
	bool is_forced; /* an older version is taken too: the cluster may have been started anew */
	bool knows_others; /* a map has named several nodes; that of a minority may name one */
	struct client_session *prefer; /* who knows of a newer map, NULL = anybody */
	struct client_session *avoid;  /* whose node is not asked, NULL = none, ... */
	uint64_t avoid_until_us;       /* ... and how long another one is looked for */
	uint64_t elsewhere_after_us;   /* the next such search */
	uint32_t bucket_next;          /* whose sessions it greets */
	uint64_t greet_until_us;       /* wanted handshakes go on, although no fetch runs */
	uint64_t confirmed_until_us;   /* no older map is taken before */
	struct client_session *via;    /* who is being asked; NULL = not running */
	uint32_t sequence;
	uint64_t sent_us;
	uint32_t tries;          /* of the present page */
	uint64_t not_before_us;  /* the next fetch */
	struct client_map pages; /* what is known so far; partitions [0, next) */
	uint32_t next;
	uint64_t installed; /* maps so far, and so the number of the one in use */
};

void client_map_fini(struct client_map *map);

/* Asks for a map. 'prefer' (may be NULL) is asked first; 'is_forced' takes one whose version is not
 * newer, too.
 */
void client_map_want(struct godwit *client, struct client_session *prefer, bool is_forced);

/* The node of 'silent' does not answer. Each call asks another node for the map, until one knows of a new owner. */
void client_map_doubt(struct godwit *client, const struct client_session *silent);

/* An operation has timed out. If no node answers at all, this begins a search, because a short time-out can end every request before its
 * node counts as silent.
 */
void client_map_on_timeout(struct godwit *client);

/* A node that was greeted for a map has granted 'session'. It is asked at once unless another node is answering, because the
 * sessions whose turn it is may all be dead.
 */
void client_map_on_found(struct godwit *client, struct client_session *session);

/* Takes the map of 'session', whatever its version: the node is the first one, or was started again. */
void client_map_want_anew(struct godwit *client, struct client_session *session);

/* Asks another node than the one of 'session', which may be cut off from the cluster. False: no other one is known, or they were asked
 * a moment ago.
 */
bool client_map_want_elsewhere(struct godwit *client, struct client_session *session);

/* Ends the session with a former node, unless it has been used lately. */
void client_map_leave_if_unused(struct godwit *client, struct client_session *session);

/* Notes the map version in a reply: a newer one is fetched. */
void client_map_notice(struct godwit *client, struct client_session *session, uint32_t version);

/* Whether 'header' answers the question for the map that is open. */
bool client_map_is_asked(const struct godwit *client, const struct client_session *session,
			 const struct wire_header *header);

/* Takes in a MAP_REPLY; false when it is not the answer to anything asked, or malformed. */
bool client_map_on_reply(struct godwit *client, struct client_session *session,
			 const struct wire_header *header, const uint8_t *body, size_t body_size);

/* Returns whether the handshakes that a search for the map has begun go on. */
bool client_map_needs_handshakes(const struct godwit *client);

/* Asks, asks again, or asks another. */
void client_map_tick(struct godwit *client);
uint64_t client_map_due_us(const struct godwit *client);

/* Returns the position from which the next handle should greet, if this one has failed to open. That repeats the
 * last round, whose answers may have had no time to come, unless it was the only one.
 */
uint32_t client_map_greeting_next(const struct godwit *client);

/* The session to send 'operation' to: where a server sent it, or by the map. NULL: no map, or no
 * memory.
 */
struct client_session *client_map_route(struct godwit *client,
					const struct client_operation *operation);

#endif
