/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements WAIT by passes over the owning workers. A worker's first answer names its turn, which
 * follows all of the session's writes. Its later answers count the replicas that have that turn.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_wait.h"

#define TIMEOUT_MS_MAX 60000
#define REQUESTS_MAX 64u
/* The pause after a pass is a quarter of the time waited so far, up to this. */
#define PAUSE_MS_MAX UINT64_C(100)
/* A WAIT that has enough replicas waits so long for the others. */
#define LAGGING_MS 20u

struct owner {
	uint64_t turn;
	/* This identifies the node and its worker. */
	uint32_t id;
	uint32_t digest;
	uint32_t replica_count;
	/* The worker is reached through this partition. */
	uint16_t partition;
	/* All replicas of the worker's partitions have acknowledged. */
	bool is_complete;
};

struct resp_wait {
	struct front_caller caller;
	struct resp_session *session;
	int64_t wanted_count;
	int64_t timeout_ms;
	uint64_t began_ms;
	uint64_t paused_until_ms;
	/* 'owners' was made from the routes with this serial number. */
	uint64_t route_serial;
	uint32_t filter;
	/* The first 'asked_count' of 'requests' are for the owners from 'next' on. */
	uint32_t next;
	uint32_t asked_count;
	uint32_t owner_count;
	struct proxy_request requests[REQUESTS_MAX];
	struct owner owners[];
};

/* WAIT numreplicas timeout */
static struct resp_reply read_arguments(const struct resp_command *command, int64_t *wanted_count,
					int64_t *timeout_ms)
{
	if (!resp_word_number(command->words[1], wanted_count))
		return resp_error(RESP_NO_INTEGER);
	if (!resp_word_number(command->words[2], timeout_ms))
		return resp_error("ERR timeout is not an integer or out of range");
	return *timeout_ms < 0 ? resp_error("ERR timeout is negative") : resp_integer(0);
}

struct resp_reply resp_wait_at_once(const struct resp_command *command)
{
	int64_t wanted_count, timeout_ms;

	return read_arguments(command, &wanted_count, &timeout_ms);
}

static uint8_t note_answer(void *context, struct proxy_request *request)
{
	const struct resp_wait *wait = context;

	(void)request;
	front_session_answered(&wait->session->front);
	return 0;
}

size_t resp_wait_size(const struct front_host *host)
{
	return sizeof(struct resp_wait) + host->partition_count * sizeof(struct owner);
}

struct resp_reply resp_wait_begin(struct resp_session *session, const struct resp_command *command,
				  uint8_t kind)
{
	struct front_host *host = session->front.host;
	int64_t wanted_count = 0, timeout_ms = 0;
	const struct resp_reply error = read_arguments(command, &wanted_count, &timeout_ms);
	struct resp_wait *wait;
	struct resp_slot *slot;

	if (error.kind == RESP_ERROR)
		return error;
	wait = front_block_calloc(host, resp_wait_size(host));
	if (!wait)
		return resp_no_memory();
	front_block_assign(host, wait, kind);
	wait->caller.answered = note_answer;
	wait->session = session;
	wait->wanted_count = wanted_count;
	wait->timeout_ms = timeout_ms ? RTE_MIN(timeout_ms, TIMEOUT_MS_MAX) : TIMEOUT_MS_MAX;
	if (wanted_count <= 0)
		wait->timeout_ms = LAGGING_MS;
	slot = resp_session_add(session, RESP_SLOT_WAIT);
	slot->wait = wait;
	front_slot_hold(&session->front, &slot->front);
	return resp_nothing();
}

/* Returns the filter of the partitions to ask about. Earlier writes are left out if a WAIT has found
 * them at all configured replicas. That lasts until the routes change. They do so with each change of
 * the cluster's table, which must agree before an owner goes on without a replica.
 */
static uint32_t choose_filter(const struct resp_writes *writes, const struct route_table *route)
{
	if (writes->unconfirmed != 0 && writes->confirmed_serial == (uint32_t)route->serial)
		return writes->unconfirmed;
	return writes->all ? writes->all : WIRE_FILTER_ALL;
}

/* Lists the workers to ask. Returns false if an unconfirmed write may have been lost. */
static bool find_owners(struct resp_wait *wait, const struct route_table *route)
{
	const struct resp_writes *writes = &wait->session->writes;

	wait->filter = choose_filter(writes, route);
	wait->route_serial = route->serial;
	wait->owner_count = wait->next = 0;
	wait->paused_until_ms = 0;
	for (uint16_t p = 0; p < route->partition_count; p++) {
		const uint32_t node = route->owners[p];
		uint32_t id = node * WORKER_COUNT_MAX, i = 0;

		if (!wire_filter_has(wait->filter, p))
			continue;
		if (wire_filter_has(writes->unconfirmed, p) &&
		    !route_has_kept_writes(route, p, writes->since_ms))
			return false;
		if (node != WIRE_MAP_NO_OWNER)
			id += p % (uint32_t)route->nodes[node].worker_count;
		while (i < wait->owner_count && wait->owners[i].id != id)
			i++;
		if (i == wait->owner_count)
			wait->owners[wait->owner_count++] =
				(struct owner){ .id = id, .partition = p };
		wait->owners[i].digest += wire_replicas_digest(p, route->epochs[p]);
	}
	return true;
}

static void ask_owners(struct resp_wait *wait)
{
	struct front_session *front = &wait->session->front;
	uint8_t turn[sizeof(uint64_t)], value[WIRE_KEYS_SIZE + sizeof(turn)];
	const struct wire_keys question = { .slot = wait->filter,
					    .left_out = WIRE_REPLICAS_LEFT_OUT,
					    .prefix = turn,
					    .prefix_size = sizeof(turn) };
	struct wire_request_op op = { .opcode = WIRE_KEYS,
				      .key_size = WIRE_PARTITION_KEY_SIZE,
				      .value = value };

	while (wait->asked_count < RTE_MIN(REQUESTS_MAX, wait->owner_count - wait->next)) {
		const struct owner *owner = &wait->owners[wait->next + wait->asked_count];
		struct proxy_request *request = &wait->requests[wait->asked_count];

		wire_put_u64(turn, owner->turn);
		op.key = front->host->partition_keys[owner->partition];
		op.value_size = wire_keys_write(value, &question);
		request->caller = wait;
		if (proxy_has_given_share(front->host->proxy, wait->asked_count) ||
		    !proxy_ask_alone(front->host->proxy, request, &op, 0))
			return;
		front_session_await(front);
		wait->asked_count++;
	}
}

/* Ends the requests. One that was given up because the WAIT 'is_late' leaves the earlier answer. */
static void take_answers(struct resp_wait *wait, bool is_late)
{
	for (uint32_t i = 0; i < wait->asked_count; i++) {
		struct proxy_request *request = &wait->requests[i];
		struct owner *owner = &wait->owners[wait->next++];
		struct wire_keys_page page;
		const bool is_valid =
			request->outcome == PROXY_ANSWERED && request->reply.status == WIRE_OK &&
			wire_keys_page_read(&request->reply, &page) && page.epoch == owner->digest;

		if (request->outcome == PROXY_ANSWERED || !is_late) {
			owner->turn = is_valid ? request->reply.version : 0;
			owner->replica_count = is_valid ? page.count : 0;
			owner->is_complete = is_valid && page.next_slot == 0;
		}
		proxy_request_end(wait->session->front.host->proxy, request);
	}
	wait->asked_count = 0;
}

/* Returns the reply after a pass or at the timeout, or RESP_NOTHING if another pass is needed. */
static struct resp_reply end_pass(struct resp_wait *wait, uint64_t now_ms, bool is_late)
{
	const uint64_t waited_ms = now_ms - wait->began_ms;
	struct resp_writes *writes = &wait->session->writes;
	const uint32_t count_max = front_route(wait->session->front.host)->replica_count;
	const bool may_grow = waited_ms < LAGGING_MS && count_max > 0;
	/* An owner also counts the target of a migration, which only replaces another copy. */
	uint32_t count = count_max;
	bool is_complete = true;

	for (uint32_t i = 0; i < wait->owner_count; i++) {
		count = RTE_MIN(count, wait->owners[i].replica_count);
		is_complete &= wait->owners[i].is_complete;
	}
	if (is_complete && count > 0) {
		*writes = (struct resp_writes){ .all = writes->all };
		if (count == count_max)
			writes->confirmed_serial = (uint32_t)wait->route_serial;
	}
	if (is_late || (count >= wait->wanted_count && (is_complete || !may_grow)))
		return resp_integer(count);
	wait->next = 0;
	wait->paused_until_ms = now_ms + RTE_MIN(waited_ms / 4, PAUSE_MS_MAX);
	return resp_nothing();
}

struct resp_reply resp_wait_run(struct resp_wait *wait)
{
	struct front_session *front = &wait->session->front;
	const struct route_table *route = front_route(front->host);
	const uint64_t now_ms = front_now_ms(front->host);
	const bool is_first = wait->owner_count == 0;
	const bool is_late = !is_first && now_ms > wait->began_ms + (uint64_t)wait->timeout_ms;
	struct resp_reply reply = resp_nothing();

	if (front->open_count > 0) {
		for (uint32_t i = 0; is_late && i < wait->asked_count; i++)
			proxy_request_limit(&wait->requests[i], 0);
		return reply;
	}
	if (is_first) {
		wait->began_ms = now_ms;
		front_session_set_listing(front, true);
	}
	take_answers(wait, is_late);
	if ((is_first || wait->route_serial != route->serial) && !find_owners(wait, route)) {
		wait->session->writes.since_ms = 0;
		wait->session->writes.confirmed_serial = 0;
		return resp_integer(0);
	}
	if (is_late || wait->next == wait->owner_count)
		reply = end_pass(wait, now_ms, is_late);
	if (reply.kind == RESP_NOTHING && now_ms >= wait->paused_until_ms)
		ask_owners(wait);
	return reply;
}

void resp_wait_destroy(struct resp_wait *wait)
{
	take_answers(wait, true);
	front_session_set_listing(&wait->session->front, false);
	front_block_free(wait->session->front.host, wait);
}
