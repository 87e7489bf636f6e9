/* SPDX-License-Identifier: BSD-3-Clause */
/* A standard stream that is closed (<&-, 2>&-) would be the next file or socket that is opened, which would then be read or written in its place. */
#ifndef CONTROLPLANE_UTIL_STANDARD_STREAMS_H
#define CONTROLPLANE_UTIL_STANDARD_STREAMS_H

#include <fcntl.h>
#include <unistd.h>

/* Takes the numbers of closed streams. Input and output still fail with EBADF; messages are dropped. Call it before anything is opened. */
static inline void standard_streams_fill(void)
{
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
		/* the lowest free number is 'fd' */
		if (fcntl(fd, F_GETFD) < 0 &&
		    open("/dev/null", fd == STDOUT_FILENO ? O_RDONLY : O_WRONLY) < 0)
			return;
	}
}

#endif
