/* SPDX-License-Identifier: BSD-3-Clause */
/* Measures the memory that a cache uses, and gives its items whatever the limit leaves.
 *
 *      |<-------------------------------- limit ---------------------------------->|
 *      | items | index | program, buffers and the kernel's share |      margin     |
 *                                                                |<- room ->| short | over
 *
 * The housekeeper borrows from the items what it finds in use beside them, and eviction pays that
 * debt. The margin takes what grows meanwhile. When half of it is used, memory is short, and
 * front_pressure.c slows clients down. docs/decisions/0002-item-memory.md has the reasons.
 *
 * Two figures must stay within their limits: the resident memory of the process, and what its
 * control group cannot reclaim. The second includes sockets and other processes, but no cached files.
 *
 * Thread safety: any thread may call the functions, except where one is named.
 */
#ifndef STORAGE_MEMORY_MEMORY_GAUGE_H
#define STORAGE_MEMORY_MEMORY_GAUGE_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/base/bell.h"

struct item_memory;
struct memory_gauge;

struct memory_gauge_options {
	/* The process may have so much resident memory. 0 means that the node has no gauge. */
	uint64_t limit_bytes;
	uint64_t margin_bytes;
	/* The control group may be charged so much. 0 means that it has no limit. */
	uint64_t group_bytes;
	/* This is the folder of that group, of version 1 or 2. Files that it lacks count as 0. */
	const char *group_folder;
	/* Tests name a file here that stands for /proc/self/statm. */
	const char *statm_path;
};

/* Returns 0, or -errno if the resident memory cannot be read. 'housekeeper' outlives the gauge. */
int memory_gauge_create(struct memory_gauge **gauge, const struct memory_gauge_options *options,
			struct bell *housekeeper);
/* Accepts NULL. */
void memory_gauge_destroy(struct memory_gauge *gauge);

struct memory_reading {
	/* So many more bytes may be used before memory is short. It is negative while it is. */
	int64_t room_bytes;
	/* So many bytes are used beyond the limit. */
	uint64_t over_bytes;
	/* Each measurement changes this number. */
	uint64_t serial;
};

/* Returns the last measurement, and wakes the housekeeper for the next. A thread calls this every
 * few milliseconds while it may be filling buffers. So an idle node polls seldom.
 */
struct memory_reading memory_gauge_ask(struct memory_gauge *gauge);

/* Does the same, but measures first, which takes up to four system calls. */
struct memory_reading memory_gauge_measure(struct memory_gauge *gauge);

/* Says that connections have freed memory, which the heap may then give back to the kernel. */
void memory_gauge_note_freed(struct memory_gauge *gauge);

/* Whether memory has been short for so long that only an operator can help. */
bool memory_gauge_is_exhausted(const struct memory_gauge *gauge);

/* Whether it is time for memory_gauge_settle() (housekeeper). */
bool memory_gauge_is_due(const struct memory_gauge *gauge, uint64_t now_ms);

/* Returns how long an idle node may go without a measurement, while other processes may fill its group. */
uint64_t memory_gauge_patience_ms(const struct memory_gauge *gauge);

/* Measures, and borrows from 'memory' or repays it (housekeeper). 'covered_bytes' are in use beside
 * the slabs, but others have borrowed them already. Returns whether the loan has changed.
 */
bool memory_gauge_settle(struct memory_gauge *gauge, struct item_memory *memory,
			 uint64_t covered_bytes, uint64_t now_ms);

#endif
