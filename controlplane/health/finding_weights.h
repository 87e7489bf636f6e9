/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells the ordinary work of a healthy cluster from trouble. Work is trouble too if it has stalled,
 * if it follows from a problem, or if it makes requests fail.
 *
 * Thread safety: none; the control thread owns the state.
 */
#ifndef CONTROLPLANE_HEALTH_FINDING_WEIGHTS_H
#define CONTROLPLANE_HEALTH_FINDING_WEIGHTS_H

#include "controlplane/cluster/contract.h"
#include "controlplane/health/cluster_check.h"

/* Work that has not advanced for so long is trouble. */
constexpr uint64_t WORK_STALL_MS = 60000;

/* Returns nullptr without memory. free() ends the state, which cluster_finding_weights() finds. */
struct finding_weights *finding_weights_create();

/* Notes since when each kind of work has been among the findings. */
void finding_weights_note(struct cluster *cluster, const struct cluster_problem *problems,
			  uint32_t count);

/* Sets the weight of each finding. Their causes must have been assigned. */
void finding_weights_assign(const struct cluster *cluster, struct cluster_problem *problems,
			    uint32_t count);

#endif
