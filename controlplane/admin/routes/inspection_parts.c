/* SPDX-License-Identifier: BSD-3-Clause */
/* Asks all nodes, and lists their answers. */
#include "controlplane/admin/routes/inspection_parts.h"

#include <stdlib.h>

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

/* Holds a borrowed object of a list, with the numbers by which it is sorted. */
struct sorted {
	double by;
	double then_by;
	json_t *object;
};

static int compare_sorted(const void *first, const void *second)
{
	const struct sorted *a = first, *b = second;

	if (a->by != b->by)
		return a->by < b->by ? 1 : -1;
	return (a->then_by > b->then_by) - (a->then_by < b->then_by);
}

/* Returns an array of the first 'count' objects, or NULL without memory. */
static json_t *array_of(const struct sorted *objects, size_t count)
{
	json_t *array = json_array();

	for (size_t i = 0; i < count; i++) {
		if (json_array_append(array, objects[i].object) != 0) {
			json_decref(array);
			return nullptr;
		}
	}
	return array;
}

json_t *inspection_merge_lists(const json_t *answers, const char *list, const char *by,
			       const char *then_by, size_t count_max)
{
	struct sorted *objects;
	size_t count = 0;
	json_t *array;

	for (size_t i = 0; i < json_array_size(answers); i++)
		count += json_array_size(admin_gather_field(json_array_get(answers, i), list));
	objects = calloc(count + 1, sizeof(*objects));
	if (!objects)
		return nullptr;
	for (size_t i = 0, at = 0; i < json_array_size(answers); i++) {
		const json_t *answer = json_array_get(answers, i);
		json_t *object;

		for (size_t row = 0;
		     (object = json_array_get(admin_gather_field(answer, list), row)); row++) {
			json_object_set(object, "node", json_object_get(answer, "name"));
			objects[at++] = (struct sorted){
				json_number_value(json_object_get(object, by)),
				json_number_value(json_object_get(object, then_by)), object
			};
		}
	}
	qsort(objects, count, sizeof(*objects), compare_sorted);
	array = array_of(objects, count < count_max ? count : count_max);
	free(objects);
	return array;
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
