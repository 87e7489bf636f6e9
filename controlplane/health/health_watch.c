/* SPDX-License-Identifier: BSD-3-Clause */
/* Derives this node's health from the workers' counters, the state of the port, and the PINGs on the data network. */
#include "controlplane/health/health_watch.h"

#include <inttypes.h>
#include <rte_common.h>
#include <stdio.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/config/option_value.h"
#include "controlplane/health/sickness.h"
#include "controlplane/join/contract.h"
#include "controlplane/migration/copies/manager.h"
#include "controlplane/migration/migrator_host.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "dataplane/core/core_counters.h"
#include "dataplane/core/core_peer_link.h"
#include "dataplane/dataplane_copies.h"
#include "dataplane/inspect/inspect_memory.h"

/* A link that carries so many bytes between two looks is fast, so its queue can overflow without a
 * delay that trials would notice.
 */
#define SWAMPING_BYTES (50u << 20)
/* A port that misses frames while it takes so many is overrun. With fewer, they may be damaged. */
#define SWAMPING_FRAMES 20000u
/* The members' reports of lossy paths outlast their cause by less than this. */
#define SWAMPED_MS 10000u

bool health_event_happens(struct health_event *event, uint64_t value, uint64_t now_ms)
{
	if (value != event->value) {
		if (event->seen_ms == 0)
			event->before = event->value;
		event->value = value;
		event->seen_ms = now_ms;
	} else if (event->seen_ms != 0 && now_ms - event->seen_ms >= HEALTH_WATCH_MS) {
		event->seen_ms = 0;
	}
	return event->seen_ms != 0;
}

/* Returns the id of the living member that has a worker at the address of 'peer', or 0 if there is none. */
static uint64_t find_member(const struct cluster *cluster, const struct dataplane_peer *peer)
{
	const struct membership *membership = cluster_members(cluster);

	for (uint32_t i = 1; i < membership_index_end(membership); i++) {
		const struct member *member = membership_at(membership, i);

		if (member_is_present(member) &&
		    node_address_alias(&member->node.data) == peer->ipv4 &&
		    peer->port >= member->node.data.port &&
		    peer->port - member->node.data.port < RTE_MAX(member->node.workers, 1))
			return member->node.id;
	}
	return 0;
}

/* Whether the member counts as running. A suspicion prevents a new report of its silence, but does not end an earlier one.
 *
 * For example, the link between a and b is cut, and a has given way. One late probe through c makes a suspect b. If a then withdrew its
 * report, the leader would think that the link was repaired, and give a its partitions back.
 */
static bool is_present(const struct cluster *cluster, const struct member *member)
{
	const struct node_health *own = &cluster_self(cluster)->health;

	return member_answers(cluster, member) ||
	       (member_may_run(cluster, member) && node_health_misses(own, member->node.id));
}

static void look_at_presences(struct health_watch *watch, const struct cluster *cluster)
{
	const struct membership *membership = cluster_members(cluster);

	for (uint32_t i = 1; i < membership_index_end(membership); i++) {
		const struct member *member = membership_at(membership, i);
		struct presence *presence = &watch->presences[i];

		if (!is_present(cluster, member))
			*presence = (struct presence){ 0 };
		else if (presence->generation != member->node.generation)
			*presence = (struct presence){ .generation = member->node.generation };
		else if (presence->look_count < PEER_LINK_MISSED_MAX)
			presence->look_count++;
	}
}

/* Whether member 'id' has been running for the last PEER_LINK_MISSED_MAX looks. Only then is its silence blamed on the data
 * network. For example, a member that has just restarted has missed PINGs while it was down, although the network was fine.
 */
static bool had_time_to_answer(const struct health_watch *watch, const struct cluster *cluster,
			       uint64_t id)
{
	const struct membership *membership = cluster_members(cluster);

	for (uint32_t i = 1; i < membership_index_end(membership); i++) {
		const struct member *member = membership_at(membership, i);

		if (member && member->node.id == id)
			return watch->presences[i].look_count == PEER_LINK_MISSED_MAX;
	}
	return false;
}

static void add_silent(const struct health_watch *watch, const struct cluster *cluster,
		       struct node_health *health, uint64_t id)
{
	if (id != 0 && health->silent_count < NODE_SILENT_MAX && !node_health_misses(health, id) &&
	    had_time_to_answer(watch, cluster, id))
		health->silent[health->silent_count++] = id;
}

/* Also counts a member as silent if a replication stream waits for it. A path can carry
 * the probes and still lose the frames of a stream.
 */
static void look_at_streams(const struct health_watch *watch, const struct health_source *source,
			    struct node_health *health)
{
	const struct replica_manager *manager = migrator_manager(source->migrator);
	uint32_t count = cluster_owners(source->cluster)->partition_count;

	for (uint32_t partition = 0; partition < count; partition++)
		add_silent(watch, source->cluster, health,
			   manager_find_awaited(manager, partition));
}

static void look_at_peers(const struct health_watch *watch, const struct health_source *source,
			  struct node_health *health)
{
	struct dataplane_peer peers[NODE_SILENT_MAX];
	uint32_t count;

	dataplane_ping_peers(source->dataplane, source->now_ms);
	count = dataplane_silent_peers(source->dataplane, peers, NODE_SILENT_MAX);
	for (uint32_t i = 0; i < count; i++)
		add_silent(watch, source->cluster, health, find_member(source->cluster, &peers[i]));
}

static void tell_full(const struct full_watch *watch, const struct refusal_facts *facts)
{
	const char *option = room_limit_option(watch->limit);
	char message[160], value[OPTION_VALUE_SIZE];

	if (watch->limit == ROOM_GROUP || watch->limit == ROOM_MACHINE) {
		snprintf(message, sizeof(message),
			 "full: writes are refused; give this node more %s, set storage.eviction: "
			 "on, or add nodes",
			 option);
		log_warning(facts->log, "memory", message, "count=%" PRIu64,
			    watch->own.value - watch->own.before);
		return;
	}
	snprintf(message, sizeof(message),
		 "full: writes are refused; raise %s, set storage.eviction: on, or add nodes",
		 option);
	log_warning(facts->log, "memory", message, "count=%" PRIu64 " %s=%.64s lacks=\"%s\"",
		    watch->own.value - watch->own.before, option,
		    options_value_text(facts->options, option, value),
		    room_limit_lack(watch->limit));
}

/* Whether the node that caused the refusals still counts as full. 'count' is the number of refusals so far, and 'used_bytes' is
 * what the node's items take now.
 *
 * The node counts as full until HEALTH_WATCH_MS after the last refusal. That ends earlier if its items have shrunk from their
 * peak by more than the reserve for writes, and it is at no limit. Both are required, because scattered deletes may free no
 * slab.
 */
static bool stays_full(struct health_event *event, uint64_t count, uint64_t *peak_bytes,
		       uint64_t used_bytes, enum room_limit limit, uint64_t now_ms)
{
	*peak_bytes = RTE_MAX(*peak_bytes, used_bytes);
	if (count == event->value && limit == ROOM_NO_LIMIT &&
	    *peak_bytes - used_bytes > room_bytes_reserved(*peak_bytes, ROOM_FOR_WRITES))
		event->seen_ms = 0;
	if (health_event_happens(event, count, now_ms))
		return true;
	*peak_bytes = used_bytes;
	return false;
}

static void look_at_own_refusals(struct full_watch *watch, const struct refusal_facts *facts,
				 struct node_health *health)
{
	/* This node's own refusals are all NO_SPACE answers minus those that a backup caused. A worker counts the cause before
	 * it counts the answer, so the difference may briefly be too small, but never too large.
	 */
	uint64_t count = RTE_MAX(facts->no_space - RTE_MIN(facts->for_backup, facts->no_space),
				 watch->own.value);
	enum room_limit before = watch->limit;

	if (!stays_full(&watch->own, count, &watch->own_peak_bytes, facts->used_bytes, facts->limit,
			facts->now_ms)) {
		if (before != ROOM_NO_LIMIT)
			log_info(facts->log, "memory",
				 facts->limit == ROOM_NO_LIMIT
					 ? "there is room again"
					 : "has refused no write lately, but is still nearly full",
				 "count=%" PRIu64, watch->own.value - watch->own.before);
		watch->limit = ROOM_NO_LIMIT;
		return;
	}
	if (facts->limit != ROOM_NO_LIMIT)
		watch->limit = facts->limit;
	else if (before == ROOM_NO_LIMIT) /* A large value did not fit, or items have gone since. */
		watch->limit = facts->process_limit ?: ROOM_MEMORY;
	if (watch->limit != before)
		tell_full(watch, facts);
	health->troubles |= NODE_TROUBLE_FULL;
	health->limit = watch->limit;
	health->writes_refused = watch->own.value - watch->own.before;
}

void full_watch_look(struct full_watch *watch, const struct refusal_facts *facts,
		     struct node_health *health)
{
	struct health_event *event = &watch->for_backup;

	look_at_own_refusals(watch, facts, health);
	if (facts->backup != 0 && facts->backup != watch->backup)
		watch->backup_peak_bytes = 0;
	if (!stays_full(event, facts->for_backup, &watch->backup_peak_bytes,
			facts->backup_used_bytes, facts->backup_limit, facts->now_ms)) {
		if (watch->backup != 0)
			log_info(facts->log, "memory",
				 facts->backup_limit == ROOM_NO_LIMIT
					 ? "the replica that was full last has room again"
					 : "has refused no write lately, but a replica is still "
					   "nearly full",
				 "count=%" PRIu64, event->value - event->before);
		watch->backup = 0;
		return;
	}
	if (watch->backup == 0 && facts->backup != 0)
		log_warning(facts->log, "memory",
			    "a replica is full, so writes to the partitions that it keeps are "
			    "refused: run godwitctl cluster check to see what that node lacks",
			    "backup=%s count=%" PRIu64, facts->backup_name,
			    event->value - event->before);
	if (facts->backup != 0)
		watch->backup = facts->backup;
	health->full_backup = watch->backup;
}

static void look_at_refusals(struct health_watch *watch, const struct health_source *source,
			     const struct core_counters *sums, struct node_health *health)
{
	struct refusal_facts facts = { .no_space = sums->values[COUNT_STATUS_NO_SPACE],
				       .for_backup = sums->values[COUNT_NO_SPACE_AT_BACKUP],
				       .limit = dataplane_find_limit(source->dataplane),
				       .options = source->options,
				       .log = source->log,
				       .now_ms = source->now_ms };
	const struct membership *membership = cluster_members(source->cluster);
	const struct member *backup;
	char name[NODE_NAME_SIZE];
	struct room room;

	for (uint32_t i = 0; i < dataplane_worker_count(source->dataplane); i++) {
		const struct dataplane_peer peer = dataplane_take_full_backup(source->dataplane, i);

		if (peer.ipv4 != 0)
			facts.backup = find_member(source->cluster, &peer);
	}
	facts.backup_name = membership_name(membership, facts.backup, name);
	backup = membership_find(membership, facts.backup ? facts.backup : watch->refusals.backup);
	if (backup) {
		room = backup->node.health.room;
		facts.backup_used_bytes = room.used_bytes;
		facts.backup_limit = room_take(&room, (struct room_need){ 0 }, ROOM_FOR_WRITES);
	}
	dataplane_room(source->dataplane, DATAPLANE_ANY_PARTITION, &room);
	facts.used_bytes = room.used_bytes;
	facts.process_limit = room.spare_bytes == 0 ? room.process_limit : ROOM_NO_LIMIT;
	full_watch_look(&watch->refusals, &facts, health);
}

/* Tells placement/ the partitions' sizes, and puts this node's capacity and its use into 'health'. Each change of the record is
 * gossiped to all members, so the previous figures are repeated while the new ones are close to them.
 */
static void look_at_room(struct room *announced, const struct health_source *source,
			 struct node_health *health)
{
	struct room room;

	for (uint32_t p = 0; p < cluster_owners(source->cluster)->partition_count; p++)
		placement_note_size(source->cluster, p,
				    dataplane_room_needed(source->dataplane, p));
	dataplane_room(source->dataplane, DATAPLANE_ANY_PARTITION, &room);
	if (room.evicts)
		return;
	room.loose_bytes = 0;
	if (!room_is_close(announced, &room))
		*announced = room;
	health->room = *announced;
	placement_collect_unnamed(source->cluster, health);
}

void health_announce_room(struct cluster *cluster, struct dataplane *dataplane)
{
	const struct health_source source = { .cluster = cluster, .dataplane = dataplane };
	struct node_health health = cluster_self(cluster)->health;

	look_at_room(&(struct room){ 0 }, &source, &health);
	recovery_announce_health(cluster, &health);
}

static void look_at_counters(struct health_watch *watch, const struct health_source *source,
			     struct node_health *health)
{
	struct core_counters sums;

	dataplane_counters(source->dataplane, &sums);
	look_at_refusals(watch, source, &sums, health);
	health->troubles |= source->counted_troubles;
	health->refusals = source->refusals;
}

static uint32_t take_growth(struct port_host_bytes *last, struct port_host_bytes now)
{
	const uint32_t growth = RTE_MAX(now.received - last->received, now.sent - last->sent);

	*last = now;
	return growth;
}

uint64_t health_watch_measure_traffic(struct health_watch *watch,
				      const struct node_address *address,
				      const struct core_counters *sums, uint64_t now_ms)
{
	const uint64_t took_ms = RTE_MAX(now_ms - watch->traffic_ms, UINT64_C(1));
	const struct port_host_bytes port = { (uint32_t)sums->values[COUNT_BYTES_RECEIVED],
					      (uint32_t)sums->values[COUNT_BYTES_TRANSMITTED] };
	struct port_host_bytes interface = watch->interface_traffic;
	const uint32_t port_bytes = take_growth(&watch->port_traffic, port);
	uint32_t interface_bytes;

	port_host_read_bytes(address, &interface);
	interface_bytes = take_growth(&watch->interface_traffic, interface);
	watch->traffic_ms = now_ms;
	return UINT64_C(1000) * RTE_MAX(port_bytes, interface_bytes) / took_ms;
}

static void look_at_delays(struct health_watch *watch, const struct health_source *source,
			   const struct core_counters *sums, struct node_health *health)
{
	const struct node_address *address = &cluster_self(source->cluster)->data;
	const uint64_t bytes_per_s =
		watch->traffic_ms
			? health_watch_measure_traffic(watch, address, sums, source->now_ms)
			: SICKNESS_TRAFFIC_UNKNOWN;

	if (!sickness_judge_delays(source->cluster, source->dataplane, bytes_per_s, health))
		watch->traffic_ms = 0;
	else if (watch->traffic_ms == 0)
		health_watch_measure_traffic(watch, address, sums, source->now_ms);
}

static void look_at_port(struct health_watch *watch, const struct health_source *source,
			 struct node_health *health)
{
	struct dataplane_port_status port;
	struct core_counters sums;
	uint64_t bytes;

	dataplane_port_status(source->dataplane, &port);
	if (!port.link_up)
		health->troubles |= NODE_TROUBLE_PORT_DOWN;
	dataplane_counters(source->dataplane, &sums);
	bytes = sums.values[COUNT_BYTES_RECEIVED] + sums.values[COUNT_BYTES_TRANSMITTED];
	/* Traffic from before a fault does not count, so it must meet a lossy path. */
	if (cluster_self(source->cluster)->health.paths.symptoms[0] < PEER_STALLS)
		watch->swamped_until_ms = 0;
	if (bytes - watch->port_bytes > SWAMPING_BYTES ||
	    (port.rx_missed != watch->port_missed &&
	     sums.values[COUNT_FRAMES_RECEIVED] - watch->port_frames > SWAMPING_FRAMES))
		watch->swamped_until_ms = source->now_ms + SWAMPED_MS;
	watch->port_bytes = bytes;
	watch->port_frames = sums.values[COUNT_FRAMES_RECEIVED];
	watch->port_missed = port.rx_missed;
	look_at_delays(watch, source, &sums, health);
	sickness_look(source->cluster, source->dataplane, migrator_trials(source->migrator),
		      source->now_ms < watch->swamped_until_ms, health);
}

/* Adds whether this node is fenced, and the losses that it knows of. If it is cut off, the others learn of the fence only when
 * they hear from it again.
 */
static void look_at_cluster(const struct health_source *source, struct node_health *health)
{
	if (cluster_phase(source->cluster) >= CLUSTER_MEMBER &&
	    !cluster_is_serving(source->cluster))
		health->troubles |= NODE_TROUBLE_FENCED;
	recovery_collect_losses(source->cluster, health);
}

/* Returns the seconds that a stop needs, or 0 if cluster.handover_ms suffices. */
static uint32_t find_needed_s(const struct health_source *source, enum handover_guess guess)
{
	const uint64_t ms = migrator_handover_ms(source->migrator, guess);

	return ms > source->options->cluster_handover_ms ? (uint32_t)((ms + 999) / 1000) : 0;
}

/* Adds a warning to 'health' if a stop would take longer than cluster.handover_ms. A stop copies
 * nothing if the operator wants no hand-over, if the node is awaited, or if no member lacks a copy.
 */
static void look_at_handover(const struct health_source *source, struct node_health *health)
{
	const struct cluster *cluster = source->cluster;
	const uint32_t handover_ms = source->options->cluster_handover_ms;
	const uint32_t backups = cluster_backups_wanted(cluster);

	health->hands_over = handover_ms != 0 && !cluster_config_of(cluster)->has_snapshots;
	if (handover_ms == 0 || placement_away_ms(cluster) > 0 ||
	    cluster_count_takers(cluster, cluster_self_id(cluster), 0) <= backups)
		return;
	if (health->hands_over && backups == 0)
		health->handover_needed_s = find_needed_s(source, HANDOVER_AT_BEST);
	health->handover_likely_s = find_needed_s(source, HANDOVER_AS_USUAL);
	if (health->handover_likely_s > 0)
		health->handover_ms = handover_ms;
}

/* Adds what the members need for the progress of their work: see work_watch.h. Each change is
 * gossiped to all of them, so a size is repeated while the true one is close to it.
 */
static void look_at_copies(const struct health_source *source, struct node_health *health)
{
	const struct handover_load held = migrator_held(source->migrator);
	const uint32_t told = cluster_self(source->cluster)->health.copy_kib;
	const uint32_t kib = (uint32_t)((held.bytes / RTE_MAX(held.partitions, 1u) + 512) >> 10);

	health->copy_kib = RTE_MAX(kib, told) - RTE_MIN(kib, told) > 1 + told / 32 ? kib : told;
	health->arriving_permille = migrator_arriving_permille(source->migrator);
}

void health_watch_look(struct health_watch *watch, const struct health_source *source)
{
	struct node_health health = { .traits = source->traits };
	struct node_address seed;

	look_at_presences(watch, source->cluster);
	look_at_peers(watch, source, &health);
	look_at_streams(watch, source, &health);
	look_at_counters(watch, source, &health);
	look_at_room(&watch->room, source, &health);
	look_at_port(watch, source, &health);
	outcome_watch_look(&watch->outcomes, source->cluster, source->dataplane, watch->port_missed,
			   source->refused_clients, &health);
	lockout_watch_look(&watch->lockouts, source->removed_user_denials,
			   cluster_self_id(source->cluster), source->log, &health);
	look_at_cluster(source, &health);
	look_at_handover(source, &health);
	look_at_copies(source, &health);
	placement_collect_lack(source->cluster, &health);
	if (source->lacks_room_for_moves)
		health.troubles |= NODE_TROUBLE_MOVES_NO_MEMORY;
	if (migrator_has_move_in_doubt(source->migrator))
		health.troubles |= NODE_TROUBLE_MOVE_IN_DOUBT;
	if (source->is_stalled)
		health.troubles |= NODE_TROUBLE_STALLED;
	if (source->is_snapshot_failing)
		health.troubles |= NODE_TROUBLE_SNAPSHOT;
	if (cluster_find_stray_seed(source->cluster, &seed))
		health.traits |= NODE_TRAIT_STRAY_SEED;
	restore_notice_collect(source->cluster, &health);
	recovery_announce_health(source->cluster, &health);
	dataplane_open_reserves(source->dataplane, restore_notice_holds(source->cluster));
}
