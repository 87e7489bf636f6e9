/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements EVAL, EVALSHA and SCRIPT. A script runs atomically on the working copy of one key.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_SCRIPT_H
#define DATAPLANE_RESP_RESP_SCRIPT_H

#include "dataplane/resp/resp_state.h"

/* One run may allocate so many bytes, plus four times the size of the largest value. */
#define RESP_SCRIPT_SPARE_SIZE (1u << 20)

#define RESP_ARGUMENTS_MAX 1000u

static inline struct resp_reply resp_script_too_many_arguments(void)
{
	return resp_refusal(FRONT_REFUSAL_MISSING, "ERR a script may have at most 1000 arguments");
}

void resp_script_init(struct front_host *host);

/* Whether resp.scripts lets this client use scripts. */
bool resp_script_is_allowed(const struct front_session *front);

/* Sets '*key' to the key of a queued EVAL or EVALSHA, or to NULL if it names none or EXEC will
 * refuse it. It asks for time to compile the source, and returns false if it has to wait.
 */
bool resp_script_find_key(struct front_session *front, const struct resp_command *command,
			  const struct resp_word **key);

/* Whether one of the functions below has done nothing, because its script takes long to compile.
 * The caller asks for time again and repeats the call. That turn is one of FRONT_OVERTIME, in which
 * the compilation has no limit.
 */
bool resp_script_is_put_off(const struct resp_reply *reply);

/* The next three need time from front_time_ask(), and count what they use. This one answers SCRIPT.
 */
struct resp_reply resp_script_manage(struct resp_session *session,
				     const struct resp_command *command);

/* Fills a zeroed task for EVAL or EVALSHA. If the command is refused, or names no key and so runs
 * at once, the task gets its reply and no key.
 */
void resp_script_prepare(struct resp_session *session, const struct resp_command *command,
			 struct resp_task *task);

/* Runs the task's script, and returns its reply. A script that fails leaves the working copy as it
 * was, except for 'missing_size' and an invalidation.
 */
struct resp_reply resp_script_run(struct front_session *front, const struct resp_task *task,
				  bool is_resp3, struct resp_working_copy *working);

#endif
