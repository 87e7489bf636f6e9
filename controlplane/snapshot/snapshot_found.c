/* SPDX-License-Identifier: BSD-3-Clause */
/* The reasons for which a file is refused. */
#include "controlplane/snapshot/snapshot_found.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/membership/gossip_message.h"
#include "controlplane/membership/state_sender.h"
#include "controlplane/snapshot/snapshot_advice.h"

enum snapshot_outcome snapshot_found_verify(struct snapshot_found *found, const char *path,
					    uint64_t now_ms)
{
	enum snapshot_outcome outcome;

	found->salvage.now_ms = now_ms;
	outcome = snapshot_salvage(&found->salvage, path);
	found->is_verified = true;
	memcpy(found->reader.problem, found->salvage.problem, SNAPSHOT_PROBLEM_SIZE);
	return outcome;
}

void snapshot_found_warn(const struct snapshot_found *found, const char *path,
			 const struct log *log)
{
	if (found->is_dropped && found->reader.head.items > 0)
		log_info(log, "snapshot",
			 "starts empty, because a cache uses saved items only after a clean stop",
			 "path=\"%s\"", path);
	if (found->is_left_out && !found->is_cache)
		log_warning(log, "snapshot",
			    "items were left out, because they were not saved in this cluster. The "
			    "next save "
			    "keeps the file, with its date added to its name. To store its items, "
			    "run " SNAPSHOT_IMPORT_ADVICE,
			    "path=\"%s\"", path);
	if (found->is_of_member)
		log_warning(
			log, "snapshot",
			"a member of a cluster has saved this file, but this node has no "
			"cluster.listen: it runs by itself, with at most that member's items. If "
			"that is a mistake, start it with its cluster options. The first write or "
			"godwitctl snapshot save renames the file to FILE.DATE: then stop the node "
			"and swap the two files, or the cluster loses these items",
			"path=\"%s\"", path);
}

void snapshot_found_refuse(const struct snapshot_found *found, enum snapshot_outcome outcome,
			   const char *path, uint64_t now_ms, char *error, size_t error_size)
{
	struct snapshot_salvage salvage = { .now_ms = now_ms };

	if (outcome == SNAPSHOT_UNREADABLE && access(path, R_OK) != 0 && errno == EACCES) {
		snprintf(error, error_size,
			 "cannot load %.160s: %s. Give it to the node's user with chown, or let "
			 "that "
			 "user read it with chmod",
			 path, found->reader.problem);
		return;
	}
	if (outcome != SNAPSHOT_DAMAGED) {
		snprintf(error, error_size,
			 "cannot load %.160s: %s. To start without it, move it away", path,
			 found->reader.problem);
		return;
	}
	if (found->is_verified)
		salvage = found->salvage;
	else
		snapshot_salvage(&salvage, path);
	snprintf(error, error_size,
		 "cannot load %.160s: %s. %" PRIu64 " items can still be read: move the file away, "
		 "start the node, and run " SNAPSHOT_IMPORT_ADVICE,
		 path, found->reader.problem, salvage.items);
}

/* Under another name the node would take all its partitions for those of another member, and drop them. */
static enum snapshot_outcome read_cluster(struct snapshot_found *found,
					  const struct options *options)
{
	const struct snapshot_info *info = &found->info;
	struct gossip_state state;
	char name[NODE_NAME_SIZE];
	bool is_own;

	found->kept.head = &found->reader.head;
	found->is_of_member = info->cluster && options->cluster_listen.port == 0;
	found->kept.has_items = found->reader.head.items > 0 && !found->is_dropped;
	if (!info->cluster || found->is_of_member)
		return SNAPSHOT_GOOD;
	found->kept = (struct cluster_snapshot){
		.head = &found->reader.head,
		.state = info->cluster,
		.state_size = info->cluster_size,
		.is_outdated = info->is_outdated,
		.latest = info->later_cluster ? info->later_cluster : info->cluster,
		.latest_size = info->later_cluster ? info->later_cluster_size : info->cluster_size,
	};
	if (gossip_state_decode(&state, found->kept.latest, found->kept.latest_size) != 0) {
		snprintf(found->reader.problem, SNAPSHOT_PROBLEM_SIZE,
			 "what it says of the cluster cannot be read");
		return SNAPSHOT_DAMAGED;
	}
	found->kept.cluster_id = state.cluster_id;
	is_own = state.sender == node_id_of_name(options->node_name);
	gossip_state_release(&state);
	if (is_own)
		return SNAPSHOT_GOOD;
	snprintf(found->reader.problem, SNAPSHOT_PROBLEM_SIZE,
		 "a member with another node.name has saved it: set node.name to %s",
		 state_sender_name(found->kept.latest, found->kept.latest_size, name)
			 ?: "that name");
	return SNAPSHOT_FOREIGN;
}

static bool takes_partitions(const struct options *options, const struct snapshot_info *info,
			     uint32_t planned)
{
	/* A cluster has its number for life, so the file of a single node must not lower it. */
	if (!info->cluster && options->cluster_listen.port != 0 && info->partition_count < planned)
		return false;
	if (options->partitions_origin != PARTITIONS_SET)
		return options->partitions_origin == PARTITIONS_BY_WORKERS;
	return options->cluster_listen.port != 0 &&
	       options_yield_partitions(options->storage_partitions, info->partition_count);
}

void snapshot_found_take_partitions(struct options *options, uint32_t planned)
{
	struct snapshot_found found = { 0 };

	if (options->storage_snapshot[0] == '\0')
		return;
	snapshot_found_open(&found, options->storage_snapshot, options);
	if ((found.reader.head.items > 0 || found.info.cluster) &&
	    takes_partitions(options, &found.info, planned) &&
	    options_allow_partitions(found.info.partition_count, options->data_workers)) {
		options->storage_partitions = found.info.partition_count;
		options->partitions_origin = PARTITIONS_OF_SNAPSHOT;
	}
	snapshot_found_close(&found);
}

/* A cache must never bring an old value back. So it uses only a file that its last process has
 * written at its stop, and no former partition of that. Without its cluster, a member cannot find
 * out whether another node has owned a partition since.
 */
static void drop_stale_rows(struct snapshot_found *found, const struct options *options)
{
	struct snapshot_info *info = &found->info;

	found->is_cache = options->storage_mode == OPTION_MODE_CACHE;
	if (!found->is_cache)
		return;
	found->is_dropped =
		info->is_outdated || (info->cluster && options->cluster_listen.port == 0);
	info->previous_count = 0;
	if (found->is_dropped)
		info->row_count = 0;
}

enum snapshot_outcome snapshot_found_open(struct snapshot_found *found, const char *path,
					  const struct options *options)
{
	enum snapshot_outcome outcome = snapshot_reader_open(&found->reader, path);
	const bool has_slots = options_have_slots(options);
	bool has_items;

	if (outcome == SNAPSHOT_NONE)
		return SNAPSHOT_GOOD;
	found->exists = true;
	if (outcome == SNAPSHOT_GOOD)
		outcome = snapshot_reader_info(&found->reader, &found->info);
	if (outcome != SNAPSHOT_GOOD)
		return outcome;
	drop_stale_rows(found, options);
	if (found->info.partition_count == options->storage_partitions &&
	    found->reader.head.has_slots == has_slots)
		return read_cluster(found, options);
	has_items = snapshot_info_total(&found->info).items > 0;
	found->is_left_out = has_items && options->partitions_origin == PARTITIONS_OF_CLUSTER &&
			     (!found->info.cluster || found->reader.head.has_slots == has_slots);
	/* as when a service is configured after its first start, or a founder has given way to an older cluster */
	if ((!has_items || found->is_left_out) &&
	    (!found->info.cluster || options->partitions_origin == PARTITIONS_OF_CLUSTER)) {
		found->info.row_count = found->info.previous_count = 0;
		return SNAPSHOT_GOOD;
	}
	found->needs_conversion = !found->info.cluster;
	if (found->needs_conversion)
		return SNAPSHOT_GOOD;
	if (found->reader.head.has_slots != has_slots) {
		snprintf(found->reader.problem, SNAPSHOT_PROBLEM_SIZE, "it was saved %s",
			 node_slots_advice(!has_slots));
		return SNAPSHOT_FOREIGN;
	}
	snprintf(found->reader.problem, SNAPSHOT_PROBLEM_SIZE,
		 "it was saved with storage.partitions=%u: set that, or store its items in a "
		 "running node with godwitctl snapshot export FILE | godwitctl import --keep",
		 found->info.partition_count);
	return SNAPSHOT_FOREIGN;
}

void snapshot_found_close(struct snapshot_found *found)
{
	if (found->exists)
		snapshot_reader_close(&found->reader);
	snapshot_info_free(&found->info);
}
