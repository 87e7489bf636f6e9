/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a pipe be read several times, by keeping its bytes in a temporary file.
 *
 * The file is in $TMPDIR or /var/tmp. It has no name, is encrypted under a key that ends with the
 * process, and takes half of the free space at most. A file system in memory is used only on request,
 * because a node may need that memory.
 * Without room no byte is lost: the last pass still gets them all.
 *
 * Thread safety: one thread at a time uses a spool.
 */
#ifndef CONTROLPLANE_CTL_PIPE_SPOOL_H
#define CONTROLPLANE_CTL_PIPE_SPOOL_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct pipe_spool;

const char *pipe_spool_folder(void);

/* Borrows the pipe. Returns NULL without memory. */
struct pipe_spool *pipe_spool_create(int pipe, bool may_use_memory);
/* It accepts NULL. */
void pipe_spool_destroy(struct pipe_spool *spool);

enum pipe_spool_place { PIPE_SPOOL_NOWHERE, PIPE_SPOOL_IN_MEMORY, PIPE_SPOOL_ON_DISK };
enum pipe_spool_place pipe_spool_place(const struct pipe_spool *spool);

/* Works like pread() on the bytes that have been kept. */
ssize_t pipe_spool_read_at(struct pipe_spool *spool, uint8_t *bytes, size_t size, uint64_t at);
/* Works like read(). Before the last pass, it fails with ENOSPC where it could not keep more. */
ssize_t pipe_spool_read(struct pipe_spool *spool, uint8_t *bytes, size_t size);
/* Begins another pass. */
void pipe_spool_rewind(struct pipe_spool *spool, bool is_last_pass);

#endif
