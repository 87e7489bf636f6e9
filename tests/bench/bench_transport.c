/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares three ways to carry bytes between two nodes: single datagrams, segments in one message, and a TCP stream.
 *
 * One process asks another for so many bytes, as one turn of a node does. The figures are microseconds of CPU time of both for one
 * exchange, the least of five alternating rounds. Run it where loopback has an MTU of 1,500:
 *
 *     unshare -rn sh -c 'ip link set lo up mtu 1500 && taskset -c 0 build/tests/bench/bench_transport'
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

enum way { DATAGRAMS, SEGMENTS, STREAM, WAY_COUNT };

#define FRAME_SIZE 1472
#define QUESTION_SIZE 100
#define FRAMES_MAX 44
#define EXCHANGES 10000
#define ROUNDS 5

static char bytes[FRAMES_MAX * FRAME_SIZE];

static void check(bool is_good, const char *what)
{
	if (is_good)
		return;
	perror(what);
	exit(1);
}

static int open_bound(enum way way, struct sockaddr_in *name)
{
	const int fd = socket(AF_INET, way == STREAM ? SOCK_STREAM : SOCK_DGRAM, 0);
	const struct timeval patience = { .tv_sec = 5 };
	socklen_t size = sizeof(*name);

	*name = (struct sockaddr_in){ .sin_family = AF_INET,
				      .sin_addr = { htonl(INADDR_LOOPBACK) } };
	check(fd >= 0 && bind(fd, (struct sockaddr *)name, size) == 0 &&
		      getsockname(fd, (struct sockaddr *)name, &size) == 0,
	      "bind");
	check(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)) == 0,
	      "time-out");
	if (way == STREAM)
		check(setsockopt(fd, SOL_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)) == 0,
		      "TCP_NODELAY");
	if (way == SEGMENTS)
		check(setsockopt(fd, SOL_UDP, UDP_SEGMENT, &(int){ FRAME_SIZE }, sizeof(int)) ==
				      0 &&
			      setsockopt(fd, SOL_UDP, UDP_GRO, &(int){ 1 }, sizeof(int)) == 0,
		      "offload");
	return fd;
}

static void open_pair(enum way way, int fds[2])
{
	struct sockaddr_in names[2];
	const int second = open_bound(way, &names[1]);

	fds[0] = open_bound(way, &names[0]);
	check((way == STREAM
		       ? listen(second, 1)
		       : connect(second, (struct sockaddr *)&names[0], sizeof(names[0]))) == 0 &&
		      connect(fds[0], (struct sockaddr *)&names[1], sizeof(names[1])) == 0,
	      "connect");
	fds[1] = way == STREAM ? accept(second, NULL, NULL) : dup(second);
	close(second);
}

/* Sends or receives 'size' bytes with as few system calls as the way allows. */
static void carry(enum way way, int fd, size_t size, bool sends)
{
	const size_t message_size = way == DATAGRAMS ? FRAME_SIZE : size;

	while (size > 0) {
		struct mmsghdr messages[FRAMES_MAX];
		struct iovec vectors[FRAMES_MAX];
		unsigned count = 0;
		int done;

		for (size_t at = 0; at < size; at += message_size, count++) {
			vectors[count] = (struct iovec){ bytes + at, MIN(message_size, size - at) };
			messages[count] = (struct mmsghdr){ .msg_hdr = { .msg_iov = &vectors[count],
									 .msg_iovlen = 1 } };
		}
		done = sends ? sendmmsg(fd, messages, count, 0)
			     : recvmmsg(fd, messages, count, MSG_WAITFORONE, NULL);
		check(done > 0 && messages[0].msg_len > 0, sends ? "send" : "receive");
		for (unsigned i = 0; i < MIN((unsigned)done, count); i++)
			size -= messages[i].msg_len;
	}
}

static double measure_us(enum way way, size_t size)
{
	double seconds = 0;
	int fds[2];

	open_pair(way, fds);
	fflush(stdout);
	for (int side = 0; side < 2; side++) {
		if (fork() != 0)
			continue;
		for (int i = 0; i < EXCHANGES; i++) {
			carry(way, fds[side], QUESTION_SIZE, side == 0);
			carry(way, fds[side], size, side == 1);
		}
		_exit(0);
	}
	for (int side = 0; side < 2; side++) {
		struct rusage usage;
		int status;

		check(wait3(&status, 0, &usage) > 0 && status == 0, "a side has failed");
		seconds += (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
			   (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
		close(fds[side]);
	}
	return seconds * 1e6 / EXCHANGES;
}

int main(void)
{
	static const size_t sizes[] = { 200, 4200, 33000 };

	printf("%6s %10s %10s %10s\n", "bytes", "datagrams", "segments", "stream");
	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		double least_us[WAY_COUNT] = { 0 };

		for (int run = 0; run < ROUNDS * WAY_COUNT; run++) {
			const enum way way = (enum way)(run % WAY_COUNT);
			const double us = measure_us(way, sizes[i]);

			least_us[way] = run < WAY_COUNT ? us : MIN(us, least_us[way]);
		}
		printf("%6zu %10.1f %10.1f %10.1f\n", sizes[i], least_us[DATAGRAMS],
		       least_us[SEGMENTS], least_us[STREAM]);
	}
	return 0;
}
