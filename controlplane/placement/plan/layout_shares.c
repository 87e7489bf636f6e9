/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives out one copy or owner after the other, each to the host that then has least for its size (D'Hondt's method). */
#include <sys/param.h>

#include "controlplane/placement/plan/layout.h"

struct bidder {
	struct layout_host *host;
	double size;
	uint32_t count; /* that it has now */
	bool gets_one;  /* before any other gets a second one */
};

/* A heap, whose first bidder is next. */
struct auction {
	uint32_t count;
	struct bidder bidders[NODE_COUNT_MAX];
};

bool layout_has_weights(const struct plan_facts *facts)
{
	for (uint32_t i = 0; i < facts->member_count; i++) {
		uint32_t weight = facts->members[i].weight;

		if (weight != 0 && weight != NODE_WEIGHT_DEFAULT)
			return true;
	}
	return false;
}

static double level_with_next(const struct bidder *bidder)
{
	uint32_t share = bidder->host->share;

	return share == 0 && bidder->gets_one ? 0 : (share + 1) / bidder->size;
}

/* Between equals it is the host that would otherwise have to give one away, because that saves a move. */
static bool goes_first(const struct bidder *a, const struct bidder *b)
{
	bool a_saves = a->count > a->host->share, b_saves = b->count > b->host->share;

	if (level_with_next(a) != level_with_next(b))
		return level_with_next(a) < level_with_next(b);
	return a_saves != b_saves ? a_saves : a->host < b->host;
}

static void sift_down(struct auction *auction, uint32_t at)
{
	struct bidder *bidders = auction->bidders;
	const struct bidder sinking = bidders[at];

	for (uint32_t child; (child = 2 * at + 1) < auction->count; at = child) {
		child += child + 1 < auction->count &&
			 goes_first(&bidders[child + 1], &bidders[child]);
		if (!goes_first(&bidders[child], &sinking))
			break;
		bidders[at] = bidders[child];
	}
	bidders[at] = sinking;
}

/* The hosts that are no newcomers divide their sizes anew, by what they have. */
static void keep_proportions(struct auction *auction)
{
	struct bidder *end = auction->bidders + auction->count;
	double size = 0, count = 0;

	for (const struct bidder *bidder = auction->bidders; bidder < end; bidder++) {
		if (bidder->host->has_share) {
			size += bidder->size;
			count += bidder->count;
		}
	}
	for (struct bidder *bidder = auction->bidders; bidder < end && count > 0; bidder++) {
		if (bidder->host->has_share) {
			bidder->size = size / count * MAX(bidder->count, 1);
			bidder->gets_one = true;
		}
	}
}

/* A host whose memory bears less than half a copy gets none. */
static void list_bidders(struct auction *auction, const struct layout *layout,
			 enum layout_measure measure, uint32_t total)
{
	bool by_weight = layout_has_weights(layout->facts);
	double sum = 0;

	for (uint32_t i = 0; i < layout->host_count && measure == LAYOUT_COPIES; i++)
		by_weight |= layout->facts->members[i].memory_mb == 0;
	auction->count = 0;
	for (uint32_t i = 0; i < layout->host_count; i++) {
		struct layout_host *host = &layout->hosts[i];
		uint32_t size =
			measure == LAYOUT_COPIES ? host->member->memory_mb : host->member->workers;

		if (host->member->weight == 0)
			continue;
		auction->bidders[auction->count] =
			(struct bidder){ host, by_weight ? host->member->weight : size,
					 host->counts[measure], true };
		sum += auction->bidders[auction->count++].size;
	}
	for (uint32_t i = 0; i < auction->count && measure == LAYOUT_COPIES; i++)
		auction->bidders[i].gets_one = 2 * auction->bidders[i].size * total >= sum;
	if (layout->facts->keeps_shares)
		keep_proportions(auction);
	for (uint32_t i = auction->count / 2; i-- > 0;)
		sift_down(auction, i);
}

/* Each host's share begins with the partitions that it has to keep as their owner. Returns how many partitions take part. */
static uint32_t begin_shares(struct layout *layout)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < layout->host_count; i++)
		layout->hosts[i].share = 0;
	for (uint32_t p = 0; p < layout->facts->partition_count; p++) {
		const struct layout_copy *owner = layout->partitions[p].owner;

		count += owner != NULL;
		if (owner && owner->worker && layout_is_fixed(owner))
			owner->worker->host->share++;
	}
	return count;
}

/* A zone takes no more copies than leave one of each partition for every other zone. */
void layout_set_shares(struct layout *layout, enum layout_measure measure)
{
	uint32_t partitions = begin_shares(layout), in_zone[NODE_COUNT_MAX] = { 0 };
	uint32_t copies = measure == LAYOUT_COPIES ? layout->copies : 1, left = partitions * copies;
	uint32_t zone_max = partitions * (1 + copies - MIN(layout->zone_count, copies));
	struct auction auction;

	list_bidders(&auction, layout, measure, left);
	for (uint32_t i = 0; i < layout->host_count; i++) {
		in_zone[layout->hosts[i].zone] += layout->hosts[i].share;
		left -= layout->hosts[i].share;
	}
	while (left > 0 && auction.count > 0) {
		struct layout_host *host = auction.bidders[0].host;
		uint32_t most = measure == LAYOUT_COPIES ? partitions : host->counts[LAYOUT_COPIES];

		if (host->share < most && in_zone[host->zone] < zone_max) {
			host->share++;
			in_zone[host->zone]++;
			left--;
		} else {
			auction.bidders[0] = auction.bidders[--auction.count];
		}
		sift_down(&auction, 0);
	}
}
