/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts which clusters answer at the given addresses. */
#include "dataplane/client/client_votes.h"

#include <sys/param.h>

#include "dataplane/wire/wire_hello.h"

/* Returns the index of the vote from 'address', or else of the one that expires first. */
static uint32_t place_of(const struct client_votes *votes, const struct node_address *address)
{
	uint32_t oldest = 0;

	for (uint32_t i = 0; i < CLIENT_SEED_ADDRESS_COUNT_MAX; i++) {
		if (node_address_equals(&votes->items[i].address, address))
			return i;
		if (votes->items[i].until_us < votes->items[oldest].until_us)
			oldest = i;
	}
	return oldest;
}

void client_votes_note(struct client_votes *votes, const struct client_seeds *seeds,
		       struct client_vote vote)
{
	if (client_seeds_have(seeds, vote.address))
		votes->items[place_of(votes, &vote.address)] = vote;
}

struct client_tally client_votes_count(const struct client_votes *votes,
				       const struct client_seeds *seeds, uint32_t tag,
				       uint64_t now_us)
{
	struct client_tally tally = { .total = seeds->address_count + seeds->unresolved_count };
	uint64_t voters[CLIENT_SEED_ADDRESS_COUNT_MAX];
	uint32_t voter_count = 0;

	for (uint32_t i = 0; i < seeds->address_count; i++) {
		const struct client_vote *vote =
			&votes->items[place_of(votes, &seeds->addresses[i])];
		uint32_t voter = 0;

		if (!node_address_equals(&vote->address, &seeds->addresses[i]) ||
		    now_us >= vote->until_us)
			continue;
		while (voter < voter_count && voters[voter] != vote->boot_id)
			voter++;
		if (voter < voter_count) {
			tally.total--;
			continue;
		}
		voters[voter_count++] = vote->boot_id;
		if (vote->tag == tag)
			tally.in_favor++;
		else if (vote->tag > WIRE_CLUSTER_NONE_YET)
			tally.against++;
	}
	tally.total = MIN(tally.total,
			  seeds->address_count + seeds->unresolved_count - seeds->dual_stack_count);
	return tally;
}
