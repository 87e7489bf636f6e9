/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks all of a section before any of its records is used. */
#include "controlplane/snapshot/kept_format.h"

#include "storage/base/prng.h"

/* A cluster never changes the way in which it places keys, so its id stands for that too. */
uint64_t kept_make_file_id(uint64_t cluster_id)
{
	return prng_digest(cluster_id, KEPT_VERSION);
}

/* The file is never synced, so a power cut can leave zeros in it. Such a file has to go as well. */
bool kept_magic_read(FILE *file)
{
	static const char zeros[KEPT_MAGIC_SIZE];
	char magic[KEPT_MAGIC_SIZE];
	const size_t size = fread(magic, 1, sizeof(magic), file);

	return !ferror(file) &&
	       (memcmp(magic, KEPT_MAGIC, size) == 0 || memcmp(magic, zeros, size) == 0);
}

static bool read_records(struct kept_section *section)
{
	const struct snapshot_section *head = &section->head;

	if (head->count > KEPT_RECORD_COUNT_MAX ||
	    !sync_records_read(section->contents, head->size, section->records, head->count))
		return false;
	for (uint32_t i = 0; i < head->count; i++) {
		if (section->records[i].is_flush || section->records[i].is_tombstone)
			return false;
	}
	return true;
}

bool kept_section_read(FILE *file, uint64_t id, struct kept_section *section)
{
	struct snapshot_section *head = &section->head;
	uint8_t bytes[SNAPSHOT_SECTION_HEAD_SIZE];

	if (fread(bytes, sizeof(bytes), 1, file) != 1 || !snapshot_section_read(head, bytes) ||
	    head->file != id || head->size > KEPT_CONTENTS_SIZE_MAX ||
	    fread(section->contents, 1, head->size, file) != head->size ||
	    !snapshot_section_is_whole(bytes, section->contents, head->size))
		return false;
	if (head->kind == SNAPSHOT_CHANGES)
		return head->size == sizeof(struct kept_end);
	return head->kind == SNAPSHOT_ITEMS ? read_records(section) : head->size == 0;
}
