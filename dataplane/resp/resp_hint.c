/* SPDX-License-Identifier: BSD-3-Clause */
/* Remembers recently added items and busy keys, to save an update a round trip. A guessed item is
 * used once, and only under the map in which it was noted.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_hint.h"

#include <string.h>

void resp_hint_item(struct resp_hints *hints, const struct front_host *host, uint32_t hash,
		    struct resp_word key, struct resp_word value, uint64_t version)
{
	struct resp_guess *guess = &hints->guesses[front_hash_bucket(hash, RESP_GUESSES)];

	if (value.size > RESP_GUESS_SIZE_MAX)
		return;
	guess->version = version;
	guess->digest = front_key_digest(host, key.at, key.size);
	guess->map_version = front_route(host)->map_version;
	guess->size = (uint8_t)value.size;
	memcpy(guess->value, value.at, value.size);
}

bool resp_hint_take(struct resp_hints *hints, const struct front_host *host, uint32_t hash,
		    struct resp_word key, struct resp_guess *taken)
{
	struct resp_guess *guess = &hints->guesses[front_hash_bucket(hash, RESP_GUESSES)];
	struct key_digest digest;

	if (guess->version == 0 || guess->map_version != front_route(host)->map_version)
		return false;
	digest = front_key_digest(host, key.at, key.size);
	if (memcmp(&digest, &guess->digest, sizeof(digest)) != 0)
		return false;
	*taken = *guess;
	guess->version = 0;
	return true;
}
