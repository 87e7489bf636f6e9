/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the name of the member that has saved a snapshot. */
#include "controlplane/daemon/saved_name.h"

#include <string.h>

#include "controlplane/membership/state_sender.h"
#include "storage/snapshot/snapshot_reader.h"

/* Returns false if there is no such file, if a single node has saved it, or if it is damaged. */
static bool read_name(const char *path, char name[NODE_NAME_SIZE])
{
	struct snapshot_reader reader;
	struct snapshot_info info = {};
	const enum snapshot_outcome outcome = snapshot_reader_open(&reader, path);
	const bool has_name =
		outcome == SNAPSHOT_GOOD && snapshot_reader_info(&reader, &info) == SNAPSHOT_GOOD &&
		info.cluster && state_sender_name(info.cluster, info.cluster_size, name);

	snapshot_info_free(&info);
	if (outcome == SNAPSHOT_GOOD || outcome == SNAPSHOT_DAMAGED)
		snapshot_reader_close(&reader);
	return has_name;
}

void saved_name_take(struct options *options)
{
	char name[NODE_NAME_SIZE];

	if (options->cluster_listen.port == 0 || !options_is_auto(options, "node.name") ||
	    !options_save_by_default(options) || !read_name(options->storage_snapshot, name) ||
	    strcmp(name, options->node_name) == 0)
		return;
	snprintf(options->node_name, sizeof(options->node_name), "%s", name);
	options->name_warning =
		"the host has another name now, but this member keeps the one in its snapshot: to "
		"add a new member instead, start it without that file";
}
