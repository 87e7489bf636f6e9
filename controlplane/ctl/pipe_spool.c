/* SPDX-License-Identifier: BSD-3-Clause */
/* A pass reads the file, then the newest piece from memory, and then the pipe. */
#include "controlplane/ctl/pipe_spool.h"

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
};

static uint64_t measure_space(int file)
{
	struct statfs disk;
	struct rlimit limit;

	if (file < 0 || fstatfs(file, &disk) != 0 || disk.f_type == TMPFS_MAGIC ||
	    getrlimit(RLIMIT_FSIZE, &limit) != 0)
		return 0;
	return MIN(disk.f_bavail * (uint64_t)disk.f_bsize / 2, limit.rlim_cur);
}

/* The folder /tmp may be in memory. */
const char *pipe_spool_folder(void)
{
	const char *folder = getenv("TMPDIR");

	return folder && folder[0] ? folder : "/var/tmp";
}

/* Some file systems of containers lack O_TMPFILE. */
int pipe_spool_open_file(void)
{
	char path[PATH_MAX];
	int file;

	snprintf(path, sizeof(path), "%s/godwit-XXXXXX", pipe_spool_folder());
	file = mkostemp(path, O_CLOEXEC);
	if (file >= 0)
		unlink(path);
	return file;
}

struct pipe_spool *pipe_spool_create(int pipe)
{
	struct pipe_spool *spool = sodium_init() < 0 ? NULL : calloc(1, sizeof(*spool));

	if (!spool)
		return NULL;
	spool->pipe = pipe;
	spool->file = pipe_spool_open_file();
	spool->file_size_max = measure_space(spool->file);
	crypto_stream_chacha20_keygen(spool->key);
	return spool;
}

void pipe_spool_destroy(struct pipe_spool *spool)
{
	if (spool && spool->file >= 0)
		close(spool->file);
	free(spool);
}

/* Encrypts or decrypts into 'spool->piece'. The nonce is the piece's offset. */
static void apply_cipher(struct pipe_spool *spool, const uint8_t *from, uint64_t offset)
{
	crypto_stream_chacha20_xor(spool->piece, from, PIECE_SIZE, (uint8_t *)&offset, spool->key);
}

static bool save_newest(struct pipe_spool *spool)
{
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

ssize_t pipe_spool_read(struct pipe_spool *spool, uint8_t *bytes, size_t size)
{
	const bool is_in_file = spool->at < spool->file_size;
	const size_t within = spool->at % PIECE_SIZE;

	if (spool->at == spool->file_size + spool->newest_size)
		return spool->is_last_pass ? read(spool->pipe, bytes, size)
					   : read_and_keep(spool, bytes, size);
	if (is_in_file && within == 0) {
		if (pread(spool->file, spool->piece, PIECE_SIZE, (off_t)spool->at) != PIECE_SIZE) {
			errno = EIO;
			return -1;
		}
		apply_cipher(spool, spool->piece, spool->at);
	}
	size = MIN(size, (is_in_file ? PIECE_SIZE : spool->newest_size) - within);
	memcpy(bytes, (is_in_file ? spool->piece : spool->newest) + within, size);
	spool->at += size;
	return (ssize_t)size;
}

void pipe_spool_rewind(struct pipe_spool *spool, bool is_last_pass)
{
	spool->at = 0;
	spool->is_last_pass = is_last_pass;
}
