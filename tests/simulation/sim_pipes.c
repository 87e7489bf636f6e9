/* SPDX-License-Identifier: BSD-3-Clause */
/* The simulation's host of pipes. A connection keeps the order, stands still while its link is cut,
 * and ends when the link breaks. A pipe takes its steps after its node's turn, and only when it has
 * asked for one.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/simulation/sim_state.h"
#include "tests/unit/unit_require.h"

#define STEPS_PER_TURN_MAX 4u
#define STEP_US 100u

/* A piece without bytes is the end of the connection. */
struct piece {
	struct piece *next;
	uint64_t arrives_us;
	size_t size;
	size_t taken;
	uint8_t bytes[];
};

struct sim_pipe_end {
	struct sim_pipe_end *next;
	struct sim *sim;
	/* This is NULL once the other end is closed. */
	struct sim_pipe_end *other;
	uint32_t index;
	uint32_t peer;
	/* The link had this number when the connection was opened. */
	uint64_t connection;
	/* This is NULL until the ticket has arrived. */
	struct pipe *pipe;
	struct piece *inbox;
	struct mover_wish wish;
	uint64_t due_us;
};

static void wake_in(const struct sim_pipe_end *end, uint64_t delay_us, size_t size)
{
	sim_push(
		end->sim,
		(struct sim_event){
			.kind = EVENT_PIPE, .node = end->index, .from = end->peer, .number = size },
		delay_us, NULL, 0);
}

static struct piece *post(const struct sim_pipe_end *end, const uint8_t *bytes, size_t size)
{
	struct piece *piece = malloc(sizeof(*piece) + size), **link = &end->other->inbox;

	require(piece != NULL, "no memory");
	*piece = (struct piece){ .arrives_us =
					 sim_channel_arrival(end->sim, end->index, end->peer, size),
				 .size = size };
	if (size > 0)
		memcpy(piece->bytes, bytes, size);
	while (*link)
		link = &(*link)->next;
	*link = piece;
	wake_in(end->other, piece->arrives_us - end->sim->now_us, size);
	return piece;
}

static bool is_reset(const struct sim_pipe_end *end)
{
	return sim_link_of(end->sim, end->index, end->peer)->connection != end->connection;
}

static bool has_arrival(const struct sim_pipe_end *end)
{
	struct sim *sim = end->sim;

	return end->inbox && end->inbox->arrives_us <= sim->now_us &&
	       !sim_link_of(sim, end->peer, end->index)->is_broken &&
	       !sim_is_channel_cut(sim, end->peer, end->index) &&
	       !sim_is_too_long(sim, end->peer, end->index, end->inbox->size);
}

static void drop_piece(struct sim_pipe_end *end)
{
	struct piece *piece = end->inbox;

	end->inbox = piece->next;
	free(piece);
}

static ssize_t read_end(void *context, uint8_t *bytes, size_t size)
{
	struct sim_pipe_end *end = context;
	struct piece *piece = end->inbox;

	if (is_reset(end))
		return -1;
	if (!has_arrival(end))
		return 0;
	if (piece->size == 0)
		return -1;
	size = RTE_MIN(size, piece->size - piece->taken);
	memcpy(bytes, piece->bytes + piece->taken, size);
	piece->taken += size;
	if (piece->taken == piece->size)
		drop_piece(end);
	return (ssize_t)size;
}

/* One write in eight finds room for only a part. */
static ssize_t write_end(void *context, const uint8_t *bytes, size_t size)
{
	struct sim_pipe_end *end = context;
	struct piece *piece;

	if (!end->other || is_reset(end))
		return -1;
	if (sim_below(end->sim, 8) == 0)
		size = 1 + sim_below(end->sim, (uint32_t)size);
	piece = post(end, bytes, size);
	if (size > 1)
		end->sim->result->counts.damaged +=
			sim_damage(end->sim, EVENT_PIPE, piece->bytes, &piece->size);
	return (ssize_t)size;
}

static struct sim_pipe_end *add_end(struct sim *sim, uint32_t index, uint32_t peer)
{
	struct sim_pipe_end *end = malloc(sizeof(*end));

	require(end != NULL, "no memory");
	*end = (struct sim_pipe_end){ .next = sim->servers[index].pipe_ends,
				      .sim = sim,
				      .index = index,
				      .peer = peer,
				      .connection = sim_link_of(sim, index, peer)->connection };
	sim->servers[index].pipe_ends = end;
	return end;
}

static void close_end(struct sim_pipe_end **link)
{
	struct sim_pipe_end *end = *link;

	if (end->other) {
		post(end, NULL, 0);
		end->other->other = NULL;
	}
	if (end->pipe)
		pipe_detach(end->pipe);
	while (end->inbox)
		drop_piece(end);
	*link = end->next;
	free(end);
}

static bool connect_end(void *context, struct pipe *pipe, uint64_t node, const uint8_t *ticket)
{
	const struct sim_node *opener = ((struct server *)context)->node;
	struct sim *sim = opener->options.host.context;
	struct sim_pipe_end *end;
	uint32_t to = 0;

	while (sim_node_id(to) != node)
		to++;
	end = add_end(sim, opener->options.index, to);
	end->pipe = pipe;
	pipe->connection = end;
	if (sim->servers[to].node && !(sim->servers[to].defects & SIM_DEFECT_BUS_PORT)) {
		end->other = add_end(sim, to, end->index);
		end->other->other = end;
		post(end, ticket, PIPE_TICKET_SIZE);
	}
	return true;
}

static void wake_end(struct pipe *pipe)
{
	((struct sim_pipe_end *)pipe->connection)->due_us = 0;
}

/* The simulation has no segments, so a path that loses long frames stalls its pipes. */
static void shorten_nothing(void *context __rte_unused, uint64_t node __rte_unused)
{
}

static bool refuse_end(void *context __rte_unused, struct pipe *pipe __rte_unused,
		       uint64_t node __rte_unused, const uint8_t *ticket __rte_unused)
{
	return false;
}

struct pipe_host sim_pipe_host(struct server *server)
{
	return (struct pipe_host){ server ? connect_end : refuse_end, wake_end, shorten_nothing,
				   server };
}

static bool is_due(const struct sim_pipe_end *end)
{
	return end->due_us <= end->sim->now_us || end->wish.writes ||
	       (end->wish.reads && (has_arrival(end) || is_reset(end)));
}

/* Returns whether the end is to be closed. */
static bool step_end(struct sim_pipe_end *end, struct sim_node *node)
{
	bool has_news = false;

	if (!end->pipe) {
		if (is_reset(end) || !has_arrival(end))
			return is_reset(end);
		end->pipe = migrator_accept_pipe(node->migrator, sim_node_id(end->peer),
						 end->inbox->bytes, end->inbox->size);
		if (!end->pipe)
			return true;
		end->pipe->connection = end;
		drop_piece(end);
	}
	for (uint32_t i = 0; i < STEPS_PER_TURN_MAX && !end->wish.is_over && is_due(end); i++) {
		end->wish = pipe_step(end->pipe, (struct pipe_stream){ read_end, write_end, end },
				      &node->dataplane.reader);
		end->due_us = end->sim->now_us + end->wish.wait_us;
		has_news |= end->wish.has_news || end->wish.is_over;
	}
	if (has_news || is_due(end))
		wake_in(end, STEP_US, 0);
	return end->wish.is_over;
}

void sim_step_pipes(struct server *server)
{
	for (struct sim_pipe_end **link = &server->pipe_ends; *link;) {
		if (step_end(*link, server->node))
			close_end(link);
		else
			link = &(*link)->next;
	}
}

void sim_close_pipes(struct server *server)
{
	while (server->pipe_ends)
		close_end(&server->pipe_ends);
}
