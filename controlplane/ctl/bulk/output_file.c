/* SPDX-License-Identifier: BSD-3-Clause */
/* The file is written beside its place, and then renamed. */
#include "controlplane/ctl/bulk/output_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* 'older' is NULL if there is no file yet. A symbolic link stays, and its target is replaced. */
static int open_beside(struct output_file *file, const char *name, const struct stat *older)
{
	int fd;

	if (!older)
		snprintf(file->path, sizeof(file->path), "%s", name);
	else if (!realpath(name, file->path))
		return -errno;
	snprintf(file->unfinished, sizeof(file->unfinished), "%s.unfinished-XXXXXX", file->path);
	fd = mkostemp(file->unfinished, O_CLOEXEC);
	if (fd < 0) {
		file->unfinished[0] = '\0';
		return -errno;
	}
	if (older && fchown(fd, older->st_uid, older->st_gid) == 0)
		fchmod(fd, older->st_mode & 0777);
	file->stream = fdopen(fd, "w");
	if (file->stream)
		return 0;
	close(fd);
	return -ENOMEM;
}

int output_file_open(struct output_file *file, const char *name, FILE *standard)
{
	struct stat older;

	*file = (struct output_file){ 0 };
	file->is_standard = strcmp(name, "-") == 0 || strcmp(name, "/dev/stdout") == 0;
	if (file->is_standard) {
		file->stream = standard;
		return 0;
	}
	if (stat(name, &older) != 0)
		return errno == ENOENT ? open_beside(file, name, NULL) : -errno;
	if (S_ISREG(older.st_mode))
		return open_beside(file, name, &older);
	file->stream = fopen(name, "we");
	return file->stream ? 0 : -errno;
}

/* Pipes, and the folders of some file systems, cannot be synced. */
static int sync_if_possible(int fd)
{
	return fsync(fd) == 0 || errno == EINVAL ? 0 : -errno;
}

int output_file_finish(struct output_file *file)
{
	int result, folder;

	if (fflush(file->stream) != 0 || ferror(file->stream))
		return errno ? -errno : -EIO;
	result = sync_if_possible(fileno(file->stream));
	if (result != 0 || !file->unfinished[0])
		return result;
	if (rename(file->unfinished, file->path) != 0)
		return -errno;
	folder = open(dirname(file->unfinished), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	file->unfinished[0] = '\0';
	if (folder < 0)
		return 0; /* its user may write there, but not read */
	result = sync_if_possible(folder);
	close(folder);
	return result;
}

void output_file_close(struct output_file *file)
{
	if (file->stream) {
		__fpurge(file->stream);
		clearerr(file->stream);
	}
	if (file->stream && !file->is_standard)
		fclose(file->stream);
	if (file->unfinished[0])
		unlink(file->unfinished);
}
