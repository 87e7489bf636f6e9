/* SPDX-License-Identifier: BSD-3-Clause */
/* Reports that a node keeps denying clients whose secret or user was removed.
 *
 * Such a client may only try a login now and then, however much it would like to ask. So the
 * denials are judged by how long they last, and not by their share of the requests. A report begins
 * with denials in three seconds that span at least five, and ends after fifteen without any. A
 * client that takes a new secret at its first denials raises none.
 */
#ifndef CONTROLPLANE_HEALTH_LOCKOUT_WATCH_H
#define CONTROLPLANE_HEALTH_LOCKOUT_WATCH_H

#include "controlplane/membership/node_health.h"
#include "controlplane/util/log.h"

/* It begins zeroed. Thread safety: the control thread owns it. */
struct lockout_watch {
	/* The node had denied so many requests at the last look. */
	uint64_t denials;
	/* These count the seconds since the first and the last denial of the present series, and
	 * those of its seconds that had denials. All are 0 without a series.
	 */
	uint32_t age_s;
	uint32_t quiet_s;
	uint32_t bad_s;
	bool is_reported;
};

/* Judges the last second by the node's count of 'denials'. During a report it adds the node 'self'
 * to health->failing, with NODE_TRAIT_LOCKS_OUT unless other failures have put it there already.
 * Call it once a second, after outcome_watch_look().
 */
void lockout_watch_look(struct lockout_watch *watch, uint64_t denials, uint64_t self,
			const struct log *log, struct node_health *health);

#endif
