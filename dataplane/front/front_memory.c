/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides which commands and values get memory from a front's budget, and which must wait. Each
 * kind has a reserve, so no kind can starve another. docs/decisions/0062-pools.md has the reasons.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/front/front_waiter.h"

#define SMALL_SIZE_MAX 16384u
#define RESERVE_SIZE (FRONT_STAGE_SIZE / 4)
/* A small command may use at most an eighth of the remaining reserve, so the smallest ones are
 * admitted longest.
 */
#define SMALL_SHARE 8u
#define MEDIUM_SIZE_MAX (128u << 10)
#define SHORT_BLOCK_SIZE 4096u
/* An allocation may need so many bytes more than the largest value. */
#define MARGIN_SIZE 65536u

#define SURVEY_MS 50u
#define SILENT_MS 200u

/* Returns the bytes of all partly received commands and transactions, except those of the one
 * session that may exceed their limit.
 */
static uint64_t unled_size(const struct front_pools *pools)
{
	return pools->memory.unfinished_size - pools->memory.led_size +
	       pools->queues[FRONT_GROWTH].promised;
}

/* ---- the node's loan ---- */

void front_memory_take_loan(struct front_host *host)
{
	struct front_loan *loan = host->pools.memory.loan;

	if (!loan || loan->size == 0 || host->pools.memory.loan_size > 0)
		return;
	if (__atomic_exchange_n(&loan->is_taken, true, __ATOMIC_RELAXED)) {
		__atomic_store_n(&loan->is_wanted, true, __ATOMIC_RELAXED);
		return;
	}
	__atomic_store_n(&loan->is_wanted, false, __ATOMIC_RELAXED);
	host->pools.memory.loan_size = loan->size;
	host->large_size_max += loan->size;
}

void front_memory_return_loan(struct front_host *host)
{
	struct front_pools *pools = &host->pools;
	const uint64_t own_size = host->large_size_max - pools->memory.loan_size;

	assert(pools->memory.loan_size > 0);
	if (host->large_size + pools->promised + pools->wanted > own_size ||
	    unled_size(pools) > own_size / 2)
		return;
	host->large_size_max = own_size;
	pools->memory.loan_size = 0;
	__atomic_store_n(&pools->memory.loan->was_returned, true, __ATOMIC_RELAXED);
	__atomic_store_n(&pools->memory.loan->is_taken, false, __ATOMIC_RELAXED);
}

/* ---- what fits ---- */

uint64_t front_memory_limit(const struct front_host *host, enum front_stage stage)
{
	const uint64_t value = front_value_size_max(host);

	if (!host->pools.memory.has_stages)
		return host->large_size_max + value + MARGIN_SIZE;
	return host->large_size_max + ((uint64_t)stage + 1) * (value + FRONT_STAGE_SIZE);
}

bool front_memory_reach(struct front_host *host, uint64_t size, enum front_stage stage)
{
	if (likely(size <= front_memory_limit(host, stage)))
		return true;
	front_memory_take_loan(host);
	return size <= front_memory_limit(host, stage);
}

uint64_t front_memory_borrowed(const struct front_host *host)
{
	return RTE_MIN(host->pools.queues[FRONT_SMALL].used, host->pools.memory.borrowed_size_max);
}

static uint64_t total_with(const struct front_host *host, uint64_t size)
{
	return host->large_size - front_memory_borrowed(host) + host->pools.promised + size;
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

bool front_memory_is_value_awaited(const struct front_session *session)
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

/* Whether 'size' more bytes fit the memory that is reserved for 'kind', an enum front_kind. Values
 * whose owner does not answer are not counted.
 */
static bool fits_reserve(const struct front_host *host, uint8_t kind, uint64_t size)
{
	const struct front_queue *queue = &host->pools.queues[kind];
	uint64_t used = queue->used - RTE_MIN(queue->stuck, queue->used) + queue->promised;
	bool is_long = kind == FRONT_LONG_COMMAND || kind == FRONT_LONG_VALUE;

	return used == 0 ||
	       used + size <= (is_long ? front_value_size_max(host) + MARGIN_SIZE : RESERVE_SIZE);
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
	return !pools->memory.leader && pools->queues[FRONT_GROWTH].promised == 0 &&
	       is_oldest(pools, ticket);
}

/* Returns the bytes that an allocation of 'size' must leave free for shorter ones. Only a long one
 * must, and only without 'has_stages', where all reserves together have the size of one value.
 */
static uint64_t left_by(const struct front_host *host, uint64_t size)
{
	if (host->pools.memory.has_stages || size <= MEDIUM_SIZE_MAX)
		return 0;
	return RTE_MIN(host->large_size_max / 8, (uint64_t)RESERVE_SIZE);
}

/* Whether 'size' bytes can be granted now under 'kind', to a command whose rank by age is 'ticket'.
 */
static bool fits(const struct front_host *host, uint8_t kind, uint64_t size, uint64_t ticket)
{
	const bool is_value = is_for_value(kind);
	const uint64_t limit =
		front_memory_limit(host, is_value ? FRONT_STAGE_VALUE : FRONT_STAGE_COMMAND);

	if (kind == FRONT_LEADER)
		return total_with(host, size) <= limit + RESERVE_SIZE;
	if (kind == FRONT_STUCK)
		return total_with(host, size) <= host->large_size_max / 2;
	/* If all memory is held by commands that may be waiting for this value, it must be
	 * admitted, or none could finish.
	 */
	if (is_value && total_with(host, 0) <= host->ahead_size + host->added_size)
		return true;
	if (total_with(host, size) + left_by(host, size) > limit)
		return false;
	return kind == FRONT_GROWTH ? may_grow(host, size, ticket)
				    : has_share(host, kind, size, ticket);
}

bool front_memory_is_spare(const struct front_host *host, uint64_t size)
{
	return total_with(host, size) <= host->large_size_max &&
	       is_oldest(&host->pools, UINT64_MAX);
}

bool front_memory_has(struct front_host *host, uint64_t size)
{
	uint64_t reserve = size > SHORT_BLOCK_SIZE ? RESERVE_SIZE : 0;

	if (front_memory_reach(host,
			       host->large_size - front_memory_borrowed(host) + size + reserve,
			       FRONT_STAGE_REPLY))
		return true;
	host->pools.memory.refused += size;
	return false;
}

void front_memory_count(struct front_host *host, uint8_t kind, int64_t size)
{
	assert(size >= 0 || host->pools.queues[kind].used >= (uint64_t)-size);
	host->large_size += (uint64_t)size;
	host->pools.queues[kind].used += (uint64_t)size;
}

/* ---- asking for memory ---- */

static bool has_silent_owner(const struct front_host *host,
			     const struct front_allocation *allocation)
{
	return host->pools.memory.silent_nodes != 0 && allocation->key &&
	       allocation->kind != FRONT_LEADER &&
	       (host->pools.memory.silent_nodes &
		proxy_window_bit(host->proxy, allocation->key, allocation->key_size));
}

static enum front_verdict ask(struct front_host *host, struct front_waker waker,
			      const struct front_allocation *allocation)
{
	const struct front_waiter *waiter = waker.waiter ? *waker.waiter : NULL;
	const uint8_t kind = has_silent_owner(host, allocation) ? FRONT_STUCK : allocation->kind;
	enum front_verdict verdict = FRONT_REFUSED;

	if (waiter ? is_granted(waker, kind) && allocation->size <= waiter->size
		   : !head_of(&host->pools, kind) && fits(host, kind, allocation->size, UINT64_MAX))
		verdict = FRONT_GO;
	else if (!waker.waiter || ((!waiter || host->core->now_ms < waiter->end_ms) &&
				   front_waiter_enqueue(host, waker, kind, allocation->size)))
		return FRONT_WAIT;
	front_waiter_cancel(host, waker.waiter);
	return verdict;
}

enum front_verdict front_memory_ask_for_value(struct front_host *host, struct front_waker waker,
					      struct front_allocation *allocation)
{
	allocation->kind = kind_of(true, allocation->size);
	return ask(host, waker, allocation);
}

/* Whether a short command is admitted without queueing. It uses the reserve of FRONT_SMALL only if
 * the common budget is full.
 */
static bool admit_small(const struct front_session *session, struct front_allocation *allocation)
{
	const struct front_host *host = session->host;
	const struct front_pools *pools = &host->pools;
	const uint64_t total = total_with(host, allocation->size),
		       weight = SMALL_SHARE * allocation->size;
	const uint64_t used = pools->queues[FRONT_SMALL].used;
	const bool may_hold = !allocation->is_unfinished ||
			      unled_size(pools) + weight <= host->large_size_max / 2 + RESERVE_SIZE;

	if (session->first || allocation->held_size + allocation->size > SMALL_SIZE_MAX)
		return false;
	allocation->kind = may_hold && total <= host->large_size_max ? FRONT_SPARE : FRONT_SMALL;
	return allocation->kind == FRONT_SPARE ||
	       (used + weight <= pools->memory.borrowed_size_max + (may_hold ? RESERVE_SIZE : 0) &&
		total <= front_memory_limit(host, FRONT_STAGE_REPLY));
}

enum front_verdict front_memory_ask_for_command(struct front_session *session,
						struct front_allocation *allocation)
{
	struct front_host *host = session->host;
	struct front_pools *pools = &host->pools;
	const struct front_waker waker = front_waker_of_command(session);
	const uint64_t whole = allocation->held_size + allocation->size;
	enum front_verdict verdict = FRONT_REFUSED;
	uint64_t limit, half;

	if (admit_small(session, allocation)) {
		front_waiter_cancel(host, waker.waiter);
		return FRONT_GO;
	}
	/* Without a loan, such a command is refused unless it finds room at once. */
	front_memory_reach(host, whole + host->large_size_max / 2, FRONT_STAGE_COMMAND);
	limit = front_memory_limit(host, FRONT_STAGE_COMMAND);
	half = host->large_size_max / 2;
	allocation->kind =
		allocation->is_unfinished ? FRONT_GROWTH : kind_of(false, allocation->size);
	if (allocation->is_scan)
		allocation->kind = FRONT_SCAN;
	if (pools->memory.leader == session)
		allocation->kind = FRONT_LEADER;
	if (whole <= limit)
		verdict = ask(host, waker, allocation);
	if (verdict != FRONT_GO && whole > limit - half) {
		front_waiter_cancel(host, waker.waiter);
		return FRONT_REFUSED;
	}
	if (verdict == FRONT_GO && allocation->is_unfinished && !pools->memory.leader &&
	    unled_size(pools) + allocation->size > half) {
		pools->memory.leader = session;
		pools->memory.led_size = allocation->held_size;
	}
	return verdict;
}

void front_memory_note_unfinished(const struct front_session *session, uint64_t before,
				  uint64_t size)
{
	struct front_pools *pools = &session->host->pools;

	assert(pools->memory.unfinished_size >= before);
	pools->memory.unfinished_size += size - before;
	if (pools->memory.leader != session)
		return;
	pools->memory.led_size = size;
	if (size == 0)
		pools->memory.leader = NULL;
}

/* ---- turns ---- */

/* Wakes the oldest waiter of each kind, if its memory is free or its deadline has passed. Returns
 * whether it woke any.
 */
static bool deal_memory(struct front_host *host)
{
	bool has_woken = false;

	for (uint32_t kind = FRONT_LEADER; kind <= FRONT_STUCK; kind++) {
		struct front_waiter *oldest = head_of(&host->pools, kind);
		bool has_room = oldest && fits(host, oldest->kind, oldest->size, oldest->ticket);

		if (!oldest || (!has_room && host->core->now_ms < oldest->end_ms))
			continue;
		front_waiter_wake(&host->pools, oldest, has_room ? WAITER_GRANTED : WAITER_WOKEN);
		has_woken = true;
	}
	return has_woken;
}

static void survey_transfers(struct front_host *host, const struct proxy_transfer_list *list)
{
	for (const struct proxy_transfer *transfer = TAILQ_FIRST(list); transfer;
	     transfer = TAILQ_NEXT(transfer, link)) {
		const struct wire_request_op *op = &transfer->whole;
		const uint64_t bit = proxy_window_bit(host->proxy, op->key, op->key_size);
		const uint32_t size = transfer->machine.total;

		if (proxy_transfer_is_stalled(transfer, SILENT_MS))
			host->pools.memory.silent_nodes |= bit;
		if (host->pools.memory.silent_nodes & bit)
			host->pools.queues[kind_of(op->opcode == WIRE_GET, size)].stuck += size;
	}
}

/* Finds the nodes that do not answer transfers. When that set changes, all waiters for memory are
 * woken, so that they choose their queue again.
 */
static void survey(struct front_host *host)
{
	struct front_pools *pools = &host->pools;
	const uint64_t before = pools->memory.silent_nodes;

	pools->memory.surveyed_ms = host->core->now_ms;
	pools->memory.silent_nodes = 0;
	survey_transfers(host, &host->transfers.busy);
	for (uint32_t kind = FRONT_LEADER; kind <= FRONT_STUCK; kind++) {
		pools->queues[kind].stuck = 0;
		while (pools->memory.silent_nodes != before && head_of(pools, kind))
			front_waiter_wake(pools, head_of(pools, kind), WAITER_WOKEN);
	}
	if (pools->memory.silent_nodes == 0)
		return;
	survey_transfers(host, &host->transfers.busy);
	survey_transfers(host, &host->transfers.idle);
}

void front_memory_survey(struct front_host *host)
{
	if (host->core->now_ms >= host->pools.memory.surveyed_ms + SURVEY_MS)
		survey(host);
}

void front_memory_deal(struct front_host *host)
{
	while (deal_memory(host))
		;
}
