/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses memcached's binary protocol into commands. It allocates nothing.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_BINARY_PARSER_H
#define DATAPLANE_MEMCACHED_MEMCACHED_BINARY_PARSER_H

#include "dataplane/memcached/memcached_parser.h"

/* Parses one binary request into the zeroed 'command'. Returns the bytes consumed, or 0 if more
 * must arrive first. All lengths are checked before the body is awaited. A malformed request
 * becomes a MEMCACHED_QUIT with an error status, because the next one could not be found.
 */
size_t memcached_binary_parse(struct memcached_parser *parser, const uint8_t *bytes, size_t size,
			      struct memcached_command *command);

#endif
