/* SPDX-License-Identifier: BSD-3-Clause */
/* The step makes any calls on one key atomic: it reads the key, runs them on its image, and writes that back if the key has not changed. */
#ifndef DATAPLANE_RESP_RESP_STEP_H
#define DATAPLANE_RESP_RESP_STEP_H

#include "dataplane/resp/resp_state.h"

/*      BEGIN -> READ -> [READ_PARTS] -> RUN -> WRITE -> STORING or WRITE_PARTS
 *        ^                               |                  |
 *        +-------------------------------+------------------+   after a conflict, and for the entries that have come since
 *
 * A core has one step for each key. The entries that wait when a round begins share its read and its write, so a hot key costs two round
 * trips for many commands. A write whose outcome is unknown is never repeated.
 *
 * After a conflict, the read reserves the key at its owner until the write. A round that can guess the item skips the read.
 *
 * Each call of a RENAME gets a step of its own, because the key's common step may be waiting for
 * that RENAME's reservation. Such a step either reads or writes, and reports a conflict to its call.
 */

/* Bytes of a step at most. There is one for each entry at worst. */
#define RESP_STEP_SIZE 768u
#define RESP_STEPS_SIZE ((uint64_t)FRONT_ENTRIES_MAX * RESP_STEP_SIZE)
/* So many steps are rare, so small commands may borrow this much of their memory. */
#define RESP_STEPS_LOAN_SIZE (RESP_STEPS_SIZE / 2)

/* Lets the step of the stored key carry out the entry's calls. The entry counts as open in its session until it is done. */
void resp_step_join(struct resp_entry *entry, struct resp_word key);

/* The entry's client has left. If the entry waits in a step, that step drops it before its next round. */
void resp_step_note_leaver(const struct resp_entry *entry);

/* Lets the steps go on that can. */
enum front_awaits resp_steps_run(struct front_host *host);

/* Frees all steps of a host that ends. Their entries are not touched. */
void resp_steps_destroy(struct front_host *host);

#endif
