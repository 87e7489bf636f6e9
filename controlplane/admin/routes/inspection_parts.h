/* SPDX-License-Identifier: BSD-3-Clause */
/* What the routes that look inside share: for inspection_routes.c and the files that have its handlers. */
#ifndef CONTROLPLANE_ADMIN_INSPECTION_PARTS_H
#define CONTROLPLANE_ADMIN_INSPECTION_PARTS_H

#include "controlplane/admin/admin_gather.h"
#include "controlplane/admin/routes/inspection.h"

/* Each node knows of itself alone: whoever is asked at PATH asks the others at PATH/local. */
#define PATH_HOT "/v1/hot"
#define PATH_HOT_HERE "/v1/hot/local"
#define PATH_TAGS "/v1/tags"
#define PATH_TAGS_HERE "/v1/tags/local"
#define PATH_CLIENTS "/v1/clients"
#define PATH_CLIENTS_ALL "/v1/clients/all"
#define PATH_CLIENTS_HERE "/v1/clients/local"
#define PATH_SLOW "/v1/slow"
#define PATH_SLOW_HERE "/v1/slow/local"
#define PATH_MEMORY "/v1/memory"
#define PATH_MEMORY_HERE "/v1/memory/local"
#define PATH_OVERVIEW "/v1/overview"
#define PATH_OVERVIEW_HERE "/v1/overview/local"
#define PATH_SNAPSHOT "/v1/snapshot"
#define PATH_SNAPSHOT_HERE "/v1/snapshot/local"

/* Replies when all nodes have answered 'about', of which method, path, body and finish are set; 'own' (taken) is what this one says. */
void inspection_ask_all(struct inspection *inspection, const struct admin_question *about,
			json_t *own, struct admin_reply *reply);

/* "nodes" of such a reply: of each its name, and why it has not answered, or null. */
json_t *inspection_nodes_json(const json_t *answers);

/* Merges the array 'list' of all answers, and gives each object its "node". Returns the 'count_max'
 * whose number 'by' is largest, or NULL without memory. Of equal ones, that with the smaller number
 * 'then_by' comes first, unless this is NULL.
 */
json_t *inspection_merge_lists(const json_t *answers, const char *list, const char *by,
			       const char *then_by, size_t count_max);

/* A 'finish' whose reply is {"nodes"}, where each also has all that it has said. */
void inspection_list_nodes(void *context, json_t *answers, struct admin_reply *reply);

/* --- request_routes.c --- */

void inspect_latency(void *context, const struct admin_request *request, struct admin_reply *reply);
void inspect_hot(void *context, const struct admin_request *request, struct admin_reply *reply);
void inspect_hot_here(void *context, const struct admin_request *request,
		      struct admin_reply *reply);
void inspect_slow(void *context, const struct admin_request *request, struct admin_reply *reply);
void inspect_slow_here(void *context, const struct admin_request *request,
		       struct admin_reply *reply);
void set_slow(void *context, const struct admin_request *request, struct admin_reply *reply);
void set_slow_here(void *context, const struct admin_request *request, struct admin_reply *reply);

/* --- client_routes.c --- */

void inspect_clients(void *context, const struct admin_request *request, struct admin_reply *reply);
void inspect_clients_here(void *context, const struct admin_request *request,
			  struct admin_reply *reply);
void inspect_clients_for_member(void *context, const struct admin_request *request,
				struct admin_reply *reply);

/* --- tag_routes.c --- */

void inspect_tags(void *context, const struct admin_request *request, struct admin_reply *reply);
void inspect_tags_here(void *context, const struct admin_request *request,
		       struct admin_reply *reply);

/* --- metrics_routes.c --- */

void inspect_metrics(void *context, const struct admin_request *request, struct admin_reply *reply);

/* --- memory_routes.c --- */

void inspect_memory(void *context, const struct admin_request *request, struct admin_reply *reply);
void inspect_memory_here(void *context, const struct admin_request *request,
			 struct admin_reply *reply);

/* --- snapshot_routes.c --- */

void inspect_snapshot(void *context, const struct admin_request *request,
		      struct admin_reply *reply);
void inspect_snapshot_here(void *context, const struct admin_request *request,
			   struct admin_reply *reply);
void save_snapshot(void *context, const struct admin_request *request, struct admin_reply *reply);
void save_snapshot_here(void *context, const struct admin_request *request,
			struct admin_reply *reply);

#endif
