/* SPDX-License-Identifier: BSD-3-Clause */
/* Bytes in, commands out: memcached's binary protocol. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_BINARY_PARSER_H
#define DATAPLANE_MEMCACHED_MEMCACHED_BINARY_PARSER_H

#include "dataplane/memcached/memcached_parser.h"

/* The part of memcached_parse() for a connection that speaks it; 'command' is cleared.
 *
 * Every length is judged by the header alone, before anything waits for the body. A request that breaks the protocol becomes a MEMCACHED_QUIT with
 * a status: where the next one begins is not known.
 */
size_t memcached_binary_parse(struct memcached_parser *parser, const uint8_t *bytes, size_t size,
			      struct memcached_command *command);

#endif
