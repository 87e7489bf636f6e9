/* SPDX-License-Identifier: BSD-3-Clause */
/* A value that this node has in its own memory, as the owner or as a backup. */
#ifndef DATAPLANE_OWN_CLIENT_NEAR_VALUE_H
#define DATAPLANE_OWN_CLIENT_NEAR_VALUE_H

#include <sys/uio.h>

#include "dataplane/core/core_state.h"
#include "dataplane/wire/wire_part.h"
#include "storage/large_value.h"

/* Only the owner decides which version a read gets. The bytes of a version never change, so any copy may then supply them.
 *
 * Thread safety: any core. What it finds is valid until the end of its turn.
 */
struct near_value {
	uint32_t count;
	struct item *items[LARGE_PARTS_MAX]; /* whose values are its bytes, in their order */
};

/* Returns whether this node has all bytes of the value that the owner has outlined. */
bool near_value_find(const struct core *core, const uint8_t *key, uint32_t key_size,
		     const struct wire_outline *outline, struct near_value *value);
/* Copies the bytes from 'offset' on to the same offset of 'bytes'. It may copy some earlier ones too. */
void near_value_copy(const struct near_value *value, uint32_t offset, uint8_t *bytes);

static inline struct iovec near_value_piece(const struct near_value *value, uint32_t i)
{
	return (struct iovec){ (void *)(uintptr_t)item_value(value->items[i]),
			       item_value_size(value->items[i]) };
}

#endif
