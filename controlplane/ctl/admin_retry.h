/* SPDX-License-Identifier: BSD-3-Clause */
/* Questions that outlast a failover: they are repeated, also at the admin addresses that the other members have told. */
#ifndef CONTROLPLANE_CTL_ADMIN_RETRY_H
#define CONTROLPLANE_CTL_ADMIN_RETRY_H

#include "controlplane/ctl/command.h"

/* The slowest takeover, that of a cache whose leader's host has died, takes half of this time. */
#define ADMIN_RETRY_MS 30000u
#define ADMIN_RETRY_OTHERS_MAX 8u

struct admin_retry {
	struct ctl *ctl;
	char cluster_id[32];
	uint32_t turn; /* 0 = ctl->admin is asked; otherwise others[turn - 1] */
	uint32_t other_count;
	char others[ADMIN_RETRY_OTHERS_MAX][NODE_ADDRESS_TEXT_SIZE + sizeof("https://")];
};

/* 'cluster', 'nodes' and 'overview' are what ctl->admin has answered to the routes of these names. Only addresses with its scheme are used. */
void admin_retry_init(struct admin_retry *retry, struct ctl *ctl, const json_t *cluster,
		      const json_t *nodes, const json_t *overview);

/* Like admin_get(), but it fails only after ADMIN_RETRY_MS, or when a transfer is interrupted. */
enum ctl_exit admin_retry_get(struct admin_retry *retry, const char *path, json_t **reply);

/* Turns to the next address at which a member of the same cluster serves, or else back to ctl->admin. */
void admin_retry_turn(struct admin_retry *retry);

#endif
