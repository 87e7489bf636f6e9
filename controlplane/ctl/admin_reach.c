/* SPDX-License-Identifier: BSD-3-Clause */
/* Tries all addresses of a name at once. */
#include "controlplane/ctl/admin_reach.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "controlplane/ctl/command.h"

#define ADDRESS_COUNT_MAX 64

/* Connections under way; fds[i] is to addresses[i], -1 = it failed. */
struct race {
	struct pollfd fds[ADDRESS_COUNT_MAX];
	const struct addrinfo *addresses[ADDRESS_COUNT_MAX];
	nfds_t count;
	nfds_t left;
};

static int start_connection(const struct addrinfo *to)
{
	int fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0 || connect(fd, to->ai_addr, to->ai_addrlen) == 0 || errno == EINPROGRESS)
		return fd;
	close(fd);
	return -1;
}

static void race_start(struct race *race, const struct addrinfo *found)
{
	*race = (struct race){ .count = 0 };
	for (; found && race->count < ADDRESS_COUNT_MAX; found = found->ai_next) {
		int fd = start_connection(found);

		race->fds[race->count] = (struct pollfd){ .fd = fd, .events = POLLOUT };
		race->addresses[race->count++] = found;
		race->left += fd >= 0;
	}
}

static bool is_connected(int fd)
{
	int error = 0;
	socklen_t size = sizeof(error);

	return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0;
}

/* The first connection that is made; NULL when none is. Those that failed leave the race. */
static const struct addrinfo *race_look(struct race *race)
{
	for (nfds_t i = 0; i < race->count; i++) {
		if (race->fds[i].fd < 0 || !race->fds[i].revents)
			continue;
		if (is_connected(race->fds[i].fd))
			return race->addresses[i];
		close(race->fds[i].fd);
		race->fds[i].fd = -1;
		race->left--;
	}
	return NULL;
}

static const struct addrinfo *first_to_answer(const struct addrinfo *found, uint32_t timeout_ms)
{
	int64_t end_ms = (int64_t)command_steady_ms() + timeout_ms, left_ms = timeout_ms;
	const struct addrinfo *winner = NULL;
	struct race race;

	race_start(&race, found);
	while (!winner && race.left && left_ms > 0) {
		if (poll(race.fds, race.count, left_ms < 1000 ? (int)left_ms : 1000) > 0)
			winner = race_look(&race);
		left_ms = end_ms - (int64_t)command_steady_ms();
	}
	for (nfds_t i = 0; i < race.count; i++)
		if (race.fds[i].fd >= 0)
			close(race.fds[i].fd);
	return winner ? winner : found;
}

int admin_reach(const char *host, uint16_t port, uint32_t timeout_ms,
		char address[INET6_ADDRSTRLEN])
{
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
	const struct addrinfo *chosen;
	struct addrinfo *found;
	char service[8];
	int error;

	snprintf(service, sizeof(service), "%u", port);
	if (getaddrinfo(host, service, &hints, &found) != 0)
		return -ENOENT;
	chosen = found->ai_next ? first_to_answer(found, timeout_ms) : found;
	error = getnameinfo(chosen->ai_addr, chosen->ai_addrlen, address, INET6_ADDRSTRLEN, NULL, 0,
			    NI_NUMERICHOST);
	freeaddrinfo(found);
	return error == 0 ? 0 : -ENOENT;
}
