/* SPDX-License-Identifier: BSD-3-Clause */
/* Carries out RENAME, whose two keys may have different owners, as a series of tasks. A failure
 * loses no write.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_RENAME_H
#define DATAPLANE_RESP_RESP_RENAME_H

#include "dataplane/resp/resp_state.h"

/*      reserve both keys -> read the old key -> store the new key -> delete the old key
 *              ^                                        |                    |
 *              +----------------------------------------+--------------------+  on a conflict
 *
 * Other writes of a reserved key wait. Keys are reserved in the order of their names, so that
 * crossing renames do not wait for each other.
 *
 * A reservation can be lost by its time, a move or a failover. These rules hold even then:
 * 1. The reply is OK only if this command has deleted the old key.
 * 2. The old key goes only in the version that was copied, so a failure loses no write.
 * 3. The new key is replaced only in a version that it had before the old one was read, so a slow
 *    RENAME cannot write over the result of a faster one.
 * 4. A RENAME that loses the old key to another client deletes its copy. But if that copy has
 *    replaced a value, it may have replaced the winner's. It then stays, and the outcome is
 *    unknown.
 *
 * The batch has one task, which is used for each phase in turn.
 */

/* Makes the first task of a RENAME. If RENAME is refused, the task gets the error and no key. */
void resp_rename_prepare(const struct resp_session *session, struct resp_batch *batch);

/* Handles the reply of the batch's task. It sets up the next phase, or stores the final reply of
 * RENAME.
 */
void resp_rename_go_on(struct front_host *host, struct resp_batch *batch);

#endif
