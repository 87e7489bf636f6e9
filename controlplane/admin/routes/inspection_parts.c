/* SPDX-License-Identifier: BSD-3-Clause */
/* Asks all nodes, and lists their answers. */
#include "controlplane/admin/routes/inspection_parts.h"

#include "controlplane/cluster/contract.h"

void inspection_ask_all(struct inspection *inspection, const struct admin_question *about,
			json_t *own, struct admin_reply *reply)
{
	struct admin_question question = *about;

	question.relay = inspection->relay;
	question.members = cluster_members(inspection->cluster);
	question.context = inspection;
	admin_gather(&question, own, reply);
}

json_t *inspection_nodes_json(const json_t *answers)
{
	json_t *nodes = json_array();
	const json_t *answer;
	size_t i;

	json_array_foreach(answers, i, answer)
	{
		const char *error = json_string_value(json_object_get(answer, "error"));

		json_array_append_new(nodes,
				      json_pack("{sO ss?}", "name", json_object_get(answer, "name"),
						"error", error));
	}
	return nodes;
}

void inspection_list_nodes(void *context, json_t *answers, struct admin_reply *reply)
{
	json_t *nodes = inspection_nodes_json(answers);
	json_t *node;
	size_t i;

	(void)context;
	json_array_foreach(nodes, i, node)
		json_object_update(node, json_object_get(json_array_get(answers, i), "body"));
	reply->json = json_pack("{so}", "nodes", nodes);
}
