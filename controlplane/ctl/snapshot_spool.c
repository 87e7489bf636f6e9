/* SPDX-License-Identifier: BSD-3-Clause */
/* Copies no more than the head of the snapshot lets expect. */
#include "controlplane/ctl/snapshot_spool.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controlplane/ctl/pipe_spool.h"
#include "storage/snapshot_format.h"

#define PIECE_SIZE 65536u
/* Bytes of changes that a node may have appended. */
#define APPENDED_SIZE_MAX (64u << 20)

/* Of what is no snapshot the first piece is enough for the reader to say so. */
static uint64_t size_max_of(const uint8_t *start, size_t size)
{
	struct snapshot_head head;

	switch (snapshot_head_read(&head, start, size)) {
	case SNAPSHOT_GOOD:
		return head.size + APPENDED_SIZE_MAX;
	case SNAPSHOT_DAMAGED:
		return UINT64_MAX; /* the disk is the limit */
	default:
		return 0;
	}
}

static bool write_all(int fd, const uint8_t *bytes, size_t size)
{
	while (size > 0) {
		ssize_t written = write(fd, bytes, size);

		if (written < 0)
			return false;
		bytes += written;
		size -= (size_t)written;
	}
	return true;
}

/* False: it could not be written. */
static bool copy(FILE *from, int to)
{
	uint64_t copied = 0, size_max = 0;
	uint8_t piece[PIECE_SIZE];
	size_t size;

	while (copied <= size_max && (size = fread(piece, 1, sizeof(piece), from)) > 0) {
		if (copied == 0)
			size_max = size_max_of(piece, size);
		if (!write_all(to, piece, size))
			return false;
		copied += size;
	}
	return true;
}

static enum ctl_exit copy_to_file(struct snapshot_spool *spool, struct ctl *ctl, FILE *from)
{
	spool->fd = pipe_spool_open_file();
	if (spool->fd < 0 || !copy(from, spool->fd))
		return command_fail(
			ctl, CTL_ERROR,
			"cannot copy the snapshot from the pipe to %s: %s; set TMPDIR to "
			"a folder with room for it",
			pipe_spool_folder(), strerror(errno));
	if (ferror(from))
		return command_fail(ctl, CTL_ERROR, "cannot read the pipe: %s", strerror(errno));
	snprintf(spool->fd_path, sizeof(spool->fd_path), "/proc/self/fd/%d", spool->fd);
	spool->path = spool->fd_path;
	return CTL_OK;
}

enum ctl_exit snapshot_spool_open(struct snapshot_spool *spool, struct ctl *ctl, const char *name)
{
	bool is_input = strcmp(name, "-") == 0 || strcmp(name, "/dev/stdin") == 0;
	enum ctl_exit code;
	struct stat about;
	FILE *from;

	*spool = (struct snapshot_spool){ .path = is_input ? "/dev/stdin" : name, .fd = -1 };
	if (stat(spool->path, &about) != 0 ||
	    (!S_ISFIFO(about.st_mode) && !S_ISSOCK(about.st_mode)))
		return CTL_OK;
	if (is_input)
		return copy_to_file(spool, ctl, stdin);
	from = fopen(name, "re");
	if (!from)
		return command_fail(ctl, CTL_ERROR, "%s: it cannot be opened: %s", name,
				    strerror(errno));
	code = copy_to_file(spool, ctl, from);
	fclose(from);
	return code;
}

void snapshot_spool_close(struct snapshot_spool *spool)
{
	if (spool->fd >= 0)
		close(spool->fd);
}
