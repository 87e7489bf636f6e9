/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds findings to the list of `cluster check`, and keeps that list within CLUSTER_PROBLEM_COUNT_MAX. */
#include "controlplane/health/findings.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/health/cluster_check.h"
#include "controlplane/membership/partition_entry.h"
#include "controlplane/util/printable.h"

#define LEFT_OUT " (More of this kind are left out.)"
/* Every finding that offers --is-off says what it costs, because it may be shown alone. */
#define IS_OFF_WARNING                                                                             \
	". Warning: --is-off gives up the data that only that node has, and splits the cluster "   \
	"if the node still runs"

static uint32_t count_kind(const struct findings *findings, const char *kind)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < findings->count; i++)
		count += strcmp(findings->problems[i].kind, kind) == 0;
	return count;
}

const struct cluster_problem *cluster_problem_find(const struct cluster_problem *problems,
						   uint32_t count, const char *kind)
{
	for (uint32_t i = 0; i < count; i++) {
		if (strcmp(problems[i].kind, kind) == 0)
			return &problems[i];
	}
	return nullptr;
}

/* Drops the last finding of the most frequent kind, so that many findings of one kind cannot hide another kind. The previous
 * finding of that kind gets a remark that more were left out.
 */
static void make_room(struct findings *findings)
{
	struct cluster_problem *problems = findings->problems;
	char *text = NULL;
	uint32_t last = 0, most = 0;

	for (uint32_t i = 0; i < findings->count; i++) {
		uint32_t count = count_kind(findings, problems[i].kind);

		if (count >= most) {
			most = count;
			last = i;
		}
	}
	for (uint32_t i = 0; i < last; i++) {
		if (strcmp(problems[i].kind, problems[last].kind) == 0)
			text = problems[i].text;
	}
	if (text && !strstr(text, LEFT_OUT))
		snprintf(text + strlen(text), CLUSTER_PROBLEM_SIZE - strlen(text), LEFT_OUT);
	memmove(problems + last, problems + last + 1,
		(--findings->count - last) * sizeof(*problems));
}

__attribute__((format(printf, 4, 0))) static void add_finding(struct findings *findings,
							      const char *kind, bool is_notice,
							      const char *format, va_list arguments)
{
	struct cluster_problem *problem;

	if (findings->count == CLUSTER_PROBLEM_COUNT_MAX)
		make_room(findings);
	problem = &findings->problems[findings->count++];
	problem->kind = kind;
	problem->cause = NULL;
	problem->is_notice = is_notice;
	problem->weight = FINDING_ADVICE;
	vsnprintf(problem->text, sizeof(problem->text), format, arguments);
	if (strstr(problem->text, "--is-off"))
		snprintf(problem->text + strlen(problem->text),
			 sizeof(problem->text) - strlen(problem->text), IS_OFF_WARNING);
	printable_mend_utf8(problem->text);
}

void cluster_check_found(struct findings *findings, const char *kind, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	add_finding(findings, kind, false, format, arguments);
	va_end(arguments);
}

void cluster_check_notice(struct findings *findings, const char *kind, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	add_finding(findings, kind, true, format, arguments);
	va_end(arguments);
}

const struct member *cluster_check_living(const struct findings *findings, uint32_t index)
{
	const struct member *member = membership_at(cluster_members(findings->cluster), index);

	return member_may_run(findings->cluster, member) ? member : NULL;
}

bool cluster_check_has_ended(const struct findings *findings, const struct node *node)
{
	return cluster_is_end_proven(findings->cluster,
				     &(struct node_instance){ node->id, node->generation });
}
