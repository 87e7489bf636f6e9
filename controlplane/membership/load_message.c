/* SPDX-License-Identifier: BSD-3-Clause */
/* Reports and plans, to and from protobuf. */
#include "controlplane/membership/load_message.h"

#include <errno.h>

#include "controlplane/membership/node_record.h"

/* No port carries that, and the sum over all partitions fits JSON's numbers. */
#define BYTES_PER_S_MAX (UINT64_C(1) << 41)

static Godwit__LoadReport *report_encode(const struct load_report *report,
					 struct load_message_room *room)
{
	godwit__load_report__init(&room->report);
	room->report.first = report->first;
	room->report.end = report->end;
	room->report.room = report->room;
	room->report.hot_key = node_key_encode(&report->hot_key);
	room->report.rows = room->row_pointers;
	room->report.n_rows = report->row_count;
	for (uint32_t i = 0; i < report->row_count; i++) {
		Godwit__PartitionLoad *row = room->row_pointers[i] = &room->rows[i];

		godwit__partition_load__init(row);
		row->partition = report->rows[i].partition;
		row->operations_per_s = report->rows[i].operations_per_s;
		row->bytes_per_s = report->rows[i].bytes_per_s;
		row->size_kb = report->rows[i].size_kb;
	}
	return &room->report;
}

static int report_decode(struct load_report *report, const Godwit__LoadReport *message)
{
	uint32_t next = message->first;

	if (message->n_rows > LOAD_ROW_MAX || message->end > PARTITION_COUNT_MAX)
		return -EINVAL;
	*report = (struct load_report){ .first = message->first,
					.end = message->end,
					.room = message->room,
					.row_count = (uint32_t)message->n_rows };
	for (uint32_t i = 0; i < report->row_count; i++) {
		const Godwit__PartitionLoad *row = message->rows[i];

		if (row->partition < next || row->partition >= report->end ||
		    row->bytes_per_s > BYTES_PER_S_MAX)
			return -EINVAL;
		next = row->partition + 1;
		report->rows[i] = (struct load_row){ row->partition, row->operations_per_s,
						     row->bytes_per_s, row->size_kb };
	}
	return node_key_decode(&report->hot_key, &message->hot_key);
}

static Godwit__LoadPlan *plan_encode(const struct load_plan *plan, struct load_message_room *room)
{
	godwit__load_plan__init(&room->plan);
	room->plan.number = plan->number;
	room->plan.serial = plan->serial;
	room->plan.moves_left = plan->moves_left;
	room->plan.is_asked = plan->is_asked;
	room->plan.before_percent = plan->before_percent;
	room->plan.after_percent = plan->after_percent;
	room->plan.moves = room->move_pointers;
	room->plan.n_moves = plan->move_count;
	for (uint32_t i = 0; i < plan->move_count; i++) {
		Godwit__LoadMove *move = room->move_pointers[i] = &room->moves[i];

		godwit__load_move__init(move);
		move->partition = plan->moves[i].partition;
		move->from = plan->moves[i].from;
		move->to = plan->moves[i].to;
		move->load = plan->moves[i].load;
	}
	return &room->plan;
}

static int plan_decode(struct load_plan *plan, const Godwit__LoadPlan *message)
{
	uint32_t next = 0;

	if (message->n_moves > LOAD_MOVE_MAX || message->number == 0)
		return -EINVAL;
	*plan = (struct load_plan){ .number = message->number,
				    .serial = message->serial,
				    .moves_left = message->moves_left,
				    .is_asked = message->is_asked,
				    .before_percent = message->before_percent,
				    .after_percent = message->after_percent,
				    .move_count = (uint32_t)message->n_moves };
	for (uint32_t i = 0; i < plan->move_count; i++) {
		const Godwit__LoadMove *move = message->moves[i];

		if (move->partition < next || move->partition >= PARTITION_COUNT_MAX ||
		    move->from == 0 || move->to == 0 || move->from == move->to)
			return -EINVAL;
		next = move->partition + 1;
		plan->moves[i] =
			(struct load_move){ move->partition, move->from, move->to, move->load };
	}
	return 0;
}

void load_message_encode(const struct load_message *load, Godwit__GossipPacket *packet,
			 struct load_message_room *room)
{
	if (load->is_plan)
		packet->load_plan = plan_encode(&load->plan, room);
	else
		packet->load_report = report_encode(&load->report, room);
}

int load_message_decode(struct load_message *load, const Godwit__GossipPacket *packet)
{
	load->is_plan = packet->load_plan != NULL;
	if (load->is_plan)
		return plan_decode(&load->plan, packet->load_plan);
	return packet->load_report ? report_decode(&load->report, packet->load_report) : -EINVAL;
}
