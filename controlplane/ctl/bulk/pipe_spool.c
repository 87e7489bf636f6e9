/* SPDX-License-Identifier: BSD-3-Clause */
/* A pass reads the file, then the newest piece from memory, and then the pipe. */
#include "controlplane/ctl/bulk/pipe_spool.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "controlplane/util/file_system.h"

#define PIECE_SIZE 65536u
/* The file is written out at this interval. Unwritten pages count against the memory limit of a
 * container, which a node may share, and the kernel cannot free them at once.
 */
#define UNWRITTEN_SIZE_MAX (4u << 20)

struct pipe_spool {
	int pipe;
	int file;
	const char *folder;
	enum pipe_spool_place place;
	uint8_t key[crypto_stream_chacha20_KEYBYTES];
	uint64_t file_size_max;
	/* The file has only whole pieces. */
	uint64_t file_size;
	/* The present pass has read so many of the kept bytes. */
	uint64_t at;
	/* These bytes follow those of the file. */
	size_t newest_size;
	uint8_t newest[PIECE_SIZE];
	/* This piece is on its way to or from the file. */
	uint8_t piece[PIECE_SIZE];
	/* If 'piece' is in clear, it ends at this offset of the file. Otherwise this is 0. */
	uint64_t piece_end;
};

/* Some file systems of containers lack O_TMPFILE. */
static int open_nameless_file(const char *folder)
{
	char path[PATH_MAX];
	int file;

	snprintf(path, sizeof(path), "%s/godwit-XXXXXX", folder);
	file = mkostemp(path, O_CLOEXEC);
	if (file >= 0)
		unlink(path);
	return file;
}

/* Makes the spool's file in 'folder'. Returns 0, -EMEDIUMTYPE for a folder in memory, or -errno. */
static int use_folder(struct pipe_spool *spool, const char *folder, bool may_use_memory)
{
	struct statfs disk;
	struct rlimit limit;
	bool is_in_memory;

	if (statfs(folder, &disk) != 0 || getrlimit(RLIMIT_FSIZE, &limit) != 0)
		return -errno;
	is_in_memory = file_system_is_in_memory(&disk);
	if (is_in_memory && !may_use_memory)
		return -EMEDIUMTYPE;
	spool->file = open_nameless_file(folder);
	if (spool->file < 0)
		return -errno;
	spool->folder = folder;
	spool->place = is_in_memory ? PIPE_SPOOL_IN_MEMORY : PIPE_SPOOL_ON_DISK;
	spool->file_size_max = MIN(disk.f_bavail * (uint64_t)disk.f_bsize / 2, limit.rlim_cur);
	return 0;
}

/* A TMPDIR that cannot be written is the user's mistake, so no other disk is filled in its place.
 * The folder /tmp is often in memory. In a container with a read-only root, the working directory
 * is the volume.
 */
static void choose_folder(struct pipe_spool *spool, bool may_use_memory)
{
	const char *named = getenv("TMPDIR");
	const bool is_named = named && named[0];

	spool->file = -1;
	spool->folder = is_named ? named : "/var/tmp";
	if (is_named && use_folder(spool, named, may_use_memory) != -EMEDIUMTYPE)
		return;
	if (use_folder(spool, "/var/tmp", may_use_memory) != 0)
		use_folder(spool, ".", may_use_memory);
}

struct pipe_spool *pipe_spool_create(int pipe, bool may_use_memory)
{
	struct pipe_spool *spool = sodium_init() < 0 ? NULL : calloc(1, sizeof(*spool));

	if (!spool)
		return NULL;
	spool->pipe = pipe;
	choose_folder(spool, may_use_memory);
	crypto_stream_chacha20_keygen(spool->key);
	return spool;
}

void pipe_spool_destroy(struct pipe_spool *spool)
{
	if (spool && spool->file >= 0)
		close(spool->file);
	free(spool);
}

enum pipe_spool_place pipe_spool_place(const struct pipe_spool *spool)
{
	return spool->place;
}

const char *pipe_spool_folder(const struct pipe_spool *spool)
{
	return spool->folder;
}

/* Encrypts or decrypts into 'spool->piece'. The nonce is the piece's offset. */
static void apply_cipher(struct pipe_spool *spool, const uint8_t *from, uint64_t offset)
{
	crypto_stream_chacha20_xor(spool->piece, from, PIECE_SIZE, (uint8_t *)&offset, spool->key);
}

static bool save_newest(struct pipe_spool *spool)
{
	spool->piece_end = 0;
	apply_cipher(spool, spool->newest, spool->file_size);
	if (spool->file_size + PIECE_SIZE > spool->file_size_max ||
	    pwrite(spool->file, spool->piece, PIECE_SIZE, (off_t)spool->file_size) != PIECE_SIZE) {
		errno = ENOSPC;
		return false;
	}
	spool->file_size += PIECE_SIZE;
	spool->newest_size = 0;
	if (spool->file_size % UNWRITTEN_SIZE_MAX == 0)
		sync_file_range(spool->file, 0, 0,
				SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
	return true;
}

static ssize_t read_and_keep(struct pipe_spool *spool, uint8_t *bytes, size_t size)
{
	ssize_t got;

	if (spool->newest_size == PIECE_SIZE && !save_newest(spool))
		return -1;
	got = read(spool->pipe, bytes, MIN(size, PIECE_SIZE - spool->newest_size));
	if (got > 0) {
		memcpy(spool->newest + spool->newest_size, bytes, (size_t)got);
		spool->newest_size += (size_t)got;
		spool->at += (size_t)got;
	}
	return got;
}

ssize_t pipe_spool_read_at(struct pipe_spool *spool, uint8_t *bytes, size_t size, uint64_t at)
{
	const bool is_in_file = at < spool->file_size;
	const size_t within = at % PIECE_SIZE;
	const uint64_t start = at - within;

	if (at >= spool->file_size + spool->newest_size)
		return 0;
	if (is_in_file && spool->piece_end != start + PIECE_SIZE) {
		spool->piece_end = 0;
		if (pread(spool->file, spool->piece, PIECE_SIZE, (off_t)start) != PIECE_SIZE) {
			errno = EIO;
			return -1;
		}
		apply_cipher(spool, spool->piece, start);
		spool->piece_end = start + PIECE_SIZE;
	}
	size = MIN(size, (is_in_file ? PIECE_SIZE : spool->newest_size) - within);
	memcpy(bytes, (is_in_file ? spool->piece : spool->newest) + within, size);
	return (ssize_t)size;
}

ssize_t pipe_spool_read(struct pipe_spool *spool, uint8_t *bytes, size_t size)
{
	ssize_t got;

	if (spool->at == spool->file_size + spool->newest_size)
		return read_and_keep(spool, bytes, size);
	got = pipe_spool_read_at(spool, bytes, size, spool->at);
	spool->at += (uint64_t)MAX(got, 0);
	return got;
}

void pipe_spool_rewind(struct pipe_spool *spool)
{
	spool->at = 0;
}
