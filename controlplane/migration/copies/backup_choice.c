/* SPDX-License-Identifier: BSD-3-Clause */
/* Weighted rendezvous hashing over the first candidates of the best zones. */
#include "controlplane/migration/copies/backup_choice.h"

#include <assert.h>
#include <math.h>
#include <stddef.h>

#include "storage/base/prng.h"

#define HOLDS UINT32_MAX

/* Returns two for each holder in the candidate's zone, and one more if it is flapping. Returns HOLDS if it is a holder itself. */
static uint32_t cost_of(const struct backup_question *question,
			const struct backup_candidate *candidate)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < question->holder_count; i++) {
		if (question->holders[i].id == candidate->id)
			return HOLDS;
		count += candidate->zone != 0 && question->holders[i].zone == candidate->zone;
	}
	return 2 * count + candidate->is_flapping;
}

double backup_draw(const struct backup_candidate *candidate, uint32_t partition)
{
	struct prng prng = { candidate->id ^ prng_next(&(struct prng){ partition }) };

	return -log((double)((prng_next(&prng) >> 12) + 1) / 0x1p52) / candidate->weight;
}

static const struct backup_candidate *find_best(const struct backup_question *question)
{
	const struct backup_candidate *best = NULL;
	uint32_t least = HOLDS, seen = 0;

	for (uint32_t i = 0; i < question->candidate_count; i++) {
		const struct backup_candidate *candidate = &question->candidates[i];
		uint32_t cost = cost_of(question, candidate);

		if (cost < least) {
			least = cost;
			seen = 1;
			best = candidate;
		} else if (best && cost == least && seen++ < BACKUP_SPREAD_MAX &&
			   backup_draw(candidate, question->partition) <
				   backup_draw(best, question->partition)) {
			best = candidate;
		}
	}
	return best;
}

const struct backup_candidate *backup_choose(const struct backup_question *question)
{
	const struct backup_candidate *best = find_best(question);
	size_t at;

	if (!best)
		return NULL;
	assert(cost_of(question, best) != HOLDS);
	at = ((size_t)(best - question->candidates) + question->turn) % question->candidate_count;
	while (cost_of(question, &question->candidates[at]) == HOLDS)
		at = (at + 1) % question->candidate_count;
	return &question->candidates[at];
}
