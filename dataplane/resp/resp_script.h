/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements EVAL, EVALSHA and SCRIPT. A script runs atomically on the working copy of one key.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_SCRIPT_H
#define DATAPLANE_RESP_RESP_SCRIPT_H

#include "dataplane/resp/resp_state.h"

/* One run of a script may allocate so many bytes, plus four times the largest value's size. */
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

/* Returns whether 'reply' means that a script was not run because it takes long to compile. The
 * caller then calls front_time_ask() and tries again, and that compilation has no time limit.
 */
bool resp_script_is_put_off(const struct resp_reply *reply);

/* Runs SCRIPT LOAD, EXISTS or FLUSH, and returns the reply. front_time_ask() must have granted
 * time, and the time used is charged to the session.
 */
struct resp_reply resp_script_manage(struct resp_session *session,
				     const struct resp_command *command);

/* Fills a zeroed task for EVAL or EVALSHA. If the command is refused, or names no key and so runs
 * at once, the task gets its reply and no key. front_time_ask() must have granted time.
 */
void resp_script_prepare(struct resp_session *session, const struct resp_command *command,
			 struct resp_task *task);

/* Runs the task's script, and returns its reply. front_time_ask() must have granted time. A failed
 * script's changes are undone, but it may set the working copy's 'missing_size', and a cache may
 * delete the key.
 */
struct resp_reply resp_script_run(struct front_session *front, const struct resp_task *task,
				  bool is_resp3, struct resp_working_copy *working);

#endif
