/* SPDX-License-Identifier: BSD-3-Clause */
/* One writer at a time: a note, or a save. */
#include "controlplane/snapshot/snapshot_scheduler.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <rte_common.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/snapshot/scheduler_notes.h"
#include "controlplane/snapshot/snapshot_advice.h"
#include "storage/snapshot/snapshot_file.h"

/* A node saves at most so long after a partition has come or gone, so that moves by hand share a
 * save. Later changes do not put that save off. After a plan or a repair, it waits only for its copies.
 */
#define CHANGE_MS 2000u
/* While a plan has further moves for this node, that save waits for the last of them, but for so long at most. */
#define PLAN_MS 300000u
/* While partitions lack replicas, those of a repair follow each other within this time. */
#define PAUSE_MS 200u
/* A correction of the calendar by more than this counts as such a change. */
#define MISDATED_MS 2000
/* Saves in a row that are begun anew because somebody has interfered. */
#define REPEATS_MAX 3u
#define NEVER UINT64_MAX

/* Returns the present time as the files are dated. */
static uint64_t date_of(const struct snapshot_scheduler *scheduler)
{
	return world_unix_ms(scheduler->options.world) -
	       (uint64_t)cluster_clock_offset_ms(scheduler->options.cluster);
}

/* ---- saves ---- */

/* Only while no thread has the file. */
static void read_names(struct snapshot_scheduler *scheduler)
{
	const struct snapshot_aside *aside = snapshot_file_aside(scheduler->options.file);

	snprintf(scheduler->path, sizeof(scheduler->path), "%s",
		 snapshot_file_path(scheduler->options.file));
	if (aside->count == scheduler->aside.count)
		return;
	scheduler->aside = *aside;
	log_warning(scheduler->options.log, "snapshot",
		    aside->is_snapshot
			    ? "kept a file that may have items which this node does not have. If "
			      "you miss items, run " SNAPSHOT_IMPORT_ADVICE
			      ". Delete it when you do not need it"
			    : "kept something that was in the way and is no snapshot: delete it if "
			      "you do not need it",
		    "file=\"%s\"", aside->path);
}

/* Of a partition that was loaded and is not served yet; else 0. */
static uint64_t loaded_version(const struct snapshot_scheduler *scheduler, uint32_t partition)
{
	const struct snapshot_partition *row =
		snapshot_restore_row(scheduler->options.restore, partition);

	return row ? row->version : 0;
}

/* Whether the calendar was corrected since the last save. After a power failure, the file would seem older or newer than it is. */
static bool is_misdated(const struct snapshot_scheduler *scheduler)
{
	const struct snapshot_head *head = &scheduler->status.head;

	return head->saved_ms != 0 && !scheduler->save && !scheduler_is_waiting(scheduler) &&
	       scheduler->status.error == 0 &&
	       llabs(cluster_clock(scheduler->options.cluster)->calendar_ahead_ms -
		     head->clock.calendar_ahead_ms) > MISDATED_MS;
}

static void schedule(struct snapshot_scheduler *scheduler)
{
	uint32_t wait_ms = scheduler->options.interval_ms;

	if (scheduler->status.error != 0 && (wait_ms == 0 || wait_ms > RETRY_MS))
		wait_ms = RETRY_MS;
	scheduler->save_at_ms = wait_ms == 0 ? NEVER : now_of(scheduler) + wait_ms;
}

static void fail(struct snapshot_scheduler *scheduler, int error)
{
	char text[LOG_LINE_SIZE];

	snapshot_watch_saved(&scheduler->watch, false);
	if (error == -ESTALE && scheduler->repeats++ < REPEATS_MAX) {
		log_warning(scheduler->options.log, "snapshot",
			    "the directory was changed during the save, so this node saves again",
			    "path=\"%s\"", scheduler->path);
		scheduler->is_ordered = true;
		return;
	}
	scheduler->repeats = 0;
	snprintf(text, sizeof(text), "cannot save, and will try again: %s", snapshot_remedy(error));
	if (error != scheduler->status.error)
		log_error(scheduler->options.log, "snapshot", text, "path=\"%s\" reason=\"%s\"",
			  scheduler->status.path, strerror(-error));
	scheduler->status.error = error;
	scheduler->status.failures++;
	schedule(scheduler);
}

static void offer_file(struct snapshot_scheduler *scheduler, const struct snapshot_plan *plan)
{
	for (uint32_t p = 0; p < scheduler->ledger.partition_count; p++)
		recovery_offer_snapshot(scheduler->options.cluster, p, 0);
	for (uint32_t i = 0; i < plan->count; i++)
		recovery_offer_snapshot(scheduler->options.cluster, plan->rows[i].partition,
					snapshot_partition_rank(&plan->rows[i]));
}

static void succeed(struct snapshot_scheduler *scheduler, const struct snapshot_result *result)
{
	const struct snapshot_plan *plan = snapshot_save_plan(scheduler->save);

	snapshot_ledger_file(&scheduler->ledger, plan);
	partition_set_clear(&scheduler->scanned);
	for (uint32_t i = 0; i < plan->count; i++) {
		if (plan->rows[i].epoch_last != 0)
			partition_set_add(&scheduler->scanned, plan->rows[i].partition);
	}
	if (!scheduler->is_rewriting)
		offer_file(scheduler, plan);
	scheduler->orphans_kept = scheduler->orphans_planned;
	scheduler->member_changes_filed = scheduler->member_changes_planned;
	scheduler->cluster_filed = scheduler->cluster_planned;
	scheduler->note_at_ms = 0;
	scheduler->is_marked = plan->is_outdated;
	memcpy(scheduler->versions, scheduler->versions_planned, sizeof(scheduler->versions));
	scheduler->repeats = 0;
	snapshot_watch_saved(&scheduler->watch, true);
	scheduler->status.head = result->head;
	scheduler->status.totals = snapshot_partitions_total(plan->rows, plan->count);
	scheduler->status.took_ms = result->took_ms;
	scheduler->status.error = 0;
	scheduler->status.saves++;
	if (!scheduler->is_rewriting)
		schedule(scheduler);
	if (!scheduler->is_stopped)
		recovery_tell_leavers_of_save(scheduler->options.cluster);
	log_info(scheduler->options.log, "snapshot", "saved",
		 "items=%" PRIu64 " bytes=%" PRIu64 " ms=%" PRIu64 " former_partitions=%u",
		 result->head.items, result->head.size, result->took_ms,
		 partition_set_count(&plan->previous) - result->dropped);
	if (result->missed > 0)
		log_warning(scheduler->options.log, "snapshot",
			    "large values were left out, because parts of them were lost with "
			    "their former owner",
			    "items=%" PRIu64, result->missed);
	if (result->dropped > 0)
		log_warning(scheduler->options.log, "snapshot",
			    "could not read former partitions from the last file, and their new "
			    "owners have not saved them: run godwitctl snapshot save",
			    "partitions=%u", result->dropped);
}

static void plan_row(struct snapshot_scheduler *scheduler, struct snapshot_partition *row)
{
	const struct snapshot_partition *loaded =
		snapshot_restore_row(scheduler->options.restore, row->partition);

	if (loaded) {
		row->version = loaded->version;
		row->version_lag = loaded->version_lag;
	}
	recovery_note_save(scheduler->options.cluster, row->partition,
			   scheduler->versions_planned[row->partition]);
}

static void begin_save(struct snapshot_scheduler *scheduler)
{
	const struct snapshot_head date =
		scheduler_is_waiting(scheduler) && scheduler->options.head.saved_ms != 0
			? scheduler->options.head
			: item_clock_date(cluster_clock(scheduler->options.cluster));
	const struct snapshot_save_options options = {
		.prelude = scheduler->options.prelude,
		.file = scheduler->options.file,
		.dataplane = scheduler->options.dataplane,
		.world = scheduler->options.world,
		.partition_count = scheduler->ledger.partition_count,
		.has_slots =
			cluster_config_has_slots(cluster_config_of(scheduler->options.cluster)),
		.saved_ms = date.saved_ms,
		.clock = date.clock,
		.is_last = scheduler->is_stopped,
		.present_id = scheduler->status.head.id,
		.keeps_old = scheduler_has_orphans(scheduler),
		.job_end_fd = scheduler->options.job_end_fd,
	};
	int error;

	scheduler->is_ordered = false;
	scheduler->is_confirmed = false;
	scheduler->is_rewriting = scheduler_is_waiting(scheduler);
	scheduler->change_at_ms = NEVER;
	scheduler->follows_plan = false;
	scheduler->orphans_planned = snapshot_restore_orphans(scheduler->options.restore);
	snapshot_ledger_plan(&scheduler->ledger, &scheduler->plan);
	scheduler->plan.is_outdated =
		snapshot_restore_suspects_loss(scheduler->options.restore) ||
		(scheduler_is_of_cache(scheduler) && !scheduler->is_stopped) ||
		(scheduler_marks_in_advance(scheduler) && !scheduler_is_waiting(scheduler));
	for (uint32_t p = 0; p < scheduler->ledger.partition_count; p++)
		scheduler->versions_planned[p] =
			RTE_MAX(scheduler_version_of(scheduler, p), loaded_version(scheduler, p));
	for (uint32_t i = 0; i < scheduler->plan.count; i++)
		plan_row(scheduler, &scheduler->plan.rows[i]);
	error = snapshot_save_begin(&scheduler->save, &options, &scheduler->plan);
	if (error != 0)
		fail(scheduler, error);
}

/* The file says of the cluster what the loaded one did: the node may be in none yet, or in another one. */
static void confirm_rewrite(struct snapshot_scheduler *scheduler)
{
	const struct cluster_snapshot *kept =
		cluster_config_of(scheduler->options.cluster)->snapshot;

	scheduler->member_changes_planned = 0;
	scheduler->cluster_planned = kept->cluster_id;
	snapshot_save_confirm(scheduler->save, kept->state, kept->state_size);
}

static void confirm_with_state(struct snapshot_scheduler *scheduler)
{
	struct cluster *cluster = scheduler->options.cluster;
	uint8_t *state = malloc(GOSSIP_STATE_SIZE_MAX);
	int size = state ? 0 : -ENOMEM;

	if (state && scheduler_stays_member(cluster))
		size = cluster_give_state(cluster, false, GOSSIP_EXTENT_ALL, state,
					  GOSSIP_STATE_SIZE_MAX);
	scheduler->member_changes_planned = scheduler->member_changes;
	scheduler->cluster_planned = size > 0 ? gossip_cluster_id(cluster_gossip(cluster)) : 0;
	if (size < 0)
		snapshot_save_cancel(scheduler->save);
	else
		snapshot_save_confirm(scheduler->save, state, (uint32_t)size);
	free(state);
}

/* Whether a partition that is saved was written during the scan, which may have missed that write. */
static bool has_missed_writes(const struct snapshot_scheduler *scheduler,
			      const struct snapshot_plan *plan)
{
	for (const struct snapshot_partition *row = plan->rows; row < plan->rows + plan->count;
	     row++) {
		if (row->epoch != 0 && scheduler_version_of(scheduler, row->partition) >
					       scheduler->versions_planned[row->partition])
			return true;
	}
	return false;
}

static void confirm_save(struct snapshot_scheduler *scheduler)
{
	struct snapshot_plan *plan = snapshot_save_plan(scheduler->save);
	const struct cluster *cluster = scheduler->options.cluster;

	scheduler->is_confirmed = true;
	/* A node that still waits cannot know what the new owners have saved. */
	for (uint32_t p = 0; scheduler->is_rewriting && p < scheduler->ledger.partition_count;
	     p++) {
		if (recovery_offers_items(cluster, p))
			partition_set_add(&plan->previous, p);
	}
	if (scheduler_stays_member(cluster))
		recovery_collect_needed(cluster, &plan->previous);
	snapshot_ledger_confirm(&scheduler->ledger, plan);
	plan->is_outdated |= has_missed_writes(scheduler, plan);
	if (scheduler->is_rewriting)
		confirm_rewrite(scheduler);
	else
		confirm_with_state(scheduler);
}

static void end_save(struct snapshot_scheduler *scheduler, bool is_wanted)
{
	const struct snapshot_result *result = snapshot_save_wait(scheduler->save);

	read_names(scheduler);
	if (result->error == 0)
		succeed(scheduler, result);
	else if (is_wanted)
		fail(scheduler, result->error);
	snapshot_save_destroy(scheduler->save);
	scheduler->save = NULL;
	scheduler->status.bytes_written = 0;
}

static void follow_save(struct snapshot_scheduler *scheduler)
{
	struct snapshot_progress progress;

	snapshot_save_progress(scheduler->save, &progress);
	scheduler->status.bytes_written = progress.bytes;
	if (progress.state == SNAPSHOT_SAVE_ASKING && !scheduler->is_confirmed)
		confirm_save(scheduler);
	else if (progress.state == SNAPSHOT_SAVE_DONE)
		end_save(scheduler, true);
}

static bool has_writes(const struct snapshot_scheduler *scheduler)
{
	for (uint32_t p = 0; p < scheduler->ledger.partition_count; p++) {
		if (scheduler_version_of(scheduler, p) > scheduler->versions[p])
			return true;
	}
	return false;
}

/* Whether a member's file is in its place, and no save has failed. It stays there for the member's next start until a client writes. */
static bool spares_file(const struct snapshot_scheduler *scheduler)
{
	return scheduler_is_borrowed(scheduler) && scheduler->status.error == 0 &&
	       !scheduler->watch.trouble;
}

/* Whether the file has the partition. If that has been away since the save, as in a restart, the file
 * counts only if no other node has saved later writes.
 */
static bool is_in_own_file(const struct snapshot_scheduler *scheduler, uint32_t partition)
{
	const struct cluster *cluster = scheduler->options.cluster;

	return snapshot_ledger_covers(&scheduler->ledger, partition) ||
	       (cluster_backups_wanted(cluster) > 0 &&
		partition_set_has(&scheduler->scanned, partition) &&
		scheduler->versions[partition] >= recovery_heard_save(cluster, partition));
}

static bool is_unfiled(const struct snapshot_scheduler *scheduler, uint32_t partition)
{
	return scheduler->ledger.present[partition].epoch_last != 0 &&
	       !is_in_own_file(scheduler, partition);
}

static bool is_awaited(const struct snapshot_scheduler *scheduler)
{
	bool has_unfiled = false;

	if (scheduler->status.error != 0 || scheduler->save || scheduler_is_of_cache(scheduler))
		return false;
	/* The partitions matter only while a member leaves. */
	if (!recovery_is_save_awaited(scheduler->options.cluster, true))
		return false;
	for (uint32_t p = 0; p < scheduler->ledger.partition_count && !has_unfiled; p++)
		has_unfiled = is_unfiled(scheduler, p);
	return recovery_is_save_awaited(scheduler->options.cluster, has_unfiled);
}

/* Whether any owner may still send a new replica: the plan has a goal, or a partition lacks one. */
static bool may_replicas_come(const struct cluster *cluster)
{
	for (uint32_t p = 0; p < cluster_owners(cluster)->partition_count; p++) {
		if (placement_goal(cluster, p) || recovery_lacks_replicas(cluster, p))
			return true;
	}
	return false;
}

/* Owners choose their new replicas themselves, so this node expects more as long as some arrive. */
static bool expects_partitions(const struct snapshot_scheduler *scheduler)
{
	const struct cluster *cluster = scheduler->options.cluster;

	return placement_expects_moves(cluster) || scheduler->is_receiving ||
	       (now_of(scheduler) < scheduler->receiving_ms + PAUSE_MS &&
		may_replicas_come(cluster));
}

/* The table names a new owner some milliseconds before it holds the partition. A save that began in
 * between would have to be repeated. One that ran beside this node's copies would delay requests.
 */
static bool are_moves_over(const struct snapshot_scheduler *scheduler)
{
	const struct cluster *cluster = scheduler->options.cluster;

	return !expects_partitions(scheduler) &&
	       partition_set_is_empty(&cluster_self(cluster)->syncing_partitions) &&
	       partition_set_count(cluster_held(cluster)) >=
		       cluster_table_count_owned(cluster_owners(cluster), cluster_self_id(cluster));
}

static bool is_due(const struct snapshot_scheduler *scheduler)
{
	uint64_t now_ms = now_of(scheduler);

	if (!scheduler_may_save(scheduler) ||
	    (!scheduler->is_stopped && snapshot_restore_is_loading(scheduler->options.restore)))
		return false;
	if (spares_file(scheduler))
		return scheduler->is_ordered || has_writes(scheduler);
	if (!scheduler->is_stopped && snapshot_watch_is_repair_due(&scheduler->watch, now_ms))
		return true;
	if (scheduler->is_ordered || scheduler->is_stopped)
		return scheduler->is_ordered;
	if (now_ms >= RTE_MIN(scheduler->save_at_ms, scheduler->change_at_ms))
		return true;
	return scheduler->change_at_ms != NEVER && are_moves_over(scheduler) &&
	       (is_awaited(scheduler) ||
		(scheduler->follows_plan && !may_replicas_come(scheduler->options.cluster)));
}

/* ---- all ---- */

/* Whether the former owner keeps a partition in its file. That cannot be assumed of one that has
 * failed or cannot save.
 */
static bool is_filed_by(const struct member *giver)
{
	return giver &&
	       (member_is_heard(giver) || (member_has_left(giver) && giver->node.is_returning)) &&
	       (giver->node.health.troubles & NODE_TROUBLE_OFFERS) &&
	       !(giver->node.health.troubles & NODE_TROUBLE_SNAPSHOT);
}

/* Whether the table or the plan takes the partition away from this node, or may do so when a member's
 * restart is over. Otherwise it has come to stay.
 */
static bool is_passing(const struct snapshot_scheduler *scheduler, uint32_t partition)
{
	const struct cluster *cluster = scheduler->options.cluster;
	const struct partition_goal *goal = placement_goal(cluster, partition);

	return scheduler->is_member_restarting ||
	       !recovery_is_holder(cluster, cluster_self(cluster), partition) ||
	       (goal && !partition_goal_names(goal, cluster_self_id(cluster)));
}

/* Returns when a save is due for the partitions that have come or gone. A node saves what has come
 * to stay and is not in its own file, because the disk of any other node may be lost.
 * Each save writes all partitions, so the moves of one plan share a save.
 */
static uint64_t find_due_for_moves(const struct snapshot_scheduler *scheduler, bool has_moved)
{
	const struct cluster *cluster = scheduler->options.cluster;
	const bool has_replicas = cluster_backups_wanted(cluster) > 0;
	bool is_needed = has_moved && (!has_replicas || scheduler_has_orphans(scheduler));

	for (uint32_t p = 0; p < scheduler->ledger.partition_count; p++) {
		if (!is_unfiled(scheduler, p))
			continue;
		if (!is_filed_by(membership_find(cluster_members(cluster), scheduler->givers[p])))
			return now_of(scheduler) + CHANGE_MS;
		is_needed |= !has_replicas || !is_passing(scheduler, p);
	}
	if (!is_needed)
		return NEVER;
	return now_of(scheduler) + (expects_partitions(scheduler) ? PLAN_MS : CHANGE_MS);
}

/* A partition can come to stay without a move, as when a stopped member is removed. So a member looks for
 * such partitions all the time, except while it saves or is going to repeat a save.
 */
static bool looks_for_unfiled(const struct snapshot_scheduler *scheduler)
{
	return cluster_config_of(scheduler->options.cluster)->has_bus && !scheduler->save &&
	       scheduler->status.error == 0 && !scheduler->watch.trouble;
}

/* The check compares this number with the table, so it sees an unsaved partition as soon as it sees
 * the move.
 */
static void announce_filed(const struct snapshot_scheduler *scheduler)
{
	struct cluster *cluster = scheduler->options.cluster;
	uint32_t count = 0;

	if (scheduler->is_stopped || scheduler_is_of_cache(scheduler) ||
	    !cluster_config_of(cluster)->has_bus || !cluster_is_in(cluster, CLUSTER_MEMBER))
		return;
	for (uint32_t p = 0; p < scheduler->ledger.partition_count; p++)
		count += recovery_is_holder(cluster, cluster_self(cluster), p) &&
			 is_in_own_file(scheduler, p);
	recovery_announce_filed(cluster, count);
}

/* A move by hand sends a copy too, but no partition has a goal or lacks a replica then. */
static bool is_in_plan_or_repair(const struct snapshot_scheduler *scheduler)
{
	const struct cluster *cluster = scheduler->options.cluster;

	return placement_expects_moves(cluster) ||
	       (scheduler->is_receiving && may_replicas_come(cluster));
}

static void follow_changes(struct snapshot_scheduler *scheduler)
{
	bool lacks_member =
		scheduler_look_at_members(scheduler) && !scheduler_must_note_members(scheduler);
	/* A move counts until the save that it has made due. */
	bool has_moved =
		scheduler_look_at_partitions(scheduler) || scheduler->change_at_ms != NEVER;
	uint64_t due_ms = NEVER;

	scheduler_look_at_restarts(scheduler);
	if (lacks_member || is_misdated(scheduler) || is_awaited(scheduler))
		due_ms = now_of(scheduler) + CHANGE_MS;
	else if (!scheduler_is_of_cache(scheduler) && (has_moved || looks_for_unfiled(scheduler)))
		due_ms = find_due_for_moves(scheduler, has_moved);
	scheduler->change_at_ms = RTE_MIN(scheduler->change_at_ms, due_ms);
	if (is_in_plan_or_repair(scheduler))
		scheduler->follows_plan = true;
	else if (scheduler->follows_plan && scheduler->change_at_ms == NEVER && !scheduler->save)
		scheduler->follows_plan = !are_moves_over(scheduler);
}

void snapshot_scheduler_tick(struct snapshot_scheduler *scheduler)
{
	bool is_noted, is_save_due;

	follow_changes(scheduler);
	announce_filed(scheduler);
	/* A service manager may kill a node that waits for the others, so that node saves first. */
	if (!scheduler->was_stop_blocked && cluster_is_stop_blocked(scheduler->options.cluster)) {
		scheduler->was_stop_blocked = true;
		scheduler->is_ordered = true;
	}
	if (scheduler->note.job.is_running && snapshot_job_is_done(&scheduler->note.job))
		scheduler_end_note(scheduler);
	if (scheduler->save) {
		follow_save(scheduler);
		if (!scheduler->save)
			announce_filed(scheduler);
		return;
	}
	is_save_due = is_due(scheduler);
	is_noted = !scheduler->note.job.is_running && !scheduler_begin_note(scheduler, is_save_due);
	if (is_noted && is_save_due) {
		begin_save(scheduler);
	} else if (!scheduler->is_stopped) {
		snapshot_restore_step(scheduler->options.restore, is_noted);
		snapshot_restore_load(scheduler->options.restore, scheduler->path,
				      scheduler->status.head.id);
	}
}

/* Whether the last save would only copy former partitions from the present file. */
static bool has_only_former_items(const struct snapshot_scheduler *scheduler)
{
	const struct cluster *cluster = scheduler->options.cluster;
	bool has_former = false;

	for (uint32_t p = 0; p < scheduler->ledger.partition_count; p++) {
		if (scheduler->ledger.present[p].epoch_last != 0)
			return false;
		has_former |=
			recovery_offers_items(cluster, p) && recovery_needs_snapshot(cluster, p);
	}
	return has_former;
}

/* A node that has no copy left only adds that to its file, with what it knows of the
 * cluster. Returns false if it has to save.
 */
static bool close_file(struct snapshot_scheduler *scheduler)
{
	struct snapshot_note *note = &scheduler->note;

	scheduler_look_at_partitions(scheduler);
	if (!scheduler_may_note_members(scheduler) || note->job.is_running ||
	    scheduler->status.error != 0 || scheduler_has_orphans(scheduler) ||
	    is_misdated(scheduler) || !has_only_former_items(scheduler))
		return false;
	note->count = snapshot_ledger_changes(&scheduler->ledger, true, note->changes);
	if ((note->count > 0 && !scheduler_note_and_wait(scheduler)) ||
	    scheduler_plan_members(scheduler) != 0 || !scheduler_note_and_wait(scheduler))
		return false;
	log_info(scheduler->options.log, "snapshot",
		 "has handed all partitions over, and its file keeps them as they were last saved");
	return true;
}

void snapshot_scheduler_order(struct snapshot_scheduler *scheduler)
{
	bool is_needless =
		scheduler->is_stopped &&
		(spares_file(scheduler) ? !has_writes(scheduler) : close_file(scheduler));

	scheduler->is_ordered = scheduler_may_save(scheduler) && !is_needless;
	/* The save need not wait for the timer of the ticks. */
	if (scheduler->is_ordered && scheduler->options.job_end_fd > 0)
		eventfd_write(scheduler->options.job_end_fd, 1);
}

static void end_work(struct snapshot_scheduler *scheduler)
{
	scheduler->is_stopped = true;
	if (scheduler->note.job.is_running)
		scheduler_end_note(scheduler);
	if (scheduler->save) {
		snapshot_save_cancel(scheduler->save);
		end_save(scheduler, false);
	}
}

void snapshot_scheduler_stop(struct snapshot_scheduler *scheduler)
{
	end_work(scheduler);
	scheduler_conclude_look(scheduler, snapshot_file_look(scheduler->options.file));
}

void snapshot_scheduler_status(const struct snapshot_scheduler *scheduler,
			       struct snapshot_status *status)
{
	uint64_t now_ms = date_of(scheduler);

	*status = scheduler->status;
	status->failure = status->error != 0 ? strerror(-status->error) : scheduler->watch.trouble;
	status->partitions = snapshot_ledger_covered(&scheduler->ledger);
	if (status->head.saved_ms != 0 && now_ms > status->head.saved_ms)
		status->age_ms = now_ms - status->head.saved_ms;
	if (scheduler_may_save(scheduler) && (scheduler->save || scheduler->is_ordered))
		status->activity = SNAPSHOT_SAVING;
	else if (scheduler_is_waiting(scheduler))
		status->activity = SNAPSHOT_WAITING;
}

static void note_loaded_row(struct snapshot_scheduler *scheduler,
			    const struct snapshot_partition *row)
{
	const uint32_t p = row->partition;

	if (snapshot_restore_row(scheduler->options.restore, p))
		scheduler->ledger.filed[p] = scheduler->ledger.present[p];
	partition_set_add(&scheduler->scanned, p);
	scheduler->versions[p] = row->version;
	recovery_note_save(scheduler->options.cluster, p, row->version);
}

struct snapshot_scheduler *
snapshot_scheduler_create(const struct snapshot_scheduler_options *options)
{
	struct snapshot_scheduler *scheduler = calloc(1, sizeof(*scheduler));

	if (!scheduler)
		return NULL;
	scheduler->options = *options;
	if (scheduler_is_of_cache(scheduler))
		scheduler->options.interval_ms = 0;
	scheduler->status.path = scheduler->path;
	scheduler->status.aside = &scheduler->aside;
	scheduler->watch.presence =
		options->head.saved_ms != 0 ? SNAPSHOT_IS_INTACT : SNAPSHOT_IS_MISSING;
	read_names(scheduler);
	scheduler->status.interval_ms = scheduler->options.interval_ms;
	scheduler->status.head = options->head;
	scheduler->status.totals = snapshot_info_total(options->info);
	scheduler->change_at_ms = NEVER;
	if (cluster_config_of(options->cluster)->snapshot)
		scheduler->cluster_filed =
			cluster_config_of(options->cluster)->snapshot->cluster_id;
	scheduler->ledger.partition_count = cluster_config_of(options->cluster)->partition_count;
	scheduler_look_at_partitions(scheduler);
	for (uint32_t i = 0; i < options->info->row_count; i++)
		note_loaded_row(scheduler, &options->info->rows[i]);
	scheduler->is_marked = snapshot_restore_is_outdated(options->restore);
	schedule(scheduler);
	/* After a crash a member finds its cluster by the file, and its items count only in the cluster that the file names. */
	if (cluster_config_of(options->cluster)->has_bus && options->is_without_cluster)
		scheduler->save_at_ms = now_of(scheduler);
	return scheduler;
}

int snapshot_scheduler_expire_file(struct snapshot_scheduler *scheduler)
{
	if (!scheduler_is_of_cache(scheduler) || partition_set_is_empty(&scheduler->scanned))
		return 0;
	scheduler->note.count = 0;
	if (scheduler_note_and_wait(scheduler))
		return 0;
	return unlink(scheduler->path) == 0 || errno == ENOENT ? 0 : -errno;
}

void snapshot_scheduler_destroy(struct snapshot_scheduler *scheduler)
{
	if (scheduler)
		end_work(scheduler);
	free(scheduler);
}
