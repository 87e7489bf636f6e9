/* SPDX-License-Identifier: BSD-3-Clause */
/* The owner's number counts. While it is silent, that of a backup does: no key is lost then. */
#include "controlplane/admin/item_census.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* What 'node' has told of the partition; NULL = nothing. */
static const json_t *told_by(const json_t *node, size_t partition)
{
	return json_array_get(json_object_get(node, ITEM_CENSUS_FIELD), partition);
}

static const json_t *told_by_name(const json_t *nodes, const json_t *name, size_t partition)
{
	const json_t *node;
	size_t i;

	json_array_foreach(nodes, i, node)
	{
		if (json_equal(json_object_get(node, "name"), name))
			return told_by(node, partition);
	}
	return NULL;
}

static json_int_t most_told(const json_t *nodes, size_t partition)
{
	json_int_t most = 0;
	const json_t *node;
	size_t i;

	json_array_foreach(nodes, i, node)
	{
		json_int_t items = json_integer_value(told_by(node, partition));

		most = items > most ? items : most;
	}
	return most;
}

/* -1 = not known. */
static json_int_t count_items(const json_t *nodes, const json_t *entry, size_t partition)
{
	const json_t *backups = json_object_get(entry, "backups");
	const json_t *told = told_by_name(nodes, json_object_get(entry, "owner"), partition);

	for (size_t i = 0; !told && i < json_array_size(backups); i++)
		told = told_by_name(nodes, json_array_get(backups, i), partition);
	if (!told)
		return -1;
	/* The partition may have moved on a moment ago, and this map not know it yet. */
	return json_integer_value(told) > 0 ? json_integer_value(told)
					    : most_told(nodes, partition);
}

static json_int_t count_copies(const json_t *entry)
{
	const char *state = json_string_value(json_object_get(entry, "state"));
	bool has_owner = state && strcmp(state, "lost") != 0;

	return has_owner + (json_int_t)json_array_size(json_object_get(entry, "backups"));
}

json_t *item_census(const json_t *nodes, const json_t *map)
{
	json_int_t copies = json_integer_value(json_object_get(map, "copies"));
	json_int_t uncounted = 0, lacking = 0;
	uint64_t items = 0;
	const json_t *entry;
	size_t partition;

	if (!nodes || !map)
		return NULL;
	json_array_foreach(json_object_get(map, "partitions"), partition, entry)
	{
		json_int_t count = count_items(nodes, entry, partition);

		items += count > 0 ? (uint64_t)count : 0;
		uncounted += count < 0;
		lacking += count_copies(entry) < copies;
	}
	return json_pack("{sI sI sI}", "items", (json_int_t)items, "partitions_uncounted",
			 uncounted, "partitions_lacking_copies", lacking);
}
