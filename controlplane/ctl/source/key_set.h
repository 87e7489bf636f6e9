/* SPDX-License-Identifier: BSD-3-Clause */
/* Remembers what a copy has done with each key. It keeps only digests of 96 bits, so a key takes 21
 * to 43 bytes, and 64 while the set grows.
 */
#ifndef CONTROLPLANE_CTL_SOURCE_KEY_SET_H
#define CONTROLPLANE_CTL_SOURCE_KEY_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct key_note {
	/* This is never 0 in a note that is in use. */
	uint64_t digest;
	uint32_t more_digest;
	/* The key was last offered by the source with this number, which counts from 1. */
	uint16_t source;
	bool was_in_cluster;
	bool is_copied;
};

/* It is all zero at first, and the owner frees 'notes'. */
struct key_set {
	struct key_note *notes;
	size_t count;
	size_t capacity;
};

/* Returns the key's note, which is valid until the next call. It adds a blank one if there is none,
 * or returns NULL without memory. Keys with another 'space' are other keys.
 */
struct key_note *key_set_note(struct key_set *set, uint32_t space, const void *key, size_t size);

/* Makes all notes as they were before any source was read. */
void key_set_forget_sources(struct key_set *set);

#endif
