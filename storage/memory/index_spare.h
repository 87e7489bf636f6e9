/* SPDX-License-Identifier: BSD-3-Clause */
/* The memory that a node holds for the next change of a table. All its indexes share it. */
#ifndef STORAGE_INDEX_SPARE_H
#define STORAGE_INDEX_SPARE_H

#include <stdbool.h>
#include <stdint.h>

struct index;

/* Thread safety: housekeeper only. */
struct index_spare {
	uint64_t bytes;              /* They are borrowed from the items. */
	const struct index *largest; /* This index needs that many, and the others need fewer. */
	const struct index *user;    /* This index is changing a table with them, or it is NULL. */
	uint32_t changes;            /* So many indexes are changing a table, with any memory. */
	bool is_growth_barred; /* The kernel has no memory for larger tables, whatever can be borrowed. */
};

#endif
