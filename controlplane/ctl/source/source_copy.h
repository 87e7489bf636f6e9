/* SPDX-License-Identifier: BSD-3-Clause */
/* Copies the items of running servers into the cluster, and accounts for every key on both sides. */
#ifndef CONTROLPLANE_CTL_SOURCE_SOURCE_COPY_H
#define CONTROLPLANE_CTL_SOURCE_SOURCE_COPY_H

#include "controlplane/ctl/command.h"
#include "controlplane/ctl/source/source.h"

#define COPY_SOURCES_MAX 1024u
#define COPY_PREFIXES_MAX 256u

struct copy_order {
	/* Only their 'access' is set. */
	struct source *sources;
	uint32_t source_count;
	/* If there are any, only keys that begin with one of them are copied or deleted. */
	const char *prefixes[COPY_PREFIXES_MAX];
	uint32_t prefix_count;
	bool is_check;
	bool skips_room_check;
	bool keeps_present;
	bool deletes_missing;
};

enum ctl_exit source_copy(struct ctl *ctl, const struct copy_order *order);

#endif
