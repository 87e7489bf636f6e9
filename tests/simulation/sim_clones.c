/* SPDX-License-Identifier: BSD-3-Clause */
/* Messages from and to clones wait in a queue of their own. The members' other messages go on to the simulation's network. */
#include "tests/simulation/sim_clones.h"

#include <stdlib.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"

/* No member moves so often that it gets this home. */
#define CLONE_HOME 200u
#define DELAY_US 200u
#define TURN_US 10000u

struct clone {
	struct sim_node *node; /* NULL: it does not run */
	uint32_t homes[SIM_NODE_MAX];
	uint64_t turn_us;
	bool has_ended;
};

/* The 'node' and 'from' of a message are addresses, as sim_node_address() makes them. */
static struct {
	struct sim *sim;
	struct clone clones[SIM_NODE_SMALL_MAX];
	struct event_heap messages;
	const struct sim_event *question; /* that is being taken */
	uint64_t isolated_until_us;
} all;

static struct clone *find_clone(uint32_t address)
{
	uint32_t index = sim_node_index_at(address);
	struct clone *clone = &all.clones[index];

	return clone->node && clone->homes[index] == sim_node_home_at(address) ? clone : NULL;
}

static void post(struct sim_event message, uint64_t delay_us, const uint8_t *bytes, size_t size)
{
	message.at_us = all.sim->now_us + delay_us;
	event_heap_push(&all.messages, message, bytes, size);
}

/* ---- sending: 'context' is the simulation for a member, and the struct clone for a clone ---- */

static bool is_between_members(const void *context, uint32_t from, uint32_t address)
{
	return context != &all.clones[from] && !find_clone(address);
}

static uint32_t address_of_sender(const void *context, uint32_t from)
{
	const struct clone *clone = &all.clones[from];

	return sim_node_address(from, context == clone ? clone->homes[from] : all.sim->homes[from]);
}

static void send_gossip(void *context, uint32_t from, uint32_t address, const uint8_t *bytes,
			size_t size)
{
	if (is_between_members(context, from, address))
		sim_network_host(context).gossip(context, from, address, bytes, size);
	else
		post((struct sim_event){ .kind = EVENT_GOSSIP,
					 .node = address,
					 .from = address_of_sender(context, from) },
		     DELAY_US, bytes, size);
}

static void send_ask(void *context, uint32_t from, uint32_t address, enum sim_purpose purpose,
		     uint32_t round, const uint8_t *bytes, size_t size)
{
	if (is_between_members(context, from, address))
		sim_network_host(context).ask(context, from, address, purpose, round, bytes, size);
	else
		post((struct sim_event){ .kind = EVENT_ASK,
					 .node = address,
					 .from = address_of_sender(context, from),
					 .partition = purpose,
					 .number = round },
		     DELAY_US, bytes, size);
}

static void send_answer(void *context, uint32_t from, const uint8_t *bytes, size_t size)
{
	if (!all.question)
		sim_network_host(context).answer(context, from, bytes, size);
	else
		post((struct sim_event){ .kind = EVENT_ANSWER,
					 .node = all.question->from,
					 .from = all.question->node,
					 .partition = all.question->partition,
					 .number = all.question->number },
		     DELAY_US, bytes, size);
}

static void drop_frame(void *context __rte_unused, uint32_t from __rte_unused,
		       const uint8_t *frame __rte_unused, size_t size __rte_unused)
{
}

static void ignore_event(void *context __rte_unused, uint32_t node __rte_unused,
			 uint32_t number __rte_unused)
{
}

static void ignore_routes(void *context __rte_unused, uint32_t node __rte_unused,
			  const struct route_table *table __rte_unused)
{
}

static void note_end(void *context, uint32_t node, enum cluster_end end)
{
	struct clone *clone = context;

	sim_tell(all.sim, "the clone of node %u ends (%d)", node, (int)end);
	clone->has_ended = true;
}

/* ---- receiving ---- */

static void hand_in(struct sim_node *node, const struct sim_event *message)
{
	uint64_t now_us = all.sim->now_us;

	if (message->kind == EVENT_GOSSIP) {
		sim_node_take_gossip(node, now_us, message->from, message->bytes, message->size);
	} else if (message->kind == EVENT_ASK) {
		all.question = message;
		sim_node_take_ask(node, now_us, message->bytes, message->size);
		all.question = NULL;
	} else {
		sim_node_answered(node, now_us, message->from, (enum sim_purpose)message->partition,
				  (uint32_t)message->number, message->bytes, message->size);
	}
}

/* A member that is cut off from the others reaches no clone either. */
static bool is_reached_by_clones(const struct sim *sim, uint32_t address)
{
	uint32_t index = sim_node_index_at(address);

	if (find_clone(address))
		return true;
	return sim->servers[index].node && sim->homes[index] == sim_node_home_at(address) &&
	       sim->now_us >= all.isolated_until_us && !(sim->cutoff.group >> index & 1);
}

static void deliver(struct sim *sim, const struct sim_event *message)
{
	const struct server *server = &sim->servers[sim_node_index_at(message->node)];
	struct clone *clone = find_clone(message->node);

	if (!is_reached_by_clones(sim, message->from) || !is_reached_by_clones(sim, message->node))
		return;
	if (clone) {
		hand_in(clone->node, message);
	} else if (server->paused_us > sim->now_us) {
		post(*message, server->paused_us - sim->now_us, message->bytes, message->size);
	} else {
		sim->result->counts.clone_calls += message->kind == EVENT_ASK;
		hand_in(server->node, message);
		sim_turn_in(sim, sim_node_index_at(message->node), 1);
	}
}

/* ---- lives ---- */

static void kill_clone(struct clone *clone)
{
	sim_node_destroy(clone->node);
	*clone = (struct clone){ 0 };
}

void sim_clones_run(struct sim *sim)
{
	for (uint32_t i = 0; all.sim && i < sim->node_count; i++) {
		struct sim_node *member = sim->servers[i].node;
		struct clone *clone = &all.clones[i];

		if (member) {
			member->options.host.gossip = send_gossip;
			member->options.host.ask = send_ask;
			member->options.host.answer = send_answer;
		}
		if (clone->has_ended) {
			sim_snapshots_save_last(clone->node->snapshots);
			kill_clone(clone);
		} else if (clone->node && sim->now_us >= clone->turn_us) {
			clone->turn_us = sim->now_us + TURN_US;
			sim_node_turn(clone->node, sim->now_us);
		}
	}
	while (all.messages.count > 0 && all.messages.events[0].at_us <= sim->now_us) {
		struct sim_event message = event_heap_pop(&all.messages);

		deliver(sim, &message);
		free(message.bytes);
	}
}

void sim_clones_start(struct sim *sim, const struct sim_node_options *original,
		      struct sim_disk *disk, bool is_elsewhere)
{
	struct clone *clone = &all.clones[original->index];
	struct sim_node_options options = *original;

	assert(sim->node_count <= RTE_DIM(all.clones) && !clone->node);
	sim_tell(sim, "a clone of node %u starts", options.index);
	all.sim = sim;
	for (uint32_t i = 0; i < sim->node_count; i++)
		clone->homes[i] = is_elsewhere ? CLONE_HOME : sim->homes[i];
	options.homes = clone->homes;
	options.place += is_elsewhere ? sim->node_count : 0;
	options.generation = (SIM_UNIX_MS + sim->now_us / 1000) << 8;
	options.seed = prng_next(&sim->prng);
	options.now_us = sim->now_us;
	options.disk = disk;
	options.pipes = sim_pipe_host(NULL);
	options.host = (struct sim_node_host){ .context = clone,
					       .gossip = send_gossip,
					       .ask = send_ask,
					       .answer = send_answer,
					       .frame = drop_frame,
					       .ended = note_end,
					       .routed = ignore_routes,
					       .claimed = ignore_event };
	clone->node = sim_node_create(&options);
	sim_node_join(clone->node);
}

void sim_clones_isolate(const struct sim *sim, uint64_t duration_us)
{
	all.isolated_until_us = sim->now_us + duration_us;
}

bool sim_clones_is_running(uint32_t index)
{
	return all.clones[index].node != NULL;
}

void sim_clones_end(void)
{
	for (uint32_t i = 0; i < RTE_DIM(all.clones); i++)
		kill_clone(&all.clones[i]);
	event_heap_fini(&all.messages);
	all.messages = (struct event_heap){ 0 };
	all.isolated_until_us = 0;
	all.sim = NULL;
}
