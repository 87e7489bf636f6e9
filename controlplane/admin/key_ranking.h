/* SPDX-License-Identifier: BSD-3-Clause */
/* Which keys are asked for most: a bounded table over an endless stream of samples. */
#ifndef CONTROLPLANE_ADMIN_KEY_RANKING_H
#define CONTROLPLANE_ADMIN_KEY_RANKING_H

#include <stddef.h>
#include <stdint.h>

#include "storage/base/limits.h"

/* Keys in the table. Of all keys that have more than 1/KEY_RANKING_SIZE of the weight none is missing. */
#define KEY_RANKING_SIZE 1024u

/* The algorithm is Space-Saving (Metwally, Agrawal, El Abbadi, 2005): a new key takes the place of the lightest one, and its weight, which it may
 * have had itself. So a key's weight is never too small, and how much of it is doubtful is known.
 *
 * Thread safety: none; one thread owns it.
 */
struct key_ranking;

struct ranked_key {
	double weight; /* that is certain */
	uint8_t key_size;
	uint8_t key[KEY_SIZE_MAX];
};

/* 'seed' is random, so that nobody can choose keys that are found slowly. NULL without memory. */
struct key_ranking *key_ranking_create(uint64_t seed);
/* Accepts NULL. */
void key_ranking_destroy(struct key_ranking *ranking);

/* A sample of 'key', 1 to KEY_SIZE_MAX bytes, that stands for 'weight' requests. */
void key_ranking_add(struct key_ranking *ranking, const uint8_t *key, uint8_t key_size,
		     double weight);

/* Adds a sample of the key's hash tag instead, if it has one. */
void key_ranking_add_tag(struct key_ranking *ranking, const uint8_t *key, uint8_t key_size,
			 double weight);

/* Multiplies all weights by 'factor', so that older samples count less. */
void key_ranking_fade(struct key_ranking *ranking, double factor);

/* Of all samples. */
double key_ranking_weight(const struct key_ranking *ranking);

/* Copies the heaviest keys, 'count_max' at most, in descending order; returns how many. */
uint32_t key_ranking_top(const struct key_ranking *ranking, struct ranked_key *keys,
			 uint32_t count_max);

/* The key that has gained most weight since the last call, with that gain; of size 0 if none has. */
void key_ranking_take_recent(struct key_ranking *ranking, struct ranked_key *key);

#endif
