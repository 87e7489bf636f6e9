/* SPDX-License-Identifier: BSD-3-Clause */
/* A library to preload: its process gets socket buffers as an ordinary user does where net.core.rmem_max and wmem_max are 212,992
 * bytes, the default before Linux 6.18. These limits belong to the whole machine, so a test must not set them.
 */
#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define STOCK_BUFFER_SIZE 212992

int setsockopt(int fd, int level, int name, const void *value, socklen_t size)
{
	int granted;

	if (level != SOL_SOCKET || size != sizeof(granted))
		return (int)syscall(SYS_setsockopt, fd, level, name, value, size);
	granted = *(const int *)value;
	switch (name) {
	case SO_RCVBUFFORCE:
	case SO_SNDBUFFORCE:
		errno = EPERM;
		return -1;
	case SO_RCVBUF:
	case SO_SNDBUF:
		granted = granted < STOCK_BUFFER_SIZE ? granted : STOCK_BUFFER_SIZE;
		break;
	default:
		break;
	}
	return (int)syscall(SYS_setsockopt, fd, level, name, &granted, size);
}
