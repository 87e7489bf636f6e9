/* SPDX-License-Identifier: BSD-3-Clause */
/* A job reads a round of sections, and then the control thread submits them. */
#include "controlplane/snapshot/snapshot_reload.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "controlplane/snapshot/load_state.h"
#include "controlplane/snapshot/snapshot_job.h"
#include "controlplane/snapshot/snapshot_previous.h"

/* A running node reads so many sections, or so many bytes, and then has the workers apply them. */
#define ROUND_BLOCK_COUNT 128u
#define ROUND_SIZE (8u << 20)

struct snapshot_reload {
	struct snapshot_load_options options;
	struct snapshot_loaded loaded;
	struct load load;
	char path[PATH_MAX];
	uint64_t id;
	struct partition_set wanted;
	struct partition_set failed;
	uint32_t drops[PARTITION_COUNT_MAX]; /* dataplane_drops() at the beginning */
	struct snapshot_job job;
	struct snapshot_previous previous;
	bool is_open;
	enum snapshot_outcome outcome; /* GOOD while there may be more sections */
	uint32_t next_flush;           /* the partition whose flush comes next */
	struct block blocks[ROUND_BLOCK_COUNT];
};

/* Returns the bytes that it has read. */
static uint32_t read_block(struct snapshot_reload *reload, struct block *block)
{
	struct snapshot_section section;

	reload->outcome = snapshot_previous_next(&reload->previous, &section, &block->buffer);
	if (reload->outcome != SNAPSHOT_GOOD)
		return 0;
	reload->load.rows[section.partition] = reload->previous.rows[section.partition];
	if (load_decode(&reload->load, block, &section) != SNAPSHOT_GOOD)
		partition_set_add(&reload->failed, section.partition);
	else if (block->record_count > 0)
		load_prepare_command(block, section.partition);
	return section.size;
}

/* Puts the next flush that is yet to come into the block, if there is one. */
static void read_flush(struct snapshot_reload *reload, struct block *block)
{
	while (reload->next_flush < PARTITION_COUNT_MAX && !block->is_busy) {
		const struct snapshot_partition *row = reload->previous.rows[reload->next_flush++];

		if (!row || row->flush_at_ms == 0)
			continue;
		if (!snapshot_buffer_hold(&block->records, sizeof(struct record))) {
			partition_set_add(&reload->failed, row->partition);
			continue;
		}
		*load_add_record(block) = record_of_flush(
			row->version, load_item_time(&reload->options, row->flush_at_ms));
		load_prepare_command(block, row->partition);
	}
}

static void read_round(void *context, struct reader *reader)
{
	struct snapshot_reload *reload = context;
	uint64_t size = 0;

	(void)reader;
	if (!reload->is_open)
		reload->outcome = snapshot_previous_open(&reload->previous, reload->path,
							 reload->id, &reload->wanted);
	reload->is_open = true;
	for (uint32_t i = 0; i < ROUND_BLOCK_COUNT && size < ROUND_SIZE; i++) {
		load_free_block(&reload->blocks[i]);
		if (reload->outcome == SNAPSHOT_GOOD)
			size += read_block(reload, &reload->blocks[i]);
		else
			read_flush(reload, &reload->blocks[i]);
	}
}

static void step_block(struct snapshot_reload *reload, struct block *block)
{
	struct partition_command *command = &block->command;
	struct dataplane *dataplane = reload->options.dataplane;

	if (!command->is_submitted) {
		if (dataplane_drops(dataplane, command->partition) !=
		    reload->drops[command->partition])
			block->is_busy = false;
		else
			command->is_submitted = dataplane_submit(dataplane, command) == 0;
		return;
	}
	if (!partition_command_is_done(command))
		return;
	command->is_submitted = false;
	block->is_busy = !command->is_ok && load_try_again(&reload->load, block);
	if (command->is_ok || block->is_busy || reload->options.is_evicting)
		return;
	reload->load.is_full = true;
	partition_set_add(&reload->failed, command->partition);
}

bool snapshot_reload_step(struct snapshot_reload *reload)
{
	bool is_busy = false;

	if (reload->job.is_running && !snapshot_job_is_done(&reload->job))
		return false;
	snapshot_job_end(&reload->job);
	for (struct block *block = reload->blocks; block < reload->blocks + ROUND_BLOCK_COUNT;
	     block++) {
		if (block->is_busy)
			step_block(reload, block);
		is_busy |= block->is_busy;
	}
	if (is_busy)
		return false;
	if (reload->next_flush == PARTITION_COUNT_MAX)
		return true;
	(void)snapshot_job_begin(&reload->job); /* without a thread, the next step tries again */
	return false;
}

const struct snapshot_partition *snapshot_reload_row(const struct snapshot_reload *reload,
						     uint32_t partition)
{
	return partition_set_has(&reload->failed, partition)
		       ? NULL
		       : snapshot_previous_row(&reload->previous, partition);
}

bool snapshot_reload_is_full(const struct snapshot_reload *reload)
{
	return reload->load.is_full;
}

struct snapshot_reload *snapshot_reload_begin(const struct snapshot_load_options *options,
					      const char *path, uint64_t id,
					      const struct partition_set *wanted)
{
	struct snapshot_reload *reload = calloc(1, sizeof(*reload));

	if (!reload)
		return NULL;
	reload->options = *options;
	reload->options.reader = &reload->previous.reader;
	reload->load.options = &reload->options;
	reload->load.loaded = &reload->loaded;
	snprintf(reload->path, sizeof(reload->path), "%s", path);
	reload->id = id;
	reload->wanted = *wanted;
	for (uint32_t p = partition_set_next(wanted, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(wanted, p + 1))
		reload->drops[p] = dataplane_drops(options->dataplane, p);
	reload->job = (struct snapshot_job){ .work = read_round, .context = reload };
	if (snapshot_job_begin(&reload->job) == 0)
		return reload;
	free(reload);
	return NULL;
}

void snapshot_reload_destroy(struct snapshot_reload *reload)
{
	if (!reload)
		return;
	snapshot_job_end(&reload->job);
	snapshot_previous_close(&reload->previous);
	for (uint32_t i = 0; i < ROUND_BLOCK_COUNT; i++)
		load_free_block(&reload->blocks[i]);
	free(reload);
}
