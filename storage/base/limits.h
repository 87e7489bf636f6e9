/* SPDX-License-Identifier: BSD-3-Clause */
/* Every capacity of the storage engine, and the relations between them. */
#ifndef STORAGE_LIMITS_H
#define STORAGE_LIMITS_H

#include <assert.h>
#include <stdint.h>

/* A key is 1..KEY_SIZE_MAX bytes, any bytes. Fits the u8 of struct item. */
#define KEY_SIZE_MAX 250u

/* A value is 0..VALUE_SIZE_MAX bytes; a port's MTU may allow less. Fits the 14 bits of struct item. */
#define VALUE_SIZE_MAX 8192u

/* Partitions of one cluster: a power of two. */
#define PARTITION_COUNT_MIN 1u
#define PARTITION_COUNT_DEFAULT 64u
#define PARTITION_COUNT_MAX 4096u
/* Nodes that keep a copy of a partition, besides its owner. */
#define BACKUP_COUNT_MAX 2u

/* Worker cores of one node; partition p belongs to worker p % workers. */
#define WORKER_COUNT_MAX 64u

/* Keys that are looked up together: four groups, one for each stage of a lookup (see index.h). */
#define SHARD_BATCH_MAX 64u

/* Slots are numbered per partition; an item's slot is 32 bits and the last number means "none". */
#define SLOT_NONE UINT32_MAX

/* version = epoch << VERSION_SEQUENCE_BITS | sequence */
#define VERSION_SEQUENCE_BITS 40u

static_assert(KEY_SIZE_MAX <= UINT8_MAX, "struct item keeps the key size in 8 bits");
static_assert((PARTITION_COUNT_MAX & (PARTITION_COUNT_MAX - 1)) == 0, "a power of two");
static_assert(PARTITION_COUNT_MAX <= UINT16_MAX, "a struct key_ref keeps the partition in 16 bits");

#endif
