/* SPDX-License-Identifier: BSD-3-Clause */
/* Each finished file is read item by item. A node that begins to serve a partition is then searched for these items. */
#include "tests/simulation/sim_checks_saved.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/health/contract.h"
#include "dataplane/inspect/inspect_shard.h"
#include "dataplane/wire/wire_codec.h"
#include "tests/simulation/sim_state.h"

/* This covers the wait for a member that has just returned, and a slow save, on the slowest clock. */
#define FILING_US_MAX (UINT64_C(40) * 1000000)

/* ---- what was saved ---- */

static uint32_t find_key(const struct sim_history *history, const struct snapshot_record *record)
{
	uint32_t i = 0;

	while (i < history->key_count &&
	       (strlen(history->keys[i].name) != record->key_size ||
		memcmp(history->keys[i].name, record->key, record->key_size) != 0))
		i++;
	return i;
}

/* Returns the number of the write that made the item, or the value of a counter. */
static uint32_t number_of(const struct sim_key *key, const struct snapshot_record *record)
{
	char text[24] = "";

	if (!key->is_counter)
		return wire_get_u32(record->value);
	memcpy(text, record->value, RTE_MIN(record->value_size, sizeof(text) - 1));
	return (uint32_t)strtoul(text, NULL, 10);
}

/* An item counts once a client knows of it. Before that, a backup that lacks it may take the partition over. The former owner may
 * still save that item when the clients have gone past its number, although no client was ever told of it.
 */
static void note_item(const struct sim *sim, struct sim_disk *disk, uint32_t epoch,
		      const struct snapshot_record *record)
{
	uint32_t index = find_key(&sim->history, record), number;
	const struct sim_key *key = &sim->history.keys[index];

	if (index == sim->history.key_count || (epoch < disk->successor_epoch[key->partition] &&
						record->version > disk->successor_versions[index]))
		return;
	number = number_of(key, record);
	if (number <= (key->is_counter ? key->least : key->floor))
		disk->saved[index] = (struct sim_version){ record->version, number };
}

static void note_section(const struct sim *sim, struct sim_disk *disk,
			 const struct snapshot_partition *row, const uint8_t *contents, size_t size)
{
	struct snapshot_record record;

	for (size_t offset = 0; snapshot_record_next(contents, size, &offset, &record);) {
		if (record.version > row->flushed)
			note_item(sim, disk, row->epoch, &record);
	}
}

static void read_file(const struct sim *sim, struct sim_disk *disk)
{
	struct snapshot_buffer buffer = { 0 };
	struct snapshot_section section;
	struct snapshot_reader reader;
	struct snapshot_info info;

	if (!sim_disk_open(disk, &reader, &info))
		return;
	while (snapshot_reader_next(&reader, &section, &buffer) == SNAPSHOT_GOOD) {
		for (const struct snapshot_partition *row = info.rows;
		     row < info.rows + info.row_count; row++) {
			if (row->partition == section.partition &&
			    row->epoch >= disk->epoch_min[row->partition])
				note_section(sim, disk, row, buffer.bytes, section.size);
		}
	}
	free(buffer.bytes);
	snapshot_info_free(&info);
	snapshot_reader_close(&reader);
}

/* ---- what is given up ---- */

/* Files that are saved from now on count only if they have the partition from 'epoch' on. */
static void count_from(struct sim *sim, uint32_t partition, uint32_t epoch)
{
	for (uint32_t i = 0; i < sim->node_count; i++)
		sim->servers[i].disk->epoch_min[partition] = epoch;
}

static void forget_items(struct sim *sim, uint32_t index, uint32_t partition)
{
	for (uint32_t key = 0; key < sim->history.key_count; key++) {
		if (sim->history.keys[key].partition == partition)
			sim->servers[index].disk->saved[key].version = 0;
	}
}

static void forget_partition(struct sim *sim, uint32_t partition, uint32_t epoch)
{
	count_from(sim, partition, epoch);
	for (uint32_t i = 0; i < sim->node_count; i++)
		forget_items(sim, i, partition);
}

void sim_forget_disk(struct sim *sim, uint32_t index)
{
	struct snapshot_reader reader;
	struct snapshot_info info;

	if (!sim_disk_open(sim->servers[index].disk, &reader, &info))
		return;
	for (uint32_t i = 0; i < info.row_count + info.previous_count; i++)
		forget_partition(sim, info.rows[i].partition, sim->epochs[info.rows[i].partition]);
	snapshot_info_free(&info);
	snapshot_reader_close(&reader);
}

void sim_note_saved(struct sim *sim, uint32_t index)
{
	struct server *server = sim_server_of(sim, index);

	if (server->disk->file.is_new)
		read_file(sim, server->disk);
	server->disk->file.is_new = false;
	for (uint32_t p = 0; p < sim->partition_count; p++) {
		if (sim->is_given_up[p])
			forget_partition(sim, p, sim->epochs[p] + 1);
	}
	for (uint32_t i = 0; i < sim->node_count; i++) {
		uint32_t bit = 1u << i;
		bool is_removed = sim_node_sees(server->node, i) == MEMBER_REMOVED;

		if (is_removed && !(server->disk->removed & bit))
			sim_forget_disk(sim, i);
		if ((server->disk->removed & bit) && sim_node_sees(server->node, i) == MEMBER_ALIVE)
			sim->servers[i].is_readmitted = true;
		server->disk->removed = (server->disk->removed & ~bit) | (is_removed ? bit : 0);
	}
}

/* ---- the check ---- */

/* Whether the item may be absent because of what clients have done: it was removed or flushed, or it has a time to live. */
static bool may_be_absent(const struct sim_history *history, const struct sim_key *key,
			  uint32_t number)
{
	uint64_t written_ms = key->is_counter ? 0 : key->writes[number].begun_ms;

	for (uint32_t i = number; !key->is_counter && i <= key->begun; i++) {
		if (!key->writes[i].is_void && (key->writes[i].is_removal || key->writes[i].ttl_ms))
			return true;
	}
	for (const struct sim_flush *flush = history->flushes;
	     flush < history->flushes + history->flush_count; flush++) {
		if (flush->partition == key->partition && !flush->is_void &&
		    flush->ended_ms >= written_ms)
			return true;
	}
	return history->is_evicting;
}

/* Returns 0 if the node does not have the key. */
static uint64_t version_at(const struct sim_node *node, const struct sim_key *key)
{
	uint8_t size = (uint8_t)strlen(key->name);
	const uint8_t *bytes = (const uint8_t *)key->name;
	struct shard_batch batch = { .count = 1 };

	batch.keys[0] = (struct key_ref){
		.digest = key_digest(&node->dataplane.node.shared->key_secret, bytes, size),
		.bytes = bytes,
		.size = size,
		.partition = (uint16_t)key->partition,
	};
	shard_lookup(dataplane_shard(&node->dataplane.dataplane, key->partition), &batch);
	return batch.items[0] && !(batch.items[0]->flags & ITEM_TOMBSTONE) ? batch.items[0]->version
									   : 0;
}

static void check_key(struct sim *sim, uint32_t index, uint32_t number)
{
	const struct sim_key *key = &sim->history.keys[number];
	uint64_t version = version_at(sim->servers[index].node, key);

	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_version *saved = &sim->servers[i].disk->saved[number];

		if (version < saved->version &&
		    (version != 0 || !may_be_absent(&sim->history, key, saved->number)))
			sim_history_violate(&sim->history, 21,
					    "node %u serves partition %u with version %" PRIx64
					    " of %s, but node %u has saved version %" PRIx64,
					    index, key->partition, version, key->name, i,
					    saved->version);
	}
}

static void note_successor(struct sim *sim, uint32_t index, uint32_t partition, uint32_t epoch)
{
	sim->servers[index].disk->successor_epoch[partition] = 0;
	for (uint32_t i = 0; i < sim->node_count; i++) {
		struct sim_disk *disk = sim->servers[i].disk;

		if (i == index || disk->successor_epoch[partition] != 0)
			continue;
		disk->successor_epoch[partition] = epoch;
		for (uint32_t key = 0; key < sim->history.key_count; key++) {
			if (sim->history.keys[key].partition == partition)
				disk->successor_versions[key] = version_at(sim->servers[index].node,
									   &sim->history.keys[key]);
		}
	}
}

void sim_check_saved(struct sim *sim, uint32_t index, uint32_t partition, uint32_t epoch)
{
	note_successor(sim, index, partition, epoch);
	for (uint32_t key = 0; key < sim->history.key_count; key++) {
		if (sim->history.keys[key].partition == partition)
			check_key(sim, index, key);
	}
	/* Unsaved writes may have been lost. A node that still has them must not bring them into the promise by a late save. */
	if (sim->history.fates[partition].is_orphan)
		count_from(sim, partition, epoch);
}

/* ---- invariant 31 ---- */

/* Returns a partition that its owner or a replica lacks in its file, or else the partition count. */
static uint32_t find_unfiled(const struct sim *sim, uint32_t *index)
{
	for (*index = 0; *index < sim->node_count; ++*index) {
		const struct server *server = &sim->servers[*index];

		for (uint32_t p = 0; server->node && p < sim->partition_count; p++) {
			if ((sim_node_serves(server->node, p) || sim_is_backup(server->node, p)) &&
			    sim_disk_read_row(server->disk, p).epoch == 0)
				return p;
		}
	}
	return sim->partition_count;
}

static bool is_save_awaited(const struct sim *sim)
{
	struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];

	for (uint32_t i = 0; i < sim->node_count; i++) {
		const struct sim_node *node = sim->servers[i].node;

		for (uint32_t k = node ? cluster_check(node->cluster, problems) : 0; k-- > 0;) {
			if (strcmp(problems[k].kind, "unsaved") == 0)
				return true;
		}
	}
	return false;
}

static bool is_all_filed(struct sim *sim)
{
	uint32_t index;

	return !is_save_awaited(sim) && find_unfiled(sim, &index) == sim->partition_count;
}

void sim_check_filed(struct sim *sim)
{
	uint32_t index, partition;

	if (!sim->servers[0].disk || sim->options.is_cache || is_all_filed(sim) ||
	    sim_run_for(sim, FILING_US_MAX, is_all_filed))
		return;
	partition = find_unfiled(sim, &index);
	if (partition < sim->partition_count)
		sim_history_violate(&sim->history, 31,
				    "node %u holds partition %u, but its file does not have it",
				    index, partition);
	else
		sim_history_violate(&sim->history, 31, "the check waits for a save for ever");
}
