/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs the commands for hashes on a key's working copy. wire_hash.h has the stored format. A failed
 * command changes nothing.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_HASH_H
#define DATAPLANE_RESP_RESP_HASH_H

#include "dataplane/resp/resp_verb.h"
#include "dataplane/resp/resp_working_copy.h"

/* Applies a hash command to a working copy that is a hash or absent, and returns the reply. After
 * an error the working copy is unchanged.
 */
struct resp_reply resp_hash_apply(const struct resp_action *action,
				  struct resp_working_copy *working);

/* Returns whether the bytes are a hash in its stored format, with no name twice. */
bool resp_hash_is_valid(struct resp_word packed);

#endif
