/* SPDX-License-Identifier: BSD-3-Clause */
/* What the routes about partitions share: for migration_routes.c, rebalance_routes.c, load_routes.c and key_routes.c. */
#ifndef CONTROLPLANE_ADMIN_MIGRATION_ROUTES_PARTS_H
#define CONTROLPLANE_ADMIN_MIGRATION_ROUTES_PARTS_H

#include "controlplane/admin/migration_json.h"
#include "controlplane/admin/routes/migration_routes.h"
#include "controlplane/cluster/contract.h"

#define PATH_MIGRATIONS "/v1/migrations"
#define PATH_LOCAL "/v1/migrations/local"
#define PATH_IMPORT "/v1/migrations/import"
#define PATH_RATE "/v1/migrations/rate"
#define PATH_TOTAL_RATE "/v1/migrations/total-rate"
#define PATH_REBALANCE "/v1/rebalance"
#define PATH_BEGIN "/v1/rebalance/begin"
#define PATH_CLAIM "/v1/partitions/claim"
#define PATH_LOAD "/v1/load"
#define PATH_KEYS "/v1/keys"
#define PATH_KEY_COUNTS "/v1/keys/counts"
#define PATH_ROOM "/v1/cluster/restore-room"

static inline const struct cluster_table *routes_owners(const struct migration_routes *routes)
{
	return cluster_owners(routes->cluster);
}

static inline const struct membership *routes_members(const struct migration_routes *routes)
{
	return cluster_members(routes->cluster);
}

static inline const struct node *routes_self(const struct migration_routes *routes)
{
	return cluster_self(routes->cluster);
}

/* The reply is what 'to' answers. */
void routes_relay(const struct migration_routes *routes, const struct node *to,
		  enum admin_method method, const char *path, const json_t *body,
		  struct admin_reply *reply);

/* Returns true if another member plans. That one is asked then, and makes the reply. */
bool routes_ask_planner(const struct migration_routes *routes, enum admin_method method,
			const char *path, const struct admin_request *request,
			struct admin_reply *reply);

/* False after making the reply: this node is in no cluster, or has no bus. */
bool routes_need_cluster(const struct migration_routes *routes, struct admin_reply *reply);

struct migration_names routes_names(struct migration_routes *routes);

/* --- rebalance_routes.c --- */

void routes_list(void *context, const struct admin_request *request, struct admin_reply *reply);
void routes_list_here(void *context, const struct admin_request *request,
		      struct admin_reply *reply);
void routes_rebalance(void *context, const struct admin_request *request,
		      struct admin_reply *reply);
void routes_rebalance_begin(void *context, const struct admin_request *request,
			    struct admin_reply *reply);

/* --- load_routes.c --- */

void routes_load(void *context, const struct admin_request *request, struct admin_reply *reply);
void routes_load_here(void *context, const struct admin_request *request,
		      struct admin_reply *reply);
/* A rebalance by load, whose body is checked. */
void routes_level(struct migration_routes *routes, const struct admin_request *request,
		  struct admin_reply *reply);
void routes_level_here(void *context, const struct admin_request *request,
		       struct admin_reply *reply);

/* --- room_routes.c --- */

void routes_room(void *context, const struct admin_request *request, struct admin_reply *reply);
void routes_room_here(void *context, const struct admin_request *request,
		      struct admin_reply *reply);

/* --- key_routes.c --- */

void routes_keys_here(void *context, const struct admin_request *request,
		      struct admin_reply *reply);
void routes_key_counts_here(void *context, const struct admin_request *request,
			    struct admin_reply *reply);

#endif
