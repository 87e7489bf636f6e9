/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the items of listed keys from Valkey or Redis, and follows keys that move. */
#ifndef CONTROLPLANE_CTL_SOURCE_REDIS_FETCH_H
#define CONTROLPLANE_CTL_SOURCE_REDIS_FETCH_H

#include "controlplane/ctl/source/redis_nodes.h"
#include "controlplane/ctl/source/source.h"

/* Offers each key of the array 'keys' that is new and still exists. 'link' has listed them, in its
 * present database. After false, all links are closed.
 */
bool redis_fetch(struct source *source, struct redis_nodes *nodes, struct redis_link *link,
		 const redisReply *keys);

/* Does the same for one batch from the front of 'keys', and removes those if it succeeds. */
bool redis_fetch_named(struct source *source, struct redis_nodes *nodes, struct redis_link *link,
		       struct source_keys *keys);

#endif
