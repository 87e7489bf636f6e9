/* SPDX-License-Identifier: BSD-3-Clause */
/* While a pool is short, this takes it back from the connections that hold most of it without progress. */
#include "dataplane/front/front_host.h"
#include "dataplane/front/front_state.h"

#define SCAN_MS 50u
#define STALLED_MS 1000u
/* After stalled connections were found to hold half of a pool, the next ones get less time for a while. Only a connection that had the
 * full time begins such a while, so that it cannot go on at the cost of distant clients.
 */
#define HASTY_STALLED_MS 200u
#define HASTE_MS 3000u
/* A client makes progress when it has moved this part of what it holds, or else so many bytes. */
#define PROGRESS_SHARE 8u
#define PROGRESS_SIZE_MAX 65536u
/* Stalled connections that together hold less than this part of a pool are not the cause of its shortage. */
#define BLAMED_SHARE 8u

/* A pool, and what others lack of it. */
struct shortage {
	uint64_t (*held_by)(const struct connection *connection);
	uint64_t size;
	uint64_t missing;
	const char *name;                   /* for the log */
	const struct connection *spared;    /* is the only one that waits for the pool */
	const struct front_session *leader; /* holds others up however little it has */
};

static uint64_t room_of(const struct connection *connection)
{
	return connection->session.dialect->held_size(&connection->session);
}

static uint64_t slots_of(const struct connection *connection)
{
	return connection->session.slot_count;
}

/* ---- progress ---- */

static bool waits_for_client(const struct connection *connection)
{
	const struct front_session *session = &connection->session;

	if (is_behind(connection))
		return !connection->is_writable;
	if (connection->is_readable || connection->spool.first || session->waiter)
		return false;
	return session->dialect->is_filling(session) ||
	       (!session->first && held_size_of(connection) > 0 &&
		connection->input.size < session->need);
}

/* Nobody has watched the connections before a shortage, so at its beginning each last byte counts as progress. */
static void note_progress(const struct front *front, struct connection *connection, bool is_new)
{
	if (!waits_for_client(connection))
		connection->progress_ms = front->core->now_ms;
	else if (is_new || connection->moved_size >= PROGRESS_SIZE_MAX ||
		 connection->moved_size >
			 (room_of(connection) + held_size_of(connection)) / PROGRESS_SHARE)
		connection->progress_ms = RTE_MAX(connection->progress_ms, connection->active_ms);
	else
		return;
	connection->moved_size = 0;
}

/* What a stalled connection holds, times how long it has done so. 0: it has not stalled. */
static uint64_t weight_of(const struct front *front, const struct connection *connection,
			  const struct shortage *shortage)
{
	const uint64_t now_ms = front->core->now_ms, ms = now_ms - connection->progress_ms;
	const bool is_hasty = now_ms < front->hasty_until_ms &&
			      connection->active_ms + HASTY_STALLED_MS <= now_ms;

	if (connection == shortage->spared || ms < (is_hasty ? HASTY_STALLED_MS : STALLED_MS))
		return 0;
	return shortage->held_by(connection) * ms;
}

/* Closes the heaviest connection, and those of at least half its weight until enough is free. */
static void relieve(struct front *front, struct shortage shortage)
{
	struct connection *heaviest = NULL, *connection, *younger;
	uint64_t weight_max = 0, stalled = 0, freed;
	bool has_leader = false;

	for (connection = front->open.oldest; connection && shortage.missing > 0;
	     connection = connection->younger) {
		uint64_t weight = weight_of(front, connection, &shortage);

		has_leader |= weight > 0 && &connection->session == shortage.leader;
		if (connection != shortage.spared &&
		    connection->progress_ms + HASTY_STALLED_MS <= front->core->now_ms)
			stalled += shortage.held_by(connection);
		heaviest = weight > weight_max ? connection : heaviest;
		weight_max = RTE_MAX(weight_max, weight);
	}
	if (!heaviest || (stalled < shortage.size / BLAMED_SHARE && !has_leader))
		return;
	if (shortage.spared && stalled < shortage.held_by(shortage.spared))
		return;
	freed = shortage.held_by(heaviest);
	if (stalled - freed >= shortage.size / 2 &&
	    heaviest->progress_ms + STALLED_MS <= front->core->now_ms)
		front->hasty_until_ms = front->core->now_ms + HASTE_MS;
	for (connection = front->open.oldest; connection && freed < shortage.missing;
	     connection = younger) {
		younger = connection->younger;
		if (connection == heaviest ||
		    weight_of(front, connection, &shortage) <= weight_max / 2)
			continue;
		freed += shortage.held_by(connection);
		front_connection_kick(front, connection, shortage.name);
	}
	front_connection_kick(front, heaviest, shortage.name); /* The log names the last one. */
}

/* ---- the pools ---- */

static uint32_t missing_slots(const struct front_host *host)
{
	if (proxy_is_full(host->proxy))
		return FRONT_SLOTS_RESERVE;
	return FRONT_SLOTS_RESERVE - RTE_MIN(host->free_count, FRONT_SLOTS_RESERVE);
}

static void scan(struct front *front)
{
	struct front_host *host = &front->host;
	const bool is_new = front->core->now_ms >= front->scanned_ms + HASTY_STALLED_MS;
	struct shortage buffers = { held_size_of, front->held_size_max, 0, BUFFERS, NULL, NULL };

	front->scanned_ms = front->core->now_ms;
	for (struct connection *connection = front->open.oldest; connection;
	     connection = connection->younger) {
		note_progress(front, connection, is_new);
		if (!front->has_unread_pipelines || !wants_to_be_read_ahead(connection))
			continue;
		buffers.spared = buffers.missing == 0 ? connection : NULL;
		buffers.missing += INPUT_SIZE;
	}
	relieve(front, (struct shortage){ room_of, host->large_size_max,
					  host->pools.wanted + host->pools.memory.refused,
					  "closed: it held memory for values in transit", NULL,
					  host->pools.memory.leader });
	relieve(front, (struct shortage){ slots_of, FRONT_SLOTS_RESERVE, missing_slots(host),
					  "closed: it held open commands", NULL, NULL });
	relieve(front, buffers);
	host->pools.memory.refused = 0;
}

/* Answers that cannot be sent yet leave their datagrams, which every request needs. They then count as bytes that wait for clients, as the
 * places in the queues do.
 */
static void free_datagrams(struct front *front)
{
	struct front_host *host = &front->host;
	const uint64_t size_max = front->held_size_max / 2;
	struct connection *connection = proxy_is_crowded(host->proxy) ? front->open.oldest : NULL;

	for (; connection && connection->active_ms + STALL_LOOK_MS <= front->core->now_ms &&
	       proxy_aside_size(host->proxy) < size_max;
	     connection = connection->younger)
		front_slots_set_aside(&connection->session);
	front->held_size -= front->aside_size;
	front->aside_size = proxy_aside_size(host->proxy) +
			    (uint64_t)host->pools.waiter_count * FRONT_WAITER_SIZE;
	front->aside_size = RTE_MIN(front->aside_size, size_max);
	front->held_size += front->aside_size;
}

void front_stall_look(struct front *front)
{
	const struct front_host *host = &front->host;

	free_datagrams(front);
	if (front->core->now_ms >= front->scanned_ms + SCAN_MS &&
	    (host->pools.wanted + host->pools.memory.refused + missing_slots(host) > 0 ||
	     front->has_unread_pipelines))
		scan(front);
}
