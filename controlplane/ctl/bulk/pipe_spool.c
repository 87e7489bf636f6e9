/* SPDX-License-Identifier: BSD-3-Clause */
/* A pass reads the file, then the newest piece from memory, and then the pipe. */
#include "controlplane/ctl/bulk/pipe_spool.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/vfs.h>
#include <unistd.h>

#define PIECE_SIZE 65536u

struct pipe_spool {
	int pipe;
	int file;
	enum pipe_spool_place place;
	uint8_t key[crypto_stream_chacha20_KEYBYTES];
	uint64_t file_size_max;
	/* The file has only whole pieces. */
	uint64_t file_size;
	/* The present pass has read so many of the kept bytes. */
	uint64_t at;
	bool is_last_pass;
	/* These bytes follow those of the file. */
	size_t newest_size;
	uint8_t newest[PIECE_SIZE];
	/* This piece is on its way to or from the file. */
	uint8_t piece[PIECE_SIZE];
	/* If 'piece' is in clear, it ends at this offset of the file. Otherwise this is 0. */
	uint64_t piece_end;
};

static void measure_space(struct pipe_spool *spool, bool may_use_memory)
{
	struct statfs disk;
	struct rlimit limit;

	if (spool->file < 0 || fstatfs(spool->file, &disk) != 0 ||
	    getrlimit(RLIMIT_FSIZE, &limit) != 0 || (disk.f_type == TMPFS_MAGIC && !may_use_memory))
		return;
	spool->place = disk.f_type == TMPFS_MAGIC ? PIPE_SPOOL_IN_MEMORY : PIPE_SPOOL_ON_DISK;
	spool->file_size_max = MIN(disk.f_bavail * (uint64_t)disk.f_bsize / 2, limit.rlim_cur);
}

/* The folder /tmp may be in memory. */
const char *pipe_spool_folder(void)
{
	const char *folder = getenv("TMPDIR");

	return folder && folder[0] ? folder : "/var/tmp";
}

/* Some file systems of containers lack O_TMPFILE. */
static int open_nameless_file(void)
{
	char path[PATH_MAX];
	int file;

	snprintf(path, sizeof(path), "%s/godwit-XXXXXX", pipe_spool_folder());
	file = mkostemp(path, O_CLOEXEC);
	if (file >= 0)
		unlink(path);
	return file;
}

struct pipe_spool *pipe_spool_create(int pipe, bool may_use_memory)
{
	struct pipe_spool *spool = sodium_init() < 0 ? NULL : calloc(1, sizeof(*spool));

	if (!spool)
		return NULL;
	spool->pipe = pipe;
	spool->file = open_nameless_file();
	measure_space(spool, may_use_memory);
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
		return spool->is_last_pass ? read(spool->pipe, bytes, size)
					   : read_and_keep(spool, bytes, size);
	got = pipe_spool_read_at(spool, bytes, size, spool->at);
	spool->at += (uint64_t)MAX(got, 0);
	return got;
}

void pipe_spool_rewind(struct pipe_spool *spool, bool is_last_pass)
{
	spool->at = 0;
	spool->is_last_pass = is_last_pass;
}
