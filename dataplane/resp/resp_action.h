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

/* Carries out any action but EVAL. A string that the reply does not own is borrowed until the next
 * action.
 */
struct resp_reply resp_action_apply(const struct resp_action *action,
				    struct resp_working_copy *working);

/* Fills in 'op', which has only its key, so that this one operation carries out the action. Its
 * value may be put into 'numbers'. Returns false if no operation can.
 */
bool resp_action_shortcut(const struct resp_action *action, struct wire_request_op *op,
			  uint8_t numbers[16]);

/* Turns the answer to that operation into the reply. RESP_NOTHING means that nothing was changed,
 * because the value is large or no number, or the node is full.
 */
struct resp_reply resp_action_conclude(const struct resp_action *action,
				       const struct wire_reply_op *answer);

/* The reply of a command for strings that has found a hash, or the other way round. */
struct resp_reply resp_action_wrong_type(const struct resp_action *action);

#endif
