/* SPDX-License-Identifier: BSD-3-Clause */
/* Describes the bytes of FILE.kept (kept_file.h), and reads its sections.
 *
 * The file is KEPT_MAGIC, and then sections as in a snapshot, but without padding. The first one is
 * empty, and its count says how many records follow. Each other one has records of one partition,
 * as a full sync sends them. The sections of an old copy have the flag KEPT_IS_OLD, and are followed
 * by one of the kind SNAPSHOT_CHANGES with a struct kept_end.
 */
#ifndef CONTROLPLANE_SNAPSHOT_KEPT_FORMAT_H
#define CONTROLPLANE_SNAPSHOT_KEPT_FORMAT_H

#include <stdio.h>

#include "controlplane/migration/sync/sync_record.h"
#include "storage/record.h"
#include "storage/snapshot/snapshot_format.h"

#define KEPT_MAGIC "gdwtkept"
#define KEPT_MAGIC_SIZE (sizeof(KEPT_MAGIC) - 1)
#define KEPT_VERSION 2u
#define KEPT_IS_OLD 1u
#define KEPT_CONTENTS_SIZE_MAX (64u << 10)
#define KEPT_RECORD_COUNT_MAX 1024u

static_assert(SYNC_RECORD_SIZE_MAX <= KEPT_CONTENTS_SIZE_MAX, "a section holds any record");

/* This proves that an old copy was read whole. It is stored in the machine's byte order. */
struct kept_end {
	/* The instance of this generation wrote the file. */
	uint64_t generation;
	uint64_t record_count;
	uint64_t version;
	/* All items will be flushed at this time of the item clock, unless it is 0. */
	uint64_t flush_at_ms;
};

struct kept_section {
	struct snapshot_section head;
	uint8_t contents[KEPT_CONTENTS_SIZE_MAX];
	/* After a read, these point into 'contents'. */
	struct record records[KEPT_RECORD_COUNT_MAX];
};

/* Returns the id that the sections of a member of this cluster have. */
uint64_t kept_make_file_id(uint64_t cluster_id);

/* Reads the magic. Returns true also for a file that ends within it. */
bool kept_magic_read(FILE *file);

/* Reads the next section, which must have 'id' as its file. Returns false at the end, and for a
 * section that is cut, damaged or foreign, or has anything but items.
 */
bool kept_section_read(FILE *file, uint64_t id, struct kept_section *section);

#endif
