/* SPDX-License-Identifier: BSD-3-Clause */
/* Creates hosts and sessions, logs users in, and lets a dialect parse commands and send replies. A
 * session runs until it can make no more progress. Nothing here uses a socket.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/front/front_host.h"

#include <errno.h>
#include <stdlib.h>

#include "dataplane/core/core_outbox.h"
#include "dataplane/front/front.h"

static uint8_t pass_answer(void *context, struct proxy_request *request)
{
	struct front_caller *caller = request->caller;

	(void)context;
	if (unlikely(request->is_part)) {
		proxy_transfers_note_answer(request);
		return 0;
	}
	return caller->answered(caller, request);
}

static bool start_dialect(struct front_host *host, const struct front_dialect *dialect)
{
	host->states[dialect->index] = calloc(1, dialect->state_size);
	if (!host->states[dialect->index])
		return false;
	host->pools.memory.has_stages |= dialect->builds_replies;
	host->pools.memory.borrowed_size_max += dialect->borrowed_size_max;
	if (dialect->turn) {
		assert(!host->turn);
		host->turn = dialect->turn;
	}
	if (dialect->start)
		dialect->start(host);
	return true;
}

int front_host_init(struct front_host *host, uint64_t seed)
{
	const struct core_shared *shared = host->core->shared;
	const struct proxy_world world = proxy_world_of(host->core);

	front_host_read_core(host);
	front_pools_init(&host->pools);
	host->slots = calloc(FRONT_SLOTS_MAX, FRONT_SLOT_SIZE);
	host->partition_keys = calloc(shared->partition_count, sizeof(*host->partition_keys));
	host->scratch = malloc(shared->datagram_size_max);
	if (!host->slots || !host->partition_keys || !host->scratch ||
	    proxy_create(&host->proxy, &world, seed, pass_answer, NULL) != 0)
		return -ENOMEM;
	proxy_allow_followers(host->proxy, front_slot_put_back);
	host->free_count = FRONT_SLOTS_MAX;
	proxy_transfers_init(&host->transfers, host->proxy, host->core);
	wire_partition_keys(host->partition_keys, shared->partition_count, shared->has_slots);
	for (uint32_t i = 0; i < FRONT_DIALECTS; i++) {
		const struct front_dialect *dialect = host->node->dialects[i];

		if (dialect && !start_dialect(host, dialect))
			return -ENOMEM;
	}
	return host->wait_ms ? proxy_limit_wait(host->proxy, host->wait_ms) : 0;
}

void front_host_fini(struct front_host *host)
{
	for (uint32_t i = 0; i < FRONT_DIALECTS; i++) {
		if (host->states[i] && host->node->dialects[i]->stop)
			host->node->dialects[i]->stop(host);
		free(host->states[i]);
	}
	proxy_destroy(host->proxy);
	free(host->scratch);
	free(host->partition_keys);
	free(host->slots);
}

/* Wakes the waiters that can have their memory or their time now. */
static __rte_noinline void turn_pools(struct front_host *host)
{
	struct front_pools *pools = &host->pools;

	front_waiters_drop_woken(host);
	front_pools_renew_time(pools);
	pools->is_busy = pools->waiter_count > 0 || pools->memory.silent_nodes != 0;
	if (!pools->is_busy)
		return;
	front_memory_survey(host);
	front_time_deal(host);
	front_memory_deal(host);
}

void front_host_turn(struct front_host *host)
{
	front_host_move_values(host);
	/* Sessions and the dialects' own work each get a share of time, so that neither starves the
	 * other.
	 */
	front_pools_renew_time(&host->pools);
	if (host->turn) {
		const enum front_awaits awaits = host->turn(host);

		host->is_starved = awaits != FRONT_AWAITS_EVENT;
		host->needs_turn = awaits == FRONT_AWAITS_TURN;
	}
	proxy_poll(host->proxy);
	if (proxy_open(host->proxy) > 0 || host->transfers.count > 0)
		proxy_send(host->proxy, PROXY_ALL);
	if (unlikely(host->pools.is_busy))
		turn_pools(host);
}

uint64_t front_host_due_ms(const struct front_host *host)
{
	uint64_t due_ms = proxy_due_ms(host->proxy);

	if (unlikely(host->is_starved || host->pools.is_busy))
		due_ms = RTE_MIN(due_ms, host->core->now_ms + FRONT_STARVED_MS);
	return likely(host->transfers.count == 0)
		       ? due_ms
		       : RTE_MIN(due_ms, proxy_transfers_due_ms(&host->transfers));
}

void front_session_init(struct front_session *session, struct front_host *host,
			const struct front_dialect *dialect)
{
	memset(session, 0, dialect->session_size);
	session->caller.answered = dialect->answered;
	session->dialect = dialect;
	session->host = host;
	session->counters = &host->counters[dialect->index];
	session->need = 1;
	session->busy_until_us = (uint32_t)(host->core->now_ms * 1000);
	session->order = host->node->settings.orders[dialect->variant];
	dialect->open(session);
}

/* Lets the dialect begin commands. A long pipeline that has met a limit goes on only when half of
 * its replies have left. Otherwise each answer would admit a few commands, which would travel alone.
 */
static inline struct front_parsed parse(struct front_session *session, const uint8_t *bytes,
					size_t size)
{
	const uint32_t count = session->slot_count;
	struct front_parsed parsed;
	bool has_met_limit;

	if (unlikely(session->resume_count > 0) && count > session->resume_count)
		return (struct front_parsed){ 0, session->need };
	parsed = session->dialect->parse(session, bytes, size);
	/* A session that queues for memory or time must ask again as soon as it is woken. */
	has_met_limit = count >= FRONT_LONG_PIPELINE_MIN && session->slot_count == count &&
			parsed.size == 0 && size >= parsed.need && !session->waiter;
	session->resume_count = has_met_limit ? (uint16_t)(count / 2) : 0;
	return parsed;
}

bool front_session_run(struct front_session *session, const uint8_t *bytes, size_t size,
		       size_t *done, struct front_output *output)
{
	session->is_starved = false;
	/* Without reply slots, every earlier command has taken effect and has its reply. */
	if (*done < size && !session->first && !session->waiter && !session->is_over) {
		*done += session->dialect->read_directly(session, bytes + *done, size - *done,
							 output);
		if (*done == size) {
			session->need = 1;
			return true;
		}
	}
	for (;;) {
		const struct front_parsed parsed = parse(session, bytes + *done, size - *done);
		const size_t taken = parsed.size;
		uint32_t open_count = session->open_count;
		uint32_t slot_count = session->slot_count;

		*done += taken;
		session->need = parsed.need;
		/* Writes for other workers are sent first, so that those wake up while this thread
		 * executes its own operations. With replicas they leave at the end of the turn,
		 * because each mail would cost a datagram to the replica and an acknowledgement.
		 */
		if (open_count >= FRONT_PIPELINE_MIN && taken > 0 && !session->host->is_gathering &&
		    !front_route(session->host)->keeps_copies) {
			proxy_send(session->host->proxy, PROXY_WORKERS);
			core_outbox_flush(session->host->core);
		}
		if (open_count > 0 &&
		    !(session->host->is_gathering && open_count == 1 && *done == size))
			proxy_send(session->host->proxy, PROXY_SELF);
		if (slot_count > 0) {
			const enum front_awaits awaits = session->dialect->send(session, output);

			if (awaits == FRONT_AWAITS_OUTPUT)
				return false;
			session->is_starved = awaits == FRONT_AWAITS_OTHERS;
		}
		if (size - *done < session->need && !session->first)
			return true;
		if (taken == 0 && session->open_count >= open_count &&
		    session->slot_count >= slot_count)
			return true;
	}
}

/* Returns the user whom 'proof' identifies, or NULL. A password of tcp.password_file is checked
 * only at the login, so a connection outlives a change of it.
 */
static const struct user *find_by_proof(const struct users *users, const struct user_proof *proof)
{
	static const struct user of_passwords = { .right = USER_WRITE, .has_all_keys = true };

	if (proof->kind == USER_BY_PASSWORD)
		return &of_passwords;
	return proof->kind == USER_BY_NOTHING ? NULL : users_find(users, proof);
}

enum gate_verdict front_judge(const struct core *core, struct node_address client,
			      struct node_address server, bool is_tls, const struct user *anonymous)
{
	const struct gate_client asking = {
		.address = client,
		.is_unix = front_client_is_unix(client),
		.is_of_cluster = front_client_is_local(client, server) ||
				 route_has_host(core->route, &client),
	};

	return gate_judge(&core->shared->gate, is_tls ? GATE_PORT_TCP_TLS : GATE_PORT_TCP,
			  anonymous, asking);
}

/* Returns the user whose rights a client has before it logs in, or NULL. */
static const struct user *find_guest(const struct front_session *session, const struct users *users)
{
	static const struct user guest = { .right = USER_WRITE,
					   .has_all_keys = true,
					   .name = "(guest)" };
	const struct user *anonymous = users_find_anonymous(users);
	const enum gate_verdict verdict = front_judge(session->host->core, session->client,
						      session->server, session->is_tls, anonymous);

	if (!gate_needs_no_login(verdict))
		return NULL;
	return anonymous || verdict == GATE_OPEN ? anonymous : &guest;
}

/* Looks the session's user up in 'users'. A client whose secret was removed is disconnected,
 * because clients log in again only on a new connection.
 */
void front_session_find_user(struct front_session *session, const struct users *users)
{
	const struct user *user = find_by_proof(users, &session->proof);

	session->is_over |= session->is_known && !user;
	session->is_known = user != NULL;
	session->user = user || session->is_over ? user : find_guest(session, users);
	session->users_serial = users->serial;
}

static void note_removed(const struct front_session *session, const struct user *removed,
			 const char *command)
{
	client_refusal_note_by(
		&session->host->refusals[session->dialect->index][FRONT_REFUSAL_REMOVED],
		session->client, "not authenticated", removed, command);
}

bool front_session_log_in(struct front_session *session, const struct users *users,
			  const uint8_t *text, uint32_t size)
{
	const struct user *user = users_find_by_login(users, text, size);
	const struct user *removed =
		!user && users->removed ? users_find_by_login(users->removed, text, size) : nullptr;

	front_count(session->counters, FRONT_COUNT_AUTH_CMDS);
	session->has_removed_secret = removed != nullptr;
	if (removed)
		note_removed(session, removed, "auth");
	if (!user) {
		front_count(session->counters, FRONT_COUNT_AUTH_ERRORS);
		return false;
	}
	session->proof = user->proof;
	front_session_find_user(session, users);
	return true;
}

void front_session_log_out(struct front_session *session)
{
	session->proof = (struct user_proof){ USER_BY_NOTHING, { 0 } };
	session->is_known = false;
	session->users_serial = 0;
}

const struct user *front_session_shown_user(const struct front_session *session)
{
	const struct users *users = front_users_of(session->host);

	if (!users)
		return NULL;
	return session->users_serial == users->serial ? session->user
						      : find_by_proof(users, &session->proof);
}

void front_note_flush(const struct front_session *session, const char *command)
{
	struct core *core = session->host->core;

	client_flushes_note(&core->flushes, session->client, session->dialect->name,
			    front_session_shown_user(session), command, core->now_ms);
}

/* Counts a command that was refused for lack of a login, if the client once had a valid one. The
 * session still has that proof if it was a certificate, or if the connection is older than the
 * removal.
 */
static void count_if_removed(const struct front_session *session, const char *command)
{
	const struct users *users = front_users_of(session->host);
	const struct user *removed =
		users && !session->is_known ? users_find_removed(users, &session->proof) : nullptr;

	if (removed)
		note_removed(session, removed, command);
	if (removed || session->has_removed_secret)
		core_count(&session->host->core->counters, COUNT_REMOVED_USER_DENIALS);
}

void front_count_refusal(struct front_session *session, enum front_refusal_kind kind,
			 const char *answer, const char *command)
{
	front_count(session->counters, FRONT_COUNT_ERRORS);
	front_count_add(session->counters, FRONT_COUNT_DENIED, kind == FRONT_REFUSAL_DENIED);
	if (kind == FRONT_REFUSAL_LOGIN)
		count_if_removed(session, command);
	front_note_refusal(session, kind, answer, command);
}

void front_note_refusal(const struct front_session *session, enum front_refusal_kind kind,
			const char *answer, const char *command)
{
	client_refusal_note_by(&session->host->refusals[session->dialect->index][kind],
			       session->client, answer, front_session_shown_user(session), command);
}
