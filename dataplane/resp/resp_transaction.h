/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds the state machine of MULTI, EXEC, DISCARD and WATCH. No queued command runs before EXEC,
 * and none runs if one was refused.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_TRANSACTION_H
#define DATAPLANE_RESP_RESP_TRANSACTION_H

#include "dataplane/resp/resp_state.h"

/*      NONE --MULTI--> QUEUING --a command--> CHECKING --its keys are allowed--> QUEUING
 *
 * In an open transaction, a wrong command leads to FAILED, and one that Godwit cannot run leads to
 * DECLINED. EXEC and DISCARD always lead back to NONE.
 */

#define RESP_QUEUED_MAX 100000u

/* A transaction may queue at most so many scripts, because they run without a pause. INFO counts as
 * one.
 */
#define RESP_QUEUED_SCRIPTS_MAX 100u

/* Drops the commands of an open transaction, so that its EXEC fails. */
void resp_transaction_fail(struct resp_session *session);

/* Runs MULTI, EXEC or DISCARD. Returns RESP_NOTHING if the reply of EXEC follows later. */
struct resp_reply resp_transaction_control(struct resp_session *session, uint8_t verb);

/* Runs WATCH. Later commands wait until the key's version has been read. Returns false if it must
 * be called again.
 */
bool resp_transaction_watch(struct resp_session *session, const struct resp_command *command);

/* Returns RESP_NOTHING if the command may be queued. Returns an error if the transaction
 * is full, or the command cannot run in one.
 */
struct resp_reply resp_transaction_check_limits(struct resp_session *session,
						const struct resp_command *command);

/* Appends a command of 'size' bytes. QUEUED is sent only after resp_transaction_check_last(), which
 * may have to wait to compile a script.
 */
bool resp_transaction_queue(struct resp_session *session, struct resp_command *command,
			    size_t size);

/* Declines the transaction if its last command names a second key where only one is allowed.
 * Returns false if it has to wait.
 */
bool resp_transaction_check_last(struct resp_session *session);

/* Whether a transaction is open, and holds no command or part of one. */
bool resp_transaction_is_empty(const struct resp_session *session);

/* Declines a command that Redis would carry out, together with its transaction if one is open. The
 * command is queued, or its beginning is in the session's 'text'. The error becomes
 * 'pending_reply'.
 */
void resp_transaction_decline(struct resp_session *session, const struct resp_rule *rule,
			      struct resp_reply error);

/* Declines the commands of an EXEC, or a single copied command, and takes over their memory. */
void resp_transaction_decline_batch(struct resp_session *session, struct resp_command *commands,
				    bool is_transaction, struct resp_reply error);

/* For a client that accepts errors only from EXEC, this replaces a pending error by QUEUED. EXEC
 * can repeat only a constant text, so any other becomes a general one.
 */
void resp_transaction_defer_error(struct resp_session *session);

/* Frees the queued commands, and forgets the watched key. */
void resp_transaction_end(struct resp_session *session);

#endif
