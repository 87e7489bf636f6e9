/* SPDX-License-Identifier: BSD-3-Clause */
/* Has one connection, with the keys and values that it sends and the replies that it awaits. */
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <unistd.h>

#include "dataplane/loadgen/operation.h"
#include "dataplane/wire/wire_slot.h"
#include "tests/bench/tcp_load/load.h"

#define KEY_SIZE 16u
#define READ_SIZE_MIN 65536u
#define BUFFER_SIZE_MAX (1u << 30)
/* memcached's datagrams begin with a request's number, their own number, and their count. */
static const char udp_header[8] = { [5] = 1 };

/* Each value begins so, and goes on with the load's pattern. The stamp differs with each write. */
struct value_head {
	uint64_t key, stamp;
};

size_t key_write(const struct load *load, uint64_t key, char *text)
{
	char *at = stpcpy(text, load->prefix);

	operation_key_write((uint8_t *)at, KEY_SIZE, load->has_tags ? '{' : KEY_SPACE_PLAIN, key);
	if (load->has_tags)
		at[KEY_SIZE - KEY_MEMBER_BITS / 4] = '}';
	at[KEY_SIZE] = '\0';
	return (size_t)(at - text) + KEY_SIZE;
}

uint32_t key_slot(const struct load *load, uint64_t key)
{
	char text[KEY_ROOM];

	return wire_slot_of((uint8_t *)text, key_write(load, key, text));
}

static char *make_room(struct buffer *buffer, size_t size)
{
	if (buffer->size + size > buffer->room) {
		char *grown;

		buffer->room = 2 * (buffer->size + size);
		grown = realloc(buffer->bytes, buffer->room);
		if (!grown || buffer->room > BUFFER_SIZE_MAX)
			errx(1, "a request or a reply is too large");
		buffer->bytes = grown;
	}
	return buffer->bytes + buffer->size;
}

void client_put(struct client *client, const void *bytes, size_t size)
{
	memcpy(make_room(&client->out, size), bytes, size);
	client->out.size += size;
}

void client_put_value(struct client *client, uint64_t key)
{
	const struct value_head head = { key, client->stamp++ };

	client_put(client, &head, sizeof(head));
	client_put(client, client->load->pattern, client->load->size - sizeof(head));
}

void client_await(struct client *client, const char *start, uint64_t key)
{
	if (client->head == client->tail)
		client->head = client->tail = 0;
	if (client->head - client->tail == AWAITED_MAX)
		errx(1, "too many replies are outstanding");
	client->awaited[client->head++ % AWAITED_MAX] =
		(struct awaited){ .start = start, .key = key };
}

/* Returns the bytes before the payload of each message. */
static size_t header_size(const struct client *client)
{
	return client->load->protocol->socket_type == SOCK_DGRAM ? sizeof(udp_header) : 0;
}

/* Returns whether a read or a write that has moved no bytes may be tried again. */
static bool is_waiting(const struct client *client, ssize_t result)
{
	int error;

	if (!client->tls)
		return result < 0 && errno == EAGAIN;
	error = SSL_get_error(client->tls, (int)result);
	/* An error that stays in the thread's queue would be blamed on the next connection. */
	ERR_clear_error();
	if (SSL_get_verify_result(client->tls) != X509_V_OK)
		errx(1, "a server has no valid certificate from %s", client->load->ca_file);
	return error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
}

bool client_try_transmit(struct client *client)
{
	struct buffer *out = &client->out;
	ssize_t size;

	if (out->size == 0)
		return true;
	size = client->tls ? SSL_write(client->tls, out->bytes, (int)out->size)
			   : write(client->fd, out->bytes, out->size);
	if (size <= 0)
		return is_waiting(client, size);
	out->size -= (size_t)size;
	memmove(out->bytes, out->bytes + size, out->size);
	return true;
}

void client_transmit(struct client *client)
{
	if (!client_try_transmit(client) || client->out.size > 0)
		errx(1, "a server does not read its requests");
	client->out.size = header_size(client);
}

bool client_try_receive(struct client *client)
{
	const size_t header = header_size(client);
	struct buffer *in = &client->in;

	in->size -= client->taken;
	if (client->taken > 0)
		memmove(in->bytes, in->bytes + client->taken, in->size);
	client->taken = 0;
	do {
		char *at = make_room(in, READ_SIZE_MIN);
		const ssize_t size = client->tls ? SSL_read(client->tls, at, READ_SIZE_MIN)
						 : read(client->fd, at, in->room - in->size);

		if (size <= (ssize_t)header)
			return is_waiting(client, size);
		if (header > 0)
			memmove(at, at + header, (size_t)size - header);
		in->size += (size_t)size - header;
	} while (client->tls && SSL_has_pending(client->tls));
	return true;
}

void client_receive(struct client *client)
{
	const size_t unparsed = client->in.size - client->taken;

	if (!client_try_receive(client) || client->in.size == unparsed)
		errx(1, "a server has closed a connection, or does not answer");
}

const struct awaited *client_take(struct client *client, struct reply *reply)
{
	const size_t left = client->in.size - client->taken;
	const size_t size =
		client->load->protocol->parse(client->in.bytes + client->taken, left, reply);

	if (size > left)
		return NULL;
	if (client->head == client->tail)
		errx(1, "a server answers more than it was asked");
	client->taken += size;
	return &client->awaited[client->tail++ % AWAITED_MAX];
}

bool reply_is_right(const struct load *load, const struct awaited *awaited, struct reply reply)
{
	const size_t head = sizeof(struct value_head);

	if (!awaited->start)
		return reply.line[0] == '+' || (reply.line[0] == ':' && reply.line[1] > '0');
	if (strncmp(reply.line, awaited->start, strlen(awaited->start)) != 0)
		return false;
	return !reply.value || (reply.size == load->size &&
				memcmp(reply.value, &awaited->key, sizeof(awaited->key)) == 0 &&
				memcmp(reply.value + head, load->pattern, reply.size - head) == 0);
}

void reply_check(const struct load *load, const struct awaited *awaited, struct reply reply)
{
	if (!reply_is_right(load, awaited, reply))
		errx(1, "a server answers %s: %.*s", reply.value ? "a wrong value" : "unexpectedly",
		     (int)strcspn(reply.line, "\r\n"), reply.line);
}

struct reply client_call(struct client *client)
{
	const struct awaited *awaited;
	struct reply reply;

	client_transmit(client);
	do
		client_receive(client);
	while (!(awaited = client_take(client, &reply)));
	reply_check(client->load, awaited, (struct reply){ .line = reply.line });
	return reply;
}

/* Makes a socket with the further 'flags', and connects it. Returns the error of connect(), or 0. */
static int dial(struct client *client, const char *server, int flags)
{
	const struct timeval patience = { .tv_sec = PATIENCE_S };
	const struct load *load = client->load;
	struct sockaddr_in to = { .sin_family = AF_INET };
	char host[INET_ADDRSTRLEN];
	const int on = 1;

	if (sscanf(server, "%15[^:]:%hu", host, &to.sin_port) != 2 ||
	    !inet_aton(host, &to.sin_addr))
		errx(2, "'%s' is no IPv4 address with a port", server);
	to.sin_port = htons(to.sin_port);
	client->fd = socket(AF_INET, load->protocol->socket_type | flags, 0);
	if (client->fd < 0)
		err(1, "cannot make a socket");
	setsockopt(client->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	setsockopt(client->fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
	setsockopt(client->fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
	if (load->tls) {
		client->tls = SSL_new(load->tls);
		if (!client->tls || !SSL_set1_host(client->tls, host) ||
		    !SSL_set_fd(client->tls, client->fd))
			errx(1, "cannot set TLS up for %s", host);
		SSL_set_connect_state(client->tls);
	}
	return connect(client->fd, (struct sockaddr *)&to, sizeof(to)) == 0 ? 0 : errno;
}

void client_begin_connection(struct client *client, const struct load *load, const char *server)
{
	client->load = load;
	client->stamp = rng_mix(clock_read_ns(CLOCK_REALTIME));
	/* If the connection is refused, the first transfer fails. */
	dial(client, server, SOCK_NONBLOCK);
	if (load->secret[0])
		load->protocol->log_in(client);
}

void client_end_connection(struct client *client)
{
	SSL_free(client->tls);
	close(client->fd);
	client->tls = nullptr;
	client->fd = -1;
	client->in.size = client->out.size = client->taken = 0;
	client->head = client->tail = 0;
}

void client_connect(struct client *client, const struct load *load, const char *server)
{
	int error;

	client->load = load;
	client->stamp = rng_mix(clock_read_ns(CLOCK_REALTIME));
	if (!load->protocol->socket_type) {
		library_open(client, server);
		return;
	}
	error = dial(client, server, 0);
	if (error != 0)
		errx(1, "cannot connect to %s: %s", server, strerror(error));
	if (header_size(client) > 0)
		client_put(client, udp_header, sizeof(udp_header));
	if (load->tls && SSL_connect(client->tls) != 1)
		errx(1, "%s has no TLS with a certificate from %s", server, load->ca_file);
	/* TLS needs a first reply, because unread session tickets would later look like one. */
	if (load->secret[0])
		load->protocol->log_in(client);
	else if (load->tls && load->protocol == protocol_named("resp"))
		resp_command(client, "PING", 0, NULL);
	else if (load->tls)
		load->protocol->get(client, &(uint64_t){ KEY_ABSENT }, 1);
	else
		return;
	client_call(client);
}
