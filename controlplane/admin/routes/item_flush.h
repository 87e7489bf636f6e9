/* SPDX-License-Identifier: BSD-3-Clause */
/* POST /v1/flush: empties all partitions of the cluster through the node's proxy. */
#ifndef CONTROLPLANE_ADMIN_ITEM_FLUSH_H
#define CONTROLPLANE_ADMIN_ITEM_FLUSH_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/admin/http/admin_http.h"
#include "dataplane/proxy/proxy.h"

/* Requests of all flushes that are open at a time: most places of the client are left to items. */
#define ITEM_FLUSH_OPEN_MAX 16u
/* A flush makes no more requests after this time; then it waits for those that are open. */
#define ITEM_FLUSH_MS_MAX 5000u

/* The flushes that are being carried out. Each sends a FLUSH to every partition and then replies: 200 {"partitions": N}, or an error that
 * says how many partitions were flushed.
 *
 * Thread safety: control thread only.
 */
struct item_flushes;

/* NULL without memory. */
struct item_flushes *item_flushes_create(uint32_t partition_count, bool has_slots);

/* Replies to what is open; to be called after the end of the client that was used. Accepts NULL. */
void item_flushes_destroy(struct item_flushes *flushes);

/* Reads the request's body, {} or {"delay_ms": N}, and begins a flush, which item_flushes_poll() carries out. False after making the
 * reply.
 */
bool item_flushes_start(struct item_flushes *flushes, const struct admin_request *request,
			uint64_t now_ms, struct admin_reply *reply);

/* Sends what may be sent by 'client', and replies to what is done. Returns whether flushes are open: then call it again within about a
 * millisecond.
 */
bool item_flushes_poll(struct item_flushes *flushes, struct proxy_control *client, uint64_t now_ms);

#endif
