/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts work in thousandths of a copy, and turns these into bytes only for a report. */
#include "controlplane/health/work_watch.h"

#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/resize.h"
#include "controlplane/join/contract.h"
#include "controlplane/placement/contract.h"

/* A record may still count a copy as unfinished for so long after the table has named it. */
static constexpr uint64_t RECORD_AGE_MS = 2000;
/* The rate is the mean since the oldest of so many samples. */
static constexpr uint32_t SAMPLE_COUNT = 20;
static constexpr uint64_t SAMPLE_MS = 1000;

enum purpose { FOR_REBALANCE, FOR_REPAIR, FOR_JOIN, FOR_LEAVE };

/* Holds what one look has found in the table. */
struct tally {
	uint32_t copies_gained;
	uint32_t copies_due;
	uint32_t partitions_left;
	/* Some partition has too few copies, apart from any plan. */
	bool lacks_copies;
};

/* Holds one piece of work, from the first copy that is due until the last. */
struct work {
	enum purpose purpose;
	uint64_t node;
	uint32_t copies_done;
	uint64_t copy_bytes;
	/* This includes the unfinished copies, and never falls. */
	uint64_t done_permille;
	/* The table has last shown progress at this time. */
	uint64_t stepped_ms;
	/* The unfinished copies have got so far at most since then. */
	uint64_t arriving_permille_max;
	uint32_t sample_count;
	struct sample {
		uint64_t at_ms;
		uint64_t done_permille;
	} samples[SAMPLE_COUNT];
};

struct work_watch {
	uint64_t looked_ms;
	/* This node has been in this phase since this time, which is 0 before the first look. */
	enum cluster_phase phase;
	uint64_t phase_ms;
	bool has_formed;
	/* This taker has owned nothing at the last look, or it is 0. */
	uint64_t newcomer;
	struct tally tally;
	struct work work;
	uint64_t advanced_ms;
	struct partition_goal holders[PARTITION_COUNT_MAX];
};

struct work_watch *work_watch_create()
{
	return calloc(1, sizeof(struct work_watch));
}

/* ---- what is due ---- */

static const struct member *find_member(const struct cluster *cluster, uint64_t id)
{
	return membership_find(cluster_members(cluster), id);
}

/* Returns the running nodes that have the partition, without gaps. */
static struct partition_goal find_holders(const struct cluster *cluster, uint32_t partition)
{
	const struct node_instance *owner = &cluster_entry(cluster, partition)->owner;
	const struct member *member = find_member(cluster, owner->id);
	const struct node *backups[BACKUP_COUNT_MAX];
	const uint32_t backup_count = cluster_find_backups(cluster, partition, backups);
	struct partition_goal holders = {};
	uint32_t count = 0;

	if (member_may_run(cluster, member) && member->node.generation == owner->generation)
		holders.nodes[count++] = owner->id;
	for (uint32_t i = 0; i < backup_count; i++)
		holders.nodes[count++] = backups[i]->id;
	return holders;
}

static uint32_t count_others(const struct partition_goal *nodes, const struct partition_goal *known)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < COPY_COUNT_MAX; i++)
		count += nodes->nodes[i] != 0 && !partition_goal_names(known, nodes->nodes[i]);
	return count;
}

/* Most suspicions are wrong, so a suspect's copies count until a repair has begun. */
static uint32_t count_staying(const struct cluster *cluster, const struct partition_goal *holders)
{
	const bool is_repairing = cluster_work_watch(cluster)->work.purpose == FOR_REPAIR;
	uint32_t count = 0;

	for (uint32_t i = 0; i < COPY_COUNT_MAX && holders->nodes[i] != 0; i++) {
		const struct member *member = find_member(cluster, holders->nodes[i]);

		count += member_stays(member) && (!is_repairing || member_is_heard(member));
	}
	return count;
}

/* Returns how many copies of each partition the members can have. While the cluster waits for a
 * stopped member, it replaces none.
 */
static uint32_t count_possible_copies(const struct cluster *cluster)
{
	const uint64_t awaited = placement_awaited(cluster);

	if (awaited != 0 && !member_is_taker(find_member(cluster, awaited)))
		return 0;
	return MIN(1 + cluster_backups_wanted(cluster), cluster_count_takers(cluster, 0, 0));
}

static struct tally count_copies(struct work_watch *watch, const struct cluster *cluster)
{
	const uint32_t possible = count_possible_copies(cluster);
	struct tally tally = {};

	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++) {
		const struct partition_goal holders = find_holders(cluster, p);
		const struct partition_goal *goal = placement_goal(cluster, p);
		const uint32_t missing = possible - MIN(count_staying(cluster, &holders), possible);

		if (watch->holders[p].nodes[0] != 0)
			tally.copies_gained += count_others(&holders, &watch->holders[p]);
		watch->holders[p] = holders;
		/* A partition that no running node has cannot be copied. */
		if (holders.nodes[0] == 0)
			continue;
		tally.copies_due += MAX(missing, goal ? count_others(goal, &holders) : 0);
		tally.partitions_left += goal || missing > 0;
		tally.lacks_copies |= missing > 0;
	}
	return tally;
}

/* ---- a new cluster ---- */

static uint32_t count_members(const struct cluster *cluster, bool (*is)(const struct member *))
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++)
		count += is(membership_at(cluster_members(cluster), i));
	return count;
}

static bool lacks_members(const struct cluster *cluster)
{
	return count_members(cluster, member_stays) < cluster_config_of(cluster)->expected;
}

bool work_watch_is_forming(const struct cluster *cluster)
{
	const struct work_watch *watch = cluster_work_watch(cluster);
	const enum cluster_phase phase = cluster_phase(cluster);

	if (watch->has_formed || cluster_config_of(cluster)->expected == 0 ||
	    (watch->phase_ms != 0 && watch->phase == phase &&
	     cluster_now(cluster) >= watch->phase_ms + WORK_FORMING_MS))
		return false;
	if (phase == CLUSTER_JOINING)
		return !cluster_remembers(cluster);
	return phase == CLUSTER_MEMBER && count_members(cluster, member_is_absent) == 0;
}

bool work_watch_awaits_members(const struct cluster *cluster)
{
	return work_watch_is_forming(cluster) && lacks_members(cluster);
}

static void follow_phase(struct work_watch *watch, const struct cluster *cluster)
{
	if (watch->phase_ms == 0 || watch->phase != cluster_phase(cluster))
		watch->phase_ms = cluster_now(cluster);
	watch->phase = cluster_phase(cluster);
}

/* ---- what it is for ---- */

static bool has_goal(const struct cluster *cluster, uint64_t id)
{
	for (uint32_t p = 0; id != 0 && p < cluster_owners(cluster)->partition_count; p++) {
		const struct partition_goal *goal = placement_goal(cluster, p);

		if (goal && partition_goal_names(goal, id))
			return true;
	}
	return false;
}

/* Returns a taker that owns nothing, if possible one that the plan gives something, or 0. */
static uint64_t find_newcomer(const struct cluster *cluster)
{
	uint64_t id = 0;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (member_is_taker(member) && !has_goal(cluster, id) &&
		    cluster_table_count_owned(cluster_owners(cluster), member->node.id) == 0)
			id = member->node.id;
	}
	return id;
}

/* Returns the only member with a weight that does not answer or was stopped, or 0. */
static uint64_t find_absent(const struct cluster *cluster)
{
	uint64_t id = 0;
	uint32_t count = 0;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!member || member->node.weight == 0 || member_answers(cluster, member) ||
		    !member_may_serve_again(member))
			continue;
		id = member->node.id;
		count++;
	}
	return count == 1 ? id : 0;
}

/* A join keeps its name until its end, although the newcomer soon owns partitions. So does a
 * repair, although the last copies may only be moved. The first replicas of a new cluster are made
 * before any plan, and repair nothing.
 */
static void name_work(struct work_watch *watch, const struct cluster *cluster, uint64_t newcomer)
{
	const struct node *leaving = resize_find_leaving(cluster_members(cluster));
	struct work *work = &watch->work;

	if (work->purpose == FOR_JOIN && member_is_taker(find_member(cluster, work->node)))
		newcomer = work->node;
	else if (!has_goal(cluster, newcomer) && !work_watch_is_forming(cluster))
		newcomer = has_goal(cluster, watch->newcomer) ? watch->newcomer : 0;

	if (leaving && leaving->weight > 0) {
		work->purpose = FOR_LEAVE;
		work->node = leaving->id;
	} else if (newcomer != 0) {
		work->purpose = FOR_JOIN;
		work->node = newcomer;
	} else if (watch->tally.lacks_copies || work->purpose == FOR_REPAIR) {
		work->purpose = FOR_REPAIR;
		work->node = find_absent(cluster);
	} else {
		work->purpose = FOR_REBALANCE;
		work->node = 0;
	}
}

/* ---- how far it is ---- */

/* Returns the sum of the unfinished copies. '*copy_bytes' gets the mean size of a copy, or 0. */
static uint64_t read_records(const struct cluster *cluster, uint64_t *copy_bytes)
{
	uint64_t arriving_permille = 0, bytes = 0, count = 0;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);

		if (!member_may_run(cluster, member))
			continue;
		arriving_permille += member->node.health.arriving_permille;
		bytes += member->node.health.copy_kib * UINT64_C(1024);
		count += member->node.health.copy_kib > 0;
	}
	*copy_bytes = bytes / MAX(count, 1);
	return arriving_permille;
}

static void take_sample(struct work *work, uint64_t now_ms)
{
	if (work->sample_count == 0 ||
	    now_ms >= work->samples[(work->sample_count - 1) % SAMPLE_COUNT].at_ms + SAMPLE_MS)
		work->samples[work->sample_count++ % SAMPLE_COUNT] =
			(struct sample){ now_ms, work->done_permille };
}

/* A copy that fails and begins again has not advanced until it gets further than before. */
static void advance(struct work_watch *watch, const struct cluster *cluster, bool has_stepped)
{
	const uint64_t now_ms = cluster_now(cluster);
	struct work *work = &watch->work;
	uint64_t copy_bytes, arriving = read_records(cluster, &copy_bytes);

	work->copy_bytes = copy_bytes ?: work->copy_bytes;
	work->copies_done += watch->tally.copies_gained;
	if (has_stepped) {
		watch->advanced_ms = work->stepped_ms = now_ms;
		work->arriving_permille_max = 0;
	}
	if (now_ms < work->stepped_ms + RECORD_AGE_MS)
		arriving = 0;
	if (arriving > work->arriving_permille_max) {
		watch->advanced_ms = now_ms;
		work->arriving_permille_max = arriving;
	}
	arriving = MIN(arriving, UINT64_C(1000) * watch->tally.copies_due);
	work->done_permille =
		MAX(work->done_permille, UINT64_C(1000) * work->copies_done + arriving);
	take_sample(work, now_ms);
}

void work_watch_look(struct cluster *cluster)
{
	struct work_watch *watch = cluster_work_watch(cluster);
	const struct tally before = watch->tally;
	uint64_t newcomer;

	follow_phase(watch, cluster);
	/* The total is not known while a plan is entered in pieces. */
	if (!cluster_uses_table(cluster) || placement_plan(cluster)->next != 0)
		return;
	watch->looked_ms = cluster_now(cluster);
	watch->tally = count_copies(watch, cluster);
	newcomer = find_newcomer(cluster);
	if (watch->tally.partitions_left == 0) {
		watch->work = (struct work){};
		watch->has_formed |= watch->phase == CLUSTER_MEMBER && !lacks_members(cluster);
	} else {
		if (before.partitions_left == 0)
			watch->advanced_ms = watch->looked_ms;
		name_work(watch, cluster, newcomer);
		advance(watch, cluster,
			watch->tally.copies_gained > 0 ||
				watch->tally.partitions_left < before.partitions_left);
	}
	watch->newcomer = newcomer;
}

bool work_watch_progress(const struct cluster *cluster, struct work_progress *progress)
{
	static const char *const kinds[] = { [FOR_REBALANCE] = "rebalance",
					     [FOR_REPAIR] = "repair",
					     [FOR_JOIN] = "join",
					     [FOR_LEAVE] = "leave" };
	const struct work_watch *watch = cluster_work_watch(cluster);
	const struct work *work = &watch->work;
	const struct sample *oldest =
		&work->samples[work->sample_count > SAMPLE_COUNT ? work->sample_count % SAMPLE_COUNT
								 : 0];
	const uint64_t total = UINT64_C(1000) * (work->copies_done + watch->tally.copies_due);
	const uint64_t done = MIN(work->done_permille, total);
	const uint64_t ms = watch->looked_ms - oldest->at_ms;
	const uint64_t lately =
		ms >= WORK_WATCH_INTERVAL_MS ? work->done_permille - oldest->done_permille : 0;

	*progress = (struct work_progress){
		.kind = kinds[work->purpose],
		.node = work->node,
		.bytes = done * work->copy_bytes / 1000,
		.bytes_expected = total * work->copy_bytes / 1000,
		.bytes_per_s = lately > 0 ? lately * work->copy_bytes / ms : 0,
		.eta_ms = lately > 0 ? (total - done) * ms / lately + 1 : 0,
		.partitions_left = watch->tally.partitions_left,
	};
	return progress->partitions_left > 0;
}

uint64_t work_watch_advanced_ms(const struct cluster *cluster)
{
	return cluster_work_watch(cluster)->advanced_ms;
}

bool work_watch_has_copies_due(const struct cluster *cluster)
{
	return cluster_work_watch(cluster)->tally.copies_due > 0;
}
