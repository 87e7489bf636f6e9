/* SPDX-License-Identifier: BSD-3-Clause */
/* Differences of counters, divided by time. */
#include "controlplane/balance/load_meter.h"

#include <stdlib.h>

#include "dataplane/dataplane.h"
#include "dataplane/inspect/dataplane_watch.h"
#include "dataplane/wire/wire_partition.h"
#include "storage/item.h"

struct reading {
	struct partition_traffic counted;
	struct load_row row;
};

struct load_meter {
	const struct dataplane *dataplane;
	uint32_t partition_count;
	uint32_t next; /* to be reported */
	uint64_t read_ms;
	uint64_t room;
	struct node_key hot_key;
	struct reading readings[];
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

static void read_partition(struct load_meter *meter, uint32_t partition, uint64_t ms)
{
	const struct partition_traffic counted = dataplane_traffic(meter->dataplane, partition);
	struct reading *reading = &meter->readings[partition];
	struct partition_stats stats = { 0 };

	if (counted.operations != reading->counted.operations)
		partition_stats(dataplane_partition(meter->dataplane, partition), &stats);
	reading->row = (struct load_row){
		.partition = partition,
		.operations_per_s =
			(uint32_t)rate_of(counted.operations - reading->counted.operations, ms),
		.bytes_per_s = rate_of(counted.bytes - reading->counted.bytes, ms),
		.size_kb = (uint32_t)((stats.item_bytes + stats.items * ITEM_HEADER_SIZE + 1023) >>
				      10),
	};
	reading->counted = counted;
}

void load_meter_read(struct load_meter *meter, uint64_t now_ms, uint64_t room,
		     const struct node_key *hottest, double per_s)
{
	uint32_t hot = wire_partition_of(hottest->bytes, hottest->size, meter->partition_count);

	for (uint32_t p = 0; p < meter->partition_count; p++)
		read_partition(meter, p, now_ms - meter->read_ms);
	meter->read_ms = now_ms;
	meter->room = room;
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
	*report = (struct load_report){ .first = meter->next,
					.room = meter->room,
					.hot_key = meter->hot_key };
	for (; meter->next < meter->partition_count && report->row_count < LOAD_ROW_MAX;
	     meter->next++) {
		if (meter->readings[meter->next].row.operations_per_s > 0)
			report->rows[report->row_count++] = meter->readings[meter->next].row;
	}
	report->end = meter->next;
	return true;
}

uint64_t load_meter_load(const struct load_meter *meter, uint32_t partition)
{
	return load_of(&meter->readings[partition].row);
}
