/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes a section of FILE.kept, which the product only reads. */
#ifndef TESTS_UNIT_UNIT_KEPT_FILE_H
#define TESTS_UNIT_UNIT_KEPT_FILE_H

#include "controlplane/snapshot/kept_format.h"

static inline bool unit_write_kept_section(FILE *file, const struct kept_section *section)
{
	uint8_t bytes[SNAPSHOT_SECTION_HEAD_SIZE];

	snapshot_section_seal(bytes, &section->head, section->contents);
	return fwrite(bytes, sizeof(bytes), 1, file) == 1 &&
	       fwrite(section->contents, 1, section->head.size, file) == section->head.size;
}

#endif
