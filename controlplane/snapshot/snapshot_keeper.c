/* SPDX-License-Identifier: BSD-3-Clause */
/* One writer at a time: a note, or a save. */
#include "controlplane/snapshot/snapshot_keeper.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <rte_common.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/join/contract.h"
#include "controlplane/placement/contract.h"
#include "controlplane/migration/copies/last_copy.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/snapshot/snapshot_advice.h"
#include "controlplane/snapshot/snapshot_job.h"
#include "controlplane/snapshot/snapshot_ledger.h"
#include "controlplane/snapshot/snapshot_watch.h"
#include "dataplane/inspect/dataplane_shard.h"
#include "storage/snapshot_file.h"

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

struct snapshot_keeper {
	struct snapshot_keeper_options options;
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
	uint64_t note_at_ms;           /* earliest */
	bool is_marked;                /* the file says that it is outdated */
	uint64_t versions[PARTITION_COUNT_MAX]; /* the file has all writes up to these */
	uint64_t versions_planned[PARTITION_COUNT_MAX];
	struct snapshot_watch watch;
	/* Copies of what the file tells, which a save may change meanwhile. */
	char path[PATH_MAX];
	struct snapshot_aside aside;
};

static uint64_t now_of(const struct snapshot_keeper *keeper)
{
	return world_now_ms(keeper->options.world);
}

/* ---- what the node has ---- */

static uint64_t version_of(const struct snapshot_keeper *keeper, uint32_t partition)
{
	return partition_version(dataplane_partition(keeper->options.dataplane, partition));
}

static struct snapshot_tenure find_tenure(const struct snapshot_keeper *keeper, uint32_t p)
{
	const struct snapshot_partition *row = snapshot_restore_row(keeper->options.restore, p);
	const struct gossip *gossip = cluster_gossip(keeper->options.cluster);
	uint32_t breaks = dataplane_drops(keeper->options.dataplane, p) + keeper->departures[p];
	bool is_held = partition_set_has(cluster_held(keeper->options.cluster), p);
	bool is_owned = gossip_is_joined(gossip) &&
			cluster_table_owner(cluster_owners(keeper->options.cluster), p) ==
				gossip_self(gossip)->id;
	uint32_t epoch = cluster_table_epoch(cluster_owners(keeper->options.cluster), p);

	if (row)
		return (struct snapshot_tenure){ row->epoch, row->epoch_last, breaks };
	if (snapshot_restore_is_old(keeper->options.restore, p) && !is_held)
		return (struct snapshot_tenure){ 0 };
	/* In the middle of a hand-over, which may still fail. A migration changes the map first, a move to a backup stops serving first. */
	if (is_held != is_owned && keeper->ledger.present[p].epoch_last != 0 &&
	    keeper->ledger.present[p].breaks == breaks)
		return keeper->ledger.present[p];
	if (is_held && is_owned)
		return (struct snapshot_tenure){ epoch, epoch, breaks };
	if (!last_copy_is_here(keeper->options.copies, keeper->options.cluster, p,
			       keeper->is_stopped))
		return (struct snapshot_tenure){ 0 };
	/* The map may already have a later epoch than this copy. With that epoch the row would rank above newer ones. */
	return (struct snapshot_tenure){
		RTE_MIN(RTE_MAX(version_epoch(version_of(keeper, p)), 1u), epoch), epoch, breaks
	};
}

/* Returns whether a partition has come or gone. A save that is not confirmed yet takes account of those that go, so they do not count then. */
static bool look_at_partitions(struct snapshot_keeper *keeper)
{
	const struct gossip *gossip = cluster_gossip(keeper->options.cluster);
	bool counts_departures = !keeper->save || keeper->is_confirmed, has_moved = false;

	for (uint32_t p = 0; p < keeper->ledger.partition_count; p++) {
		struct snapshot_tenure *known = &keeper->ledger.present[p];
		const struct snapshot_tenure found = find_tenure(keeper, p);

		if (found.epoch != 0 || counts_departures)
			has_moved |= (known->epoch == 0) != (found.epoch == 0) ||
				     known->breaks != found.breaks;
		keeper->departures[p] += known->epoch != 0 && found.epoch == 0;
		*known = found;
		if (cluster_table_owner(cluster_owners(keeper->options.cluster), p) !=
		    gossip_self(gossip)->id)
			keeper->givers[p] =
				cluster_table_owner(cluster_owners(keeper->options.cluster), p);
	}
	return has_moved;
}

/* Counts members that come, or go for good, and returns whether one has come. With a file that lacks a member, this node would continue the cluster with too small a majority.
 * With one that names a former member, it would wait for that node.
 */
static bool look_at_members(struct snapshot_keeper *keeper)
{
	const struct membership *members = cluster_members(keeper->options.cluster);
	bool has_come = false, has_gone = false;

	for (uint32_t i = 1; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);
		uint64_t id = member_is_counted(member) ? member->node.id : 0;
		bool is_awaited = member && member_may_serve_again(member);

		has_come |= id != 0 && id != keeper->member_ids[i];
		has_gone |= keeper->is_awaited[i] && !is_awaited;
		keeper->member_ids[i] = id;
		keeper->is_awaited[i] = is_awaited;
	}
	keeper->member_changes += has_come || has_gone;
	return has_come;
}

/* Whether the node has items that it has not loaded: it serves them, or keeps their last copy. */
static bool has_new_items(const struct snapshot_keeper *keeper)
{
	for (uint32_t p = 0; p < keeper->ledger.partition_count; p++) {
		if (!snapshot_restore_row(keeper->options.restore, p) &&
		    find_tenure(keeper, p).epoch_last != 0)
			return true;
	}
	return !partition_set_is_empty(cluster_held(keeper->options.cluster));
}

static bool is_waiting(const struct snapshot_keeper *keeper)
{
	const struct cluster *cluster = keeper->options.cluster;

	return !gossip_is_joined(cluster_gossip(cluster)) ||
	       (!snapshot_restore_is_done(keeper->options.restore) && !has_new_items(keeper));
}

/* Whether the node has loaded a file, has not begun to serve, and that file is not there any more. */
static bool must_rewrite(const struct snapshot_keeper *keeper)
{
	return keeper->options.head.saved_ms != 0 && keeper->watch.presence != SNAPSHOT_IS_INTACT;
}

static bool may_save(const struct snapshot_keeper *keeper)
{
	return !is_waiting(keeper) || must_rewrite(keeper);
}

/* Whether the file is still the one that a member has saved. Nothing is added to it: epochs of a node by itself mean nothing in the cluster. */
static bool is_borrowed(const struct snapshot_keeper *keeper)
{
	return keeper->options.is_of_member && keeper->status.saves == 0;
}

/* Whether the file has items that the operator may want to export. */
static bool has_orphans(const struct snapshot_keeper *keeper)
{
	return snapshot_restore_orphans(keeper->options.restore) > keeper->orphans_kept ||
	       (keeper->options.is_loaded_in_part && keeper->status.saves == 0) ||
	       is_borrowed(keeper);
}

/* ---- the real file ---- */

/* Only while no thread has the file. */
static void read_names(struct snapshot_keeper *keeper)
{
	const struct snapshot_aside *aside = snapshot_file_aside(keeper->options.file);

	snprintf(keeper->path, sizeof(keeper->path), "%s",
		 snapshot_file_path(keeper->options.file));
	if (aside->count == keeper->aside.count)
		return;
	keeper->aside = *aside;
	log_warning(keeper->options.log, "snapshot",
		    aside->is_snapshot
			    ? "kept a file that may have items which this node does not have. To "
			      "store all its items, run " SNAPSHOT_IMPORT_ADVICE
			      ". Delete it when you do not need it"
			    : "kept something that was in the way and is no snapshot: delete it if "
			      "you do not need it",
		    "file=\"%s\"", aside->path);
}

/* The file cannot be relied on. What was loaded from it is still here, and the next save writes it again. The former partitions of a file that
 * was only changed stay on offer: that save copies them if the file's id and checksums are still right.
 */
static void forget_file(struct snapshot_keeper *keeper, bool is_gone)
{
	keeper->status.head = (struct snapshot_head){ .id = is_gone ? 0 : keeper->status.head.id };
	memset(keeper->ledger.filed, 0, sizeof(keeper->ledger.filed));
	for (uint32_t p = 0; is_gone && p < keeper->ledger.partition_count; p++) {
		if (!snapshot_restore_row(keeper->options.restore, p))
			recovery_offer_snapshot(keeper->options.cluster, p, 0);
	}
}

static void conclude_look(struct snapshot_keeper *keeper, enum snapshot_presence presence)
{
	char text[LOG_LINE_SIZE];

	if (!snapshot_watch_see(&keeper->watch, presence,
				!is_waiting(keeper) || keeper->options.head.saved_ms != 0,
				now_of(keeper)))
		return;
	if (presence == SNAPSHOT_IS_TOUCHED) {
		if (!is_borrowed(keeper))
			log_info(keeper->options.log, "snapshot",
				 "the file's links or rights were set, so this node saves again");
		return;
	}
	snprintf(text, sizeof(text), "%s, so this node saves again%s", keeper->watch.trouble,
		 presence == SNAPSHOT_IS_OTHER
			 ? " and keeps that file. To use another snapshot, stop the node first"
			 : "");
	log_warning(keeper->options.log, "snapshot", text, "path=\"%s\" wait_ms=%" PRIu64,
		    keeper->path,
		    RTE_MAX(keeper->watch.repair_at_ms, now_of(keeper)) - now_of(keeper));
	forget_file(keeper, presence != SNAPSHOT_IS_CHANGED);
}

/* ---- notes ---- */

/* Of a partition that was loaded and is not served yet; else 0. */
static uint64_t loaded_version(const struct snapshot_keeper *keeper, uint32_t partition)
{
	const struct snapshot_partition *row =
		snapshot_restore_row(keeper->options.restore, partition);

	return row ? row->version : 0;
}

/* A mark that follows the first write is late for those before it. With copies every loss is told, so there it comes first. */
static bool marks_in_advance(const struct snapshot_keeper *keeper)
{
	return cluster_backups_wanted(keeper->options.cluster) > 0 && !keeper->is_stopped;
}

/* The epochs that a restore notes hide why it suspects a loss, so the mark comes before them. */
static bool must_mark_first(const struct snapshot_keeper *keeper)
{
	const struct snapshot_restore *restore = keeper->options.restore;

	return !keeper->is_marked && keeper->watch.presence == SNAPSHOT_IS_INTACT &&
	       snapshot_restore_is_taking(restore) && snapshot_restore_suspects_loss(restore);
}

/* The next start has to know whether a crash has cost writes. Nothing is added to the file during a save, so it is marked before one. */
static bool must_mark(const struct snapshot_keeper *keeper, bool is_save_due)
{
	const struct snapshot_ledger *ledger = &keeper->ledger;

	if (keeper->is_marked)
		return false;
	if (keeper->watch.presence == SNAPSHOT_IS_INTACT && marks_in_advance(keeper) &&
	    (snapshot_restore_is_taking(keeper->options.restore) || !is_waiting(keeper)))
		return true;
	if (keeper->watch.presence == SNAPSHOT_IS_INTACT && is_save_due && !keeper->is_stopped &&
	    snapshot_ledger_covered(ledger) > 0)
		return true;
	for (uint32_t p = 0; p < ledger->partition_count; p++) {
		if (ledger->filed[p].epoch_last != 0 && ledger->present[p].epoch_last != 0 &&
		    version_of(keeper, p) > keeper->versions[p])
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

/* A save may be far off, and none is made during a restore. */
static bool must_note_members(const struct snapshot_keeper *keeper)
{
	const struct gossip *gossip = cluster_gossip(keeper->options.cluster);

	return keeper->member_changes != keeper->member_changes_filed &&
	       keeper->watch.presence == SNAPSHOT_IS_INTACT && gossip_is_joined(gossip) &&
	       keeper->cluster_filed == gossip_cluster_id(gossip) &&
	       stays_member(keeper->options.cluster) && !keeper->is_stopped;
}

static int plan_members(struct snapshot_keeper *keeper)
{
	uint8_t *state = malloc(SNAPSHOT_NOTE_STATE_SIZE);
	int size = state ? cluster_give_state(keeper->options.cluster, false, GOSSIP_EXTENT_ALL,
					      state + SNAPSHOT_ROOM_BEFORE, GOSSIP_STATE_SIZE_MAX)
			 : -ENOMEM;

	if (size < 0) {
		free(state);
		return size;
	}
	keeper->note.state = state;
	keeper->note.state_size = (uint32_t)size;
	keeper->member_changes_planned = keeper->member_changes;
	return 0;
}

static void fail_note(struct snapshot_keeper *keeper, int error)
{
	keeper->note_at_ms = now_of(keeper) + RETRY_MS;
	keeper->save_at_ms = now_of(keeper);
	if (error != -EMLINK && keeper->watch.presence == SNAPSHOT_IS_INTACT)
		log_warning(keeper->options.log, "snapshot",
			    "cannot add to the file, and saves a new one", "reason=\"%s\"",
			    strerror(-error));
}

static void end_note(struct snapshot_keeper *keeper)
{
	struct snapshot_note *note = &keeper->note;
	bool has_members = note->state != NULL;
	int error = snapshot_note_end(note);

	if (error == 0 && has_members) {
		keeper->member_changes_filed = keeper->member_changes_planned;
	} else if (error == 0 && !note->is_look) {
		snapshot_ledger_note(&keeper->ledger, note->changes, note->count);
		keeper->is_marked |= note->count == 0;
	}
	conclude_look(keeper, note->presence);
	if (error != 0)
		fail_note(keeper, error);
}

/* False: there is nothing to note and no look is due, or it cannot be done. */
static bool begin_note(struct snapshot_keeper *keeper, bool is_save_due)
{
	struct snapshot_note *note = &keeper->note;
	bool has_members = must_note_members(keeper);
	bool marks = must_mark_first(keeper);
	int error;

	note->count = marks ? 0
			    : snapshot_ledger_changes(&keeper->ledger, !has_orphans(keeper),
						      note->changes);
	marks |= must_mark(keeper, is_save_due);
	note->is_look = is_borrowed(keeper) || (!has_members && note->count == 0 && !marks) ||
			now_of(keeper) < keeper->note_at_ms;
	if (note->is_look && (keeper->is_ordered || now_of(keeper) < keeper->watch.look_at_ms))
		return false;
	note->file = keeper->options.file;
	note->head = keeper->status.head;
	keeper->watch.look_at_ms = now_of(keeper) + SNAPSHOT_LOOK_MS;
	error = has_members && !note->is_look ? plan_members(keeper) : 0;
	if (error == 0)
		error = snapshot_note_begin(note);
	if (error != 0 && !note->is_look)
		fail_note(keeper, error);
	return error == 0;
}

/* ---- saves ---- */

/* Whether the calendar was corrected since the last save. After a power failure, the file would seem older or newer than it is. */
static bool is_misdated(const struct snapshot_keeper *keeper)
{
	const struct snapshot_head *head = &keeper->status.head;

	return head->saved_ms != 0 && !keeper->save && !is_waiting(keeper) &&
	       keeper->status.error == 0 &&
	       llabs(cluster_clock(keeper->options.cluster)->calendar_ahead_ms -
		     head->clock.calendar_ahead_ms) > MISDATED_MS;
}

static void schedule(struct snapshot_keeper *keeper)
{
	uint32_t wait_ms = keeper->options.interval_ms;

	if (keeper->status.error != 0 && (wait_ms == 0 || wait_ms > RETRY_MS))
		wait_ms = RETRY_MS;
	keeper->save_at_ms = wait_ms == 0 ? NEVER : now_of(keeper) + wait_ms;
}

static void fail(struct snapshot_keeper *keeper, int error)
{
	char text[LOG_LINE_SIZE];

	snapshot_watch_saved(&keeper->watch, false);
	if (error == -ESTALE && keeper->repeats++ < REPEATS_MAX) {
		log_warning(keeper->options.log, "snapshot",
			    "the folder was changed during the save, so this node saves again",
			    "path=\"%s\"", keeper->path);
		keeper->is_ordered = true;
		return;
	}
	keeper->repeats = 0;
	snprintf(text, sizeof(text), "cannot save, and will try again: %s", snapshot_remedy(error));
	if (error != keeper->status.error)
		log_error(keeper->options.log, "snapshot", text, "path=\"%s\" reason=\"%s\"",
			  keeper->status.path, strerror(-error));
	keeper->status.error = error;
	keeper->status.failures++;
	schedule(keeper);
}

static void offer_file(struct snapshot_keeper *keeper, const struct snapshot_plan *plan)
{
	for (uint32_t p = 0; p < keeper->ledger.partition_count; p++)
		recovery_offer_snapshot(keeper->options.cluster, p, 0);
	for (uint32_t i = 0; i < plan->count; i++)
		recovery_offer_snapshot(keeper->options.cluster, plan->rows[i].partition,
					snapshot_partition_rank(&plan->rows[i]));
}

static void succeed(struct snapshot_keeper *keeper, const struct snapshot_result *result)
{
	const struct snapshot_plan *plan = snapshot_save_plan(keeper->save);

	snapshot_ledger_file(&keeper->ledger, plan);
	if (!keeper->is_rewriting)
		offer_file(keeper, plan);
	keeper->orphans_kept = keeper->orphans_planned;
	keeper->member_changes_filed = keeper->member_changes_planned;
	keeper->cluster_filed = keeper->cluster_planned;
	keeper->note_at_ms = 0;
	keeper->is_marked = plan->is_outdated;
	memcpy(keeper->versions, keeper->versions_planned, sizeof(keeper->versions));
	keeper->repeats = 0;
	snapshot_watch_saved(&keeper->watch, true);
	keeper->status.head = result->head;
	keeper->status.took_ms = result->took_ms;
	keeper->status.error = 0;
	keeper->status.saves++;
	if (!keeper->is_rewriting)
		schedule(keeper);
	log_info(keeper->options.log, "snapshot", "saved",
		 "items=%" PRIu64 " bytes=%" PRIu64 " ms=%" PRIu64, result->head.items,
		 result->head.size, result->took_ms);
	if (result->missed > 0)
		log_warning(keeper->options.log, "snapshot",
			    "large values were left out, because parts of them were lost with "
			    "their former owner",
			    "items=%" PRIu64, result->missed);
	if (result->dropped > 0)
		log_warning(keeper->options.log, "snapshot",
			    "could not read former partitions from the last file, and their new "
			    "owners have not saved them: run godwitctl snapshot save",
			    "partitions=%u", result->dropped);
}

static void begin_save(struct snapshot_keeper *keeper)
{
	const struct snapshot_head date =
		is_waiting(keeper) && keeper->options.head.saved_ms != 0
			? keeper->options.head
			: item_clock_date(cluster_clock(keeper->options.cluster));
	const struct snapshot_save_options options = {
		.file = keeper->options.file,
		.dataplane = keeper->options.dataplane,
		.world = keeper->options.world,
		.partition_count = keeper->ledger.partition_count,
		.has_slots = cluster_config_has_slots(cluster_config_of(keeper->options.cluster)),
		.saved_ms = date.saved_ms,
		.clock = date.clock,
		.is_last = keeper->is_stopped,
		.present_id = keeper->status.head.id,
		.keeps_old = has_orphans(keeper),
	};
	int error;

	keeper->is_ordered = false;
	keeper->is_confirmed = false;
	keeper->is_rewriting = is_waiting(keeper);
	keeper->change_at_ms = NEVER;
	keeper->orphans_planned = snapshot_restore_orphans(keeper->options.restore);
	snapshot_ledger_plan(&keeper->ledger, &keeper->plan);
	keeper->plan.is_outdated = snapshot_restore_suspects_loss(keeper->options.restore) ||
				   (marks_in_advance(keeper) && !is_waiting(keeper));
	for (uint32_t p = 0; p < keeper->ledger.partition_count; p++)
		keeper->versions_planned[p] =
			RTE_MAX(version_of(keeper, p), loaded_version(keeper, p));
	for (uint32_t i = 0; i < keeper->plan.count; i++)
		keeper->plan.rows[i].version =
			loaded_version(keeper, keeper->plan.rows[i].partition);
	error = snapshot_save_begin(&keeper->save, &options, &keeper->plan);
	if (error != 0)
		fail(keeper, error);
}

/* The file says of the cluster what the loaded one did: the node may be in none yet, or in another one. */
static void confirm_rewrite(struct snapshot_keeper *keeper)
{
	const struct cluster_snapshot *kept = cluster_config_of(keeper->options.cluster)->snapshot;

	keeper->member_changes_planned = 0;
	keeper->cluster_planned = kept->cluster_id;
	snapshot_save_confirm(keeper->save, kept->state, kept->state_size);
}

static void confirm_with_state(struct snapshot_keeper *keeper)
{
	struct cluster *cluster = keeper->options.cluster;
	uint8_t *state = malloc(GOSSIP_STATE_SIZE_MAX);
	int size = state ? 0 : -ENOMEM;

	if (state && stays_member(cluster))
		size = cluster_give_state(cluster, false, GOSSIP_EXTENT_ALL, state,
					  GOSSIP_STATE_SIZE_MAX);
	keeper->member_changes_planned = keeper->member_changes;
	keeper->cluster_planned = size > 0 ? gossip_cluster_id(cluster_gossip(cluster)) : 0;
	if (size < 0)
		snapshot_save_cancel(keeper->save);
	else
		snapshot_save_confirm(keeper->save, state, (uint32_t)size);
	free(state);
}

/* Whether a partition that is saved was written during the scan, which may have missed that write. */
static bool has_missed_writes(const struct snapshot_keeper *keeper,
			      const struct snapshot_plan *plan)
{
	for (const struct snapshot_partition *row = plan->rows; row < plan->rows + plan->count;
	     row++) {
		if (row->epoch != 0 &&
		    version_of(keeper, row->partition) > keeper->versions_planned[row->partition])
			return true;
	}
	return false;
}

static void confirm_save(struct snapshot_keeper *keeper)
{
	struct snapshot_plan *plan = snapshot_save_plan(keeper->save);

	keeper->is_confirmed = true;
	for (uint32_t p = 0; p < keeper->ledger.partition_count; p++) {
		/* A node that still waits cannot know what the new owners have saved. */
		if (keeper->is_rewriting
			    ? recovery_offers_items(keeper->options.cluster, p)
			    : stays_member(keeper->options.cluster) &&
				      recovery_needs_snapshot(keeper->options.cluster, p))
			partition_set_add(&plan->former, p);
	}
	snapshot_ledger_confirm(&keeper->ledger, plan);
	plan->is_outdated |= has_missed_writes(keeper, plan);
	if (keeper->is_rewriting)
		confirm_rewrite(keeper);
	else
		confirm_with_state(keeper);
}

static void end_save(struct snapshot_keeper *keeper, bool is_wanted)
{
	const struct snapshot_result *result = snapshot_save_wait(keeper->save);

	read_names(keeper);
	if (result->error == 0)
		succeed(keeper, result);
	else if (is_wanted)
		fail(keeper, result->error);
	snapshot_save_destroy(keeper->save);
	keeper->save = NULL;
	keeper->status.bytes_written = 0;
}

static void follow_save(struct snapshot_keeper *keeper)
{
	struct snapshot_progress progress;

	snapshot_save_progress(keeper->save, &progress);
	keeper->status.bytes_written = progress.bytes;
	if (progress.state == SNAPSHOT_SAVE_ASKING && !keeper->is_confirmed)
		confirm_save(keeper);
	else if (progress.state == SNAPSHOT_SAVE_DONE)
		end_save(keeper, true);
}

static bool has_writes(const struct snapshot_keeper *keeper)
{
	for (uint32_t p = 0; p < keeper->ledger.partition_count; p++) {
		if (version_of(keeper, p) > keeper->versions[p])
			return true;
	}
	return false;
}

/* Whether a member's file is in its place, and no save has failed. It stays there for the member's next start until a client writes. */
static bool spares_file(const struct snapshot_keeper *keeper)
{
	return is_borrowed(keeper) && keeper->status.error == 0 && !keeper->watch.trouble;
}

static bool is_awaited(const struct snapshot_keeper *keeper)
{
	return keeper->status.error == 0 && !keeper->save &&
	       recovery_is_save_awaited(keeper->options.cluster);
}

/* The table names a new owner some milliseconds before it holds the partition. A save that began in between would have to be repeated. */
static bool are_moves_over(const struct cluster *cluster)
{
	return !placement_expects_moves(cluster) &&
	       partition_set_count(cluster_held(cluster)) >=
		       cluster_table_count_owned(cluster_owners(cluster), cluster_self_id(cluster));
}

static bool is_due(const struct snapshot_keeper *keeper)
{
	uint64_t now_ms = now_of(keeper);

	if (!may_save(keeper) ||
	    (!keeper->is_stopped && snapshot_restore_is_loading(keeper->options.restore)))
		return false;
	if (spares_file(keeper))
		return keeper->is_ordered || has_writes(keeper);
	if (!keeper->is_stopped && snapshot_watch_is_repair_due(&keeper->watch, now_ms))
		return true;
	if (keeper->is_ordered || keeper->is_stopped)
		return keeper->is_ordered;
	return now_ms >= RTE_MIN(keeper->save_at_ms, keeper->change_at_ms) ||
	       (is_awaited(keeper) && are_moves_over(keeper->options.cluster));
}

/* ---- all ---- */

/* Each save writes all partitions, so the moves of one plan share a save. That is safe while the former owners keep those partitions in their
 * files, which cannot be assumed of one that has failed or cannot save.
 */
static bool may_await_plan(const struct snapshot_keeper *keeper)
{
	const struct membership *members = cluster_members(keeper->options.cluster);
	const struct snapshot_ledger *ledger = &keeper->ledger;

	for (uint32_t p = 0; p < ledger->partition_count; p++) {
		const struct member *giver;

		if (ledger->present[p].epoch_last == 0 || ledger->filed[p].epoch_last != 0)
			continue;
		giver = membership_find(members, keeper->givers[p]);
		if (!member_is_heard(giver) ||
		    !(giver->node.health.troubles & NODE_TROUBLE_OFFERS) ||
		    (giver->node.health.troubles & NODE_TROUBLE_SNAPSHOT))
			return false;
	}
	return placement_expects_moves(keeper->options.cluster);
}

static void follow_changes(struct snapshot_keeper *keeper)
{
	bool lacks_member = look_at_members(keeper) && !must_note_members(keeper);
	bool has_moved = look_at_partitions(keeper);
	bool is_urgent = lacks_member || is_misdated(keeper) || is_awaited(keeper);
	uint32_t wait_ms;

	if (!is_urgent && !has_moved && keeper->change_at_ms == NEVER)
		return;
	wait_ms = !is_urgent && may_await_plan(keeper) ? PLAN_MS : CHANGE_MS;
	keeper->change_at_ms = RTE_MIN(keeper->change_at_ms, now_of(keeper) + wait_ms);
}

void snapshot_keeper_tick(struct snapshot_keeper *keeper)
{
	bool is_noted, is_save_due;

	follow_changes(keeper);
	/* A service manager may kill a node that waits for the others, so that node saves first. */
	if (!keeper->was_stop_blocked && cluster_is_stop_blocked(keeper->options.cluster)) {
		keeper->was_stop_blocked = true;
		keeper->is_ordered = true;
	}
	if (keeper->note.job.is_running && snapshot_job_is_done(&keeper->note.job))
		end_note(keeper);
	if (keeper->save) {
		follow_save(keeper);
		return;
	}
	is_save_due = is_due(keeper);
	is_noted = !keeper->note.job.is_running && !begin_note(keeper, is_save_due);
	if (is_noted && is_save_due) {
		begin_save(keeper);
	} else if (!keeper->is_stopped) {
		snapshot_restore_step(keeper->options.restore, is_noted);
		snapshot_restore_load(keeper->options.restore, keeper->path,
				      keeper->status.head.id);
	}
}

bool snapshot_keeper_is_working(const struct snapshot_keeper *keeper)
{
	return keeper->save || keeper->note.job.is_running;
}

void snapshot_keeper_order(struct snapshot_keeper *keeper)
{
	bool is_needless = keeper->is_stopped && spares_file(keeper) && !has_writes(keeper);

	keeper->is_ordered = may_save(keeper) && !is_needless;
}

static void end_work(struct snapshot_keeper *keeper)
{
	keeper->is_stopped = true;
	if (keeper->note.job.is_running)
		end_note(keeper);
	if (keeper->save) {
		snapshot_save_cancel(keeper->save);
		end_save(keeper, false);
	}
}

void snapshot_keeper_stop(struct snapshot_keeper *keeper)
{
	end_work(keeper);
	conclude_look(keeper, snapshot_file_look(keeper->options.file));
}

void snapshot_keeper_status(const struct snapshot_keeper *keeper, struct snapshot_status *status)
{
	uint64_t now_ms = world_unix_ms(keeper->options.world) -
			  (uint64_t)cluster_clock_offset_ms(keeper->options.cluster);

	*status = keeper->status;
	status->failure = status->error != 0 ? strerror(-status->error) : keeper->watch.trouble;
	status->partitions = snapshot_ledger_covered(&keeper->ledger);
	if (status->head.saved_ms != 0 && now_ms > status->head.saved_ms)
		status->age_ms = now_ms - status->head.saved_ms;
	if (may_save(keeper) && (keeper->save || keeper->is_ordered))
		status->activity = SNAPSHOT_SAVING;
	else if (is_waiting(keeper))
		status->activity = SNAPSHOT_WAITING;
}

struct snapshot_keeper *snapshot_keeper_create(const struct snapshot_keeper_options *options)
{
	struct snapshot_keeper *keeper = calloc(1, sizeof(*keeper));

	if (!keeper)
		return NULL;
	keeper->options = *options;
	keeper->status.path = keeper->path;
	keeper->status.aside = &keeper->aside;
	keeper->watch.presence =
		options->head.saved_ms != 0 ? SNAPSHOT_IS_INTACT : SNAPSHOT_IS_MISSING;
	read_names(keeper);
	keeper->status.interval_ms = options->interval_ms;
	keeper->status.head = options->head;
	keeper->change_at_ms = NEVER;
	if (cluster_config_of(options->cluster)->snapshot)
		keeper->cluster_filed = cluster_config_of(options->cluster)->snapshot->cluster_id;
	keeper->ledger.partition_count = cluster_config_of(options->cluster)->partition_count;
	look_at_partitions(keeper);
	for (uint32_t p = 0; p < keeper->ledger.partition_count; p++) {
		if (snapshot_restore_row(options->restore, p))
			keeper->ledger.filed[p] = keeper->ledger.present[p];
		keeper->versions[p] = loaded_version(keeper, p);
	}
	keeper->is_marked = snapshot_restore_is_outdated(options->restore);
	schedule(keeper);
	/* After a crash a member finds its cluster by the file, and its items count only in the cluster that the file names. */
	if (cluster_config_of(options->cluster)->has_bus && options->is_without_cluster)
		keeper->save_at_ms = now_of(keeper);
	return keeper;
}

void snapshot_keeper_destroy(struct snapshot_keeper *keeper)
{
	if (keeper)
		end_work(keeper);
	free(keeper);
}
