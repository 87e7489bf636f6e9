/* SPDX-License-Identifier: BSD-3-Clause */
/* /v1/snapshot: how the snapshots of all nodes are, and the order to save them. */
#include <string.h>

#include "controlplane/admin/http/admin_body.h"
#include "controlplane/admin/routes/inspection_parts.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/util/json_bytes.h"

/* `snapshot save` adds up "partitions" to see whether all are saved, so that leaves former ones out. */
static json_t *file_json(const struct snapshot_status *status)
{
	if (status->head.saved_ms == 0)
		return json_null();
	return json_pack("{sI sI sI sI sI sI sI}", "saved_unix_ms",
			 (json_int_t)status->head.saved_ms, "age_ms", (json_int_t)status->age_ms,
			 "items", (json_int_t)status->head.items, "bytes",
			 (json_int_t)status->head.size, "partitions",
			 (json_int_t)status->partitions, "all_partitions",
			 (json_int_t)status->totals.partitions, "all_items",
			 (json_int_t)status->totals.items);
}

/* A proxy or a witness has nothing to save. */
static bool keeps_items(const struct cluster *cluster)
{
	return cluster_config_of(cluster)->self.weight > 0 ||
	       !partition_set_is_empty(cluster_held(cluster));
}

static json_t *snapshot_here(const struct inspection *inspection)
{
	static const char *const states[] = { [SNAPSHOT_IDLE] = "idle",
					      [SNAPSHOT_SAVING] = "saving",
					      [SNAPSHOT_WAITING] = "waiting" };
	struct snapshot_status status;
	json_t *json;

	if (!inspection->snapshots)
		return json_pack("{ss sb}", "state", "off", "is_needed",
				 keeps_items(inspection->cluster));
	snapshot_scheduler_status(inspection->snapshots, &status);
	json = json_pack("{ss ss? sI sI so}", "state", states[status.activity], "failure",
			 status.failure, "bytes_written", (json_int_t)status.bytes_written,
			 "took_ms", (json_int_t)status.took_ms, "file", file_json(&status));
	if (json)
		json_bytes_set(json, "path", status.path, strlen(status.path));
	if (json && status.aside->count > 0)
		json_bytes_set(json, "kept", status.aside->path, strlen(status.aside->path));
	return json;
}

static void finish(void *context, json_t *answers, struct admin_reply *reply)
{
	const struct inspection *inspection = context;

	inspection_list_nodes(context, answers, reply);
	json_object_set_new(reply->json, "partitions",
			    json_integer(cluster_config_of(inspection->cluster)->partition_count));
}

static void ask_all(struct inspection *inspection, enum admin_method method,
		    struct admin_reply *reply)
{
	const struct admin_question about = { .method = method,
					      .path = PATH_SNAPSHOT_HERE,
					      .finish = finish };

	inspection_ask_all(inspection, &about, snapshot_here(inspection), reply);
}

void inspect_snapshot(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	(void)request;
	ask_all(context, ADMIN_GET, reply);
}

void inspect_snapshot_here(void *context, const struct admin_request *request,
			   struct admin_reply *reply)
{
	(void)request;
	reply->json = snapshot_here(context);
}

/* False after making the reply: the body is wrong. */
static bool order(const struct inspection *inspection, const struct admin_request *request,
		  struct admin_reply *reply)
{
	if (!admin_body_read(request, reply, "{}", "{!}"))
		return false;
	if (inspection->snapshots)
		snapshot_scheduler_order(inspection->snapshots);
	return true;
}

void save_snapshot(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	if (order(context, request, reply))
		ask_all(context, ADMIN_POST, reply);
}

void save_snapshot_here(void *context, const struct admin_request *request,
			struct admin_reply *reply)
{
	if (order(context, request, reply))
		reply->json = snapshot_here(context);
}
