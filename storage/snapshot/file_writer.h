/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes a large file from its start, with little effect on the rest of the machine. */
#ifndef STORAGE_FILE_WRITER_H
#define STORAGE_FILE_WRITER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A file that is not to stay cached bypasses the page cache, where its file system allows that. In a virtual machine, writing through the
 * cache delayed requests on other CPUs by milliseconds (tests/bench/bench_snapshot.sh).
 *
 * Thread safety: none. Functions return 0 or -errno.
 */
struct file_writer {
	int fd;
	bool stays_cached;
	uint64_t size;  /* all that was appended */
	uint64_t given; /* up to here the disk was told to write */
	uint8_t *chunk; /* has the rest; NULL: the page cache has it */
};

/* 'fd' is an empty file, and stays the caller's. */
void file_writer_begin(struct file_writer *writer, int fd, bool stays_cached);
int file_writer_append(struct file_writer *writer, const uint8_t *bytes, size_t size);

/* Each of these two ends the writing; then the file can be used as before. The first writes the rest, without waiting for the disk. The second
 * accepts a writer that has ended, or is all zero.
 */
int file_writer_finish(struct file_writer *writer);
void file_writer_abort(struct file_writer *writer);

/* pwrite() until all is written. */
int file_write_at(int fd, uint64_t at, const uint8_t *bytes, size_t size);

/* Whether an append of so many bytes only goes to the writer's buffer. */
bool file_writer_would_buffer(const struct file_writer *writer, size_t size);

/* Bytes that the file has by now. */
static inline uint64_t file_writer_written(const struct file_writer *writer)
{
	return writer->chunk ? writer->given : writer->size;
}

#endif
