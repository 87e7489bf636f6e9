/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares the age of each kind of work with the last advance of the copies. */
#include "controlplane/health/finding_weights.h"

#include <rte_common.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/health/work_watch.h"

/* A healthy cluster has these findings for a while. */
static const struct work_kind {
	const char *name;
	/* The finding has not stalled as long as copies and moves advance. */
	bool follows_copies;
	/* The finding is work only while copies are due, and not if no member can take them. */
	bool needs_copies;
} work_kinds[] = {
	{ .name = "copies_in_one_zone", .follows_copies = true, .needs_copies = true },
	{ .name = "copies_missing", .follows_copies = true, .needs_copies = true },
	{ .name = "leaving", .follows_copies = true },
	{ .name = "member_fenced" },
	{ .name = "no_share", .follows_copies = true },
	{ .name = "rebalancing", .follows_copies = true },
	{ .name = "unsaved", .follows_copies = true },
	{ .name = "voters_changing" },
};

struct finding_weights {
	/* Each kind has been reported since this time, or it is 0. */
	uint64_t found_ms[RTE_DIM(work_kinds)];
};

struct finding_weights *finding_weights_create()
{
	return calloc(1, sizeof(struct finding_weights));
}

void finding_weights_note(struct cluster *cluster, const struct cluster_problem *problems,
			  uint32_t count)
{
	uint64_t *found_ms = cluster_finding_weights(cluster)->found_ms;

	for (size_t k = 0; k < RTE_DIM(work_kinds); k++) {
		const bool is_found = cluster_problem_find(problems, count, work_kinds[k].name);

		found_ms[k] = is_found ? found_ms[k] ?: cluster_now(cluster) : 0;
	}
}

/* The watch learns only at its next look that the members who have just joined can take copies. */
static bool has_new_takers(const struct cluster *cluster)
{
	return work_watch_is_forming(cluster) &&
	       cluster_count_takers(cluster, 0, 0) > cluster_backups_wanted(cluster);
}

static bool is_work(const struct cluster *cluster, const char *name)
{
	const uint64_t *found_ms = cluster_finding_weights(cluster)->found_ms;
	const uint64_t now_ms = cluster_now(cluster);

	for (size_t k = 0; k < RTE_DIM(work_kinds); k++) {
		const struct work_kind *kind = &work_kinds[k];
		const uint64_t advanced_ms =
			kind->follows_copies ? work_watch_advanced_ms(cluster) : 0;

		if (strcmp(kind->name, name) == 0)
			return now_ms < MAX(found_ms[k] ?: now_ms, advanced_ms) + WORK_STALL_MS &&
			       (!kind->needs_copies || work_watch_has_copies_due(cluster) ||
				has_new_takers(cluster));
	}
	return false;
}

/* A new cluster lacks members for a moment, and a node serves nothing before it has joined. */
static bool is_forming(const struct cluster *cluster, const struct cluster_problem *problem)
{
	const char *kind = problem->cause ?: problem->kind;

	if (strcmp(kind, "joining") == 0)
		return work_watch_is_forming(cluster);
	return work_watch_awaits_members(cluster) &&
	       (strcmp(kind, "copies_missing") == 0 || strcmp(kind, "no_failover") == 0);
}

/* Work that makes requests fail is trouble at once. */
static bool has_effects(const struct cluster_problem *problems, uint32_t count, const char *kind)
{
	for (uint32_t i = 0; i < count; i++) {
		if (problems[i].cause && strcmp(problems[i].cause, kind) == 0)
			return true;
	}
	return false;
}

void finding_weights_assign(const struct cluster *cluster, struct cluster_problem *problems,
			    uint32_t count)
{
	for (struct cluster_problem *problem = problems; problem < problems + count; problem++) {
		if (is_forming(cluster, problem) ||
		    (!problem->cause && is_work(cluster, problem->kind) &&
		     !has_effects(problems, count, problem->kind)))
			problem->weight = FINDING_WAIT;
		else
			problem->weight = problem->is_notice ? FINDING_NOTICE : FINDING_PROBLEM;
	}
}
