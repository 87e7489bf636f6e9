/* SPDX-License-Identifier: BSD-3-Clause */
/* Loads a server of memcached's or Redis' protocol on this host with GETs or SETs of 16-byte keys and 32-byte values, in a closed loop, and checks every reply.
 *
 * Usage: memcached_load PORT udp|tcp|binary|resp|resp-tls get|get-each|set BATCH OUTSTANDING KEYS SECONDS
 *
 *      binary, resp  the binary protocol and that of Redis, over TCP; they have get-each and set. The others speak text
 *      resp-tls      Redis' protocol over TLS 1.3. It accepts any certificate, because it only measures
 *      BATCH         operations of a request: one GET of so many keys, or so many GETs (get-each) or SETs in a row
 *      OUTSTANDING   requests that wait for their replies: one on each TCP connection, or so many over four UDP sockets
 *      KEYS          of which keys are chosen evenly; all must be there. With SECONDS = 0 each is stored once, not by udp
 *
 * Prints one line of JSON. It is as cheap as this can be (prepared requests, many datagrams per system call), so that the server is what
 * limits the result.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define KEY_SIZE 16u
#define VALUE "0123456789abcdef0123456789abcdef"
#define BATCH_MAX 64u
#define OUTSTANDING_MAX 256u
#define REQUEST_MAX (BATCH_MAX * 80u + 16u)
#define REPLY_MAX (BATCH_MAX * 80u + 16u)
#define UDP_SOCKETS 4u
#define UDP_BURST_MAX (OUTSTANDING_MAX / UDP_SOCKETS)
#define UDP_HEADER 8u /* request id, sequence and total, of two bytes each, and two reserved */
#define WARMUP_SECONDS 0.5
#define PATIENCE_SECONDS 2.0
#define LOST_SECONDS 1.0
#define SOCKET_ROOM (4 << 20)

struct bytes {
	const char *at;
	uint32_t size;
};

#define BYTES(literal)                                                                             \
	{                                                                                          \
		literal, sizeof(literal) - 1                                                       \
	}

/* A request: 'head', then 'unit' for each operation, with its key at 'key_at', then 'tail'. */
struct format {
	struct bytes head;
	struct bytes unit;
	uint32_t key_at;
	struct bytes tail;
	uint32_t reply_unit; /* bytes that each operation adds to the reply */
	struct bytes reply_tail;
	uint32_t reply_rest; /* bytes behind 'reply_tail' that may be any */
};

#define KEY_ROOM "0000000000000000"
static const struct format get_format = {
	.head = BYTES("get"),
	.unit = BYTES(" " KEY_ROOM),
	.key_at = 1,
	.tail = BYTES("\r\n"),
	.reply_unit = 63,
	.reply_tail = BYTES("END\r\n"),
};
static const struct format get_each_format = {
	.unit = BYTES("get " KEY_ROOM "\r\n"),
	.key_at = 4,
	.reply_unit = 63,
	.reply_tail = BYTES("END\r\n"),
};
static const struct format set_format = {
	.unit = BYTES("set " KEY_ROOM " 0 0 32\r\n" VALUE "\r\n"),
	.key_at = 4,
	.reply_tail = BYTES("STORED\r\n"),
};

/* A binary header of 24 bytes: magic, opcode, sizes of key and extras, type, status, size of the body, opaque and CAS value. */
#define ZERO4 "\0\0\0\0"
#define HEADER(opcode, extras, body)                                                               \
	"\x80" opcode "\0\x10" extras ZERO4 "\0\0" body ZERO4 ZERO4 ZERO4
static const struct format binary_get_format = {
	.unit = BYTES(HEADER("\0", "\0", "\x10") KEY_ROOM),
	.key_at = 24,
	.reply_unit = 28, /* header and flags */
	.reply_tail = BYTES(VALUE),
};
static const struct format binary_set_format = {
	.unit = BYTES(HEADER("\x01", "\x08", "\x38") ZERO4 ZERO4 KEY_ROOM VALUE),
	.key_at = 32,
	.reply_unit = 8,
	.reply_tail = BYTES("\x81\x01\0\0" ZERO4 ZERO4 ZERO4),
	.reply_rest = 8, /* the CAS value */
};

static const struct format resp_get_format = {
	.unit = BYTES("*2\r\n$3\r\nGET\r\n$16\r\n" KEY_ROOM "\r\n"),
	.key_at = 18,
	.reply_tail = BYTES("$32\r\n" VALUE "\r\n"),
};
static const struct format resp_set_format = {
	.unit = BYTES("*3\r\n$3\r\nSET\r\n$16\r\n" KEY_ROOM "\r\n$32\r\n" VALUE "\r\n"),
	.key_at = 18,
	.reply_tail = BYTES("+OK\r\n"),
};

struct request {
	int fd;
	SSL *tls;          /* NULL: in clear */
	uint32_t size;     /* bytes of 'out' */
	uint32_t received; /* bytes of 'in' */
	uint64_t sent_at;  /* nanoseconds */
	uint8_t out[REQUEST_MAX];
	uint8_t in[REPLY_MAX];
};

struct load {
	const struct format *format;
	struct sockaddr_in server;
	bool is_udp;
	SSL_CTX *tls;
	uint32_t batch;
	uint32_t outstanding;
	uint32_t head_size; /* of a request, before its first operation */
	uint32_t reply_size;
	uint64_t keys;
	uint64_t key_next; /* while keys are stored one after the other */
	uint64_t random;
	uint64_t answered;    /* requests */
	uint64_t answered_at; /* nanoseconds */
	double seconds;
	struct request *requests;
};

__attribute__((noreturn)) static void fail(const char *what)
{
	fprintf(stderr, "memcached_load: %s\n", what);
	exit(EXIT_FAILURE);
}

static uint64_t now_ns(void)
{
	struct timespec time;

	clock_gettime(CLOCK_MONOTONIC, &time);
	return (uint64_t)time.tv_sec * 1000000000u + (uint64_t)time.tv_nsec;
}

/* ---- requests ---- */

static uint64_t choose_key(struct load *load)
{
	if (load->seconds == 0)
		return load->key_next++ % load->keys;
	load->random ^= load->random << 13;
	load->random ^= load->random >> 7;
	load->random ^= load->random << 17;
	return load->random % load->keys;
}

static void write_key(uint8_t *at, uint64_t key)
{
	for (uint32_t i = KEY_SIZE; i-- > 1; key >>= 4)
		at[i] = (uint8_t) "0123456789abcdef"[key & 15];
	at[0] = 'k';
}

/* New keys in a request that was made before. */
static void renew(struct load *load, struct request *request)
{
	uint32_t unit_size = load->format->unit.size;
	uint8_t *at = request->out + load->head_size + load->format->key_at;

	for (uint32_t i = 0; i < load->batch; i++, at += unit_size)
		write_key(at, choose_key(load));
	request->received = 0;
	request->sent_at = now_ns();
}

static uint8_t *append(uint8_t *at, struct bytes bytes)
{
	return bytes.size > 0 ? mempcpy(at, bytes.at, bytes.size) : at;
}

/* 'id' is what a datagram's reply repeats. */
static void make(struct load *load, struct request *request, uint16_t id)
{
	const uint8_t header[UDP_HEADER] = { (uint8_t)(id >> 8), (uint8_t)id, 0, 0, 0, 1, 0, 0 };
	uint8_t *at = request->out;

	if (load->is_udp) {
		memcpy(at, header, sizeof(header));
		at += sizeof(header);
	}
	at = append(at, load->format->head);
	load->head_size = (uint32_t)(at - request->out);
	for (uint32_t i = 0; i < load->batch; i++)
		at = append(at, load->format->unit);
	at = append(at, load->format->tail);
	request->size = (uint32_t)(at - request->out);
	renew(load, request);
}

/* Takes a piece of the reply; whether it is whole now. */
static bool take(struct load *load, struct request *request, const uint8_t *bytes, size_t size)
{
	struct bytes tail = load->format->reply_tail;
	uint32_t tail_at = load->reply_size - load->format->reply_rest - tail.size;

	if (request->received + size <= load->reply_size) {
		memcpy(request->in + request->received, bytes, size);
		request->received += (uint32_t)size;
		if (request->received < load->reply_size)
			return false;
		if (memcmp(request->in + tail_at, tail.at, tail.size) == 0)
			return true;
	}
	fprintf(stderr, "%.*s\n", (int)size, (const char *)bytes);
	fail("this reply is not the one expected: are all keys stored?");
}

static void note_answer(struct load *load)
{
	load->answered++;
	load->answered_at = now_ns();
}

static void check_patience(const struct load *load)
{
	if ((double)(now_ns() - load->answered_at) / 1e9 > PATIENCE_SECONDS)
		fail("the server does not answer");
}

/* ---- TCP: a connection for each request ---- */

static void send_all(const struct request *request)
{
	if ((request->tls ? SSL_write(request->tls, request->out, (int)request->size)
			  : send(request->fd, request->out, request->size, MSG_NOSIGNAL)) !=
	    (ssize_t)request->size)
		fail("a request was not sent whole");
}

static void open_connections(struct load *load, int events)
{
	const int on = 1;

	for (uint32_t i = 0; i < load->outstanding; i++) {
		struct request *request = &load->requests[i];
		struct epoll_event event = { .events = EPOLLIN, .data.ptr = request };

		request->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
		setsockopt(request->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
		if (request->fd < 0 ||
		    connect(request->fd, (struct sockaddr *)&load->server, sizeof(load->server)) <
			    0 ||
		    epoll_ctl(events, EPOLL_CTL_ADD, request->fd, &event) < 0)
			fail("cannot connect");
		request->tls = load->tls ? SSL_new(load->tls) : NULL;
		if (load->tls && (!request->tls || !SSL_set_fd(request->tls, request->fd) ||
				  SSL_connect(request->tls) != 1))
			fail("no TLS");
		make(load, request, 0);
		send_all(request);
	}
}

static void take_reply(struct load *load, struct request *request)
{
	uint8_t in[REPLY_MAX];
	ssize_t size = request->tls ? SSL_read(request->tls, in, sizeof(in))
				    : recv(request->fd, in, sizeof(in), 0);

	if (size < 0 && request->tls &&
	    SSL_get_error(request->tls, (int)size) == SSL_ERROR_WANT_READ)
		return; /* it was a session ticket */
	if (size <= 0)
		fail("the server closed a connection");
	if (!take(load, request, in, (size_t)size))
		return;
	note_answer(load);
	renew(load, request);
	send_all(request);
}

static void turn_tcp(struct load *load, int events)
{
	struct epoll_event ready[64];
	int count = epoll_wait(events, ready, 64, 100);

	for (int i = 0; i < count; i++)
		take_reply(load, ready[i].data.ptr);
	if (count == 0)
		check_patience(load);
}

/* ---- UDP: few sockets, many datagrams at a time ---- */

static void send_datagrams(struct request **requests, uint32_t count)
{
	struct mmsghdr messages[UDP_BURST_MAX] = { 0 };
	struct iovec vectors[UDP_BURST_MAX];
	uint32_t sent = 0;

	for (uint32_t i = 0; i < count; i++) {
		vectors[i] = (struct iovec){ requests[i]->out, requests[i]->size };
		messages[i].msg_hdr.msg_iov = &vectors[i];
		messages[i].msg_hdr.msg_iovlen = 1;
	}
	while (sent < count) {
		int result = sendmmsg(requests[0]->fd, messages + sent, count - sent, 0);

		if (result <= 0)
			fail("a datagram was not sent");
		sent += (uint32_t)result;
	}
}

/* Request i belongs to socket i % UDP_SOCKETS. */
static void open_sockets(struct load *load)
{
	const int room = SOCKET_ROOM;

	for (uint32_t s = 0; s < UDP_SOCKETS && s < load->outstanding; s++) {
		struct request *requests[UDP_BURST_MAX];
		uint32_t count = 0;
		int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

		if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &room, sizeof(room)) < 0)
			setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &room, sizeof(room));
		if (fd < 0 ||
		    connect(fd, (struct sockaddr *)&load->server, sizeof(load->server)) < 0)
			fail("cannot open a socket");
		for (uint32_t i = s; i < load->outstanding; i += UDP_SOCKETS) {
			requests[count] = &load->requests[i];
			requests[count]->fd = fd;
			make(load, requests[count++], (uint16_t)i);
		}
		send_datagrams(requests, count);
	}
}

/* Prepares 'messages' for one datagram each. */
static void offer_room(struct mmsghdr *messages, struct iovec *vectors, uint8_t (*in)[REPLY_MAX])
{
	for (uint32_t i = 0; i < UDP_BURST_MAX; i++) {
		vectors[i] = (struct iovec){ in[i], REPLY_MAX };
		messages[i].msg_hdr = (struct msghdr){ .msg_iov = &vectors[i], .msg_iovlen = 1 };
	}
}

/* The request that the datagram answers; memcached sends one for each key of a GET. NULL: more are to come. */
static struct request *take_datagram(struct load *load, const uint8_t *in, uint32_t size)
{
	uint32_t id = (uint32_t)in[0] << 8 | in[1];

	if (size < UDP_HEADER || id >= load->outstanding)
		fail("a reply to no request");
	if (!take(load, &load->requests[id], in + UDP_HEADER, size - UDP_HEADER))
		return NULL;
	return &load->requests[id];
}

/* Takes what has come to one socket, and sends as many new requests as were answered. */
static int turn_socket(struct load *load, int fd)
{
	static uint8_t in[UDP_BURST_MAX][REPLY_MAX];
	struct mmsghdr messages[UDP_BURST_MAX];
	struct iovec vectors[UDP_BURST_MAX];
	struct request *answered[UDP_BURST_MAX];
	uint32_t answered_count = 0;
	int count;

	offer_room(messages, vectors, in);
	count = recvmmsg(fd, messages, UDP_BURST_MAX, MSG_DONTWAIT, NULL);
	for (int i = 0; i < count; i++) {
		struct request *request = take_datagram(load, in[i], messages[i].msg_len);

		if (!request)
			continue;
		note_answer(load);
		renew(load, request);
		answered[answered_count++] = request;
	}
	if (answered_count > 0)
		send_datagrams(answered, answered_count);
	return count;
}

/* With fewer in flight than asked for, the result would be another one. */
static void check_lost(const struct load *load)
{
	for (uint32_t i = 0; i < load->outstanding; i++) {
		if ((double)(now_ns() - load->requests[i].sent_at) / 1e9 > LOST_SECONDS)
			fail("datagrams were lost: give the sockets more room (net.core.rmem_max)");
	}
}

/* Sleeps until there is something: sockets that are asked all the time slow down who sends to them. */
static void rest(const struct load *load)
{
	struct pollfd sockets[UDP_SOCKETS];
	uint32_t count = 0;

	for (; count < UDP_SOCKETS && count < load->outstanding; count++)
		sockets[count] = (struct pollfd){ load->requests[count].fd, POLLIN, 0 };
	if (poll(sockets, count, 100) == 0)
		check_patience(load);
}

static void turn_udp(struct load *load)
{
	bool any = false;

	for (uint32_t s = 0; s < UDP_SOCKETS && s < load->outstanding; s++)
		any |= turn_socket(load, load->requests[s].fd) > 0;
	if (!any)
		rest(load);
}

/* ---- runs ---- */

static void turn(struct load *load, int events)
{
	if (load->is_udp)
		turn_udp(load);
	else
		turn_tcp(load, events);
}

/* Runs for 'seconds', or until each key was stored. Requests per second. */
static double run(struct load *load, int events, double seconds)
{
	uint64_t start = now_ns();
	uint64_t answered = load->answered;

	while (load->seconds == 0 ? load->answered * load->batch < load->keys
				  : (double)(now_ns() - start) / 1e9 < seconds)
		turn(load, events);
	return (double)(load->answered - answered) / ((double)(now_ns() - start) / 1e9);
}

static void parse(struct load *load, char **argv)
{
	bool sets = strcmp(argv[3], "set") == 0;
	bool is_pipeline = sets || strcmp(argv[3], "get-each") == 0;
	bool is_binary = strcmp(argv[2], "binary") == 0;
	bool is_tls = strcmp(argv[2], "resp-tls") == 0;
	bool is_resp = is_tls || strcmp(argv[2], "resp") == 0;

	load->tls = is_tls ? SSL_CTX_new(TLS_client_method()) : NULL;
	if (is_tls && (!load->tls || !SSL_CTX_set_min_proto_version(load->tls, TLS1_3_VERSION)))
		fail("no TLS");
	if (is_tls)
		SSL_CTX_clear_mode(load->tls, SSL_MODE_AUTO_RETRY);
	load->server = (struct sockaddr_in){ .sin_family = AF_INET,
					     .sin_port = htons((uint16_t)atoi(argv[1])),
					     .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	load->is_udp = strcmp(argv[2], "udp") == 0;
	load->format = sets ? &set_format : is_pipeline ? &get_each_format : &get_format;
	if ((is_binary || is_resp) && !is_pipeline)
		fail("binary and resp have no GET of several keys: use get-each");
	if (is_binary)
		load->format = sets ? &binary_set_format : &binary_get_format;
	if (is_resp)
		load->format = sets ? &resp_set_format : &resp_get_format;
	load->batch = (uint32_t)atoi(argv[4]);
	load->outstanding = (uint32_t)atoi(argv[5]);
	load->keys = strtoull(argv[6], NULL, 10);
	load->seconds = atof(argv[7]);
	load->random = 88172645463325252u;
	if (load->batch == 0 || load->batch > BATCH_MAX || load->outstanding == 0 ||
	    load->outstanding > OUTSTANDING_MAX || load->keys == 0 ||
	    (load->is_udp && is_pipeline && load->batch > 1))
		fail("out of range");
	load->reply_size = load->batch * load->format->reply_unit +
			   (is_pipeline ? load->batch : 1) * load->format->reply_tail.size;
}

int main(int argc, char **argv)
{
	struct load load = { 0 };
	int events = epoll_create1(EPOLL_CLOEXEC);
	double rate;

	if (argc != 8)
		fail("usage: memcached_load PORT udp|tcp|binary|resp|resp-tls get|get-each|set "
		     "BATCH "
		     "OUTSTANDING "
		     "KEYS SECONDS");
	parse(&load, argv);
	load.requests = calloc(load.outstanding, sizeof(*load.requests));
	if (!load.requests || events < 0)
		fail("no memory");
	load.answered_at = now_ns();
	if (load.is_udp)
		open_sockets(&load);
	else
		open_connections(&load, events);
	if (load.seconds > 0)
		run(&load, events, WARMUP_SECONDS);
	rate = run(&load, events, load.seconds);
	if (load.is_udp)
		check_lost(&load);
	free(load.requests);
	printf("{\"ops_per_s\": %.0f, \"requests_per_s\": %.0f}\n", rate * load.batch, rate);
	return EXIT_SUCCESS;
}
