/* SPDX-License-Identifier: BSD-3-Clause */
/* A temporary file, locked, written, renamed. */
#include "storage/snapshot/snapshot_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "storage/snapshot/file_writer.h"

#define SUFFIX ".tmp"
#define LINKS_MAX 16u
/* To get a temporary file while others touch it. */
#define ATTEMPTS_MAX 8u
/* Files of one second that are kept. */
#define NAMESAKES_MAX 1000u
#define ACL_NAME "system.posix_acl_access"
#define ACL_SIZE_MAX 4096u
/* Whoever reads of a directory that cannot be used may not know that a store saves by default. */
#define FOLDER_ADVICE                                                                              \
	". The node saves its items there, so a container needs a volume. Or set "                 \
	"storage.snapshot to another file, or to none to save nothing"

struct snapshot_file {
	char given[PATH_MAX];
	char path[PATH_MAX]; /* where 'given' leads */
	char temporary[PATH_MAX];
	int folder_fd; /* It carries the lock of lock_name(); -1 = there is none. */
	int fd;        /* of the temporary file; -1 = there is none */
	uint64_t id;   /* of that */
	uint32_t number;
	struct file_writer writer;
	bool has_own; /* a snapshot was loaded or written; the next two are of the last one */
	uint64_t own_id;
	struct stat own;
	struct snapshot_aside aside;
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
		return tell(problem, -EISDIR, "expected the path of a file, not of a directory");
	if (stat(path, &about) != 0)
		return 0;
	if (S_ISDIR(about.st_mode))
		return tell(problem, -EISDIR, "%.100s is a directory: add the name of a file",
			    path);
	if (!S_ISREG(about.st_mode))
		return tell(problem, -EINVAL, "%.100s is no regular file: choose another path",
			    path);
	if (is_mount(path))
		return tell(problem, -EBUSY,
			    "%.100s is mounted by itself, so that it cannot be replaced: mount its "
			    "directory instead",
			    path);
	return 0;
}

static int check_folder(const char *path, char *problem)
{
	char folder[PATH_MAX];
	struct stat about;

	folder_of(folder, path);
	if (stat(folder, &about) != 0 && errno == ENOENT)
		return tell(problem, -ENOENT, "the directory %.100s does not exist: create it",
			    folder);
	if (eaccess(folder, W_OK | X_OK) != 0)
		return tell(problem, -errno, "cannot write to the directory %.100s: %s. %s", folder,
			    strerror(errno),
			    errno == EACCES ? "Let the node's user write to it, with chown or chmod"
					    : "Make it writable, or choose another directory");
	return 0;
}

/* 'advice' is added to the problem of a directory. */
static int check_place(char resolved[PATH_MAX], const char *path, const char *advice, char *problem)
{
	int result = resolve(resolved, path, problem);

	if (result == 0)
		result = check_target(resolved, problem);
	if (result != 0)
		return result;
	result = check_folder(resolved, problem);
	if (result != 0)
		snprintf(problem + strlen(problem), SNAPSHOT_FILE_PROBLEM_SIZE - strlen(problem),
			 "%s", advice);
	return result;
}

int snapshot_file_check(const char *path, char *problem)
{
	char resolved[PATH_MAX];

	return check_place(resolved, path, FOLDER_ADVICE, problem);
}

int snapshot_file_check_other(const char *path, char *problem)
{
	char resolved[PATH_MAX];

	return check_place(resolved, path, "", problem);
}

/* ---- whose file it is ---- */

static bool is_same(const struct stat *a, const struct stat *b)
{
	return a->st_ino == b->st_ino && a->st_dev == b->st_dev;
}

/* Whether the file that 'fd' has is still the one of that name. */
static bool is_named(int fd, const char *path)
{
	struct stat own, named;

	return fstat(fd, &own) == 0 && lstat(path, &named) == 0 && is_same(&own, &named);
}

/* Never waits for a FIFO, and never follows a link. */
static int open_as_it_is(const char *path, int flags)
{
	return open(path, flags | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
}

static enum snapshot_outcome read_head(int fd, struct snapshot_head *head)
{
	uint8_t bytes[SNAPSHOT_HEAD_SIZE];
	ssize_t got = pread(fd, bytes, sizeof(bytes), 0);

	return got < 0 ? SNAPSHOT_UNREADABLE : snapshot_head_read(head, bytes, (size_t)got);
}

static bool has_id(int fd, uint64_t id)
{
	struct snapshot_head head;

	return read_head(fd, &head) == SNAPSHOT_GOOD && head.id == id;
}

static bool is_as_left(const struct snapshot_file *file, const struct stat *about)
{
	return is_same(about, &file->own) && about->st_size == file->own.st_size &&
	       about->st_mtim.tv_sec == file->own.st_mtim.tv_sec &&
	       about->st_mtim.tv_nsec == file->own.st_mtim.tv_nsec;
}

/* Of a file that is as it was left. A program can set the time of modification back, but not this one. */
static enum snapshot_presence examine_status(const struct snapshot_file *file,
					     const struct stat *about)
{
	const struct stat *own = &file->own;

	if (about->st_nlink != own->st_nlink || about->st_mode != own->st_mode ||
	    about->st_uid != own->st_uid || about->st_gid != own->st_gid)
		return SNAPSHOT_IS_TOUCHED;
	return about->st_ctim.tv_sec == own->st_ctim.tv_sec &&
			       about->st_ctim.tv_nsec == own->st_ctim.tv_nsec
		       ? SNAPSHOT_IS_INTACT
		       : SNAPSHOT_IS_TOUCHED;
}

static enum snapshot_presence examine(const struct snapshot_file *file, const char *path)
{
	struct stat about;
	bool has_own_id;
	int fd;

	if (lstat(path, &about) != 0)
		return errno == ENOENT ? SNAPSHOT_IS_MISSING : SNAPSHOT_IS_OTHER;
	if (!file->has_own || !S_ISREG(about.st_mode))
		return SNAPSHOT_IS_OTHER;
	fd = open_as_it_is(path, O_RDONLY);
	if (fd < 0 && !is_as_left(file, &about))
		return SNAPSHOT_IS_OTHER;
	if (fd < 0)
		return errno == EACCES ? SNAPSHOT_IS_CHANGED : examine_status(file, &about);
	has_own_id = has_id(fd, file->own_id);
	close(fd);
	if (!has_own_id)
		return SNAPSHOT_IS_OTHER;
	return is_as_left(file, &about) ? examine_status(file, &about) : SNAPSHOT_IS_CHANGED;
}

static bool is_own(enum snapshot_presence presence)
{
	return presence != SNAPSHOT_IS_MISSING && presence != SNAPSHOT_IS_OTHER;
}

/* It looks where the next start would. */
enum snapshot_presence snapshot_file_look(const struct snapshot_file *file)
{
	char path[PATH_MAX], problem[SNAPSHOT_FILE_PROBLEM_SIZE];
	enum snapshot_presence presence;

	if (resolve(path, file->given, problem) != 0)
		return SNAPSHOT_IS_OTHER;
	presence = examine(file, path);
	return is_own(presence) && strcmp(path, file->path) != 0 ? SNAPSHOT_IS_CHANGED : presence;
}

void snapshot_file_adopt(struct snapshot_file *file, int fd, uint64_t id)
{
	file->has_own = fstat(fd, &file->own) == 0;
	file->own_id = id;
}

/* ---- files that are kept ---- */

/* By a link where that works, so that there is never no file of the old name. -EEXIST: another file has 'name'. */
static int add_name(const char *path, const struct stat *about, const char *name)
{
	struct stat other;

	if (lstat(name, &other) == 0)
		return is_same(&other, about) ? 0 : -EEXIST;
	if (link(path, name) == 0)
		return 0;
	return errno != EEXIST && rename(path, name) == 0 ? 0 : -errno;
}

/* A file that this user cannot read may be one, and so may a link. */
static bool may_be_snapshot(const char *path)
{
	struct snapshot_head head;
	enum snapshot_outcome outcome;
	struct stat about;
	int fd;

	if (stat(path, &about) != 0 || !S_ISREG(about.st_mode))
		return false;
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0)
		return true;
	outcome = read_head(fd, &head);
	close(fd);
	return outcome != SNAPSHOT_FOREIGN && outcome != SNAPSHOT_NONE;
}

/* Gives what is at 'path' the name PATH.DATE. It may still have its old name, too. */
static int put_aside(struct snapshot_file *file, const char *path)
{
	char name[PATH_MAX], date[32];
	int result = -EEXIST;
	struct stat about;
	struct tm time;

	if (lstat(path, &about) != 0)
		return errno == ENOENT ? 0 : -errno;
	strftime(date, sizeof(date), "%Y-%m-%dT%H%M%SZ", gmtime_r(&about.st_mtime, &time));
	for (uint32_t i = 1; i <= NAMESAKES_MAX && result == -EEXIST; i++) {
		int size = i == 1 ? snprintf(name, sizeof(name), "%s.%s", file->path, date)
				  : snprintf(name, sizeof(name), "%s.%s-%u", file->path, date, i);

		result = size < (int)sizeof(name) ? add_name(path, &about, name) : -ENAMETOOLONG;
	}
	if (result == 0 && strcmp(name, file->aside.path) != 0) {
		strcpy(file->aside.path, name);
		file->aside.is_snapshot = may_be_snapshot(name);
		file->aside.count++;
	}
	return result;
}

const struct snapshot_aside *snapshot_file_aside(const struct snapshot_file *file)
{
	return &file->aside;
}

/* ---- the temporary file ---- */

/* Where files cannot be locked, none is. */
static bool is_locked_by_another(int fd)
{
	return flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

/* A save that was not finished has no head. 'fd' is -1 if the file cannot be opened. */
static bool is_leftover(const char *path, int fd)
{
	struct snapshot_head head;
	enum snapshot_outcome outcome;
	struct stat about;

	if (lstat(path, &about) != 0 || !S_ISREG(about.st_mode))
		return false;
	if (about.st_size == 0)
		return true;
	outcome = read_head(fd, &head);
	return outcome == SNAPSHOT_FOREIGN || outcome == SNAPSHOT_NONE;
}

/* Frees the name, unless a running node has it. Nothing is truncated: the file may have other names. */
static int clear_temporary(struct snapshot_file *file, bool is_starting)
{
	int fd = open_as_it_is(file->temporary, O_RDWR);
	int result = 0;

	if (fd < 0 && errno == EACCES && is_starting)
		return -EACCES; /* it may be a node's that runs as another user */
	if (fd >= 0 && is_locked_by_another(fd)) {
		result = -EWOULDBLOCK;
	} else if (fd < 0 || is_named(fd, file->temporary)) {
		if (!is_leftover(file->temporary, fd))
			result = put_aside(file, file->temporary);
		if (result == 0 && unlink(file->temporary) != 0 && errno != ENOENT)
			result = -errno;
	}
	if (fd >= 0)
		close(fd);
	return result;
}

static void close_temporary(struct snapshot_file *file)
{
	if (file->fd < 0)
		return;
	if (is_named(file->fd, file->temporary) && is_leftover(file->temporary, file->fd))
		unlink(file->temporary);
	close(file->fd);
	file->fd = -1;
}

/* Always a new one, so that nobody else has it open or has another name for it. */
static int open_temporary(struct snapshot_file *file, bool is_starting)
{
	for (uint32_t i = 0; i < ATTEMPTS_MAX; i++) {
		int fd = open_as_it_is(file->temporary, O_RDWR | O_CREAT | O_EXCL);
		int result = 0;

		if (fd >= 0 && !is_locked_by_another(fd) && is_named(fd, file->temporary)) {
			file->fd = fd;
			return 0;
		}
		if (fd >= 0)
			close(fd);
		else
			result = errno == EEXIST ? clear_temporary(file, is_starting) : -errno;
		if (result != 0)
			return result;
	}
	return -ESTALE;
}

static void name_temporary(struct snapshot_file *file)
{
	snprintf(file->temporary, sizeof(file->temporary), "%.*s" SUFFIX,
		 (int)(PATH_MAX - sizeof(SUFFIX)), file->path);
}

/* Locks the file's name for as long as the node runs. The lock on the temporary file also reaches
 * other hosts and earlier releases, but lapses at each rename.
 *
 * This lock is on one byte of the directory, which the name chooses. A directory takes only shared
 * locks, so the node takes one, and then asks whether anybody else has one too.
 */
static int lock_name(struct snapshot_file *file)
{
	const char *name = basename(file->path);
	struct flock lock = { .l_type = F_RDLCK,
			      .l_start = (off_t)(XXH3_64bits(name, strlen(name)) >> 2),
			      .l_len = 1 };
	char folder[PATH_MAX];

	if (file->folder_fd >= 0)
		close(file->folder_fd);
	folder_of(folder, file->path);
	file->folder_fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (file->folder_fd < 0 || fcntl(file->folder_fd, F_OFD_SETLK, &lock) != 0)
		return 0;
	lock.l_type = F_WRLCK;
	if (fcntl(file->folder_fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK)
		return -EWOULDBLOCK;
	return 0;
}

/* A disk that is full, or has no room for another file, must not keep a node from starting. */
static int claim(struct snapshot_file *file, char *problem)
{
	int result = lock_name(file);

	if (result == 0)
		result = open_temporary(file, true);
	if (result == -EWOULDBLOCK)
		return tell(problem, -EADDRINUSE,
			    "another running node uses %.160s: start each node in a directory of "
			    "its own, or set storage.snapshot to another file, or to none to save "
			    "nothing",
			    file->path);
	if (result == 0 || result == -ENOSPC || result == -EDQUOT)
		return 0;
	return tell(problem, result, "cannot create %.100s: %s%s", file->temporary,
		    strerror(-result),
		    result == -EACCES ? ". If no other node uses this path, delete that file" : "");
}

int snapshot_file_open(struct snapshot_file **result, const char *path, char *problem)
{
	struct snapshot_file *file = calloc(1, sizeof(*file));
	int error;

	*result = NULL;
	if (!file)
		return tell(problem, -ENOMEM, "out of memory");
	file->fd = file->folder_fd = -1;
	error = check_place(file->path, path, FOLDER_ADVICE, problem);
	snprintf(file->given, sizeof(file->given), "%s", path);
	name_temporary(file);
	if (error == 0)
		error = claim(file, problem);
	if (error != 0) {
		snapshot_file_close(file);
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
	close_temporary(file);
	if (file->folder_fd >= 0)
		close(file->folder_fd);
	free(file);
}

const char *snapshot_file_path(const struct snapshot_file *file)
{
	return file->path;
}

/* ---- writing ---- */

/* A link that has changed is followed, but not to somebody else's file: then the link itself is in the way. */
static void follow_given(struct snapshot_file *file)
{
	char path[PATH_MAX], problem[SNAPSHOT_FILE_PROBLEM_SIZE];
	bool is_resolved = resolve(path, file->given, problem) == 0;

	if (is_resolved && strcmp(path, file->path) == 0)
		return;
	close_temporary(file);
	strcpy(file->path,
	       is_resolved && examine(file, path) != SNAPSHOT_IS_OTHER ? path : file->given);
	name_temporary(file);
	/* If another node has that name, its temporary file refuses the save. */
	lock_name(file);
}

static bool is_unused(const struct snapshot_file *file)
{
	struct stat about;

	return fstat(file->fd, &about) == 0 && about.st_size == 0 && about.st_nlink == 1 &&
	       is_named(file->fd, file->temporary);
}

/* Until the file has its head, it begins with its id: so it shows when somebody has emptied it. */
int snapshot_file_begin(struct snapshot_file *file, uint64_t id, bool stays_cached)
{
	uint8_t no_head[SNAPSHOT_HEAD_SIZE] = { 0 };
	int result = 0;

	follow_given(file);
	if (!is_unused(file)) {
		close_temporary(file);
		result = open_temporary(file, false);
	}
	if (result != 0)
		return result;
	file->id = id;
	file->number = 0;
	memcpy(no_head, &id, sizeof(id));
	file_writer_begin(&file->writer, file->fd, stays_cached);
	return file_writer_append(&file->writer, no_head, sizeof(no_head));
}

/* A write behind the end of a file that was cut would leave a hole. */
static int check_size(const struct snapshot_file *file, uint64_t size)
{
	struct stat about;

	if (fstat(file->fd, &about) != 0)
		return -errno;
	return (uint64_t)about.st_size == size ? 0 : -ESTALE;
}

int snapshot_file_append(struct snapshot_file *file, struct snapshot_section *section,
			 uint8_t *contents)
{
	uint64_t span = snapshot_section_span(section->size);
	int result;

	section->number = file->number++;
	section->file = file->id;
	memset(contents + section->size, 0, SNAPSHOT_ROOM_BEHIND);
	snapshot_section_seal(contents - SNAPSHOT_SECTION_HEAD_SIZE, section, contents);
	result = file_writer_would_buffer(&file->writer, (size_t)span)
			 ? 0
			 : check_size(file, file_writer_written(&file->writer));
	if (result != 0)
		return result;
	return file_writer_append(&file->writer, contents - SNAPSHOT_SECTION_HEAD_SIZE,
				  (size_t)span);
}

uint64_t snapshot_file_size(const struct snapshot_file *file)
{
	return file->writer.size;
}

/* Without it the new name may be gone after a power failure; the file of the old one is then still there. */
int snapshot_file_sync_folder(const char *path)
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

/* The new file may be read by those who may read the old one. Rights for a group are given only if it is the same group. */
static void pass_rights_on(const struct snapshot_file *file)
{
	uint8_t acl[ACL_SIZE_MAX];
	struct stat about;
	ssize_t size;

	if (lstat(file->path, &about) != 0)
		return;
	size = lgetxattr(file->path, ACL_NAME, acl, sizeof(acl));
	if ((size < 0 && errno == ERANGE) || fchown(file->fd, (uid_t)-1, about.st_gid) != 0 ||
	    (size > 0 && fsetxattr(file->fd, ACL_NAME, acl, (size_t)size, 0) != 0))
		about.st_mode &= ~(mode_t)S_IRWXG;
	fchmod(file->fd, (about.st_mode & 0666) | 0600);
}

static int check_beginning(const struct snapshot_file *file)
{
	uint64_t id;
	ssize_t got = pread(file->fd, &id, sizeof(id), 0);

	if (got < 0)
		return -errno;
	return got == (ssize_t)sizeof(id) && id == file->id ? 0 : -ESTALE;
}

static int complete(struct snapshot_file *file, const struct snapshot_head *head)
{
	uint8_t bytes[SNAPSHOT_HEAD_SIZE];
	int result = check_size(file, file_writer_written(&file->writer));

	snapshot_head_write(bytes, head);
	if (result == 0)
		result = file_writer_finish(&file->writer);
	if (result == 0)
		result = check_beginning(file);
	if (result == 0)
		result = file_write_at(file->fd, 0, bytes, sizeof(bytes));
	if (result == 0 && is_own(examine(file, file->path)))
		pass_rights_on(file);
	return result == 0 && fsync(file->fd) != 0 ? -errno : result;
}

/* The disk may have taken long, so both files are looked at once more. */
static int replace(struct snapshot_file *file, bool keeps_old)
{
	int result = check_size(file, file->writer.size);

	if (result == 0 && (!has_id(file->fd, file->id) || !is_named(file->fd, file->temporary)))
		result = -ESTALE;
	if (result == 0 && (keeps_old || examine(file, file->path) == SNAPSHOT_IS_OTHER))
		result = put_aside(file, file->path);
	return result == 0 && rename(file->temporary, file->path) != 0 ? -errno : result;
}

int snapshot_file_commit(struct snapshot_file *file, struct snapshot_head *head, bool keeps_old)
{
	int result;

	head->id = file->id;
	head->size = file->writer.size;
	head->head_size = SNAPSHOT_HEAD_SIZE;
	result = complete(file, head);
	if (result == 0)
		result = replace(file, keeps_old);
	if (result != 0)
		return result;
	snapshot_file_adopt(file, file->fd, file->id);
	close(file->fd);
	file->fd = -1;
	/* Other hosts see only the lock on the next file, so that must not wait for the disk. If this
	 * fails, the next save tries again.
	 */
	open_temporary(file, false);
	result = snapshot_file_sync_folder(file->path);
	if (result == 0 && !is_own(snapshot_file_look(file)))
		return -ESTALE;
	return result;
}

void snapshot_file_abort(struct snapshot_file *file)
{
	file_writer_abort(&file->writer);
	if (file->fd < 0)
		return;
	if (has_id(file->fd, file->id) && is_named(file->fd, file->temporary))
		unlink(file->temporary);
	close_temporary(file);
	open_temporary(file, false);
}

/* ---- changes ---- */

/* 1: a whole section is at 'at'. 0: none. Or -ENOMEM. */
static int read_whole_section(int fd, uint64_t at, struct snapshot_section *section)
{
	uint8_t head[SNAPSHOT_SECTION_HEAD_SIZE], *contents;
	bool is_whole;

	if (pread(fd, head, sizeof(head), (off_t)at) != (ssize_t)sizeof(head) ||
	    !snapshot_section_read(section, head))
		return 0;
	contents = malloc(section->size + 1u);
	if (!contents)
		return -ENOMEM;
	is_whole = pread(fd, contents, section->size, (off_t)(at + sizeof(head))) ==
			   (ssize_t)section->size &&
		   snapshot_section_is_whole(head, contents, section->size);
	free(contents);
	return is_whole;
}

/* Behind all that is there, be it a change that was cut short: readers stop at the first one that is damaged, so it is replaced. */
static int find_end(int fd, const struct snapshot_head *head, uint64_t *at)
{
	struct snapshot_section section;
	int result;

	*at = head->size;
	while ((result = read_whole_section(fd, *at, &section)) > 0)
		*at += snapshot_section_span(section.size);
	return result;
}

static int check_notable(const struct snapshot_file *file, int fd, const struct snapshot_head *head)
{
	struct stat about;

	if (fstat(fd, &about) != 0)
		return -errno;
	if (!is_as_left(file, &about) || !has_id(fd, head->id))
		return -ESTALE;
	if (about.st_nlink > 1)
		return -EMLINK;
	return examine_status(file, &about) == SNAPSHOT_IS_INTACT ? 0 : -ESTALE;
}

int snapshot_file_extend(struct snapshot_file *file, const struct snapshot_head *head,
			 struct snapshot_section *section, uint8_t *contents)
{
	uint8_t *bytes = contents - SNAPSHOT_ROOM_BEFORE;
	int fd = open_as_it_is(file->path, O_RDWR);
	uint64_t end;
	int result;

	if (fd < 0)
		return -errno;
	result = check_notable(file, fd, head);
	if (result == 0)
		result = find_end(fd, head, &end);
	if (result != 0) {
		close(fd);
		return result;
	}
	section->file = head->id;
	memset(contents + section->size, 0, SNAPSHOT_ROOM_BEHIND);
	snapshot_section_seal(bytes, section, contents);
	result = file_write_at(fd, end, bytes, snapshot_section_span(section->size));
	if (result == 0 && fdatasync(fd) != 0)
		result = -errno;
	snapshot_file_adopt(file, fd, head->id);
	close(fd);
	return result;
}
