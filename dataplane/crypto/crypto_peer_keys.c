/* SPDX-License-Identifier: BSD-3-Clause */
/* Derives the keys of a pair of instances, and follows the other one's clock. */
#include "dataplane/crypto/crypto_peer_keys.h"

#include <stdlib.h>

#define LABEL "godwit node seal 1"
#define LABEL_SIZE (sizeof(LABEL) - 1)

static struct seal_key *derive(const struct seal_cipher *cipher, const uint8_t *cluster_key,
			       const struct peer_instance *from, const struct peer_instance *to)
{
	uint8_t info[LABEL_SIZE + 2 * sizeof(*from)];

	memcpy(info, LABEL, LABEL_SIZE);
	memcpy(info + LABEL_SIZE, from, sizeof(*from));
	memcpy(info + LABEL_SIZE + sizeof(*from), to, sizeof(*to));
	return seal_key_derive(cipher, cluster_key, info, sizeof(info));
}

struct peer_keys *peer_keys_create(const struct seal_cipher *cipher,
				   const struct peer_secrets *secrets,
				   const struct peer_instance *peer,
				   const struct peer_keys *earlier)
{
	const uint32_t key_count = secrets->key_count;
	struct peer_keys *keys = calloc(1, sizeof(*keys));
	bool is_whole;

	assert(key_count >= 1 && key_count <= PEER_KEY_COUNT_MAX);
	if (!keys)
		return NULL;
	keys->references = 1;
	keys->out = derive(cipher, secrets->keys[0], &secrets->self, peer);
	is_whole = keys->out != NULL;
	for (uint32_t i = 0; i < key_count; i++) {
		keys->in[i] = derive(cipher, secrets->keys[i], peer, &secrets->self);
		is_whole &= keys->in[i] != NULL;
	}
	if (!is_whole) {
		peer_keys_release(keys);
		return NULL;
	}
	if (earlier) {
		keys->heard_ms = __atomic_load_n(&earlier->heard_ms, __ATOMIC_ACQUIRE);
		keys->ahead_ms = __atomic_load_n(&earlier->ahead_ms, __ATOMIC_RELAXED);
	}
	return keys;
}

struct peer_keys *peer_keys_acquire(struct peer_keys *keys)
{
	if (keys)
		keys->references++;
	return keys;
}

void peer_keys_release(struct peer_keys *keys)
{
	if (!keys || --keys->references > 0)
		return;
	seal_key_destroy(keys->out);
	for (uint32_t i = 0; i < PEER_KEY_COUNT_MAX; i++)
		seal_key_destroy(keys->in[i]);
	free(keys);
}

/* Records the peer's clock, and returns true, if 'clock_ms' is its latest reading. Two workers may
 * store at once: either 'ahead_ms' is valid, and is stored before 'heard_ms' says that there is
 * one.
 */
bool peer_keys_hear_clock(struct peer_keys *keys, uint64_t clock_ms, uint64_t now_ms)
{
	if (clock_ms <= __atomic_load_n(&keys->heard_ms, __ATOMIC_RELAXED))
		return false;
	__atomic_store_n(&keys->ahead_ms, clock_ms - now_ms, __ATOMIC_RELAXED);
	__atomic_store_n(&keys->heard_ms, clock_ms, __ATOMIC_RELEASE);
	return true;
}

static uint64_t estimate_clock_ms(const struct peer_keys *keys, uint64_t now_ms)
{
	if (__atomic_load_n(&keys->heard_ms, __ATOMIC_ACQUIRE) == 0)
		return 0;
	return now_ms + __atomic_load_n(&keys->ahead_ms, __ATOMIC_RELAXED);
}

uint32_t peer_keys_stamp(const struct peer_keys *keys, uint64_t now_ms)
{
	return wire_seal_stamp_of(estimate_clock_ms(keys, now_ms));
}

bool peer_keys_ask_clock(struct peer_keys *keys, uint64_t now_ms)
{
	if (now_ms < __atomic_load_n(&keys->ask_ms, __ATOMIC_RELAXED))
		return false;
	__atomic_store_n(&keys->ask_ms, now_ms + PEER_CLOCK_ASK_MS, __ATOMIC_RELAXED);
	return true;
}
