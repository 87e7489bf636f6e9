/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses the flags of meta commands. Wrong flags get memcached's errors.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_META_H
#define DATAPLANE_MEMCACHED_MEMCACHED_META_H

#include "dataplane/memcached/memcached_command.h"
#include "dataplane/memcached/memcached_number.h"

/* Fills what the flags say into 'command', whose verb and key are set: GET (mg), SET (ms), DELETE
 * (md), COUNT (ma) or DEBUG (me). A key in base64 is decoded into 'key', which has room for it.
 * NULL, or the line that refuses them.
 */
const char *memcached_meta_read(struct memcached_command *command,
				const struct memcached_word *flags, uint32_t count, uint8_t *key);

#endif
