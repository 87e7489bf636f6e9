/* SPDX-License-Identifier: BSD-3-Clause */
/* GET /v1/memory: what the memory of each node is used for, and how much of it is in which partition. */
#include <sys/param.h>

#include "controlplane/admin/routes/inspection_parts.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/util/process_usage.h"
#include "dataplane/inspect/inspect_memory.h"

/* Those that this node owns, or that are on their way to it. */
static json_t *partitions_json(const struct inspection *inspection)
{
	const struct gossip *gossip = cluster_gossip(inspection->cluster);
	const struct cluster_table *owners = cluster_owners(inspection->cluster);
	json_t *partitions = json_array();

	for (uint32_t p = 0; p < owners->partition_count; p++) {
		struct partition_stats stats;

		partition_stats(dataplane_partition(inspection->dataplane, p), &stats);
		if (cluster_table_owner(owners, p) == gossip_self(gossip)->id || stats.items > 0)
			json_array_append_new(partitions,
					      json_pack("{si sI sI}", "partition", p, "items",
							(json_int_t)stats.client_items, "bytes",
							(json_int_t)stats.item_bytes));
	}
	return partitions;
}

static json_t *memory_here(const struct inspection *inspection)
{
	struct dataplane_memory memory;
	struct process_memory process;

	dataplane_memory(inspection->dataplane, &memory);
	process_memory(&process);
	process.heaps -= MIN(process.heaps, memory.packets_in_dpdk);
	memory.packets += process.rings;
	process.files += inspection->library_bytes;
	return json_pack("{sI sI sI sI sI sI sI sI sI so}", "data_bytes", (json_int_t)memory.data,
			 "overhead_bytes", (json_int_t)memory.overhead, "free_bytes",
			 (json_int_t)memory.free, "index_bytes", (json_int_t)memory.index,
			 "packet_bytes", (json_int_t)memory.packets, "ready_bytes",
			 (json_int_t)memory.ready, "program_bytes", (json_int_t)process.files,
			 "heap_bytes", (json_int_t)process.heaps, "resident_bytes",
			 (json_int_t)process_resident_bytes(), "partitions",
			 partitions_json(inspection));
}

void inspect_memory(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	const struct admin_question about = { .method = ADMIN_GET,
					      .path = PATH_MEMORY_HERE,
					      .finish = inspection_list_nodes };

	(void)request;
	inspection_ask_all(context, &about, memory_here(context), reply);
}

void inspect_memory_here(void *context, const struct admin_request *request,
			 struct admin_reply *reply)
{
	(void)request;
	reply->json = memory_here(context);
}
