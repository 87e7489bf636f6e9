/* SPDX-License-Identifier: BSD-3-Clause */
/* Both limits are times before which nothing more is sent. */
#include "dataplane/replication/legacy/copy_pace.h"

/* After the last request a worker counts as serving for so long. */
#define SERVING_MS 100u

void copy_pace_set(struct copy_pace *pace, uint64_t bytes_per_s, uint32_t share_permille)
{
	__atomic_store_n(&pace->bytes_per_s, bytes_per_s, __ATOMIC_RELAXED);
	__atomic_store_n(&pace->share_permille, share_permille, __ATOMIC_RELAXED);
}

bool copy_pace_allows(struct copy_pace *pace, uint64_t due_us, uint64_t requests, uint64_t now_ms)
{
	if (requests != pace->requests)
		pace->serving_until_ms = now_ms + SERVING_MS;
	pace->requests = requests;
	if (due_us / 1000 > now_ms && __atomic_load_n(&pace->bytes_per_s, __ATOMIC_RELAXED) > 0)
		return false;
	return now_ms == pace->used_ms || now_ms >= pace->next_us / 1000;
}

static void put_off(uint64_t *at_us, uint64_t now_ms, uint64_t us)
{
	*at_us = (*at_us > now_ms * 1000 ? *at_us : now_ms * 1000) + us;
}

void copy_pace_charge(struct copy_pace *pace, uint64_t *due_us, uint64_t bytes, uint64_t now_ms)
{
	uint64_t rate = __atomic_load_n(&pace->bytes_per_s, __ATOMIC_RELAXED);
	uint32_t share = __atomic_load_n(&pace->share_permille, __ATOMIC_RELAXED);
	uint32_t interval_us = share > 0 && now_ms < pace->serving_until_ms ? 1000000 / share : 0;

	if (rate > 0) /* it may catch up on the milliseconds that the share has left out */
		put_off(due_us, now_ms - interval_us / 1000, bytes * 1000000 / rate);
	if (now_ms != pace->used_ms)
		put_off(&pace->next_us, now_ms, interval_us);
	pace->used_ms = now_ms;
}
