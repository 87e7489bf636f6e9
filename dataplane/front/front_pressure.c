/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps clients from filling buffers beyond the node's margin, or faster than a cache can evict.
 *
 * Buffers grow with the bytes that a front reads and writes. So each measurement of memory_gauge.h
 * lets it move its share of the room, and then it needs another. It measures by itself if the
 * housekeeper is late. The brake has three stages:
 *
 *   memory is short           New clients wait in the backlog, and the others are served slowly.
 *   it stays so for a second  Connections that have stalled for as long with full sockets are closed.
 *   the limit is exceeded     They are closed after a much shorter stall.
 *
 * Only closing stops a client that sends, because the kernel takes its bytes in without asking.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/front/front_state.h"

/* While memory is short, a front moves about so many bytes in a millisecond. */
#define SHORT_ALLOWANCE_SIZE 65536
/* A front measures by itself when so many of its looks in a row have found no new measurement. */
#define STALE_LOOKS_MAX 4u
/* While the node is far from its limits, only one in so many looks counts. */
#define AMPLE_LOOKS 64u
#define SHORT_MS_MAX 1000u
#define OVER_STALLED_MS 20u
/* A connection takes about so much of the heap beside its buffers, most of it for TLS. */
#define CONNECTION_HEAP_SIZE 32768u

static void take_reading(struct front *front, struct memory_reading reading)
{
	struct front_pressure *pressure = &front->pressure;
	const uint64_t now_ms = front->core->now_ms;

	pressure->allowance =
		RTE_MAX(reading.room_bytes / front->node->front_count, SHORT_ALLOWANCE_SIZE);
	pressure->serial = reading.serial;
	pressure->stale_looks = 0;
	pressure->read_ms = now_ms;
	if (!pressure->is_short)
		pressure->short_since_ms = now_ms;
	pressure->is_short = reading.room_bytes < 0;
	pressure->missing_size = reading.over_bytes;
	pressure->stalled_ms = reading.over_bytes > 0 ? OVER_STALLED_MS : SHORT_MS_MAX;
	if (reading.over_bytes == 0 && pressure->is_short &&
	    now_ms >= pressure->short_since_ms + SHORT_MS_MAX)
		pressure->missing_size = (uint64_t)-reading.room_bytes;
}

static void note_freeing(struct front *front)
{
	const uint64_t size = front->held_size + front->host.large_size +
			      (uint64_t)front->connection_count * CONNECTION_HEAP_SIZE;

	memory_gauge_note_held(front->node->gauge, &front->pressure.heap_size_max, size);
}

void front_pressure_look(struct front *front)
{
	struct front_pressure *pressure = &front->pressure;
	struct memory_reading reading;

	if (!front->node->gauge)
		return;
	note_freeing(front);
	if (!pressure->has_worked && !pressure->is_short)
		return;
	pressure->has_worked = false;
	if (!pressure->is_short && memory_gauge_is_ample(front->node->gauge) &&
	    ++pressure->ample_looks % AMPLE_LOOKS != 0)
		return;
	reading = memory_gauge_ask(front->node->gauge);
	if (reading.serial != pressure->serial)
		take_reading(front, reading);
	else if (++pressure->stale_looks >= STALE_LOOKS_MAX)
		take_reading(front, memory_gauge_measure(front->node->gauge));
}

bool front_pressure_renew(struct front *front)
{
	struct front_pressure *pressure = &front->pressure;

	if (!front->node->gauge)
		pressure->allowance = INT64_MAX;
	else if (!pressure->is_short || pressure->read_ms != front->core->now_ms)
		take_reading(front, memory_gauge_measure(front->node->gauge));
	return pressure->allowance > 0;
}
