/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps a handle with the cluster that its client knows. It exchanges nodes with the shared record,
 * and judges whether a node that answers belongs to that cluster. It runs in the thread that uses
 * the handle. docs/decisions/0077-own-clients.md has the reasons for the rules.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_KNOWN_H
#define DATAPLANE_CLIENT_CLIENT_KNOWN_H

#include "dataplane/client/client_cluster.h"
#include "dataplane/client/client_votes.h"
#include "dataplane/wire/wire_hello.h"

/* A handle tells the record of its cluster's answers at most once in this time. */
#define CLIENT_REPORT_US 100000u

/* A stranger is a node of another cluster. This describes their answers since the own cluster's last one. */
struct client_strangers {
	/* This is a copy from the record, because a handle may be too short-lived or too seldom used. */
	struct client_silence silence;
	uint64_t last_us;
	/* The handle has asked its own cluster without a pause since this time. */
	uint64_t asking_us;
	/* This has a bit for each known node at whose address a stranger has answered. */
	uint64_t replaced;
	/* The last of them has answered here. */
	struct node_address address;
};

/* This describes the search of a client that has no cluster yet. */
struct client_choice {
	/* A node has last answered at this time. */
	uint64_t last_us;
	/* From this time on, the handle no longer waits for the given addresses that are silent. */
	uint64_t due_us;
};

struct client_known {
	/* The handle holds a reference to this record. The next three fields are copies from it. */
	struct godwit_cluster *cluster;
	uint32_t tag;
	uint32_t serial;
	struct client_nodes nodes;
	/* The handle has a map of which the record does not know yet. */
	bool has_news;
	/* The handle does not report answers to the record before this time. */
	uint64_t report_after_us;
	/* The handle has last changed to another cluster at this time, or never if it is 0. */
	uint64_t changed_us;
	struct client_strangers strangers;
	struct client_choice choice;
	struct client_votes votes;
};

/* Returns whether client_known_tick() has anything to do. */
static inline bool client_known_is_due(const struct client_known *known)
{
	return known->has_news || known->serial != known->cluster->serial ||
	       known->tag != known->cluster->tag;
}

/* Notes that the own cluster has answered. Most calls write nothing that other threads read. */
static inline void client_known_note_answer(struct client_known *known, uint64_t now_us)
{
	if (now_us < known->report_after_us)
		return;
	known->report_after_us = now_us + CLIENT_REPORT_US;
	known->cluster->served_us = now_us;
}

/* Takes over what other handles have learned, and tells them of the handle's new map. */
void client_known_tick(struct godwit *client);

/* Notes that the handle has installed a map. */
void client_known_on_map(struct godwit *client);

/* Judges a HELLO_REPLY with this tag. Returns false if it must be treated as if it had not come. */
bool client_known_admits(struct godwit *client, struct client_session *session, uint32_t tag,
			 const struct wire_hello_reply *reply);

/* Notes that a session has been opened at a node with this tag. The first member names the cluster. */
void client_known_on_grant(struct godwit *client, struct client_session *session, uint32_t tag);

#endif
