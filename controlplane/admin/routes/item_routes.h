/* SPDX-License-Identifier: BSD-3-Clause */
/* /v1/items and /v1/flush: items by HTTP, through the node's proxy. */
#ifndef CONTROLPLANE_ADMIN_ITEM_ROUTES_H
#define CONTROLPLANE_ADMIN_ITEM_ROUTES_H

#include <event2/event.h>

#include "controlplane/admin/http/admin_http.h"
#include "controlplane/util/world.h"

struct bell;
struct proxy_control;

/* Thread safety: control thread only. */
struct item_service;

/* Takes 'client' when it succeeds. The workers ring 'bell' for its answers. That and 'world' outlive
 * the service. NULL without memory.
 */
struct item_service *item_service_create(struct event_base *base, const struct world *world,
					 struct proxy_control *client, struct bell *bell);

/* Replies to what is open as if the time were over; to be called before its admin server ends. Accepts NULL. */
void item_service_destroy(struct item_service *service);

/* Raw routes, with an item service as context. */
extern const struct admin_route item_routes[];
/* Routes with JSON bodies, with the same context. */
extern const struct admin_route item_order_routes[];

#endif
