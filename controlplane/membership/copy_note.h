/* SPDX-License-Identifier: BSD-3-Clause */
/* What the owner of a partition and the node that takes a copy of it tell each other about that copy. */
#ifndef CONTROLPLANE_MEMBERSHIP_COPY_NOTE_H
#define CONTROLPLANE_MEMBERSHIP_COPY_NOTE_H

#include <stdint.h>

/* Numbers are on the wire: never change one. */
enum copy_note_kind {
	COPY_NOTE_INVITE = 1, /* owner: take this copy; kind_of_copy, epoch, change, items, bytes */
	COPY_NOTE_READY = 2,  /* backup: send it; 'kind_of_copy' is an enum sync_way */
	COPY_NOTE_DECLINE = 3, /* backup: does not take it; reason */
	COPY_NOTE_DISMISS = 4, /* owner: no entry counts on it any more, drop it */
	COPY_NOTE_HOLDING =
		5, /* backup: has it; answered with DISMISS or RELEASE if it is not sent any more; with an epoch, by SERVING too */
	COPY_NOTE_RESUME =
		6, /* new owner: go on with what you have, as this copy; epoch, version */
	/* former owner: serves no more, take the partition; 'obstacle' is an enum copy_release */
	COPY_NOTE_RELEASE = 7,
	/* target of a move, whose number is 'copy': hand the partition over. It has the epoch once the
	 * target's table has the swap.
	 */
	COPY_NOTE_WANT = 8,
	COPY_NOTE_CANCEL = 9,   /* target of a move: no longer; obstacle */
	COPY_NOTE_SERVING = 10, /* new owner: epoch */
	COPY_NOTE_SEARCH =
		11, /* who would take the partition empty, or misses a backup: do you have any data? */
	COPY_NOTE_NOTHING = 12, /* the answer, if it is no */
	/* About an instance, not a partition: 'copy' is its id, 'version' its generation, 'items'
	 * the asker's time.
	 */
	COPY_NOTE_POLL = 13, /* do you reach it? 'obstacle' is an enum copy_link */
	COPY_NOTE_REACHED = 14,
	COPY_NOTE_UNREACHED = 15,
	COPY_NOTE_ABSTAINED = 16, /* reaches neither it nor the asker on the data network */
	/* owner, in answer to WANT: obstacle. While the move waits behind other copies, 'bytes' counts
	 * all that the owner has sent.
	 */
	COPY_NOTE_STATUS = 17,
	/* owner, to the target of a move: ask for the next epoch. A backup also gets the entry's epoch
	 * and change.
	 */
	COPY_NOTE_BID = 18,
	COPY_NOTE_PROMISED = 19, /* migration target: a majority has promised it */
	COPY_NOTE_HAND_OVER =
		20, /* owner: serves no more, claim it if you have this; version, items, digest */
	COPY_NOTE_KIND_COUNT,
};

/* The numbers are on the wire. */
enum copy_kind {
	COPY_BACKUP = 1, /* a backup whose items come by a full sync */
	COPY_MOVE_TARGET =
		2, /* likewise, in a cluster without backups: it is to be the owner, and no reply waits for it */
};

/* What the asker of a poll says about its own link to the instance. The numbers are on the wire. */
enum copy_link {
	COPY_LINK_DOUBTED = 0,
	COPY_LINK_NO_DATA = 1, /* The data network has carried nothing for seconds. */
	COPY_LINK_DEAD = 2,    /* The bus is silent, too. */
};

/* Why an owner has let go. The numbers are on the wire. */
enum copy_release {
	COPY_RELEASE_HAND_OVER = 0,
	COPY_RELEASE_SICK = 1, /* The former owner asks to be left out, as in a failover. */
};

enum copy_reason {
	COPY_REASON_NONE = 0,
	COPY_REASON_BUSY = 1,      /* later perhaps */
	COPY_REASON_NO_MEMORY = 2, /* there is none for it */
};

struct copy_note {
	enum copy_note_kind kind;
	uint32_t partition;
	uint32_t epoch; /* of the owner */
	uint64_t
		copy; /* its number, drawn by the owner for each that it begins, or that of a search; never 0 */
	enum copy_reason reason;
	uint32_t change;  /* of the owner's newest entry: only later ones are about this copy */
	uint64_t version; /* of the partition's last write */
	uint64_t items;
	uint64_t bytes;
	uint32_t kind_of_copy; /* enum copy_kind, or what a newer release has */
	uint32_t obstacle;     /* enum migration_reason, likewise */
	uint64_t digest;
	/* An invitation has the result of recovery_newest_save() here. */
	uint64_t saved_version;
};

#endif
