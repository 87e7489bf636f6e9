/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells what `godwitctl import --from` has done, or with --check what it would do. */
#ifndef CONTROLPLANE_CTL_SOURCE_COPY_REPORT_H
#define CONTROLPLANE_CTL_SOURCE_COPY_REPORT_H

#include "controlplane/ctl/command.h"

struct copy_report {
	bool is_check;
	/* Some keys stay in the source by a prefix or a database, and its commands may be for those. */
	bool is_partial;
	bool may_have_sentinel;
	uint64_t copied;
	/* The cluster had so many of the copied keys before. */
	uint64_t replaced;
	uint64_t kept;
	uint64_t expired;
	uint64_t left_out;
	/* The cluster has so many keys that were not copied. With 'deletes', an import deletes them. */
	uint64_t surplus;
	bool deletes;
	bool lacks_room;

	/* These objects count keys by the reason for leaving them out, and by how they were changed. */
	json_t *obstacles;
	json_t *changes;
	/* See struct source. */
	json_t *other_databases;
	json_t *commands;
};

/* Returns CTL_NO if a key was left out, or if the check has found a certain obstacle. */
enum ctl_exit copy_report_print(const struct copy_report *report, struct ctl *ctl);

#endif
