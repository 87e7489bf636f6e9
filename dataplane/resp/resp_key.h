/* SPDX-License-Identifier: BSD-3-Clause */
/* Maps the keys of Redis' databases to stored keys, and matches patterns. A stored key has 1 to 250
 * bytes.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_RESP_RESP_KEY_H
#define DATAPLANE_RESP_RESP_KEY_H

#include "dataplane/resp/resp_parser.h"
#include "dataplane/wire/wire_keys.h"
#include "storage/memory/database.h"

/* A key of database n is stored behind the bytes 0xff and n. A key of database 0 is stored as it
 * is, so that all other clients share it, unless it is empty or begins with 0xff. What would be
 * longer than 250 bytes becomes its first 217, 0xff and the key's SHA-256.
 */
#define RESP_DATABASES DATABASE_COUNT
#define RESP_KEY_MARK DATABASE_MARK
#define RESP_PATTERN_SIZE_MAX 512u
/* A shortened key keeps this many bytes, among them the two of its database if it has those. */
constexpr uint32_t RESP_KEY_KEPT_SIZE = 217;
/* Every shortened key keeps at least this many bytes of its name. */
constexpr uint32_t RESP_KEY_KNOWN_SIZE_MIN = RESP_KEY_KEPT_SIZE - 2;

struct resp_word resp_key_build(uint8_t database, struct resp_word key,
				uint8_t room[WIRE_KEY_SIZE_MAX]);

static inline bool resp_key_is_stored_as_is(uint8_t database, struct resp_word key)
{
	return database == 0 && key.size - 1 < WIRE_KEY_SIZE_MAX && key.at[0] != RESP_KEY_MARK;
}

/* Returns the key as it is stored: 'key' itself, or bytes in 'room'. */
static inline struct resp_word resp_key_stored(uint8_t database, struct resp_word key,
					       uint8_t room[WIRE_KEY_SIZE_MAX])
{
	if (resp_key_is_stored_as_is(database, key))
		return key;
	return resp_key_build(database, key, room);
}

/* Returns whether the stored key has the form of a shortened one. A client may also have chosen
 * such a name itself.
 */
static inline bool resp_key_is_shortened(struct resp_word stored)
{
	return stored.size == WIRE_KEY_SIZE_MAX && stored.at[RESP_KEY_KEPT_SIZE] == RESP_KEY_MARK;
}

/* Returns the name under which a stored key is listed. Commands with that name reach the key, also
 * if it was shortened.
 */
struct resp_word resp_key_listed(struct resp_word stored);

/* Makes 'request' select the keys of the database that begin as the pattern does. Its prefix is
 * written to 'room'.
 */
void resp_key_select(struct wire_keys *request, uint8_t database, struct resp_word pattern,
		     uint8_t room[WIRE_KEY_SIZE_MAX]);

/* Returns whether the key matches the glob pattern. Patterns have *, ?, [a-c], [^a] and \ before a
 * byte that stands for itself. The time is at most the product of both sizes.
 */
bool resp_key_matches(struct resp_word key, struct resp_word pattern);

enum [[nodiscard]] resp_key_match {
	RESP_KEY_DIFFERS,
	RESP_KEY_MATCHES,
	/* The answer depends on the end of a shortened key, which is not stored. */
	RESP_KEY_UNDECIDED,
};

/* Matches the pattern against the name that the client has given to a stored key of 'database'. The
 * pattern has at most RESP_PATTERN_SIZE_MAX bytes.
 */
enum resp_key_match resp_key_match_stored(uint8_t database, struct resp_word stored,
					  struct resp_word pattern);

#endif
