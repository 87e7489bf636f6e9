/* SPDX-License-Identifier: BSD-3-Clause */
/* From a request to its reply, without a connection: who may ask, which route answers, and what a reply is made of. */
#ifndef CONTROLPLANE_ADMIN_ADMIN_ROUTER_H
#define CONTROLPLANE_ADMIN_ADMIN_ROUTER_H

#include "controlplane/admin/http/admin_http.h"
#include "dataplane/access/access_users.h"

#define ADMIN_ROUTE_TABLES_MAX 16u
/* While JSON is parsed, a string is in the body, twice in the parser, and in the result. */
#define ADMIN_JSON_COPIES 4u
/* The log and the list of clients show this for a client that has sent admin.token_file's token. */
#define ADMIN_TOKEN_USER "(token)"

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
	struct gate gate;
	size_t value_size_max;
	uint32_t table_count;
	struct admin_route_table tables[ADMIN_ROUTE_TABLES_MAX];
	void (*page)(void *context, struct admin_reply *reply); /* NULL = none */
	void *page_context;
};

/* What the head of a request tells. */
struct admin_verdict {
	char user[USER_NAME_SIZE_MAX + 1]; /* "": nobody has logged in */
	struct user_proof proof;           /* all zeros unless that is a user of users.file */
	const char *route; /* the path as its table has it, so without a key; NULL: it is unknown */
	size_t body_size_max;
	bool is_json; /* its body will be parsed */
	bool is_probe;
	bool is_command; /* it changes the cluster or a node, or flushes */
	/* The login was refused, but it was once that of 'user'. */
	bool is_user_removed;
};

/* Judges login, rights and route, without a look at the body. False after making the reply. 'verdict' is filled in both cases. */
bool admin_router_judge(const struct admin_router *router, const struct admin_call *call,
			struct admin_verdict *verdict, struct admin_reply *reply);
/* Makes the reply to a body that is larger than the verdict allows. */
void admin_router_refuse_body(const struct admin_router *router,
			      const struct admin_verdict *verdict, struct admin_reply *reply);

/* See admin_http_call(). It judges again, since the user may have been removed while the body came. */
void admin_router_call(const struct admin_router *router, const struct admin_call *call,
		       struct admin_reply *reply);

#endif
