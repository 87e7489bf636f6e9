/* SPDX-License-Identifier: BSD-3-Clause */
/* The lists of partitions of all files are read and compared before any item. */
#include "controlplane/ctl/bulk/snapshot_set.h"

#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/membership/state_sender.h"

static void read_info(struct snapshot_set_file *file)
{
	const struct snapshot_info *info = &file->info;
	struct snapshot_reader reader;

	if (snapshot_reader_open_input(&reader, file->spool.path, file->spool.input) ==
	    SNAPSHOT_GOOD)
		snapshot_reader_info(&reader, &file->info);
	snapshot_reader_close(&reader);
	if (!info->cluster)
		return;
	file->cluster_id = state_sender_cluster(info->cluster, info->cluster_size);
	if (!state_sender_name(info->cluster, info->cluster_size, file->member))
		file->member[0] = '\0';
}

static uint32_t count_rows(const struct snapshot_set_file *file)
{
	return file->info.row_count + file->info.previous_count;
}

/* Marks the older row of each partition that both files have. Of equal ones, 'later' gives way. */
static void compare(struct snapshot_set_file *earlier, struct snapshot_set_file *later)
{
	const struct snapshot_partition *rows[PARTITION_COUNT_MAX] = { 0 };

	if (earlier->cluster_id == 0 || earlier->cluster_id != later->cluster_id)
		return;
	for (uint32_t i = 0; i < count_rows(earlier); i++)
		rows[earlier->info.rows[i].partition] = &earlier->info.rows[i];
	for (uint32_t i = 0; i < count_rows(later); i++) {
		const struct snapshot_partition *row = &later->info.rows[i];
		const uint32_t p = row->partition;

		if (rows[p] && snapshot_partition_rank(row) > snapshot_partition_rank(rows[p]))
			earlier->is_outranked[p] = true;
		else if (rows[p])
			later->is_outranked[p] = true;
	}
}

static void count_partitions(struct snapshot_set *set)
{
	bool is_found[PARTITION_COUNT_MAX] = { false }, is_former[PARTITION_COUNT_MAX] = { false };

	for (const struct snapshot_set_file *file = set->files; file < set->files + set->count;
	     file++) {
		set->partition_count = MAX(set->partition_count, file->info.partition_count);
		for (uint32_t i = 0; i < count_rows(file); i++) {
			const struct snapshot_partition *row = &file->info.rows[i];

			if (snapshot_partition_is_placeholder(row))
				continue;
			is_found[row->partition] = true;
			if (i >= file->info.row_count && !file->is_outranked[row->partition])
				is_former[row->partition] = true;
		}
	}
	for (uint32_t p = 0; p < set->partition_count; p++) {
		set->found += is_found[p];
		set->former += is_former[p];
	}
}

enum ctl_exit snapshot_set_open(struct snapshot_set *set, struct ctl *ctl, char **names,
				uint32_t count)
{
	*set = (struct snapshot_set){ .files = calloc(count, sizeof(*set->files)) };
	if (!set->files)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	while (set->count < count) {
		struct snapshot_set_file *file = &set->files[set->count];
		enum ctl_exit code;

		file->name = names[set->count++];
		code = snapshot_spool_open(&file->spool, ctl, file->name);
		if (code != CTL_OK)
			return code;
		read_info(file);
		for (struct snapshot_set_file *earlier = set->files; earlier < file; earlier++)
			compare(earlier, file);
	}
	count_partitions(set);
	return CTL_OK;
}

void snapshot_set_close(struct snapshot_set *set)
{
	for (uint32_t i = 0; i < set->count; i++) {
		snapshot_info_free(&set->files[i].info);
		snapshot_spool_close(&set->files[i].spool);
	}
	free(set->files);
}

enum ctl_exit snapshot_set_read(const struct snapshot_set_file *file, struct ctl *ctl,
				struct snapshot_salvage *salvage)
{
	enum snapshot_outcome outcome;

	salvage->input = file->spool.input;
	salvage->is_left_out = file->is_outranked;
	outcome = snapshot_salvage(salvage, file->spool.path);
	if (outcome == SNAPSHOT_GOOD)
		return CTL_OK;
	return command_fail(ctl, outcome == SNAPSHOT_DAMAGED ? CTL_NO : CTL_ERROR, "%s: %s",
			    file->name, salvage->problem);
}
