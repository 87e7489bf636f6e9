/* SPDX-License-Identifier: BSD-3-Clause */
/* Judges from rounds of PINGs whether a card steers each worker's packets to its queue. */
#include "dataplane/net/port_probe.h"

#include <string.h>

/* Steering counts as wrong once this many packets have arrived on another worker's queue. */
#define PASSED_ON_MIXED 32u
/* Steering counts as right after this many requests, if too few arrived on a wrong queue to refute
 * it.
 */
#define REQUESTS_RIGHT 1000u

static void begin_pass(struct port_probe *probe)
{
	probe->done = 0;
	memset(probe->is_done, 0, sizeof(probe->is_done));
	memset(probe->rounds_lost, 0, sizeof(probe->rounds_lost));
	probe->target++;
}

void port_probe_start(struct port_probe *probe, uint16_t ports, uint16_t queues)
{
	const struct port_probe before = *probe;

	*probe = (struct port_probe){ .ports = ports,
				      .queues = queues,
				      .round = before.round + 1,
				      .first = before.round + 1,
				      .target = before.target };
	begin_pass(probe);
}

/* ---- one round ---- */

/* Returns whether 'came', which port_probe_came() wrote, records a reply to a PING of the present
 * pass over the UDP ports.
 */
static bool came_back(const struct port_probe *probe, uint32_t came)
{
	return came >> 1 >= probe->first && came >> 1 <= probe->round;
}

static void judge_port(struct port_probe *probe, uint16_t port,
		       const struct port_probe_counts *counts, bool is_answered)
{
	uint32_t came = counts->came[port];
	bool has_turned = counts->turns[port] != probe->turns[port];

	if (came_back(probe, came)) {
		probe->is_done[port] = true;
		probe->done++;
		probe->is_mixed |= (came & 1) != 0 && port < probe->queues;
	} else if (is_answered && has_turned &&
		   ++probe->rounds_lost[port] == PORT_PROBE_ROUNDS_LOST) {
		probe->lost_port = port;
		probe->verdict = PORT_PROBE_LOST;
	}
}

/* Ends a pass over all UDP ports, and gives the verdict or begins the next pass, which ignores late
 * replies to this one.
 */
static void end_pass(struct port_probe *probe)
{
	probe->first = probe->round + 1;
	if (++probe->passes == PORT_PROBE_PASSES)
		probe->verdict = probe->is_mixed ? PORT_PROBE_MIXED : PORT_PROBE_RIGHT;
	else
		begin_pass(probe);
}

enum port_probe_verdict port_probe_look(struct port_probe *probe,
					const struct port_probe_counts *counts)
{
	bool is_answered = counts->came[0] >> 1 == probe->round;

	if (probe->verdict != PORT_PROBE_GOES_ON)
		return (enum port_probe_verdict)probe->verdict;
	for (uint16_t port = 0; port < probe->ports; port++) {
		if (!probe->is_done[port])
			judge_port(probe, port, counts, is_answered);
	}
	memcpy(probe->turns, counts->turns, sizeof(probe->turns));
	if (probe->done == probe->ports)
		end_pass(probe);
	else if (!is_answered)
		probe->target++;
	probe->round++;
	return (enum port_probe_verdict)probe->verdict;
}

bool port_probe_wants(const struct port_probe *probe, uint16_t port)
{
	return port == 0 || !probe->is_done[port];
}

/* ---- verdicts ---- */

uint16_t port_probe_fewer_queues(const struct port_probe *probe)
{
	if (probe->lost_port > 0 && probe->lost_port < probe->queues)
		return probe->lost_port;
	return probe->queues > 1 ? 1 : 0;
}

enum port_probe_verdict port_probe_judge_clients(uint64_t requests, uint64_t passed_on)
{
	if (passed_on >= PASSED_ON_MIXED)
		return PORT_PROBE_MIXED;
	return requests >= REQUESTS_RIGHT ? PORT_PROBE_RIGHT : PORT_PROBE_GOES_ON;
}
