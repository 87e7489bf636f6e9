/* SPDX-License-Identifier: BSD-3-Clause */
/* The partitions that have lost items since the operator last accepted that. Each member repeats what it hears, so it outlives any one of them. */
#ifndef CONTROLPLANE_MEMBERSHIP_PARTITION_LOSS_H
#define CONTROLPLANE_MEMBERSHIP_PARTITION_LOSS_H

#include "controlplane/membership/partition_set.h"

/* Bits; their numbers are on the wire: never change one. */
enum loss_cause {
	LOSS_EMPTY = 1,         /* taken without its data */
	LOSS_OLDER_FILE = 2,    /* taken from a snapshot that may lack later writes */
	LOSS_OTHER_CLUSTER = 4, /* a member's snapshot was of another cluster */
	LOSS_FORGOTTEN_VOTE =
		8, /* a majority has crashed, and the copy that is left may have been voted out */
	LOSS_UNFINISHED_MOVE =
		16, /* taken without the other end of its move, which may have served later */
	/* It was taken from a copy that had been left out, and lacks the writes since then. */
	LOSS_OLD_COPY = 32,
};

/* Zeroed at first. Times are Unix milliseconds. Thread safety: none. */
struct partition_loss {
	uint64_t accepted_ms; /* losses up to then are accepted */
	uint64_t last_ms;     /* later than that; 0 = there is no loss, and all below is 0 */
	uint64_t first_ms;
	uint64_t saved_ms; /* of the oldest file, with LOSS_OLDER_FILE */
	uint64_t node;     /* that found the last loss */
	uint32_t causes;   /* enum loss_cause */
	struct partition_set partitions;
};

/* Adds what 'other' says. What either has accepted is left out; a report that also has a later loss counts as a whole. */
void partition_loss_merge(struct partition_loss *loss, const struct partition_loss *other);

bool partition_loss_equals(const struct partition_loss *a, const struct partition_loss *b);

/* Writes the partitions as "3,5-9", with "..." at the end if there are too many. Returns 'text'. */
#define PARTITION_LOSS_TEXT_SIZE 128u
const char *partition_loss_format(const struct partition_loss *loss,
				  char text[PARTITION_LOSS_TEXT_SIZE]);

#endif
