/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds dead transmit queues by comparing the frames that they were given with the card's count of
 * sent frames.
 */
#include "dataplane/net/port_trial.h"

void port_trial_start(struct port_trial *trial, uint16_t queues,
		      const struct port_trial_counts *counts)
{
	if (queues > PORT_TRIAL_QUEUES_MAX)
		queues = PORT_TRIAL_QUEUES_MAX;
	*trial = (struct port_trial){ .queues = queues, .last = *counts };
}

static void try_next(struct port_trial *trial)
{
	trial->queue++;
	trial->looks = 0;
	trial->silent_looks = 0;
}

static void judge(struct port_trial *trial, const struct port_trial_counts *counts)
{
	uint64_t given = counts->given[trial->queue] - trial->last.given[trial->queue];
	uint64_t sent = counts->sent - trial->last.sent;
	uint64_t others = 0;

	for (uint16_t queue = 0; queue < trial->queues; queue++) {
		if (queue != trial->queue)
			others += counts->given[queue] - trial->last.given[queue];
	}
	trial->looks++;
	if (given > 0 && others == 0 && sent == 0)
		trial->silent_looks++;
	else if ((given > 0 && sent > others) || trial->looks == PORT_TRIAL_LOOKS_MAX)
		try_next(trial);
}

enum port_trial_verdict port_trial_look(struct port_trial *trial,
					const struct port_trial_counts *counts)
{
	if (trial->queue < trial->queues && trial->silent_looks < PORT_TRIAL_SILENT_LOOKS)
		judge(trial, counts);
	trial->last = *counts;
	if (trial->queue == trial->queues)
		return PORT_TRIAL_PASSED;
	return trial->silent_looks < PORT_TRIAL_SILENT_LOOKS ? PORT_TRIAL_GOES_ON
							     : PORT_TRIAL_FAILED;
}
