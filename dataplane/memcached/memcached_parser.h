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
	/* This many further bytes of input belong to a refused command, and are to be discarded. */
	uint64_t skip;
	/* The gat that is being parsed gives its keys this expiry, in seconds or as Unix time. */
	int64_t expiry;
	/* Input is discarded up to the next line feed, because the line was refused. */
	bool skips_line;
	/* The parser is within the list of keys of a get or gat. */
	bool has_keys;
	bool has_key;
	bool wants_cas;
	bool touches;
};

/* This parses one connection's input, and allocates nothing. It returns a get or gat key by key, so
 * their lines may have any length. Any other line must be whole, together with its value.
 */
struct memcached_parser {
	struct memcached_position position;
	/* This is an enum memcached_dialect. */
	uint8_t dialect;
	uint32_t line_size_max;
	/* A value of more bytes than this is skipped, and its command gets 'is_too_large'. */
	uint32_t value_size_max;
	/* After finding a command incomplete, the parser needs this many bytes of input to go on.
	 */
	size_t need;
	/* A key in base64 is decoded into this. */
	uint8_t key[MEMCACHED_KEY_SIZE_MAX];
	char argument[64];
};

void memcached_parser_init(struct memcached_parser *parser, uint32_t line_size_max,
			   uint32_t value_size_max);

/* Parses the next command, and returns the bytes consumed. An incomplete command gets the verb
 * MEMCACHED_NOTHING, and may consume bytes too. The next call must begin with the unconsumed rest.
 */
size_t memcached_parse(struct memcached_parser *parser, const uint8_t *bytes, size_t size,
		       struct memcached_command *command);

/* refresh_certs is answered with this text, unless the node has TLS. */
extern const char memcached_no_tls[];

#endif
