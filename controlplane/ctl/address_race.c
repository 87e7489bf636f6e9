/* SPDX-License-Identifier: BSD-3-Clause */
/* Connects to all addresses at once, and closes the connections again. */
#include "controlplane/ctl/address_race.h"

#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "controlplane/ctl/command.h"

/* Each address has a socket here, which is -1 once its connection has failed. */
struct race {
	struct pollfd fds[ADDRESS_RACE_COUNT_MAX];
	size_t count;
	size_t left;
};

static int start_connection(const struct node_address *to)
{
	const int fd = node_address_socket(to, SOCK_STREAM | SOCK_NONBLOCK);

	if (fd < 0 || node_address_connect(fd, to) == 0 || errno == EINPROGRESS)
		return fd;
	close(fd);
	return -1;
}

static bool is_connected(int fd)
{
	int error = 0;
	socklen_t size = sizeof(error);

	return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0;
}

/* Returns the index of a connection that is made, or the count. Those that failed leave the race. */
static size_t find_winner(struct race *race)
{
	for (size_t i = 0; i < race->count; i++) {
		if (race->fds[i].fd < 0 || !race->fds[i].revents)
			continue;
		if (is_connected(race->fds[i].fd))
			return i;
		close(race->fds[i].fd);
		race->fds[i].fd = -1;
		race->left--;
	}
	return race->count;
}

size_t address_race_run(const struct node_address *addresses, size_t count, uint32_t timeout_ms)
{
	const int64_t end_ms = (int64_t)command_steady_ms() + timeout_ms;
	struct race race = { .count = count };
	int64_t left_ms = timeout_ms;
	size_t winner = count;

	if (count == 1)
		return 0;
	for (size_t i = 0; i < count; i++) {
		race.fds[i] =
			(struct pollfd){ .fd = start_connection(&addresses[i]), .events = POLLOUT };
		race.left += race.fds[i].fd >= 0;
	}
	while (winner == count && race.left > 0 && left_ms > 0) {
		if (poll(race.fds, count, (int)MIN(left_ms, 1000)) > 0)
			winner = find_winner(&race);
		left_ms = end_ms - (int64_t)command_steady_ms();
	}
	for (size_t i = 0; i < count; i++) {
		if (race.fds[i].fd >= 0)
			close(race.fds[i].fd);
	}
	return winner < count ? winner : 0;
}
