/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets programs talk to a running `godwitctl playground` of the same user. Any thread may call it.
 *
 * Playground number N listens on an abstract Unix socket, which the kernel frees when the process
 * ends. A connection carries one message of text each way. The answer begins with a digit, which is
 * an exit code of godwitctl.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_PLAYGROUND_H
#define DATAPLANE_CLIENT_CLIENT_PLAYGROUND_H

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#define CLIENT_PLAYGROUND_MESSAGE_SIZE 512u
#define CLIENT_PLAYGROUND_ADDRESS_SIZE 24u
#define CLIENT_PLAYGROUND_FIND_S 1u

/* Writes the socket address of playground 'number' to '*address', and returns its size in bytes. */
static inline socklen_t client_playground_address(uint32_t number, struct sockaddr_un *address)
{
	int size;

	*address = (struct sockaddr_un){ .sun_family = AF_UNIX };
	size = snprintf(address->sun_path + 1, sizeof(address->sun_path) - 1,
			"godwit-playground-%u", number);
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)size);
}

/* Returns whether the socket's peer runs as this user. Both ends check that, because anybody can
 * bind or call an abstract Unix socket.
 */
static inline bool client_playground_is_own(int fd)
{
	struct ucred peer;
	socklen_t size = sizeof(peer);

	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.uid == geteuid();
}

static inline int client_playground_exchange(int fd, uint32_t number, const char *request,
					     char answer[CLIENT_PLAYGROUND_MESSAGE_SIZE])
{
	struct sockaddr_un address;
	socklen_t address_size = client_playground_address(number, &address);
	ssize_t size;

	if (connect(fd, (const struct sockaddr *)&address, address_size) != 0)
		return -ECONNREFUSED;
	if (!client_playground_is_own(fd))
		return -EPERM;
	if (send(fd, request, strlen(request), MSG_NOSIGNAL) < 0)
		return -ECONNREFUSED;
	size = recv(fd, answer, CLIENT_PLAYGROUND_MESSAGE_SIZE - 1, 0);
	if (size <= 0)
		return -ETIMEDOUT;
	answer[size] = '\0';
	return 0;
}

/* Sends a request and waits for the answer. Returns 0, -ECONNREFUSED if there is no such
 * playground, -EPERM if it is another user's, or -ETIMEDOUT if it does not answer.
 */
static inline int client_playground_ask(uint32_t number, const char *request, uint32_t wait_s,
					char answer[CLIENT_PLAYGROUND_MESSAGE_SIZE])
{
	const struct timeval wait = { .tv_sec = wait_s };
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	int result;

	if (fd < 0)
		return -ECONNREFUSED;
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait));
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait));
	result = client_playground_exchange(fd, number, request, answer);
	close(fd);
	return result;
}

struct client_playground_node {
	char server[CLIENT_PLAYGROUND_ADDRESS_SIZE];
	char admin[CLIENT_PLAYGROUND_ADDRESS_SIZE];
};

/* Finds a running node of this user's playground 0, which has the host's default addresses. Returns
 * false if there is none.
 */
static inline bool client_playground_find(struct client_playground_node *node)
{
	char answer[CLIENT_PLAYGROUND_MESSAGE_SIZE];

	return client_playground_ask(0, "where", CLIENT_PLAYGROUND_FIND_S, answer) == 0 &&
	       sscanf(answer, "0%23s %23s", node->server, node->admin) == 2;
}

#endif
