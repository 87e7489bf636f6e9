/* SPDX-License-Identifier: BSD-3-Clause */
/* This is the private state that the saves and the notes of snapshot_scheduler.h share. */
#ifndef CONTROLPLANE_SNAPSHOT_SCHEDULER_STATE_H
#define CONTROLPLANE_SNAPSHOT_SCHEDULER_STATE_H

#include "controlplane/membership/gossip_message.h"
#include "controlplane/snapshot/snapshot_job.h"
#include "controlplane/snapshot/snapshot_ledger.h"
#include "controlplane/snapshot/snapshot_scheduler.h"
#include "controlplane/snapshot/snapshot_watch.h"

/* After a save or a note that failed. */
#define RETRY_MS 30000u

/* A look at a snapshot, and changes on their way to its end, by a thread: the control thread must
 * not wait for a disk.
 */

#define SNAPSHOT_NOTE_STATE_SIZE                                                                   \
	(SNAPSHOT_ROOM_BEFORE + GOSSIP_STATE_SIZE_MAX + SNAPSHOT_ROOM_BEHIND)

/* Thread safety: the control thread fills it in, and leaves it and the file alone while the job runs. */
struct snapshot_note {
	struct snapshot_file *file;
	struct snapshot_head head;
	bool is_look; /* it adds nothing */
	/* What the node knows of its cluster, SNAPSHOT_ROOM_BEFORE bytes into memory of SNAPSHOT_NOTE_STATE_SIZE that the note frees; NULL: it adds the changes instead. */
	uint8_t *state;
	uint32_t state_size;
	uint32_t count;
	struct snapshot_change changes[PARTITION_COUNT_MAX];

	struct snapshot_job job;
	int error;
	enum snapshot_presence presence;
};

struct snapshot_scheduler {
	struct snapshot_scheduler_options options;
	struct snapshot_status status; /* what cannot be worked out when it is asked for */
	struct snapshot_ledger ledger;
	struct snapshot_plan plan;
	struct snapshot_note note;
	struct snapshot_save *save; /* NULL = none is under way */
	bool is_confirmed;          /* that save */
	bool is_rewriting;          /* that save has only what was loaded */
	uint32_t repeats;
	uint64_t member_ids[NODE_COUNT_MAX]; /* by index, at the last tick; 0 = none */
	bool is_awaited[NODE_COUNT_MAX];     /* likewise: it runs, is dead, or is only stopped */
	uint32_t member_changes;             /* ticks at which a member had come or gone */
	uint32_t member_changes_planned;     /* of those, known to that save or note */
	uint32_t member_changes_filed;
	/* By index: the member's restart counts until then. 0 = it is not restarting. */
	uint64_t restart_ends_ms[NODE_COUNT_MAX];
	bool is_member_restarting;
	uint64_t cluster_planned;
	uint64_t cluster_filed; /* the id that the file names; 0 = none */
	bool is_ordered;
	bool is_stopped;
	bool was_stop_blocked;
	uint32_t orphans_planned; /* snapshot_restore_orphans() when that save began */
	uint32_t orphans_kept;    /* of those, in files that were put aside */
	uint64_t save_at_ms;
	uint64_t change_at_ms;                    /* when the save after a change is due */
	uint32_t departures[PARTITION_COUNT_MAX]; /* how often each partition has left */
	uint64_t givers
		[PARTITION_COUNT_MAX]; /* the last other node that owned each partition; 0 = none */
	/* The save that wrote the file has read these partitions from memory, and has not copied them. */
	struct partition_set scanned;
	/* A replica is on its way to this node, or was so last at 'receiving_ms'. */
	bool is_receiving;
	uint64_t receiving_ms;
	/* The changes since the last save came from a plan or a repair, whose end can be seen. */
	bool follows_plan;
	uint64_t note_at_ms;                    /* earliest */
	bool is_marked;                         /* the file says that it is outdated */
	uint64_t versions[PARTITION_COUNT_MAX]; /* the file has all writes up to these */
	uint64_t versions_planned[PARTITION_COUNT_MAX];
	struct snapshot_watch watch;
	/* Copies of what the file tells, which a save may change meanwhile. */
	char path[PATH_MAX];
	struct snapshot_aside aside;
};

static inline uint64_t now_of(const struct snapshot_scheduler *scheduler)
{
	return world_now_ms(scheduler->options.world);
}

/* A cache uses only the file of a clean stop, so it saves no items by itself before that. */
static inline bool scheduler_is_of_cache(const struct snapshot_scheduler *scheduler)
{
	return cluster_config_is_cache(cluster_config_of(scheduler->options.cluster));
}

/* Whether the file should name this node's cluster. */
bool scheduler_stays_member(const struct cluster *cluster);
uint64_t scheduler_version_of(const struct snapshot_scheduler *scheduler, uint32_t partition);
/* Returns whether a partition has come or gone. A save that is not confirmed yet takes account of those that go, so they do not count then. */
bool scheduler_look_at_partitions(struct snapshot_scheduler *scheduler);
/* Counts members that come, or go for good, and returns whether one has come. With a file that lacks a member, this node would continue the cluster with too small a majority.
 * With one that names a former member, it would wait for that node.
 */
bool scheduler_look_at_members(struct snapshot_scheduler *scheduler);
/* Sets 'is_member_restarting'. A restart begins when this node hears a member stop. It ends when that
 * member owns partitions again, has been back for some time without any, or has died or been removed.
 */
void scheduler_look_at_restarts(struct snapshot_scheduler *scheduler);
/* Whether the node has yet to join, or is restoring and has only the items that it has loaded. */
bool scheduler_is_waiting(const struct snapshot_scheduler *scheduler);
bool scheduler_may_save(const struct snapshot_scheduler *scheduler);
/* Whether the file is still the one that a member has saved. Nothing is added to it: epochs of a node by itself mean nothing in the cluster. */
bool scheduler_is_borrowed(const struct snapshot_scheduler *scheduler);
/* Whether the file has items that the operator may want to export. */
bool scheduler_has_orphans(const struct snapshot_scheduler *scheduler);

#endif
