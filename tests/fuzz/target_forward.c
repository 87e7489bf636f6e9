/* SPDX-License-Identifier: BSD-3-Clause */
/* A node among others: FORWARD and its reply, partitions that are parked, refused and change their owners. */
#include "tests/fuzz/fuzz_story_target.h"

const bool target_has_peers = true;

const struct fuzz_steps target_steps = {
	10,
	{
		FUZZ_STEP_REQUEST,
		FUZZ_STEP_REQUEST,
		FUZZ_STEP_FORWARD,
		FUZZ_STEP_FORWARD,
		FUZZ_STEP_FORWARD_REPLY,
		FUZZ_STEP_ACCESS,
		FUZZ_STEP_ADVANCE,
		FUZZ_STEP_ARP,
		FUZZ_STEP_ROTATE,
		FUZZ_STEP_HELLO,
	},
};
