/* SPDX-License-Identifier: BSD-3-Clause */
/* Tests whether the port's queues transmit and receive. If they fail, it uses fewer queues or
 * another method of steering.
 */
#include "dataplane/dataplane_port.h"
#include "dataplane/dataplane_state.h"

/* ---- transmit queues ---- */

/* Continues the test of the transmit queues. Returns true if it has just found a dead one. */
static bool finds_dead_queues(struct dataplane *dp)
{
	uint16_t working = __atomic_load_n(&dp->port->transmit_queues, __ATOMIC_RELAXED);
	enum port_trial_verdict verdict;
	struct port_reading reading;

	if (dp->trial.queue == dp->trial.queues || working < dp->trial.queues)
		return false;
	reading = port_thread_reading(dp->port_thread);
	if (reading.serial == dp->reading_serial)
		return false;
	dp->reading_serial = reading.serial;
	verdict = port_trial_look(&dp->trial, &reading.frames);
	if (verdict == PORT_TRIAL_GOES_ON)
		dataplane_send_arp_by(dp, DATAPLANE_ARP_QUESTION, dp->trial.queue);
	if (verdict != PORT_TRIAL_FAILED || dp->trial.queue == 0)
		return false;
	/* A restart may have left fewer queues meanwhile, and this must not raise their number. */
	return __atomic_compare_exchange_n(&dp->port->transmit_queues, &working, dp->trial.queue,
					   false, __ATOMIC_RELAXED, __ATOMIC_RELAXED);
}

/* ---- receive queues ---- */

static uint64_t turns_of(const struct dataplane *dp, uint32_t worker)
{
	return core_counter_read(&dp->workers[worker].core->counters, COUNT_HEARTBEATS);
}

/* Checks which test PINGs were answered on the receive queues, sends more if needed, and returns
 * the verdict so far.
 */
static enum port_probe_verdict probe(struct dataplane *dp)
{
	struct port_probe_counts counts = { 0 };
	enum port_probe_verdict verdict;

	for (uint32_t i = 0; i < dp->options.worker_count; i++) {
		counts.came[i] = __atomic_load_n(&dp->shared->probes[i], __ATOMIC_RELAXED);
		counts.turns[i] = turns_of(dp, i);
	}
	verdict = port_probe_look(&dp->probe, &counts);
	if (verdict == PORT_PROBE_GOES_ON)
		dataplane_send_probes(dp);
	return verdict;
}

/* Counts the requests from the network, and those that came by another worker's queue. */
static void count_requests(const struct dataplane *dp, uint64_t *requests, uint64_t *passed_on)
{
	struct core_counters sums;
	uint64_t local;

	dataplane_counters(dp, &sums);
	local = RTE_MIN(sums.values[COUNT_LOCAL_ANSWERS], sums.values[COUNT_REQUESTS]);
	*requests = sums.values[COUNT_REQUESTS] - local;
	*passed_on = sums.values[COUNT_HANDED_TO_PORT];
}

/* Returns whether clients' requests arrive by the queue of their worker. There is no verdict if
 * some workers have no queue, because those always get their packets from others.
 */
static enum port_probe_verdict judge_clients(const struct dataplane *dp)
{
	uint64_t requests, passed_on;

	if (port_queues(dp->port) < dp->options.worker_count)
		return PORT_PROBE_GOES_ON;
	count_requests(dp, &requests, &passed_on);
	requests = requests > dp->requests ? requests - dp->requests : 0;
	return port_probe_judge_clients(requests, passed_on - dp->passed_on);
}

/* Restarts a card that loses packets with fewer queues, and returns the fault to report. If even a
 * single queue loses packets, the network is to blame, and the card gets all queues back.
 */
static enum dataplane_queues give_up_queues(struct dataplane *dp)
{
	uint16_t queues = port_probe_fewer_queues(&dp->probe);

	if (dp->port->kind != PORT_PCI || dp->is_network_to_blame)
		return DATAPLANE_QUEUES_FINE;
	dp->is_network_to_blame = queues == 0;
	if (queues == 0)
		queues = dp->queues_at_start;
	if (queues != port_queues(dp->port))
		port_thread_restart_with(dp->port_thread, queues);
	return dp->is_network_to_blame ? DATAPLANE_QUEUES_CUT : DATAPLANE_QUEUES_LOST;
}

/* Records whether packets reach the right queues, and returns the fault to report. A card that
 * steers wrongly gets the next method of steering, and is reported only if none is left.
 */
static enum dataplane_queues settle(struct dataplane *dp, enum port_probe_verdict verdict)
{
	const bool was_mixed = dp->steering == STEERING_MIXED;

	if (verdict == PORT_PROBE_RIGHT)
		dp->steering = STEERING_RIGHT;
	if (verdict != PORT_PROBE_MIXED)
		return DATAPLANE_QUEUES_FINE;
	dp->steering = STEERING_MIXED;
	if (dp->port->kind != PORT_PCI)
		return DATAPLANE_QUEUES_FINE;
	if (dp->steerer == PORT_STEERER_NONE)
		return was_mixed ? DATAPLANE_QUEUES_FINE : DATAPLANE_QUEUES_MIXED;
	port_thread_give_up_steerer(dp->port_thread, (enum port_steerer)dp->steerer);
	return DATAPLANE_QUEUES_FINE;
}

static void begin_probes(struct dataplane *dp)
{
	dp->has_old_frames = false;
	port_probe_start(&dp->probe, (uint16_t)dp->options.worker_count, port_queues(dp->port));
	count_requests(dp, &dp->requests, &dp->passed_on);
}

/* Begins to test the card's present method of steering. The test waits until the workers have made
 * enough turns to empty the rings of frames from before that method was set.
 */
static void begin_steering_trial(struct dataplane *dp)
{
	const uint32_t ring_size = RTE_MAX(dp->options.port.ring_size, PORT_RING_SIZE_DEFAULT);

	dp->steering = STEERING_UNKNOWN;
	dp->steerer = (uint8_t)port_steerer(dp->port);
	begin_probes(dp);
	dp->has_old_frames = dp->port->kind == PORT_PCI;
	for (uint32_t i = 0; i < dp->options.worker_count; i++)
		dp->turns_to_empty[i] = turns_of(dp, i) + ring_size / PORT_BURST_MAX + 1;
}

static bool are_old_frames_received(const struct dataplane *dp)
{
	for (uint32_t i = 0; i < port_queues(dp->port); i++) {
		if (turns_of(dp, i) < dp->turns_to_empty[i])
			return false;
	}
	return true;
}

static enum dataplane_queues look_at_steering(struct dataplane *dp)
{
	bool was_lost = dp->probe.verdict == PORT_PROBE_LOST;
	enum port_probe_verdict verdict = probe(dp), by_clients;

	if (verdict == PORT_PROBE_LOST && !was_lost)
		return give_up_queues(dp);
	by_clients = judge_clients(dp);
	if (verdict != PORT_PROBE_MIXED && by_clients != PORT_PROBE_GOES_ON)
		verdict = by_clients;
	return settle(dp, verdict);
}

/* ---- both ---- */

static void begin_trials(struct dataplane *dp)
{
	const uint16_t queues = port_queues(dp->port);
	struct port_trial_counts counts = { 0 };

	if (dp->queues_at_start == 0)
		dp->queues_at_start = queues;
	if (dp->port->kind == PORT_PCI)
		counts = port_thread_reading(dp->port_thread).frames;
	port_trial_start(&dp->trial, queues, &counts);
	begin_steering_trial(dp);
}

/* Returns whether packets can arrive by the queue of a wrong worker. That is not tested for a
 * memif, whose client chooses the queue, or for the kernel's sockets.
 */
static bool may_mix_queues(const struct dataplane *dp)
{
	return dp->options.worker_count > 1 && dp->port->kind != PORT_MEMIF &&
	       (dp->port->kind != PORT_SOCKET || dp->port->bypass);
}

enum dataplane_queues dataplane_try_queues(struct dataplane *dp, const struct dataplane_link *link)
{
	bool was_up = dp->is_link_up;

	dp->is_link_up = link->state == PORT_LINK_UP;
	if (!may_mix_queues(dp) || !dp->is_link_up)
		return DATAPLANE_QUEUES_FINE;
	if (!was_up)
		begin_trials(dp);
	if (dp->steerer != port_steerer(dp->port)) {
		begin_steering_trial(dp);
		return DATAPLANE_QUEUES_STEERED_ANEW;
	}
	if (dp->port->kind == PORT_PCI && port_queues(dp->port) > 1 && finds_dead_queues(dp))
		return DATAPLANE_QUEUES_DEAD;
	if (dp->has_old_frames && are_old_frames_received(dp))
		begin_probes(dp);
	return dp->has_old_frames ? DATAPLANE_QUEUES_FINE : look_at_steering(dp);
}
