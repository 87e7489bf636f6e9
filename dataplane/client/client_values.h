/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the values of results until the application has read them. Small values share blocks, so
 * that most results need no allocation. It runs in the thread that uses the handle.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_VALUES_H
#define DATAPLANE_CLIENT_CLIENT_VALUES_H

#include <stddef.h>
#include <stdint.h>

#include "dataplane/client/godwit.h"

/* A block holds one or more values. */
struct client_value {
	struct client_value *next;
	uint8_t bytes[];
};

struct client_values {
	/* The next value is copied into this block, behind the first 'used' of its 'size' bytes. */
	struct client_value *open;
	size_t used, size;
	/* These blocks take no further value. */
	struct client_value *closed;
};

/* Returns 'result' with a value that lives in 'values', or GODWIT_NO_MEMORY. A value that fills the
 * block '*whole' is taken from there without a copy; 'whole' may be NULL. Any other is copied to an
 * address that is a multiple of 8. A new block has room for up to 'awaited' further values of that size.
 */
struct godwit_result client_values_keep(struct client_values *values, struct client_value **whole,
					const struct godwit_result *result, size_t awaited);

/* Frees a list of blocks. Accepts NULL. */
void client_values_free(struct client_value *blocks);

void client_values_fini(struct client_values *values);

#endif
