/* SPDX-License-Identifier: BSD-3-Clause */
/* Which partitions move when they differ in load: a search for the lowest limit that all workers can be brought below. */
#include <assert.h>
#include <assert.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <sys/param.h>

#include "controlplane/placement/plan/layout.h"

/* The search ends when it knows the lowest limit to this factor. */
#define PRECISION 1.005
/* Or after about so many looks at a worker, since the control thread does nothing else meanwhile. */
#define WORK_MAX 2000000u
/* A partition goes to the least busy of so many nodes. */
#define TAKER_LOOKS_MAX 32u
/* It stays if so many have no room for it. */
#define ROOM_LOOKS_MAX 128u
/* The last percents take most of the moves, so the plan stays this factor above it. */
#define TOLERANCE 1.04
/* A plan that copies nothing is preferred, unless it has over so many times the moves. */
#define SWAPS_PER_MOVE 2u

struct host {
	const struct plan_member *member;
	struct bin *bins;
	uint32_t owned;
	uint32_t copies;
	uint64_t taken; /* bytes */
};

/* A worker. */
struct bin {
	struct host *host;
	double share; /* of the load; 0: it takes no part */
	double load;
	double arrived; /* of 'load': that stays, as a backup's work or since no partition moves twice */
	struct piece *pieces; /* that it has at first, the heaviest first */
	bool is_waiting;      /* for relief */
};

/* A partition with load. */
struct piece {
	uint32_t partition;
	double load;   /* that its owner has more than a backup */
	double shared; /* that each of its copies causes */
	struct bin *home;
	struct bin *at;
	struct bin *best; /* in the best plan so far */
	struct piece *next;
};

struct packing {
	const struct plan_facts *facts;
	struct layout *layout; /* as it is before the plan; NULL: none is made */
	struct host *hosts;    /* in the order of the members */
	struct bin *bins;
	struct piece *pieces;
	uint32_t bin_count;
	uint32_t piece_count;
	double share_max;
	uint32_t roomy; /* a host */
	uint64_t work;
	uint32_t move_max;
	uint32_t best_move_count;
	uint32_t overfull_count;
	struct bin *overfull[PARTITION_COUNT_MAX]; /* the busiest last */
	/* Of the present attempt: */
	double limit; /* as a multiple of each share */
	bool only_swaps;
	uint32_t move_count;
};

/* ---- workers and their load ---- */

static struct bin *bin_of(const struct host *host, uint32_t partition)
{
	assert(host->member);
	return &host->bins[partition % host->member->workers];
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
	bool has_weights = layout_has_weights(packing->facts);
	double sum = 0;

	for (struct bin *bin = packing->bins; bin < end; bin++) {
		bin->share = (double)bin->host->member->weight /
			     (has_weights ? bin->host->member->workers : 1);
		sum += bin->share;
	}
	for (struct bin *bin = packing->bins; bin < end && sum > 0; bin++) {
		bin->share *= load / sum;
		packing->share_max = MAX(packing->share_max, bin->share);
	}
}

static bool make_bins(struct packing *packing)
{
	struct host *end = packing->hosts + packing->facts->member_count;
	struct bin *bin;

	for (struct host *host = packing->hosts; host < end; host++) {
		host->member = &packing->facts->members[host - packing->hosts];
		packing->bin_count += host->member->workers;
	}
	bin = packing->bins = calloc(packing->bin_count, sizeof(*bin));
	for (struct host *host = packing->hosts; bin && host < end; host++) {
		for (host->bins = bin; bin < host->bins + host->member->workers; bin++)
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

/* Returns the load that it adds to all workers together. */
static double add_partition(struct packing *packing, uint32_t partition, const uint16_t *holders,
			    double load)
{
	double shared = holders[1] != PLAN_NOBODY
				? load * packing->facts->partitions[partition].backup_work
				: 0;
	struct bin *home = bin_of(&packing->hosts[holders[0]], partition);
	double sum = 0;

	home->host->owned++;
	for (uint32_t i = 0; i < COPY_COUNT_MAX && holders[i] != PLAN_NOBODY; i++) {
		struct bin *bin = bin_of(&packing->hosts[holders[i]], partition);

		bin->host->copies++;
		bin->load += shared;
		bin->arrived += shared;
		sum += shared;
	}
	if (load <= 0 || home->host->member->weight == 0)
		return sum;
	packing->pieces[packing->piece_count++] =
		(struct piece){ partition, load - shared, shared, home, home, home, NULL };
	home->load += load - shared;
	return sum + load - shared;
}

/* With the partitions where 'plan' (NULL = none) leaves them. False: no memory. */
static bool packing_init(struct packing *packing, const struct plan_facts *facts,
			 const double *loads, const struct plan *plan)
{
	double load = 0;

	*packing =
		(struct packing){ .facts = facts,
				  .hosts = calloc(facts->member_count, sizeof(struct host)),
				  .pieces = calloc(facts->partition_count, sizeof(struct piece)) };
	if (!packing->hosts || !packing->pieces || !make_bins(packing)) {
		packing_fini(packing);
		return false;
	}
	for (uint32_t p = 0; p < facts->partition_count; p++) {
		const struct plan_holders *holders =
			plan ? &plan->holders[p] : &facts->partitions[p].now;

		if (holders->members[0] != PLAN_NOBODY)
			load += add_partition(packing, p, holders->members, loads[p]);
	}
	divide(packing, load);
	return true;
}

struct plan_peak plan_find_peak(const struct plan_facts *facts, const double *loads,
				const struct plan *plan, const struct plan_peak *only)
{
	struct plan_peak peak = { 0 };
	struct packing packing;
	const struct bin *bin;

	if (facts->member_count == 0 || !packing_init(&packing, facts, loads, plan))
		return peak;
	bin = only ? bin_of(&packing.hosts[plan_find_member(facts, only->node)], only->worker)
		   : find_busiest(&packing);
	for (uint32_t i = 0; i < packing.piece_count; i++) {
		const struct piece *piece = &packing.pieces[i];
		double alone = (piece->load + piece->shared) / packing.share_max;

		if (piece->at == bin && alone > peak.heaviest_level)
			peak = (struct plan_peak){ .node = bin->host->member->id,
						   .worker = (uint32_t)(bin - bin->host->bins),
						   .load = bin->load,
						   .level = level_of(bin),
						   .heaviest = piece->partition,
						   .heaviest_level = alone };
	}
	packing_fini(&packing);
	return peak;
}

/* ---- who may take a partition ---- */

static const struct plan_partition *facts_of(const struct packing *packing,
					     const struct piece *piece)
{
	return &packing->facts->partitions[piece->partition];
}

static struct layout_host *in_layout(const struct packing *packing, const struct host *host)
{
	return &packing->layout->hosts[host - packing->hosts];
}

/* Whether the host takes it by changing places with the owner, so that nothing is copied. */
static bool is_swap(const struct packing *packing, const struct piece *piece,
		    const struct host *host)
{
	return plan_holders_have(&facts_of(packing, piece)->now, (uint16_t)(host - packing->hosts));
}

/* The copy that a host without one would get: that of a backup if there is any, because the owner stays as a backup. NULL: none may go there. */
static struct layout_copy *find_copy_for(const struct packing *packing, const struct piece *piece,
					 const struct host *host)
{
	struct layout_copy *copies = packing->layout->partitions[piece->partition].copies;

	for (uint32_t i = copies[1].worker != NULL; i < COPY_COUNT_MAX && copies[i].worker; i++) {
		if (layout_may_move(&copies[i], in_layout(packing, host)))
			return &copies[i];
	}
	return NULL;
}

/* A node that evicts is always full, so its number of copies is limited instead. */
static bool has_room(const struct packing *packing, const struct host *host, uint64_t size)
{
	const struct layout_host *before = in_layout(packing, host);

	if (host->member->capacity == 0)
		return 2 * host->copies < 3 * MAX(before->share, 1);
	return layout_fill(before, (double)(host->taken + size)) <= PLAN_FILL_LOW;
}

static bool may_take(const struct packing *packing, const struct piece *piece,
		     const struct host *host)
{
	const struct plan_partition *facts = facts_of(packing, piece);

	if (host == piece->home->host || host->member->id == facts->barred)
		return false;
	return is_swap(packing, piece, host) ||
	       (!packing->only_swaps && has_room(packing, host, facts->size) &&
		find_copy_for(packing, piece, host));
}

static double added_load(const struct packing *packing, const struct piece *piece,
			 const struct host *host)
{
	return piece->load +
	       (piece->shared > 0 && !is_swap(packing, piece, host) ? piece->shared : 0);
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
	double free = packing->limit * bin->share - added_load(packing, piece, host);

	return (displaces ? bin->arrived : bin->load) <= free && may_take(packing, piece, host) &&
	       (!displaces || kept_load(packing, bin, piece) <= free);
}

/* It begins with the backups, and then with the node that had room last. */
static bool can_move(struct packing *packing, const struct piece *piece, bool displaces)
{
	uint32_t count = packing->facts->member_count, at = packing->roomy;
	const uint16_t *holders = facts_of(packing, piece)->now.members;

	if (piece->at != piece->home || facts_of(packing, piece)->is_pinned ||
	    piece->home->host->owned == 1)
		return false;
	for (uint32_t i = 1; i < COPY_COUNT_MAX && holders[i] != PLAN_NOBODY; i++) {
		if (fits(packing, piece, &packing->hosts[holders[i]], displaces))
			return true;
	}
	for (uint32_t i = 0; i < MIN(count, ROOM_LOOKS_MAX) && !packing->only_swaps;
	     i++, at = at + 1 < count ? at + 1 : 0) {
		packing->work++;
		if (fits(packing, piece, &packing->hosts[at], displaces)) {
			packing->roomy = at;
			return true;
		}
	}
	packing->roomy = at;
	return false;
}

/* For a partition that can_move() has just accepted: a backup, else the least busy worker. */
static struct bin *find_taker(const struct packing *packing, const struct piece *piece,
			      bool displaces)
{
	uint32_t count = packing->facts->member_count;
	struct bin *best = NULL;
	double least = INFINITY;

	for (uint32_t i = 1; i < COPY_COUNT_MAX + MIN(count, TAKER_LOOKS_MAX); i++) {
		bool is_backup = i < COPY_COUNT_MAX;
		uint32_t at = is_backup ? facts_of(packing, piece)->now.members[i]
					: (packing->roomy + i - COPY_COUNT_MAX) % count;
		struct bin *bin =
			at != PLAN_NOBODY ? bin_of(&packing->hosts[at], piece->partition) : NULL;
		double cost =
			bin && bin->share > 0 ? (bin->load + piece->load) / bin->share : INFINITY;

		if (is_backup && !displaces)
			cost -= packing->limit;
		if (bin && cost < least && fits(packing, piece, bin->host, displaces)) {
			best = bin;
			least = cost;
		}
	}
	assert(best);
	return best;
}

/* ---- one attempt ---- */

/* From its home to 'to', or back. The backup that a copy replaces is not credited with that. */
static void shift(struct packing *packing, struct piece *piece, struct bin *to)
{
	const struct plan_partition *facts = facts_of(packing, piece);
	struct bin *away = to == piece->home ? piece->at : to;
	int step = to == piece->home ? -1 : 1;
	double load = step * added_load(packing, piece, away->host);

	packing->move_count += (uint32_t)step;
	away->load += load;
	away->arrived += load;
	piece->home->load -= step * piece->load;
	if (!is_swap(packing, piece, away->host)) {
		away->host->taken += facts->size * (uint64_t)step;
		away->host->copies += (uint32_t)step;
	}
	if (facts->now.members[1] == PLAN_NOBODY)
		piece->home->host->copies -= (uint32_t)step;
	piece->at->host->owned--;
	piece->at = to;
	to->host->owned++;
}

/* Puts a worker that is above the limit among those that wait for relief. */
static void note_overfull(struct packing *packing, struct bin *bin)
{
	uint32_t at = packing->overfull_count;

	if (excess_of(packing, bin) <= 0 || !bin->pieces || bin->is_waiting)
		return;
	for (; at > 0 && level_of(packing->overfull[at - 1]) > level_of(bin); at--)
		packing->overfull[at] = packing->overfull[at - 1];
	packing->work += packing->overfull_count++ - at;
	packing->overfull[at] = bin;
	bin->is_waiting = true;
}

/* Moves the lightest partition that has 'load', else the heaviest. False: none can move. */
static bool shed(struct packing *packing, const struct bin *bin, double load, bool displaces)
{
	struct piece *chosen = NULL;
	uint32_t roomy = 0;

	for (struct piece *piece = bin->pieces; piece && (!chosen || piece->load >= load);
	     piece = piece->next) {
		if (!(displaces && can_move(packing, piece, false)) &&
		    can_move(packing, piece, displaces)) {
			chosen = piece;
			roomy = packing->roomy;
		}
	}
	if (!chosen)
		return false;
	packing->roomy = roomy;
	shift(packing, chosen, find_taker(packing, chosen, displaces));
	note_overfull(packing, chosen->at);
	return true;
}

/* Makes at least one move, or fails. If all that fits elsewhere is not enough, a heavier partition has to displace others. */
static bool relieve(struct packing *packing, const struct bin *bin)
{
	double stuck = excess_of(packing, bin);

	for (const struct piece *piece = bin->pieces; piece && stuck > 0; piece = piece->next)
		stuck -= can_move(packing, piece, false) ? piece->load : 0;
	if (stuck > 0)
		return shed(packing, bin, stuck, true) ||
		       (packing->facts->member_count > ROOM_LOOKS_MAX &&
			shed(packing, bin, stuck, false));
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
				piece->at->host->owned > 1 &&
				(facts_of(packing, piece)->now.members[1] != PLAN_NOBODY ||
				 has_room(packing, piece->home->host, 0)))))
			shift(packing, piece, piece->home);
	}
}

/* Whether all workers come within the limit. It ends, because no partition moves twice. */
static bool fit(struct packing *packing, double limit, bool only_swaps)
{
	uint64_t work_max = packing->work + WORK_MAX / 4;
	bool fits_all = true;

	take_back(packing, true);
	packing->limit = limit;
	packing->only_swaps = only_swaps;
	for (uint32_t i = 0; i < packing->piece_count; i++)
		note_overfull(packing, packing->pieces[i].home);
	while (packing->overfull_count > 0) {
		struct bin *busiest = packing->overfull[--packing->overfull_count];

		busiest->is_waiting = false;
		fits_all = fits_all && packing->work < work_max && relieve(packing, busiest) &&
			   packing->move_count <= packing->move_max;
		if (fits_all)
			note_overfull(packing, busiest);
	}
	take_back(packing, false);
	return fits_all;
}

/* ---- the search ---- */

static int compare_loads(const void *a, const void *b)
{
	const struct piece *left = a, *right = b;

	if (left->load != right->load)
		return left->load < right->load ? -1 : 1;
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

static void keep_plan(struct packing *packing)
{
	packing->best_move_count = packing->move_count;
	for (uint32_t i = 0; i < packing->piece_count; i++)
		packing->pieces[i].best = packing->pieces[i].at;
}

static void search(struct packing *packing)
{
	double low = MAX(1, packing->pieces[packing->piece_count - 1].load / packing->share_max);
	double high = level_of(find_busiest(packing));

	while (high > low * PRECISION && packing->work < WORK_MAX) {
		double middle = (low + high) / 2;

		if (fit(packing, middle, false)) {
			keep_plan(packing);
			high = level_of(find_busiest(packing));
		} else {
			low = middle;
		}
	}
	if (fit(packing, high * TOLERANCE, false) && packing->move_count < packing->best_move_count)
		keep_plan(packing);
	if (fit(packing, high * TOLERANCE, true) &&
	    packing->move_count <= SWAPS_PER_MOVE * packing->best_move_count)
		keep_plan(packing);
}

static void carry_out(const struct packing *packing, const struct piece *piece)
{
	struct layout_host *to = in_layout(packing, piece->best->host);
	struct layout_copy *copy =
		layout_find_copy(&packing->layout->partitions[piece->partition], to);

	if (!copy)
		copy = find_copy_for(packing, piece, piece->best->host);
	assert(copy);
	layout_put(copy, to);
	layout_make_owner(copy);
}

static bool level_load(struct layout *layout, const double *loads, uint32_t move_max)
{
	struct packing packing;

	if (!packing_init(&packing, layout->facts, loads, NULL))
		return false;
	packing.layout = layout;
	packing.move_max = move_max;
	layout_set_shares(layout, LAYOUT_COPIES);
	line_up(&packing);
	if (packing.piece_count > 0)
		search(&packing);
	for (uint32_t i = 0; i < packing.piece_count; i++)
		carry_out(&packing, &packing.pieces[i]);
	packing_fini(&packing);
	return true;
}

int plan_make_by_load(struct plan *plan, const struct plan_facts *facts, const double *loads,
		      uint32_t move_max)
{
	struct layout layout;
	int result = layout_init(&layout, facts);

	if (result == 0 && !level_load(&layout, loads, move_max))
		result = -ENOMEM;
	layout_finish(&layout, plan);
	for (uint32_t i = 0; i < plan->owners.move_count; i++) {
		uint32_t p = plan->owners.moves[i].partition;

		plan->goals[p].load = (uint32_t)llround(MIN(loads[p], UINT32_MAX));
	}
	return result;
}
