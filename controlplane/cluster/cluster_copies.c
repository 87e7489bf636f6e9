/* SPDX-License-Identifier: BSD-3-Clause */
/* The number of copies in the members' records, and what stands between a lost partition and its next owner. */
#include "controlplane/cluster/cluster_copies.h"

#include <errno.h>

#include "controlplane/cluster/cluster_deaths.h"
#include "controlplane/cluster/cluster_doubts.h"
#include "controlplane/cluster/cluster_room.h"
#include "controlplane/cluster/cluster_state.h"

/* Between two exchanges with members that count other lives than this node. */
#define COMPARE_MS 500u
/* No poll finds a node lost within so long after it was last heard on a lane, ... */
#define UNDOUBTED_MS 750u
/* ... unless its bus has been silent for longer than this and a probe. */
#define BUS_UNDOUBTED_MS 1000u
/* A backup that was let go has learned it after so long: it asks the owner every second. */
#define DISMISSED_MS 10000u

/* ---- the setting ---- */

static const struct node *find_setting(const struct cluster *cluster)
{
	const struct node *best = gossip_self(cluster->gossip);

	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (cluster_is_counted(member) &&
		    (member->node.backups_serial > best->backups_serial ||
		     (member->node.backups_serial == best->backups_serial &&
		      member->node.backups > best->backups)))
			best = &member->node;
	}
	return best;
}

uint32_t cluster_backups_wanted(const struct cluster *cluster)
{
	return find_setting(cluster)->backups;
}

static void announce_setting(struct cluster *cluster, uint32_t backups, uint32_t serial)
{
	struct node self = *gossip_self(cluster->gossip);

	log_info(cluster->options.log, "copies", "the operator has set the number of copies",
		 "copies=%u", backups + 1);
	self.backups = backups;
	self.backups_serial = serial;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

int cluster_set_copies(struct cluster *cluster, int64_t copies, char *error)
{
	struct cluster_lack lack = { 0 };

	if (copies < 1 || copies > 1 + BACKUP_COUNT_MAX)
		return refuse(error, -EINVAL, "expected 1 to %u copies", 1 + BACKUP_COUNT_MAX);
	if (copies < cluster->config.copies_min)
		return refuse(error, -EINVAL,
			      "expected at least cluster.copies_min, %u, or no write would be "
			      "taken: lower that option on every node first",
			      cluster->config.copies_min);
	if (!cluster->config.has_bus)
		return refuse(error, -ENOTSUP, CLUSTER_TEXT_NO_BUS);
	if (!fence_is_open(&cluster->fence) || !cluster_sees_majority(cluster))
		return refuse(error, -EAGAIN,
			      "this node cannot reach a majority of the members: see godwitctl "
			      "cluster check");
	if (copies > 1 && !cluster->config.is_fencing)
		return refuse(error, -ENOTSUP,
			      "copies need cluster.fencing: majority on every node");
	if (copies - 1 > cluster_backups_wanted(cluster))
		lack = cluster_find_lack_for(cluster, (uint32_t)copies - 1);
	if (lack.node)
		return refuse(
			error, -ENOSPC,
			"the members have no room for %u copies: %s would lack %s (%s). Add a "
			"node or delete items first",
			(uint32_t)copies, lack.node->name, room_limit_lack(lack.limit),
			room_limit_option(lack.limit));
	announce_setting(cluster, (uint32_t)copies - 1, find_setting(cluster)->backups_serial + 1);
	return 0;
}

/* Every member repeats an order, so it outlives the node that got it. */
void cluster_tick_copies(struct cluster *cluster)
{
	const struct node *setting = find_setting(cluster);

	if (setting != gossip_self(cluster->gossip) && setting->backups_serial > 0)
		announce_setting(cluster, setting->backups, setting->backups_serial);
}

/* ---- votes and notes ---- */

void cluster_listen(struct cluster *cluster, struct cluster_listener listener)
{
	cluster->copies.listener = listener;
}

static void tell_listener(const struct cluster *cluster, uint64_t id,
			  const struct vote_packet *packet)
{
	const struct cluster_listener *listener = &cluster->copies.listener;

	if (listener->heard)
		listener->heard(listener->context, id, packet);
}

/* A member that votes is back, although it may count as dead for a while. Orders to give up its partitions are over. */
static void end_orders_against(struct cluster *cluster, uint64_t id)
{
	const struct partition_map *map = gossip_map(cluster->gossip);

	for (uint32_t p = 0; p < map->partition_count; p++) {
		if (partition_map_owner(map, p) == id)
			cluster->copies.forced[p] = 0;
	}
}

static void compare_with(struct cluster *cluster, const struct member *member, uint64_t *at_ms)
{
	if (cluster_now(cluster) < *at_ms)
		return;
	*at_ms = cluster_now(cluster) + COMPARE_MS;
	cluster_exchange(cluster, &member->node.control, GOSSIP_SCOPE_ALL,
			 (struct cluster_exchange_purpose){ .kind = CLUSTER_EXCHANGE_GOSSIP });
}

void cluster_hear_votes(struct cluster *cluster, const struct gossip_action *action)
{
	const struct member *member = membership_find(cluster_members(cluster), action->id);

	if (!cluster_is_counted(member))
		return;
	if (member_state(member) == MEMBER_DEAD)
		end_orders_against(cluster, action->id);
	if (action->votes->lives != membership_lives(cluster_members(cluster)))
		compare_with(cluster, member, &cluster->copies.compare_at_ms);
	tell_listener(cluster, action->id, action->votes);
}

void cluster_tell_votes(struct cluster *cluster, uint64_t id, const struct vote_packet *packet)
{
	cluster_step(cluster, &(struct gossip_event){
				      .kind = GOSSIP_TELL_VOTES, .id = id, .votes = packet });
}

bool cluster_vote(struct cluster *cluster, const struct vote_question *question,
		  struct vote_answer *answer)
{
	return gossip_vote(cluster->gossip, question, answer);
}

uint32_t cluster_find_backups(const struct cluster *cluster, uint32_t partition,
			      const struct node *backups[BACKUP_COUNT_MAX])
{
	const struct partition_entry *entry = &gossip_vote_of(cluster->gossip, partition)->accepted;
	const struct partition_map *map = gossip_map(cluster->gossip);
	uint32_t count = 0;

	if (entry->epoch < partition_map_epoch(map, partition))
		return 0;
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		const struct node_life *life = &entry->backups[i];
		const struct member *member;

		if (life->id == partition_map_owner(map, partition))
			life = &entry->owner; /* the two are changing places */
		member = membership_find(cluster_members(cluster), life->id);
		if (member && member_state(member) <= MEMBER_SUSPECT &&
		    member->node.generation == life->generation &&
		    !cluster_is_end_proven(cluster, life))
			backups[count++] = &member->node;
	}
	return count;
}

bool cluster_is_changing_places(const struct cluster *cluster, uint32_t partition)
{
	const struct partition_entry *entry = &gossip_vote_of(cluster->gossip, partition)->accepted;
	const struct node *self = gossip_self(cluster->gossip);

	return entry->backups[0].id != 0 &&
	       entry->epoch >= partition_map_epoch(gossip_map(cluster->gossip), partition) &&
	       partition_entry_names(entry, &(struct node_life){ self->id, self->generation });
}

bool cluster_may_miss_entry(const struct cluster *cluster, uint32_t partition)
{
	const struct partition_entry *entry = &gossip_vote_of(cluster->gossip, partition)->accepted;
	const struct member *owner = membership_find(cluster_members(cluster), entry->owner.id);

	if (entry->epoch == 0 || cluster_backups_wanted(cluster) == 0)
		return false;
	return !owner || member_state(owner) != MEMBER_ALIVE ||
	       owner->node.generation != entry->owner.generation ||
	       owner->node.id != partition_map_owner(gossip_map(cluster->gossip), partition);
}

uint32_t cluster_count_uncopied(const struct cluster *cluster, uint64_t id)
{
	const struct partition_map *map = gossip_map(cluster->gossip);
	const struct node *backups[BACKUP_COUNT_MAX];
	uint32_t count = 0;

	for (uint32_t p = 0; p < map->partition_count; p++)
		count += partition_map_owner(map, p) == id &&
			 cluster_find_backups(cluster, p, backups) == 0;
	return count;
}

void cluster_set_keeping(struct cluster *cluster, bool is_keeping)
{
	cluster->copies.is_keeping = is_keeping;
}

/* ---- processes that have ended ---- */

void cluster_prove_end(struct cluster *cluster, const struct node_life *life)
{
	uint64_t now_ms = cluster_now(cluster);
	uint64_t silent_ms = now_ms - membership_majority_seen_ms(cluster_members(cluster), now_ms);
	char name[NODE_NAME_SIZE];

	cluster->copies.ended[cluster->copies.ended_count++ % CLUSTER_ENDED_MAX] =
		(struct ended_life){ *life, now_ms,
				     silent_ms <= BUS_UNDOUBTED_MS + cluster->config.probe_ms };
	log_info(cluster->options.log, "copies", "the process of a member has ended", "node=%s",
		 membership_name(cluster_members(cluster), life->id, name));
	tell_listener(cluster, life->id, NULL);
}

static const struct ended_life *find_ended(const struct cluster *cluster,
					   const struct node_life *life)
{
	for (uint32_t i = 0; i < CLUSTER_ENDED_MAX && i < cluster->copies.ended_count; i++) {
		if (node_life_equals(&cluster->copies.ended[i].life, life))
			return &cluster->copies.ended[i];
	}
	return NULL;
}

bool cluster_is_end_proven(const struct cluster *cluster, const struct node_life *life)
{
	return find_ended(cluster, life) != NULL;
}

/* An owner needs no poll to let a backup go that refuses or leaves, or to replace it by the target of a move. That can be any member without a copy,
 * even a witness.
 */
static bool may_be_out_without_poll(const struct cluster *cluster, uint64_t heard_ms,
				    enum cluster_holder holder)
{
	const struct membership *members = cluster_members(cluster);
	uint64_t stayed_ms = cluster->leaving.cancelled_ms;
	uint32_t count = 0;

	if (holder != CLUSTER_HOLDER_STEADY)
		return holder != CLUSTER_HOLDER_OWNER;
	if (cluster_is_leaving(cluster) || (stayed_ms != 0 && stayed_ms + DISMISSED_MS > heard_ms))
		return true;
	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);

		count += member && (member_may_serve_again(member) ||
				    member->since_ms + DISMISSED_MS > heard_ms);
	}
	return count > 1 + cluster_backups_wanted(cluster);
}

bool cluster_go_on_without(struct cluster *cluster, uint32_t partition,
			   const struct node_life *life, uint64_t heard_ms,
			   enum cluster_holder holder)
{
	const struct ended_life *ended = find_ended(cluster, life);
	uint64_t until_ms = ended && ended->was_in_touch ? ended->at_ms : cluster_now(cluster);

	return (until_ms > heard_ms + UNDOUBTED_MS ||
		may_be_out_without_poll(cluster, heard_ms, holder)) &&
	       membership_may_have_forgotten(cluster_members(cluster), heard_ms) &&
	       cluster_doubt(cluster, partition, LOSS_FORGOTTEN_VOTE);
}

/* ---- partitions that are to be taken without their data ---- */

bool cluster_needs_vote(const struct cluster *cluster, uint32_t partition)
{
	const struct partition_vote *vote = gossip_vote_of(cluster->gossip, partition);
	uint32_t epoch = partition_map_epoch(gossip_map(cluster->gossip), partition);
	uint32_t won = cluster->copies.won[partition];

	if (won > epoch && won >= vote->promised)
		return false;
	return cluster->config.has_bus || cluster_backups_wanted(cluster) > 0;
}

/* With one copy the partition is taken in the epoch that was won, as an heir takes it. */
uint32_t cluster_epoch_seen(const struct cluster *cluster, uint32_t partition)
{
	uint32_t epoch = partition_map_epoch(gossip_map(cluster->gossip), partition);
	uint32_t won = cluster->copies.won[partition];

	if (won <= epoch)
		return epoch;
	return cluster_backups_wanted(cluster) == 0 ? won - 1 : won;
}

/* The operator's order holds as long as the partition has the same owner, and that one does not come back. */
static bool is_forced(const struct cluster *cluster, uint32_t partition)
{
	const struct partition_map *map = gossip_map(cluster->gossip);
	const struct member *owner;

	if (cluster->copies.forced[partition] != partition_map_epoch(map, partition))
		return false;
	owner = membership_find(cluster_members(cluster), partition_map_owner(map, partition));
	return cluster_is_lost_here(cluster, partition) || !owner ||
	       member_state(owner) > MEMBER_DEAD ||
	       (member_state(owner) == MEMBER_DEAD && owner->since_ms <= cluster->copies.forced_ms);
}

void cluster_force_vacancy(struct cluster *cluster, uint32_t partition)
{
	if (cluster->copies.forced_ms != cluster_now(cluster)) {
		/* Members may have saved since they last told this node, so they are asked again. */
		if (!cluster->config.self.health.settings.is_cache)
			gossip_free_offers(cluster->gossip);
		for (uint32_t p = 0; p < cluster->config.partition_count; p++) {
			if (!is_forced(cluster, p))
				cluster->copies.forced[p] = 0;
		}
	}
	cluster->copies.forced[partition] =
		partition_map_epoch(gossip_map(cluster->gossip), partition);
	cluster->copies.forced_ms = cluster_now(cluster);
}

enum cluster_vacancy cluster_vacancy(const struct cluster *cluster, uint32_t partition)
{
	struct partition_set moving;

	if (!fence_is_open(&cluster->fence) || cluster->is_excluded)
		return CLUSTER_NO_VACANCY;
	if (is_forced(cluster, partition))
		return CLUSTER_VACANCY_FORCED;
	if (!cluster_is_lost_here(cluster, partition) || !cluster_needs_vote(cluster, partition) ||
	    cluster_is_overlapped(cluster))
		return CLUSTER_NO_VACANCY;
	if (partition_set_has(&cluster->insisted, partition))
		return CLUSTER_VACANCY_FORCED;
	cluster_collect_moving(cluster, &moving);
	return partition_set_has(&moving, partition) || cluster_find_bringer(cluster, partition)
		       ? CLUSTER_NO_VACANCY
		       : CLUSTER_VACANCY_OWN;
}

bool cluster_gather_offers(const struct cluster *cluster, uint32_t partition, uint64_t since_ms)
{
	const struct member *untold = cluster_find_untold(cluster);

	if (untold && cluster_now(cluster) < since_ms + CLUSTER_GATHER_MS)
		return false;
	if (untold)
		log_warning(cluster->options.log, "copies",
			    "a member does not tell whether its snapshot has a partition that was "
			    "lost: "
			    "check that TCP reaches that member's cluster.listen",
			    "partition=%u node=%s", partition, untold->node.name);
	return true;
}

/* An order may have ended while the members voted. It is carried out all the same: they have deposed the owner, which must not serve on. */
void cluster_fill_vacancy(struct cluster *cluster, uint32_t partition, uint32_t epoch,
			  enum cluster_vacancy kind)
{
	const struct partition_map *map = gossip_map(cluster->gossip);
	bool has_deposed = kind == CLUSTER_VACANCY_FORCED &&
			   partition_map_epoch(map, partition) < epoch &&
			   partition_map_owner(map, partition) != cluster->config.self.id;

	cluster->copies.won[partition] = epoch;
	if (has_deposed || cluster->copies.forced[partition] == partition_map_epoch(map, partition))
		cluster_take_empty(cluster, partition);
}
