/* SPDX-License-Identifier: BSD-3-Clause */
/* What messages about snapshots advise. */
#ifndef CONTROLPLANE_SNAPSHOT_SNAPSHOT_ADVICE_H
#define CONTROLPLANE_SNAPSHOT_SNAPSHOT_ADVICE_H

#include <errno.h>

#define SNAPSHOT_IMPORT_ADVICE                                                                     \
	"godwitctl snapshot export FILE | godwitctl import --keep, which adds missing keys, "      \
	"even deleted ones. Without --keep it overwrites newer values"

/* What to do about a save that has failed with 'error', which is -errno. */
static inline const char *snapshot_remedy(int error)
{
	switch (-error) {
	case ENOSPC:
	case EDQUOT:
		return "make room on the disk";
	case EACCES:
	case EPERM:
		return "let the node's user write to the directory with chown or chmod";
	case EROFS:
		return "mount the disk for writing, or name the directory in the unit's "
		       "ReadWritePaths=";
	case ENOENT:
	case ENOTDIR:
		return "create the directory again";
	case EMEDIUMTYPE:
		return "put the directory on a disk, because it is in memory, which is short";
	case EFBIG:
		return "raise the node's limit of file size";
	case ENOMEM:
	case EAGAIN:
	case EMFILE:
	case ENFILE:
		return "raise the node's limits of memory, threads and open files";
	default:
		return "check the disk, and that no other program uses the directory";
	}
}

#endif
