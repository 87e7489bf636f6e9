/* SPDX-License-Identifier: BSD-3-Clause */
/* The entry points of a target that plays stories. The target includes this once, and defines the two constants. */
#ifndef TESTS_FUZZ_STORY_TARGET_H
#define TESTS_FUZZ_STORY_TARGET_H

#include "tests/fuzz/fuzz_story.h"

extern const struct fuzz_steps target_steps;
extern const bool target_has_peers;

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc, (void)argv;
	fuzz_eal_init();
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct fuzz_node node;

	fuzz_node_begin(&node, target_has_peers);
	fuzz_story_play(&node, data, size, &target_steps);
	fuzz_node_end(&node);
	return 0;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t size_max, unsigned seed)
{
	return fuzz_story_mutate(data, size, size_max, seed, &target_steps);
}

size_t LLVMFuzzerCustomCrossOver(const uint8_t *a, size_t a_size, const uint8_t *b, size_t b_size,
				 uint8_t *out, size_t size_max, unsigned seed)
{
	return fuzz_story_cross(a, a_size, b, b_size, out, size_max, seed, &target_steps);
}

#endif
