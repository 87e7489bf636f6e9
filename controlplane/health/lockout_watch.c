/* SPDX-License-Identifier: BSD-3-Clause */
/* Follows one series of denials at a time. */
#include "controlplane/health/lockout_watch.h"

#include <inttypes.h>

constexpr uint32_t BAD_S_MIN = 3;
constexpr uint32_t SPAN_S_MIN = 5;
constexpr uint32_t QUIET_S = 15;

static void add_second(struct lockout_watch *watch, uint64_t denials)
{
	watch->age_s += watch->bad_s > 0;
	if (denials > watch->denials) {
		watch->bad_s++;
		watch->quiet_s = 0;
		watch->is_reported |= watch->bad_s >= BAD_S_MIN && watch->age_s >= SPAN_S_MIN;
	} else if (watch->bad_s > 0 && ++watch->quiet_s == QUIET_S) {
		*watch = (struct lockout_watch){};
	}
	watch->denials = denials;
}

void lockout_watch_look(struct lockout_watch *watch, uint64_t denials, uint64_t self,
			const struct log *log, struct node_health *health)
{
	const bool was_reported = watch->is_reported;

	add_second(watch, denials);
	if (watch->is_reported && !was_reported)
		log_warning(log, "secrets",
			    "keeps denying clients whose secret or user was removed: see godwitctl "
			    "cluster check",
			    "count=%" PRIu64, denials);
	else if (was_reported && !watch->is_reported)
		log_info(log, "secrets",
			 "no longer denies clients whose secret or user was removed",
			 "count=%" PRIu64, denials);
	if (!watch->is_reported || node_ids_has(&health->failing, self))
		return;
	node_ids_add(&health->failing, self);
	health->traits |= NODE_TRAIT_LOCKS_OUT;
}
