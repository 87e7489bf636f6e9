/* SPDX-License-Identifier: BSD-3-Clause */
/* Closes connections that hold scarce memory or reply slots without making progress. It closes none
 * unless other clients lack what they hold, or the client and the node wait for each other.
 *
 * It runs on the thread that serves the connection.
 */
#include <linux/sock_diag.h>
#include <netinet/tcp.h>

#include "dataplane/front/front_host.h"
#include "dataplane/front/front_state.h"

#define SCAN_MS 50u
#define STALLED_MS 1000u
/* When stalled connections hold half of a scarce resource, connections count as stalled after only
 * HASTY_STALLED_MS, for a period of HASTE_MS. Only a stall of the full STALLED_MS starts that
 * period, so it cannot renew itself at the cost of distant clients.
 */
#define HASTY_STALLED_MS 200u
#define HASTE_MS 3000u
/* A client that only sends, and whose commands find no more room, is closed after so long. */
#define DEADLOCK_MS 30000u
/* A silent client may keep the loan from other threads for so long. Their clients outlast that. */
#define LOAN_SILENT_MS 10000u
/* A client makes progress when it has sent or read an eighth of the bytes that it holds, or
 * PROGRESS_SIZE_MAX.
 */
#define PROGRESS_SHARE 8u
#define PROGRESS_SIZE_MAX 65536u
/* Stalled connections are closed only if together they hold at least an eighth of the scarce
 * resource.
 */
#define BLAMED_SHARE 8u
/* A connection that holds fewer bytes than this is not closed for the node's memory. */
#define WAITING_SIZE_MIN 16384u

/* Describes a scarce resource: its size, and how much of it waiting clients lack. */
struct shortage {
	uint64_t (*held_by)(const struct connection *connection);
	uint64_t size;
	uint64_t missing;
	/* The log gives this reason for closing a connection. */
	const char *name;
	/* If only one connection waits for the resource, this is it. It is not closed, because that
	 * would help nobody.
	 */
	const struct connection *spared;
	/* Other sessions wait for this one to complete its command, so its stall counts however
	 * little memory it holds. It may be NULL.
	 */
	const struct front_session *leader;
};

static uint64_t room_of(const struct connection *connection)
{
	return connection->session.dialect->held_size(&connection->session);
}

static uint64_t all_bytes_of(const struct connection *connection)
{
	return room_of(connection) + held_size_of(connection);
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

/* Updates 'progress_ms' if the client has sent or read enough, or is not being waited for. When a
 * shortage begins ('is_new'), its last activity counts as progress.
 */
static void note_progress(const struct front *front, struct connection *connection, bool is_new)
{
	if (!waits_for_client(connection))
		connection->progress_ms = front->core->now_ms;
	else if (is_new || connection->moved_size >= PROGRESS_SIZE_MAX ||
		 connection->moved_size > all_bytes_of(connection) / PROGRESS_SHARE)
		connection->progress_ms = RTE_MAX(connection->progress_ms, connection->active_ms);
	else
		return;
	connection->moved_size = 0;
}

/* Returns how much of the scarce resource the connection holds, times the milliseconds for which it
 * has stalled. Returns 0 if it has not stalled.
 */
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

/* Closes stalled connections to free a scarce resource: the worst one by weight_of(), and those of
 * more than half its weight until enough is free.
 */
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
	/* The worst of the stalled connections is closed last, because the log names only the last
	 * one.
	 */
	front_connection_kick(front, heaviest, shortage.name);
}

/* ---- the pools ---- */

static uint32_t missing_slots(const struct front_host *host)
{
	if (proxy_is_full(host->proxy))
		return FRONT_SLOTS_RESERVE;
	return FRONT_SLOTS_RESERVE - RTE_MIN(host->free_count, FRONT_SLOTS_RESERVE);
}

/* Whether the kernel has sent the client anything within so many milliseconds. A socket becomes
 * writable only when much of its buffer is free, so a slow reader may seem idle.
 */
static bool is_kernel_sending(const struct connection *connection, uint32_t within_ms)
{
	struct tcp_info info;
	socklen_t size = sizeof(info);

	return getsockopt(connection->fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
	       info.tcpi_last_data_sent < within_ms;
}

/* Closes the clients that cannot finish sending their pipelines, and will not read before that. */
static void end_deadlocks(struct front *front)
{
	struct connection *connection = front->open.oldest, *younger;

	for (; connection && connection->active_ms + DEADLOCK_MS <= front->core->now_ms;
	     connection = younger) {
		younger = connection->younger;
		if (wants_to_be_read_ahead(connection) &&
		    !is_kernel_sending(connection, DEADLOCK_MS))
			front_connection_kick(
				front, connection,
				"closed: it read no replies, and its commands found no room");
	}
}

/* Closes a client that has gone silent and alone keeps a loan here, if another thread wants that. */
static void free_loan(struct front *front)
{
	const struct front_memory_pool *memory = &front->host.pools.memory;
	struct connection *connection = front->open.oldest;

	if (memory->loan_size == 0 ||
	    !__atomic_exchange_n(&memory->loan->is_wanted, false, __ATOMIC_RELAXED))
		return;
	for (; connection && connection->active_ms + LOAN_SILENT_MS <= front->core->now_ms;
	     connection = connection->younger) {
		if (all_bytes_of(connection) > front->held_size_max / 2 &&
		    waits_for_client(connection) &&
		    !is_kernel_sending(connection, LOAN_SILENT_MS)) {
			front_connection_kick(front, connection,
					      "closed: it held memory that other threads lack");
			return;
		}
	}
}

static void scan(struct front *front)
{
	struct front_host *host = &front->host;
	const bool is_new = front->core->now_ms >= front->scanned_ms + HASTY_STALLED_MS;
	struct shortage buffers = { held_size_of, held_limit_of(front), 0, BUFFERS, NULL, NULL };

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
	free_loan(front);
	if (front->has_unread_pipelines) {
		front_memory_take_loan(host);
		end_deadlocks(front);
	}
}

/* While datagrams are scarce, this copies unsent answers out of them. Those copies and the waiters
 * count against the limit of the buffers.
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
	     front->has_unread_pipelines || host->pools.memory.loan_size > 0))
		scan(front);
}

/* ---- the node's memory ---- */

/* Returns the memory that waits for the client or for its commands, in the kernel and here. */
static uint64_t waiting_size_of(const struct connection *connection)
{
	uint32_t sizes[SK_MEMINFO_VARS] = { 0 };
	socklen_t size = sizeof(sizes);

	/* An idle socket cannot fill, so the kernel is asked about it only once. */
	if (connection->holds_little && !connection->is_readable)
		return 0;
	getsockopt(connection->fd, SOL_SOCKET, SO_MEMINFO, sizes, &size);
	/* TCP has its unsent bytes in the first of the last two, and a Unix socket in the second. */
	return held_size_of(connection) + sizes[SK_MEMINFO_RMEM_ALLOC] +
	       RTE_MAX(sizes[SK_MEMINFO_WMEM_QUEUED], sizes[SK_MEMINFO_WMEM_ALLOC]);
}

void front_stall_free_sockets(struct front *front)
{
	const uint64_t share = front->pressure.missing_size / front->node->front_count;
	struct connection *connection = front->open.oldest, *younger;

	front->pressure.missing_size = 0;
	for (uint64_t freed = 0;
	     connection && freed < share &&
	     connection->active_ms + front->pressure.stalled_ms <= front->core->now_ms;
	     connection = younger) {
		const uint64_t size = waiting_size_of(connection);

		younger = connection->younger;
		connection->holds_little = size < WAITING_SIZE_MIN;
		if (connection->holds_little)
			continue;
		freed += size;
		front_connection_kick(front, connection,
				      "closed: its socket held memory that the node lacks");
	}
}
