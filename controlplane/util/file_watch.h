/* SPDX-License-Identifier: BSD-3-Clause */
/* Notices that files have changed, also when a symbolic link on the way to them is swapped. */
#ifndef CONTROLPLANE_UTIL_FILE_WATCH_H
#define CONTROLPLANE_UTIL_FILE_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#define FILE_WATCH_COUNT_MAX 8u
#define FILE_WATCH_LOOK_MS 500u

/* What stat() says of a file that differs after any change. It is all zeros if there is no regular file. */
struct file_stamp {
	uint64_t device;
	uint64_t inode;
	int64_t size;
	int64_t modified_ns;
	int64_t changed_ns;
};

struct file_history {
	struct file_stamp seen;     /* by the last look */
	struct file_stamp reported; /* by the last look that returned true */
};

/* Begins with the file as it is now. */
void file_history_init(struct file_history *history, const char *path);

/* Returns true once for each change, when two looks in a row have found the same. So a file that is being written is not reported. */
bool file_history_look(struct file_history *history, const char *path);

/* A thread takes the looks, because stat() may never return on a network's file system.
 *
 * Thread safety: one thread calls these functions.
 */
struct file_watch;

/* Copies the paths, of which "" stands for no file. Changes after the return are noticed. 0 or -errno. */
int file_watch_create(struct file_watch **watch, const char *const *paths, uint32_t count);
/* Accepts NULL. */
void file_watch_destroy(struct file_watch *watch);

/* Returns the files that have changed since the last call: bit i stands for paths[i]. */
uint32_t file_watch_take(struct file_watch *watch);

/* Asks the thread to compare the files at once. This does not wait for the answer. */
void file_watch_ask(struct file_watch *watch);
bool file_watch_has_answered(const struct file_watch *watch);
/* Returns an eventfd that becomes readable with each answer, also with a late one to an earlier call. */
int file_watch_answer_fd(const struct file_watch *watch);
/* Returns the files that had changed before file_watch_ask(), and that file_watch_take() had not
 * returned by then. Until the thread has answered, it returns all files.
 */
uint32_t file_watch_pending(const struct file_watch *watch);

#endif
