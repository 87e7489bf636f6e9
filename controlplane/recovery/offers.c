/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares the members' snapshot offers, and asks for those that are missing. Offers travel only in
 * a full exchange of gossip states, so a node that waits for an offer starts such an exchange with
 * that member.
 */
#include "controlplane/recovery/offers.h"

#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/recovery/recovery_machine.h"
#include "controlplane/recovery/recovery_state.h"
#include "controlplane/table/cluster_table.h"
#include "controlplane/table/partition_goal.h"
#include "controlplane/table/table_message.h"
#include "storage/base/version.h"

/* These are the pauses between two rounds of asking members for their offers. The short one applies
 * while a partition waits for the answers. A leaving node asks once when it has no copies left, and
 * the members then tell it of their saves, so the long pause only covers a lost exchange.
 */
#define URGENT_ASK_MS 200u
#define ASK_MS 2000u
/* One round asks at most this many members. */
#define ASK_COUNT_MAX 16u
/* A leave that waits for a member's save is logged at this interval. */
#define REPORT_MS 10000u

static uint64_t owner_of(const struct cluster *cluster, uint32_t partition)
{
	return cluster_table_owner(cluster_owners(cluster), partition);
}

static bool has_trouble(const struct member *member, uint32_t troubles)
{
	return member && (member->node.health.troubles & troubles);
}

/* A rank is a version, which consists of an epoch and a counter. A counter of 0 stands for a
 * partition without writes.
 */
static bool has_items(uint64_t rank)
{
	return rank != version_make(version_epoch(rank), 0);
}

/* ---- this node's file ---- */

void recovery_offer_snapshot(struct cluster *cluster, uint32_t partition, uint64_t rank)
{
	struct recovery_offers *offers = &recovery_of(cluster)->offers;

	if (cluster_config_is_cache(cluster_config_of(cluster)))
		return;
	offers->ranks[partition] = rank;
	offers->best[partition] = MAX(rank, offers->old_versions[partition]);
}

bool recovery_offers_items(const struct cluster *cluster, uint32_t partition)
{
	return has_items(recovery_of(cluster)->offers.ranks[partition]);
}

void recovery_note_save(struct cluster *cluster, uint32_t partition, uint64_t version)
{
	recovery_of(cluster)->offers.saved_versions[partition] = version;
}

uint64_t recovery_newest_save(const struct cluster *cluster, uint32_t partition)
{
	const struct recovery_offers *offers = &recovery_of(cluster)->offers;

	return MAX(offers->saved_versions[partition], offers->heard_versions[partition]);
}

void recovery_hear_of_save(struct cluster *cluster, uint32_t partition, uint64_t version)
{
	recovery_of(cluster)->offers.heard_versions[partition] = version;
}

uint64_t recovery_heard_save(const struct cluster *cluster, uint32_t partition)
{
	return recovery_of(cluster)->offers.heard_versions[partition];
}

bool recovery_is_holder(const struct cluster *cluster, const struct node *node, uint32_t partition)
{
	const struct node_instance instance = { node->id, node->generation };

	return owner_of(cluster, partition) == node->id ||
	       partition_entry_names(cluster_entry(cluster, partition), &instance);
}

uint32_t recovery_count_unsaved(const struct cluster *cluster, const struct node *node)
{
	const bool saves_replicas = node->health.traits & NODE_TRAIT_SAVES_REPLICAS;
	uint32_t count = 0;

	if (!node->health.counts_filed)
		return 0;
	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++)
		count += saves_replicas ? recovery_is_holder(cluster, node, p)
					: owner_of(cluster, p) == node->id;
	return count - MIN(count, node->health.filed_count);
}

uint32_t recovery_saved_epoch(const struct cluster *cluster, uint32_t partition)
{
	return recovery_of(cluster)->offers.saved.epochs[partition];
}

void recovery_announce_filed(struct cluster *cluster, uint32_t count)
{
	const struct node_health health = cluster_self(cluster)->health;

	recovery_of(cluster)->filed_count = count;
	if (!health.counts_filed || health.filed_count != count)
		recovery_announce_health(cluster, &health);
}

void recovery_recall_saved_table(struct cluster *cluster)
{
	struct recovery_offers *offers = &recovery_of(cluster)->offers;
	struct node_instance saver;
	struct cluster_table *table =
		cluster_recall_table(cluster, &offers->saved.position, &saver);

	if (!table)
		return;
	offers->saved.loss = table->loss;
	offers->saved.copies = table->copies;
	for (uint32_t p = 0; p < table->partition_count; p++) {
		if (node_instance_equals(&table->entries[p].owner, &saver))
			partition_set_add(&offers->saved.own, p);
		if (table->entries[p].owner.id != saver.id)
			partition_set_add(&offers->saved.foreign, p);
		offers->saved.epochs[p] = table->entries[p].epoch;
	}
	free(table);
}

bool recovery_is_saved_replica(const struct cluster *cluster, uint32_t partition,
			       uint32_t epoch_last)
{
	const struct recovery_saved_table *saved = &recovery_of(cluster)->offers.saved;

	return saved->copies > 1 && partition_set_has(&saved->foreign, partition) &&
	       epoch_last <= saved->epochs[partition];
}

/* ---- this node's old copies ---- */

void recovery_offer_old_copy(struct cluster *cluster, uint32_t partition, uint64_t version)
{
	struct recovery_offers *offers = &recovery_of(cluster)->offers;

	/* The replica manager does not know an old copy from FILE.kept until it is given it. */
	if (offers->old_versions[partition] == version ||
	    (version == 0 && recovery_at(cluster, partition)->source == RECOVERY_LOADED_AT_START))
		return;
	offers->old_count += offers->old_versions[partition] == 0;
	offers->old_count -= version == 0;
	offers->old_versions[partition] = version;
	offers->best[partition] = MAX(offers->ranks[partition], version);
	if (!cluster_config_of(cluster)->has_snapshots)
		gossip_offer(cluster_change_gossip(cluster),
			     offers->old_count > 0 ? offers->best : NULL);
}

enum recovery_old_copy recovery_judge_old_copy(const struct cluster *cluster, uint32_t partition)
{
	return recovery_is_cleared(cluster, partition) ? recovery_at(cluster, partition)->old_copy
						       : RECOVERY_OLD_COPY_WAITS;
}

bool recovery_has_last_old_copy(const struct cluster *cluster, uint32_t partition)
{
	if (recovery_of(cluster)->offers.old_versions[partition] == 0)
		return false;
	for (uint32_t i = 0; i < COPY_COUNT_MAX; i++) {
		const struct node_instance *instance =
			partition_entry_instance(cluster_entry(cluster, partition), i);
		const struct member *member =
			membership_find(cluster_members(cluster), instance->id);

		if (member_answers(cluster, member) &&
		    member->node.generation == instance->generation)
			return false;
	}
	return true;
}

void recovery_watch_replacements(struct cluster *cluster,
				 bool (*is_being_replaced)(const void *, uint32_t),
				 const void *context)
{
	recovery_of(cluster)->is_being_replaced = is_being_replaced;
	recovery_of(cluster)->context = context;
}

bool recovery_awaits_old_copy(const struct cluster *cluster)
{
	const struct recovery *recovery = recovery_of(cluster);

	for (uint32_t p = 0; p < cluster_config_of(cluster)->partition_count; p++) {
		if (recovery_has_last_old_copy(cluster, p) && recovery->is_being_replaced &&
		    recovery->is_being_replaced(recovery->context, p))
			return true;
	}
	return false;
}

static bool has_old_copies(const struct member *member)
{
	return member && member->node.health.has_old_copies;
}

void recovery_renew_offers(struct cluster *cluster)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		if (has_old_copies(membership_living_at(cluster_members(cluster), i)))
			gossip_free_offers(cluster_change_gossip(cluster));
	}
}

/* ---- keeping a partition until its owner has saved it ---- */

/* Whether a node may drop a partition of 'rank' from its file, because the owner has saved it with
 * 'owner_rank'.
 *
 * The owner must have saved in the present epoch. Suppose that a partition moves from a to b and
 * back, and each has heard an old offer of the other. If old offers counted, each might drop the
 * partition and rely on the other's file. With this rule a file gives way only to that of a later
 * owner, however outdated the offers are.
 */
static bool replaces(const struct cluster *cluster, uint32_t partition, uint64_t owner_rank,
		     uint64_t rank)
{
	return owner_rank >= rank &&
	       version_epoch(owner_rank) >= cluster_table_epoch(cluster_owners(cluster), partition);
}

/* A row without writes is needed too, because it keeps the items of older files from coming back. */
bool recovery_needs_snapshot(const struct cluster *cluster, uint32_t partition)
{
	return recovery_of(cluster)->offers.ranks[partition] != 0 &&
	       !replaces(cluster, partition,
			 gossip_offer_of(cluster_gossip(cluster), owner_of(cluster, partition),
					 partition),
			 recovery_of(cluster)->offers.ranks[partition]);
}

static bool keeps_items_for_owner(const struct cluster *cluster, uint32_t partition)
{
	return recovery_offers_items(cluster, partition) &&
	       recovery_needs_snapshot(cluster, partition);
}

/* Adds the partitions of this node's file that the member at 'index' holds, if that member has not
 * saved all its partitions. Returns whether there are any.
 *
 * Ranks cannot tell whether a replica was saved, because a replica's rank lacks the epoch.
 */
static bool collect_unsaved_at(const struct cluster *cluster, uint32_t index,
			       struct partition_set *needed)
{
	const struct member *member = membership_living_at(cluster_members(cluster), index);
	bool has_any = false;

	if (!member || cluster_backups_wanted(cluster) == 0 ||
	    recovery_count_unsaved(cluster, &member->node) == 0)
		return false;
	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++) {
		if (!recovery_offers_items(cluster, p) ||
		    !recovery_is_holder(cluster, &member->node, p))
			continue;
		partition_set_add(needed, p);
		has_any = true;
	}
	return has_any;
}

bool recovery_lacks_replicas(const struct cluster *cluster, uint32_t partition)
{
	const struct node *backups[BACKUP_COUNT_MAX];

	return cluster_find_backups(cluster, partition, backups) < cluster_backups_wanted(cluster);
}

void recovery_collect_needed(const struct cluster *cluster, struct partition_set *needed)
{
	for (uint32_t p = 0; p < cluster_config_of(cluster)->partition_count; p++) {
		if (recovery_needs_snapshot(cluster, p) ||
		    (recovery_offers_items(cluster, p) && recovery_lacks_replicas(cluster, p)))
			partition_set_add(needed, p);
	}
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++)
		collect_unsaved_at(cluster, i, needed);
}

/* A node that is only stopped keeps the partitions in its file, and comes back. So it does not wait for a member that cannot save now. */
const struct member *recovery_find_unsaved(const struct cluster *cluster)
{
	struct partition_set needed = { { 0 } };

	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++) {
		const struct member *owner =
			membership_find(cluster_members(cluster), owner_of(cluster, p));

		if (!has_trouble(owner, NODE_TROUBLE_OFFERS) || !keeps_items_for_owner(cluster, p))
			continue;
		if (!cluster_self(cluster)->is_returning ||
		    (member_is_present(owner) && !has_trouble(owner, NODE_TROUBLE_SNAPSHOT)))
			return owner;
	}
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		if (!cluster_self(cluster)->is_returning && collect_unsaved_at(cluster, i, &needed))
			return membership_at(cluster_members(cluster), i);
	}
	return NULL;
}

/* Whether the leaving member's file has items of a partition that this node now owns and has yet to
 * save.
 */
static bool awaits_save(const struct cluster *cluster, const struct member *leaver)
{
	for (uint32_t p = partition_set_next(cluster_held(cluster), 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(cluster_held(cluster), p + 1)) {
		uint64_t rank = gossip_offer_of(cluster_gossip(cluster), leaver->node.id, p);

		if (has_items(rank) && owner_of(cluster, p) == cluster_self_id(cluster) &&
		    !replaces(cluster, p, recovery_of(cluster)->offers.ranks[p], rank))
			return true;
	}
	return false;
}

static bool has_copies(const struct cluster *cluster, uint64_t id)
{
	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++) {
		for (uint32_t i = 0; i < COPY_COUNT_MAX; i++) {
			if (partition_entry_instance(cluster_entry(cluster, p), i)->id == id)
				return true;
		}
	}
	return false;
}

bool recovery_stops_without_saves(const struct cluster *cluster, const struct node *node)
{
	return node->is_returning && cluster_backups_wanted(cluster) > 0;
}

/* A leaving member waits for saves only when all its copies are replaced. An earlier save would have to be repeated after each further move. */
bool recovery_is_save_awaited(const struct cluster *cluster, bool has_unfiled)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (member && member->node.state == NODE_LEAVING &&
		    !recovery_stops_without_saves(cluster, &member->node) &&
		    !has_copies(cluster, member->node.id) &&
		    (has_unfiled || awaits_save(cluster, member)))
			return true;
	}
	return false;
}

void recovery_tell_leavers_of_save(struct cluster *cluster)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (member && member->node.state == NODE_LEAVING &&
		    !recovery_stops_without_saves(cluster, &member->node))
			cluster_exchange(cluster, &member->node.control, GOSSIP_SCOPE_ALL,
					 (struct cluster_exchange_purpose){
						 .kind = CLUSTER_EXCHANGE_GOSSIP });
	}
}

/* ---- finding the newest file ---- */

/* Whether this node has to hear about every member's file before it takes the partition. A cache
 * prefers a miss to waiting, and an operator who claims the partition has chosen not to wait.
 */
static bool must_know_all(const struct cluster *cluster, uint32_t partition)
{
	return !cluster_config_is_cache(cluster_config_of(cluster)) &&
	       !recovery_is_after_claim(cluster, partition);
}

/* Whether the member had expired at the table's entry 'index', and has not been back since. */
static bool is_gone_since(const struct cluster *cluster, const struct member *member,
			  uint64_t index)
{
	const struct table_member *row =
		cluster_table_find(cluster_table_of(cluster), member->node.id);

	return row && row->standing == TABLE_EXPIRED && row->version <= index;
}

/* Whether the member was gone already when the partition was passed. The node that passed it has
 * then ruled that member's file out, or the operator has given it up.
 *
 * A pass says nothing about the other members, because the receiver may have lost the items that
 * it offered. For example, a passes a partition to b for its old copy, and both crash. When b is
 * back, it has nothing, and must wait for the file of a.
 */
static bool was_gone_at_pass(const struct cluster *cluster, const struct member *member,
			     uint32_t partition)
{
	return cluster_uses_table(cluster) &&
	       is_gone_since(cluster, member, cluster_table_of(cluster)->pass_versions[partition]);
}

/* Whether the member was gone already when this node saved the partition as its owner. */
static bool was_gone_at_save(const struct cluster *cluster, const struct member *member,
			     uint32_t partition)
{
	const struct raft_position *saved = &recovery_of(cluster)->offers.saved.position;

	return cluster_uses_table(cluster) &&
	       partition_set_has(&recovery_of(cluster)->offers.saved.own, partition) &&
	       raft_term_compare(saved->era, cluster_raft(cluster)->saved.base.era) == 0 &&
	       is_gone_since(cluster, member, saved->index);
}

/* Whether partitions may have had backups at any time since this node's save. That is also possible
 * with one copy today, if the number of copies has changed since the save.
 */
static bool may_have_had_backups(const struct cluster *cluster)
{
	return cluster_backups_wanted(cluster) > 0 ||
	       (cluster_uses_table(cluster) &&
		cluster_table_of(cluster)->copies_version >
			recovery_of(cluster)->offers.saved.position.index);
}

/* Whether the member's file may have newer items of the partition than this node's. There are three
 * ways: the partition has had a later epoch than this node's file knows, the member was the target
 * of a move, or it may have been a backup after this node's save. Old copies count like a file for
 * as long as their process may run.
 */
static bool may_have_newer(const struct cluster *cluster, const struct member *member,
			   uint32_t partition)
{
	return (has_trouble(member, NODE_TROUBLE_OFFERS) ||
		(has_old_copies(member) && !member_has_ended(cluster, member))) &&
	       !was_gone_at_pass(cluster, member, partition) &&
	       (recovery_of(cluster)->offers.loaded_epochs[partition] <
			cluster_table_epoch(cluster_owners(cluster), partition) ||
		node_is_importing(&member->node, partition) ||
		(may_have_had_backups(cluster) && !was_gone_at_save(cluster, member, partition)));
}

const struct member *recovery_find_absent_file(const struct cluster *cluster, uint32_t partition)
{
	if (!must_know_all(cluster, partition))
		return NULL;
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (member_is_absent(member) && member_may_serve_again(member) &&
		    may_have_newer(cluster, member, partition))
			return member;
	}
	return NULL;
}

static bool is_marked_by(const struct member *member, uint32_t partition)
{
	return node_is_importing(&member->node, partition) ||
	       node_is_migrating(&member->node, partition);
}

/* A dead member that is marked as moving the partition may still have its items. If it had
 * restarted, a record without that mark would have replaced the old one.
 */
const struct member *recovery_find_possible_holder(const struct cluster *cluster,
						   uint32_t partition)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (member_is_unreached(member) && is_marked_by(member, partition))
			return member;
	}
	return recovery_find_absent_file(cluster, partition);
}

/* Whether the member at 'index' lives and may have offers, but has not told them to this node. */
static bool is_untold(const struct cluster *cluster, uint32_t index)
{
	const struct member *member = membership_living_at(cluster_members(cluster), index);

	return (has_trouble(member, NODE_TROUBLE_OFFERS | NODE_TROUBLE_RESTORING) ||
		has_old_copies(member)) &&
	       !gossip_has_offers(cluster_gossip(cluster), index);
}

const struct member *recovery_find_untold(const struct cluster *cluster)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		if (is_untold(cluster, i))
			return membership_at(cluster_members(cluster), i);
	}
	return NULL;
}

enum recovery_file_age recovery_compare_file(const struct cluster *cluster, uint64_t id,
					     uint32_t partition, uint64_t version)
{
	uint64_t rank = gossip_offer_of(cluster_gossip(cluster), id, partition);

	if (has_items(rank) && rank > version)
		return RECOVERY_FILE_NEWER;
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (has_trouble(member, NODE_TROUBLE_OFFERS) && member->node.id == id &&
		    member_may_serve_again(member) &&
		    !gossip_has_offers(cluster_gossip(cluster), i))
			return RECOVERY_FILE_UNTOLD;
	}
	return RECOVERY_FILE_NOT_NEWER;
}

const struct member *recovery_find_awaited_offer(const struct cluster *cluster, uint32_t partition)
{
	if (recovery_stage(cluster, partition) != RECOVERY_CLEARED ||
	    !must_know_all(cluster, partition))
		return NULL;
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (is_untold(cluster, i) && may_have_newer(cluster, member, partition))
			return member;
	}
	return NULL;
}

/* A pass always skips the epoch that a failover would take: see recovery_epoch_seen(). */
bool recovery_pass_to_newer(struct cluster *cluster, uint32_t partition)
{
	const uint32_t epoch = cluster_table_epoch(cluster_owners(cluster), partition);
	struct gossip_offer offer;
	char name[NODE_NAME_SIZE];

	if (cluster_config_is_cache(cluster_config_of(cluster)) ||
	    recovery_stage(cluster, partition) != RECOVERY_CLEARED)
		return false;
	if (recovery_find_awaited_offer(cluster, partition))
		return true;
	if (!gossip_find_offer(cluster_gossip(cluster), partition, &offer) ||
	    !has_items(offer.version) ||
	    offer.version <= recovery_of(cluster)->offers.best[partition])
		return false;
	gossip_forget_offer(cluster_change_gossip(cluster), partition, offer.instance.id);
	if (recovery_pass(cluster, partition,
			  MAX(epoch + 1, recovery_epoch_seen(cluster, partition)),
			  offer.instance.id) != 0)
		return false;
	log_info(cluster_log(cluster), "cluster",
		 "gives a partition to the member whose snapshot or old copy has its newest items",
		 "partition=%u node=%s", partition,
		 membership_name(cluster_members(cluster), offer.instance.id, name));
	return true;
}

/* ---- announcing this node's health ---- */

/* Whether other members may need this node's file, which it announces as NODE_TROUBLE_OFFERS. That
 * ends when a leaving node has no copies left, and the new holders have saved its partitions.
 */
static bool may_offer(const struct cluster *cluster)
{
	if (!cluster_config_files_partitions(cluster_config_of(cluster)))
		return false;
	if (!cluster_is_leaving(cluster) || cluster_intent(cluster)->is_keeping ||
	    (cluster_self(cluster)->is_returning && recovery_of(cluster)->offers.old_count > 0))
		return true;
	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++) {
		if (owner_of(cluster, p) == cluster_self_id(cluster) ||
		    keeps_items_for_owner(cluster, p) || recovery_has_last_old_copy(cluster, p))
			return true;
	}
	return recovery_find_unsaved(cluster) != NULL;
}

/* Whether this node has snapshots and may own partitions without their items, which it announces
 * as NODE_TROUBLE_RESTORING. It assumes so until its first lease.
 */
static bool may_lack_data(const struct cluster *cluster)
{
	if (!cluster_config_of(cluster)->has_snapshots)
		return false;
	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++) {
		if (recovery_lacks_items(cluster, p))
			return true;
	}
	return !cluster_has_had_lease(cluster);
}

void recovery_announce_health(struct cluster *cluster, const struct node_health *health)
{
	const struct node_health *configured = &cluster_config_of(cluster)->self.health;
	struct node self = *cluster_self(cluster);

	self.health = *health;
	if (cluster_intent(cluster)->is_stopping)
		self.health.troubles |= NODE_TROUBLE_STOPPING;
	if (cluster_intent(cluster)->lacks_room)
		self.health.traits |= NODE_TRAIT_COPIES_DO_NOT_FIT;
	self.health.troubles &= ~(uint32_t)(NODE_TROUBLE_RESTORING | NODE_TROUBLE_OFFERS |
					    NODE_TROUBLE_VOTES_UNSAVED);
	if (cluster_has_disk_trouble(cluster))
		self.health.troubles |= NODE_TROUBLE_VOTES_UNSAVED;
	if (may_offer(cluster))
		self.health.troubles |= NODE_TROUBLE_OFFERS;
	if (cluster_is_serving(cluster))
		self.health.troubles &= ~(uint32_t)NODE_TROUBLE_FENCED;
	if (may_lack_data(cluster))
		self.health.troubles |= NODE_TROUBLE_RESTORING;
	self.health.troubles |= configured->troubles & NODE_TROUBLE_CRASHED;
	self.health.settings = configured->settings;
	self.health.traits |= configured->traits;
	self.health.has_old_copies = recovery_of(cluster)->offers.old_count > 0;
	self.health.counts_filed = cluster_config_files_partitions(cluster_config_of(cluster));
	if (self.health.counts_filed)
		self.health.traits |= NODE_TRAIT_SAVES_REPLICAS;
	self.health.filed_count = recovery_of(cluster)->filed_count;
	cluster_run(cluster, &(struct gossip_event){ .kind = GOSSIP_UPDATE_SELF, .node = &self });
}

/* ---- asking for offers ---- */

static bool has_partition_to_recover(const struct cluster *cluster)
{
	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++) {
		if (recovery_is_lost_here(cluster, p) ||
		    recovery_at(cluster, p)->claimed_epoch ==
			    cluster_table_epoch(cluster_owners(cluster), p))
			return true;
	}
	return false;
}

/* Whether the member owns a partition that this node no longer holds, and has to keep in its file
 * until the member saves it.
 */
static bool owes_save(const struct cluster *cluster, const struct member *member)
{
	if (!has_trouble(member, NODE_TROUBLE_OFFERS))
		return false;
	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++) {
		if (owner_of(cluster, p) == member->node.id && keeps_items_for_owner(cluster, p) &&
		    !recovery_is_holder(cluster, cluster_self(cluster), p))
			return true;
	}
	return false;
}

static bool owns_any(const struct cluster *cluster, const struct member *member,
		     const struct partition_set *partitions)
{
	for (uint32_t p = partition_set_next(partitions, 0);
	     p < cluster_owners(cluster)->partition_count;
	     p = partition_set_next(partitions, p + 1)) {
		if (owner_of(cluster, p) == member->node.id)
			return true;
	}
	return false;
}

/* Whether the member owns a partition that this node is taking or has handed over. */
static bool shares_move(const struct cluster *cluster, const struct member *member)
{
	const struct node *self = cluster_self(cluster);

	return owns_any(cluster, member, &self->importing_partitions) ||
	       owns_any(cluster, member, &self->migrating_partitions);
}

/* Whether this node urgently needs the state of the member at 'index'. A new era may wait for it. A
 * recovery, which 'is_vacant' indicates, needs the offers of all members. A move needs the offer of
 * its other end, in case that has restarted from a file.
 */
static bool awaits_member(const struct cluster *cluster, uint32_t index, bool is_vacant)
{
	if (cluster_era_awaits_member(cluster, index))
		return membership_living_at(cluster_members(cluster), index) != NULL;
	return is_untold(cluster, index) &&
	       (is_vacant || shares_move(cluster, membership_at(cluster_members(cluster), index)));
}

static bool awaits_any_member(const struct cluster *cluster, bool is_vacant)
{
	for (uint32_t i = 1; i < membership_index_end(cluster_members(cluster)); i++) {
		if (awaits_member(cluster, i, is_vacant))
			return true;
	}
	return false;
}

static void ask_members(struct cluster *cluster, bool is_vacant)
{
	const struct cluster_exchange_purpose purpose = { .kind = CLUSTER_EXCHANGE_GOSSIP };
	uint32_t end = membership_index_end(cluster_members(cluster)), count = 0;

	for (uint32_t turn = 0; turn < end && count < ASK_COUNT_MAX; turn++) {
		uint32_t i = recovery_of(cluster)->offers.asked =
			(recovery_of(cluster)->offers.asked + 1) % end;
		const struct member *member = membership_living_at(cluster_members(cluster), i);

		if (i == 0 || !(awaits_member(cluster, i, is_vacant) || owes_save(cluster, member)))
			continue;
		cluster_exchange(cluster, &member->node.control, GOSSIP_SCOPE_ALL, purpose);
		count++;
	}
}

/* Logs that this leaving node waits for the member 'unsaved' to save; NULL means that it waits for
 * nobody. Most waits are short, so the first line comes only after REPORT_MS.
 */
static void report_wait(struct cluster *cluster, const struct member *unsaved)
{
	uint64_t now_ms = cluster_now(cluster);

	if (unsaved && now_ms < recovery_of(cluster)->offers.report_at_ms)
		return;
	recovery_of(cluster)->offers.report_at_ms = now_ms + REPORT_MS;
	if (unsaved)
		log_warning(
			cluster_log(cluster), "cluster",
			"waits with leaving until a member has saved the partitions that it has "
			"taken over: see godwitctl snapshot status",
			"node=%s", unsaved->node.name);
}

/* Whether this node's record lacks news that others may wait for. New troubles are in no hurry, so
 * they are announced with the next health sample.
 */
static bool is_health_outdated(const struct cluster *cluster, const struct node_health *health)
{
	return may_offer(cluster) != ((health->troubles & NODE_TROUBLE_OFFERS) != 0) ||
	       (recovery_of(cluster)->offers.old_count > 0) != health->has_old_copies ||
	       ((health->troubles & NODE_TROUBLE_FENCED) && cluster_is_serving(cluster)) ||
	       ((health->troubles & NODE_TROUBLE_RESTORING) && !may_lack_data(cluster));
}

void recovery_tick_offers(struct cluster *cluster)
{
	struct recovery_offers *offers = &recovery_of(cluster)->offers;
	const struct node_health health = cluster_self(cluster)->health;
	const bool is_drained = cluster_is_in(cluster, CLUSTER_LEAVING) &&
				!has_copies(cluster, cluster_self_id(cluster));
	bool is_vacant;

	if (is_health_outdated(cluster, &health))
		recovery_announce_health(cluster, &health);
	report_wait(cluster, is_drained ? recovery_find_unsaved(cluster) : NULL);
	if (is_drained && !offers->was_drained)
		offers->asked_ms = 0;
	offers->was_drained = is_drained;
	if (cluster_now(cluster) < offers->asked_ms + URGENT_ASK_MS)
		return;
	is_vacant = recovery_find_untold(cluster) && has_partition_to_recover(cluster);
	if (cluster_now(cluster) < offers->asked_ms + ASK_MS &&
	    !awaits_any_member(cluster, is_vacant))
		return;
	offers->asked_ms = cluster_now(cluster);
	ask_members(cluster, is_vacant);
}
