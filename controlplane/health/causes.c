/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists the kinds of findings that explain other kinds. */
#include "controlplane/health/causes.h"

#include <stdio.h>
#include <string.h>

/* Each kind in a list stands between two blanks. */
#define AFTER_ABSENCE " unserved copies_missing voters_changing rebalancing unwell "
#define WITHOUT_SERVICE AFTER_ABSENCE "fenced fence_waits member_fenced "

/* The deepest cause comes first. */
static const struct cause {
	const char *kind;
	const char *effects;
} causes[] = {
	{ "no_cluster", WITHOUT_SERVICE "voters_away " },
	{ "joining", WITHOUT_SERVICE "voters_away " },
	{ "switching", WITHOUT_SERVICE },
	{ "no_majority",
	  WITHOUT_SERVICE "voters_away member_dead member_suspect stopped data_unreachable " },
	{ "new_era", WITHOUT_SERVICE },
	{ "ownerless", AFTER_ABSENCE },
	{ "member_dead", AFTER_ABSENCE },
	{ "member_sick", AFTER_ABSENCE "no_share data_unreachable " },
	{ "member_suspect", AFTER_ABSENCE },
	{ "stopped", AFTER_ABSENCE },
	{ "fence_waits", " fenced unserved " },
	{ "fenced", " unserved " },
	{ "member_fenced", " unserved " },
	{ "awaited", " unserved " },
};

static void assign_cause(const struct cause *cause, struct cluster_problem *problems,
			 uint32_t count)
{
	bool is_found = false;
	char word[64];

	for (uint32_t i = 0; i < count; i++)
		is_found |= !problems[i].cause && strcmp(problems[i].kind, cause->kind) == 0;
	for (uint32_t i = 0; is_found && i < count; i++) {
		snprintf(word, sizeof(word), " %s ", problems[i].kind);
		if (!problems[i].cause && strstr(cause->effects, word))
			problems[i].cause = cause->kind;
	}
}

void causes_assign(struct cluster_problem *problems, uint32_t count)
{
	for (size_t i = 0; i < sizeof(causes) / sizeof(*causes); i++)
		assign_cause(&causes[i], problems, count);
}
