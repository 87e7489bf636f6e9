/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads ahead while the workers apply what was read. */
#include "controlplane/snapshot/kept_file.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "dataplane/inspect/inspect_memory.h"

#define SECTIONS_AHEAD 8u

static uint32_t count_partitions(const struct kept_file_options *options)
{
	return cluster_config_of(options->cluster)->partition_count;
}

static bool may_go_on(const struct kept_file_options *options, FILE *file)
{
	return !options->goes_on || options->goes_on(options->context, (uint64_t)ftello(file));
}

struct kept_load {
	const struct kept_file_options *options;
	struct partition_set *loaded;
	uint64_t records_expected;
	uint64_t records_applied;
	/* These two are by partition. An end that was not read is all zero. */
	uint64_t record_counts[PARTITION_COUNT_MAX];
	struct kept_end ends[PARTITION_COUNT_MAX];
	/* The worker was told how many records it will get. */
	bool is_told[WORKER_COUNT_MAX];
	struct kept_section sections[SECTIONS_AHEAD];
	struct partition_command commands[SECTIONS_AHEAD];
};

static void submit_command(const struct kept_load *load, struct partition_command *command)
{
	command->is_submitted = true;
	while (dataplane_submit(load->options->dataplane, command) == -EAGAIN)
		load->options->wait(load->options->context);
}

/* Returns false if the command has failed. */
static bool await_command(struct kept_load *load, struct partition_command *command)
{
	if (!command->is_submitted)
		return true;
	while (!partition_command_is_done(command))
		load->options->wait(load->options->context);
	command->is_submitted = false;
	load->records_applied += command->records_applied;
	load->record_counts[command->partition] += command->records_applied;
	return command->is_ok;
}

/* Returns false for a partition that the snapshot has. */
static bool open_import(struct kept_load *load, const struct snapshot_section *head)
{
	const uint32_t worker_count = dataplane_worker_count(load->options->dataplane);
	const uint64_t share = load->records_expected / worker_count;
	struct partition_command command = { .kind = PARTITION_BEGIN_IMPORT,
					     .partition = head->partition };
	bool *is_told = &load->is_told[head->partition % worker_count];

	if (partition_set_has(load->loaded, head->partition))
		return true;
	if (!*is_told)
		command.expected =
			(struct room_need){ share * head->size / MAX(head->count, 1), share };
	*is_told = true;
	submit_command(load, &command);
	if (await_command(load, &command))
		partition_set_add(load->loaded, head->partition);
	return command.is_ok;
}

/* A save that runs out of time ends between two sections, which is no damage. */
static bool read_section(const struct kept_file_options *options, FILE *file, uint64_t id,
			 struct kept_section *section)
{
	const off_t at = ftello(file);

	if (kept_section_read(file, id, section) &&
	    section->head.partition < count_partitions(options))
		return true;
	if (ferror(file) || ftello(file) != at)
		log_warning(cluster_log(options->cluster), "snapshot",
			    "the file of its copies is damaged, cut or foreign, so it will be sent "
			    "the rest again: check the disk if its last stop was clean",
			    "offset=%lld", (long long)at);
	return false;
}

static void load_sections(struct kept_load *load, FILE *file, uint64_t id)
{
	const struct kept_file_options *options = load->options;

	for (uint32_t i = 0; await_command(load, &load->commands[i]);
	     i = (i + 1) % SECTIONS_AHEAD) {
		const struct snapshot_section *head = &load->sections[i].head;

		if (!may_go_on(options, file) ||
		    !read_section(options, file, id, &load->sections[i]))
			return;
		/* An old copy may be the last one, so it gets the room that it had before the stop. */
		if (head->flags != KEPT_IS_OLD &&
		    spare_room_is_short(options->dataplane, ROOM_FOR_COPY))
			continue;
		if (head->kind == SNAPSHOT_CHANGES) {
			if (open_import(load, head))
				memcpy(&load->ends[head->partition], load->sections[i].contents,
				       sizeof(struct kept_end));
		} else if (head->kind != SNAPSHOT_ITEMS) {
			load->records_expected = head->count;
		} else if (open_import(load, head)) {
			load->commands[i] =
				(struct partition_command){ .kind = PARTITION_APPLY,
							    .partition = head->partition,
							    .records = load->sections[i].records,
							    .record_count = head->count };
			submit_command(load, &load->commands[i]);
		}
	}
}

static void make_old_copy(struct kept_load *load, uint32_t partition)
{
	const struct kept_end *end = &load->ends[partition];
	const struct record flush = record_of_flush(end->version, end->flush_at_ms);
	struct partition_command command = { .kind = PARTITION_APPLY,
					     .partition = partition,
					     .records = &flush,
					     .record_count = 1 };

	if (end->flush_at_ms != 0)
		submit_command(load, &command);
	if (!await_command(load, &command))
		return;
	command = (struct partition_command){ .kind = PARTITION_DROP,
					      .partition = partition,
					      .version = end->version };
	submit_command(load, &command);
	await_command(load, &command);
}

/* The snapshot must be that of the same stop. An operator who has put back an older one wants its
 * items, and not these newer ones.
 */
static void make_old_copies(struct kept_load *load)
{
	const struct cluster_config *config = cluster_config_of(load->options->cluster);
	struct node stopped;

	if (cluster_is_cache(load->options->cluster) ||
	    !cluster_recall_record(config->snapshot, config->self.id, &stopped) ||
	    stopped.state == NODE_ACTIVE)
		return;
	for (uint32_t p = 0; p < config->partition_count; p++) {
		if (load->ends[p].version != 0 && load->ends[p].generation == stopped.generation &&
		    load->ends[p].record_count == load->record_counts[p])
			make_old_copy(load, p);
	}
}

uint64_t kept_file_load(const struct kept_file_options *options, FILE *file,
			struct partition_set *loaded)
{
	const struct cluster_config *config = cluster_config_of(options->cluster);
	struct kept_load *load =
		config->has_bus && config->snapshot ? calloc(1, sizeof(*load)) : NULL;
	uint64_t count;

	if (!load)
		return 0;
	load->options = options;
	load->loaded = loaded;
	load_sections(load, file, kept_make_file_id(config->snapshot->cluster_id));
	for (uint32_t i = 0; i < SECTIONS_AHEAD; i++)
		await_command(load, &load->commands[i]);
	count = load->records_applied;
	make_old_copies(load);
	free(load);
	return count;
}
