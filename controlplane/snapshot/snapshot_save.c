/* SPDX-License-Identifier: BSD-3-Clause */
/* The first job saves the items. The second one copies previously owned partitions and ends the
 * file.
 */
#include "controlplane/snapshot/snapshot_save.h"

#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/snapshot/snapshot_items.h"
#include "controlplane/snapshot/snapshot_job.h"
#include "controlplane/snapshot/snapshot_previous.h"
#include "controlplane/util/file_system.h"
#include "dataplane/inspect/inspect_shard.h"
#include "storage/snapshot/snapshot_reader.h"

struct snapshot_save {
	struct snapshot_save_options options;
	struct snapshot_job job; /* the scan, then the end of the file */
	enum snapshot_save_state state;
	uint64_t begun_ms;
	struct snapshot_items items;

	/* the job's, while one runs */
	struct snapshot_buffer block;
	struct cpu_look look;
	size_t copied_size; /* It counts the bytes since the last pause. */
	struct snapshot_result result;
	uint8_t *cluster;
	uint32_t cluster_size;
	struct snapshot_plan plan;
};

static bool is_cancelled(const struct snapshot_save *save)
{
	return __atomic_load_n(&save->items.is_cancelled, __ATOMIC_RELAXED);
}

/* Room for the head of a section, and the contents behind it. */
static uint8_t *contents_of(const struct snapshot_save *save)
{
	return save->block.bytes + SNAPSHOT_ROOM_BEFORE;
}

static int append(struct snapshot_save *save, struct snapshot_section *section)
{
	return snapshot_items_append(&save->items, section, contents_of(save));
}

/* ---- previously owned partitions ---- */

static int copy_section(struct snapshot_save *save, struct snapshot_section *section,
			const uint8_t *contents)
{
	if (!snapshot_buffer_hold(&save->block,
				  SNAPSHOT_ROOM_BEFORE + section->size + SNAPSHOT_ROOM_BEHIND))
		return -ENOMEM;
	memcpy(contents_of(save), contents, section->size);
	save->copied_size += section->size;
	if (save->copied_size >= SNAPSHOT_SLICE_SIZE) {
		save->copied_size = 0;
		if (snapshot_items_must_pause(&save->items, &save->look, 0))
			snapshot_job_pause();
	}
	return is_cancelled(save) ? -ECANCELED : append(save, section);
}

/* The calendar may have been corrected since the present file was saved. */
static int64_t correction_ms(const struct snapshot_save *save,
			     const struct snapshot_previous *previous)
{
	return save->options.clock.calendar_ahead_ms -
	       previous->reader.head.clock.calendar_ahead_ms;
}

static int copy_sections(struct snapshot_save *save, struct snapshot_previous *previous)
{
	struct snapshot_buffer buffer = { 0 };
	struct snapshot_section section;
	int result = 0;

	while (result == 0 &&
	       snapshot_previous_next(previous, &section, &buffer) == SNAPSHOT_GOOD) {
		snapshot_records_shift(buffer.bytes, section.size, correction_ms(save, previous));
		result = copy_section(save, &section, buffer.bytes);
	}
	free(buffer.bytes);
	return result;
}

static int compare_rows(const void *a, const void *b)
{
	const struct snapshot_partition *first = a, *second = b;

	return (int)first->partition - (int)second->partition;
}

/* A partition that left during the scan already has some sections in the new file. 'first_section' leaves these out. */
static void add_previous_rows(struct snapshot_save *save, const struct snapshot_previous *previous,
			      uint32_t first_section)
{
	struct snapshot_plan *plan = &save->plan;

	for (uint32_t p = partition_set_next(&plan->previous, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(&plan->previous, p + 1)) {
		const struct snapshot_partition *row = snapshot_previous_row(previous, p);

		save->result.dropped += !row;
		if (!row)
			continue;
		plan->rows[plan->count] = *row;
		plan->rows[plan->count].flush_at_ms =
			snapshot_shift_time(row->flush_at_ms, correction_ms(save, previous));
		plan->rows[plan->count++].first_section = first_section;
	}
	qsort(plan->rows, plan->count, sizeof(*plan->rows), compare_rows);
}

/* A present file that cannot be read does not fail the save, because no later save could succeed either. */
static int copy_previous(struct snapshot_save *save)
{
	uint32_t first_section = save->items.sections;
	struct snapshot_previous *previous;
	int result = 0;

	if (partition_set_is_empty(&save->plan.previous))
		return 0;
	previous = malloc(sizeof(*previous));
	if (!previous)
		return -ENOMEM;
	if (snapshot_previous_open(previous, snapshot_file_path(save->options.file),
				   save->options.present_id, &save->plan.previous) == SNAPSHOT_GOOD)
		result = copy_sections(save, previous);
	add_previous_rows(save, previous, first_section);
	snapshot_previous_close(previous);
	free(previous);
	return result;
}

/* Readers of every release take a partition with this change for one that the node does not own. */
static int append_departures(struct snapshot_save *save)
{
	struct snapshot_section section = { .kind = SNAPSHOT_CHANGES };

	for (uint32_t i = 0; i < save->plan.count; i++) {
		const struct snapshot_change change = { save->plan.rows[i].partition, 0 };

		if (save->plan.rows[i].epoch_last != 0)
			continue;
		section.size +=
			snapshot_changes_write(contents_of(save) + section.size, &change, 1);
		section.count++;
	}
	return section.count > 0 ? append(save, &section) : 0;
}

/* ---- the end of the file ---- */

static void remove_lost(struct snapshot_plan *plan)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < plan->count; i++) {
		if (plan->rows[i].epoch != 0)
			plan->rows[kept++] = plan->rows[i];
	}
	plan->count = kept;
}

static int append_partitions(struct snapshot_save *save, struct snapshot_head *head)
{
	struct snapshot_section section = { .kind = SNAPSHOT_PARTITIONS,
					    .flags = SNAPSHOT_ESSENTIAL,
					    .count = save->plan.count };

	if (!snapshot_buffer_hold(&save->block, SNAPSHOT_ROOM_BEFORE +
							SNAPSHOT_PARTITIONS_SIZE_MAX +
							SNAPSHOT_ROOM_BEHIND))
		return -ENOMEM;
	section.size = snapshot_partitions_write(contents_of(save), save->options.partition_count,
						 save->plan.rows, save->plan.count);
	head->partitions_at = snapshot_file_size(save->options.file);
	for (uint32_t i = 0; i < save->plan.count; i++)
		head->items += save->plan.rows[i].epoch_last != 0 ? save->plan.rows[i].items : 0;
	return append(save, &section);
}

static int append_cluster(struct snapshot_save *save)
{
	struct snapshot_section section = { .kind = SNAPSHOT_CLUSTER, .size = save->cluster_size };

	if (save->cluster_size == 0)
		return 0;
	if (!snapshot_buffer_hold(&save->block,
				  SNAPSHOT_ROOM_BEFORE + save->cluster_size + SNAPSHOT_ROOM_BEHIND))
		return -ENOMEM;
	memcpy(contents_of(save), save->cluster, save->cluster_size);
	return append(save, &section);
}

static int finish(struct snapshot_save *save)
{
	struct snapshot_head *head = &save->result.head;
	int result;

	remove_lost(&save->plan);
	result = copy_previous(save);
	if (result == 0)
		result = append_partitions(save, head);
	if (result == 0)
		result = append_cluster(save);
	if (result == 0)
		result = append_departures(save);
	if (result == 0 && save->plan.is_outdated)
		result = append(save, &(struct snapshot_section){ .kind = SNAPSHOT_CHANGES });
	head->has_slots = save->options.has_slots;
	head->memory = dataplane_memory_used(save->options.dataplane);
	snprintf(head->release, sizeof(head->release), "%s", GODWIT_VERSION);
	if (result != 0)
		return result;
	return snapshot_file_commit(save->options.file, head,
				    save->options.keeps_old || save->result.dropped > 0);
}

/* ---- the two jobs ---- */

static bool is_in_memory(const char *path)
{
	struct statfs disk;

	return statfs(dirname(strdupa(path)), &disk) == 0 && file_system_is_in_memory(&disk);
}

static int scan(struct snapshot_save *save, struct reader *reader)
{
	uint64_t id = world_random_u64(save->options.world);
	int result;

	if (save->options.prelude.run)
		save->options.prelude.run(save->options.prelude.context);
	save->result.head.saved_ms = save->options.saved_ms;
	save->result.head.clock = save->options.clock;
	result = snapshot_file_begin(save->options.file, id, save->options.is_last);
	save->items.is_in_memory = is_in_memory(snapshot_file_path(save->options.file));
	return result == 0 ? snapshot_items_save(&save->items, reader) : result;
}

static void set_result(struct snapshot_save *save, int error)
{
	save->result.error = error;
	if (error != 0)
		snapshot_file_abort(save->options.file);
	save->result.took_ms = world_now_ms(save->options.world) - save->begun_ms;
}

static void work_on_items(void *context, struct reader *reader)
{
	struct snapshot_save *save = context;

	set_result(save, reader ? scan(save, reader) : -ENOMEM);
	save->result.missed = save->items.missed;
}

static void work_on_end(void *context, struct reader *reader)
{
	struct snapshot_save *save = context;

	(void)reader;
	set_result(save, is_cancelled(save) ? -ECANCELED : finish(save));
}

/* ---- the control thread ---- */

static void begin_end(struct snapshot_save *save)
{
	int error;

	save->job = (struct snapshot_job){ .work = work_on_end,
					   .context = save,
					   .end_fd = save->options.job_end_fd };
	error = snapshot_job_begin(&save->job);
	save->state = error == 0 ? SNAPSHOT_SAVE_FINISHING : SNAPSHOT_SAVE_DONE;
	if (error != 0)
		set_result(save, error);
}

static void end_job(struct snapshot_save *save)
{
	snapshot_job_end(&save->job);
	if (save->state == SNAPSHOT_SAVE_FINISHING || save->result.error != 0)
		save->state = SNAPSHOT_SAVE_DONE;
	else if (is_cancelled(save))
		begin_end(save);
	else
		save->state = SNAPSHOT_SAVE_ASKING;
}

int snapshot_save_begin(struct snapshot_save **result, const struct snapshot_save_options *options,
			const struct snapshot_plan *plan)
{
	struct snapshot_save *save = calloc(1, sizeof(*save));
	int error;

	*result = NULL;
	if (!save)
		return -ENOMEM;
	save->options = *options;
	save->plan = *plan;
	save->items = (struct snapshot_items){ .options = &save->options, .plan = &save->plan };
	save->begun_ms = world_now_ms(options->world);
	save->job = (struct snapshot_job){ .work = work_on_items,
					   .context = save,
					   .dataplane = options->dataplane,
					   .end_fd = options->job_end_fd };
	error = snapshot_job_begin(&save->job);
	if (error != 0) {
		free(save);
		return error;
	}
	*result = save;
	return 0;
}

void snapshot_save_progress(struct snapshot_save *save, struct snapshot_progress *progress)
{
	if (save->job.is_running && snapshot_job_is_done(&save->job))
		end_job(save);
	*progress = (struct snapshot_progress){
		.state = save->state,
		.items = __atomic_load_n(&save->items.items, __ATOMIC_RELAXED),
		.bytes = __atomic_load_n(&save->items.bytes, __ATOMIC_RELAXED),
	};
}

struct snapshot_plan *snapshot_save_plan(struct snapshot_save *save)
{
	return &save->plan;
}

void snapshot_save_confirm(struct snapshot_save *save, const uint8_t *cluster, uint32_t size)
{
	save->cluster = size > 0 ? malloc(size) : NULL;
	if (save->cluster) {
		memcpy(save->cluster, cluster, size);
		save->cluster_size = size;
	} else if (size > 0) {
		snapshot_save_cancel(save);
		return;
	}
	begin_end(save);
}

void snapshot_save_cancel(struct snapshot_save *save)
{
	__atomic_store_n(&save->items.is_cancelled, true, __ATOMIC_RELAXED);
	if (save->state == SNAPSHOT_SAVE_ASKING)
		begin_end(save);
}

const struct snapshot_result *snapshot_save_wait(struct snapshot_save *save)
{
	while (save->job.is_running)
		end_job(save);
	return &save->result;
}

void snapshot_save_destroy(struct snapshot_save *save)
{
	free(save->block.bytes);
	free(save->cluster);
	free(save);
}
