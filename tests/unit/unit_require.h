/* SPDX-License-Identifier: BSD-3-Clause */
/* A check for fixtures that also run outside of CUnit. */
#ifndef TESTS_UNIT_REQUIRE_H
#define TESTS_UNIT_REQUIRE_H

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

/* Prints 'text' and aborts unless 'what' is true. */
static inline void require(bool what, const char *text)
{
	if (!what) {
		fprintf(stderr, "%s: %s\n", __BASE_FILE__, text);
		abort();
	}
}

#endif
