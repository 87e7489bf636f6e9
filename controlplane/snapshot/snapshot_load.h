/* SPDX-License-Identifier: BSD-3-Clause */
/* The items of a snapshot on their way into partitions that nobody is served from yet. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_LOAD_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_LOAD_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/util/world.h"
#include "dataplane/dataplane.h"
#include "storage/snapshot/snapshot_reader.h"

struct snapshot_load_options {
	struct snapshot_reader *reader;
	const struct snapshot_info *info; /* of that; it has as many partitions as the data plane */
	struct dataplane *dataplane;
	const struct world *world;
	uint64_t item_ms; /* items that have expired when the item clock shows this are left out */
	uint32_t
		item_value_size_max; /* a larger value was in parts; 0 = as large as an item can be */
	bool is_evicting;            /* what does not fit is left out, as eviction would do */
	bool keeps_reserve; /* A store's items do not take the room that its buffers will need. */
	bool is_limited;    /* the node's pools are sized for a limit */
	const int *signal;  /* not 0: a signal came, and the load is to end. Naturally atomic */
	/* Called again and again while the workers are busy: it lets time pass. */
	void (*wait)(void *context);
	/* Called after each section, also when the disk is too slow to keep the workers busy. 'items' were loaded so far. May be NULL. */
	void (*tell)(void *context, uint64_t items);
	void *context;
};

struct snapshot_loaded {
	uint64_t items;
	uint64_t expired;  /* meanwhile */
	uint64_t left_out; /* for want of memory */
	uint64_t took_ms;
};

/* Leaves each partition of the snapshot as an import that is complete but not final, see partition_begin_import(). They are empty before, and the workers run.
 * SNAPSHOT_GOOD; else reader->problem says what is wrong, and no partition may be served: DAMAGED, TOO_NEW, UNREADABLE, or NONE when
 * storage.memory is too small. After a signal it is GOOD and '*loaded' is of no use.
 */
enum snapshot_outcome snapshot_load(const struct snapshot_load_options *options,
				    struct snapshot_loaded *loaded);

/* Empties every partition that the file has a row for, so that another load can follow. */
void snapshot_load_undo(const struct snapshot_load_options *options);

#endif
