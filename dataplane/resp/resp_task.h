/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives all tasks of a reply slot a common result, such as a failure. Their earlier replies are
 * freed.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_TASK_H
#define DATAPLANE_RESP_RESP_TASK_H

#include "dataplane/resp/resp_state.h"

bool resp_tasks_only_read(const struct resp_slot *slot);

/* Whether any of the tasks on one key, which begin with 'first', may change it. */
bool resp_tasks_may_write(const struct resp_task *first);

/* Returns whether the slot's tasks, had they run, would have replaced their key whatever its value.
 */
enum front_write resp_tasks_intent(const struct resp_slot *slot);

/* Gives all tasks of the slot the same reply, which must own no memory. */
void resp_tasks_set_replies(struct resp_slot *slot, struct resp_reply reply);

/* Gives the reply slot's tasks their replies for an operation that was not answered. In a cache
 * without copies, a reply slot that only reads finds its key absent.
 */
void resp_tasks_go_unanswered(struct resp_slot *slot, uint8_t outcome);

/* Gives all tasks of the slot the OOM error. The rest of their command or transaction will not wait
 * for memory again.
 */
void resp_tasks_lack_memory(struct resp_slot *slot);

/* Whether the tasks on one key, which begin with 'first', serve only their replies. That holds for
 * all reads but those of RENAME. 'batch' may be NULL.
 */
bool resp_tasks_only_reply(const struct resp_batch *batch, const struct resp_task *first);

/* Frees the replies of the tasks on one key, which begin with 'first'. */
void resp_tasks_drop_replies(struct front_host *host, struct resp_task *first);

#endif
