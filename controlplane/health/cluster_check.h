/* SPDX-License-Identifier: BSD-3-Clause */
/* What is wrong with a cluster, as one node sees it, and what to do about it. */
#ifndef CONTROLPLANE_HEALTH_CLUSTER_CHECK_H
#define CONTROLPLANE_HEALTH_CLUSTER_CHECK_H

#include "controlplane/cluster/contract.h"

#define CLUSTER_PROBLEM_SIZE 1536u /* a key may take four characters for each byte */
#define CLUSTER_PROBLEM_COUNT_MAX 32u

/* The gravest comes first. */
enum finding_weight {
	FINDING_PROBLEM,
	FINDING_NOTICE,
	/* This is the ordinary work of a healthy cluster, which ends by itself. */
	FINDING_WAIT,
	FINDING_ADVICE,
};

static inline const char *finding_weight_name(enum finding_weight weight)
{
	static const char *const names[] = { "problem", "notice", "wait", "advice" };

	return names[weight];
}

struct cluster_problem {
	const char *kind; /* "member_dead": for scripts */
	bool is_notice;   /* it does not fail the check */
	enum finding_weight weight;
	char text[CLUSTER_PROBLEM_SIZE];
	/* The first finding of this kind explains this one. It is NULL if none does. */
	const char *cause;
};

/* Returns the first finding of that kind, or nullptr. */
const struct cluster_problem *cluster_problem_find(const struct cluster_problem *problems,
						   uint32_t count, const char *kind);

/* Fills 'problems', which has room for CLUSTER_PROBLEM_COUNT_MAX; of a frequent kind some may be left out. Returns how many;
 * 0: all is well.
 */
uint32_t cluster_check(const struct cluster *cluster, struct cluster_problem *problems);

/* Notes which work is among the findings, so that cluster_check() can tell when it has stalled. The
 * daemon calls this once a second.
 */
void cluster_check_follow_work(struct cluster *cluster);

/* Works like cluster_check(), for what is no problem, so that no script waits for its end: a key that overloads its worker, members whose settings differ
 * in a way that a rolling restart may intend, and limits that members have reached lately.
 */
uint32_t cluster_advise(const struct cluster *cluster, struct cluster_problem *problems);

#endif
