/* SPDX-License-Identifier: BSD-3-Clause */
/* Turns the workers' sessions and sampled senders into rows of a census. */
#include "dataplane/inspect/inspect_clients.h"

#include "dataplane/dataplane_state.h"
#include "dataplane/transport/transport_client_seal.h"
#include "dataplane/worker/request_watch.h"

static_assert(CLIENT_SILENT_MS >= TICKET_LIFETIME_S_MAX * UINT64_C(1000),
	      "the client of a silent session has to log in again");

/* The rows of one protocol are recognized by the address of its name. */
static const char protocol[] = "data";

/* Holds what one slice of a walk needs. */
struct slice {
	struct census_table table;
	/* This is NULL if the node has no users. */
	const struct users *users;
	uint64_t now_ms;
};

/* Only the control thread replaces the users, so it reads them without RCU. */
const struct users *dataplane_users(const struct dataplane *dp)
{
	return dp->shared->access ? dp->shared->access->users : nullptr;
}

/* A worker's clock may be a little ahead of the control thread's. */
static uint64_t ms_since(uint64_t then_ms, uint64_t now_ms)
{
	return now_ms - RTE_MIN(then_ms, now_ms);
}

static struct census_client describe_client(const struct slice *slice, struct node_address address,
					    const struct user_proof *proof)
{
	const struct user *user = slice->users ? users_find(slice->users, proof) : nullptr;
	struct census_client client = { .address = address, .protocol = protocol };

	census_client_set_user(&client, user);
	if (slice->users && !user)
		snprintf(client.user, sizeof(client.user), "%s",
			 proof->kind == USER_BY_NOTHING ? "(guest)" : "(removed)");
	if (slice->users && !user && proof->kind == USER_BY_SECRET)
		client.secret = CENSUS_SECRET_REMOVED;
	return client;
}

static void add_sample(void *context, const struct request_sender *sample, uint64_t per_second)
{
	const struct slice *slice = context;
	struct census_client client = describe_client(slice, sample->address, &sample->proof);

	client.requests = per_second;
	census_table_add(slice->table, client);
}

static void add_session(const struct slice *slice, const struct core *core, uint32_t slot)
{
	const struct user_proof *proof = &(struct user_proof){ .kind = USER_BY_NOTHING };
	struct census_client client;
	struct session_copy session;

	if (!session_read(core->sessions, slot, &session))
		return;
	if (session.is_sealed)
		proof = client_seal_proof(core, session.id | WIRE_SESSION_SEALED, session.token);
	/* The worker is granting or replacing the session just now. */
	if (!proof)
		return;
	client = describe_client(slice, session.client, proof);
	client.connection_count = 1;
	client.held_size = SESSION_BYTES + (session.is_sealed ? CLIENT_SEAL_SESSION_BYTES : 0);
	client.idle_ms = ms_since(session.touched_ms, slice->now_ms);
	client.is_silent = client.idle_ms >= CLIENT_SILENT_MS;
	census_table_add(slice->table, client);
}

void dataplane_end_client_period(struct dataplane *dp, uint64_t ms)
{
	for (uint32_t i = 0; i < dp->shared->worker_count; i++) {
		const struct core *core = dp->shared->cores[i];

		request_senders_end_period(&core->watch->senders, request_watch_datagrams(core),
					   ms);
	}
}

/* The samples come first, so that the busy clients have their rows before a table can be full. */
bool dataplane_walk_clients(const struct dataplane *dp, struct reader *reader,
			    struct client_walk *walk, struct census_table table)
{
	const struct core_shared *shared = dp->shared;
	struct slice slice = { table, dataplane_users(dp), dataplane_now_ms(dp) };
	uint32_t work = 0;

	while (work < CLIENT_WALK_SLICE && walk->sampled_count < shared->worker_count)
		work += request_senders_each(&shared->cores[walk->sampled_count++]->watch->senders,
					     add_sample, &slice);
	reader_online(reader);
	for (; work < CLIENT_WALK_SLICE && walk->worker < shared->worker_count; work++) {
		const struct core *core = shared->cores[walk->worker];

		if (walk->slot < session_slot_end(core->sessions)) {
			add_session(&slice, core, walk->slot++);
		} else {
			walk->worker++;
			walk->slot = 0;
		}
	}
	reader_offline(reader);
	return walk->worker == shared->worker_count;
}

uint64_t dataplane_client_history_ms(const struct dataplane *dp)
{
	uint64_t since_ms = dp->shared->started_ms;

	for (uint32_t i = 0; i < dp->shared->worker_count; i++)
		since_ms = RTE_MAX(since_ms, session_replaced_ms(dp->shared->cores[i]->sessions));
	return ms_since(since_ms, dataplane_now_ms(dp));
}
