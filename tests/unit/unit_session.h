/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers a HELLO without encryption in one call, for tests that need a session. */
#ifndef TESTS_UNIT_UNIT_SESSION_H
#define TESTS_UNIT_UNIT_SESSION_H

#include "dataplane/session/session.h"

static inline enum session_hello_result session_hello(struct session_table *table,
						      const struct session_greeting *greeting,
						      uint64_t now_ms,
						      struct session_answer *answer)
{
	enum session_hello_result result =
		session_challenge(table, greeting, false, now_ms, answer);

	return result == SESSION_GRANTED ? session_grant(table, greeting, false, now_ms, answer)
					 : result;
}

#endif
