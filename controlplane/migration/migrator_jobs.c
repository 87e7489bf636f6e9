/* SPDX-License-Identifier: BSD-3-Clause */
/* The replica manager moves partitions and makes backups. Here they are announced, listed, logged
 * and counted.
 */
#include <errno.h>
#include <inttypes.h>
#include <rte_common.h>
#include <stdlib.h>

#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/migration/migrator_state.h"

/* The bytes per second of a job are measured from one batch to a later one, over RATE_MS at least. Under migration.rate a batch may come
 * only every 4 s, so a job counts as standing still only after RATE_MS_MAX.
 */
#define RATE_MS 500u
#define RATE_MS_MAX 5000u
/* Most steps of a move wait for a message or a commit, and carry no data. So this many moves are in
 * flight for each of migration.jobs. Their sources limit how many of them copy.
 */
#define IMPORTS_PER_JOB 8u

/* ---- the books ---- */

static void migrator_mark(struct migrator *migrator, struct partition_set *marks,
			  uint32_t partition, bool is_marked)
{
	if (is_marked)
		partition_set_add(marks, partition);
	else
		partition_set_remove(marks, partition);
	if (marks == &migrator->syncing)
		cluster_announce_backups(migrator->options.cluster, marks);
	else
		cluster_announce(migrator->options.cluster, &migrator->importing,
				 &migrator->migrating);
}

static void migrator_note_phase(const struct migrator *migrator, struct migrator_stay *stay,
				struct migrator_phase *phases, uint32_t phase)
{
	uint64_t now_ms = migrator_now(migrator);

	if (stay->since_ms > 0 && stay->phase == phase)
		return;
	if (stay->since_ms > 0) {
		phases[stay->phase].ms += now_ms - stay->since_ms;
		phases[stay->phase].count++;
	}
	*stay = (struct migrator_stay){ phase, now_ms };
}

static void migrator_measure(const struct migrator *migrator, struct migrator_rate *rate,
			     uint64_t bytes_before, uint64_t bytes)
{
	uint64_t now_ms = migrator_now(migrator), ms = now_ms - rate->sampled_ms;
	/* The measuring begins with the first batch, also in a new attempt. */
	bool begins = bytes_before == 0 || bytes < bytes_before;

	if (!begins && ms < (bytes > bytes_before ? RATE_MS : RATE_MS_MAX))
		return;
	if (bytes == 0)
		rate->empty_ms = now_ms;
	rate->is_measured = !begins;
	rate->bytes_per_s = begins ? 0 : (bytes - rate->sampled_bytes) * 1000 / ms;
	rate->sampled_ms = now_ms;
	rate->sampled_bytes = bytes;
}

static void migrator_remember(struct migrator *migrator, const struct migration_past *past)
{
	struct migrator_counters *counters = &migrator->counters;

	migrator->past[migrator->past_count++ % MIGRATOR_PAST_MAX] = *past;
	if (past->is_source)
		++*(past->is_ok ? &counters->out_done : &counters->out_failed);
	else
		++*(past->is_ok ? &counters->in_done : &counters->in_failed);
}

/* ---- one job ---- */

static struct partition_set *marks_of(struct migrator *migrator, const struct migration_view *view)
{
	if (view->is_backup)
		return &migrator->syncing;
	return view->is_source ? &migrator->migrating : &migrator->importing;
}

static struct migrator_phase *phases_of(struct migrator *migrator,
					const struct migration_view *view)
{
	return view->is_source ? migrator->phases.source : migrator->phases.target;
}

/* Nothing is said of new backups. */
static void tell(const struct migrator *migrator, const struct migrator_job *job,
		 enum log_level level, const char *message, enum migration_reason reason)
{
	const struct migration_view *view = &job->seen;
	bool has_reason = reason != MIGRATION_NO_REASON;
	char name[NODE_NAME_SIZE];

	if (view->is_backup)
		return;
	log_write(migrator->options.log, level, "migration", message,
		  " partition=%u %s=%s job=%016" PRIx64 " attempt=%u items=%" PRIu64
		  " deltas=%" PRIu64 " bytes=%" PRIu64 " ms=%" PRIu64 "%s%s%s",
		  view->partition, view->is_source ? "to" : "from",
		  migrator_name(migrator, view->peer, name), view->job, view->attempt,
		  RTE_MAX(view->items, view->items_expected), view->deltas,
		  RTE_MAX(view->bytes, view->bytes_expected),
		  migrator_now(migrator) - job->started_ms, has_reason ? " reason=\"" : "",
		  has_reason ? migration_reason_text(reason) : "", has_reason ? "\"" : "");
}

static void update(struct migrator *migrator, struct migrator_job *job,
		   const struct migration_view *view)
{
	bool begins = view->is_source
			      ? view->phase >= SOURCE_COPYING && job->seen.phase < SOURCE_COPYING
			      : view->phase == TARGET_RECEIVING && job->seen.phase != view->phase;

	migrator_measure(migrator, &job->rate, job->seen.bytes, view->bytes);
	job->seen = *view;
	if (!view->is_backup)
		migrator_note_phase(migrator, &job->stay, phases_of(migrator, view), view->phase);
	if (begins)
		tell(migrator, job, LOG_LEVEL_INFO,
		     view->is_source ? "a partition is being given away"
				     : "a partition is being taken over",
		     MIGRATION_NO_REASON);
}

/* NULL: no memory. */
static struct migrator_job *begin(struct migrator *migrator, const struct migration_view *view)
{
	struct migrator_job *job = calloc(1, sizeof(*job));
	uint64_t now_ms = migrator_now(migrator);

	if (!job)
		return NULL;
	*job = (struct migrator_job){ .next = migrator->jobs,
				      .started_ms = now_ms,
				      .rate.sampled_ms = now_ms };
	migrator->jobs = job;
	update(migrator, job, view);
	if (!view->is_backup)
		++*(view->is_source ? &migrator->counters.out_started
				    : &migrator->counters.in_started);
	migrator_mark(migrator, marks_of(migrator, view), view->partition, true);
	return job;
}

static void tell_end(struct migrator *migrator, struct migrator_job *job,
		     enum migration_reason reason)
{
	const struct migration_view *view = &job->seen;
	bool is_ok = reason == MIGRATION_NO_REASON;

	migrator_note_phase(migrator, &job->stay, phases_of(migrator, view),
			    view->is_source ? (uint32_t)SOURCE_DONE : (uint32_t)TARGET_DONE);
	migrator_remember(migrator, &(struct migration_past){ .partition = view->partition,
							      .is_source = view->is_source,
							      .job = view->job,
							      .peer = view->peer,
							      .is_ok = is_ok,
							      .reason = reason,
							      .items = view->items,
							      .bytes = view->bytes,
							      .took_ms = migrator_now(migrator) -
									 job->started_ms,
							      .ended_ms = migrator_now(migrator) });
	if (view->is_source)
		tell(migrator, job, LOG_LEVEL_INFO,
		     is_ok ? "a partition was given away" : "a partition stays here", reason);
	else if (!is_ok) /* what the operator wanted is no reason to look */
		tell(migrator, job,
		     reason == MIGRATION_CANCELLED ? LOG_LEVEL_INFO : LOG_LEVEL_WARNING,
		     "a partition could not be taken over", reason);
}

/* MIGRATION_NO_REASON: it has ended well. */
static void end(struct migrator *migrator, struct migrator_job *job, enum migration_reason reason)
{
	struct migrator_job **link = &migrator->jobs;

	while (*link != job)
		link = &(*link)->next;
	*link = job->next;
	if (!job->seen.is_backup)
		tell_end(migrator, job, reason);
	if (!job->seen.is_backup && !job->seen.is_source)
		move_target_end(migrator->manager, job->seen.partition, reason);
	migrator_mark(migrator, marks_of(migrator, &job->seen), job->seen.partition, false);
	free(job);
}

/* ---- moves ---- */

struct migrator_job *migrator_find_job(const struct migrator *migrator,
				       const struct migration_view *view)
{
	struct migrator_job *job = migrator->jobs;

	while (job &&
	       (job->seen.partition != view->partition || job->seen.is_backup != view->is_backup ||
		job->seen.is_source != view->is_source))
		job = job->next;
	return job;
}

bool migrator_view_move(const struct migrator *migrator, uint32_t partition,
			struct migration_view *move)
{
	if (partition >= cluster_owners(migrator->options.cluster)->partition_count)
		return false;
	if (!partition_set_has(&migrator->importing, partition))
		return move_source_view(migrator->manager, partition, move);
	move_target_view(migrator->manager, partition, move);
	return true;
}

void migrator_cancel_move(struct migrator *migrator, const struct migration_view *move)
{
	struct migrator_job *job = migrator_find_job(migrator, move);

	if (move->is_source)
		move_source_cancel(migrator->manager, move->partition);
	if (job)
		end(migrator, job, MIGRATION_CANCELLED);
}

bool migrator_end_taken_back(struct migrator *migrator, uint32_t partition)
{
	struct migration_view move;

	if (!migrator_view_move(migrator, partition, &move) || move.is_source ||
	    move.reason != MIGRATION_TAKEN_BACK || migration_is_decided(&move))
		return false;
	end(migrator, migrator_find_job(migrator, &move), MIGRATION_TAKEN_BACK);
	return true;
}

/* migration.rate holds for each move, so further moves would undo that limit, and gain nothing. */
uint32_t migrator_imports_max(const struct migrator *migrator)
{
	const uint32_t jobs = migrator->options.target_max;

	if (migrator->options.migration.bytes_per_s != 0)
		return jobs;
	return RTE_MAX(jobs, RTE_MIN(jobs * IMPORTS_PER_JOB, MIGRATION_JOBS_MAX / 2));
}

int migrator_begin_move(struct migrator *migrator, uint32_t partition)
{
	const struct migration_view view = {
		.partition = partition,
		.job = world_random_u64(migrator->options.world) | 2,
		.attempt = 1,
		.peer = cluster_table_owner(cluster_owners(migrator->options.cluster), partition),
		.phase = TARGET_PREPARING
	};

	if (partition_set_count(&migrator->importing) >= migrator_imports_max(migrator))
		return -ENOSPC;
	if (!move_target_begin(migrator->manager, partition, view.job))
		return -ENOMEM;
	if (begin(migrator, &view))
		return 0;
	move_target_end(migrator->manager, partition, MIGRATION_CANCELLED);
	return -ENOMEM;
}

static void follow_taking(struct migrator *migrator, struct migrator_job *move)
{
	const uint32_t partition = move->seen.partition;
	struct migration_view view;
	enum migration_reason reason;
	const bool is_over =
		move_target_is_over(migrator->manager, partition, migrator->is_stopping, &reason);

	/* A move that has succeeded ends in the phase in which it was last seen. */
	if (!is_over || reason != MIGRATION_NO_REASON) {
		move_target_view(migrator->manager, partition, &view);
		update(migrator, move, &view);
	}
	if (is_over)
		end(migrator, move, reason);
}

/* Each attempt is a job of its own. */
static void follow_giving(struct migrator *migrator, struct migrator_job *move)
{
	struct migration_view view;
	bool goes_on = move_source_view(migrator->manager, move->seen.partition, &view);

	if (goes_on && view.job == move->seen.job && view.attempt == move->seen.attempt) {
		update(migrator, move, &view);
		if (migrator->is_stopping && !migration_is_decided(&view))
			migrator_cancel_move(migrator, &view);
	} else if (move->seen.phase >= SOURCE_COMMITTING &&
		   !partition_set_has(migrator->held, move->seen.partition)) {
		end(migrator, move, MIGRATION_NO_REASON);
	} else {
		end(migrator, move,
		    view.reason != MIGRATION_NO_REASON ? view.reason : MIGRATION_RESTARTED);
	}
}

static void follow_backup(struct migrator *migrator, struct migrator_job *job)
{
	struct migration_view view;

	if (manager_view_backup(migrator->manager, job->seen.partition, &view) &&
	    view.job == job->seen.job)
		update(migrator, job, &view);
	else
		end(migrator, job, MIGRATION_NO_REASON);
}

void migrator_follow_manager(struct migrator *migrator)
{
	const struct partition_set *due = manager_due(migrator->manager);
	struct migration_view view;

	for (struct migrator_job *job = migrator->jobs, *next; job; job = next) {
		next = job->next;
		if (job->seen.is_backup)
			follow_backup(migrator, job);
		else if (job->seen.is_source)
			follow_giving(migrator, job);
		else
			follow_taking(migrator, job);
	}
	for (uint32_t p = partition_set_next(due, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(due, p + 1)) {
		if (move_source_view(migrator->manager, p, &view) &&
		    !partition_set_has(&migrator->migrating, p))
			begin(migrator, &view);
		if (manager_view_backup(migrator->manager, p, &view) &&
		    !partition_set_has(&migrator->syncing, p))
			begin(migrator, &view);
	}
}
