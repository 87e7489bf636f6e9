/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads and writes of which most go to the partitions of one node. Each value that is read is verified. */
#ifndef CONTROLPLANE_CTL_PLAYGROUND_SKEWED_LOAD_H
#define CONTROLPLANE_CTL_PLAYGROUND_SKEWED_LOAD_H

#include "controlplane/ctl/bulk/transfer.h"

#define SKEWED_LOAD_KEY_COUNT 5000u /* each is used once a second */
#define SKEWED_LOAD_HOT_PERCENT 70u

struct skewed_item {
	char key[32];
	char value[24]; /* that was written last; "" = none yet */
};

struct skewed_load {
	uint64_t operation_count;        /* that are done */
	const struct skewed_item *wrong; /* was read with another value, or not found */
	struct skewed_item items[SKEWED_LOAD_KEY_COUNT];
};

/* Asks the cluster whether it places keys by slots. A failure is told to the user. */
enum ctl_exit skewed_load_ask_slots(struct ctl *ctl, bool *has_slots);

/* Chooses the keys by 'partitions', the array of GET /v1/partitions. False: 'node' owns all of them, or none.
 * If 'node' is NULL, the load is even.
 */
bool skewed_load_init(struct skewed_load *load, const json_t *partitions, bool has_slots,
		      const char *node);

/* Sends for a second, or until the user interrupts. CTL_OK, or CTL_ERROR after saying which key has failed. */
enum ctl_exit skewed_load_send(struct skewed_load *load, struct transfer *transfer);

#endif
