/* SPDX-License-Identifier: BSD-3-Clause */
/* Defines what a command does to one key, which is called its action. Every action can run on a
 * working copy of the key. Simple ones also have a shortcut: one operation of the UDP protocol.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_ACTION_H
#define DATAPLANE_RESP_RESP_ACTION_H

#include "dataplane/resp/resp_verb.h"
#include "dataplane/resp/resp_working_copy.h"

/* Applies any action but EVAL to the working copy, and returns its reply. A string that the reply
 * does not own is valid only until the next action.
 */
struct resp_reply resp_action_apply(const struct resp_action *action,
				    struct resp_working_copy *working);

/* Fills in 'op', which has only its key, so that this one operation carries out the action. Its
 * value may be put into 'numbers'. Returns false if no operation can.
 */
bool resp_action_shortcut(const struct resp_action *action, struct wire_request_op *op,
			  uint8_t numbers[16]);

/* Returns the client's reply for the answer to an operation of resp_action_shortcut(). Returns
 * RESP_NOTHING if the operation did nothing because the value is large or no number, or the node is
 * full.
 */
struct resp_reply resp_action_conclude(const struct resp_action *action,
				       const struct wire_reply_op *answer);

/* The reply of a command for strings that has found a hash, or the other way round. */
struct resp_reply resp_action_wrong_type(const struct resp_action *action);

#endif
