/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds a server that answers, by sending HELLO to all candidates from one socket. */
#include "dataplane/loadgen/load_server_choice.h"

#include <poll.h>
#include <stdbool.h>
#include <unistd.h>

#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_hello.h"

#define TRIES 10u
#define WAIT_MS 100

static void ask(int fd, int family, const struct node_address *addresses, uint32_t count)
{
	uint8_t datagram[WIRE_HEADER_SIZE + WIRE_HELLO_BODY_SIZE];
	const struct wire_header header = { .kind = WIRE_HELLO };
	const struct wire_hello hello = { .client_nonce = 1 };

	wire_header_write(datagram, &header);
	wire_hello_write(datagram + WIRE_HEADER_SIZE, &hello);
	for (uint32_t i = 0; i < count; i++) {
		union socket_name name;
		const socklen_t size = node_address_to_socket(&addresses[i], family, &name);

		sendto(fd, datagram, sizeof(datagram), 0, &name.any, size);
	}
}

/* Waits up to WAIT_MS for a datagram. Returns whether it came from one of the addresses. */
static bool wait_for_answer(int fd, const struct node_address *addresses, uint32_t count,
			    struct node_address *chosen)
{
	struct pollfd readable = { .fd = fd, .events = POLLIN };
	union socket_name name = { .ipv6 = { 0 } };
	socklen_t size = sizeof(name);
	struct node_address from;
	uint8_t datagram[WIRE_HEADER_SIZE + WIRE_HELLO_BODY_SIZE];

	if (poll(&readable, 1, WAIT_MS) <= 0 ||
	    recvfrom(fd, datagram, sizeof(datagram), 0, &name.any, &size) < 0)
		return false;
	from = node_address_of_socket(&name.any);
	for (uint32_t i = 0; i < count; i++) {
		if (node_address_equals(&addresses[i], &from)) {
			*chosen = addresses[i];
			return true;
		}
	}
	return false;
}

struct node_address server_choose(const struct node_address *addresses, uint32_t count)
{
	struct node_address chosen = addresses[0];
	const struct node_address local = node_address_everywhere(0);
	int fd = count > 1 ? node_address_socket(&local, SOCK_DGRAM) : -1;

	for (uint32_t i = 0; i < TRIES && fd >= 0; i++) {
		ask(fd, node_address_family(&local), addresses, count);
		if (wait_for_answer(fd, addresses, count, &chosen))
			break;
	}
	if (fd >= 0)
		close(fd);
	return chosen;
}
