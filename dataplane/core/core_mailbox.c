/* SPDX-License-Identifier: BSD-3-Clause */
/* Each mailbox is a ring with one sender and one receiver. Decision 0049 says why it is no rte_ring. */
#include "dataplane/core/core_mailbox.h"

#include <assert.h>
#include <errno.h>
#include <rte_bitops.h>
#include <rte_malloc.h>

#include "storage/base/limits.h"

static_assert(WORKER_COUNT_MAX <= 64, "a bit per sender");

struct mailbox_doorbell {
	_Alignas(RTE_CACHE_LINE_SIZE) uint64_t senders;
};

/* The counts only grow, and wrap around. Packet number n is in slot n & mask. Each side publishes its count by a release store after it has
 * used the slots, and the other side reads that count by an acquire load before it uses them.
 */
struct mailbox_ring {
	_Alignas(RTE_CACHE_LINE_SIZE) uint32_t sent;
	uint32_t
		received_seen; /* by the sender, which reads 'received' only when the ring seems full */
	_Alignas(RTE_CACHE_LINE_SIZE) uint32_t received;
	_Alignas(RTE_CACHE_LINE_SIZE) struct rte_mbuf *slots[];
};

struct mailbox_grid {
	uint32_t worker_count;
	uint32_t mask;    /* the number of a ring's slots - 1, and the most packets that it holds */
	size_t ring_size; /* bytes from one ring to the next */
	uint8_t *
		rings; /* worker_count x worker_count of them; plain memory, for memzones are few */
	struct mailbox_doorbell doorbells[] __attribute__((counted_by(worker_count)));
};

static struct mailbox_ring *ring_of(const struct mailbox_grid *grid, uint32_t from, uint32_t to)
{
	return (struct mailbox_ring *)(grid->rings +
				       (to * grid->worker_count + from) * grid->ring_size);
}

static uint32_t count_in(const struct mailbox_ring *ring)
{
	uint32_t received = __atomic_load_n(&ring->received, __ATOMIC_ACQUIRE);

	return __atomic_load_n(&ring->sent, __ATOMIC_ACQUIRE) - received;
}

int mailbox_grid_create(struct mailbox_grid **grid, uint32_t worker_count, uint32_t capacity)
{
	uint32_t slots = rte_align32pow2(capacity + 1);
	struct mailbox_grid *g;

	g = rte_zmalloc(NULL, sizeof(*g) + worker_count * sizeof(g->doorbells[0]),
			RTE_CACHE_LINE_SIZE);
	if (!g)
		return -ENOMEM;
	g->worker_count = worker_count;
	g->mask = slots - 1;
	g->ring_size = RTE_CACHE_LINE_ROUNDUP(sizeof(struct mailbox_ring) +
					      slots * sizeof(struct rte_mbuf *));
	g->rings =
		rte_zmalloc(NULL, worker_count * worker_count * g->ring_size, RTE_CACHE_LINE_SIZE);
	if (!g->rings) {
		rte_free(g);
		return -ENOMEM;
	}
	*grid = g;
	return 0;
}

void mailbox_grid_destroy(struct mailbox_grid *grid)
{
	struct rte_mbuf *mbuf;

	if (!grid)
		return;
	for (uint32_t from = 0; from < grid->worker_count; from++) {
		for (uint32_t to = 0; to < grid->worker_count; to++) {
			while (mailbox_receive(grid, from, to, &mbuf, 1) == 1)
				rte_pktmbuf_free(mbuf);
		}
	}
	rte_free(grid->rings);
	rte_free(grid);
}

uint32_t mailbox_send(struct mailbox_grid *grid, uint32_t from, uint32_t to,
		      struct rte_mbuf **mbufs, uint32_t count)
{
	struct mailbox_ring *ring = ring_of(grid, from, to);
	const uint32_t mask = grid->mask;
	const uint32_t sent = ring->sent;

	if (unlikely(sent - ring->received_seen + count > mask)) {
		ring->received_seen = __atomic_load_n(&ring->received, __ATOMIC_ACQUIRE);
		count = RTE_MIN(count, mask - (sent - ring->received_seen));
	}
	if (unlikely(count == 0))
		return 0;
	for (uint32_t i = 0; i < count; i++)
		ring->slots[(sent + i) & mask] = mbufs[i];
	__atomic_store_n(&ring->sent, sent + count, __ATOMIC_RELEASE);
	/* release: who sees the bit finds the packets */
	__atomic_fetch_or(&grid->doorbells[to].senders, UINT64_C(1) << from, __ATOMIC_RELEASE);
	return count;
}

bool mailbox_has_room(struct mailbox_grid *grid, uint32_t from, uint32_t to)
{
	return count_in(ring_of(grid, from, to)) < grid->mask;
}

uint64_t mailbox_take_senders(struct mailbox_grid *grid, uint32_t to)
{
	uint64_t *senders = &grid->doorbells[to].senders;

	if (__atomic_load_n(senders, __ATOMIC_RELAXED) == 0)
		return 0;
	return __atomic_exchange_n(senders, 0, __ATOMIC_ACQUIRE);
}

/* The ring has 'count' packets or more. */
static void take(struct mailbox_ring *ring, uint32_t mask, struct rte_mbuf **mbufs, uint32_t count)
{
	const uint32_t end = ring->received + count;

	for (uint32_t n = ring->received; n != end; n++)
		*mbufs++ = ring->slots[n & mask];
	__atomic_store_n(&ring->received, end, __ATOMIC_RELEASE);
}

uint32_t mailbox_receive(struct mailbox_grid *grid, uint32_t from, uint32_t to,
			 struct rte_mbuf **mbufs, uint32_t count)
{
	struct mailbox_ring *ring = ring_of(grid, from, to);

	count = RTE_MIN(count, count_in(ring));
	take(ring, grid->mask, mbufs, count);
	return count;
}

uint32_t mailbox_gather(struct mailbox_grid *grid, struct mailbox_round *round,
			struct rte_mbuf **mbufs, uint32_t room)
{
	uint8_t *const rings = (uint8_t *)ring_of(grid, 0, round->to);
	const size_t ring_size = grid->ring_size;
	const uint32_t mask = grid->mask;
	uint64_t senders = round->senders;
	uint32_t total = 0;

	for (; senders; senders &= senders - 1) {
		size_t from = (size_t)__builtin_ctzll(senders);
		struct mailbox_ring *ring = (struct mailbox_ring *)(rings + from * ring_size);
		uint32_t count = count_in(ring);

		if (unlikely(count > round->burst_max)) {
			round->with_more |= UINT64_C(1) << from;
			count = round->burst_max;
		}
		if (unlikely(total + count > room))
			break;
		take(ring, mask, mbufs + total, count);
		total += count;
	}
	round->senders = senders;
	return total;
}

uint32_t mailbox_waiting(const struct mailbox_grid *grid)
{
	uint32_t waiting = 0;

	for (uint32_t from = 0; from < grid->worker_count; from++) {
		for (uint32_t to = 0; to < grid->worker_count; to++)
			waiting += count_in(ring_of(grid, from, to));
	}
	return waiting;
}
