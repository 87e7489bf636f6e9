/* SPDX-License-Identifier: BSD-3-Clause */
/* Each address has a connected socket, so that the kernel reports a closed port. */
#include "controlplane/ctl/hello_probe.h"

#include <netdb.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/random.h>
#include <unistd.h>

#include "controlplane/ctl/command.h"
#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_hello.h"
#include "dataplane/wire/wire_text_value.h"

static constexpr uint32_t REPEAT_MS = 50;
static constexpr size_t DATAGRAM_SIZE = WIRE_HEADER_SIZE + WIRE_HELLO_BODY_SIZE;

/* The state of one run. A socket is closed when its address has answered. */
struct questions {
	struct hello_probe *probe;
	struct pollfd sockets[HELLO_PROBE_ADDRESSES_MAX];
	bool has_failed[HELLO_PROBE_ADDRESSES_MAX];
	uint64_t nonce;
};

bool hello_probe_init(struct hello_probe *probe, const char *list)
{
	*probe = (struct hello_probe){};
	for (struct text_list entries = { .rest = list }; text_list_next(&entries);) {
		const size_t room = HELLO_PROBE_ADDRESSES_MAX - probe->count;
		uint16_t port = WIRE_PORT_DEFAULT;
		char host[NI_MAXHOST];

		if (!node_address_split(entries.entry, entries.entry + entries.size, host,
					sizeof(host), &port))
			return false;
		for (int left = node_address_look_up(host, probe->addresses + probe->count, room);
		     left > 0; left--)
			probe->addresses[probe->count++].port = port;
	}
	return probe->count > 0;
}

bool hello_probe_are_several_nodes(const struct node_address *addresses, size_t count)
{
	const struct node_address *firsts[2] = {};

	for (size_t i = 0; i < count; i++) {
		const struct node_address **first = &firsts[node_address_is_ipv4(&addresses[i])];

		if (*first && !node_address_equals(*first, &addresses[i]))
			return true;
		*first = &addresses[i];
	}
	return false;
}

static void send_hellos(struct questions *questions)
{
	const struct wire_hello hello = { .client_nonce = questions->nonce, .wants_cluster = true };
	uint8_t bytes[DATAGRAM_SIZE];

	wire_header_write(bytes, &(struct wire_header){ .kind = WIRE_HELLO });
	wire_hello_write(bytes + WIRE_HEADER_SIZE, &hello);
	for (size_t i = 0; i < questions->probe->count; i++) {
		const int fd = questions->sockets[i].fd;

		/* A host can gain its route while a node starts, so each attempt connects. */
		if (fd < 0 || node_address_connect(fd, &questions->probe->addresses[i]) < 0 ||
		    send(fd, bytes, sizeof(bytes), 0) < 0)
			questions->has_failed[i] = true;
	}
}

static void receive_reply(struct questions *questions, size_t index)
{
	struct pollfd *socket = &questions->sockets[index];
	uint8_t bytes[DATAGRAM_SIZE];
	const ssize_t size = recv(socket->fd, bytes, sizeof(bytes), 0);
	struct wire_hello_reply reply;
	struct wire_header header;

	questions->has_failed[index] |= size < 0;
	if (size < 0 || !wire_header_read(bytes, (size_t)size, &header) ||
	    header.kind != WIRE_HELLO_REPLY ||
	    !wire_hello_reply_read(bytes + WIRE_HEADER_SIZE, (size_t)size - WIRE_HEADER_SIZE,
				   &reply) ||
	    reply.client_nonce != questions->nonce)
		return;
	questions->probe->nodes[index] = (struct node_identity){ reply.boot_id, header.sequence };
	questions->probe->answer_count++;
	close(socket->fd);
	socket->fd = -1;
}

static bool has_open_question(const struct questions *questions, bool waits_for_closed_ports)
{
	for (size_t i = 0; i < questions->probe->count; i++) {
		if (questions->sockets[i].fd >= 0 &&
		    (waits_for_closed_ports || !questions->has_failed[i]))
			return true;
	}
	return false;
}

/* A 'boot_id' of 0 stands for any node. */
static const struct node_address *address_of(const struct hello_probe *probe, uint64_t boot_id)
{
	for (size_t i = 0; i < probe->count; i++) {
		if (probe->nodes[i].boot_id && (!boot_id || probe->nodes[i].boot_id == boot_id))
			return &probe->addresses[i];
	}
	return nullptr;
}

static void await_replies(struct questions *questions, uint64_t boot_id, uint32_t wait_ms)
{
	const struct hello_probe *probe = questions->probe;
	uint64_t now_ms = command_steady_ms(), send_ms = now_ms;
	uint64_t end_ms = now_ms + (wait_ms ?: HELLO_PROBE_SHORT_MS);
	bool is_found = false;

	while (now_ms < end_ms && !(is_found && boot_id) &&
	       has_open_question(questions, wait_ms && !is_found)) {
		if (now_ms >= send_ms) {
			send_hellos(questions);
			send_ms = now_ms + REPEAT_MS;
			continue;
		}
		poll(questions->sockets, probe->count, (int)(MIN(send_ms, end_ms) - now_ms));
		for (size_t i = 0; i < probe->count; i++) {
			if (questions->sockets[i].revents)
				receive_reply(questions, i);
		}
		now_ms = command_steady_ms();
		is_found = address_of(probe, boot_id) != nullptr;
		if (is_found)
			end_ms = MIN(end_ms, now_ms + HELLO_PROBE_SHORT_MS);
	}
}

const struct node_address *hello_probe_find(struct hello_probe *probe, uint64_t boot_id,
					    uint32_t wait_ms)
{
	struct questions questions = { .probe = probe };

	if (getrandom(&questions.nonce, sizeof(questions.nonce), 0) < 0)
		questions.nonce = command_unix_ms();
	probe->answer_count = 0;
	for (size_t i = 0; i < probe->count; i++) {
		probe->nodes[i] = (struct node_identity){};
		questions.sockets[i] = (struct pollfd){
			.fd = node_address_socket(&probe->addresses[i], SOCK_DGRAM | SOCK_NONBLOCK),
			.events = POLLIN,
		};
	}
	await_replies(&questions, boot_id, wait_ms);
	for (size_t i = 0; i < probe->count; i++) {
		if (questions.sockets[i].fd >= 0)
			close(questions.sockets[i].fd);
	}
	return address_of(probe, boot_id);
}

void hello_probe_run(struct hello_probe *probe, uint32_t wait_ms)
{
	hello_probe_find(probe, 0, wait_ms);
}
