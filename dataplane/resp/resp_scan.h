/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements SCAN, KEYS, DBSIZE, FLUSHDB and FLUSHALL, which visit the partitions of the whole
 * cluster. They share the thread's time with other clients.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_SCAN_H
#define DATAPLANE_RESP_RESP_SCAN_H

#include "dataplane/resp/resp_state.h"

/* Bytes that the command's scan takes beside the keys that it finds. */
size_t resp_scan_size(const struct resp_command *command);

/* Bytes that the scan holds now. Accepts NULL. */
uint64_t resp_scan_held_size(const struct resp_scan *scan);

/* Creates the session's 'scan' for the command, and returns RESP_NOTHING. Returns an error if the
 * command is invalid or forbidden, or memory is lacking.
 */
struct resp_reply resp_scan_create(struct resp_session *session,
				   const struct resp_command *command);

/* Takes the answers that have come, and asks for more. Returns the reply, or RESP_NOTHING while the
 * scan goes on.
 */
struct resp_reply resp_scan_run(struct resp_scan *scan);

/* Frees a scan for which no answer will come any more. Accepts NULL. */
void resp_scan_destroy(struct resp_scan *scan);

/* Whether the scan must be polled, because others use all datagrams, or the memory for its reply. */
bool resp_scan_is_starved(const struct resp_scan *scan);

#endif
