/* SPDX-License-Identifier: BSD-3-Clause */
/* The partitions of two nodes that fail at once arrive mixed, so any recent entry may grow. */
#include "controlplane/migration/copies/failover_log.h"

#include <stdio.h>
#include <string.h>

void failover_log_note(struct failover_log *log, const char *from, uint64_t now_ms)
{
	struct failover *all = log->failovers;

	for (uint32_t i = 0; i < log->count && now_ms - all[i].at_ms <= FAILOVER_LOG_SAME_MS; i++) {
		if (strcmp(all[i].from, from) == 0) {
			all[i].partitions++;
			return;
		}
	}
	log->count += log->count < FAILOVER_LOG_KEPT;
	memmove(&all[1], &all[0], (log->count - 1) * sizeof(*all));
	all[0] = (struct failover){ .at_ms = now_ms, .partitions = 1 };
	snprintf(all[0].from, sizeof(all[0].from), "%s", from);
}
