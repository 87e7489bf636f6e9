/* SPDX-License-Identifier: BSD-3-Clause */
/* The scan of a partition that is being exported: its items as batches, which are kept until they are acknowledged. */
#ifndef CONTROLPLANE_MIGRATION_WINDOW_BATCH_SCAN_H
#define CONTROLPLANE_MIGRATION_WINDOW_BATCH_SCAN_H

#include "controlplane/migration/window/sync_batch.h"
#include "dataplane/dataplane.h"

struct batch_scan_options {
	struct partition *partition;
	struct reader *reader; /* the control thread's; offline between calls */
	uint64_t job;          /* these two are in each batch */
	uint32_t attempt;
	bool adds_flush; /* no write is shipped, so the first batch tells of the flushes that are not over */
	uint32_t batch_size; /* these two as in struct migration_options */
	uint32_t window;
};

/* One step of the scan. Without items it makes no batch. */
struct scanned {
	uint32_t items;
	uint64_t bytes; /* of their records */
	bool is_last;
};

/* A sealed frame that may have to be sent again. */
struct batch_frame {
	uint8_t *bytes;
	size_t size;
	uint64_t batch; /* its number; 0 = the frame is free */
};

/* Thread safety: none; the control thread owns it. Members are private. */
struct batch_scan {
	struct batch_scan_options options;
	struct batch_frame frames[MIGRATION_WINDOW_MAX];
};

/* False: no memory. */
bool batch_scan_init(struct batch_scan *scan, const struct batch_scan_options *options);
void batch_scan_fini(struct batch_scan *scan);

/* Scans the next slots into the batch with that number. The window must have room for it. */
struct scanned batch_scan_step(struct batch_scan *scan, uint64_t batch);

/* The frame of a batch that was made and is not released. */
const struct batch_frame *batch_scan_frame(struct batch_scan *scan, uint64_t batch);
/* Frees the frames up to and including 'batch'. */
void batch_scan_release(struct batch_scan *scan, uint64_t batch);

#endif
