/* SPDX-License-Identifier: BSD-3-Clause */
/* Which member gets a missing copy that the plan has no place for yet. Pure. */
#ifndef CONTROLPLANE_MIGRATION_COPIES_BACKUP_CHOICE_H
#define CONTROLPLANE_MIGRATION_COPIES_BACKUP_CHOICE_H

#include <stdbool.h>
#include <stdint.h>

/* An owner spreads its backups over so many members: few streams make large batches. */
#define BACKUP_SPREAD_MAX 4u

struct backup_candidate {
	uint64_t id;
	uint32_t zone; /* 0 = none: shared with nobody */
	uint32_t weight;
	bool is_flapping; /* It comes after the others whose zones are as good. */
};

struct backup_question {
	uint32_t partition;
	const struct backup_candidate
		*candidates; /* in the owner's order of preference; weights are above 0 */
	uint32_t candidate_count;
	const struct backup_candidate *holders; /* who has the partition already, the owner too */
	uint32_t holder_count;
	uint32_t turn; /* 0 for the best one; after failures 1, 2, ... give all others in turn */
};

/* Exponentially distributed, so that each candidate has the least in proportion to its weight. */
double backup_draw(const struct backup_candidate *candidate, uint32_t partition);

/* A candidate that is no holder, if possible in a zone without one, drawn by weight and always the same; NULL: there is none. */
const struct backup_candidate *backup_choose(const struct backup_question *question);

#endif
