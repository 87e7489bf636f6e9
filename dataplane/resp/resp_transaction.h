/* SPDX-License-Identifier: BSD-3-Clause */
/* Is described by its header. */
#ifndef DATAPLANE_RESP_RESP_TRANSACTION_H
#define DATAPLANE_RESP_RESP_TRANSACTION_H

#include "dataplane/resp/resp_state.h"

/*      NONE --MULTI--> QUEUING --a command--> CHECKING --its keys are allowed--> QUEUING
 *
 * In an open transaction, a wrong command leads to FAILED, and one that Godwit cannot run leads to
 * DECLINED. EXEC and DISCARD always lead back to NONE.
 */

#define RESP_QUEUED_MAX 100000u

/* The scripts of a transaction run without a pause, so they are fewer. INFO counts as one. */
#define RESP_QUEUED_SCRIPTS_MAX 100u

/* Drops the commands of an open transaction, so that its EXEC fails. */
void resp_transaction_fail(struct resp_session *session);

struct resp_reply resp_transaction_control(struct resp_session *session, uint8_t verb);

/* The answer to its operation brings the version, so later commands wait for it. */
bool resp_transaction_watch(struct resp_session *session, const struct resp_command *command);

/* Returns RESP_NOTHING if the transaction can hold one more such command. */
struct resp_reply resp_transaction_check_limits(struct resp_session *session,
						const struct resp_rule *rule);

/* go_on() checks the command's keys and tells its reply, because a script may have to wait for that check. */
bool resp_transaction_queue(struct resp_session *session, struct resp_command *command,
			    size_t size);

/* Declines the transaction if its last command names a key too many. False: it has to wait. */
bool resp_transaction_check_last(struct resp_session *session);

bool resp_transaction_is_empty(const struct resp_session *session);

/* Declines a command that Redis would carry out, and its transaction. The command is queued, or is in the session's 'text' as far as it has
 * come. go_on() tells the reply.
 */
void resp_transaction_decline(struct resp_session *session, const struct resp_rule *rule,
			      struct resp_reply error);

/* Declines the commands of an EXEC, or a single lasting command. It takes them. */
void resp_transaction_decline_batch(struct resp_session *session, struct resp_command *commands,
				    bool is_transaction, struct resp_reply error);

/* EXEC can repeat only a constant text. The others name a command or a limit of transactions. */
void resp_transaction_defer_error(struct resp_session *session);

void resp_transaction_end(struct resp_session *session);

#endif
