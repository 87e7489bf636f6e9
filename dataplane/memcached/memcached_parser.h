/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses a client's input into memcached's commands. The result does not depend on how the input is
 * cut into reads.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_PARSER_H
#define DATAPLANE_MEMCACHED_MEMCACHED_PARSER_H

#include <stddef.h>

#include "dataplane/memcached/memcached_command.h"

#define MEMCACHED_KEY_SIZE_MAX 250u
/* This is the default limit of a line, including its CRLF. */
#define MEMCACHED_LINE_SIZE_MAX 2048u

/* The first byte of a connection chooses between the text and the binary protocol. */
enum memcached_dialect {
	MEMCACHED_DIALECT_OPEN,
	MEMCACHED_DIALECT_TEXT,
	MEMCACHED_DIALECT_BINARY,
};

/* This is the parser's state between two calls. Restoring a copy of it rewinds the parser. */
struct memcached_position {
	/* So many further bytes are to be discarded. */
	uint64_t skip;
	/* The current gat sets this expiry. */
	int64_t expiry;
	/* After 'skip', the rest of the line is discarded too. */
	bool skips_line;
	/* The parser is within a line of keys, which the next three fields describe. */
	bool has_keys;
	bool has_key;
	bool wants_cas;
	bool touches;
};

/* The parser allocates nothing. It returns a line of keys key by key, so such a line may have any
 * length. Any other line must be whole, together with its value.
 */
struct memcached_parser {
	struct memcached_position position;
	/* This is an enum memcached_dialect. */
	uint8_t dialect;
	uint32_t line_size_max;
	/* A larger value is skipped, and its command gets 'is_too_large'. */
	uint32_t value_size_max;
	/* After MEMCACHED_NOTHING, the next call needs so many bytes to make progress. */
	size_t need;
	/* A key in base64 is decoded into this. */
	uint8_t key[MEMCACHED_KEY_SIZE_MAX];
	char argument[64];
};

void memcached_parser_init(struct memcached_parser *parser, uint32_t line_size_max,
			   uint32_t value_size_max);

/* Reads the next command from the first bytes of 'bytes'; returns how many it took, which may be
 * some for MEMCACHED_NOTHING, too. The rest is to be given again, with what came meanwhile.
 */
size_t memcached_parse(struct memcached_parser *parser, const uint8_t *bytes, size_t size,
		       struct memcached_command *command);

/* refresh_certs is answered with this text, unless the node has TLS. */
extern const char memcached_no_tls[];

#endif
