/* SPDX-License-Identifier: BSD-3-Clause */
/* Maps the keys of Redis' databases to stored keys, and matches patterns. A key that would be too
 * long is shortened with its SHA-256.
 *
 * It has no state of its own, so any thread may use it.
 */
#include "dataplane/resp/resp_key.h"

#include <sodium/crypto_hash_sha256.h>
#include <sys/param.h>

#define PREFIX_SIZE 2u
#define KEPT_SIZE (WIRE_KEY_SIZE_MAX - 1 - crypto_hash_sha256_BYTES)

struct resp_word resp_key_build(uint8_t database, struct resp_word key,
				uint8_t room[WIRE_KEY_SIZE_MAX])
{
	uint32_t prefix =
		database > 0 || key.size == 0 || key.at[0] == RESP_KEY_MARK ? PREFIX_SIZE : 0;
	uint32_t size = MIN(prefix + key.size, WIRE_KEY_SIZE_MAX);

	room[0] = RESP_KEY_MARK;
	room[1] = database;
	memcpy(room + prefix, key.at, size - prefix);
	if (size < prefix + key.size) {
		room[KEPT_SIZE] = RESP_KEY_MARK;
		crypto_hash_sha256(room + KEPT_SIZE + 1, key.at, key.size);
	}
	return (struct resp_word){ room, size };
}

struct resp_word resp_key_listed(struct resp_word stored)
{
	if (stored.size < PREFIX_SIZE || stored.at[0] != RESP_KEY_MARK)
		return stored;
	return (struct resp_word){ stored.at + PREFIX_SIZE, stored.size - PREFIX_SIZE };
}

void resp_key_select(struct wire_keys *request, uint8_t database, struct resp_word pattern,
		     uint8_t room[WIRE_KEY_SIZE_MAX])
{
	struct resp_word literal = { pattern.at, 0 };

	while (literal.size < MIN(pattern.size, KEPT_SIZE - PREFIX_SIZE) &&
	       !strchr("*?[\\", pattern.at[literal.size]))
		literal.size++;
	request->head_max = (uint16_t)(RESP_KEY_MARK << 8 | database);
	request->prefix = room;
	request->prefix_size =
		database > 0 || literal.size > 0 ? resp_key_build(database, literal, room).size : 0;
}

/* Returns whether 'byte' matches a class such as [a-c]. The offset '*at' is behind the '[', and is
 * moved behind the ']' or to the pattern's end.
 */
static bool is_in_class(struct resp_word pattern, uint32_t *at, uint8_t byte)
{
	bool is_negated = *at < pattern.size && pattern.at[*at] == '^';
	bool is_found = false;
	uint32_t i;

	for (i = *at + is_negated; i < pattern.size && pattern.at[i] != ']'; i++) {
		uint8_t from = pattern.at[i], to = from;

		if (from == '\\' && i + 1 < pattern.size) {
			from = to = pattern.at[++i];
		} else if (i + 2 < pattern.size && pattern.at[i + 1] == '-') {
			i += 2;
			to = pattern.at[i];
		}
		is_found |= byte >= MIN(from, to) && byte <= MAX(from, to);
	}
	*at = MIN(i + 1, pattern.size);
	return is_found != is_negated;
}

/* Returns whether the pattern's element at '*at', which is no star, matches 'byte'. Moves '*at'
 * behind the element.
 */
static bool takes(struct resp_word pattern, uint32_t *at, uint8_t byte)
{
	uint8_t first = pattern.at[(*at)++];

	if (first == '[')
		return is_in_class(pattern, at, byte);
	if (first == '\\' && *at < pattern.size)
		return pattern.at[(*at)++] == byte;
	return first == '?' || first == byte;
}

/* Returns whether the key matches the glob pattern. After a mismatch, only the last star takes one
 * more byte. Earlier stars never need to take more.
 */
bool resp_key_matches(struct resp_word key, struct resp_word pattern)
{
	uint32_t at = 0, behind_star = 0, star_end = 0;

	for (uint32_t i = 0; i < key.size;) {
		if (at < pattern.size && pattern.at[at] == '*') {
			behind_star = ++at;
			star_end = i;
		} else if (at < pattern.size && takes(pattern, &at, key.at[i])) {
			i++;
		} else if (behind_star > 0) {
			at = behind_star;
			i = ++star_end;
		} else {
			return false;
		}
	}
	while (at < pattern.size && pattern.at[at] == '*')
		at++;
	return at == pattern.size;
}
