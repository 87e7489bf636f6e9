/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells ThreadSanitizer what it cannot see: who waits for whom inside DPDK and liburcu, whose code has no instrumentation.
 * `make check-threads` puts this file in front of every other one; nothing includes it.
 *
 *      rte_hash        an item found happens after the item was added, or replaced another
 *      liburcu QSBR    the end of a grace period happens after the quiescent states that it waited for
 */
#ifndef TESTS_THREAD_NOTES_H
#define TESTS_THREAD_NOTES_H

#ifdef _LGPL_SOURCE /* of the client library, which knows neither, it is not */
#include <pthread.h>
#include <rte_hash.h>
#include <rte_launch.h>
#include <urcu-qsbr.h>

void __tsan_acquire(void *address);
void __tsan_release(void *address);

static inline void note_quiescent_state(void)
{
	__tsan_release(&urcu_qsbr_gp);
	urcu_qsbr_quiescent_state();
}

static inline void note_thread_offline(void)
{
	__tsan_release(&urcu_qsbr_gp);
	urcu_qsbr_thread_offline();
}

static inline void note_unregister_thread(void)
{
	__tsan_release(&urcu_qsbr_gp);
	urcu_qsbr_unregister_thread();
}

static inline void note_synchronize(void)
{
	__tsan_release(&urcu_qsbr_gp); /* the caller is a reader, perhaps, and quiescent */
	urcu_qsbr_synchronize_rcu();
	__tsan_acquire(&urcu_qsbr_gp);
}

/* As index_entry_item(), whose header must come after this one. */
static inline void *note_item_of(void *entry)
{
	return (void *)((uintptr_t)entry << 20 >> 17);
}

static inline int note_hash_add(const struct rte_hash *hash, const void *key, hash_sig_t signature,
				void *data)
{
	__tsan_release(note_item_of(data));
	return rte_hash_add_key_with_hash_data(hash, key, signature, data);
}

static inline int note_hash_lookup(const struct rte_hash *hash, const void *key,
				   hash_sig_t signature, void **data)
{
	int position = rte_hash_lookup_with_hash_data(hash, key, signature, data);

	if (position >= 0)
		__tsan_acquire(note_item_of(*data));
	return position;
}

static inline int note_hash_lookup_bulk(const struct rte_hash *hash, const void **keys,
					hash_sig_t *signatures, uint32_t count, uint64_t *hits,
					void **data)
{
	int found = rte_hash_lookup_with_hash_bulk_data(hash, keys, signatures, count, hits, data);

	for (uint32_t i = 0; i < count; i++) {
		if (*hits >> i & 1)
			__tsan_acquire(note_item_of(data[i]));
	}
	return found;
}

/* TSan knows pthread_timedjoin_np(), but not pthread_clockjoin_np(). */
static inline int note_clockjoin(pthread_t thread, void **result, clockid_t clock,
				 const struct timespec *until)
{
	struct timespec now, real;
	long long ns;

	clock_gettime(clock, &now);
	clock_gettime(CLOCK_REALTIME, &real);
	ns = (real.tv_sec + until->tv_sec - now.tv_sec) * 1000000000LL + real.tv_nsec +
	     until->tv_nsec - now.tv_nsec;
	real = (struct timespec){ ns / 1000000000, ns % 1000000000 };
	return pthread_timedjoin_np(thread, result, &real);
}

/* The wait for an lcore ends after all that the lcore did. */
struct note_launch {
	lcore_function_t *run;
	void *argument;
};

static inline int note_run(void *argument)
{
	const struct note_launch *launch = argument;
	int result = launch->run(launch->argument);

	__tsan_release(&urcu_qsbr_gp);
	return result;
}

static inline int note_remote_launch(lcore_function_t *run, void *argument, unsigned lcore)
{
	static struct note_launch launches[RTE_MAX_LCORE];

	launches[lcore] = (struct note_launch){ run, argument };
	return rte_eal_remote_launch(note_run, &launches[lcore], lcore);
}

static inline int note_wait_lcore(unsigned lcore)
{
	int result = rte_eal_wait_lcore(lcore);

	__tsan_acquire(&urcu_qsbr_gp);
	return result;
}

#define rte_eal_remote_launch note_remote_launch
#define rte_eal_wait_lcore note_wait_lcore
#define pthread_clockjoin_np note_clockjoin
#undef rcu_quiescent_state
#undef rcu_thread_offline
#undef rcu_unregister_thread
#undef synchronize_rcu
#undef rcu_assign_pointer
#undef rcu_dereference
#define rcu_quiescent_state note_quiescent_state
#define rcu_thread_offline note_thread_offline
#define rcu_unregister_thread note_unregister_thread
#define synchronize_rcu note_synchronize
#define rcu_assign_pointer(place, value)                                                           \
	(__tsan_release(value), __atomic_store_n(&(place), value, __ATOMIC_RELEASE))
#define rcu_dereference(place)                                                                     \
	({                                                                                         \
		__typeof__(place) value_ = __atomic_load_n(&(place), __ATOMIC_ACQUIRE);            \
		__tsan_acquire((void *)(uintptr_t)value_);                                         \
		value_;                                                                            \
	})
#define rte_hash_add_key_with_hash_data note_hash_add
#define NOTE_ITEM_PUBLISHED(item) __tsan_release(item)
#define NOTE_ITEM_FOUND(item) ((item) ? __tsan_acquire(item) : (void)0)
#define rte_hash_lookup_with_hash_data note_hash_lookup
#define rte_hash_lookup_with_hash_bulk_data note_hash_lookup_bulk
#endif

#endif
