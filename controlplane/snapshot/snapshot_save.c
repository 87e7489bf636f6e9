/* SPDX-License-Identifier: BSD-3-Clause */
/* Partitions in groups, a block of one after a block of another, so that all workers of a later start have something to do. */
#include "controlplane/snapshot/snapshot_save.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/snapshot/snapshot_former.h"
#include "controlplane/snapshot/snapshot_job.h"
#include "dataplane/inspect/dataplane_shard.h"
#include "storage/snapshot_scan.h"

/* Partitions that are scanned side by side. */
#define GROUP_MAX 16u
/* Bytes of contents of one section, about. */
#define BLOCK_SIZE (64u << 10)
/* Scanned between two pauses: some 50 microseconds of work. */
#define SLICE_SIZE (32u << 10)
/* After the last request the node counts as serving for so long. */
#define SERVING_MS 100u

struct snapshot_save {
	struct snapshot_save_options options;
	struct snapshot_job job; /* the scan, then the end of the file */
	enum snapshot_save_state state;
	uint64_t begun_ms;
	uint32_t is_cancelled; /* these three are naturally atomic */
	uint64_t items;
	uint64_t bytes;

	/* the job's, while one runs */
	struct reader *reader;
	struct snapshot_buffer block;
	uint32_t sections; /* written so far */
	uint64_t requests; /* at the last look */
	uint64_t asked_ms; /* when that number last changed */
	struct snapshot_result result;
	uint8_t *cluster;
	uint32_t cluster_size;
	struct snapshot_plan plan;
};

static bool is_cancelled(const struct snapshot_save *save)
{
	return __atomic_load_n(&save->is_cancelled, __ATOMIC_RELAXED);
}

/* ---- requests have the right of way ---- */

/* A worker or a client that shares this thread's CPU waits for one slice at most. */
static void give_way(struct snapshot_save *save)
{
	uint64_t now_ms = world_now_ms(save->options.world);
	struct core_counters counters;

	if (save->options.is_last)
		return;
	if (now_ms - save->asked_ms >= SERVING_MS) {
		dataplane_counters(save->options.dataplane, &counters);
		if (counters.values[COUNT_REQUESTS] == save->requests)
			return;
		save->requests = counters.values[COUNT_REQUESTS];
		save->asked_ms = now_ms;
	}
	snapshot_job_pause();
}

/* ---- items ---- */

/* Room for the head of a section, and the contents behind it. */
static uint8_t *contents_of(const struct snapshot_save *save)
{
	return save->block.bytes + SNAPSHOT_ROOM_BEFORE;
}

static int append(struct snapshot_save *save, struct snapshot_section *section)
{
	int result = snapshot_file_append(save->options.file, section, contents_of(save));

	save->sections++;
	__atomic_store_n(&save->bytes, snapshot_file_size(save->options.file), __ATOMIC_RELAXED);
	return result;
}

static int append_items(struct snapshot_save *save, const struct snapshot_scan *scan, size_t size,
			uint32_t count)
{
	struct snapshot_section section = { .kind = SNAPSHOT_ITEMS,
					    .size = (uint32_t)size,
					    .partition = partition_number(scan->partition),
					    .count = count };

	if (count == 0)
		return 0;
	__atomic_store_n(&save->items, save->items + count, __ATOMIC_RELAXED);
	return append(save, &section);
}

/* Each is a section of its own. */
static int save_large(struct snapshot_save *save, struct snapshot_scan *scan)
{
	int result = 0;

	while (scan->large_count > 0 && result == 0) {
		int64_t size = snapshot_scan_large(scan, world_unix_ms(save->options.world),
						   SNAPSHOT_ROOM_BEFORE, &save->block);

		result = size < 0 ? (int)size : append_items(save, scan, (size_t)size, size > 0);
		give_way(save);
	}
	return result;
}

static int save_block(struct snapshot_save *save, struct snapshot_scan *scan)
{
	size_t size = 0;
	uint32_t count = 0;
	int result;

	while (size + SNAPSHOT_SMALL_SIZE_MAX <= BLOCK_SIZE && !snapshot_scan_is_done(scan) &&
	       scan->large_count == 0 && !is_cancelled(save)) {
		size_t room = BLOCK_SIZE - size < SLICE_SIZE ? BLOCK_SIZE - size : SLICE_SIZE;

		give_way(save);
		size += snapshot_scan_next(scan, world_unix_ms(save->options.world),
					   contents_of(save) + size, room, &count);
	}
	give_way(save);
	result = append_items(save, scan, size, count);
	if (result == 0)
		result = save_large(save, scan);
	return result == 0 && is_cancelled(save) ? -ECANCELED : result;
}

/* After the scan, so that no item has a higher version, and those that were flushed meanwhile count as such. */
static void conclude(struct snapshot_save *save, const struct snapshot_scan *scan,
		     struct snapshot_partition *row)
{
	struct partition_stats stats;

	partition_stats(scan->partition, &stats);
	row->version = stats.version_last > row->version ? stats.version_last : row->version;
	row->flushed = partition_flushed(scan->partition);
	row->flush_at_ms = partition_flush_at_ms(scan->partition);
	row->items = scan->items;
	save->result.missed += scan->missed;
}

static int save_group(struct snapshot_save *save, struct snapshot_partition *rows, uint32_t count)
{
	struct snapshot_scan scans[GROUP_MAX];
	uint32_t open = count;
	int result = 0;

	for (uint32_t i = 0; i < count; i++)
		snapshot_scan_open(&scans[i],
				   dataplane_shard(save->options.dataplane, rows[i].partition),
				   dataplane_partition(save->options.dataplane, rows[i].partition),
				   save->reader);
	while (open > 0 && result == 0) {
		open = 0;
		for (uint32_t i = 0; i < count && result == 0; i++) {
			if (!snapshot_scan_is_done(&scans[i]))
				result = save_block(save, &scans[i]);
			open += !snapshot_scan_is_done(&scans[i]);
		}
	}
	for (uint32_t i = 0; i < count; i++)
		conclude(save, &scans[i], &rows[i]);
	return result;
}

static int save_items(struct snapshot_save *save)
{
	int result = 0;

	for (uint32_t first = 0; first < save->plan.count && result == 0; first += GROUP_MAX) {
		uint32_t left = save->plan.count - first;

		result = save_group(save, &save->plan.rows[first],
				    left < GROUP_MAX ? left : GROUP_MAX);
	}
	return result;
}

/* ---- former partitions ---- */

static int copy_section(struct snapshot_save *save, struct snapshot_section *section,
			const uint8_t *contents)
{
	if (!snapshot_buffer_hold(&save->block,
				  SNAPSHOT_ROOM_BEFORE + section->size + SNAPSHOT_ROOM_BEHIND))
		return -ENOMEM;
	memcpy(contents_of(save), contents, section->size);
	give_way(save);
	return is_cancelled(save) ? -ECANCELED : append(save, section);
}

static int copy_sections(struct snapshot_save *save, struct snapshot_former *former)
{
	struct snapshot_buffer buffer = { 0 };
	struct snapshot_section section;
	int result = 0;

	while (result == 0 && snapshot_former_next(former, &section, &buffer) == SNAPSHOT_GOOD)
		result = copy_section(save, &section, buffer.bytes);
	free(buffer.bytes);
	return result;
}

static int compare_rows(const void *a, const void *b)
{
	const struct snapshot_partition *first = a, *second = b;

	return (int)first->partition - (int)second->partition;
}

/* A partition that left during the scan already has some sections in the new file. 'first_section' leaves these out. */
static void add_former_rows(struct snapshot_save *save, const struct snapshot_former *former,
			    uint32_t first_section)
{
	struct snapshot_plan *plan = &save->plan;

	for (uint32_t p = partition_set_next(&plan->former, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(&plan->former, p + 1)) {
		const struct snapshot_partition *row = snapshot_former_row(former, p);

		save->result.dropped += !row;
		if (!row)
			continue;
		plan->rows[plan->count] = *row;
		plan->rows[plan->count++].first_section = first_section;
	}
	qsort(plan->rows, plan->count, sizeof(*plan->rows), compare_rows);
}

/* A present file that cannot be read does not fail the save, because no later save could succeed either. */
static int copy_former(struct snapshot_save *save)
{
	uint32_t first_section = save->sections;
	struct snapshot_former *former;
	int result = 0;

	if (partition_set_is_empty(&save->plan.former))
		return 0;
	former = malloc(sizeof(*former));
	if (!former)
		return -ENOMEM;
	if (snapshot_former_open(former, snapshot_file_path(save->options.file),
				 save->options.present_id, &save->plan.former) == SNAPSHOT_GOOD)
		result = copy_sections(save, former);
	add_former_rows(save, former, first_section);
	snapshot_former_close(former);
	free(former);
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
	result = copy_former(save);
	if (result == 0)
		result = append_partitions(save, head);
	if (result == 0)
		result = append_cluster(save);
	if (result == 0)
		result = append_departures(save);
	if (result == 0 && save->plan.is_outdated)
		result = append(save, &(struct snapshot_section){ .kind = SNAPSHOT_CHANGES });
	head->memory = dataplane_memory_used(save->options.dataplane);
	snprintf(head->release, sizeof(head->release), "%s", GODWIT_VERSION);
	if (result != 0)
		return result;
	return snapshot_file_commit(save->options.file, head,
				    save->options.keeps_old || save->result.dropped > 0);
}

/* ---- the two jobs ---- */

static int scan(struct snapshot_save *save)
{
	uint64_t id = world_random_u64(save->options.world);
	int result;

	save->result.head.saved_ms = save->options.saved_ms != 0
					     ? save->options.saved_ms
					     : world_unix_ms(save->options.world);
	if (!snapshot_buffer_hold(&save->block,
				  SNAPSHOT_ROOM_BEFORE + BLOCK_SIZE + SNAPSHOT_ROOM_BEHIND))
		return -ENOMEM;
	result = snapshot_file_begin(save->options.file, id, save->options.is_last);
	return result == 0 ? save_items(save) : result;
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

	save->reader = reader;
	set_result(save, reader ? scan(save) : -ENOMEM);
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

	save->job = (struct snapshot_job){ .work = work_on_end, .context = save };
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
	save->begun_ms = world_now_ms(options->world);
	save->job = (struct snapshot_job){ .work = work_on_items,
					   .context = save,
					   .dataplane = options->dataplane };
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
		.items = __atomic_load_n(&save->items, __ATOMIC_RELAXED),
		.bytes = __atomic_load_n(&save->bytes, __ATOMIC_RELAXED),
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
	__atomic_store_n(&save->is_cancelled, 1, __ATOMIC_RELAXED);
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
