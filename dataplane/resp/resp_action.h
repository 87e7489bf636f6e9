/* SPDX-License-Identifier: BSD-3-Clause */
/* What a command does to one key: as a function of the key's working copy, and as a single operation where one will do. */
#ifndef DATAPLANE_RESP_RESP_ACTION_H
#define DATAPLANE_RESP_RESP_ACTION_H

#include "dataplane/resp/resp_verb.h"
#include "dataplane/resp/resp_working_copy.h"

/* Carries out any action but EVAL. A string that the reply does not own is borrowed until the next action. */
struct resp_reply resp_action_apply(const struct resp_action *action,
				    struct resp_working_copy *working);

/* Completes 'op', which has only its key, as the one operation that does the same. Its value may be in 'numbers'. False: there is none. */
bool resp_action_shortcut(const struct resp_action *action, struct wire_request_op *op,
			  uint8_t numbers[16]);

/* The reply by the answer to that operation. RESP_NOTHING: nothing was changed, because the value is large or no number, or the node is full. */
struct resp_reply resp_action_conclude(const struct resp_action *action,
				       const struct wire_reply_op *answer);

/* The reply of a command for strings that has found a hash, or the other way round. */
struct resp_reply resp_action_wrong_type(const struct resp_action *action);

#endif
