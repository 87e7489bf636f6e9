/* SPDX-License-Identifier: BSD-3-Clause */
/* Counts which clusters answer at the addresses that the application has given. Each node that
 * answers there has one vote, for its own cluster. It runs in the thread that uses the handle.
 *
 * A vote is kept with its address, so the count follows a name whose addresses change. Handles
 * share no votes, because each can get all of them within one round trip.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_VOTES_H
#define DATAPLANE_CLIENT_CLIENT_VOTES_H

#include "dataplane/client/client_seeds.h"

/* This describes the last HELLO_REPLY of the node at a given address. */
struct client_vote {
	struct node_address address;
	uint32_t tag;
	/* This tells a node that answers at several addresses from several nodes. */
	uint64_t boot_id;
	/* The vote counts only before this time, because the node may have ended since. */
	uint64_t until_us;
};

/* All zeros mean that no node has voted. */
struct client_votes {
	struct client_vote items[CLIENT_SEED_ADDRESS_COUNT_MAX];
};

struct client_tally {
	/* So many nodes have voted for the cluster in question. */
	uint32_t in_favor;
	/* So many are members of other clusters. */
	uint32_t against;
	/* The given addresses stand for at most so many nodes, including the silent ones. */
	uint32_t total;
};

/* Keeps 'vote' if its address is one of 'seeds'. It replaces the last vote from there. */
void client_votes_note(struct client_votes *votes, const struct client_seeds *seeds,
		       struct client_vote vote);

/* Counts the votes at the addresses of 'seeds' for and against the cluster with this tag. */
[[nodiscard]] struct client_tally client_votes_count(const struct client_votes *votes,
						     const struct client_seeds *seeds, uint32_t tag,
						     uint64_t now_us);

static inline bool client_tally_is_majority(struct client_tally tally)
{
	return 2 * tally.in_favor > tally.total;
}

#endif
