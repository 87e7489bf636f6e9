/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a client learn the outcome of a write after a failover. Backups keep the owner's answers,
 * and RECALL asks the next owner for them. A write that is reported as not executed is barred from
 * running later.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_QUERY_H
#define DATAPLANE_REPLICATION_REPLICATION_QUERY_H

#include "dataplane/replication/replication_state.h"

/* Sends the backups the 'answer' to operation 'i' of the batch, if that was a write. For each
 * operation of a request that writes, in order.
 */
void replication_query_note(const struct core *core, struct request *request, uint32_t i,
			    const uint8_t *answer);
/* Executes operation 'i' of the batch, a RECALL. */
void replication_query_answer(struct core *core, struct request *request, uint32_t i);
/* Returns whether a write may be forwarded to the partition's owner. It may not just after this
 * node has lost the partition, because its client may already have sent it anew.
 */
bool replication_query_may_forward(const struct core *core, uint32_t partition);

#endif
