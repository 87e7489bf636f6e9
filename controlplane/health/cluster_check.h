/* SPDX-License-Identifier: BSD-3-Clause */
/* What is wrong with a cluster, as one node sees it, and what to do about it. */
#ifndef CONTROLPLANE_HEALTH_CLUSTER_CHECK_H
#define CONTROLPLANE_HEALTH_CLUSTER_CHECK_H

#include "controlplane/cluster/contract.h"

#define CLUSTER_PROBLEM_SIZE 1536u /* a key may take four characters for each byte */
#define CLUSTER_PROBLEM_COUNT_MAX 32u

struct cluster_problem {
	const char *kind; /* "member_dead": for scripts */
	bool is_notice;   /* it does not fail the check */
	char text[CLUSTER_PROBLEM_SIZE];
	/* The first finding of this kind explains this one. It is NULL if none does. */
	const char *cause;
};

/* Fills 'problems', which has room for CLUSTER_PROBLEM_COUNT_MAX; of a frequent kind some may be left out. Returns how many;
 * 0: all is well.
 */
uint32_t cluster_check(const struct cluster *cluster, struct cluster_problem *problems);

/* The same for what is no problem, so that no script waits for its end: a key that overloads its worker, members whose settings differ
 * in a way that a rolling restart may intend, and limits that members have reached lately.
 */
uint32_t cluster_advise(const struct cluster *cluster, struct cluster_problem *problems);

#endif
