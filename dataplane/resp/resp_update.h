/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs the commands that need a key's value as an optimistic transaction, which is called an
 * update. It reads the key, changes a working copy, and writes that back by CAS. A conflict starts
 * it again, so the commands are atomic.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_RESP_RESP_UPDATE_H
#define DATAPLANE_RESP_RESP_UPDATE_H

#include "dataplane/resp/resp_state.h"

/*      BEGIN -> READ -> [READ_PARTS] -> RUN -> WRITE -> STORING or WRITE_PARTS
 *        ^                               |                  |
 *        +-------------------------------+------------------+   after a conflict, or for new slots
 *
 * A core has one update for each key. The reply slots that wait when a round begins share its read
 * and its write, so a hot key costs two round trips for many commands. A write whose outcome is
 * unknown is never repeated.
 *
 * After a conflict, the read reserves the key at its owner until the write.
 *
 * A round is tentative if it works on a value that may be wrong. Either it has guessed the item and
 * skipped the read, or its reserving read has not waited for the replicas. Such a round gives no
 * reply until its conditional write has succeeded. That proves that the owner had this version, and
 * that the replicas have it, because they get a partition's writes in order. A new owner never
 * reuses a version, so the write fails there if a failover has lost the value. If the round has
 * nothing to write, or its write is refused, its slots run again on a confirmed value.
 *
 * Each task of a RENAME gets an update of its own, because the key's common update may be waiting
 * for that RENAME's reservation. Such an update either reads or writes, and reports a conflict to
 * its task.
 */

/* An update has at most so many bytes. At worst there is one for each reply slot. */
#define RESP_UPDATE_SIZE 768u
#define RESP_UPDATES_SIZE ((uint64_t)FRONT_SLOTS_MAX * RESP_UPDATE_SIZE)
/* Few updates usually run, so small commands may borrow this much of the memory planned for them.
 */
#define RESP_UPDATES_BORROWED_SIZE (RESP_UPDATES_SIZE / 2)

/* Queues the reply slot in the update of 'key', which runs its tasks and is created if need be.
 * 'key' is from resp_key_stored(). The session waits until the slot is done.
 */
void resp_update_join(struct resp_slot *slot, struct resp_word key);

/* The reply slot's client has left. If the reply slot waits in an update, that update drops it
 * before its next round.
 */
void resp_update_note_closed(const struct resp_slot *slot);

/* Runs all updates that are ready. This is turn() of struct front_dialect. */
enum front_awaits resp_updates_run(struct front_host *host);

/* Frees all updates of a host that ends. Their reply slots are not touched. */
void resp_updates_destroy(struct front_host *host);

#endif
