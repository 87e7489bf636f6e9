/* SPDX-License-Identifier: BSD-3-Clause */
/* Maps the keys of Redis' databases to stored keys, and matches patterns. A key that would be too
 * long is shortened with its SHA-256.
 *
 * It has no state of its own, so any thread may use it.
 */
#include "dataplane/resp/resp_key.h"

#include <assert.h>
#include <sodium/crypto_hash_sha256.h>
#include <sys/param.h>

#define PREFIX_SIZE 2u
/* The mark and the digest of a shortened key take this many bytes. They replace at least as many. */
constexpr uint32_t TAIL_SIZE = 1 + crypto_hash_sha256_BYTES;
static_assert(RESP_KEY_KEPT_SIZE + TAIL_SIZE == WIRE_KEY_SIZE_MAX);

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
		room[RESP_KEY_KEPT_SIZE] = RESP_KEY_MARK;
		crypto_hash_sha256(room + RESP_KEY_KEPT_SIZE + 1, key.at, key.size);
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

	while (literal.size < MIN(pattern.size, RESP_KEY_KNOWN_SIZE_MIN) &&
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

/* Returns whether the pattern's element at '*at' matches 'byte', and moves '*at' behind the
 * element. A star is taken for an ordinary byte.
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

/* ---- shortened keys ---- */

/* Writes the one name that a pattern without wildcards matches to 'room', and returns its size.
 * Returns 0 if the pattern has a wildcard.
 */
static uint32_t read_literal(struct resp_word pattern, uint8_t room[RESP_PATTERN_SIZE_MAX])
{
	uint32_t size = 0;

	assert(pattern.size <= RESP_PATTERN_SIZE_MAX);
	for (uint32_t at = 0; at < pattern.size; at++) {
		if (pattern.at[at] == '*' || pattern.at[at] == '?' || pattern.at[at] == '[')
			return 0;
		at += pattern.at[at] == '\\' && at + 1 < pattern.size;
		room[size++] = pattern.at[at];
	}
	return size;
}

/* Returns whether the pattern can match a name that has TAIL_SIZE or more bytes behind 'kept'. Only
 * the elements before the first star can rule that out, because a star can take all kept bytes.
 */
static bool may_match_some_end(struct resp_word kept, struct resp_word pattern)
{
	uint32_t at = 0, count = 0;

	for (; at < pattern.size && pattern.at[at] != '*'; count++) {
		const bool is_known = count < kept.size;

		if (!takes(pattern, &at, is_known ? kept.at[count] : 0) && is_known)
			return false;
	}
	return at < pattern.size || count >= kept.size + TAIL_SIZE;
}

/* Returns whether the pattern is sure to match each name that has TAIL_SIZE or more bytes behind
 * 'kept'. That holds if it matches 'kept' up to a star, after which it accepts any such end.
 */
static bool matches_every_end(struct resp_word kept, struct resp_word pattern)
{
	uint32_t behind_star = 0;

	for (uint32_t at = 0; at < pattern.size;) {
		const uint8_t first = pattern.at[at];

		takes(pattern, &at, 0);
		if (first != '?')
			behind_star = first == '*' ? at : 0;
	}
	return behind_star > 0 && pattern.size - behind_star <= TAIL_SIZE &&
	       resp_key_matches(kept, (struct resp_word){ pattern.at, behind_star });
}

static enum resp_key_match match_shortened(uint8_t database, struct resp_word stored,
					   struct resp_word pattern)
{
	const struct resp_word listed = resp_key_listed(stored);
	const struct resp_word kept = { listed.at, listed.size - TAIL_SIZE };
	uint8_t name[RESP_PATTERN_SIZE_MAX], room[WIRE_KEY_SIZE_MAX];
	struct resp_word literal = { name, 0 };

	if (!may_match_some_end(kept, pattern))
		return RESP_KEY_DIFFERS;
	literal.size = read_literal(pattern, name);
	if (literal.size == 0)
		return matches_every_end(kept, pattern) ? RESP_KEY_MATCHES : RESP_KEY_UNDECIDED;
	/* The pattern spells out a whole name, so the digest decides. */
	return resp_word_compare(resp_key_build(database, literal, room), stored) == 0
		       ? RESP_KEY_MATCHES
		       : RESP_KEY_DIFFERS;
}

enum resp_key_match resp_key_match_stored(uint8_t database, struct resp_word stored,
					  struct resp_word pattern)
{
	if (resp_key_is_shortened(stored))
		return match_shortened(database, stored, pattern);
	return resp_key_matches(resp_key_listed(stored), pattern) ? RESP_KEY_MATCHES
								  : RESP_KEY_DIFFERS;
}
