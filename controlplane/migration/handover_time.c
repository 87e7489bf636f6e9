/* SPDX-License-Identifier: BSD-3-Clause */
/* A fixed time for the plan, then work divided by speed. */
#include "controlplane/migration/handover_time.h"

#include "controlplane/placement/balance/planner.h"

/* To move an item costs as much as to move so many more bytes. */
#define WORK_PER_ITEM 150u
/* Beside requests, small items move at about a third of the measured speed. */
#define BUSY_DIVISOR 3u
/* A measurement counts from so long on, and fades when it has grown this long. */
#define MEASURED_MS_MIN 1000u
#define MEASURED_MS_MAX 60000u
/* A longer time between two batches is a pause between moves, or a fault of the other node. */
#define GAP_MS_MAX 100u
/* Less work between two looks is no full batch. Its time is that of messages and commits, as when
 * a nearly empty cluster replaces the copies of a member that has stood still.
 */
#define WORK_MIN (128u * 1024u)
/* To begin and to hand over one partition, beside other jobs. */
#define PARTITION_MS UINT64_C(1)
/* The others learn that the node stops. If a member is missing then, the plan waits for it. */
#define PLAN_MS (PLANNER_SETTLE_MS + 200u)

static uint64_t work_of(const struct handover_load *load)
{
	return load->bytes + load->items * WORK_PER_ITEM;
}

void handover_speed_look(struct handover_speed *speed, const struct handover_load *sent,
			 uint64_t now_ms, bool is_measured)
{
	const uint64_t work = work_of(sent) - work_of(&speed->sent);

	if (sent->items == speed->sent.items)
		return;
	if (is_measured && now_ms - speed->looked_ms <= GAP_MS_MAX && work >= WORK_MIN) {
		speed->work += work;
		speed->ms += now_ms - speed->looked_ms;
	}
	if (speed->ms >= MEASURED_MS_MAX) {
		speed->work /= 2;
		speed->ms /= 2;
	}
	speed->sent = *sent;
	speed->looked_ms = now_ms;
}

uint64_t handover_time_ms(const struct handover_speed *speed, const struct handover_load *held,
			  uint64_t bytes_per_s_max, enum handover_guess guess)
{
	const uint64_t ms = speed->ms * (guess == HANDOVER_AS_USUAL ? BUSY_DIVISOR : 1);
	uint64_t work_per_ms =
		speed->ms >= MEASURED_MS_MIN ? speed->work / ms + 1 : (uint64_t)guess;
	uint64_t copy_ms = work_of(held) / work_per_ms + held->partitions * PARTITION_MS;
	uint64_t limited_ms = bytes_per_s_max ? held->bytes * 1000 / bytes_per_s_max : 0;

	return PLAN_MS + (copy_ms > limited_ms ? copy_ms : limited_ms);
}
