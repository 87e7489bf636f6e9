/* SPDX-License-Identifier: BSD-3-Clause */
/* A node by itself and its clients: every kind of datagram, sessions, requests, time. */
#include "tests/fuzz/fuzz_story_target.h"

const bool target_has_peers = false;

const struct fuzz_steps target_steps = {
	10,
	{
		FUZZ_STEP_REQUEST,
		FUZZ_STEP_REQUEST,
		FUZZ_STEP_REQUEST,
		FUZZ_STEP_HELLO,
		FUZZ_STEP_DATAGRAM,
		FUZZ_STEP_REQUEST,
		FUZZ_STEP_FRAME,
		FUZZ_STEP_PING,
		FUZZ_STEP_MAP_REQUEST,
		FUZZ_STEP_ADVANCE,
	},
};
