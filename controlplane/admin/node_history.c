/* SPDX-License-Identifier: BSD-3-Clause */
/* A ring of samples, each the difference of two readings. */
#include "controlplane/admin/node_history.h"

#include <string.h>

#include "controlplane/cluster/contract.h"
#include "dataplane/wire/wire_text_value.h"

static void add_members(struct history_level *now, const struct cluster *cluster,
			const struct membership *members)
{
	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);

		if (!member_may_run(cluster, member))
			continue;
		now->moving += partition_set_count(&member->node.migrating_partitions);
		if (member->node.id == membership_self(members)->id)
			continue;
		now->others.items += member->node.load.items;
		now->others.item_bytes += member->node.load.item_bytes;
		now->others.operations_per_s += member->node.load.operations_per_s;
	}
}

void history_reading_make(struct history_reading *reading, const struct node_report *report,
			  const struct cluster *cluster, const struct membership *members,
			  const struct cluster_table *owners)
{
	struct report_totals totals;

	node_report_totals(report, &totals);
	*reading = (struct history_reading){
		.uptime_ms = report->uptime_ms,
		.operations = report->operations,
		.gets = report->gets,
		.get_misses = report->get_misses,
		.now = { .items = totals.items, .item_bytes = totals.item_bytes },
	};
	add_members(&reading->now, cluster, members);
	for (uint32_t p = 0; p < owners->partition_count; p++)
		reading->epochs += cluster_table_epoch(owners, p);
}

void node_history_add(struct node_history *history, const struct history_reading *reading)
{
	const struct history_reading *last = &history->last;
	struct request_histogram times = reading->times;
	uint64_t ms = reading->uptime_ms - last->uptime_ms;

	request_histogram_subtract(&times, &last->times);
	if (last->uptime_ms != 0 && ms > 0)
		history->samples[history->count++ % NODE_HISTORY_SAMPLES] = (struct history_sample){
			.uptime_ms = reading->uptime_ms,
			.operations_per_s = (reading->operations - last->operations) * 1000 / ms,
			.gets = reading->gets - last->gets,
			.misses = reading->get_misses - last->get_misses,
			.p50_ns = request_histogram_percentile_ns(&times, 50),
			.p99_ns = request_histogram_percentile_ns(&times, 99),
			.moved = reading->epochs - last->epochs,
			.level = reading->now,
		};
	history->last = *reading;
}

/* ---- for people and programs ---- */

static json_t *hit_ratio_json(const struct history_sample *sample)
{
	return sample->gets ? json_real(1 - (double)sample->misses / (double)sample->gets)
			    : json_null();
}

static json_t *latency_json(uint64_t ns)
{
	return ns ? json_integer((json_int_t)ns) : json_null();
}

/* All members together, as far as this node knows. */
static json_t *all_members_json(const struct history_sample *sample)
{
	const struct history_level *level = &sample->level;
	uint64_t operations_per_s = sample->operations_per_s + level->others.operations_per_s;
	uint64_t items = level->items + level->others.items;
	uint64_t item_bytes = level->item_bytes + level->others.item_bytes;

	return json_pack("{sI sI sI}", "operations_per_s", (json_int_t)operations_per_s, "items",
			 (json_int_t)items, "item_bytes", (json_int_t)item_bytes);
}

static json_t *sample_json(const struct history_sample *sample)
{
	return json_pack("{sI sI so so so sI sI sI sI so}", "uptime_ms",
			 (json_int_t)sample->uptime_ms, "operations_per_s",
			 (json_int_t)sample->operations_per_s, "hit_ratio", hit_ratio_json(sample),
			 "latency_p50_ns", latency_json(sample->p50_ns), "latency_p99_ns",
			 latency_json(sample->p99_ns), "items", (json_int_t)sample->level.items,
			 "item_bytes", (json_int_t)sample->level.item_bytes, "moving",
			 (json_int_t)sample->level.moving, "moved", (json_int_t)sample->moved,
			 "cluster", all_members_json(sample));
}

json_t *node_history_json(const struct node_history *history, uint64_t after_ms)
{
	uint64_t first =
		history->count > NODE_HISTORY_SAMPLES ? history->count - NODE_HISTORY_SAMPLES : 0;
	json_t *samples = json_array();

	if (after_ms > history->last.uptime_ms)
		after_ms = 0;
	for (uint64_t i = first; samples && i < history->count; i++) {
		const struct history_sample *sample = &history->samples[i % NODE_HISTORY_SAMPLES];

		if (sample->uptime_ms > after_ms)
			json_array_append_new(samples, sample_json(sample));
	}
	return json_pack("{sI si so}", "started_unix_ms", (json_int_t)history->started_unix_ms,
			 "interval_ms", NODE_HISTORY_INTERVAL_MS, "samples", samples);
}

/* "after=MS", or nothing. */
static bool read_after(const char *query, uint64_t *after_ms)
{
	static const char name[] = "after=";
	const char *end;

	*after_ms = 0;
	if (!query || !query[0])
		return true;
	return strncmp(query, name, sizeof(name) - 1) == 0 &&
	       text_number(query + sizeof(name) - 1, after_ms, &end) && *end == '\0';
}

static void handle_history(void *context, const struct admin_request *request,
			   struct admin_reply *reply)
{
	uint64_t after_ms;

	if (read_after(request->query, &after_ms))
		reply->json = node_history_json(context, after_ms);
	else
		admin_reply_error(reply, 400,
				  "expected no parameter, or ?after=MS with the uptime_ms of the "
				  "last sample that you have");
}

const struct admin_route node_history_routes[] = {
	{ ADMIN_GET, "/v1/history", handle_history },
	{ ADMIN_GET, NULL, NULL },
};
