/* SPDX-License-Identifier: BSD-3-Clause */
/* A copy is a memfd that is named after its path. One without FD_CLOEXEC has been passed on. */
#include "controlplane/util/pipe_copy.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define MEMFD "/memfd:"
#define PREFIX MEMFD "godwit-pipe:"
#define NAME_SIZE 256u
#define PATH_TAIL_SIZE 200u
/* A longer stream is cut. Its readers have lower limits, so they refuse it. */
#define STREAM_SIZE_MAX (16u << 20)

static void make_name(char name[NAME_SIZE], const char *path)
{
	const size_t size = strlen(path);

	snprintf(name, NAME_SIZE, PREFIX "%zu:%s", size,
		 path + (size > PATH_TAIL_SIZE ? size - PATH_TAIL_SIZE : 0));
}

/* Returns the first descriptor above 'after' whose name begins with 'name', or -1. */
static int find_copy(const char *name, int after)
{
	DIR *folder = opendir("/proc/self/fd");
	const struct dirent *entry;
	int found = -1;

	while (folder && found < 0 && (entry = readdir(folder))) {
		const int fd = (int)strtol(entry->d_name, NULL, 10);
		char link[NAME_SIZE] = "";

		if (fd > after &&
		    /* NOLINTNEXTLINE(clang-analyzer-unix.StdCLibraryFunctions): dirfd() cannot fail here. */
		    readlinkat(dirfd(folder), entry->d_name, link, NAME_SIZE - 1) > 0 &&
		    strncmp(link, name, strlen(name)) == 0)
			found = fd;
	}
	if (folder)
		closedir(folder);
	return found;
}

void pipe_copy_keep(const char *path, const void *bytes, size_t size)
{
	char name[NAME_SIZE];
	int fd;

	make_name(name, path);
	fd = find_copy(name, -1);
	if (fd >= 0)
		close(fd);
	fd = memfd_create(name + strlen(MEMFD), MFD_CLOEXEC);
	if (fd >= 0 && (fchmod(fd, S_IRUSR) != 0 || write(fd, bytes, size) != (ssize_t)size))
		close(fd);
}

int pipe_copy_take(const char *path)
{
	char name[NAME_SIZE];
	struct stat about;
	int fd;

	/* A running node has many descriptors, so a reload of a plain file does not search them. */
	if (path[0] == '/' && !strstr(path, "/fd/") && stat(path, &about) == 0 &&
	    S_ISREG(about.st_mode))
		return -1;
	make_name(name, path);
	fd = find_copy(name, -1);
	if (fd < 0 || fcntl(fd, F_GETFD) != 0)
		return -1;
	fcntl(fd, F_SETFD, FD_CLOEXEC);
	lseek(fd, 0, SEEK_SET);
	return fcntl(fd, F_DUPFD_CLOEXEC, 0);
}

/* Reads and closes 'stream'. Returns another one with the same bytes, or NULL with errno. */
static FILE *replication_feed(const char *path, FILE *stream)
{
	char *bytes = malloc(STREAM_SIZE_MAX);
	const size_t size = bytes ? fread(bytes, 1, STREAM_SIZE_MAX, stream) : 0;
	FILE *copy = bytes && !ferror(stream) ? fmemopen(NULL, size + 1, "w+") : NULL;
	const int error = errno;

	if (copy) {
		pipe_copy_keep(path, bytes, size);
		fwrite(bytes, 1, size, copy);
		fseek(copy, 0, SEEK_SET);
	}
	free(bytes);
	fclose(stream);
	errno = error;
	return copy;
}

FILE *pipe_copy_fopen(const char *path)
{
	const int fd = pipe_copy_take(path);
	struct stat about;
	FILE *file;

	if (fd >= 0)
		return fdopen(fd, "r");
	if (strcmp(path, "-") == 0)
		return replication_feed(path, stdin);
	file = fopen(path, "re");
	if (file && fstat(fileno(file), &about) == 0 && S_ISFIFO(about.st_mode))
		return replication_feed(path, file);
	return file;
}

void pipe_copy_pass_on(void)
{
	for (int fd = find_copy(PREFIX, -1); fd >= 0; fd = find_copy(PREFIX, fd))
		fcntl(fd, F_SETFD, 0);
}
