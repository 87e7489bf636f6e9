/* SPDX-License-Identifier: BSD-3-Clause */
/* The scan of a partition that is being exported: its items as batches, made by the control thread or by a courier. */
#ifndef CONTROLPLANE_SYNC_BATCH_SCAN_H
#define CONTROLPLANE_SYNC_BATCH_SCAN_H

#include "controlplane/sync/courier_pool.h"
#include "controlplane/sync/frame_window.h"
#include "controlplane/sync/sync_record.h"

struct batch_scan_options {
	struct partition *partition;
	struct reader *reader;         /* the control thread's; offline between calls */
	struct courier_pool *couriers; /* NULL: the control thread scans and sends */
	uint64_t target;               /* node id */
	uint64_t job;                  /* these two are in each batch */
	uint32_t attempt;
	uint8_t marks; /* of ITEM_MARKS: those that the target knows */
	bool adds_flush; /* no write is shipped, so the first batch tells of a flush that is yet to come */
	uint32_t batch_size; /* these two as in struct migration_options */
	uint32_t window;
};

/* One step of the scan. Without items it makes no batch. */
struct scanned {
	uint32_t items;
	uint64_t bytes; /* of their records */
	bool is_last;
};

/* Thread safety: none; the control thread owns it. It never blocks, and must not move. Members are private. */
struct batch_scan {
	struct batch_scan_options options;
	struct frame_window batches;
	struct courier_route *route; /* NULL: no courier */
	bool has_sought_route;
	bool is_stopped;
	uint64_t asked; /* the number of the batch to be made; 0 = none is */

	/* The step that is under way. A courier has these to itself until its call is done. */
	struct courier_call call;
	struct kept_frame *frame; /* NULL: none is */
	uint32_t size;
	struct sync_batch_writer writer;
	bool is_last;
};

/* False: no memory. */
bool batch_scan_init(struct batch_scan *scan, const struct batch_scan_options *options);
/* When it is idle, or once the couriers are stopped. */
void batch_scan_fini(struct batch_scan *scan);

/* Asks for the next step, whose batch gets that number. The window has room for it. */
void batch_scan_ask(struct batch_scan *scan, uint64_t batch);
/* Whether the next poll would scan, if it may, in the caller's thread. */
bool batch_scan_is_here(const struct batch_scan *scan);
/* Goes on. True: the step that was asked for is done, and '*scanned' tells of it. */
bool batch_scan_poll(struct batch_scan *scan, bool may_scan, struct scanned *scanned);

/* The sealed frame of a batch that is not released; NULL: there is none. */
const struct kept_frame *batch_scan_frame(struct batch_scan *scan, uint64_t batch);
/* Has a courier send it. False: there is none, and the caller sends it. */
bool batch_scan_send(struct batch_scan *scan, uint64_t batch);
/* Up to and including 'batch'. */
void batch_scan_release(struct batch_scan *scan, uint64_t batch);

/* Steps find no items from now on. */
void batch_scan_stop(struct batch_scan *scan);
/* Whether no step is asked for, and no courier is held: a poll lets go of that after the stop. */
bool batch_scan_is_idle(const struct batch_scan *scan);

#endif
