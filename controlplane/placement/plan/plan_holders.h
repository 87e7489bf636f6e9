/* SPDX-License-Identifier: BSD-3-Clause */
/* The members that have the copies of one partition, by their indexes in a plan's facts. */
#ifndef CONTROLPLANE_PLACEMENT_PLAN_PLAN_HOLDERS_H
#define CONTROLPLANE_PLACEMENT_PLAN_PLAN_HOLDERS_H

#include "controlplane/table/partition_goal.h"

/* The index of no member. */
#define PLAN_NOBODY UINT16_MAX

/* Indexes of members: the owner, and then the backups. */
struct plan_holders {
	uint16_t members[COPY_COUNT_MAX];
};

#define PLAN_NO_HOLDERS ((struct plan_holders){ { PLAN_NOBODY, PLAN_NOBODY, PLAN_NOBODY } })

static inline bool plan_holders_have(const struct plan_holders *holders, uint16_t member)
{
	for (uint32_t i = 0; i < COPY_COUNT_MAX; i++) {
		if (holders->members[i] == member)
			return true;
	}
	return false;
}

#endif
