/* SPDX-License-Identifier: BSD-3-Clause */
/* From a request to its reply, without a connection: who may ask, which route answers, and what a reply is made of. */
#ifndef CONTROLPLANE_ADMIN_ADMIN_ROUTER_H
#define CONTROLPLANE_ADMIN_ADMIN_ROUTER_H

#include "controlplane/admin/admin_http.h"

#define ADMIN_ROUTE_TABLES_MAX 16u

struct admin_route_table {
	const struct admin_route *routes;
	void *context;
	bool is_raw;
};

/* Thread safety: the control thread owns it. */
struct admin_router {
	bool is_loopback;          /* the address in clear is one of this host alone */
	struct secret_token token; /* size 0 = none is asked for */
	const struct users *users; /* NULL = there are none */
	uint32_t table_count;
	struct admin_route_table tables[ADMIN_ROUTE_TABLES_MAX];
	void (*page)(struct admin_reply *reply); /* NULL = none */
};

/* See admin_http_call(). */
void admin_router_call(const struct admin_router *router, const struct admin_call *call,
		       struct admin_reply *reply);

#endif
