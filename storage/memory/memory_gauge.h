/* SPDX-License-Identifier: BSD-3-Clause */
/* Measures the memory that a node uses, and gives its items whatever its limits leave.
 *
 * A node has up to three limits, and stays within each:
 *
 *   node.memory_max     The resident memory of the process counts, and its reserved huge pages.
 *   the machine         The resident memory of the process counts.
 *   the control group   What the group cannot reclaim counts too, such as sockets and other
 *                       processes. This limit may change while the node runs.
 *
 *      |<------------------------------ limit ---------------------------->|
 *      | items | index | program and buffers, at least |       margin      |     |
 *      |       |       | the reserve                   |<- room ->| short  | over|
 *                                                                                ^ ceiling
 *
 * The limit is 95 % of what the kernel allows, and the ceiling 99 %. Of node.memory_max, both are
 * the whole. The housekeeper borrows from the items what they must not have. A cache pays that debt
 * by eviction, and a store refuses to grow until deletes have paid it. The margin takes what grows
 * meanwhile. When half of it is used, memory is short, and front_pressure.c slows clients down,
 * and the pools of http_memory.h shrink.
 * Only the load of a snapshot and the items' overdraft may go on to the ceiling.
 * docs/decisions/0002-item-memory.md has the reasons.
 *
 * Thread safety: any thread may call the functions, except where one is named.
 */
#ifndef STORAGE_MEMORY_MEMORY_GAUGE_H
#define STORAGE_MEMORY_MEMORY_GAUGE_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/base/bell.h"
#include "storage/memory/memory_figures.h"

struct item_memory;
struct memory_gauge;

struct memory_gauge_options {
	/* This is node.memory_max, or 0. A node has a gauge only if this or 'machine_bytes' is set. */
	uint64_t process_bytes;
	/* The machine has so much memory beside its reserved huge pages. 0 means that it is unknown. */
	uint64_t machine_bytes;
	/* The gauge copies these. */
	struct memory_groups groups;
	/* The next two were chosen for this limit. They shrink under a much lower one. */
	uint64_t planned_bytes;
	uint64_t margin_bytes;
	uint64_t reserve_bytes;
	/* The node cannot evict to make room. */
	bool is_store;
	/* The items lie in reserved huge pages, and a group is charged for those. */
	bool has_huge_pages;
	bool groups_count_huge_pages;
	/* Tests name a folder here that stands for /proc/self. */
	const char *process_folder;
};

/* Returns the limit that a node keeps if the kernel allows it so much. Pure. */
uint64_t memory_gauge_share(uint64_t kernel_bytes);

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

/* Does the same, but measures first, which takes up to five system calls. */
struct memory_reading memory_gauge_measure(struct memory_gauge *gauge);

/* Whether the node is so far from its limits that a measurement lasts for a tenth of a second. */
bool memory_gauge_is_ample(const struct memory_gauge *gauge);

/* Says that connections have freed memory, which the heap may then give back to the kernel. */
void memory_gauge_note_freed(struct memory_gauge *gauge);

/* Says that the caller's connections hold 'size' bytes of the heap, and notes when they have freed
 * much. '*size_max' is 0 at first, and only this function uses it.
 */
void memory_gauge_note_held(struct memory_gauge *gauge, uint64_t *size_max, uint64_t size);

enum memory_limit_kind { LIMIT_OF_PROCESS, LIMIT_OF_GROUP, LIMIT_OF_MACHINE };

struct memory_limit {
	enum memory_limit_kind kind;
	uint64_t bytes;
	/* Memory has been short for so long that only an operator can help. */
	bool is_exhausted;
	/* The node uses more than one of its limits allows. */
	bool is_exceeded;
};

/* Returns the limit that the node is nearest to. */
struct memory_limit memory_gauge_limit(const struct memory_gauge *gauge);

/* While a store loads its snapshot, its items may take all memory up to the ceiling. Returns
 * whether the housekeeper has acted on that yet.
 */
bool memory_gauge_set_loading(struct memory_gauge *gauge, bool is_loading);

/* Whether it is time for memory_gauge_settle() (housekeeper). */
bool memory_gauge_is_due(const struct memory_gauge *gauge, uint64_t now_ms);

/* Returns how long an idle node may go without a measurement, while other processes may fill its group. */
uint64_t memory_gauge_patience_ms(const struct memory_gauge *gauge);

/* This is what others have borrowed from the items. */
struct memory_borrowers {
	/* So many bytes are in use beside the slabs. */
	uint64_t used_bytes;
	/* The index takes so many more when its present tables fill. It matters only on huge pages. */
	uint64_t promised_bytes;
};

/* Measures, and borrows from 'memory' or repays it (housekeeper). Returns whether the items have
 * got more or less memory.
 */
bool memory_gauge_settle(struct memory_gauge *gauge, struct item_memory *memory,
			 struct memory_borrowers borrowers, uint64_t now_ms);

#endif
