/* SPDX-License-Identifier: BSD-3-Clause */
/* Differences of counters, divided by time. */
#include "controlplane/placement/balance/load_meter.h"

#include <stdlib.h>
#include <sys/param.h>

#include "dataplane/dataplane.h"
#include "dataplane/inspect/inspect_watch.h"
#include "storage/index/room.h"
#include "storage/base/version.h"

struct reading {
	struct partition_traffic counted;
	uint64_t version; /* of its last write */
	struct load_row row;
};

struct load_meter {
	const struct dataplane *dataplane;
	uint32_t partition_count;
	uint32_t next; /* to be reported */
	uint64_t read_ms;
	uint32_t rounds;
	struct partition_set owned;
	struct node_key hot_key;
	struct reading readings[] __attribute__((counted_by(partition_count)));
};

struct load_meter *load_meter_create(const struct dataplane *dataplane, uint32_t partition_count,
				     uint64_t now_ms)
{
	struct load_meter *meter =
		calloc(1, sizeof(*meter) + partition_count * sizeof(struct reading));

	if (!meter)
		return NULL;
	meter->dataplane = dataplane;
	meter->partition_count = meter->next = partition_count;
	meter->read_ms = now_ms;
	return meter;
}

static uint64_t rate_of(uint64_t count, uint64_t ms)
{
	return (count * 1000 + ms / 2) / ms;
}

static bool is_size_due(const struct load_meter *meter, uint32_t partition)
{
	return partition_set_has(&meter->owned, partition) &&
	       (partition + meter->rounds) % LOAD_IDLE_ROW_S == 0;
}

/* Each write takes the next version of its epoch, so the workers need not count them. */
static uint32_t find_write_percent(const struct reading *reading, uint64_t version,
				   uint64_t operations)
{
	if (operations == 0 || version_epoch(version) != version_epoch(reading->version))
		return 0;
	return (uint32_t)(100 * MIN(version - reading->version, operations) / operations);
}

static void read_partition(struct load_meter *meter, uint32_t partition, uint64_t ms)
{
	const struct partition_traffic counted = dataplane_traffic(meter->dataplane, partition);
	struct reading *reading = &meter->readings[partition];
	uint64_t operations = counted.operations - reading->counted.operations;
	struct partition_stats stats;

	reading->row = (struct load_row){ .partition = partition };
	if (operations == 0 && !is_size_due(meter, partition))
		return;
	partition_stats(dataplane_partition(meter->dataplane, partition), &stats);
	reading->row.operations_per_s = (uint32_t)rate_of(operations, ms);
	reading->row.bytes_per_s = rate_of(counted.bytes - reading->counted.bytes, ms);
	reading->row.size_kb =
		(uint32_t)((room_need_of(stats.items + stats.parts, stats.item_bytes).bytes +
			    1023) >>
			   10);
	reading->row.write_percent = find_write_percent(reading, stats.version_last, operations);
	reading->counted = counted;
	reading->version = stats.version_last;
}

void load_meter_read(struct load_meter *meter, uint64_t now_ms, const struct partition_set *owned,
		     const struct node_key *hottest, uint32_t hot, double per_s)
{
	meter->owned = *owned;
	meter->rounds++;
	for (uint32_t p = 0; p < meter->partition_count; p++)
		read_partition(meter, p, now_ms - meter->read_ms);
	meter->read_ms = now_ms;
	meter->hot_key = 2 * per_s > meter->readings[hot].row.operations_per_s
				 ? *hottest
				 : (struct node_key){ 0 };
	if (meter->next == meter->partition_count)
		meter->next =
			0; /* a round that is late goes on, or its last partitions would never be told */
}

bool load_meter_report(struct load_meter *meter, struct load_report *report)
{
	if (meter->next == meter->partition_count)
		return false;
	*report = (struct load_report){ .first = meter->next, .hot_key = meter->hot_key };
	for (; meter->next < meter->partition_count && report->row_count < LOAD_ROW_MAX;
	     meter->next++) {
		if (meter->readings[meter->next].row.operations_per_s > 0 ||
		    is_size_due(meter, meter->next))
			report->rows[report->row_count++] = meter->readings[meter->next].row;
	}
	report->end = meter->next;
	return true;
}

uint64_t load_meter_load(const struct load_meter *meter, uint32_t partition)
{
	return load_of(&meter->readings[partition].row);
}
