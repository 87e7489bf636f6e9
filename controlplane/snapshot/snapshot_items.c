/* SPDX-License-Identifier: BSD-3-Clause */
/* Scans partitions in groups, a block of one after a block of another, so that all workers of a later start have something to do. */
#include "controlplane/snapshot/snapshot_items.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/snapshot/snapshot_job.h"
#include "dataplane/inspect/inspect_memory.h"
#include "dataplane/inspect/inspect_shard.h"
#include "storage/snapshot/snapshot_scan.h"

/* A thread scans so many partitions side by side. */
#define GROUP_MAX 16u
/* A section has up to so many bytes of small items. */
#define BLOCK_SIZE (64u << 10)
#define BLOCK_SPAN ((size_t)SNAPSHOT_ROOM_BEFORE + BLOCK_SIZE + SNAPSHOT_ROOM_BEHIND)
/* A thread that has company gathers so many blocks, so it can scan while another one waits for the disk. */
#define GATHERED_MAX 16u
/* Under node.memory_max, a thread counts as so many bytes of buffers. Small nodes have one thread. */
#define SCANNER_BYTES ((uint64_t)16 << 20)

/* The threads of a scan share this. */
struct team {
	struct snapshot_items *items;
	uint32_t group_size;
	uint32_t gathered_max;
	uint32_t next_row; /* naturally atomic */
	int error;         /* naturally atomic; the first one ends all threads */
	pthread_mutex_t file_lock;
	pthread_mutex_t pause_lock;
};

struct scanner {
	struct team *team;
	uint32_t number;
	struct snapshot_job job;
	struct cpu_look look;
	struct snapshot_buffer buffer; /* holds the gathered blocks and large values */
	uint32_t gathered;
	struct snapshot_section sections[GATHERED_MAX];
};

int snapshot_items_append(struct snapshot_items *items, struct snapshot_section *section,
			  uint8_t *contents)
{
	int result;

	if (items->is_in_memory && dataplane_is_memory_short(items->options->dataplane))
		return -EMEDIUMTYPE;
	result = snapshot_file_append(items->options->file, section, contents);
	items->sections++;
	__atomic_store_n(&items->bytes, snapshot_file_size(items->options->file), __ATOMIC_RELAXED);
	return result;
}

bool snapshot_items_must_pause(const struct snapshot_items *items, struct cpu_look *look,
			       uint32_t thread)
{
	const struct snapshot_save_options *options = items->options;

	return !options->is_last && !dataplane_has_free_cpus(options->dataplane, look, thread + 1,
							     world_now_ms(options->world));
}

/* Threads offer their CPUs one after the other, so together they disturb requests about as much as one. */
static void give_way(struct scanner *scanner)
{
	struct team *team = scanner->team;

	if (!snapshot_items_must_pause(team->items, &scanner->look, scanner->number))
		return;
	pthread_mutex_lock(&team->pause_lock);
	snapshot_job_pause();
	pthread_mutex_unlock(&team->pause_lock);
}

static void note_result(struct team *team, int result)
{
	int none = 0;

	if (result != 0)
		__atomic_compare_exchange_n(&team->error, &none, result, false, __ATOMIC_RELAXED,
					    __ATOMIC_RELAXED);
}

static bool goes_on(struct team *team)
{
	if (__atomic_load_n(&team->items->is_cancelled, __ATOMIC_RELAXED))
		note_result(team, -ECANCELED);
	return __atomic_load_n(&team->error, __ATOMIC_RELAXED) == 0;
}

/* ---- blocks ---- */

static uint8_t *contents_of(const struct scanner *scanner, uint32_t block)
{
	return scanner->buffer.bytes + block * BLOCK_SPAN + SNAPSHOT_ROOM_BEFORE;
}

static void gather(struct scanner *scanner, const struct snapshot_scan *scan, size_t size,
		   uint32_t count)
{
	if (count == 0)
		return;
	snapshot_records_shift(contents_of(scanner, scanner->gathered), size,
			       scanner->team->items->options->clock.calendar_ahead_ms);
	scanner->sections[scanner->gathered++] = (struct snapshot_section){
		.kind = SNAPSHOT_ITEMS,
		.size = (uint32_t)size,
		.partition = partition_number(scan->partition),
		.count = count,
	};
	__atomic_fetch_add(&scanner->team->items->items, count, __ATOMIC_RELAXED);
}

static void append_gathered(struct scanner *scanner)
{
	struct team *team = scanner->team;

	for (uint32_t i = 0; i < scanner->gathered;) {
		give_way(scanner);
		pthread_mutex_lock(&team->file_lock);
		for (size_t size = 0; i < scanner->gathered && size < SNAPSHOT_SLICE_SIZE; i++) {
			size += scanner->sections[i].size;
			if (goes_on(team))
				note_result(team, snapshot_items_append(team->items,
									&scanner->sections[i],
									contents_of(scanner, i)));
		}
		pthread_mutex_unlock(&team->file_lock);
	}
	scanner->gathered = 0;
}

/* The item clock at the beginning of the save. */
static uint64_t item_ms(const struct scanner *scanner)
{
	const struct snapshot_save_options *options = scanner->team->items->options;

	return snapshot_shift_time(options->saved_ms, -options->clock.calendar_ahead_ms);
}

/* Each large value is a section of its own. One that is longer than a slice may not fit the
 * place of a block, so it is written at once.
 */
static void save_large(struct scanner *scanner, struct snapshot_scan *scan)
{
	const size_t offset = scanner->gathered * BLOCK_SPAN + SNAPSHOT_ROOM_BEFORE;
	const int64_t size = snapshot_scan_large(scan, item_ms(scanner), offset, &scanner->buffer);

	if (size < 0)
		note_result(scanner->team, (int)size);
	else
		gather(scanner, scan, (size_t)size, size > 0);
	if (size > SNAPSHOT_SLICE_SIZE || scanner->gathered == scanner->team->gathered_max)
		append_gathered(scanner);
}

static void save_block(struct scanner *scanner, struct snapshot_scan *scan)
{
	uint8_t *contents = contents_of(scanner, scanner->gathered);
	uint32_t count = 0;
	size_t size = 0;

	while (size + SNAPSHOT_SMALL_SIZE_MAX <= BLOCK_SIZE && !snapshot_scan_is_done(scan) &&
	       !scan->has_large && goes_on(scanner->team)) {
		give_way(scanner);
		size += snapshot_scan_next(scan, item_ms(scanner), contents + size,
					   MIN(BLOCK_SIZE - size, SNAPSHOT_SLICE_SIZE), &count);
	}
	gather(scanner, scan, size, count);
	if (scanner->gathered == scanner->team->gathered_max)
		append_gathered(scanner);
	if (scan->has_large && goes_on(scanner->team))
		save_large(scanner, scan);
}

/* ---- partitions ---- */

/* This follows the scan, so that no item has a higher version, and those that were flushed meanwhile count as such. */
static void conclude(struct snapshot_items *items, const struct snapshot_scan *scan,
		     struct snapshot_partition *row)
{
	/* The plan has a version only for a row that was loaded, whose lag then stays. */
	const uint64_t whole_version =
		row->version != 0 ? snapshot_partition_whole_version(row) : scan->begun_version;
	struct partition_stats stats;

	partition_stats(scan->partition, &stats);
	row->version = MAX(stats.version_last, row->version);
	row->version_lag = row->version - MIN(whole_version, row->version);
	row->flushed = partition_flushed(scan->partition);
	row->flush_at_ms = snapshot_shift_time(partition_flush_at_ms(scan->partition),
					       items->options->clock.calendar_ahead_ms);
	row->items = scan->items;
	__atomic_fetch_add(&items->missed, scan->missed, __ATOMIC_RELAXED);
}

static void save_group(struct scanner *scanner, struct reader *reader,
		       struct snapshot_partition *rows, uint32_t count)
{
	struct dataplane *dataplane = scanner->team->items->options->dataplane;
	struct snapshot_scan scans[GROUP_MAX];
	uint32_t open = count;

	for (uint32_t i = 0; i < count; i++)
		snapshot_scan_open(&scans[i], dataplane_shard(dataplane, rows[i].partition),
				   dataplane_partition(dataplane, rows[i].partition), reader);
	while (open > 0 && goes_on(scanner->team)) {
		open = 0;
		for (uint32_t i = 0; i < count; i++) {
			save_block(scanner, &scans[i]);
			open += !snapshot_scan_is_done(&scans[i]);
		}
	}
	append_gathered(scanner);
	for (uint32_t i = 0; i < count; i++)
		conclude(scanner->team->items, &scans[i], &rows[i]);
}

/* A thread that gets no reader or no memory leaves the groups to the others. */
static void scan_groups(void *context, struct reader *reader)
{
	struct scanner *scanner = context;
	struct team *team = scanner->team;
	struct snapshot_plan *plan = team->items->plan;

	if (!reader || !snapshot_buffer_hold(&scanner->buffer, team->gathered_max * BLOCK_SPAN))
		return;
	while (goes_on(team)) {
		uint32_t first =
			__atomic_fetch_add(&team->next_row, team->group_size, __ATOMIC_RELAXED);

		if (first >= plan->count)
			break;
		save_group(scanner, reader, &plan->rows[first],
			   MIN(plan->count - first, team->group_size));
	}
	free(scanner->buffer.bytes);
}

int snapshot_items_save(struct snapshot_items *items, struct reader *reader)
{
	struct dataplane *dataplane = items->options->dataplane;
	const uint32_t count =
		MIN(dataplane_background_threads(dataplane, SCANNER_BYTES), SNAPSHOT_SCANNERS_MAX);
	struct team team = {
		.items = items,
		.group_size = MIN(howmany(items->plan->count, count), GROUP_MAX),
		.gathered_max = count > 1 ? GATHERED_MAX : 1,
		.file_lock = PTHREAD_MUTEX_INITIALIZER,
		.pause_lock = PTHREAD_MUTEX_INITIALIZER,
	};
	struct scanner scanners[SNAPSHOT_SCANNERS_MAX] = { { .team = &team } };

	for (uint32_t i = 1; i < count; i++) {
		scanners[i] = (struct scanner){
			.team = &team,
			.number = i,
			.job = { .work = scan_groups,
				 .context = &scanners[i],
				 .dataplane = dataplane },
		};
		snapshot_job_begin(&scanners[i].job);
	}
	scan_groups(&scanners[0], reader);
	for (uint32_t i = 1; i < count; i++)
		snapshot_job_end(&scanners[i].job);
	return team.error == 0 && team.next_row < items->plan->count ? -ENOMEM : team.error;
}
