/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides for both TCP dialects whether a refused write removes its key.
 *
 * Most cache libraries ignore the error of a write, and would go on reading the old value. So a
 * cache removes the key of a write that would have replaced the value whatever it was. Any other
 * write might have left the value alone, and that value may be another client's lock.
 */
#ifndef DATAPLANE_FRONT_FRONT_REMOVAL_H
#define DATAPLANE_FRONT_FRONT_REMOVAL_H

#include "dataplane/front/front_refusal.h"

struct front_host;

/* What a command would have done to its key. Of several commands, the highest one counts. */
enum front_write {
	/* The command only reads, or what it writes depends on what the key has. */
	FRONT_WRITE_DEPENDS,
	/* It replaces or deletes the value, whatever that was. */
	FRONT_WRITE_REPLACES,
	/* It is memcached's set, after whose refusal that protocol promises a miss. */
	FRONT_WRITE_MEMCACHED_SET,
	FRONT_WRITE_KINDS,
};

/* Whether the caller has to delete the key before it tells the refusal. A write that has waited
 * too long for its turn has the reason FRONT_REFUSAL_SLOW. FRONT_REFUSAL_KINDS is no refusal.
 */
bool front_removes_key(const struct front_host *host, enum front_write write,
		       enum front_refusal_kind reason);

#endif
