/* SPDX-License-Identifier: BSD-3-Clause */
/* Questions that outlast a failover: they are repeated, also at the admin addresses that the other members have told. */
#ifndef CONTROLPLANE_CTL_ADMIN_RETRY_H
#define CONTROLPLANE_CTL_ADMIN_RETRY_H

#include "controlplane/ctl/command.h"
#include "controlplane/membership/node.h"

/* The slowest takeover, that of a cache whose leader's host has died, takes half of this time. */
#define ADMIN_RETRY_MS 30000u
/* A question is repeated at so many other members. */
#define ADMIN_RETRY_OTHERS_MAX 8u

struct admin_member {
	/* The name is borrowed from the 'nodes' of admin_retry_init(). */
	const char *name;
	char address[NODE_ADDRESS_TEXT_SIZE + sizeof("https://")];
	/* The last request has got this HTTP status, or with 0 no answer. */
	int status;
};

struct admin_retry {
	struct ctl *ctl;
	char cluster_id[32];
	/* Questions go to the member with this index. */
	uint32_t turn;
	uint32_t member_count;
	/* The first member is asked at ctl->admin. */
	struct admin_member members[NODE_COUNT_MAX];
};

/* 'cluster', 'nodes' and 'overview' are what ctl->admin has answered to the routes of these names. Only addresses with its scheme are used. */
void admin_retry_init(struct admin_retry *retry, struct ctl *ctl, const json_t *cluster,
		      const json_t *nodes, const json_t *overview);

/* Asks one of the members once, as admin_ask_member() does. */
json_t *admin_retry_ask(struct admin_retry *retry, uint32_t index, const char *path);

/* Like admin_get(), but it fails only after ADMIN_RETRY_MS, or when a transfer is interrupted. */
enum ctl_exit admin_retry_get(struct admin_retry *retry, const char *path, json_t **reply);

/* Asks as admin_ask_member() does. It repeats a GET after any failure, and a POST while the member is
 * unavailable: at least once, and until 'patience_ms' is over.
 */
json_t *admin_retry_send(struct admin_retry *retry, const char *path, const json_t *request,
			 uint32_t patience_ms);

/* Returns whether admin_retry_send() has got no answer, 503, 504 or a proxy's 502, as happens
 * during a failover.
 */
bool admin_retry_is_unavailable(const struct admin_retry *retry);

/* Turns to the next address at which a member of the same cluster serves, or else back to ctl->admin. */
void admin_retry_turn(struct admin_retry *retry);

#endif
