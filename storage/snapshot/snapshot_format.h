/* SPDX-License-Identifier: BSD-3-Clause */
/* The bytes of a snapshot. docs/internals/snapshots.md has them for readers of other programs, and the promise: later releases open what this one wrote. */
#ifndef STORAGE_SNAPSHOT_FORMAT_H
#define STORAGE_SNAPSHOT_FORMAT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/base/limits.h"
#include "storage/base/version.h"

/* A file is a head and sections, all numbers little-endian, each section at a multiple of 8 bytes:
 *
 *      | head | items | items | ... | partitions | cluster | changes | cluster ...
 *                                                          ^ head.size: what is behind it came later
 *
 * What a later release adds must leave this readable: a section of a new kind that may be skipped, fields behind those that are known
 * (each structure tells its size), or else a higher version, which older releases refuse by name.
 */
#define SNAPSHOT_VERSION 1u
/* This version differs only in that its keys are placed by Redis' slots. Earlier releases must not load it. */
#define SNAPSHOT_VERSION_OF_SLOTS 2u
#define SNAPSHOT_HEAD_SIZE 128u
#define SNAPSHOT_RELEASE_SIZE 32u

#define SNAPSHOT_BOOT_UNKNOWN UINT64_C(1)

/* All times in a file are Unix times. This relates them to the item clock. It is all 0 in files up to release 0.3.0. */
struct snapshot_clock {
	int64_t calendar_ahead_ms; /* Unix time minus the item clock */
	uint64_t boot_id;          /* of the machine that saved, or SNAPSHOT_BOOT_UNKNOWN */
	int64_t uptime_behind_ms;  /* the item clock minus that machine's uptime */
};

/* Moves a time from one clock to another. 0 stands for never, so it stays 0, and no other time becomes 0. */
static inline uint64_t snapshot_shift_time(uint64_t at_ms, int64_t shift_ms)
{
	uint64_t shifted_ms = at_ms + (uint64_t)shift_ms;

	if (at_ms == 0)
		return 0;
	return (int64_t)shifted_ms > 0 ? shifted_ms : 1;
}

struct snapshot_head {
	uint32_t version;       /* that a reader has to know */
	uint32_t head_size;     /* where the first section is */
	uint64_t id;            /* random; each section of the file has it */
	uint64_t saved_ms;      /* unix milliseconds */
	uint64_t size;          /* of the file when it was finished */
	uint64_t partitions_at; /* where the section SNAPSHOT_PARTITIONS is */
	uint64_t items;
	uint64_t memory;                     /* bytes of storage.memory that the items took */
	char release[SNAPSHOT_RELEASE_SIZE]; /* that wrote it: "0.1.0" */
	struct snapshot_clock clock;
	bool has_slots;
};

/* What can be said of bytes that should be a snapshot's. */
enum snapshot_outcome {
	SNAPSHOT_GOOD,
	SNAPSHOT_NONE,       /* there is no such file, or nothing more in it */
	SNAPSHOT_UNREADABLE, /* the system says why */
	SNAPSHOT_FOREIGN,    /* this never was a snapshot */
	SNAPSHOT_TOO_NEW,
	SNAPSHOT_DAMAGED,
};

void snapshot_head_write(uint8_t bytes[SNAPSHOT_HEAD_SIZE], const struct snapshot_head *head);
/* From the first 'size' bytes of a file. Of one that is too new, version and release are told. */
enum snapshot_outcome snapshot_head_read(struct snapshot_head *head, const uint8_t *bytes,
					 size_t size);

/* ---- sections ---- */

#define SNAPSHOT_SECTION_HEAD_SIZE 40u
/* Bytes of contents: the largest value with its key, and as much again. */
#define SNAPSHOT_CONTENTS_SIZE_MAX (32u << 20)

enum snapshot_kind {
	SNAPSHOT_ITEMS = 1,      /* records of one partition */
	SNAPSHOT_PARTITIONS = 2, /* which partitions are in the file, and what is known of them */
	SNAPSHOT_CLUSTER = 3,    /* the cluster as the node knew it: a message ClusterState */
	SNAPSHOT_CHANGES = 4,    /* what became of partitions after the file was finished */
};

/* A reader that does not know the kind must refuse the file. */
#define SNAPSHOT_ESSENTIAL 1u

struct snapshot_section {
	uint32_t kind;      /* enum snapshot_kind, or one that is not known here */
	uint32_t flags;     /* SNAPSHOT_ESSENTIAL */
	uint32_t size;      /* bytes of the contents */
	uint32_t number;    /* 0 for the first one of the file, then one more each */
	uint32_t partition; /* of items */
	uint32_t count;     /* records or rows */
	uint64_t file;      /* the head's id */
};

/* From the head of one section to that of the next. */
static inline uint64_t snapshot_section_span(uint32_t contents_size)
{
	return (SNAPSHOT_SECTION_HEAD_SIZE + (uint64_t)contents_size + 7) & ~UINT64_C(7);
}

/* Writes the head of a section whose contents are there, checksum included. */
void snapshot_section_seal(uint8_t head[SNAPSHOT_SECTION_HEAD_SIZE],
			   const struct snapshot_section *section, const uint8_t *contents);
/* False: there is no section, or its head is damaged so badly that its size makes no sense. */
bool snapshot_section_read(struct snapshot_section *section,
			   const uint8_t head[SNAPSHOT_SECTION_HEAD_SIZE]);
bool snapshot_section_is_whole(const uint8_t head[SNAPSHOT_SECTION_HEAD_SIZE],
			       const uint8_t *contents, uint32_t size);

/* ---- records of items ---- */

/* Bytes before the key. */
#define SNAPSHOT_RECORD_HEAD_MAX 36u

/* An item; key and value are borrowed. The value is whole, however large. */
struct snapshot_record {
	uint64_t version;
	uint64_t expires_at_ms; /* unix milliseconds; 0 = never */
	/* A large value had this id in memory (large_value.h). With it, a load can make the same parts
	 * that the other copies have, so a catch-up need not send them. 0 stands for 'version'.
	 */
	uint64_t parts_id;
	uint32_t client_flags;
	uint32_t value_size; /* bytes */
	const uint8_t *key;
	const uint8_t *value;
	uint8_t key_size; /* 1..KEY_SIZE_MAX bytes */
	bool is_hash;
};

/* Bytes that the record takes. */
static inline size_t snapshot_record_size(const struct snapshot_record *record)
{
	return 16u + (record->expires_at_ms ? 8u : 0u) + (record->client_flags ? 4u : 0u) +
	       (record->parts_id ? 8u : 0u) + record->key_size + (size_t)record->value_size;
}

/* Writes all of it but the value, and returns where that belongs. */
uint8_t *snapshot_record_write(uint8_t *bytes, const struct snapshot_record *record);

/* Reads the record at '*offset' of a section's contents, and moves on. False: the end, or, when '*offset' is still less than 'size',
 * something that is no record.
 */
bool snapshot_record_next(const uint8_t *contents, size_t size, size_t *offset,
			  struct snapshot_record *record);

/* Applies snapshot_shift_time() to the expiry of each record in a section's contents. */
void snapshot_records_shift(uint8_t *contents, size_t size, int64_t shift_ms);

/* ---- partitions ---- */

struct snapshot_partition {
	uint32_t partition;
	/* The node has held the partition from one epoch to the other without a break, as its owner or as a replica. */
	uint32_t epoch;
	uint32_t
		epoch_last; /* 0 = a previously owned partition: it has left the node since it was saved */
	uint32_t first_section; /* sections of items with a lower number do not count */
	uint64_t version;       /* the highest that a write has had */
	uint64_t flushed;       /* items up to this version are gone, should any be in the file */
	uint64_t flush_at_ms;   /* when all that are there then will be; 0 = never */
	uint64_t items;         /* records in the file */
	uint64_t saved_ms; /* unix time of items that were copied from an earlier file; else 0 */
	/* The partition's version rose by so much during its scan, which may have missed those writes. */
	uint64_t version_lag;
};

/* Returns the version up to which the row has every write. */
static inline uint64_t snapshot_partition_whole_version(const struct snapshot_partition *row)
{
	return row->version - row->version_lag;
}

/* Orders the rows that different files have of one partition: the row with the higher rank has the newer items.
 *
 * The rank is the version up to which the row has every write, because an owner and its replicas
 * may save at the same time, and the scan that ends last can have missed more.
 *
 * The rank is at least the first version of the row's epoch. So a new owner's file ranks above the former owner's even if nothing
 * was written in between. The sequence of a rank is 0 only if the partition was never written.
 */
static inline uint64_t snapshot_partition_rank(const struct snapshot_partition *row)
{
	uint64_t first = version_make(row->epoch, row->version != 0);
	uint64_t whole = snapshot_partition_whole_version(row);

	return whole > first ? whole : first;
}

/* Whether the row was copied from an earlier file although the partition had taken no write. Such a
 * row only outranks older ones, so it is not counted as a partition of the file.
 */
static inline bool snapshot_partition_is_placeholder(const struct snapshot_partition *row)
{
	return row->saved_ms != 0 && row->version == 0 && row->items == 0;
}

/* What a start could take from a file. Former partitions are included. */
struct snapshot_totals {
	uint32_t partitions;
	uint64_t items;
};

struct snapshot_totals snapshot_partitions_total(const struct snapshot_partition *rows,
						 uint32_t count);

/* Bytes of a row without 'saved_ms', with it, and with 'version_lag' too. */
#define SNAPSHOT_PARTITION_SIZE 48u
#define SNAPSHOT_DATED_PARTITION_SIZE 56u
#define SNAPSHOT_LAGGING_PARTITION_SIZE 64u
#define SNAPSHOT_PARTITIONS_SIZE_MAX (8u + PARTITION_COUNT_MAX * SNAPSHOT_LAGGING_PARTITION_SIZE)

/* Writes contents for 'count' rows, of a node or cluster with 'partition_count' partitions; returns
 * their size. A previously owned partition is written with its first epoch as its last one, so a
 * change must follow that says that it has left.
 */
uint32_t snapshot_partitions_write(uint8_t *contents, uint32_t partition_count,
				   const struct snapshot_partition *rows, uint32_t count);
/* Reads them into 'rows', which has room for PARTITION_COUNT_MAX. False: they make no sense. */
bool snapshot_partitions_read(const uint8_t *contents, const struct snapshot_section *section,
			      uint32_t *partition_count, struct snapshot_partition *rows);

/* ---- changes ---- */

/* The node holds the partition at 'epoch_last', too, still without a break; 0: the partition has left, and others may have newer items. */
struct snapshot_change {
	uint32_t partition;
	uint32_t epoch_last;
};

#define SNAPSHOT_CHANGE_SIZE 8u

uint32_t snapshot_changes_write(uint8_t *contents, const struct snapshot_change *changes,
				uint32_t count);
/* The change number 'i' of a section that was read. */
struct snapshot_change snapshot_change_at(const uint8_t *contents, uint32_t i);

#endif
