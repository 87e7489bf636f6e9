/* SPDX-License-Identifier: BSD-3-Clause */
/* Turns the workers' counters into this node's reports. */
#ifndef CONTROLPLANE_PLACEMENT_BALANCE_LOAD_METER_H
#define CONTROLPLANE_PLACEMENT_BALANCE_LOAD_METER_H

#include "controlplane/membership/load_message.h"

struct dataplane;

/* Thread safety: the control thread. */
struct load_meter;

/* NULL without memory. free() ends it. */
struct load_meter *load_meter_create(const struct dataplane *dataplane, uint32_t partition_count,
				     uint64_t now_ms);

/* Takes the rates since the last time, which was before 'now_ms', and begins a round of reports. 'hottest' is in partition 'hot', and had 'per_s' operations a second. */
void load_meter_read(struct load_meter *meter, uint64_t now_ms, const struct partition_set *owned,
		     const struct node_key *hottest, uint32_t hot, double per_s);

/* The next report of the round; false: there is none. */
bool load_meter_report(struct load_meter *meter, struct load_report *report);

/* At the last reading. */
uint64_t load_meter_load(const struct load_meter *meter, uint32_t partition);

#endif
