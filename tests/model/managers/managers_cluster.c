/* SPDX-License-Identifier: BSD-3-Clause */
/* What a replica manager asks of its cluster, in place of the product's functions. Members never
 * restart, join or leave.
 */
#include <stdlib.h>
#include <string.h>

#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/membership/node_session.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/wire/wire_format.h"
#include "dataplane/wire/wire_opcode.h"
#include "tests/model/managers/managers.h"

#define SUSPECT_MS 1000u
#define DEAD_MS 3000u
#define RUNS_MAX 32u
/* So short that a cold attempt follows a silent stream while the search still has choices. */
#define SILENCE_MS 2000u

/* ---- the bus ---- */

bool bus_reaches(const struct state *state, uint32_t to)
{
	return is_running(&state->sites[to]) && !(state->sites[to].defects & DEFECT_BUS_IN);
}

bool bus_carries(const struct state *state, uint32_t from, uint32_t to)
{
	return !(state->sites[from].defects & DEFECT_BUS_OUT) && bus_reaches(state, to);
}

struct message *bus_enqueue(struct state *state, enum message_kind kind, uint32_t from, uint32_t to)
{
	struct message *message = &state->queue[state->queue_count];

	if (state->queue_count++ == QUEUE_MAX)
		abort();
	memset(message, 0, sizeof(*message));
	message->kind = kind;
	message->from = from;
	message->to = to;
	return message;
}

/* With what the message says still to be filled in; NULL: it is lost. */
static struct message *post(const struct host *host, uint64_t id, enum message_kind kind)
{
	struct state *state = &host->model->state;

	if (!bus_carries(state, host->index, index_of(id)))
		return NULL;
	return bus_enqueue(state, kind, host->index, index_of(id));
}

void cluster_tell_notes(struct cluster *cluster, uint64_t id, const struct note_packet *packet)
{
	struct message *message;

	for (uint32_t i = 0; i < packet->note_count; i++) {
		if ((message = post(host_of(cluster), id, MESSAGE_NOTE)))
			message->note = packet->notes[i];
	}
}

/* ---- members ---- */

bool host_suspects(const struct host *host, uint32_t index)
{
	return host->site->sights[index].bus_silent_ms >= SUSPECT_MS;
}

bool host_takes_for_dead(const struct host *host, uint32_t index)
{
	return host->site->sights[index].bus_silent_ms >= DEAD_MS;
}

static void show_site(struct host *host)
{
	for (struct member *member = host->members; member < host->members + NODES; member++) {
		const struct sight *sight = &host->site->sights[index_of(member->node.id)];

		member->node.health.troubles = sight->troubles;
		member->node.health.is_sick = sight->is_sick;
		member->machine.state = sight->bus_silent_ms >= DEAD_MS      ? MEMBER_DEAD
					: sight->bus_silent_ms >= SUSPECT_MS ? MEMBER_SUSPECT
									     : MEMBER_ALIVE;
	}
	host->held.words[0] = host->site->is_held;
}

void host_gossip(struct host *host)
{
	const struct state *state = &host->model->state;

	for (uint32_t i = 0; i < NODES; i++) {
		const struct site *other = &state->sites[i];
		struct sight *sight = &host->site->sights[i];

		if (i != host->index &&
		    !(bus_carries(state, host->index, i) && bus_carries(state, i, host->index))) {
			sight->bus_silent_ms = RTE_MIN(sight->bus_silent_ms + TICK_MS, DEAD_MS);
			continue;
		}
		sight->bus_silent_ms = 0;
		sight->troubles = other->defects & DEFECT_LINK ? NODE_TROUBLE_PORT_DOWN : 0;
		sight->is_sick = (other->defects & DEFECT_SICK) != 0;
	}
}

const struct member *membership_at(const struct membership *membership, uint32_t index)
{
	return &host_of(membership)->members[index];
}

const struct member *membership_find(const struct membership *membership, uint64_t id)
{
	const struct host *host = host_of(membership);

	return id == 0 ? NULL : &host->members[(index_of(id) + NODES - host->index) % NODES];
}

uint32_t membership_index_end(const struct membership *membership __rte_unused)
{
	return NODES;
}

const char *membership_name(const struct membership *membership __rte_unused,
			    uint64_t id __rte_unused, char text[NODE_NAME_SIZE])
{
	text[0] = '\0';
	return text;
}

uint64_t node_session_token(const struct node *from, const struct node *to)
{
	return from->id << 3 ^ to->id;
}

const struct node *gossip_self(const struct gossip *gossip)
{
	return &host_of(gossip)->members[0].node;
}

const struct membership *gossip_membership(const struct gossip *gossip)
{
	return (const struct membership *)gossip;
}

bool cluster_sees_majority(const struct cluster *cluster)
{
	const struct host *host = host_of(cluster);

	return host->model->state.now_ms <= host->site->current_ms + MEMBERSHIP_MAJORITY_WINDOW_MS;
}

bool cluster_is_serving(const struct cluster *cluster)
{
	return cluster_has_lease(cluster);
}

bool cluster_has_lease(const struct cluster *cluster)
{
	return table_gives_lease(host_of(cluster));
}

bool cluster_is_end_proven(const struct cluster *cluster, const struct node_instance *instance)
{
	return instance->id != 0 &&
	       host_of(cluster)->site->sights[index_of(instance->id)].has_ended;
}

/* No node of the model starts again, and none has a snapshot. */
bool cluster_has_overlap(const struct cluster *cluster __rte_unused, uint64_t id __rte_unused)
{
	return false;
}

bool cluster_is_cache(const struct cluster *cluster __rte_unused)
{
	return false;
}

bool recovery_note_maybe_stale(struct cluster *cluster __rte_unused,
			       uint32_t partition __rte_unused, enum loss_cause cause __rte_unused)
{
	return false;
}

bool cluster_may_all_be_stale(const struct cluster *cluster __rte_unused)
{
	return false;
}

void cluster_note_stale_dropped(struct cluster *cluster __rte_unused)
{
}

/* These two notes serve the reports, which the model leaves out. */
void cluster_note_hand_over(struct cluster *, uint32_t, bool)
{
}

void cluster_note_takeover(struct cluster *, uint32_t, bool)
{
}

const struct partition_goal *placement_goal(const struct cluster *cluster __rte_unused,
					    uint32_t partition __rte_unused)
{
	return NULL;
}

const struct table_plan *placement_plan(const struct cluster *cluster __rte_unused)
{
	static const struct table_plan none;

	return &none;
}

uint64_t placement_next_owner(const struct cluster *cluster __rte_unused,
			      uint32_t partition __rte_unused)
{
	return 0;
}

/* The model's move is made by hand, so it has no goal to lose. */
void placement_set_goal(struct cluster *cluster __rte_unused, uint32_t partition __rte_unused,
			const struct partition_goal *goal __rte_unused)
{
	abort();
}

struct partition_goal placement_home(const struct cluster *cluster __rte_unused,
				     uint32_t partition __rte_unused)
{
	return (struct partition_goal){ 0 };
}

void placement_watch_absence(struct cluster *cluster __rte_unused)
{
}

uint64_t placement_awaited(const struct cluster *cluster __rte_unused)
{
	return 0;
}

enum recovery_file_age recovery_compare_file(const struct cluster *cluster __rte_unused,
					     uint64_t id __rte_unused,
					     uint32_t partition __rte_unused,
					     uint64_t version __rte_unused)
{
	return RECOVERY_FILE_NOT_NEWER;
}

/* ---- owners ---- */

const struct cluster_table *cluster_owners(const struct cluster *cluster)
{
	return cluster_table_of(cluster);
}

const struct partition_set *cluster_held(const struct cluster *cluster)
{
	return &host_of(cluster)->held;
}

void recovery_hold(struct cluster *cluster, uint32_t partition __rte_unused, bool is_held)
{
	host_of(cluster)->site->is_held = is_held;
	host_of(cluster)->site->is_outdated = false;
	show_site(host_of(cluster));
}

/* ---- what never changes here ---- */

/* Every node of the model has a bus. */
void recovery_renew_alone(struct cluster *cluster __rte_unused, uint32_t partition __rte_unused)
{
	abort();
}

const struct gossip *cluster_gossip(const struct cluster *cluster)
{
	return (const struct gossip *)cluster;
}

const struct cluster_config *cluster_config_of(const struct cluster *cluster)
{
	return &host_of(cluster)->model->config;
}

uint32_t cluster_backups_wanted(const struct cluster *cluster)
{
	return host_of(cluster)->model->copies - 1;
}

enum cluster_phase cluster_phase(const struct cluster *cluster __rte_unused)
{
	return CLUSTER_MEMBER;
}

bool cluster_is_about_to_end(const struct cluster *cluster __rte_unused)
{
	return false;
}

void cluster_set_claiming(struct cluster *cluster __rte_unused, bool is_claiming __rte_unused)
{
}

void cluster_publish(struct cluster *cluster __rte_unused)
{
}

void cluster_set_keeping(struct cluster *cluster __rte_unused, bool is_keeping __rte_unused)
{
}

enum recovery_reason recovery_reason(const struct cluster *cluster __rte_unused,
				     uint32_t partition __rte_unused)
{
	return RECOVERY_NO_REASON;
}

enum recovery_stage recovery_stage(const struct cluster *cluster __rte_unused,
				   uint32_t partition __rte_unused)
{
	return RECOVERY_IDLE;
}

void recovery_offer_old_copy(struct cluster *cluster __rte_unused, uint32_t partition __rte_unused,
			     uint64_t version __rte_unused)
{
}

uint64_t recovery_newest_save(const struct cluster *cluster __rte_unused,
			      uint32_t partition __rte_unused)
{
	return 0;
}

void recovery_hear_of_save(struct cluster *cluster __rte_unused, uint32_t partition __rte_unused,
			   uint64_t version __rte_unused)
{
}

bool recovery_has_last_old_copy(const struct cluster *cluster __rte_unused,
				uint32_t partition __rte_unused)
{
	return false;
}

void recovery_watch_replacements(struct cluster *cluster __rte_unused,
				 bool (*is_being_replaced)(const void *, uint32_t) __rte_unused,
				 const void *context __rte_unused)
{
}

/* The model has no snapshots, for which alone this matters. */
bool partition_is_copy(const struct partition *partition __rte_unused)
{
	return false;
}

bool partition_is_merging(const struct partition *partition __rte_unused)
{
	return false;
}

enum recovery_old_copy recovery_judge_old_copy(const struct cluster *cluster __rte_unused,
					       uint32_t partition __rte_unused)
{
	return RECOVERY_OLD_COPY_WAITS;
}

void recovery_begin(struct cluster *cluster __rte_unused, uint32_t partition __rte_unused)
{
	abort();
}

uint64_t cluster_stopped_at_ms(const struct cluster *cluster __rte_unused,
			       const struct member *member __rte_unused)
{
	abort();
}

/* ---- the replica manager ---- */

void cluster_listen(struct cluster *cluster, struct cluster_listener listener)
{
	host_of(cluster)->listener = listener;
}

void host_run(struct host *host)
{
	struct site *site = host->site;
	uint32_t runs = 0;

	show_site(host);
	if (site->is_wanting && site->is_held) {
		move_target_end(host->manager, 0, MIGRATION_NO_REASON);
		site->is_wanting = false;
	}
	do
		manager_run(host->manager);
	while (manager_wait_us(host->manager) < 1000 && ++runs < RUNS_MAX);
}

void host_take(struct host *host, const struct message *message)
{
	static struct note_packet packet = { .note_count = 1 };

	if (message->kind == MESSAGE_TABLE) {
		table_take_news(host, &message->news);
		host->listener.heard(host->listener.context, 0, NULL);
		host_run(host);
		return;
	}
	packet.notes[0] = message->note;
	show_site(host);
	host->listener.heard(host->listener.context, id_of(message->from), &packet);
	host_run(host);
}

void host_prove_end(struct host *host, uint32_t index)
{
	host->site->sights[index].has_ended = true;
	host->listener.heard(host->listener.context, id_of(index), NULL);
	host_run(host);
}

void host_operate(const struct host *host)
{
	const struct replica *replica = host->manager->replica;
	struct site *site;
	uint32_t other;

	if (!replica_has_move_target(replica))
		return;
	other = index_of(replica->held.peer.instance.id);
	site = &host->model->state.sites[other];
	if (!host_takes_for_dead(host, other) || !(site->is_dead || host->model->is_hasty))
		return;
	site->is_given_up |= !site->is_dead;
	move_insist(host->manager, 0);
}

static uint64_t now_ms(void *context)
{
	return host_of(context)->model->state.now_ms;
}

/* Numbers of copies: each is another one. */
static void random_bytes(void *context, void *bytes, size_t size)
{
	const struct host *host = context;
	uint64_t number = ++host->site->numbers_drawn << 8 | host->index << 1;

	memcpy(bytes, &number, RTE_MIN(size, sizeof(number)));
}

static void wake(void *context __rte_unused)
{
}

static struct node describe(const struct model *model, uint32_t index)
{
	return (struct node){
		.id = id_of(index),
		.generation = 1,
		.state = NODE_ACTIVE,
		.features = WIRE_FEATURES_OF_MEMBERS,
		.data = node_address_ipv4((uint32_t)id_of(index), 1),
		.weight = model->has_witness && index == NODES - 1 ? 0 : NODE_WEIGHT_DEFAULT,
	};
}

static enum trial_result try_pipe(void *context __rte_unused, uint64_t node __rte_unused)
{
	return TRIAL_HAS_PASSED;
}

void host_init(struct model *model, uint32_t index)
{
	static const struct migration_options migration = { .silence_ms_max = SILENCE_MS };
	struct host *host = &model->hosts[index];
	const struct manager_options options = {
		.cluster = (struct cluster *)host,
		.dataplane = (struct dataplane *)host,
		.world = &host->world,
		.log = &host->log,
		.sending_max = BACKUP_COUNT_MAX,
		.giving_max = 1,
		.syncs = &host->syncs,
		.host = { .context = host, .wake = wake, .try_pipe = try_pipe },
	};

	host->model = model;
	host->index = index;
	host->site = &model->state.sites[index];
	host->site->owner = (struct partition_owner){ .epoch = 1, .owner = id_of(0) };
	host->site->is_held = index == 0;
	host->world =
		(struct world){ .now_ms = now_ms, .random_bytes = random_bytes, .context = host };
	host->log = (struct log){ stderr, LOG_LEVEL_ERROR, &host->world };
	host->syncs = (struct full_syncs){ .options = &migration };
	for (uint32_t i = 0; i < NODES; i++)
		host->members[i].node = describe(model, (index + i) % NODES);
	host->manager = manager_create(&options);
	/* it makes its roles when it first has work, and the search needs them at once */
	if (!host->manager || !manager_make_roles(host->manager))
		abort();
	manager_wake(host->manager, 0);
}
