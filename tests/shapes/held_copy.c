/* SPDX-License-Identifier: BSD-3-Clause */
/* A preloaded library that holds `godwitctl restore` halfway through storing a backup from a pipe.
 * When the command has read 300 KB of its copy of the pipe, this creates the file $HELD_FILE, and
 * waits until that is deleted.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

constexpr off_t HELD_AT = 300000;

ssize_t pread(int fd, void *bytes, size_t size, off_t offset)
{
	static bool has_held;
	const char *path = getenv("HELD_FILE");

	if (path && offset >= HELD_AT && !has_held) {
		has_held = true;
		close(creat(path, 0600));
		while (access(path, F_OK) == 0)
			usleep(10000);
	}
	return syscall(SYS_pread64, fd, bytes, size, offset);
}
