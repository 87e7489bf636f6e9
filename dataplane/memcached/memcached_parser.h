/* SPDX-License-Identifier: BSD-3-Clause */
/* Bytes in, commands out: memcached's text protocol with its meta commands, or its binary protocol. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_PARSER_H
#define DATAPLANE_MEMCACHED_MEMCACHED_PARSER_H

#include <stddef.h>

#include "dataplane/memcached/memcached_command.h"

#define MEMCACHED_KEY_SIZE_MAX 250u
#define MEMCACHED_LINE_SIZE_MAX 2048u /* by default, with its end */

/* The first byte of a connection chooses. */
enum memcached_dialect {
	MEMCACHED_DIALECT_OPEN,
	MEMCACHED_DIALECT_TEXT,
	MEMCACHED_DIALECT_BINARY,
};

/* Where the parser stands between two calls. A copy of it takes the parser back. */
struct memcached_position {
	uint64_t skip;   /* bytes still to be thrown away */
	int64_t expiry;  /* of gat */
	bool skips_line; /* and then all to the end of a line */
	bool has_keys;   /* a line of keys is not at its end; how it began: */
	bool has_key;
	bool wants_cas;
	bool touches;
};

/* Pure, and without memory of its own. A line of keys is taken key by key, so that it may be as long as it likes; other lines are taken
 * whole, and with their values.
 *
 * Thread safety: belongs to one connection.
 */
struct memcached_parser {
	struct memcached_position position;
	uint8_t dialect; /* enum memcached_dialect */
	uint32_t line_size_max;
	uint32_t value_size_max; /* larger ones are thrown away, and their commands told so */
	size_t need; /* after MEMCACHED_NOTHING: how many bytes there must be for the next call to find more */
	uint8_t key[MEMCACHED_KEY_SIZE_MAX]; /* decoded */
	char argument[64];
};

void memcached_parser_init(struct memcached_parser *parser, uint32_t line_size_max,
			   uint32_t value_size_max);

/* Reads the next command from the first bytes of 'bytes'; returns how many it took, which may be some for MEMCACHED_NOTHING, too. The rest
 * is to be given again, with what came meanwhile.
 */
size_t memcached_parse(struct memcached_parser *parser, const uint8_t *bytes, size_t size,
		       struct memcached_command *command);

/* The text of the command that refresh_certs becomes. */
extern const char memcached_no_tls[];

#endif
