/* SPDX-License-Identifier: BSD-3-Clause */
/* One writer at a time: a note, or a save. */
#include "controlplane/snapshot/snapshot_scheduler.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <rte_common.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/migration/copies/last_copy.h"
#include "controlplane/placement/contract.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/snapshot/snapshot_advice.h"
#include "controlplane/snapshot/snapshot_job.h"
#include "controlplane/snapshot/snapshot_ledger.h"
#include "controlplane/snapshot/snapshot_watch.h"
#include "dataplane/inspect/inspect_shard.h"
#include "storage/snapshot/snapshot_file.h"

/* A node saves so long after a partition has come or gone. Later changes do not put that save off. */
#define CHANGE_MS 2000u
/* While a plan has further moves for this node, that save waits for the last of them, but for so long at most. */
#define PLAN_MS 300000u
/* A correction of the calendar by more than this counts as such a change. */
#define MISDATED_MS 2000
/* After a save or a note that failed. */
#define RETRY_MS 30000u
/* Saves in a row that are begun anew because somebody has interfered. */
#define REPEATS_MAX 3u
#define NEVER UINT64_MAX

/* A look at a snapshot, and changes on their way to its end, by a thread: the control thread must
 * not wait for a disk.
 */

#define SNAPSHOT_NOTE_STATE_SIZE                                                                   \
	(SNAPSHOT_ROOM_BEFORE + GOSSIP_STATE_SIZE_MAX + SNAPSHOT_ROOM_BEHIND)

/* Thread safety: the control thread fills it in, and leaves it and the file alone while the job runs. */
struct snapshot_note {
	struct snapshot_file *file;
	struct snapshot_head head;
	bool is_look; /* it adds nothing */
	/* What the node knows of its cluster, SNAPSHOT_ROOM_BEFORE bytes into memory of SNAPSHOT_NOTE_STATE_SIZE that the note frees; NULL: it adds the changes instead. */
	uint8_t *state;
	uint32_t state_size;
	uint32_t count;
	struct snapshot_change changes[PARTITION_COUNT_MAX];

	struct snapshot_job job;
	int error;
	enum snapshot_presence presence;
};

static int add(struct snapshot_note *note)
{
	struct snapshot_section section = { .kind = SNAPSHOT_CLUSTER, .size = note->state_size };

	if (!note->state)
		return snapshot_file_note(note->file, &note->head, note->changes, note->count);
	return snapshot_file_extend(note->file, &note->head, &section,
				    note->state + SNAPSHOT_ROOM_BEFORE);
}

static void free_state(struct snapshot_note *note)
{
	free(note->state);
	note->state = NULL;
}

static void work(void *context, struct reader *reader)
{
	struct snapshot_note *note = context;

	(void)reader;
	note->presence = snapshot_file_look(note->file);
	note->error = note->is_look ? 0 : add(note);
}

/* Begins snapshot_file_look() and the addition to the file. 0 or -errno. */
static int snapshot_note_begin(struct snapshot_note *note)
{
	int error;

	note->job = (struct snapshot_job){ .work = work, .context = note };
	error = snapshot_job_begin(&note->job);
	if (error != 0)
		free_state(note);
	return error;
}

/* Waits until it is done. 0 or -errno. */
static int snapshot_note_end(struct snapshot_note *note)
{
	snapshot_job_end(&note->job);
	free_state(note);
	return note->error;
}

struct snapshot_scheduler {
	struct snapshot_scheduler_options options;
	struct snapshot_status status; /* what cannot be worked out when it is asked for */
	struct snapshot_ledger ledger;
	struct snapshot_plan plan;
	struct snapshot_note note;
	struct snapshot_save *save; /* NULL = none is under way */
	bool is_confirmed;          /* that save */
	bool is_rewriting;          /* that save has only what was loaded */
	uint32_t repeats;
	uint64_t member_ids[NODE_COUNT_MAX]; /* by index, at the last tick; 0 = none */
	bool is_awaited[NODE_COUNT_MAX];     /* likewise: it runs, is dead, or is only stopped */
	uint32_t member_changes;             /* ticks at which a member had come or gone */
	uint32_t member_changes_planned;     /* of those, known to that save or note */
	uint32_t member_changes_filed;
	uint64_t cluster_planned;
	uint64_t cluster_filed; /* the id that the file names; 0 = none */
	bool is_ordered;
	bool is_stopped;
	bool was_stop_blocked;
	uint32_t orphans_planned; /* snapshot_restore_orphans() when that save began */
	uint32_t orphans_kept;    /* of those, in files that were put aside */
	uint64_t save_at_ms;
	uint64_t change_at_ms;                    /* when the save after a change is due */
	uint32_t departures[PARTITION_COUNT_MAX]; /* how often each partition has left */
	uint64_t givers
		[PARTITION_COUNT_MAX]; /* the last other node that owned each partition; 0 = none */
	bool has_save_due[PARTITION_COUNT_MAX]; /* See struct manager_view. */
	uint64_t note_at_ms;                    /* earliest */
	bool is_marked;                         /* the file says that it is outdated */
	uint64_t versions[PARTITION_COUNT_MAX]; /* the file has all writes up to these */
	uint64_t versions_planned[PARTITION_COUNT_MAX];
	struct snapshot_watch watch;
	/* Copies of what the file tells, which a save may change meanwhile. */
	char path[PATH_MAX];
	struct snapshot_aside aside;
};

static uint64_t now_of(const struct snapshot_scheduler *scheduler)
{
	return world_now_ms(scheduler->options.world);
}

/* Returns the present time as the files are dated. */
static uint64_t date_of(const struct snapshot_scheduler *scheduler)
{
	return world_unix_ms(scheduler->options.world) -
	       (uint64_t)cluster_clock_offset_ms(scheduler->options.cluster);
}

/* ---- what the node has ---- */

static uint64_t version_of(const struct snapshot_scheduler *scheduler, uint32_t partition)
{
	return partition_version(dataplane_partition(scheduler->options.dataplane, partition));
}

/* The file notes the new epoch before the node takes a partition back. Otherwise it would look
 * stale after a second crash.
 */
static struct snapshot_tenure find_tenure(const struct snapshot_scheduler *scheduler, uint32_t p)
{
	const struct snapshot_partition *row = snapshot_restore_row(scheduler->options.restore, p);
	const struct gossip *gossip = cluster_gossip(scheduler->options.cluster);
	uint32_t breaks =
		dataplane_drops(scheduler->options.dataplane, p) + scheduler->departures[p];
	bool is_held = partition_set_has(cluster_held(scheduler->options.cluster), p);
	bool is_owned = gossip_is_joined(gossip) &&
			cluster_table_owner(cluster_owners(scheduler->options.cluster), p) ==
				gossip_self(gossip)->id;
	uint32_t epoch = cluster_table_epoch(cluster_owners(scheduler->options.cluster), p);

	if (row)
		return (struct snapshot_tenure){ row->epoch, row->epoch_last, breaks };
	if (snapshot_restore_is_old(scheduler->options.restore, p) && !is_held)
		return (struct snapshot_tenure){ 0 };
	/* In the middle of a hand-over, which may still fail. Either the map or the service changes first. */
	if (is_held != is_owned && scheduler->ledger.present[p].epoch_last != 0 &&
	    scheduler->ledger.present[p].breaks == breaks)
		return scheduler->ledger.present[p];
	if (is_held && is_owned)
		return (struct snapshot_tenure){ epoch, epoch, breaks };
	if (!last_copy_is_here(scheduler->options.copies, scheduler->options.cluster, p,
			       scheduler->is_stopped))
		return (struct snapshot_tenure){ 0 };
	/* The map may already have a later epoch than this copy. With that epoch the row would rank above newer ones. */
	return (struct snapshot_tenure){
		RTE_MIN(RTE_MAX(version_epoch(version_of(scheduler, p)), 1u), epoch), epoch, breaks
	};
}

/* Returns whether a partition has come or gone. A save that is not confirmed yet takes account of those that go, so they do not count then. */
static bool look_at_partitions(struct snapshot_scheduler *scheduler)
{
	const struct gossip *gossip = cluster_gossip(scheduler->options.cluster);
	bool counts_departures = !scheduler->save || scheduler->is_confirmed, has_moved = false;

	for (uint32_t p = 0; p < scheduler->ledger.partition_count; p++) {
		struct snapshot_tenure *known = &scheduler->ledger.present[p];
		const struct snapshot_tenure found = find_tenure(scheduler, p);

		if (found.epoch != 0 || counts_departures)
			has_moved |= (known->epoch == 0) != (found.epoch == 0) ||
				     known->breaks != found.breaks;
		if (found.epoch != known->epoch)
			scheduler->has_save_due[p] =
				manager_view(scheduler->options.copies, p).has_save_due;
		scheduler->departures[p] += known->epoch != 0 && found.epoch == 0;
		*known = found;
		if (cluster_table_owner(cluster_owners(scheduler->options.cluster), p) !=
		    gossip_self(gossip)->id)
			scheduler->givers[p] =
				cluster_table_owner(cluster_owners(scheduler->options.cluster), p);
	}
	return has_moved;
}

/* Counts members that come, or go for good, and returns whether one has come. With a file that lacks a member, this node would continue the cluster with too small a majority.
 * With one that names a former member, it would wait for that node.
 */
static bool look_at_members(struct snapshot_scheduler *scheduler)
{
	const struct membership *members = cluster_members(scheduler->options.cluster);
	bool has_come = false, has_gone = false;

	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);
		uint64_t id = member_is_counted(member) ? member->node.id : 0;
		bool is_awaited = member && member_may_serve_again(member);

		has_come |= id != 0 && id != scheduler->member_ids[i];
		has_gone |= scheduler->is_awaited[i] && !is_awaited;
		scheduler->member_ids[i] = id;
		scheduler->is_awaited[i] = is_awaited;
	}
	scheduler->member_changes += has_come || has_gone;
	return has_come;
}

/* Whether the node has items that it has not loaded: it serves them, or keeps their last copy. */
static bool has_new_items(const struct snapshot_scheduler *scheduler)
{
	for (uint32_t p = 0; p < scheduler->ledger.partition_count; p++) {
		if (!snapshot_restore_row(scheduler->options.restore, p) &&
		    find_tenure(scheduler, p).epoch_last != 0)
			return true;
	}
	return !partition_set_is_empty(cluster_held(scheduler->options.cluster));
}

static bool is_waiting(const struct snapshot_scheduler *scheduler)
{
	const struct cluster *cluster = scheduler->options.cluster;

	return !gossip_is_joined(cluster_gossip(cluster)) ||
	       (!snapshot_restore_is_done(scheduler->options.restore) && !has_new_items(scheduler));
}

/* Whether the node has loaded a file, has not begun to serve, and that file is not there any more. */
static bool must_rewrite(const struct snapshot_scheduler *scheduler)
{
	return scheduler->options.head.saved_ms != 0 &&
	       scheduler->watch.presence != SNAPSHOT_IS_INTACT;
}

static bool may_save(const struct snapshot_scheduler *scheduler)
{
	return !is_waiting(scheduler) || must_rewrite(scheduler);
}

/* Whether the file is still the one that a member has saved. Nothing is added to it: epochs of a node by itself mean nothing in the cluster. */
static bool is_borrowed(const struct snapshot_scheduler *scheduler)
{
	return scheduler->options.is_of_member && scheduler->status.saves == 0;
}

/* Whether the file has items that the operator may want to export. */
static bool has_orphans(const struct snapshot_scheduler *scheduler)
{
	return snapshot_restore_orphans(scheduler->options.restore) > scheduler->orphans_kept ||
	       (scheduler->options.is_loaded_in_part && scheduler->status.saves == 0) ||
	       is_borrowed(scheduler);
}

/* ---- the real file ---- */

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

/* The file cannot be relied on. What was loaded from it is still here, and the next save writes it
 * again. The previously owned partitions of a file that was only changed stay on offer: that save
 * copies them if the file's id and checksums are still right.
 */
static void forget_file(struct snapshot_scheduler *scheduler, bool is_gone)
{
	scheduler->status.head =
		(struct snapshot_head){ .id = is_gone ? 0 : scheduler->status.head.id };
	memset(scheduler->ledger.filed, 0, sizeof(scheduler->ledger.filed));
	for (uint32_t p = 0; is_gone && p < scheduler->ledger.partition_count; p++) {
		if (!snapshot_restore_row(scheduler->options.restore, p))
			recovery_offer_snapshot(scheduler->options.cluster, p, 0);
	}
}

static void conclude_look(struct snapshot_scheduler *scheduler, enum snapshot_presence presence)
{
	char text[LOG_LINE_SIZE];

	if (!snapshot_watch_see(&scheduler->watch, presence,
				!is_waiting(scheduler) || scheduler->options.head.saved_ms != 0,
				now_of(scheduler)))
		return;
	if (presence == SNAPSHOT_IS_TOUCHED) {
		if (!is_borrowed(scheduler))
			log_info(scheduler->options.log, "snapshot",
				 "the file's links or rights were set, so this node saves again");
		return;
	}
	snprintf(text, sizeof(text), "%s, so this node saves again%s", scheduler->watch.trouble,
		 presence == SNAPSHOT_IS_OTHER
			 ? " and keeps that file. To use another snapshot, stop the node first"
			 : "");
	log_warning(scheduler->options.log, "snapshot", text, "path=\"%s\" wait_ms=%" PRIu64,
		    scheduler->path,
		    RTE_MAX(scheduler->watch.repair_at_ms, now_of(scheduler)) - now_of(scheduler));
	forget_file(scheduler, presence != SNAPSHOT_IS_CHANGED);
}

/* ---- notes ---- */

/* Of a partition that was loaded and is not served yet; else 0. */
static uint64_t loaded_version(const struct snapshot_scheduler *scheduler, uint32_t partition)
{
	const struct snapshot_partition *row =
		snapshot_restore_row(scheduler->options.restore, partition);

	return row ? row->version : 0;
}

/* A mark that follows the first write is late for those before it. With copies every loss is told, so there it comes first. */
static bool marks_in_advance(const struct snapshot_scheduler *scheduler)
{
	return cluster_backups_wanted(scheduler->options.cluster) > 0 && !scheduler->is_stopped;
}

/* The epochs that a restore notes hide why it suspects a loss, so the mark comes before them. */
static bool must_mark_first(const struct snapshot_scheduler *scheduler)
{
	const struct snapshot_restore *restore = scheduler->options.restore;

	return !scheduler->is_marked && scheduler->watch.presence == SNAPSHOT_IS_INTACT &&
	       snapshot_restore_is_taking(restore) && snapshot_restore_suspects_loss(restore);
}

/* The next start has to know whether a crash has cost writes. Nothing is added to the file during a save, so it is marked before one. */
static bool must_mark(const struct snapshot_scheduler *scheduler, bool is_save_due)
{
	const struct snapshot_ledger *ledger = &scheduler->ledger;

	if (scheduler->is_marked)
		return false;
	if (scheduler->watch.presence == SNAPSHOT_IS_INTACT && marks_in_advance(scheduler) &&
	    (snapshot_restore_is_taking(scheduler->options.restore) || !is_waiting(scheduler)))
		return true;
	if (scheduler->watch.presence == SNAPSHOT_IS_INTACT && is_save_due &&
	    !scheduler->is_stopped && snapshot_ledger_covered(ledger) > 0)
		return true;
	for (uint32_t p = 0; p < ledger->partition_count; p++) {
		if (ledger->filed[p].epoch_last != 0 && ledger->present[p].epoch_last != 0 &&
		    version_of(scheduler, p) > scheduler->versions[p])
			return true;
	}
	return false;
}

/* A node that has left for good must not continue its cluster when it is started again. */
static bool stays_member(const struct cluster *cluster)
{
	return cluster_config_of(cluster)->has_bus &&
	       (cluster_phase(cluster) != CLUSTER_LEFT || cluster_self(cluster)->is_returning);
}

static bool may_note_members(const struct snapshot_scheduler *scheduler)
{
	const struct gossip *gossip = cluster_gossip(scheduler->options.cluster);

	return scheduler->watch.presence == SNAPSHOT_IS_INTACT && gossip_is_joined(gossip) &&
	       scheduler->cluster_filed == gossip_cluster_id(gossip) &&
	       stays_member(scheduler->options.cluster);
}

/* A save may be far off, and none is made during a restore. */
static bool must_note_members(const struct snapshot_scheduler *scheduler)
{
	return scheduler->member_changes != scheduler->member_changes_filed &&
	       may_note_members(scheduler) && !scheduler->is_stopped;
}

static int plan_members(struct snapshot_scheduler *scheduler)
{
	uint8_t *state = malloc(SNAPSHOT_NOTE_STATE_SIZE);
	int size = state ? cluster_give_state(scheduler->options.cluster, false, GOSSIP_EXTENT_ALL,
					      state + SNAPSHOT_ROOM_BEFORE, GOSSIP_STATE_SIZE_MAX)
			 : -ENOMEM;

	if (size < 0) {
		free(state);
		return size;
	}
	scheduler->note.state = state;
	scheduler->note.state_size = (uint32_t)size;
	scheduler->member_changes_planned = scheduler->member_changes;
	return 0;
}

static void fail_note(struct snapshot_scheduler *scheduler, int error)
{
	scheduler->note_at_ms = now_of(scheduler) + RETRY_MS;
	scheduler->save_at_ms = now_of(scheduler);
	if (error != -EMLINK && scheduler->watch.presence == SNAPSHOT_IS_INTACT)
		log_warning(scheduler->options.log, "snapshot",
			    "cannot add to the file, and saves a new one", "reason=\"%s\"",
			    strerror(-error));
}

static void end_note(struct snapshot_scheduler *scheduler)
{
	struct snapshot_note *note = &scheduler->note;
	bool has_members = note->state != NULL;
	int error = snapshot_note_end(note);

	if (error == 0 && has_members) {
		scheduler->member_changes_filed = scheduler->member_changes_planned;
	} else if (error == 0 && !note->is_look) {
		snapshot_ledger_note(&scheduler->ledger, note->changes, note->count);
		scheduler->is_marked |= note->count == 0;
	}
	conclude_look(scheduler, note->presence);
	if (error != 0)
		fail_note(scheduler, error);
}

/* False: there is nothing to note and no look is due, or it cannot be done. */
static bool begin_note(struct snapshot_scheduler *scheduler, bool is_save_due)
{
	struct snapshot_note *note = &scheduler->note;
	bool has_members = must_note_members(scheduler);
	bool marks = must_mark_first(scheduler);
	int error;

	note->count = marks ? 0
			    : snapshot_ledger_changes(&scheduler->ledger, !has_orphans(scheduler),
						      note->changes);
	marks |= must_mark(scheduler, is_save_due);
	note->is_look = is_borrowed(scheduler) || (!has_members && note->count == 0 && !marks) ||
			now_of(scheduler) < scheduler->note_at_ms;
	if (note->is_look &&
	    (scheduler->is_ordered || now_of(scheduler) < scheduler->watch.look_at_ms))
		return false;
	note->file = scheduler->options.file;
	note->head = scheduler->status.head;
	scheduler->watch.look_at_ms = now_of(scheduler) + SNAPSHOT_LOOK_MS;
	error = has_members && !note->is_look ? plan_members(scheduler) : 0;
	if (error == 0)
		error = snapshot_note_begin(note);
	if (error != 0 && !note->is_look)
		fail_note(scheduler, error);
	return error == 0;
}

/* ---- saves ---- */

/* Whether the calendar was corrected since the last save. After a power failure, the file would seem older or newer than it is. */
static bool is_misdated(const struct snapshot_scheduler *scheduler)
{
	const struct snapshot_head *head = &scheduler->status.head;

	return head->saved_ms != 0 && !scheduler->save && !is_waiting(scheduler) &&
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
	scheduler->status.took_ms = result->took_ms;
	scheduler->status.error = 0;
	scheduler->status.saves++;
	if (!scheduler->is_rewriting)
		schedule(scheduler);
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

static void begin_save(struct snapshot_scheduler *scheduler)
{
	const struct snapshot_head date =
		is_waiting(scheduler) && scheduler->options.head.saved_ms != 0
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
		.keeps_old = has_orphans(scheduler),
	};
	int error;

	scheduler->is_ordered = false;
	scheduler->is_confirmed = false;
	scheduler->is_rewriting = is_waiting(scheduler);
	scheduler->change_at_ms = NEVER;
	scheduler->orphans_planned = snapshot_restore_orphans(scheduler->options.restore);
	snapshot_ledger_plan(&scheduler->ledger, &scheduler->plan);
	scheduler->plan.is_outdated = snapshot_restore_suspects_loss(scheduler->options.restore) ||
				      (marks_in_advance(scheduler) && !is_waiting(scheduler));
	for (uint32_t p = 0; p < scheduler->ledger.partition_count; p++)
		scheduler->versions_planned[p] =
			RTE_MAX(version_of(scheduler, p), loaded_version(scheduler, p));
	for (uint32_t i = 0; i < scheduler->plan.count; i++)
		scheduler->plan.rows[i].version =
			loaded_version(scheduler, scheduler->plan.rows[i].partition);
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

	if (state && stays_member(cluster))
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
		if (row->epoch != 0 && version_of(scheduler, row->partition) >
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
	for (uint32_t p = 0; p < scheduler->ledger.partition_count; p++) {
		/* A node that still waits cannot know what the new owners have saved. */
		if ((scheduler->is_rewriting && recovery_offers_items(cluster, p)) ||
		    (stays_member(cluster) && recovery_needs_snapshot(cluster, p)))
			partition_set_add(&plan->previous, p);
	}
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
		if (version_of(scheduler, p) > scheduler->versions[p])
			return true;
	}
	return false;
}

/* Whether a member's file is in its place, and no save has failed. It stays there for the member's next start until a client writes. */
static bool spares_file(const struct snapshot_scheduler *scheduler)
{
	return is_borrowed(scheduler) && scheduler->status.error == 0 && !scheduler->watch.trouble;
}

static bool is_awaited(const struct snapshot_scheduler *scheduler)
{
	return scheduler->status.error == 0 && !scheduler->save &&
	       recovery_is_save_awaited(scheduler->options.cluster);
}

/* The table names a new owner some milliseconds before it holds the partition. A save that began in between would have to be repeated. */
static bool are_moves_over(const struct cluster *cluster)
{
	return !placement_expects_moves(cluster) &&
	       partition_set_count(cluster_held(cluster)) >=
		       cluster_table_count_owned(cluster_owners(cluster), cluster_self_id(cluster));
}

static bool is_due(const struct snapshot_scheduler *scheduler)
{
	uint64_t now_ms = now_of(scheduler);

	if (!may_save(scheduler) ||
	    (!scheduler->is_stopped && snapshot_restore_is_loading(scheduler->options.restore)))
		return false;
	if (spares_file(scheduler))
		return scheduler->is_ordered || has_writes(scheduler);
	if (!scheduler->is_stopped && snapshot_watch_is_repair_due(&scheduler->watch, now_ms))
		return true;
	if (scheduler->is_ordered || scheduler->is_stopped)
		return scheduler->is_ordered;
	return now_ms >= RTE_MIN(scheduler->save_at_ms, scheduler->change_at_ms) ||
	       (is_awaited(scheduler) && are_moves_over(scheduler->options.cluster));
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

/* A cache waits for no other member's file, so it saves what has come to stay, as after a join. */
static bool would_outlive_power_cut(const struct snapshot_scheduler *scheduler, uint32_t partition)
{
	const struct cluster *cluster = scheduler->options.cluster;

	return !cluster_is_cache(cluster) || recovery_offers_items(cluster, partition) ||
	       placement_home(cluster, partition).nodes[0] == scheduler->givers[partition];
}

/* Returns when the partitions that have come or gone make a save due. Each save writes all
 * partitions, so the moves of one plan share a save, and moves to backups cause none. That is safe
 * while some file keeps each partition that has come.
 */
static uint64_t find_due_for_moves(const struct snapshot_scheduler *scheduler)
{
	const struct cluster *cluster = scheduler->options.cluster;
	const struct snapshot_ledger *ledger = &scheduler->ledger;
	bool is_needed = cluster_backups_wanted(cluster) == 0 || has_orphans(scheduler);

	for (uint32_t p = 0; p < ledger->partition_count; p++) {
		if (ledger->present[p].epoch_last == 0 || snapshot_ledger_covers(ledger, p))
			continue;
		if (!is_filed_by(membership_find(cluster_members(cluster), scheduler->givers[p])))
			return now_of(scheduler) + CHANGE_MS;
		is_needed |= !scheduler->has_save_due[p] || !would_outlive_power_cut(scheduler, p);
	}
	if (!is_needed)
		return NEVER;
	return now_of(scheduler) + (placement_expects_moves(cluster) ? PLAN_MS : CHANGE_MS);
}

/* A partition that leaves during a save is left out of it, so its save is due at once. */
static uint64_t find_next_save(const struct snapshot_scheduler *scheduler)
{
	const uint64_t at_ms = RTE_MIN(scheduler->save_at_ms, scheduler->change_at_ms);

	if ((scheduler->save && !scheduler->is_confirmed) || scheduler->is_ordered)
		return now_of(scheduler);
	return at_ms == NEVER ? now_of(scheduler) + PLAN_MS : at_ms;
}

static void follow_changes(struct snapshot_scheduler *scheduler)
{
	bool lacks_member = look_at_members(scheduler) && !must_note_members(scheduler);
	bool has_moved = look_at_partitions(scheduler);
	const uint64_t inherited_ms = RTE_MAX(manager_inherited_save_due(scheduler->options.copies),
					      now_of(scheduler) + CHANGE_MS);
	uint64_t due_ms = NEVER;

	if (lacks_member || is_misdated(scheduler) || is_awaited(scheduler))
		due_ms = now_of(scheduler) + CHANGE_MS;
	else if (has_moved || scheduler->change_at_ms != NEVER)
		due_ms = find_due_for_moves(scheduler);
	due_ms = RTE_MIN(due_ms, inherited_ms);
	scheduler->change_at_ms = RTE_MIN(scheduler->change_at_ms, due_ms);
	manager_set_save_due(scheduler->options.copies, find_next_save(scheduler));
}

void snapshot_scheduler_tick(struct snapshot_scheduler *scheduler)
{
	bool is_noted, is_save_due;

	follow_changes(scheduler);
	/* A service manager may kill a node that waits for the others, so that node saves first. */
	if (!scheduler->was_stop_blocked && cluster_is_stop_blocked(scheduler->options.cluster)) {
		scheduler->was_stop_blocked = true;
		scheduler->is_ordered = true;
	}
	if (scheduler->note.job.is_running && snapshot_job_is_done(&scheduler->note.job))
		end_note(scheduler);
	if (scheduler->save) {
		follow_save(scheduler);
		return;
	}
	is_save_due = is_due(scheduler);
	is_noted = !scheduler->note.job.is_running && !begin_note(scheduler, is_save_due);
	if (is_noted && is_save_due) {
		begin_save(scheduler);
	} else if (!scheduler->is_stopped) {
		snapshot_restore_step(scheduler->options.restore, is_noted);
		snapshot_restore_load(scheduler->options.restore, scheduler->path,
				      scheduler->status.head.id);
	}
}

bool snapshot_scheduler_is_working(const struct snapshot_scheduler *scheduler)
{
	return scheduler->save || scheduler->note.job.is_running;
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

static bool note_and_wait(struct snapshot_scheduler *scheduler)
{
	struct snapshot_note *note = &scheduler->note;

	note->is_look = false;
	note->file = scheduler->options.file;
	note->head = scheduler->status.head;
	if (snapshot_note_begin(note) != 0)
		return false;
	end_note(scheduler);
	return note->error == 0 && note->presence == SNAPSHOT_IS_INTACT;
}

/* A node that has handed everything over only adds that to its file, with what it knows of the
 * cluster. Returns false if it has to save.
 */
static bool close_file(struct snapshot_scheduler *scheduler)
{
	struct snapshot_note *note = &scheduler->note;

	look_at_partitions(scheduler);
	if (!may_note_members(scheduler) || note->job.is_running || scheduler->status.error != 0 ||
	    has_orphans(scheduler) || is_misdated(scheduler) || !has_only_former_items(scheduler))
		return false;
	note->count = snapshot_ledger_changes(&scheduler->ledger, true, note->changes);
	if ((note->count > 0 && !note_and_wait(scheduler)) || plan_members(scheduler) != 0 ||
	    !note_and_wait(scheduler))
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

	scheduler->is_ordered = may_save(scheduler) && !is_needless;
}

static void end_work(struct snapshot_scheduler *scheduler)
{
	scheduler->is_stopped = true;
	if (scheduler->note.job.is_running)
		end_note(scheduler);
	if (scheduler->save) {
		snapshot_save_cancel(scheduler->save);
		end_save(scheduler, false);
	}
}

void snapshot_scheduler_stop(struct snapshot_scheduler *scheduler)
{
	end_work(scheduler);
	conclude_look(scheduler, snapshot_file_look(scheduler->options.file));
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
	if (may_save(scheduler) && (scheduler->save || scheduler->is_ordered))
		status->activity = SNAPSHOT_SAVING;
	else if (is_waiting(scheduler))
		status->activity = SNAPSHOT_WAITING;
}

struct snapshot_scheduler *
snapshot_scheduler_create(const struct snapshot_scheduler_options *options)
{
	struct snapshot_scheduler *scheduler = calloc(1, sizeof(*scheduler));

	if (!scheduler)
		return NULL;
	scheduler->options = *options;
	scheduler->status.path = scheduler->path;
	scheduler->status.aside = &scheduler->aside;
	scheduler->watch.presence =
		options->head.saved_ms != 0 ? SNAPSHOT_IS_INTACT : SNAPSHOT_IS_MISSING;
	read_names(scheduler);
	scheduler->status.interval_ms = options->interval_ms;
	scheduler->status.head = options->head;
	scheduler->change_at_ms = NEVER;
	if (cluster_config_of(options->cluster)->snapshot)
		scheduler->cluster_filed =
			cluster_config_of(options->cluster)->snapshot->cluster_id;
	scheduler->ledger.partition_count = cluster_config_of(options->cluster)->partition_count;
	look_at_partitions(scheduler);
	for (uint32_t p = 0; p < scheduler->ledger.partition_count; p++) {
		if (snapshot_restore_row(options->restore, p))
			scheduler->ledger.filed[p] = scheduler->ledger.present[p];
		scheduler->versions[p] = loaded_version(scheduler, p);
	}
	scheduler->is_marked = snapshot_restore_is_outdated(options->restore);
	schedule(scheduler);
	/* After a crash a member finds its cluster by the file, and its items count only in the cluster that the file names. */
	if (cluster_config_of(options->cluster)->has_bus && options->is_without_cluster)
		scheduler->save_at_ms = now_of(scheduler);
	return scheduler;
}

void snapshot_scheduler_destroy(struct snapshot_scheduler *scheduler)
{
	if (scheduler)
		end_work(scheduler);
	free(scheduler);
}
