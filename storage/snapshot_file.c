/* SPDX-License-Identifier: BSD-3-Clause */
/* A temporary file, locked, written, renamed. */
#include "storage/snapshot_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "storage/file_writer.h"

#define SUFFIX ".tmp"
#define LINKS_MAX 16u

struct snapshot_file {
	char path[PATH_MAX];
	char temporary[PATH_MAX];
	int fd; /* of the temporary file; -1 = there is none */
	uint64_t id;
	uint32_t number;
	struct file_writer writer;
};

/* ---- the path ---- */

__attribute__((format(printf, 3, 4))) static int tell(char *problem, int result, const char *format,
						      ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(problem, SNAPSHOT_FILE_PROBLEM_SIZE, format, arguments);
	va_end(arguments);
	return result;
}

/* Makes 'path' the target of the link that it is; a relative one is meant from the link's folder. False: too long. */
static bool follow_link(char path[PATH_MAX], const char *target)
{
	char *slash = strrchr(path, '/');
	size_t folder_size = target[0] == '/' || !slash ? 0 : (size_t)(slash - path) + 1;

	if (folder_size + strlen(target) >= PATH_MAX)
		return false;
	memcpy(path + folder_size, target, strlen(target) + 1);
	return true;
}

static int resolve(char path[PATH_MAX], const char *given, char *problem)
{
	char target[PATH_MAX];

	if (strlen(given) + 40 >= PATH_MAX)
		return tell(problem, -ENAMETOOLONG, "the path is too long");
	strcpy(path, given);
	for (uint32_t i = 0; i < LINKS_MAX; i++) {
		ssize_t size = readlink(path, target, sizeof(target) - 1);

		if (size < 0)
			return 0;
		target[size] = '\0';
		if (!follow_link(path, target))
			break;
	}
	return tell(problem, -ELOOP, "the symbolic link %.100s leads nowhere", given);
}

static void folder_of(char folder[PATH_MAX], const char *path)
{
	const char *slash = strrchr(path, '/');

	if (!slash)
		strcpy(folder, ".");
	else if (slash == path)
		strcpy(folder, "/");
	else
		snprintf(folder, PATH_MAX, "%.*s", (int)(slash - path), path);
}

/* A file that is mounted by itself, as `docker run -v FILE:FILE` does, cannot be replaced. */
static bool is_mount(const char *path)
{
	struct statx about;

	return statx(AT_FDCWD, path, 0, STATX_BASIC_STATS, &about) == 0 &&
	       (about.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

static int check_target(const char *path, char *problem)
{
	struct stat about;

	if (path[0] == '\0' || path[strlen(path) - 1] == '/')
		return tell(problem, -EISDIR, "expected the path of a file, not of a folder");
	if (stat(path, &about) != 0)
		return 0;
	if (S_ISDIR(about.st_mode))
		return tell(problem, -EISDIR, "%.100s is a folder: add the name of a file", path);
	if (!S_ISREG(about.st_mode))
		return tell(problem, -EINVAL, "%.100s is no regular file: choose another path",
			    path);
	if (is_mount(path))
		return tell(problem, -EBUSY,
			    "%.100s is mounted by itself, so that it cannot be replaced: mount its "
			    "folder instead",
			    path);
	return 0;
}

static int check_folder(const char *path, char *problem)
{
	char folder[PATH_MAX];
	struct stat about;

	folder_of(folder, path);
	if (stat(folder, &about) != 0 && errno == ENOENT)
		return tell(problem, -ENOENT, "the folder %.100s does not exist: create it",
			    folder);
	if (access(folder, W_OK | X_OK) != 0)
		return tell(problem, -errno,
			    "cannot write to the folder %.100s: %s; the node's user needs to",
			    folder, strerror(errno));
	return 0;
}

int snapshot_file_check(const char *path, char *problem)
{
	char resolved[PATH_MAX];
	int result = resolve(resolved, path, problem);

	if (result == 0)
		result = check_target(resolved, problem);
	return result == 0 ? check_folder(resolved, problem) : result;
}

/* ---- the temporary file ---- */

/* Whether the file that 'fd' has is still the one of that name. */
static bool is_named(int fd, const char *path)
{
	struct stat own, named;

	return fstat(fd, &own) == 0 && stat(path, &named) == 0 && own.st_ino == named.st_ino &&
	       own.st_dev == named.st_dev;
}

/* A node that ended without finishing left one; one that runs has it locked. Where files cannot be locked, nothing is. */
static int open_temporary(struct snapshot_file *file)
{
	do {
		if (file->fd >= 0)
			close(file->fd);
		file->fd = open(file->temporary, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
		if (file->fd < 0)
			return -errno;
		if (flock(file->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
			close(file->fd);
			file->fd = -1;
			return -EWOULDBLOCK;
		}
	} while (!is_named(file->fd, file->temporary));
	return ftruncate(file->fd, 0) == 0 ? 0 : -errno;
}

/* A disk that is full, or has no room for another file, must not keep a node from starting. */
static int claim(struct snapshot_file *file, char *problem)
{
	int result = open_temporary(file);

	if (result == -EWOULDBLOCK)
		return tell(problem, -EADDRINUSE,
			    "another running node uses this path: give each node its own");
	if (result == 0 || result == -ENOSPC || result == -EDQUOT)
		return 0;
	return tell(problem, result, "cannot create %.100s: %s", file->temporary,
		    strerror(-result));
}

int snapshot_file_open(struct snapshot_file **result, const char *path, char *problem)
{
	struct snapshot_file *file = calloc(1, sizeof(*file));
	int error;

	*result = NULL;
	if (!file)
		return tell(problem, -ENOMEM, "out of memory");
	file->fd = -1;
	error = resolve(file->path, path, problem);
	if (error == 0)
		error = check_target(file->path, problem);
	if (error == 0)
		error = check_folder(file->path, problem);
	snprintf(file->temporary, sizeof(file->temporary), "%.*s" SUFFIX,
		 (int)(PATH_MAX - sizeof(SUFFIX)), file->path);
	if (error == 0)
		error = claim(file, problem);
	if (error != 0) {
		free(file);
		return error;
	}
	*result = file;
	return 0;
}

void snapshot_file_close(struct snapshot_file *file)
{
	if (!file)
		return;
	file_writer_abort(&file->writer);
	if (file->fd >= 0) {
		unlink(file->temporary);
		close(file->fd);
	}
	free(file);
}

const char *snapshot_file_path(const struct snapshot_file *file)
{
	return file->path;
}

/* ---- writing ---- */

int snapshot_file_begin(struct snapshot_file *file, uint64_t id, bool stays_cached)
{
	static const uint8_t no_head[SNAPSHOT_HEAD_SIZE];
	int result = 0;

	if (file->fd < 0)
		result = open_temporary(file);
	if (result != 0)
		return result;
	file->id = id;
	file->number = 0;
	file_writer_begin(&file->writer, file->fd, stays_cached);
	return file_writer_append(&file->writer, no_head, sizeof(no_head));
}

int snapshot_file_append(struct snapshot_file *file, struct snapshot_section *section,
			 uint8_t *contents)
{
	uint64_t span = snapshot_section_span(section->size);

	section->number = file->number++;
	section->file = file->id;
	memset(contents + section->size, 0, SNAPSHOT_ROOM_BEHIND);
	snapshot_section_seal(contents - SNAPSHOT_SECTION_HEAD_SIZE, section, contents);
	return file_writer_append(&file->writer, contents - SNAPSHOT_SECTION_HEAD_SIZE,
				  (size_t)span);
}

uint64_t snapshot_file_size(const struct snapshot_file *file)
{
	return file->writer.size;
}

/* Without it the new name may be gone after a power failure; the file of the old one is then still there. */
static int sync_folder(const char *path)
{
	char folder[PATH_MAX];
	int fd, result;

	folder_of(folder, path);
	fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	result = fsync(fd) == 0 || errno == EINVAL ? 0 : -errno; /* some file systems cannot */
	close(fd);
	return result;
}

/* A second name for the old one, so that there is never none of that name. */
static int keep_old(const struct snapshot_file *file)
{
	char name[PATH_MAX], date[32];
	struct stat about;
	struct tm time;

	if (stat(file->path, &about) != 0)
		return 0;
	strftime(date, sizeof(date), "%Y-%m-%dT%H%M%SZ", gmtime_r(&about.st_mtime, &time));
	if (snprintf(name, sizeof(name), "%s.%s", file->path, date) >= (int)sizeof(name))
		return -ENAMETOOLONG;
	return link(file->path, name) == 0 || errno == EEXIST ? 0 : -errno;
}

int snapshot_file_commit(struct snapshot_file *file, struct snapshot_head *head, bool keeps_old)
{
	uint8_t bytes[SNAPSHOT_HEAD_SIZE];
	int result;

	head->id = file->id;
	head->size = file->writer.size;
	head->head_size = SNAPSHOT_HEAD_SIZE;
	snapshot_head_write(bytes, head);
	result = file_writer_finish(&file->writer);
	if (result == 0)
		result = file_write_at(file->fd, 0, bytes, sizeof(bytes));
	if (result == 0 && fsync(file->fd) != 0)
		result = -errno;
	if (result == 0 && keeps_old)
		result = keep_old(file);
	if (result == 0 && rename(file->temporary, file->path) != 0)
		result = -errno;
	if (result != 0)
		return result;
	close(file->fd);
	file->fd = -1;
	result = sync_folder(file->path);
	open_temporary(file); /* the next one's; without it the next save tries again */
	return result;
}

void snapshot_file_abort(struct snapshot_file *file)
{
	file_writer_abort(&file->writer);
	if (file->fd >= 0 && ftruncate(file->fd, 0) != 0) {
		unlink(file->temporary);
		close(file->fd);
		file->fd = -1;
	}
}

/* ---- changes ---- */

/* Whether the file is still the one with that head: somebody may have put another one in its place. */
static bool is_head_of(int fd, const struct snapshot_head *head)
{
	uint8_t bytes[SNAPSHOT_HEAD_SIZE];
	struct snapshot_head present;

	return pread(fd, bytes, sizeof(bytes), 0) == (ssize_t)sizeof(bytes) &&
	       snapshot_head_read(&present, bytes, sizeof(bytes)) == SNAPSHOT_GOOD &&
	       present.id == head->id;
}

/* Behind all that is there, be it a change that was cut short: readers stop at the first one that is damaged, so it is replaced. */
static uint64_t find_end(int fd, const struct snapshot_head *head)
{
	uint8_t bytes[SNAPSHOT_SECTION_HEAD_SIZE + PARTITION_COUNT_MAX * SNAPSHOT_CHANGE_SIZE];
	struct snapshot_section section;
	uint64_t at = head->size;

	for (;;) {
		ssize_t got = pread(fd, bytes, sizeof(bytes), (off_t)at);

		if (got < (ssize_t)SNAPSHOT_SECTION_HEAD_SIZE ||
		    !snapshot_section_read(&section, bytes) ||
		    section.size + SNAPSHOT_SECTION_HEAD_SIZE > (size_t)got ||
		    !snapshot_section_is_whole(bytes, bytes + SNAPSHOT_SECTION_HEAD_SIZE,
					       section.size))
			return at;
		at += snapshot_section_span(section.size);
	}
}

int snapshot_file_note(const struct snapshot_file *file, const struct snapshot_head *head,
		       const struct snapshot_change *changes, uint32_t count)
{
	uint8_t bytes[SNAPSHOT_SECTION_HEAD_SIZE + PARTITION_COUNT_MAX * SNAPSHOT_CHANGE_SIZE];
	struct snapshot_section section = { .kind = SNAPSHOT_CHANGES,
					    .count = count,
					    .file = head->id };
	uint8_t *contents = bytes + SNAPSHOT_SECTION_HEAD_SIZE;
	int fd = open(file->path, O_RDWR | O_CLOEXEC);
	int result;

	if (fd < 0)
		return -errno;
	if (!is_head_of(fd, head)) {
		close(fd);
		return -ESTALE;
	}
	section.size = snapshot_changes_write(contents, changes, count);
	snapshot_section_seal(bytes, &section, contents);
	result = file_write_at(fd, find_end(fd, head), bytes, snapshot_section_span(section.size));
	if (result == 0 && fdatasync(fd) != 0)
		result = -errno;
	close(fd);
	return result;
}
