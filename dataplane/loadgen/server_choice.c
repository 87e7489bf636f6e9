/* SPDX-License-Identifier: BSD-3-Clause */
/* One socket asks them all. */
#include "dataplane/loadgen/server_choice.h"

#include <poll.h>
#include <stdbool.h>
#include <unistd.h>

#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_hello.h"

#define TRIES 10u
#define WAIT_MS 100

static void ask(int fd, const struct sockaddr_in *addresses, uint32_t count)
{
	uint8_t datagram[WIRE_HEADER_SIZE + WIRE_HELLO_BODY_SIZE];
	const struct wire_header header = { .kind = WIRE_HELLO };
	const struct wire_hello hello = { .client_nonce = 1 };

	wire_header_write(datagram, &header);
	wire_hello_write(datagram + WIRE_HEADER_SIZE, &hello);
	for (uint32_t i = 0; i < count; i++)
		sendto(fd, datagram, sizeof(datagram), 0, (const struct sockaddr *)&addresses[i],
		       sizeof(addresses[i]));
}

/* Whether one of them has answered. */
static bool wait_for_answer(int fd, const struct sockaddr_in *addresses, uint32_t count,
			    struct sockaddr_in *chosen)
{
	struct pollfd readable = { .fd = fd, .events = POLLIN };
	struct sockaddr_in from = { 0 };
	socklen_t size = sizeof(from);
	uint8_t datagram[WIRE_HEADER_SIZE + WIRE_HELLO_BODY_SIZE];

	if (poll(&readable, 1, WAIT_MS) <= 0 ||
	    recvfrom(fd, datagram, sizeof(datagram), 0, (struct sockaddr *)&from, &size) < 0)
		return false;
	for (uint32_t i = 0; i < count; i++) {
		if (addresses[i].sin_addr.s_addr == from.sin_addr.s_addr &&
		    addresses[i].sin_port == from.sin_port) {
			*chosen = addresses[i];
			return true;
		}
	}
	return false;
}

struct sockaddr_in server_choose(const struct sockaddr_in *addresses, uint32_t count)
{
	struct sockaddr_in chosen = addresses[0];
	int fd = count > 1 ? socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;

	for (uint32_t i = 0; i < TRIES && fd >= 0; i++) {
		ask(fd, addresses, count);
		if (wait_for_answer(fd, addresses, count, &chosen))
			break;
	}
	if (fd >= 0)
		close(fd);
	return chosen;
}
