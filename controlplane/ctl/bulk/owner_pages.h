/* SPDX-License-Identifier: BSD-3-Clause */
/* Gets pages of keys or items straight from the owners of their partitions. That is only a short cut:
 * where it fails, the caller asks any member for the same page, and reads values from the data port.
 */
#ifndef CONTROLPLANE_CTL_OWNER_PAGES_H
#define CONTROLPLANE_CTL_OWNER_PAGES_H

#include "controlplane/ctl/bulk/admin_retry.h"

/* It is all zero at first, except for 'retry'. All times are by command_steady_ms(). */
struct owner_pages {
	struct admin_retry *retry;
	/* This is the last answer to GET /v1/partitions, or NULL. */
	json_t *map;
	/* A member that has given no page is not asked before this time. */
	uint64_t rest_ends_ms[NODE_COUNT_MAX];
	/* The member has given the last page that it was asked for. */
	bool is_proven[NODE_COUNT_MAX];
	/* Before this time only proven members are asked, and the one that gets other questions. */
	uint64_t try_at_ms;
};

/* Asks the partition's owner for the packed page at 'path'. Returns it, or NULL. The caller owns it. */
json_t *owner_pages_get(struct owner_pages *pages, uint32_t partition, const char *path);
void owner_pages_fini(struct owner_pages *pages);

#endif
