/* SPDX-License-Identifier: BSD-3-Clause */
/* The file in which a node keeps its votes and its copy of the table: see cluster.votes_file. */
#ifndef CONTROLPLANE_CLUSTER_STATE_FILE_H
#define CONTROLPLANE_CLUSTER_STATE_FILE_H

#include <event2/event.h>
#include <limits.h>

#include "controlplane/cluster/cluster_config.h"

/* The snapshot's path with this ending is the file's by default. */
#define STATE_FILE_ENDING ".votes"

struct state_file_options {
	const char *path;
	uint32_t partition_count;
	struct event_base *base;
	/* A save is over; 'error' is 0 or -errno. After a failure the file is removed if that is possible, and no save may follow before 'renewed'. */
	void (*saved)(void *context, int error, bool is_removed);
	/* The disk works again after a failed save, and an empty file has taken the old one's place. */
	void (*renewed)(void *context);
	void *context;
	/* The saved states also list the members, so the slots get room for a gossip state. */
	bool lists_members;
};

/* The file has two slots of one size. A save overwrites the older one, so a crash leaves the other whole, and most file systems need no free space for it.
 * A copy of the file counts as empty: a node that began from old votes could give the contrary ones.
 *
 * TABLE_STATE_SIZE() may change between releases: a file with smaller or larger slots opens whole, and is resized.
 *
 * Thread safety: none; the event loop owns it. A thread of its own waits for the disk.
 */
struct state_file;

/* Writes the file's path for these values of cluster.votes_file and storage.snapshot, which may be NULL or empty. Returns false if the node has no such file. */
bool state_file_find_path(char path[static PATH_MAX], const char *named, const char *snapshot);

/* Checks a path that the operator has named, because state_file_open() overwrites or removes what it cannot use. Returns 0 if there is no file
 * or a file of votes, -EEXIST if there is something else, or another -errno if that cannot be found out.
 */
int state_file_check_path(const char *path);

/* Creates the file if necessary, and locks it. '*content' lives as long as '*file'. 0, or -errno; -EWOULDBLOCK: another process has it.
 * If it cannot use a regular file for another reason, it removes that, or else sets 'content->is_left'.
 * The caller must log a failure, and also 'content->discard_reason'.
 */
int state_file_open(struct state_file **file, const struct state_file_options *options,
		    struct cluster_state_file *content);

/* Waits for the disk if it is at work, and calls no callback. Accepts NULL. */
void state_file_close(struct state_file *file);

/* As cluster_host.save_table(). */
void state_file_save(struct state_file *file, uint64_t cluster_id, uint8_t *bytes, size_t size);

#endif
