/* SPDX-License-Identifier: BSD-3-Clause */
/* The queues, and what fits. docs/decisions/0062-pools.md has the reasons. */
#include "dataplane/front/front_pool.h"

#include <stdlib.h>

#include "dataplane/front/front_session.h"
#include "dataplane/own_client/core_client_pace.h"

#define SMALL_SIZE_MAX 16384u
#define RESERVE_SIZE (FRONT_STAGE_SIZE / 4)
/* A small command gets at most this part of what is left of the reserve, so the smallest ones find room longest. */
#define SMALL_SHARE 8u
#define MEDIUM_SIZE_MAX (128u << 10)
#define SHORT_BLOCK_SIZE 4096u
/* Bytes that a request may need beside the largest value. */
#define MARGIN_SIZE 65536u

#define SURVEY_MS 50u
#define SILENT_MS 200u

#define TURN_WAKES_MAX 16u
/* A session uses little time while it stays within this part of the thread's time, apart from a burst. */
#define BRIEF_SHARE 16u
#define BRIEF_BURST_US 500u
/* A short run earns one credit, and a longer one costs several. So one run that the kernel has interrupted does not spoil a record. */
#define SHORT_RUN_NS 200000u
#define LONG_RUN_CREDITS 4u
#define CREDIT_MIN 2u
#define CREDIT_MAX 16u
#define DEBT_US_MAX 1000000u
#define REST_FACTOR 3u

enum waiter_state {
	WAITER_QUEUED,
	WAITER_WOKEN,
	WAITER_GRANTED, /* it was woken, and its request will succeed */
};

struct front_waiter {
	TAILQ_ENTRY(front_waiter) link;
	struct front_place place;
	uint64_t ticket;
	uint64_t end_ms;
	uint64_t size;
	uint8_t kind;
	uint8_t state;
};

static_assert(sizeof(struct front_waiter) + sizeof(size_t) <= FRONT_WAITER_SIZE, "it is counted");

/* ---- queues ---- */

void front_pools_init(struct front_pools *pools)
{
	TAILQ_INIT(&pools->woken);
	for (uint32_t kind = 0; kind < FRONT_KINDS; kind++)
		TAILQ_INIT(&pools->queues[kind].waiters);
}

static struct front_waiter *head_of(const struct front_pools *pools, uint32_t kind)
{
	return TAILQ_FIRST(&pools->queues[kind].waiters);
}

static void unlist(struct front_pools *pools, struct front_waiter *waiter)
{
	struct front_queue *queue = &pools->queues[waiter->kind];

	if (waiter->state == WAITER_QUEUED) {
		TAILQ_REMOVE(&queue->waiters, waiter, link);
		pools->wanted -= waiter->size;
		return;
	}
	TAILQ_REMOVE(&pools->woken, waiter, link);
	if (waiter->state == WAITER_GRANTED) {
		queue->promised -= waiter->size;
		pools->promised -= waiter->size;
	}
}

static void insert_by_age(struct front_waiters *waiters, struct front_waiter *waiter)
{
	struct front_waiter *other = TAILQ_LAST(waiters, front_waiters);

	if (!other || other->ticket < waiter->ticket) {
		TAILQ_INSERT_TAIL(waiters, waiter, link);
		return;
	}
	for (other = TAILQ_FIRST(waiters); other->ticket < waiter->ticket;)
		other = TAILQ_NEXT(other, link);
	TAILQ_INSERT_BEFORE(other, waiter, link);
}

/* A request that waits already keeps its age. False: there is no memory. */
static bool enqueue(struct front_host *host, struct front_place place, uint8_t kind, uint64_t size)
{
	struct front_pools *pools = &host->pools;
	struct front_waiter *waiter = *place.waiter;

	if (waiter && waiter->state == WAITER_QUEUED && waiter->kind == kind &&
	    waiter->size == size)
		return true;
	if (waiter) {
		unlist(pools, waiter);
	} else {
		*place.waiter = waiter = malloc(sizeof(*waiter));
		if (!waiter)
			return false;
		waiter->place = place;
		waiter->ticket = ++pools->tickets;
		waiter->end_ms = host->core->now_ms + CORE_CLIENT_DEADLINE_MS;
		pools->waiter_count++;
	}
	waiter->kind = kind;
	waiter->size = size;
	waiter->state = WAITER_QUEUED;
	insert_by_age(&pools->queues[kind].waiters, waiter);
	pools->wanted += size;
	pools->is_busy = true;
	return true;
}

static void wake(struct front_pools *pools, struct front_waiter *waiter, enum waiter_state state)
{
	unlist(pools, waiter);
	waiter->state = (uint8_t)state;
	TAILQ_INSERT_TAIL(&pools->woken, waiter, link);
	if (state == WAITER_GRANTED) {
		pools->queues[waiter->kind].promised += waiter->size;
		pools->promised += waiter->size;
	}
	waiter->place.wake(waiter->place.context);
}

void front_place_leave(struct front_host *host, struct front_waiter **waiter)
{
	if (!waiter || !*waiter)
		return;
	unlist(&host->pools, *waiter);
	host->pools.waiter_count--;
	free(*waiter);
	*waiter = NULL;
}

static void wake_session(void *context)
{
	struct front_session *session = context;

	session->host->ready(session);
}

struct front_place front_place_of_entry(struct front_session *session)
{
	return (struct front_place){ &session->waiter, wake_session, session };
}

/* A session with entries runs again when they go on. */
struct front_place front_place_of_command(struct front_session *session)
{
	return session->first ? FRONT_NO_PLACE : front_place_of_entry(session);
}

static bool is_granted(struct front_place place, uint8_t kind)
{
	return place.waiter && *place.waiter && (*place.waiter)->state == WAITER_GRANTED &&
	       (*place.waiter)->kind == kind;
}

/* ---- what fits ---- */

uint64_t front_room_limit(const struct front_host *host, enum front_stage stage)
{
	const uint64_t value = front_value_size_max(host);

	if (!host->pools.has_stages)
		return host->large_size_max + value + MARGIN_SIZE;
	return host->large_size_max + ((uint64_t)stage + 1) * (value + FRONT_STAGE_SIZE);
}

uint64_t front_room_lent(const struct front_host *host)
{
	return RTE_MIN(host->pools.queues[FRONT_SMALL].used, host->pools.loan_size_max);
}

static uint64_t total_with(const struct front_host *host, uint64_t size)
{
	return host->large_size - front_room_lent(host) + host->pools.promised + size;
}

static uint8_t kind_of(bool is_value, uint64_t size)
{
	if (size > MEDIUM_SIZE_MAX)
		return is_value ? FRONT_LONG_VALUE : FRONT_LONG_COMMAND;
	if (is_value)
		return size > SMALL_SIZE_MAX ? FRONT_VALUE : FRONT_SHORT_VALUE;
	return size > SMALL_SIZE_MAX ? FRONT_COMMAND : FRONT_SHORT_COMMAND;
}

static bool is_for_value(uint8_t kind)
{
	return kind >= FRONT_SHORT_VALUE && kind <= FRONT_LONG_VALUE;
}

bool front_room_is_value_awaited(const struct front_session *session)
{
	return session->waiter && is_for_value(session->waiter->kind);
}

static bool is_oldest(const struct front_pools *pools, uint64_t ticket)
{
	for (uint32_t kind = FRONT_LEADER; pools->wanted > 0 && kind < FRONT_STUCK; kind++) {
		if (head_of(pools, kind) && head_of(pools, kind)->ticket < ticket)
			return false;
	}
	return true;
}

/* Bytes that wait for a silent node do not use up a reserve. */
static bool fits_reserve(const struct front_host *host, uint8_t kind, uint64_t size)
{
	const struct front_queue *queue = &host->pools.queues[kind];
	uint64_t used = queue->used - RTE_MIN(queue->stuck, queue->used) + queue->promised;
	bool is_long = kind == FRONT_LONG_COMMAND || kind == FRONT_LONG_VALUE;

	return used == 0 ||
	       used + size <= (is_long ? front_value_size_max(host) + MARGIN_SIZE : RESERVE_SIZE);
}

/* Bytes of the unfinished commands that do not lead. */
static uint64_t unled_size(const struct front_pools *pools)
{
	return pools->unfinished_size - pools->led_size + pools->queues[FRONT_GROWTH].promised;
}

static bool has_share(const struct front_host *host, uint8_t kind, uint64_t size, uint64_t ticket)
{
	return (total_with(host, size) <= host->large_size_max &&
		is_oldest(&host->pools, ticket)) ||
	       fits_reserve(host, kind, size);
}

static bool may_grow(const struct front_host *host, uint64_t size, uint64_t ticket)
{
	const struct front_pools *pools = &host->pools;

	if (unled_size(pools) + size <= host->large_size_max / 2 &&
	    has_share(host, FRONT_GROWTH, size, ticket))
		return true;
	return !pools->leader && pools->queues[FRONT_GROWTH].promised == 0 &&
	       is_oldest(pools, ticket);
}

/* Without stages all reserves share the size of one value, so a long one leaves these bytes to shorter ones. */
static uint64_t left_by(const struct front_host *host, uint64_t size)
{
	if (host->pools.has_stages || size <= MEDIUM_SIZE_MAX)
		return 0;
	return RTE_MIN(host->large_size_max / 8, (uint64_t)RESERVE_SIZE);
}

/* Whether the oldest request of a kind fits. */
static bool fits(const struct front_host *host, uint8_t kind, uint64_t size, uint64_t ticket)
{
	const bool is_value = is_for_value(kind);
	const uint64_t limit =
		front_room_limit(host, is_value ? FRONT_STAGE_VALUE : FRONT_STAGE_COMMAND);

	if (kind == FRONT_LEADER)
		return total_with(host, size) <= limit + RESERVE_SIZE;
	if (kind == FRONT_STUCK)
		return total_with(host, size) <= host->large_size_max / 2;
	/* A value of any size fits beside the bytes that may be waiting for it. */
	if (is_value && total_with(host, 0) <= host->ahead_size + host->added_size)
		return true;
	if (total_with(host, size) + left_by(host, size) > limit)
		return false;
	return kind == FRONT_GROWTH ? may_grow(host, size, ticket)
				    : has_share(host, kind, size, ticket);
}

bool front_room_is_spare(const struct front_host *host, uint64_t size)
{
	return total_with(host, size) <= host->large_size_max &&
	       is_oldest(&host->pools, UINT64_MAX);
}

bool front_room_has(struct front_host *host, uint64_t size)
{
	uint64_t reserve = size > SHORT_BLOCK_SIZE ? RESERVE_SIZE : 0;

	if (host->large_size - front_room_lent(host) + size + reserve <=
	    front_room_limit(host, FRONT_STAGE_REPLY))
		return true;
	host->pools.refused += size;
	return false;
}

void front_room_count(struct front_host *host, uint8_t kind, int64_t size)
{
	assert(size >= 0 || host->pools.queues[kind].used >= (uint64_t)-size);
	host->large_size += (uint64_t)size;
	host->pools.queues[kind].used += (uint64_t)size;
}

/* ---- asking for memory ---- */

static bool has_silent_owner(const struct front_host *host, const struct front_wish *wish)
{
	return host->pools.silent_nodes != 0 && wish->key && wish->kind != FRONT_LEADER &&
	       (host->pools.silent_nodes &
		core_client_window_bit(host->client, wish->key, wish->key_size));
}

static enum front_verdict ask(struct front_host *host, struct front_place place,
			      const struct front_wish *wish)
{
	const struct front_waiter *waiter = place.waiter ? *place.waiter : NULL;
	const uint8_t kind = has_silent_owner(host, wish) ? FRONT_STUCK : wish->kind;
	enum front_verdict verdict = FRONT_REFUSED;

	if (waiter ? is_granted(place, kind) && wish->size <= waiter->size
		   : !head_of(&host->pools, kind) && fits(host, kind, wish->size, UINT64_MAX))
		verdict = FRONT_GO;
	else if (!place.waiter || ((!waiter || host->core->now_ms < waiter->end_ms) &&
				   enqueue(host, place, kind, wish->size)))
		return FRONT_WAIT;
	front_place_leave(host, place.waiter);
	return verdict;
}

enum front_verdict front_room_ask_for_value(struct front_host *host, struct front_place place,
					    struct front_wish *wish)
{
	wish->kind = kind_of(true, wish->size);
	return ask(host, place, wish);
}

/* Whether the command passes all queues. It counts against the reserve only if it needs that. */
static bool admit_small(const struct front_session *session, struct front_wish *wish)
{
	const struct front_host *host = session->host;
	const struct front_pools *pools = &host->pools;
	const uint64_t total = total_with(host, wish->size), weight = SMALL_SHARE * wish->size;
	const uint64_t used = pools->queues[FRONT_SMALL].used;
	const bool may_hold = !wish->is_unfinished ||
			      unled_size(pools) + weight <= host->large_size_max / 2 + RESERVE_SIZE;

	if (session->first || wish->held_size + wish->size > SMALL_SIZE_MAX)
		return false;
	wish->kind = may_hold && total <= host->large_size_max ? FRONT_SPARE : FRONT_SMALL;
	return wish->kind == FRONT_SPARE ||
	       (used + weight <= pools->loan_size_max + (may_hold ? RESERVE_SIZE : 0) &&
		total <= front_room_limit(host, FRONT_STAGE_REPLY));
}

enum front_verdict front_room_ask_for_command(struct front_session *session,
					      struct front_wish *wish)
{
	struct front_host *host = session->host;
	struct front_pools *pools = &host->pools;
	const struct front_place place = front_place_of_command(session);
	const uint64_t limit = front_room_limit(host, FRONT_STAGE_COMMAND);
	const uint64_t whole = wish->held_size + wish->size, half = host->large_size_max / 2;
	enum front_verdict verdict = FRONT_REFUSED;

	if (admit_small(session, wish)) {
		front_place_leave(host, place.waiter);
		return FRONT_GO;
	}
	wish->kind = wish->is_unfinished ? FRONT_GROWTH : kind_of(false, wish->size);
	if (wish->is_walk)
		wish->kind = FRONT_WALK;
	if (pools->leader == session)
		wish->kind = FRONT_LEADER;
	if (whole <= limit)
		verdict = ask(host, place, wish);
	if (verdict != FRONT_GO && whole > limit - half) {
		front_place_leave(host, place.waiter);
		return FRONT_REFUSED;
	}
	if (verdict == FRONT_GO && wish->is_unfinished && !pools->leader &&
	    unled_size(pools) + wish->size > half) {
		pools->leader = session;
		pools->led_size = wish->held_size;
	}
	return verdict;
}

void front_room_note_unfinished(const struct front_session *session, uint64_t before, uint64_t size)
{
	struct front_pools *pools = &session->host->pools;

	pools->unfinished_size += size - before;
	if (pools->leader != session)
		return;
	pools->led_size = size;
	if (size == 0)
		pools->leader = NULL;
}

/* ---- time ---- */

/* The clock has only 32 bits here, so a debt that has long been paid looks too large. */
static uint32_t debt_us_of(const struct front_session *session)
{
	uint32_t debt_us = session->busy_until_us - (uint32_t)(session->host->core->now_ms * 1000);

	return debt_us <= DEBT_US_MAX ? debt_us : 0;
}

static uint8_t time_kind_of(const struct front_session *session)
{
	if (session->has_overrun)
		return FRONT_OVERTIME;
	if (session->is_listing || debt_us_of(session) >= BRIEF_SHARE * BRIEF_BURST_US)
		return FRONT_TIME;
	return session->credit >= CREDIT_MIN ? FRONT_BRIEF_TIME : FRONT_TRIAL_TIME;
}

static bool has_time(const struct front_host *host, uint8_t kind)
{
	return host->pools.queues[kind].used < FRONT_TURN_NS &&
	       (kind != FRONT_OVERTIME || host->core->now_ms >= host->pools.rests_until_ms);
}

bool front_time_ask(const struct front_session *session, struct front_place place)
{
	struct front_host *host = session->host;
	const struct front_waiter *waiter = place.waiter ? *place.waiter : NULL;
	uint8_t kind = time_kind_of(session);

	/* A session's debt fades while it waits, but that must not move it to the reserve. */
	if (waiter && waiter->kind == FRONT_TIME && kind < FRONT_TIME)
		kind = FRONT_TIME;
	else if (waiter && waiter->kind != kind)
		front_place_leave(host, place.waiter);
	if (!is_granted(place, kind) && !has_time(host, kind) &&
	    (!place.waiter || enqueue(host, place, kind, 0)))
		return false;
	front_place_leave(host, place.waiter);
	host->pools.running = kind;
	return true;
}

void front_time_count(struct front_session *session, uint64_t ns)
{
	struct front_pools *pools = &session->host->pools;
	uint64_t debt_us = debt_us_of(session);

	assert(pools->running >= FRONT_BRIEF_TIME);
	if (pools->running == FRONT_TIME)
		debt_us = RTE_MAX(debt_us, BRIEF_SHARE * BRIEF_BURST_US);
	if (ns <= SHORT_RUN_NS)
		session->credit = (uint8_t)RTE_MIN(session->credit + 1u, CREDIT_MAX);
	else
		session->credit -= (uint8_t)RTE_MIN((uint32_t)session->credit, LONG_RUN_CREDITS);
	session->has_overrun &= session->credit < CREDIT_MAX;
	debt_us += BRIEF_SHARE * (session->credit > 0 ? RTE_MIN(ns, SHORT_RUN_NS) : ns) / 1000;
	pools->queues[pools->running].used += ns;
	pools->is_busy = true;
	session->busy_until_us = (uint32_t)(session->host->core->now_ms * 1000 +
					    RTE_MIN(debt_us, (uint64_t)DEBT_US_MAX));
}

/* The core's clock still tells the time before the run. */
void front_time_rest(struct front_session *session, uint64_t ns)
{
	struct front_host *host = session->host;

	session->has_overrun = true;
	session->credit = 0;
	if (host->pools.running == FRONT_OVERTIME)
		host->pools.rests_until_ms =
			host->core->now_ms + (1 + REST_FACTOR) * (ns / 1000000);
}

/* ---- turns ---- */

/* The oldest request runs in any case. The next ones keep their places if the turn has no time left for them. */
static void deal_time(struct front_host *host, uint8_t kind)
{
	struct front_pools *pools = &host->pools;

	for (uint32_t i = 0; i < TURN_WAKES_MAX && head_of(pools, kind) && has_time(host, kind);
	     i++)
		wake(pools, head_of(pools, kind), i == 0 ? WAITER_GRANTED : WAITER_WOKEN);
}

/* Looks at the oldest request of each kind. Returns whether it has woken one. */
static bool deal_memory(struct front_host *host)
{
	bool has_woken = false;

	for (uint32_t kind = FRONT_LEADER; kind <= FRONT_STUCK; kind++) {
		struct front_waiter *oldest = head_of(&host->pools, kind);
		bool has_room = oldest && fits(host, oldest->kind, oldest->size, oldest->ticket);

		if (!oldest || (!has_room && host->core->now_ms < oldest->end_ms))
			continue;
		wake(&host->pools, oldest, has_room ? WAITER_GRANTED : WAITER_WOKEN);
		has_woken = true;
	}
	return has_woken;
}

static void survey_transfers(struct front_host *host, const struct core_transfer_list *list)
{
	for (const struct core_transfer *transfer = TAILQ_FIRST(list); transfer;
	     transfer = TAILQ_NEXT(transfer, link)) {
		const struct wire_request_op *op = &transfer->whole;
		const uint64_t bit = core_client_window_bit(host->client, op->key, op->key_size);
		const uint32_t size = transfer->machine.total;

		if (transfer->open != 0 && transfer->window->is_doubtful &&
		    transfer->claim.since_ms + SILENT_MS <= host->core->now_ms)
			host->pools.silent_nodes |= bit;
		if (host->pools.silent_nodes & bit)
			host->pools.queues[kind_of(op->opcode == WIRE_GET, size)].stuck += size;
	}
}

/* Finds the nodes for which values wait in vain. When these change, all requests for memory ask again, and so choose their queue anew. */
static void survey(struct front_host *host)
{
	struct front_pools *pools = &host->pools;
	const uint64_t before = pools->silent_nodes;

	pools->surveyed_ms = host->core->now_ms;
	pools->silent_nodes = 0;
	survey_transfers(host, &host->transfers.busy);
	for (uint32_t kind = FRONT_LEADER; kind <= FRONT_STUCK; kind++) {
		pools->queues[kind].stuck = 0;
		while (pools->silent_nodes != before && head_of(pools, kind))
			wake(pools, head_of(pools, kind), WAITER_WOKEN);
	}
	if (pools->silent_nodes == 0)
		return;
	survey_transfers(host, &host->transfers.busy);
	survey_transfers(host, &host->transfers.idle);
}

void front_pools_turn(struct front_host *host)
{
	struct front_pools *pools = &host->pools;

	while (!TAILQ_EMPTY(&pools->woken)) {
		const struct front_place place = TAILQ_FIRST(&pools->woken)->place;

		front_place_leave(host, place.waiter);
		place.wake(place.context);
	}
	front_pools_renew_time(pools);
	pools->is_busy = pools->waiter_count > 0 || pools->silent_nodes != 0;
	if (!pools->is_busy)
		return;
	if (host->core->now_ms >= pools->surveyed_ms + SURVEY_MS)
		survey(host);
	for (uint32_t kind = FRONT_BRIEF_TIME; kind < FRONT_KINDS; kind++)
		deal_time(host, (uint8_t)kind);
	while (deal_memory(host))
		;
}
