/* SPDX-License-Identifier: BSD-3-Clause */
/* Which partitions move when they differ in load: a search for the lowest limit that all workers can be brought below. */
#include <assert.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/cluster/rebalance_shares.h"

/* The search ends when it knows the lowest limit to this factor. */
#define PRECISION 1.005
/* Or after about so many looks at a worker, since the control thread does nothing else meanwhile. */
#define WORK_MAX 20000000u
/* The last percents take most of the moves, so the plan stays this factor above it. */
#define TOLERANCE 1.04
/* A plan that copies nothing is preferred, unless it has over so many times the moves. */
#define SWAPS_PER_MOVE 2u

struct host {
	const struct share *share;
	struct bin *bins;
	uint32_t bin_count;
	uint32_t owned;
	uint64_t taken; /* bytes */
};

/* A worker. */
struct bin {
	struct host *host;
	double share; /* of the load; 0: it takes no part */
	double load;
	double arrived;       /* of 'load': that stays, since no partition moves twice */
	struct piece *pieces; /* that it has at first, the heaviest first */
};

/* A partition with load. */
struct piece {
	uint32_t partition;
	double load;
	struct bin *home;
	struct bin *at;
	struct piece *next;
};

struct packing {
	struct shares *shares;
	const struct rebalance_load *measure;
	struct host *hosts; /* in the order of the shares */
	struct bin *bins;
	struct piece *pieces;
	uint32_t bin_count;
	uint32_t piece_count;
	double share_max;
	uint32_t roomy; /* a host */
	uint64_t work;
	/* Of the present attempt: */
	double limit; /* as a multiple of each share */
	bool only_swaps;
	uint32_t move_count;
};

/* ---- workers and their load ---- */

static struct host *find_host(const struct packing *packing, uint64_t id)
{
	const struct share *share = shares_find(packing->shares, id);

	return share ? &packing->hosts[share - packing->shares->items] : NULL;
}

static struct bin *bin_of(const struct host *host, uint32_t partition)
{
	return &host->bins[partition % host->bin_count];
}

static double level_of(const struct bin *bin)
{
	return bin->share > 0 ? bin->load / bin->share : 0;
}

static double excess_of(const struct packing *packing, const struct bin *bin)
{
	return bin->load - packing->limit * bin->share;
}

static struct bin *find_busiest(const struct packing *packing)
{
	struct bin *busiest = packing->bins;
	double level = 0;

	/* by partitions, since a large cluster may have many more workers */
	for (uint32_t i = 0; i < packing->piece_count; i++) {
		struct bin *bin = packing->pieces[i].at;

		if (bin->load > level * bin->share) {
			busiest = bin;
			level = level_of(bin);
		}
	}
	return busiest;
}

static void divide(struct packing *packing, double load)
{
	struct bin *end = packing->bins + packing->bin_count;
	bool has_weights = false;
	double sum = 0;

	for (uint32_t i = 0; i < packing->shares->count; i++) {
		uint32_t weight = packing->shares->items[i].member->weight;

		has_weights |= weight != 0 && weight != NODE_WEIGHT_DEFAULT;
	}
	for (struct bin *bin = packing->bins; bin < end; bin++) {
		bin->share = (double)bin->host->share->member->weight /
			     (has_weights ? bin->host->bin_count : 1);
		sum += bin->share;
	}
	for (struct bin *bin = packing->bins; bin < end && sum > 0; bin++) {
		bin->share *= load / sum;
		packing->share_max = MAX(packing->share_max, bin->share);
	}
}

static bool make_bins(struct packing *packing)
{
	struct host *end = packing->hosts + packing->shares->count;
	struct bin *bin;

	for (struct host *host = packing->hosts; host < end; host++) {
		host->share = &packing->shares->items[host - packing->hosts];
		host->owned = host->share->owned;
		host->bin_count = MAX(host->share->member->workers, 1);
		packing->bin_count += host->bin_count;
	}
	bin = packing->bins = calloc(packing->bin_count, sizeof(*bin));
	for (struct host *host = packing->hosts; bin && host < end; host++) {
		for (host->bins = bin; bin < host->bins + host->bin_count; bin++)
			bin->host = host;
	}
	return packing->bins != NULL;
}

static void packing_fini(struct packing *packing)
{
	free(packing->hosts);
	free(packing->bins);
	free(packing->pieces);
}

/* With the partitions where 'plan' (NULL = none) leaves them. False: no memory. */
static bool packing_init(struct packing *packing, struct shares *shares,
			 const struct partition_map *map, const double *loads,
			 const struct rebalance_plan *plan)
{
	uint32_t moved = 0;
	double load = 0;

	*packing = (struct packing){ .shares = shares,
				     .hosts = calloc(shares->count, sizeof(struct host)),
				     .pieces = calloc(map->partition_count, sizeof(struct piece)) };
	if (!packing->hosts || !packing->pieces || !make_bins(packing)) {
		packing_fini(packing);
		return false;
	}
	for (uint32_t p = 0; p < map->partition_count; p++) {
		bool is_moved =
			plan && moved < plan->move_count && plan->moves[moved].partition == p;
		const struct host *host = find_host(
			packing, is_moved ? plan->moves[moved++].to : partition_map_owner(map, p));
		struct bin *bin = host && host->share->weight > 0 ? bin_of(host, p) : NULL;

		if (!bin || loads[p] <= 0)
			continue;
		packing->pieces[packing->piece_count++] =
			(struct piece){ p, loads[p], bin, bin, NULL };
		bin->load += loads[p];
		load += loads[p];
	}
	divide(packing, load);
	return true;
}

int rebalance_find_peak(struct rebalance_peak *peak, const struct partition_map *map,
			const struct rebalance_member *members, uint32_t member_count,
			const double *loads, const struct rebalance_plan *plan,
			const struct rebalance_peak *only)
{
	struct shares shares;
	struct packing packing;
	const struct bin *bin;
	int error = shares_make(&shares, map, members, member_count);

	*peak = (struct rebalance_peak){ 0 };
	if (error)
		return error;
	if (!packing_init(&packing, &shares, map, loads, plan))
		return -ENOMEM;
	bin = only ? bin_of(find_host(&packing, only->node), only->worker) : find_busiest(&packing);
	for (uint32_t i = 0; i < packing.piece_count; i++) {
		const struct piece *piece = &packing.pieces[i];
		double alone = piece->load / packing.share_max;

		if (piece->at == bin && alone > peak->heaviest_level)
			*peak = (struct rebalance_peak){ .node = bin->host->share->id,
							 .worker =
								 (uint32_t)(bin - bin->host->bins),
							 .load = bin->load,
							 .level = level_of(bin),
							 .heaviest = piece->partition,
							 .heaviest_level = alone };
	}
	packing_fini(&packing);
	return 0;
}

/* ---- who may take a partition ---- */

bool rebalance_is_swap(const struct rebalance_partition *partition, uint64_t to)
{
	for (uint32_t i = 0; i < BACKUP_COUNT_MAX; i++) {
		if (partition->backups[i] == to)
			return true;
	}
	return false;
}

static const struct rebalance_partition *facts_of(const struct packing *packing,
						  const struct piece *piece)
{
	return &packing->measure->partitions[piece->partition];
}

/* Whether a holder other than the one at 'except' is in that zone. */
static bool is_zone_used(const uint32_t *zones, uint32_t count, uint32_t except, uint32_t zone)
{
	for (uint32_t i = 0; i < count; i++) {
		if (i != except && zone != 0 && zones[i] == zone)
			return true;
	}
	return false;
}

/* The target takes the place of any one backup, and the owner stays as a backup. */
static bool keeps_zones(const struct packing *packing, const struct piece *piece, uint32_t zone)
{
	uint32_t zones[1 + BACKUP_COUNT_MAX] = { piece->home->host->share->member->zone };
	uint32_t count = 1;

	for (uint32_t i = 0; i < BACKUP_COUNT_MAX && zone != 0; i++) {
		const struct host *backup =
			find_host(packing, facts_of(packing, piece)->backups[i]);

		if (backup)
			zones[count++] = backup->share->member->zone;
	}
	for (uint32_t i = 1; i < count; i++) {
		if (is_zone_used(zones, count, i, zone) && !is_zone_used(zones, count, i, zones[i]))
			return false;
	}
	return true;
}

/* What a node gives away makes no room: moves run at the same time, and it may stay a backup. */
static bool has_room(const struct host *host, uint64_t size)
{
	uint64_t room = host->share->member->room;

	return room != 0 ? host->taken + size <= room
			 : 2 * host->owned < 3 * MAX(host->share->quota, 1);
}

static bool may_take(const struct packing *packing, const struct piece *piece,
		     const struct host *host)
{
	const struct rebalance_partition *facts = facts_of(packing, piece);
	uint64_t id = host->share->id;

	if (host == piece->home->host || id == facts->barred)
		return false;
	return rebalance_is_swap(facts, id) ||
	       (!packing->only_swaps && has_room(host, facts->size) &&
		keeps_zones(packing, piece, host->share->member->zone));
}

/* The load that a worker keeps even to make room for 'piece'. */
static double kept_load(const struct packing *packing, const struct bin *bin,
			const struct piece *piece)
{
	double load = bin->arrived;

	for (const struct piece *own = bin->pieces; own; own = own->next) {
		if (own->at == bin &&
		    (own->load >= piece->load || facts_of(packing, own)->is_pinned))
			load += own->load;
	}
	return load;
}

/* Whether the node's worker stays within the limit with it: as it is, or with 'displaces' once it has given lighter partitions away. */
static bool fits(const struct packing *packing, const struct piece *piece, const struct host *host,
		 bool displaces)
{
	const struct bin *bin = bin_of(host, piece->partition);
	double free = packing->limit * bin->share - piece->load;

	return (displaces ? bin->arrived : bin->load) <= free && may_take(packing, piece, host) &&
	       (!displaces || kept_load(packing, bin, piece) <= free);
}

/* It begins with the node that had room last. */
static bool can_move(struct packing *packing, const struct piece *piece, bool displaces)
{
	uint32_t count = packing->shares->count, at = packing->roomy;

	if (piece->at != piece->home || facts_of(packing, piece)->is_pinned ||
	    piece->home->host->owned == 1)
		return false;
	for (uint32_t i = 0; i < count; i++, at = at + 1 < count ? at + 1 : 0) {
		packing->work++;
		if (fits(packing, piece, &packing->hosts[at], displaces)) {
			packing->roomy = at;
			return true;
		}
	}
	return false;
}

/* Of a partition that can move: a backup, else the least busy worker. */
static struct bin *find_taker(const struct packing *packing, const struct piece *piece,
			      bool displaces)
{
	struct bin *best = NULL;
	double least = INFINITY;

	for (uint32_t i = 0; i < packing->shares->count; i++) {
		const struct host *host = &packing->hosts[i];
		struct bin *bin = bin_of(host, piece->partition);
		double cost = bin->share > 0 ? (bin->load + piece->load) / bin->share : INFINITY;

		if (!displaces && rebalance_is_swap(facts_of(packing, piece), host->share->id))
			cost -= packing->limit;
		if (cost < least && fits(packing, piece, host, displaces)) {
			best = bin;
			least = cost;
		}
	}
	assert(best);
	return best;
}

/* ---- one attempt ---- */

/* From its home to 'to', or back. */
static void shift(struct packing *packing, struct piece *piece, struct bin *to)
{
	const struct rebalance_partition *facts = facts_of(packing, piece);
	struct bin *away = to == piece->home ? piece->at : to;
	uint64_t size = rebalance_is_swap(facts, away->host->share->id) ? 0 : facts->size;

	if (to == piece->home) {
		packing->move_count--;
		away->arrived -= piece->load;
		away->host->taken -= size;
	} else {
		packing->move_count++;
		away->arrived += piece->load;
		away->host->taken += size;
	}
	piece->at->load -= piece->load;
	piece->at->host->owned--;
	piece->at = to;
	to->load += piece->load;
	to->host->owned++;
}

/* Moves the lightest partition that has 'load', else the heaviest. False: none can move. */
static bool shed(struct packing *packing, const struct bin *bin, double load, bool displaces)
{
	struct piece *chosen = NULL;

	for (struct piece *piece = bin->pieces; piece && (!chosen || piece->load >= load);
	     piece = piece->next) {
		if (can_move(packing, piece, displaces) &&
		    !(displaces && can_move(packing, piece, false)))
			chosen = piece;
	}
	if (chosen)
		shift(packing, chosen, find_taker(packing, chosen, displaces));
	return chosen != NULL;
}

/* Makes at least one move, or fails. If all that fits elsewhere is not enough, a heavier partition has to displace others. */
static bool relieve(struct packing *packing, const struct bin *bin)
{
	double stuck = excess_of(packing, bin);

	for (const struct piece *piece = bin->pieces; piece && stuck > 0; piece = piece->next)
		stuck -= can_move(packing, piece, false) ? piece->load : 0;
	if (stuck > 0)
		return shed(packing, bin, stuck, true);
	while (excess_of(packing, bin) > 0 && shed(packing, bin, excess_of(packing, bin), false))
		;
	return true;
}

/* All moves, or those that later ones have made needless. */
static void take_back(struct packing *packing, bool is_all)
{
	for (uint32_t i = 0; i < packing->piece_count; i++) {
		struct piece *piece = &packing->pieces[i];

		if (piece->at != piece->home &&
		    (is_all || (excess_of(packing, piece->home) + piece->load <= 0 &&
				piece->at->host->owned > 1 && has_room(piece->home->host, 0))))
			shift(packing, piece, piece->home);
	}
}

/* Whether all workers come within the limit. It ends, because no partition moves twice. */
static bool fit(struct packing *packing, double limit, bool only_swaps)
{
	const struct bin *busiest;

	take_back(packing, true);
	packing->limit = limit;
	packing->only_swaps = only_swaps;
	while (excess_of(packing, busiest = find_busiest(packing)) > 0) {
		packing->work += packing->piece_count + packing->shares->count;
		if (!relieve(packing, busiest) || packing->move_count > packing->measure->move_max)
			return false;
	}
	take_back(packing, false);
	return true;
}

/* ---- the search ---- */

static int compare_loads(const void *a, const void *b)
{
	const struct piece *left = a, *right = b;

	if (left->load != right->load)
		return left->load < right->load ? -1 : 1;
	return (int)left->partition - (int)right->partition;
}

static int compare_moves(const void *a, const void *b)
{
	const struct rebalance_move *left = a, *right = b;

	return (int)left->partition - (int)right->partition;
}

static void line_up(struct packing *packing)
{
	qsort(packing->pieces, packing->piece_count, sizeof(struct piece), compare_loads);
	for (uint32_t i = 0; i < packing->piece_count; i++) {
		struct piece *piece = &packing->pieces[i];

		piece->next = piece->home->pieces;
		piece->home->pieces = piece;
	}
}

static void write_plan(const struct packing *packing, struct rebalance_plan *plan)
{
	plan->move_count = 0;
	for (uint32_t i = 0; i < packing->piece_count; i++) {
		const struct piece *piece = &packing->pieces[i];

		if (piece->at != piece->home)
			plan->moves[plan->move_count++] =
				(struct rebalance_move){ piece->partition,
							 piece->home->host->share->id,
							 piece->at->host->share->id };
	}
	qsort(plan->moves, plan->move_count, sizeof(plan->moves[0]), compare_moves);
}

static void search(struct packing *packing, struct rebalance_plan *plan)
{
	double low = MAX(1, packing->pieces[packing->piece_count - 1].load / packing->share_max);
	double high = level_of(find_busiest(packing));

	while (high > low * PRECISION && packing->work < WORK_MAX) {
		double middle = (low + high) / 2;

		if (fit(packing, middle, false)) {
			write_plan(packing, plan);
			high = level_of(find_busiest(packing));
		} else {
			low = middle;
		}
	}
	if (fit(packing, high * TOLERANCE, false) && packing->move_count < plan->move_count)
		write_plan(packing, plan);
	if (fit(packing, high * TOLERANCE, true) &&
	    packing->move_count <= SWAPS_PER_MOVE * plan->move_count)
		write_plan(packing, plan);
}

int shares_choose_by_load(struct rebalance_plan *plan, struct shares *shares,
			  const struct partition_map *map, const struct rebalance_load *load)
{
	struct packing packing;

	if (!packing_init(&packing, shares, map, load->loads, NULL))
		return -ENOMEM;
	packing.measure = load;
	line_up(&packing);
	if (packing.piece_count > 0)
		search(&packing, plan);
	packing_fini(&packing);
	return 0;
}
