/* SPDX-License-Identifier: BSD-3-Clause */
/* Makes a node sick: small probes still reach it, but much of its real traffic does not. */
#include "tests/simulation/sim_state.h"

#define SECOND_US 1000000u
#define SHORT_QUEUE_BYTES 16000u

void sim_make_sick(struct sim *sim, uint32_t index, enum sim_sickness_kind kind)
{
	const uint32_t percent = 15 + sim_below(sim, 16), scale = sim_below(sim, 4);
	const struct {
		const char *text;
		struct sim_sickness is;
	} kinds[SIM_SICKNESS_COUNT] = {
		[SIM_LOSES_FULL_FRAMES] = { "loses full frames", { .size_max = 1300 } },
		[SIM_LOSES_SERIES] = { "loses series", { .loses_series = true } },
		[SIM_LOSES_INBOUND] = { "loses what it is sent", { .inbound_percent = percent } },
		[SIM_LOSES_OUTBOUND] = { "loses what it sends", { .outbound_percent = percent } },
		[SIM_LOSES_BOTH_WAYS] = { "loses in both directions",
					  { .inbound_percent = percent,
					    .outbound_percent = percent } },
		[SIM_LOSES_WITH_DELAY] = { "loses and delays",
					   { .inbound_percent = percent,
					     .outbound_percent = percent,
					     .delay_us = 4000 * (scale + 1) } },
		[SIM_LOSES_A_FLOW] = { "loses a flow",
				       { .dead_flows = SIM_FLOW(scale % 2, scale % 2) } },
		[SIM_IS_NARROW] = { "has a narrow link", { .bytes_per_s = 100000u << scale } },
		[SIM_IS_FULL] = { "has a full link",
				  { .inbound_percent = percent - 10,
				    .queued_us = 12000u << scale } },
	};

	sim_tell(sim, "node %u %s (%u, %u)", index, kinds[kind].text, percent, scale);
	sim->servers[index].sickness = kinds[kind].is;
}

/* It happens once in a run. In half of the runs the other faults pause until it has had an effect. */
bool sim_act_sick(struct sim *sim)
{
	const uint32_t node = sim_any_node(sim);
	const uint32_t duration_us = 6 * SECOND_US + sim_below(sim, 12 * SECOND_US);

	if (sim->result->counts.faults[SIM_FAULT_NUMBER_SICK] > 0)
		return false;
	sim_make_sick(sim, node, (enum sim_sickness_kind)sim_below(sim, SIM_SICKNESS_COUNT));
	if (sim_below(sim, 2))
		sim->quiet_until_us =
			RTE_MAX(sim->quiet_until_us, sim->now_us + duration_us * 2 / 3);
	sim->cut_until_us = RTE_MAX(sim->cut_until_us, sim->now_us + duration_us);
	sim_push(sim, (struct sim_event){ .kind = EVENT_MEND }, duration_us, NULL, 0);
	if (sim_has(sim, SIM_FAULT_STOP) && sim_below(sim, 2)) {
		sim->wanted[0] = node;
		sim->wanted_count = 1;
		sim_act_stop(sim);
		sim->wanted_count = 0;
	}
	return true;
}

bool sim_is_too_long(const struct sim *sim, uint32_t from, uint32_t to, size_t size)
{
	return size > (sim->servers[from].sickness.size_max ?: SIZE_MAX) ||
	       size > (sim->servers[to].sickness.size_max ?: SIZE_MAX);
}

static bool is_dropped(struct sim *sim, uint32_t percent)
{
	return percent > 0 && sim_is_chosen(sim, percent);
}

static bool is_on_dead_flow(const struct sim_sickness *sickness, const struct sim_event *event,
			    const uint8_t *frame)
{
	uint32_t from, to;

	if (event->kind != EVENT_FRAME || sickness->spared_nodes >> event->node & 1 ||
	    wire_get_u16(frame + PACKET_AT_ETHERTYPE) == PACKET_ETHERTYPE_ARP)
		return false;
	from = wire_get_u16(frame + PACKET_AT_UDP_SOURCE) - UNIT_NODE_PORT;
	to = wire_get_u16(frame + PACKET_AT_UDP_DESTINATION) - UNIT_NODE_PORT;
	return sickness->dead_flows & SIM_FLOW(from % SIM_WORKER_MAX, to % SIM_WORKER_MAX);
}

bool sim_passes_sickness(struct sim *sim, const struct sim_event *event, const uint8_t *bytes,
			 size_t size, uint64_t *queued_us)
{
	const struct server *from;
	struct sim_sickness *to;

	if (event->kind == EVENT_CLIENT_FRAME || event->from >= SIM_NODE_MAX)
		return true;
	from = &sim->servers[event->from];
	to = &sim->servers[event->node].sickness;
	if (sim_is_too_long(sim, event->from, event->node, size) ||
	    is_on_dead_flow(&from->sickness, event, bytes) ||
	    sim->now_us % SECOND_US < RTE_MAX(from->sickness.flap_us, to->flap_us) ||
	    is_dropped(sim, from->sickness.outbound_percent) ||
	    is_dropped(sim, to->inbound_percent))
		return false;
	if (event->kind == EVENT_FRAME && (from->sickness.loses_series || to->loses_series) &&
	    from->node->sends_series)
		return false;
	*queued_us += to->queued_us + to->delay_us;
	if (to->bytes_per_s == 0)
		return true;
	to->busy_us = RTE_MAX(to->busy_us, sim->now_us);
	if ((to->busy_us - sim->now_us) * to->bytes_per_s / SECOND_US + size > SHORT_QUEUE_BYTES)
		return false;
	to->busy_us += size * SECOND_US / to->bytes_per_s;
	*queued_us += to->busy_us - sim->now_us;
	return true;
}
