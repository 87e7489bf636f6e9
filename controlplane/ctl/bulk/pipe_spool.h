/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a pipe be read several times, by keeping its bytes in a temporary file.
 *
 * The file is in the first of $TMPDIR, /var/tmp and the working directory that is on a disk. A file
 * system in memory is used only on request, because a node may need that memory. The file has no
 * name, is encrypted under a key that ends with the process, and takes half of the free space at most.
 *
 * Thread safety: one thread at a time uses a spool.
 */
#ifndef CONTROLPLANE_CTL_PIPE_SPOOL_H
#define CONTROLPLANE_CTL_PIPE_SPOOL_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct pipe_spool;

/* Borrows the pipe. Returns NULL without memory. */
struct pipe_spool *pipe_spool_create(int pipe, bool may_use_memory);
/* It accepts NULL. */
void pipe_spool_destroy(struct pipe_spool *spool);

enum pipe_spool_place { PIPE_SPOOL_NOWHERE, PIPE_SPOOL_IN_MEMORY, PIPE_SPOOL_ON_DISK };
enum pipe_spool_place pipe_spool_place(const struct pipe_spool *spool);
/* Returns the folder of the file. Without a file, it returns the first one that was tried. */
const char *pipe_spool_folder(const struct pipe_spool *spool);

/* Works like pread() on the bytes that have been kept. */
ssize_t pipe_spool_read_at(struct pipe_spool *spool, uint8_t *bytes, size_t size, uint64_t at);
/* Works like read(). It fails with ENOSPC where it cannot keep more. */
ssize_t pipe_spool_read(struct pipe_spool *spool, uint8_t *bytes, size_t size);
/* Begins another pass. */
void pipe_spool_rewind(struct pipe_spool *spool);

#endif
