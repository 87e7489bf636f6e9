/* SPDX-License-Identifier: BSD-3-Clause */
/* A slot, with all numbers in the byte order of the protocol:
 *
 *      0          8            16       24           32      40     44     48
 *      +----------+------------+--------+------------+-------+------+------+----------------------------+
 *      | checksum | "gdwtvot1" | number | cluster id | inode | size | zero | a TableState (table.proto) |
 *
 * The checksum is XXH3 of all that follows it. Of two slots that are whole, the one with the higher number counts.
 * Each slot is half of the file, so a reader need not know which size the writer has chosen.
 */
#include "controlplane/cluster/state_file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "controlplane/membership/gossip_message.h"
#include "controlplane/table/table_message.h"
#include "dataplane/wire/wire_codec.h"
#include "storage/base/thread_start.h"
#include "storage/snapshot/snapshot_file.h"

#define MAGIC "gdwtvot1"
enum { AT_MAGIC = 8, AT_NUMBER = 16, AT_CLUSTER = 24, AT_INODE = 32, AT_SIZE = 40, HEAD_SIZE = 48 };
#define BLOCK_SIZE_MAX 4096u
/* No release writes a larger file, so a larger one is not read into memory. */
#define FILE_SIZE_MAX (64u << 20)
/* A file of another size has this ending until it is complete. */
#define RESIZED_ENDING ".new"

/* After a failed save, the pauses between the tries to create a new file double up to this. */
#define PAUSE_S_MAX 32

/* A gossip state takes at most so much of a slot, with the head of its field. */
#define MEMBERS_SIZE_MAX (GOSSIP_STATE_SIZE_MAX + 8u)

static_assert(TABLE_STATE_SIZE(PARTITION_COUNT_MAX) + MEMBERS_SIZE_MAX < FILE_SIZE_MAX / 4,
	      "two slots must fit");

struct state_file {
	struct state_file_options options;
	int fd;
	uint64_t inode;
	size_t slot_size;
	uint8_t *loaded; /* the state that the file had when it was opened */

	/* The save under way. Only the thread touches these, and the file, while 'is_running'. */
	uint64_t number;
	uint64_t cluster_id;
	uint8_t *bytes;
	size_t size;
	int error;
	bool is_removed;

	bool is_running;
	pthread_t thread;
	int done_fd; /* an eventfd */
	struct event *done;

	/* While 'error' is set, this timer begins the next try to create a new file. */
	struct event *retry;
	time_t pause_s;
};

static uint64_t checksum_of(const uint8_t *head, const uint8_t *bytes, size_t size)
{
	return XXH3_64bits_withSeed(bytes, size,
				    XXH3_64bits(head + AT_MAGIC, HEAD_SIZE - AT_MAGIC));
}

/* ---- saving ---- */

static int write_slot(const struct state_file *file)
{
	uint8_t head[HEAD_SIZE] = { 0 };
	const struct iovec parts[] = { { head, sizeof(head) }, { file->bytes, file->size } };
	ssize_t written;

	memcpy(head + AT_MAGIC, MAGIC, AT_NUMBER - AT_MAGIC);
	wire_put_u64(head + AT_NUMBER, file->number);
	wire_put_u64(head + AT_CLUSTER, file->cluster_id);
	wire_put_u64(head + AT_INODE, file->inode);
	wire_put_u32(head + AT_SIZE, (uint32_t)file->size);
	wire_put_u64(head, checksum_of(head, file->bytes, file->size));
	written = pwritev(file->fd, parts, 2, (off_t)(file->number % 2 * file->slot_size));
	if (written >= 0 && (size_t)written < HEAD_SIZE + file->size)
		return -ENOSPC;
	return written < 0 || fdatasync(file->fd) != 0 ? -errno : 0;
}

static bool remove_file(const char *path)
{
	return unlink(path) == 0 && snapshot_file_sync_folder(path) == 0;
}

static void *run_save(void *context)
{
	struct state_file *file = context;

	file->error = write_slot(file);
	if (file->error != 0)
		file->is_removed = remove_file(file->options.path);
	eventfd_write(file->done_fd, 1);
	return NULL;
}

static void start_job(struct state_file *file, void *(*job)(void *))
{
	file->is_running = thread_start(&file->thread, job, file) == 0;
	if (!file->is_running)
		job(file);
}

static void on_done(evutil_socket_t fd, short events, void *context)
{
	struct state_file *file = context;
	const bool was_save = file->bytes != NULL;
	eventfd_t count;

	(void)events;
	if (eventfd_read(fd, &count) != 0)
		return;
	if (file->is_running)
		pthread_join(file->thread, NULL);
	file->is_running = false;
	free(file->bytes);
	file->bytes = NULL;
	if (file->error != 0) {
		file->pause_s = MIN(MAX(2 * file->pause_s, 1), PAUSE_S_MAX);
		evtimer_add(file->retry, &(struct timeval){ .tv_sec = file->pause_s });
	} else if (was_save) {
		file->pause_s = 0;
	}
	if (was_save)
		file->options.saved(file->options.context, file->error,
				    file->error != 0 && file->is_removed);
	else if (file->error == 0)
		file->options.renewed(file->options.context);
}

void state_file_save(struct state_file *file, uint64_t cluster_id, uint8_t *bytes, size_t size)
{
	assert(!file->bytes && file->error == 0 && HEAD_SIZE + size <= file->slot_size);
	file->number++;
	file->cluster_id = cluster_id;
	file->bytes = bytes;
	file->size = size;
	start_job(file, run_save);
}

/* ---- opening ---- */

static bool is_valid(const struct state_file *file, const uint8_t *slot)
{
	uint32_t size = wire_get_u32(slot + AT_SIZE);

	return memcmp(slot + AT_MAGIC, MAGIC, AT_NUMBER - AT_MAGIC) == 0 &&
	       size <= file->slot_size - HEAD_SIZE &&
	       wire_get_u64(slot + AT_INODE) == file->inode &&
	       wire_get_u64(slot) == checksum_of(slot, slot + HEAD_SIZE, size);
}

static bool has_magic(const uint8_t *slot)
{
	return memcmp(slot + AT_MAGIC, MAGIC, AT_NUMBER - AT_MAGIC) == 0;
}

static bool is_blank(const uint8_t *bytes, size_t size)
{
	return bytes[0] == 0 && memcmp(bytes, bytes + 1, size - 1) == 0;
}

/* Says why the slot cannot be used. Returns NULL if it is whole, or was never written. */
static const char *slot_fault(const struct state_file *file, const uint8_t *slot)
{
	if (is_valid(file, slot) || is_blank(slot, file->slot_size))
		return NULL;
	if (!has_magic(slot))
		return "it is damaged, or has a format that this release does not know";
	if (wire_get_u64(slot + AT_INODE) != file->inode)
		return "it is a copy of another file";
	return "its checksum is wrong, because a crash interrupted a save or the disk damaged it";
}

static int load(struct state_file *file, const uint8_t *slots, struct cluster_state_file *content)
{
	const uint8_t *newest = NULL;

	for (const uint8_t *slot = slots; slot <= slots + file->slot_size;
	     slot += file->slot_size) {
		if (is_valid(file, slot) && wire_get_u64(slot + AT_NUMBER) > file->number) {
			newest = slot;
			file->number = wire_get_u64(slot + AT_NUMBER);
		}
	}
	content->discard_reason =
		slot_fault(file, slots) ?: slot_fault(file, slots + file->slot_size);
	if (!newest)
		return 0;
	file->loaded = malloc(wire_get_u32(newest + AT_SIZE));
	if (!file->loaded)
		return -ENOMEM;
	content->cluster_id = wire_get_u64(newest + AT_CLUSTER);
	content->bytes = file->loaded;
	content->size = wire_get_u32(newest + AT_SIZE);
	memcpy(file->loaded, newest + HEAD_SIZE, content->size);
	/* The earlier process may have ended before this slot was on the disk. */
	return fdatasync(file->fd) == 0 ? 0 : -errno;
}

/* Loads a file of 'size' bytes, whose slots may have another size than 'wanted_slot_size'.
 *
 * A file that was cut or extended must not count, because its first slot may be the older one. The first save goes to the second slot, so
 * every file that has votes and its true size has the magic in its middle.
 */
static int read_slots(struct state_file *file, size_t size, size_t wanted_slot_size,
		      struct cluster_state_file *content)
{
	static const char wrong_size[] = "it was cut short or extended";
	uint8_t *slots;
	int result = 0;

	if (size == 0 || size > FILE_SIZE_MAX || size % (2 * (size_t)BLOCK_SIZE_MAX) != 0) {
		content->discard_reason = wrong_size;
		return 0;
	}
	file->slot_size = size / 2;
	slots = malloc(size);
	if (!slots)
		return -ENOMEM;
	if (pread(file->fd, slots, size, 0) != (ssize_t)size)
		result = -EIO;
	else if (file->slot_size != wanted_slot_size && has_magic(slots) &&
		 !has_magic(slots + file->slot_size))
		content->discard_reason = wrong_size;
	else
		result = load(file, slots, content);
	free(slots);
	return result;
}

/* The blocks are written, and not only reserved, so that a save need not wait for the file system's journal. */
static int lay_out(const struct state_file *file)
{
	uint8_t *zeros = calloc(2, file->slot_size);
	ssize_t written = zeros && ftruncate(file->fd, 0) == 0
				  ? pwrite(file->fd, zeros, 2 * file->slot_size, 0)
				  : -1;
	int result = written < 0 || fsync(file->fd) != 0 ? -errno : 0;

	free(zeros);
	return result == 0 && (size_t)written < 2 * file->slot_size ? -ENOSPC : result;
}

/* Opens and locks the file at 'path', and returns its size or -errno. */
static off_t open_locked(struct state_file *file, const char *path)
{
	struct stat status;

	file->fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
	if (file->fd < 0 || fstat(file->fd, &status) != 0) {
		assert(errno > 0);
		return -errno;
	}
	if (!S_ISREG(status.st_mode))
		return -EINVAL;
	if (flock(file->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
		return -EWOULDBLOCK;
	file->inode = status.st_ino;
	if (stat(path, &status) != 0)
		return -errno;
	/* Another process may have resized the file before this one got the lock. */
	return status.st_ino == file->inode ? status.st_size : -EWOULDBLOCK;
}

/* Moves the loaded state into a new file with slots of 'file->slot_size'. The new file takes the old one's name only when it is on the
 * disk, so after a crash that name has the state in either size.
 */
static int resize(struct state_file *file, const struct cluster_state_file *content)
{
	struct state_file resized = { .slot_size = file->slot_size,
				      .number = 1,
				      .cluster_id = content->cluster_id,
				      .bytes = file->loaded,
				      .size = content->size };
	char path[PATH_MAX];
	off_t size;
	int result;

	if (snprintf(path, sizeof(path), "%s" RESIZED_ENDING, file->options.path) >= PATH_MAX)
		return -ENAMETOOLONG;
	size = open_locked(&resized, path);
	result = size < 0 ? (int)size : lay_out(&resized);
	if (result == 0)
		result = write_slot(&resized);
	if (result == 0 && rename(path, file->options.path) != 0)
		result = -errno;
	if (result != 0 && size >= 0)
		unlink(path);
	close(file->fd);
	file->fd = resized.fd;
	file->inode = resized.inode;
	file->number = resized.number;
	return result;
}

static int open_slots(struct state_file *file, struct cluster_state_file *content)
{
	const size_t wanted = roundup(HEAD_SIZE + TABLE_STATE_SIZE(file->options.partition_count) +
					      (file->options.lists_members ? MEMBERS_SIZE_MAX : 0),
				      BLOCK_SIZE_MAX);
	const bool exists = access(file->options.path, F_OK) == 0;
	const off_t size = open_locked(file, file->options.path);
	int result;

	if (size < 0)
		return (int)size;
	result = exists || size > 0 ? read_slots(file, (size_t)size, wanted, content) : 0;
	/* Larger slots stay as they are while their state needs them. */
	if (result == 0 && file->slot_size != wanted && HEAD_SIZE + content->size <= wanted) {
		file->slot_size = wanted;
		result = content->bytes ? resize(file, content) : lay_out(file);
	}
	/* An earlier process, too, may have ended before the file's name was on the disk. */
	return result == 0 ? snapshot_file_sync_folder(file->options.path) : result;
}

/* The node is about to answer without its votes, so no later instance may find them. Returns
 * whether one might.
 */
static bool discard(const char *path)
{
	struct stat status;

	if (lstat(path, &status) != 0)
		return errno != ENOENT && errno != ENOTDIR;
	return S_ISREG(status.st_mode) && !remove_file(path);
}

/* ---- a new file after a failed save ---- */

/* Creates an empty file in place of the old one. If a file has appeared at the path since the
 * removal, it may be another node's, and stays.
 */
static int create_anew(struct state_file *file)
{
	const char *path = file->options.path;
	off_t size;
	int result;

	file->is_removed = file->is_removed || !discard(path);
	if (!file->is_removed || access(path, F_OK) == 0)
		return -EEXIST;
	if (file->fd >= 0)
		close(file->fd);
	size = open_locked(file, path);
	if (size != 0)
		return size < 0 ? (int)size : -EEXIST;
	file->number = 0;
	result = lay_out(file) ?: snapshot_file_sync_folder(path);
	if (result != 0)
		file->is_removed = !discard(path);
	return result;
}

static void *run_retry(void *context)
{
	struct state_file *file = context;

	file->error = create_anew(file);
	eventfd_write(file->done_fd, 1);
	return NULL;
}

static void on_retry(evutil_socket_t fd, short events, void *context)
{
	(void)fd;
	(void)events;
	start_job(context, run_retry);
}

/* ---- life ---- */

static int create_events(struct state_file *file)
{
	file->done_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (file->done_fd < 0)
		return -errno;
	file->done =
		event_new(file->options.base, file->done_fd, EV_READ | EV_PERSIST, on_done, file);
	file->retry = evtimer_new(file->options.base, on_retry, file);
	return file->done && file->retry && event_add(file->done, NULL) == 0 ? 0 : -ENOMEM;
}

/* Returns 0 if the file has the magic in either slot, or only zeros, as it does before its first
 * save. Zeros at its beginning are not enough, because the images of disks begin so.
 */
static int check_content(int fd, size_t size)
{
	uint8_t *bytes;
	int result = -EEXIST;

	if (size == 0)
		return 0;
	if (size / 2 < HEAD_SIZE || size > FILE_SIZE_MAX)
		return -EEXIST;
	bytes = malloc(size);
	if (!bytes)
		return -ENOMEM;
	if (pread(fd, bytes, size, 0) != (ssize_t)size)
		result = -EIO;
	else if (has_magic(bytes) || has_magic(bytes + size / 2) || is_blank(bytes, size))
		result = 0;
	free(bytes);
	return result;
}

bool state_file_find_path(char path[static PATH_MAX], const char *named, const char *snapshot)
{
	if (named && named[0])
		snprintf(path, PATH_MAX, "%s", named);
	else if (snapshot && snapshot[0])
		snprintf(path, PATH_MAX, "%s" STATE_FILE_ENDING, snapshot);
	else
		return false;
	return true;
}

int state_file_check_path(const char *path)
{
	struct stat status;
	int fd, result;

	if (lstat(path, &status) != 0)
		return errno == ENOENT || errno == ENOTDIR ? 0 : -errno;
	if (!S_ISREG(status.st_mode))
		return -EEXIST;
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0)
		return -errno;
	result = check_content(fd, (size_t)status.st_size);
	close(fd);
	return result;
}

int state_file_open(struct state_file **file, const struct state_file_options *options,
		    struct cluster_state_file *content)
{
	struct state_file *new = calloc(1, sizeof(*new));
	int result;

	*content = (struct cluster_state_file){ 0 };
	if (!new)
		return -ENOMEM;
	new->options = *options;
	new->fd = new->done_fd = -1;
	result = open_slots(new, content);
	if (result == 0)
		result = create_events(new);
	if (result != 0) {
		*content = (struct cluster_state_file){ .is_left = result != -EWOULDBLOCK &&
								   discard(options->path) };
		state_file_close(new);
		return result;
	}
	*file = new;
	return 0;
}

void state_file_close(struct state_file *file)
{
	if (!file)
		return;
	if (file->is_running)
		pthread_join(file->thread, NULL);
	if (file->done)
		event_free(file->done);
	if (file->retry)
		event_free(file->retry);
	if (file->done_fd >= 0)
		close(file->done_fd);
	if (file->fd >= 0)
		close(file->fd);
	free(file->bytes);
	free(file->loaded);
	free(file);
}
