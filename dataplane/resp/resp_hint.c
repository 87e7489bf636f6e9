/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps and finds guessed items. */
#include "dataplane/resp/resp_hint.h"

#include <string.h>

void resp_hint_item(struct resp_hints *hints, const struct core *core, uint32_t hash,
		    struct resp_word key, struct resp_word value, uint64_t version)
{
	struct resp_guess *guess = &hints->guesses[core_hash_bucket(hash, RESP_GUESSES)];

	if (value.size > RESP_GUESS_SIZE_MAX)
		return;
	guess->version = version;
	guess->digest = key_digest(&core->shared->key_secret, key.at, key.size);
	guess->map_version = core->route->map_version;
	guess->size = (uint8_t)value.size;
	memcpy(guess->value, value.at, value.size);
}

bool resp_hint_take(struct resp_hints *hints, const struct core *core, uint32_t hash,
		    struct resp_word key, struct resp_guess *taken)
{
	struct resp_guess *guess = &hints->guesses[core_hash_bucket(hash, RESP_GUESSES)];
	struct key_digest digest;

	if (guess->version == 0 || guess->map_version != core->route->map_version)
		return false;
	digest = key_digest(&core->shared->key_secret, key.at, key.size);
	if (memcmp(&digest, &guess->digest, sizeof(digest)) != 0)
		return false;
	*taken = *guess;
	guess->version = 0;
	return true;
}
