/* SPDX-License-Identifier: BSD-3-Clause */
/* Frames of records that are kept until they are acknowledged. */
#ifndef CONTROLPLANE_SYNC_FRAME_WINDOW_H
#define CONTROLPLANE_SYNC_FRAME_WINDOW_H

#include <assert.h>
#include <stdlib.h>

#include "controlplane/sync/courier.h"
#include "controlplane/sync/migration.h"

struct kept_frame {
	uint8_t *bytes;
	size_t size;
	uint64_t last; /* its number, or that of its last record; 0 = free */
	struct courier_call send;
};

/* Thread safety: none. */
struct frame_window {
	uint32_t count;
	struct kept_frame frames[MIGRATION_WINDOW_MAX];
};

/* The window is all zero. Pages that no frame ever reaches are never made resident. False: no memory. */
static inline bool frame_window_init(struct frame_window *window, uint32_t count, size_t size)
{
	window->frames[0].bytes = malloc(count * size);
	if (!window->frames[0].bytes)
		return false;
	for (window->count = 1; window->count < count; window->count++)
		window->frames[window->count].bytes =
			window->frames[0].bytes + window->count * size;
	return true;
}

static inline void frame_window_fini(struct frame_window *window)
{
	free(window->frames[0].bytes);
}

/* 0 finds a free one. NULL: there is none. */
static inline struct kept_frame *frame_window_find(struct frame_window *window, uint64_t last)
{
	for (uint32_t i = 0; i < window->count; i++) {
		if (window->frames[i].last == last)
			return &window->frames[i];
	}
	return NULL;
}

/* Up to and including 'last'. */
static inline void frame_window_release(struct frame_window *window, uint64_t last)
{
	for (uint32_t i = 0; i < window->count; i++) {
		if (window->frames[i].last <= last)
			window->frames[i].last = 0;
	}
}

#endif
