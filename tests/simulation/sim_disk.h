/* SPDX-License-Identifier: BSD-3-Clause */
/* A node's disk, which outlives its process. It stands in for storage/snapshot/snapshot_file.c and controlplane/snapshot/snapshot_job.c, which are then not taken
 * from the libraries: the file is in memory, and a job is done when it has been asked for often enough.
 */
#ifndef TESTS_SIMULATION_SIM_DISK_H
#define TESTS_SIMULATION_SIM_DISK_H

#include "controlplane/cluster/cluster_host.h"
#include "controlplane/cluster/contract.h"
#include "storage/base/prng.h"
#include "storage/base/reader.h"
#include "storage/snapshot/snapshot_file.h"
#include "storage/snapshot/snapshot_reader.h"
#include "tests/simulation/sim_history.h"

struct snapshot_file {
	int fd;      /* -1: there is none */
	int next_fd; /* of the one that is being written */
	uint64_t next_id;
	uint64_t next_size;
	uint32_t next_number;
	bool is_new; /* it was saved, and the check of invariant 21 has not read it yet */
	bool is_off; /* the process has died: nothing of it reaches the disk any more */
	enum snapshot_presence
		presence; /* of an existing file; a script sets it, and a save makes it intact */
	char path[32];
};

/* It stands in for controlplane/cluster/state_file.c. */
struct sim_state_file {
	uint64_t cluster_id;
	uint8_t *bytes; /* NULL: there is nothing */
	size_t size;
};

/* Thread safety: none. */
struct sim_disk {
	struct snapshot_file file;
	struct sim_state_file votes;
	/* This is FILE.kept, or NULL. */
	char *kept_bytes;
	size_t kept_size;
	/* Each stop writes that file; a script sets this. */
	bool writes_kept;
	/* Some stops write it. A start may find it cut or damaged, and may leave it for a later start. */
	bool spoils_kept;
	enum cluster_save next_save; /* of the votes; a script sets it */
	bool is_hanging;             /* no save of the votes ends; a script sets it */
	struct prng prng;
	uint32_t interval_ms; /* storage.snapshot_interval_ms */
	uint32_t ticks_max;   /* that a job takes beyond the first */
	uint32_t ticks_left;  /* of the one that runs */
	uint32_t work_ticks;  /* it does its work when so many are left */
	bool holds_scans;     /* a save reads the items, and then stands still */
	/* A script may set this, to change what a starting node reads of its cluster. */
	void (*edit_kept)(struct cluster_snapshot *kept);

	/* For sim_checks_saved.c: */
	struct sim_version saved[SIM_KEY_MAX]; /* the last item of each key that was saved here */
	uint32_t epoch_min[SIM_PARTITION_MAX]; /* items saved in earlier epochs do not count */
	/* Another node began this epoch after this one had served, with these versions of the keys. It is 0 while this one is the latest. */
	uint32_t successor_epoch[SIM_PARTITION_MAX];
	uint64_t successor_versions[SIM_KEY_MAX];
	uint32_t removed; /* nodes (bits) that this one sees as removed */
};

struct sim_disk *sim_disk_create(uint64_t seed, uint32_t interval_ms, uint32_t ticks_max);
/* Accepts NULL. */
void sim_disk_destroy(struct sim_disk *disk);

bool sim_disk_has_file(const struct sim_disk *disk);
void sim_disk_wipe(struct sim_disk *disk);
/* Replaces the files of 'to' by the snapshot of 'from'. With 'has_votes' it also copies the votes, as an image of the disk does. */
void sim_disk_copy(struct sim_disk *to, const struct sim_disk *from, bool has_votes);

/* Returns false if there is no file. Otherwise the caller closes 'reader' and frees 'info'. */
bool sim_disk_open(const struct sim_disk *disk, struct snapshot_reader *reader,
		   struct snapshot_info *info);
/* Returns what the file has of a present or previously owned partition now. All fields are 0 if it
 * has nothing.
 */
struct snapshot_partition sim_disk_read_row(const struct sim_disk *disk, uint32_t partition);

/* Jobs are those of this disk from now on, and read items as 'reader'. */
void sim_disk_select(struct sim_disk *disk, struct reader *reader);

#endif
