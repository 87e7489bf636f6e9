/* SPDX-License-Identifier: BSD-3-Clause */
/* A step works on its own copies of orders and report, so no lock is held while it copies items. */
#include "controlplane/migration/sync/pipe.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/migration/sync/command_submit.h"
#include "dataplane/wire/wire_codec.h"

enum ticket_offset { AT_COPY = 0, AT_PARTITION = 8, AT_KEY = 10 };

bool pipe_ticket_decode(struct pipe_ticket *ticket, const uint8_t *bytes, size_t size)
{
	if (size < PIPE_TICKET_SIZE)
		return false;
	ticket->copy = wire_get_u64(bytes + AT_COPY);
	ticket->partition = wire_get_u16(bytes + AT_PARTITION);
	memcpy(ticket->key, bytes + AT_KEY, sizeof(ticket->key));
	return ticket->copy != 0 && ticket->partition < PARTITION_COUNT_MAX;
}

/* ---- the control thread ---- */

void *pipe_create(const struct pipe_role *role, const struct pipe_host *host,
		  const struct world *world, size_t size, size_t cleared)
{
	struct pipe *pipe = malloc(size);

	if (!pipe)
		return NULL;
	memset(pipe, 0, cleared);
	*pipe = (struct pipe){ .role = role,
			       .host = host,
			       .world = world,
			       .lock = PTHREAD_MUTEX_INITIALIZER,
			       .ending_lock = PTHREAD_MUTEX_INITIALIZER,
			       .wire.cipher = bus_cipher_create() };
	if (pipe->wire.cipher)
		return pipe;
	free(pipe);
	return NULL;
}

void pipe_destroy(struct pipe *pipe)
{
	if (!pipe)
		return;
	assert(!pipe->connection);
	if (pipe->role->fini)
		pipe->role->fini(pipe);
	bus_cipher_destroy(pipe->wire.cipher);
	explicit_bzero(pipe->wire.key, sizeof(pipe->wire.key));
	free(pipe);
}

void pipe_open(struct pipe *pipe, uint64_t node, uint64_t copy, uint32_t partition)
{
	uint8_t ticket[PIPE_TICKET_SIZE];

	pipe->wire.is_opener = true;
	world_random_bytes(pipe->world, pipe->wire.key, sizeof(pipe->wire.key));
	wire_put_u64(ticket + AT_COPY, copy);
	wire_put_u16(ticket + AT_PARTITION, (uint16_t)partition);
	memcpy(ticket + AT_KEY, pipe->wire.key, sizeof(pipe->wire.key));
	/* The ticket counts as the first frame. */
	pipe->report.frames_sent = pipe->published.frames_sent = 1;
	if (!pipe->host->connect(pipe->host->context, pipe, node, ticket))
		pipe->published.reason = MIGRATION_AT_CAPACITY;
}

void pipe_accept(struct pipe *pipe, const struct pipe_ticket *ticket)
{
	memcpy(pipe->wire.key, ticket->key, sizeof(ticket->key));
}

void pipe_give_orders(struct pipe *pipe, const struct pipe_orders *orders)
{
	const bool may_do_more = orders->slice_max > pipe->given.slice_max ||
				 orders->bytes_per_s != pipe->given.bytes_per_s ||
				 orders->scan_count != pipe->given.scan_count;

	pthread_mutex_lock(&pipe->lock);
	pipe->given = *orders;
	pthread_mutex_unlock(&pipe->lock);
	if (may_do_more && pipe->connection)
		pipe->host->wake(pipe);
}

struct pipe_report pipe_read_report(struct pipe *pipe)
{
	struct pipe_report report;

	pthread_mutex_lock(&pipe->lock);
	report = pipe->published;
	pthread_mutex_unlock(&pipe->lock);
	return report;
}

bool pipe_end(struct pipe *pipe)
{
	if (pipe && !pipe_is_ending(pipe)) {
		pthread_mutex_lock(&pipe->ending_lock);
		__atomic_store_n(&pipe->is_ending, true, __ATOMIC_RELAXED);
		pthread_mutex_unlock(&pipe->ending_lock);
		if (pipe->connection)
			pipe->host->wake(pipe);
	}
	return !pipe || !pipe->connection;
}

void pipe_detach(struct pipe *pipe)
{
	pipe->connection = NULL;
	if (pipe->published.reason == MIGRATION_NO_REASON)
		pipe->published.reason = MIGRATION_PEER_SILENT;
}

/* ---- steps ---- */

bool pipe_take_slice(struct pipe *pipe)
{
	pipe->report.wants_slice = pipe->report.slice_count >= pipe->orders.slice_max;
	pipe->report.slice_count += !pipe->report.wants_slice;
	return !pipe->report.wants_slice;
}

bool pipe_submit(struct pipe *pipe, struct dataplane *dataplane, struct partition_command *command)
{
	bool is_submitted;

	pthread_mutex_lock(&pipe->ending_lock);
	is_submitted = !pipe_is_ending(pipe) && dataplane_submit(dataplane, command) == 0;
	pthread_mutex_unlock(&pipe->ending_lock);
	return is_submitted;
}

static bool has_stopped(const struct pipe *pipe)
{
	return pipe_is_ending(pipe) || pipe->wire.is_broken ||
	       pipe->report.reason != MIGRATION_NO_REASON;
}

static struct mover_wish step_role(struct pipe *pipe)
{
	struct mover_wish wish = { 0 };

	pipe->report.wants_slice = pipe->wire.is_dry = false;
	if (!has_stopped(pipe)) {
		pipe_wire_flush(&pipe->wire);
		wish.wait_us = pipe->role->step(pipe);
	}
	if (has_stopped(pipe))
		return (struct mover_wish){
			.wait_us = COMMAND_WAIT_US,
			.is_over = !pipe->role->is_in_use || !pipe->role->is_in_use(pipe),
		};
	wish.reads = pipe->wire.is_dry;
	wish.writes = pipe->wire.unsent_size > 0;
	return wish;
}

struct mover_wish pipe_step(struct pipe *pipe, struct pipe_stream stream, struct reader *reader)
{
	const struct pipe_report before = pipe->report;
	struct pipe_report *report = &pipe->report;
	struct mover_wish wish;

	pipe->wire.stream = stream;
	pipe->reader = reader;
	pipe->now_ms = world_now_ms(pipe->world);
	pthread_mutex_lock(&pipe->lock);
	pipe->orders = pipe->given;
	pthread_mutex_unlock(&pipe->lock);

	wish = step_role(pipe);

	wish.gives_way = pipe->orders.gives_way && report->slice_count > before.slice_count;
	wish.has_news = report->scan_count != before.scan_count || report->reason != before.reason;
	report->is_malformed = pipe->wire.is_malformed;
	report->bytes_in = pipe->wire.bytes_in;
	report->bytes_out = pipe->wire.bytes_out;
	pthread_mutex_lock(&pipe->lock);
	pipe->published = *report;
	pthread_mutex_unlock(&pipe->lock);
	return wish;
}
