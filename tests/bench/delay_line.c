/* SPDX-License-Identifier: BSD-3-Clause */
/* A long way between programs of one host, for kernels without netem. Each IPv4 packet that goes into a tun interface comes back after the delay, with its
 * addresses swapped. So what is sent to the interface's peer address reaches the same port of its own address.
 * With "onward" the addresses stay as they are, so that a router can send packets through the line on their way to another host.
 * It then loses LOSS percent of the packets at random.
 *
 * Usage: delay_line INTERFACE MICROSECONDS [onward [LOSS]]
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#define PACKETS_MAX 1024u /* more wait in the kernel */
#define PACKET_SIZE_MAX 65536u
#define AT_SOURCE 12u
#define AT_DESTINATION 16u
#define IPV4_SIZE 20

struct packet {
	struct packet *next;
	uint64_t due_ns;
	size_t size;
	uint8_t bytes[PACKET_SIZE_MAX];
};

static struct packet packets[PACKETS_MAX];
/* The one that was freed last is used first: it is in the cache. */
static struct packet *unused, *first, **end = &first;
static long loss_percent;

static uint64_t now_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

/* The checksums stay right. */
static void swap_addresses(struct packet *packet)
{
	uint8_t source[4];

	memcpy(source, packet->bytes + AT_SOURCE, sizeof(source));
	memcpy(packet->bytes + AT_SOURCE, packet->bytes + AT_DESTINATION, sizeof(source));
	memcpy(packet->bytes + AT_DESTINATION, source, sizeof(source));
}

static void take(int tun, uint64_t delay_ns, bool is_onward)
{
	struct packet *packet = unused;
	ssize_t size = packet ? read(tun, packet->bytes, sizeof(packet->bytes)) : 0;

	if (size < IPV4_SIZE || packet->bytes[0] >> 4 != 4 || lrand48() % 100 < loss_percent)
		return;
	if (!is_onward)
		swap_addresses(packet);
	unused = packet->next;
	packet->next = NULL;
	packet->size = (size_t)size;
	packet->due_ns = now_ns() + delay_ns;
	*end = packet;
	end = &packet->next;
}

static void give_back(int tun)
{
	struct packet *packet = first;

	if (write(tun, packet->bytes, packet->size) < 0)
		perror("delay_line: a packet is lost");
	first = packet->next;
	if (!first)
		end = &first;
	packet->next = unused;
	unused = packet;
}

static void serve(int tun, uint64_t delay_ns, bool is_onward)
{
	for (;;) {
		struct pollfd wanted = { .fd = tun, .events = unused ? POLLIN : 0 };
		uint64_t now = now_ns();
		uint64_t ns = first && first->due_ns > now ? first->due_ns - now : 0;
		const struct timespec wait = { (time_t)(ns / 1000000000), (long)(ns % 1000000000) };

		if (first && ns == 0)
			give_back(tun);
		else if (ppoll(&wanted, 1, first ? &wait : NULL, NULL) > 0)
			take(tun, delay_ns, is_onward);
	}
}

int main(int argc, char **argv)
{
	struct ifreq request = { .ifr_flags = IFF_TUN | IFF_NO_PI };
	const bool is_onward = (argc == 4 || argc == 5) && strcmp(argv[3], "onward") == 0;
	int tun;

	if (argc != 3 && !is_onward) {
		fprintf(stderr, "usage: delay_line INTERFACE MICROSECONDS [onward [LOSS]]\n");
		return EXIT_FAILURE;
	}
	loss_percent = argc == 5 ? strtol(argv[4], NULL, 10) : 0;
	snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", argv[1]);
	tun = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	if (tun < 0 || ioctl(tun, TUNSETIFF, &request) < 0 ||
	    sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){ .sched_priority = 1 }) < 0) {
		perror("delay_line: needs a tun interface and a real-time priority, so run as "
		       "root");
		return EXIT_FAILURE;
	}
	for (uint32_t i = 0; i < PACKETS_MAX; i++) {
		packets[i].next = unused;
		unused = &packets[i];
	}
	fprintf(stderr, "ready\n");
	serve(tun, strtoull(argv[2], NULL, 10) * 1000, is_onward);
}
