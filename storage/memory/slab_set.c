/* SPDX-License-Identifier: BSD-3-Clause */
/* A bitmap with a count for each group of words. */
#include "storage/memory/slab_set.h"

#include <stdlib.h>
#include <sys/param.h>

#define WORD_BITS 64u
#define GROUP_BITS 4096u

bool slab_set_init(struct slab_set *set, uint32_t end)
{
	set->words = calloc(end / WORD_BITS + 1, sizeof(*set->words));
	set->counts = calloc(end / GROUP_BITS + 1, sizeof(*set->counts));
	return set->words && set->counts;
}

void slab_set_fini(struct slab_set *set)
{
	free(set->words);
	free(set->counts);
}

/* A count rises before its bits are set, and falls after one is cleared, so it is never too low. */
void slab_set_add(struct slab_set *set, uint32_t first, uint32_t end)
{
	for (uint32_t count; first < end; first += count) {
		uint32_t *members = &set->counts[first / GROUP_BITS];
		uint64_t bits;

		count = MIN(end - first, WORD_BITS - first % WORD_BITS);
		bits = UINT64_MAX >> (WORD_BITS - count) << first % WORD_BITS;
		__atomic_fetch_add(members, count, __ATOMIC_RELAXED);
		bits &= __atomic_fetch_or(&set->words[first / WORD_BITS], bits, __ATOMIC_RELEASE);
		if (bits != 0)
			__atomic_fetch_sub(members, (uint32_t)__builtin_popcountll(bits),
					   __ATOMIC_RELAXED);
	}
}

static uint64_t word_of(const struct slab_set *set, uint64_t number)
{
	return __atomic_load_n(&set->words[number / WORD_BITS], __ATOMIC_RELAXED);
}

bool slab_set_has(const struct slab_set *set, uint32_t number)
{
	return word_of(set, number) >> number % WORD_BITS & 1;
}

bool slab_set_remove(struct slab_set *set, uint32_t number)
{
	const uint64_t bit = UINT64_C(1) << number % WORD_BITS;

	if (!(__atomic_fetch_and(&set->words[number / WORD_BITS], ~bit, __ATOMIC_ACQUIRE) & bit))
		return false;
	__atomic_fetch_sub(&set->counts[number / GROUP_BITS], 1, __ATOMIC_RELAXED);
	return true;
}

/* Returns the size of the aligned block that a search skips if the word of 'number' has no member. */
static uint64_t stride_at(const struct slab_set *set, uint64_t number)
{
	return __atomic_load_n(&set->counts[number / GROUP_BITS], __ATOMIC_RELAXED) == 0
		       ? GROUP_BITS
		       : WORD_BITS;
}

uint32_t slab_set_lowest(const struct slab_set *set, uint32_t first, uint32_t end)
{
	for (uint64_t at = first; at < end; at = (at | (stride_at(set, at) - 1)) + 1) {
		const uint64_t word = word_of(set, at) >> at % WORD_BITS;

		if (word != 0) {
			at += (uint64_t)__builtin_ctzll(word);
			return at < end ? (uint32_t)at : SLAB_SET_NONE;
		}
	}
	return SLAB_SET_NONE;
}

uint32_t slab_set_highest(const struct slab_set *set, uint32_t first, uint32_t end)
{
	for (uint64_t at = end; at-- > first; at &= ~(stride_at(set, at) - 1)) {
		const uint64_t word = word_of(set, at) << (WORD_BITS - 1 - at % WORD_BITS);

		if (word != 0) {
			at -= (uint64_t)__builtin_clzll(word);
			return at >= first ? (uint32_t)at : SLAB_SET_NONE;
		}
	}
	return SLAB_SET_NONE;
}

uint32_t slab_set_take_lowest(struct slab_set *set, uint32_t first, uint32_t end)
{
	uint32_t number;

	do
		number = slab_set_lowest(set, first, end);
	while (number != SLAB_SET_NONE && !slab_set_remove(set, number));
	return number;
}
