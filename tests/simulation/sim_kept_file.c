/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes one partition after the other, in the format of kept_format.h. */
#include "tests/simulation/sim_kept_file.h"

#include <stdlib.h>

#include "controlplane/migration/copies/last_copy.h"
#include "controlplane/migration/copies/manager_state.h"
#include "tests/simulation/sim_disk.h"
#include "tests/simulation/sim_node.h"
#include "tests/unit/unit_kept_file.h"
#include "tests/unit/unit_require.h"

static void write_section(FILE *file, struct kept_section *section, enum snapshot_kind kind,
			  uint32_t count, size_t size)
{
	section->head.kind = kind;
	section->head.count = count;
	section->head.size = (uint32_t)size;
	require(unit_write_kept_section(file, section), "no memory");
}

/* Each item gets a section of its own. */
static void write_partition(FILE *file, struct kept_section *section, const struct sim_node *node,
			    const struct partition *partition)
{
	struct kept_end end = { .generation = cluster_self(node->cluster)->generation,
				.version = partition_version(partition),
				.flush_at_ms = partition_flush_at_ms(partition) };
	struct partition_scan scan;

	section->head.partition = partition_number(partition);
	section->head.flags = KEPT_IS_OLD;
	for (partition_scan_open(partition, &scan); !partition_scan_is_done(&scan);) {
		struct sync_batch_writer writer = { .bytes = section->contents,
						    .size_max = KEPT_CONTENTS_SIZE_MAX };
		const struct item *item;
		struct record record;

		if (partition_scan_next(partition, &scan, 1, &item, 1) == 0 ||
		    (item_flags(item) & ITEM_TOMBSTONE) || partition_is_flushed(partition, item, 0))
			continue;
		record = record_of_item(item);
		require(sync_batch_writer_add(&writer, &record), "a record is too large");
		write_section(file, section, SNAPSHOT_ITEMS, 1, writer.size);
		end.record_count++;
	}
	memcpy(section->contents, &end, sizeof(end));
	write_section(file, section, SNAPSHOT_CHANGES, 0, sizeof(end));
}

void sim_kept_file_write(struct sim_node *node)
{
	struct replica_manager *manager = migrator_manager(node->migrator);
	struct sim_disk *disk = node->options.disk;
	struct kept_section *section = calloc(1, sizeof(*section));
	FILE *file;

	free(disk->kept_bytes);
	file = open_memstream(&disk->kept_bytes, &disk->kept_size);
	require(section && file && fputs(KEPT_MAGIC, file) != EOF, "no memory");
	section->head.file = kept_make_file_id(gossip_cluster_id(node->gossip));
	write_section(file, section, SNAPSHOT_PARTITIONS, 0, 0);
	for (uint32_t p = 0; p < node->options.partition_count; p++) {
		if (!manager_view(manager, p).is_old_copy ||
		    last_copy_is_here(manager, node->cluster, p, true))
			continue;
		write_partition(file, section, node, unit_dataplane_partition(&node->dataplane, p));
		manager->replica[p].spare.kind = SPARE_KEPT;
	}
	fclose(file);
	free(section);
}
