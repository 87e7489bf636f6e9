/* SPDX-License-Identifier: BSD-3-Clause */
/* The place of a node's snapshot: what is there stays whole until the next one is. */
#ifndef STORAGE_SNAPSHOT_FILE_H
#define STORAGE_SNAPSHOT_FILE_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/snapshot/snapshot_format.h"

/* PATH is the snapshot. PATH.tmp, in the same folder, is the next one while it is written, and empty otherwise. A node has the name locked as long as it
 * runs, so that no other one uses the same path. When the next one is whole and on the disk, it gets the name PATH.
 *
 * Anybody may touch the folder at any time. Only a snapshot that was adopted or written here is replaced or added to; whatever else has the name
 * PATH is kept as PATH.DATE. -ESTALE always means that somebody has interfered, and that a new save may succeed.
 *
 * Thread safety: one thread at a time; whoever writes may be another one than whoever opened it.
 */
struct snapshot_file;

#define SNAPSHOT_FILE_PROBLEM_SIZE 400u

/* Opens the place 'path' and removes what an earlier process left unfinished. A symbolic link stays, and its target is written. 0, or -errno and a sentence
 * in 'problem' that begins in its middle: "the directory /srv/x does not exist: create it".
 */
int snapshot_file_open(struct snapshot_file **file, const char *path, char *problem);
/* Accepts NULL. What was not finished is removed. */
void snapshot_file_close(struct snapshot_file *file);

/* Whether a node could use 'path'; creates nothing. As snapshot_file_open(). */
int snapshot_file_check(const char *path, char *problem);
/* The same for another file that a node writes, so without advice about snapshots. */
int snapshot_file_check_other(const char *path, char *problem);

/* Where the snapshot really is. A save may change it, when a symbolic link has changed. */
const char *snapshot_file_path(const struct snapshot_file *file);

/* The node loads the snapshot that 'fd' has open, whose head has 'id'. */
void snapshot_file_adopt(struct snapshot_file *file, int fd, uint64_t id);

/* What is at the path, compared with the snapshot that was last adopted or written. */
enum snapshot_presence {
	SNAPSHOT_IS_INTACT,
	SNAPSHOT_IS_TOUCHED, /* only its links, owner, mode or ctime differ. That may hide a change */
	SNAPSHOT_IS_CHANGED, /* or it is a copy, or cannot be read any more */
	SNAPSHOT_IS_MISSING,
	SNAPSHOT_IS_OTHER,
};

/* Waits for the disk. */
enum snapshot_presence snapshot_file_look(const struct snapshot_file *file);

/* The files that were kept as PATH.DATE. */
struct snapshot_aside {
	uint32_t count;
	char path[PATH_MAX]; /* of the last one */
	bool is_snapshot;    /* that may be one */
};

const struct snapshot_aside *snapshot_file_aside(const struct snapshot_file *file);

/* ---- writing the next one. 0 or -errno; after an error, snapshot_file_abort(). ---- */

/* 'id' is random. 'stays_cached': it will be read soon, so the system may keep it in its memory. */
int snapshot_file_begin(struct snapshot_file *file, uint64_t id, bool stays_cached);

/* Room around the contents of a section. */
#define SNAPSHOT_ROOM_BEFORE SNAPSHOT_SECTION_HEAD_SIZE
#define SNAPSHOT_ROOM_BEHIND 8u

/* Adds a section of 'section->size' bytes; 'number' and 'file' are filled in here. 'contents' has the room above around it. Waits for the disk when it
 * is far behind.
 */
int snapshot_file_append(struct snapshot_file *file, struct snapshot_section *section,
			 uint8_t *contents);

/* Makes a change of the name 'path' outlive a power failure. 0 or -errno. */
int snapshot_file_sync_folder(const char *path);

/* Bytes so far. */
uint64_t snapshot_file_size(const struct snapshot_file *file);

/* Gives the file its head, sees to it that all is on the disk, and puts it in the place of the old one. 'head' says when, how many items, their memory;
 * 'partitions_at' is where that section was added. With 'keeps_old' the old one is kept even if it is this node's own.
 */
int snapshot_file_commit(struct snapshot_file *file, struct snapshot_head *head, bool keeps_old);

/* The old one stays, and the disk has its space back. */
void snapshot_file_abort(struct snapshot_file *file);

/* Adds a section, given as for snapshot_file_append(), to the snapshot that is there, which 'head' is the head of. Waits for the disk. -EMLINK: the file has a second name,
 * which may be a backup, and stays as it is.
 */
int snapshot_file_extend(struct snapshot_file *file, const struct snapshot_head *head,
			 struct snapshot_section *section, uint8_t *contents);

/* Extends it by changes; none say that it is outdated. */
static inline int snapshot_file_note(struct snapshot_file *file, const struct snapshot_head *head,
				     const struct snapshot_change *changes, uint32_t count)
{
	uint8_t bytes[SNAPSHOT_ROOM_BEFORE + PARTITION_COUNT_MAX * SNAPSHOT_CHANGE_SIZE +
		      SNAPSHOT_ROOM_BEHIND];
	struct snapshot_section section = { .kind = SNAPSHOT_CHANGES, .count = count };

	section.size = snapshot_changes_write(bytes + SNAPSHOT_ROOM_BEFORE, changes, count);
	return snapshot_file_extend(file, head, &section, bytes + SNAPSHOT_ROOM_BEFORE);
}

#endif
