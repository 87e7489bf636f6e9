/* SPDX-License-Identifier: BSD-3-Clause */
/* Copies no more than the head of the snapshot lets expect. */
#include "controlplane/ctl/bulk/snapshot_spool.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controlplane/ctl/bulk/pipe_spool.h"
#include "storage/snapshot/snapshot_format.h"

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

static ssize_t read_copy(void *context, uint8_t *bytes, size_t size, uint64_t at)
{
	return pipe_spool_read_at(context, bytes, size, at);
}

/* Returns 0 or an errno. */
static int fill_copy(struct snapshot_input *copy)
{
	uint64_t size_max = UINT64_MAX;
	uint8_t piece[PIECE_SIZE];
	bool has_head = false;
	ssize_t got = 0;

	while (copy->size <= size_max &&
	       (got = pipe_spool_read(copy->context, piece, PIECE_SIZE)) > 0) {
		copy->size += (uint64_t)got;
		if (has_head || copy->size < PIECE_SIZE)
			continue;
		got = read_copy(copy->context, piece, PIECE_SIZE, 0);
		size_max = got > 0 ? size_max_of(piece, (size_t)got) : 0;
		has_head = true;
	}
	return got < 0 ? errno : 0;
}

/* A folder in memory is used too, with a warning, because a snapshot is also read where no node runs. */
static enum ctl_exit copy_to_file(struct snapshot_spool *spool, struct ctl *ctl, int pipe)
{
	struct pipe_spool *kept = pipe_spool_create(pipe, true);
	int error;

	if (!kept)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	spool->copy = (struct snapshot_input){ .read = read_copy, .context = kept };
	spool->input = &spool->copy;
	if (pipe_spool_place(kept) == PIPE_SPOOL_IN_MEMORY)
		command_fail(ctl, CTL_OK,
			     "warning: the copy of the pipe in %s takes memory, which a node may "
			     "need; set TMPDIR to a directory on a disk",
			     pipe_spool_folder(kept));
	error = pipe_spool_place(kept) == PIPE_SPOOL_NOWHERE ? ENOSPC : fill_copy(&spool->copy);
	if (error == ENOSPC)
		return command_fail(ctl, CTL_ERROR,
				    "cannot copy the snapshot from the pipe to %s: set TMPDIR to a "
				    "writable directory with twice its size free, or name the file",
				    pipe_spool_folder(kept));
	return error == 0
		       ? CTL_OK
		       : command_fail(ctl, CTL_ERROR, "cannot read the pipe: %s", strerror(error));
}

enum ctl_exit snapshot_spool_open(struct snapshot_spool *spool, struct ctl *ctl, const char *name)
{
	bool is_input = strcmp(name, "-") == 0 || strcmp(name, "/dev/stdin") == 0;
	enum ctl_exit code;
	struct stat about;
	int from;

	*spool = (struct snapshot_spool){ .path = is_input ? "/dev/stdin" : name };
	if (stat(spool->path, &about) != 0 ||
	    (!S_ISFIFO(about.st_mode) && !S_ISSOCK(about.st_mode)))
		return CTL_OK;
	if (is_input)
		return copy_to_file(spool, ctl, STDIN_FILENO);
	from = open(name, O_RDONLY | O_CLOEXEC);
	if (from < 0)
		return command_fail(ctl, CTL_ERROR, "%s: it cannot be opened: %s", name,
				    strerror(errno));
	code = copy_to_file(spool, ctl, from);
	close(from);
	return code;
}

void snapshot_spool_close(struct snapshot_spool *spool)
{
	pipe_spool_destroy(spool->copy.context);
}
