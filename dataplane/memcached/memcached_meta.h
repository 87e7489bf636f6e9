/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses the flags of meta commands. Wrong flags get memcached's errors.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_META_H
#define DATAPLANE_MEMCACHED_MEMCACHED_META_H

#include "dataplane/memcached/memcached_command.h"
#include "dataplane/memcached/memcached_number.h"

/* Parses the flags of a meta command into 'command', whose verb and key are set. A key in base64 is
 * decoded into 'key', which has room for it. Returns an error line, or NULL on success.
 */
const char *memcached_meta_read(struct memcached_command *command,
				const struct memcached_word *flags, uint32_t count, uint8_t *key);

#endif
