/* SPDX-License-Identifier: BSD-3-Clause */
/* Memory for commands, values and replies. All of it counts against the front's memory in transit. */
#ifndef DATAPLANE_FRONT_FRONT_BLOCK_H
#define DATAPLANE_FRONT_FRONT_BLOCK_H

#include "dataplane/front/front_session.h"

/* Works as realloc() does, within the limit of the last stage. */
void *front_block_resize(struct front_host *host, void *block, size_t size);
/* Returns zeroed memory, or NULL. */
void *front_block_take(struct front_host *host, size_t size);
/* Accepts NULL. */
void front_block_free(struct front_host *host, const void *block);

/* From now on the block counts under that enum front_kind. A new block counts as FRONT_SPARE. Accepts NULL. */
void front_block_assign(struct front_host *host, const void *block, uint8_t kind);
/* Accepts NULL. */
uint32_t front_block_size(const void *block);
/* Returns its enum front_kind. Accepts NULL. */
uint8_t front_block_kind(const void *block);

/* Returns the memory of a wish that the pool has granted, and 'more' bytes beside it, or NULL. The
 * control thread has limits of its own, and passes no host to this and to front_block_free().
 */
void *front_block_of_wish(struct front_host *host, const struct front_wish *wish, uint32_t more);

/* Whether the block has at least 'size' bytes for its user. Accepts NULL. */
bool front_block_holds(const void *block, size_t size);

#endif
