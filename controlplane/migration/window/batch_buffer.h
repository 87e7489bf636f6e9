/* SPDX-License-Identifier: BSD-3-Clause */
/* A batch that has come, kept while a worker applies its records. */
#ifndef CONTROLPLANE_MIGRATION_WINDOW_BATCH_BUFFER_H
#define CONTROLPLANE_MIGRATION_WINDOW_BATCH_BUFFER_H

#include "controlplane/migration/window/sync_batch.h"

/* All zero at first. It is used again, and grows to the largest batch that came. */
struct batch_buffer {
	struct record *records; /* and behind them the bytes that they point into */
	size_t size_max;
};

/* Copies the batch in. False: no memory. */
bool batch_buffer_fill(struct batch_buffer *buffer, const struct sync_batch *batch);
void batch_buffer_fini(struct batch_buffer *buffer);

#endif
