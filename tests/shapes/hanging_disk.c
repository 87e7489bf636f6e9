/* SPDX-License-Identifier: BSD-3-Clause */
/* A preloaded library that stands in for a hanging disk. While the file $HANGS exists, syncs wait,
 * and so do the calls that name a path outside /proc and /sys.
 */
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static void hang(const char *path)
{
	if (strncmp(path, "/proc/", 6) == 0 || strncmp(path, "/sys/", 5) == 0)
		return;
	while (syscall(SYS_faccessat, 0, getenv("HANGS"), F_OK) == 0)
		usleep(10000);
}

/* All these functions take up to three arguments in registers, so one signature serves for them. */
#define HANGS(name, path)                                                                          \
	long hanging_##name(const char *first, long second, long third) __asm__(#name);            \
	long hanging_##name(const char *first, long second, long third)                            \
	{                                                                                          \
		hang(path);                                                                        \
		return ((__typeof__(hanging_##name) *)dlsym(RTLD_NEXT, #name))(first, second,      \
									       third);             \
	}

HANGS(open, first)
HANGS(__open_2, first)
HANGS(fopen, first)
HANGS(opendir, first)
HANGS(stat, first)
HANGS(lstat, first)
HANGS(access, first)
HANGS(readlink, first)
HANGS(unlink, first)
HANGS(rename, first)
HANGS(fsync, "")
HANGS(fdatasync, "")
