/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the hash tags that fill or load one partition, for /v1/tags and `cluster check`.
 *
 * Each node judges its own partitions when it is asked. At worst it reads WALKS * WALK_SLOTS items
 * in each of HEAVY_TAGS_MAX partitions.
 */
#include <sys/param.h>

#include "controlplane/admin/routes/inspection_parts.h"
#include "controlplane/table/contract.h"
#include "controlplane/util/json_bytes.h"
#include "dataplane/dataplane.h"
#include "dataplane/wire/wire_slot.h"
#include "dataplane/worker/worker_key_walk.h"
#include "storage/index/room.h"

/* A heavy tag has a tenth of a node's bytes or load, so there are ten at most. */
#define HEAVY_TAGS_MAX 10u
/* It also has this many times as much as the rest gives an average partition. */
#define HEAVY_FACTOR 4
/* A smaller partition says nothing about how the cluster will fill. */
#define FILLED_BYTES_MIN (256u << 10)
#define FILLED_ITEMS_MIN 4u
/* The sample of a partition consists of short walks at equal distances. */
#define WALKS 128u
#define WALK_SLOTS 32u

struct tag_search {
	const struct inspection *inspection;
	const struct partition_set *owned;
	json_t *tags;
};

static bool is_heavy(const struct tag_search *search, double amount, double all)
{
	return amount * HEAVY_TAGS_MAX >= all &&
	       amount * partition_set_count(search->owned) > HEAVY_FACTOR * (all - amount);
}

static void add_if_heavy(const struct tag_search *search, const char *kind,
			 const struct ranked_key *tag, double amount, double all)
{
	const uint32_t partition =
		wire_slot_partition(wire_slot_of(tag->key, tag->key_size),
				    cluster_owners(search->inspection->cluster)->partition_count);
	json_t *object;

	if (!is_heavy(search, amount, all) || !partition_set_has(search->owned, partition))
		return;
	object = json_pack("{ss si si}", "kind", kind, "partition", partition, "percent",
			   (int)MIN(100 * amount / all + 0.5, 100));
	json_bytes_set(object, "tag", tag->key, tag->key_size);
	json_array_append_new(search->tags, object);
}

static void find_hot_tags(const struct tag_search *search)
{
	const struct request_log *log = search->inspection->log;
	struct hot_key tags[HEAVY_TAGS_MAX];
	const uint32_t count = request_log_hot_tags(log, tags, HEAVY_TAGS_MAX);

	for (uint32_t i = 0; i < count && tags[i].per_second >= search->inspection->load_floor; i++)
		add_if_heavy(search, "hot_tag", &tags[i].key, tags[i].per_second,
			     request_log_operations_per_s(log));
}

/* Ranks the tags of a sample by their items' bytes. Returns the bytes of the whole sample. */
static double sample_tags(const struct inspection *inspection, const struct partition *partition,
			  uint32_t slots, struct key_ranking *ranking)
{
	double sum = 0;

	reader_online(inspection->reader);
	for (uint32_t slot = 0; slot < slots; slot += MAX(slots / WALKS + 1, WALK_SLOTS)) {
		struct key_cursor cursor = { .slot = slot, .end = slots };
		const struct item *items[WALK_SLOTS];
		struct key_walk walk;

		/* At time 0 no item has expired. Expired items take memory too. */
		key_walk_open(&walk, partition, 0, &cursor, WALK_SLOTS, 0);
		for (uint32_t i = key_walk_next(&walk, items, WALK_SLOTS); i-- > 0;) {
			const uint32_t size = items[i]->key_size + key_walk_value_size(items[i]);
			const double bytes = (double)room_need_of(1, size).bytes;

			key_ranking_add_tag(ranking, item_key(items[i]), items[i]->key_size, bytes);
			sum += bytes;
		}
	}
	reader_offline(inspection->reader);
	return sum;
}

static double measure(const struct partition *partition, struct partition_stats *stats)
{
	partition_stats(partition, stats);
	return (double)room_need_of(stats->items + stats->parts, stats->item_bytes).bytes;
}

static void find_large_tags(const struct tag_search *search, const struct partition *partition,
			    double all)
{
	struct partition_stats stats;
	const double bytes = measure(partition, &stats);
	struct ranked_key tags[HEAVY_TAGS_MAX];
	struct key_ranking *ranking;
	double sampled;

	if (bytes < FILLED_BYTES_MIN || stats.client_items < FILLED_ITEMS_MIN ||
	    !is_heavy(search, bytes, all) || !(ranking = key_ranking_create(stats.digest)))
		return;
	sampled = sample_tags(search->inspection, partition, (uint32_t)stats.slots, ranking);
	for (uint32_t i = 0, count = key_ranking_top(ranking, tags, HEAVY_TAGS_MAX); i < count; i++)
		add_if_heavy(search, "large_tag", &tags[i], bytes * tags[i].weight / sampled, all);
	key_ranking_destroy(ranking);
}

static json_t *tags_here(const struct inspection *inspection)
{
	const struct partition_set *owned = cluster_held(inspection->cluster);
	const struct tag_search search = { inspection, owned, json_array() };
	const struct cluster_table *table = cluster_owners(inspection->cluster);
	const uint32_t end = table->has_slots ? table->partition_count : 0;
	struct partition_stats stats;
	double all = 0;

	for (uint32_t p = 0; (p = partition_set_next(owned, p)) < end; p++)
		all += measure(dataplane_partition(inspection->dataplane, p), &stats);
	for (uint32_t p = 0; (p = partition_set_next(owned, p)) < end; p++)
		find_large_tags(&search, dataplane_partition(inspection->dataplane, p), all);
	if (table->has_slots)
		find_hot_tags(&search);
	return json_pack("{so}", "tags", search.tags);
}

void inspect_tags(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	const struct admin_question about = { .method = ADMIN_GET,
					      .path = PATH_TAGS_HERE,
					      .finish = inspection_list_nodes };

	(void)request;
	inspection_ask_all(context, &about, tags_here(context), reply);
}

void inspect_tags_here(void *context, const struct admin_request *request,
		       struct admin_reply *reply)
{
	(void)request;
	reply->json = tags_here(context);
}
