/* SPDX-License-Identifier: BSD-3-Clause */
/* O_DIRECT in aligned chunks, or else the page cache with a bound on what it gathers. */
#include "storage/snapshot/file_writer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CHUNK_SIZE (1u << 20)
#define CHUNK_ALIGNMENT 4096u
/* Written and not yet on the disk, about. The kernel would let gigabytes gather, and then all who write to a disk wait. */
#define WINDOW_SIZE (8u << 20)
/* Given to the disk at once. The kernel keeps the CPU meanwhile, so it is little. */
#define STEP_SIZE (256u << 10)

int file_write_at(int fd, uint64_t at, const uint8_t *bytes, size_t size)
{
	while (size > 0) {
		ssize_t done = pwrite(fd, bytes, size, (off_t)at);

		if (done < 0 && errno == EINTR)
			continue;
		if (done <= 0)
			return done < 0 ? -errno : -EIO;
		at += (uint64_t)done;
		bytes += done;
		size -= (size_t)done;
	}
	return 0;
}

static bool set_direct(int fd, bool is_direct)
{
	int flags = fcntl(fd, F_GETFL);

	return flags >= 0 &&
	       fcntl(fd, F_SETFL, is_direct ? flags | O_DIRECT : flags & ~O_DIRECT) == 0;
}

void file_writer_begin(struct file_writer *writer, int fd, bool stays_cached)
{
	*writer = (struct file_writer){ .fd = fd, .stays_cached = stays_cached };
	if (stays_cached)
		return;
	writer->chunk = aligned_alloc(CHUNK_ALIGNMENT, CHUNK_SIZE);
	if (writer->chunk && !set_direct(fd, true))
		file_writer_abort(writer);
}

void file_writer_abort(struct file_writer *writer)
{
	if (!writer->chunk)
		return;
	set_direct(writer->fd, false);
	free(writer->chunk);
	writer->chunk = NULL;
}

int file_writer_finish(struct file_writer *writer)
{
	int result;

	if (!writer->chunk)
		return 0;
	set_direct(writer->fd, false);
	result = file_write_at(writer->fd, writer->given, writer->chunk,
			       writer->size - writer->given);
	file_writer_abort(writer);
	return result;
}

/* Some file systems accept the flag and refuse the write. Then the page cache takes this chunk and all that follows. */
static int write_chunk(struct file_writer *writer)
{
	int result = file_write_at(writer->fd, writer->given, writer->chunk, CHUNK_SIZE);

	if (result == -EINVAL)
		return file_writer_finish(writer);
	writer->given = writer->size;
	return result;
}

/* It is only a hint where the system lacks the call. Any other error is told once: fsync() would not tell it again. */
static int sync_step(int fd, off_t at, unsigned flags)
{
	if (sync_file_range(fd, at, STEP_SIZE, flags) == 0)
		return 0;
	return errno == ENOSYS || errno == EINVAL || errno == ESPIPE ? 0 : -errno;
}

/* Has the disk begin with what is new, and waits for what it was given a window ago. */
static int hurry_disk(struct file_writer *writer)
{
	for (; writer->size - writer->given >= STEP_SIZE; writer->given += STEP_SIZE) {
		off_t old = (off_t)writer->given - WINDOW_SIZE;
		int result = sync_step(writer->fd, (off_t)writer->given, SYNC_FILE_RANGE_WRITE);

		if (result == 0 && old >= 0)
			result = sync_step(writer->fd, old, SYNC_FILE_RANGE_WAIT_BEFORE);
		if (result != 0)
			return result;
		if (old >= 0 && !writer->stays_cached)
			posix_fadvise(writer->fd, old, STEP_SIZE, POSIX_FADV_DONTNEED);
	}
	return 0;
}

bool file_writer_would_buffer(const struct file_writer *writer, size_t size)
{
	return writer->chunk && writer->size - writer->given + size < CHUNK_SIZE;
}

int file_writer_append(struct file_writer *writer, const uint8_t *bytes, size_t size)
{
	int result = 0;

	while (writer->chunk && size > 0 && result == 0) {
		size_t used = writer->size - writer->given;
		size_t taken = size < CHUNK_SIZE - used ? size : CHUNK_SIZE - used;

		memcpy(writer->chunk + used, bytes, taken);
		writer->size += taken;
		bytes += taken;
		size -= taken;
		if (used + taken == CHUNK_SIZE)
			result = write_chunk(writer);
	}
	if (result != 0 || size == 0)
		return result;
	result = file_write_at(writer->fd, writer->size, bytes, size);
	writer->size += size;
	return result == 0 ? hurry_disk(writer) : result;
}
