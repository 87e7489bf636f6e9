/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses memcached's binary protocol into commands. It allocates nothing.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_BINARY_PARSER_H
#define DATAPLANE_MEMCACHED_MEMCACHED_BINARY_PARSER_H

#include "dataplane/memcached/memcached_parser.h"

/* Does the work of memcached_parse() for the binary protocol. The caller has zeroed 'command'.
 *
 * All lengths are checked in the header, before the body is awaited. A malformed request becomes a
 * MEMCACHED_QUIT with an error status, because the next one could not be found.
 */
size_t memcached_binary_parse(struct memcached_parser *parser, const uint8_t *bytes, size_t size,
			      struct memcached_command *command);

#endif
