/* SPDX-License-Identifier: BSD-3-Clause */
/* When a node looks at its snapshot, what it has found, and when it saves again because of that. Pure. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_WATCH_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_WATCH_H

#include "storage/snapshot/snapshot_file.h"

/* Between two looks, whatever they find. */
#define SNAPSHOT_LOOK_MS 500u
/* So many disturbances in a row are repaired at once. Then the save waits, twice as long each time: a program may disturb every new file. */
#define SNAPSHOT_PROMPT_REPAIRS 5u
#define SNAPSHOT_REPAIR_MS_MAX 30000u

/* Zeroed at first, but for 'presence'. Thread safety: none. */
struct snapshot_watch {
	enum snapshot_presence presence; /* at the last look */
	const char *trouble;             /* why the file cannot be relied on; NULL = it can */
	uint64_t look_at_ms;
	bool wants_repair; /* a save, */
	uint64_t repair_at_ms;
	uint32_t repairs; /* since a look last found the file intact */
};

/* A look has found 'presence'. 'is_needed': the node would save if it had no file. Returns whether that is news which leads to a save. */
bool snapshot_watch_see(struct snapshot_watch *watch, enum snapshot_presence presence,
			bool is_needed, uint64_t now_ms);

bool snapshot_watch_is_repair_due(const struct snapshot_watch *watch, uint64_t now_ms);
/* A save has ended, for whatever reason it began. Who saves tries again after a failure. */
void snapshot_watch_saved(struct snapshot_watch *watch, bool is_ok);

#endif
