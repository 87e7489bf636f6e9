/* SPDX-License-Identifier: BSD-3-Clause */
/* What a replica manager asks of its data plane, in place of the product's functions. A partition
 * is the version of its last write.
 */
#include <stdlib.h>

#include "dataplane/inspect/inspect_memory.h"
#include "storage/base/version.h"
#include "tests/model/managers/managers.h"

/* PINGs are judged as in core_peer_link.c. */
#define UNSURE_MS (PEER_LINK_URGENT_MISSED_MAX / 2 * PEER_LINK_URGENT_ASK_MS)
#define SILENT_MS (PEER_LINK_URGENT_MISSED_MAX * PEER_LINK_URGENT_ASK_MS)

static bool is_pair_cut(const struct state *state, uint32_t a, uint32_t b)
{
	return (state->sites[a].defects & DEFECT_PAIR) && b == (a + 1) % NODES;
}

/* No route leads to a member that counts as dead, or from one. */
static bool data_carries(const struct model *model, uint32_t from, uint32_t to)
{
	const struct state *state = &model->state;

	return !(state->sites[from].defects & DEFECT_DATA_OUT) && is_running(&state->sites[to]) &&
	       !(state->sites[to].defects & DEFECT_DATA_IN) && !is_pair_cut(state, from, to) &&
	       !is_pair_cut(state, to, from) && !host_takes_for_dead(&model->hosts[from], to) &&
	       !host_takes_for_dead(&model->hosts[to], from);
}

/* ---- streams ---- */

/* A COPY and its COPIED. A repeated one is no sign of life, and a new one follows as soon as it is acknowledged. */
static void exchange(const struct host *host, struct stream *stream)
{
	struct model *model = host->model;
	struct worker *other = &model->state.sites[stream->to].worker;
	bool is_answered = data_carries(model, stream->to, host->index);
	bool is_new = !stream->is_unheard || is_answered;
	uint64_t now_ms = model->state.now_ms;

	stream->is_unheard = true;
	if (!data_carries(model, host->index, stream->to))
		return;
	if (other->closed == stream->status.copy) {
		other->ignored_ms = now_ms;
		return;
	}
	if (other->taking == stream->status.copy && is_new) {
		other->version = stream->is_synced ? host->site->worker.version : other->version;
		other->is_verified |= stream->is_synced;
		other->answered_ms = now_ms;
	}
	if (!is_answered)
		return;
	stream->is_unheard = false;
	stream->status.answered_ms = now_ms;
	if (other->taking != stream->status.copy)
		stream->status.state = COPY_REFUSED;
	else if (stream->is_synced)
		stream->status.state = COPY_WHOLE;
	if (stream->status.state != COPY_WHOLE)
		return;
	stream->status.version_acked = other->version;
	stream->leased_ms = now_ms + host->lease_ms;
}

/* Whether the copies that replies wait for have just acknowledged all. */
static bool exchange_all(const struct host *host)
{
	struct stream *streams = host->site->worker.streams;
	bool is_acknowledged = true;

	for (struct stream *stream = streams; stream < streams + COPY_SLOTS; stream++) {
		if (stream->status.state != COPY_NONE && stream->status.state != COPY_REFUSED)
			exchange(host, stream);
		is_acknowledged &= !stream->is_needed ||
				   (stream->status.state == COPY_WHOLE && !stream->is_unheard);
	}
	return is_acknowledged;
}

/* With backups the streams alone must keep an owner from answering, because a node's lease may be
 * set to a minute.
 */
static bool is_serving(const struct host *host)
{
	return host->site->is_held && (host->model->copies > 1 || table_gives_lease(host));
}

/* A paused node counts: it may wake at any time. */
bool worker_may_answer(const struct host *host)
{
	const struct worker *worker = &host->site->worker;
	bool may_answer =
		!host->site->is_dead && is_serving(host) && worker->access != PARTITION_ALL_FENCED;

	for (const struct stream *stream = worker->streams; stream < worker->streams + COPY_SLOTS;
	     stream++)
		may_answer &= !stream->is_needed || (stream->status.state == COPY_WHOLE &&
						     host->model->state.now_ms < stream->leased_ms);
	return may_answer;
}

static void ping(const struct host *host, uint32_t to)
{
	struct sight *sight = &host->site->sights[to];
	bool is_answered = data_carries(host->model, host->index, to) &&
			   data_carries(host->model, to, host->index);

	sight->data_silent_ms =
		is_answered ? 0 : RTE_MIN(sight->data_silent_ms + TICK_MS, SILENT_MS);
}

static bool takes_writes(const struct host *host)
{
	return is_serving(host) && host->site->worker.access == PARTITION_BY_ROUTE;
}

static bool acknowledges_at_once(const struct host *host)
{
	return host->model->copies == 1 || (host->model->is_local && worker_may_answer(host));
}

static void execute_write(const struct host *host)
{
	struct worker *worker = &host->site->worker;

	worker->version = RTE_MAX(worker->version + 1,
				  version_make(host->site->owner.epoch, host->model->state.now_ms));
}

static void acknowledge(const struct host *host)
{
	struct state *state = &host->model->state;

	if (host->site->worker.version < state->acked)
		host->model->violation = "invariant 11: a deposed owner acknowledges a write";
	state->acked = host->site->worker.version;
	state->acked_by = host->index;
}

/* The write comes by memcached's port, so it reaches a node without data network, too. It counts as service only where other clients would. */
void worker_tick(struct host *host)
{
	struct state *state = &host->model->state;
	bool is_writing = takes_writes(host);

	for (uint32_t i = 1; i < NODES; i++)
		ping(host, (host->index + i) % NODES);
	if (is_writing)
		execute_write(host);
	if (!(exchange_all(host) || acknowledges_at_once(host)) || !is_writing)
		return;
	acknowledge(host);
	if (!(host->site->defects & DEFECT_DATA) && table_gives_lease(host))
		state->served_ms = state->now_ms;
}

/* ---- commands ---- */

static bool open_stream(const struct host *host, const struct partition_command *command)
{
	struct stream *stream = &host->site->worker.streams[command->slot];
	bool is_resumed = command->kind == PARTITION_COPY_ON;

	if (host_takes_for_dead(host, index_of(command->ipv4)))
		return false;
	*stream = (struct stream){
		.status = { .copy = command->copy,
			    .state = is_resumed ? COPY_WHOLE : COPY_SENDING },
		.to = index_of(command->ipv4),
		.is_synced = is_resumed,
		.is_needed = is_resumed,
	};
	exchange(host, stream);
	return true;
}

static bool need(const struct host *host, struct stream *stream)
{
	if (stream->status.state != COPY_WHOLE)
		return false;
	stream->is_needed = true;
	exchange(host, stream);
	return stream->status.state == COPY_WHOLE && !stream->is_unheard;
}

static bool end_sync(const struct host *host, struct stream *stream)
{
	if (stream->status.state != COPY_SENDING)
		return false;
	stream->is_synced = true;
	exchange(host, stream);
	return true;
}

/* No reply waits for a migration target, but this does. A cold one has no stream. */
static bool drain(const struct host *host, const struct stream *stream)
{
	return exchange_all(host) && (stream->status.state == COPY_NONE ||
				      (stream->status.state == COPY_WHOLE && !stream->is_unheard));
}

static void demote(struct worker *worker)
{
	for (uint32_t slot = 0; slot < COPY_SLOTS; slot++)
		worker->streams[slot] = (struct stream){ 0 };
}

static bool execute_at_owner(const struct host *host, struct partition_command *command)
{
	struct worker *worker = &host->site->worker;

	command->is_done = true;
	if (command->kind <= PARTITION_COPY_END && command->is_cold)
		return true;
	switch (command->kind) {
	case PARTITION_FREEZE:
		return true;
	case PARTITION_COPY_SYNCED:
		return end_sync(host, &worker->streams[command->slot]);
	case PARTITION_COPY_TO:
	case PARTITION_COPY_ON:
		return open_stream(host, command);
	case PARTITION_COPY_NEED:
		return need(host, &worker->streams[command->slot]);
	case PARTITION_COPY_END:
		worker->streams[command->slot] = (struct stream){ 0 };
		return true;
	case PARTITION_COPY_DRAIN:
		if (!drain(host, &worker->streams[command->slot]))
			return false;
		/* fall through */
	case PARTITION_DEMOTE:
		demote(worker);
		return true;
	default:
		abort();
	}
}

int dataplane_submit(struct dataplane *dataplane, struct partition_command *command)
{
	const struct host *host = host_of(dataplane);
	struct worker *worker = &host->site->worker;

	command->is_ok = true;
	switch (command->kind) {
	case PARTITION_BEGIN_COPY:
	case PARTITION_RESUME_COPY:
		worker->taking = command->copy;
		break;
	case PARTITION_CLOSE_COPY:
		worker->closed = worker->taking;
		/* fall through */
	case PARTITION_STOP_COPY:
		worker->taking = 0;
		command->is_done = worker->is_verified;
		break;
	case PARTITION_SHELVE:
	case PARTITION_DROP:
		*worker = (struct worker){ .closed = worker->closed, .access = worker->access };
		break;
	case PARTITION_CLEAR_SHELF:
		/* No old copy of the model is ever claimed, so a shelf keeps nothing. */
		break;
	case PARTITION_VERIFY: /* what has not come yet is too late */
		worker->taking = 0;
		command->is_done = !worker->is_verified || worker->version >= command->version;
		command->is_ok = worker->version == command->digest;
		break;
	case PARTITION_FINALIZE:
		if (host->model->is_local &&
		    (held_is(&host->manager->replica->held, BACKUP_ABANDONED) ||
		     held_is(&host->manager->replica->held, BACKUP_RELIEVING)))
			host->model->state.acked = worker->version;
		host->site->has_taken_over = true;
		host->model->takeovers++;
		break;
	default:
		command->is_ok = execute_at_owner(host, command);
	}
	command->stats.version_last = command->stats.digest = worker->version;
	command->is_finished = true;
	return 0;
}

/* If no reply waits for a copy, a last write is acknowledged just before, and is still in the stream. */
int dataplane_set_access(struct dataplane *dataplane, uint32_t partition __rte_unused,
			 enum partition_access access)
{
	const struct host *host = host_of(dataplane);

	if (acknowledges_at_once(host) && takes_writes(host)) {
		execute_write(host);
		acknowledge(host);
	}
	host->site->worker.access = access;
	return 0;
}

int dataplane_keep_copies(struct dataplane *dataplane, const struct copy_settings *settings,
			  bool has_backups __rte_unused)
{
	host_of(dataplane)->lease_ms = settings->lease_ms;
	return 0;
}

/* ---- what the worker tells ---- */

uint32_t dataplane_worker_count(const struct dataplane *dataplane __rte_unused)
{
	return 1;
}

/* The model has no limits, so every copy fits. */
struct room_need dataplane_room_needed(const struct dataplane *dataplane __rte_unused,
				       uint32_t partition __rte_unused)
{
	return (struct room_need){ 0 };
}

bool dataplane_copy_lacked_memory(const struct dataplane *dataplane __rte_unused,
				  uint32_t partition __rte_unused, uint64_t copy __rte_unused)
{
	return false;
}

enum room_limit dataplane_find_limit(const struct dataplane *dataplane __rte_unused)
{
	return ROOM_NO_LIMIT;
}

bool dataplane_sweeps_shelves(const struct dataplane *dataplane __rte_unused)
{
	return false;
}

struct peer_link *dataplane_peer_link(const struct dataplane *dataplane __rte_unused,
				      uint32_t ipv4 __rte_unused, uint64_t token __rte_unused)
{
	return NULL;
}

bool peer_flow_is_dead(const struct peer_flow_test *test __rte_unused)
{
	return false;
}

void dataplane_room(const struct dataplane *dataplane __rte_unused, uint32_t partition __rte_unused,
		    struct room *room)
{
	*room = (struct room){ 0 };
}

void dataplane_copy_status(const struct dataplane *dataplane, uint32_t partition __rte_unused,
			   uint32_t slot, struct copy_status *status)
{
	*status = host_of(dataplane)->site->worker.streams[slot].status;
}

uint64_t dataplane_copy_answered_ms(const struct dataplane *dataplane,
				    uint32_t partition __rte_unused)
{
	return host_of(dataplane)->site->worker.answered_ms;
}

/* The model's one partition gets a step in every run. test_wide covers the replica manager's
 * agenda.
 */
bool dataplane_has_troubled_stream(const struct dataplane *dataplane __rte_unused,
				   uint64_t since_ms __rte_unused)
{
	return true;
}

uint64_t dataplane_copy_ignored_ms(const struct dataplane *dataplane,
				   uint32_t partition __rte_unused)
{
	return host_of(dataplane)->site->worker.ignored_ms;
}

enum peer_reach dataplane_peer_reach(const struct dataplane *dataplane, uint32_t ipv4,
				     uint64_t token __rte_unused)
{
	const struct host *host = host_of(dataplane);
	uint32_t silent_ms = host->site->sights[index_of(ipv4)].data_silent_ms;

	if (host_takes_for_dead(host, index_of(ipv4)))
		return PEER_UNSURE;
	if (silent_ms >= SILENT_MS)
		return PEER_SILENT;
	return silent_ms > UNSURE_MS ? PEER_UNSURE : PEER_ANSWERS;
}

struct partition *dataplane_partition(const struct dataplane *dataplane,
				      uint32_t partition __rte_unused)
{
	return (struct partition *)host_of(dataplane);
}

void partition_stats(const struct partition *partition, struct partition_stats *stats)
{
	*stats = (struct partition_stats){ .version_last =
						   host_of(partition)->site->worker.version };
}

/* ---- what takes no time here, or makes no difference ---- */

uint64_t partition_export_shipped(const struct partition *partition __rte_unused)
{
	return 0;
}

uint64_t dataplane_barrier(const struct dataplane *dataplane __rte_unused)
{
	return 0;
}

bool dataplane_barrier_passed(const struct dataplane *dataplane __rte_unused,
			      uint64_t barrier __rte_unused)
{
	return true;
}

void dataplane_confirm_owner(struct dataplane *dataplane __rte_unused,
			     uint32_t partition __rte_unused, uint32_t epoch __rte_unused)
{
}

void dataplane_probe_peer(struct dataplane *dataplane __rte_unused, uint32_t ipv4 __rte_unused,
			  uint64_t token __rte_unused, uint64_t now_ms __rte_unused)
{
}

void dataplane_set_backups(struct dataplane *dataplane __rte_unused,
			   uint32_t partition __rte_unused, uint32_t count __rte_unused)
{
}
