/* SPDX-License-Identifier: BSD-3-Clause */
/* The state that http_server.c and http_connection.c share. No other file includes it. */
#ifndef CONTROLPLANE_ADMIN_HTTP_STATE_H
#define CONTROLPLANE_ADMIN_HTTP_STATE_H

#include "controlplane/admin/http/http_request.h"
#include "controlplane/admin/http/http_server.h"

#define TIMEOUT_MS (ADMIN_TIMEOUT_S * UINT64_C(1000))

enum state { HEAD, BODY, WAITING, QUEUED, WORKING, SENDING, DISCARDING, LINGERING, CLOSED };

enum { QUEUE_LIGHT, QUEUE_HEAVY, QUEUE_LIGHT_BODY, QUEUE_HEAVY_BODY, QUEUES };

/* Requests that wait for the handlers, by age. The queues take turns. */
struct queue {
	TAILQ_HEAD(, connection) connections;
	bool is_blocked; /* no request has ended since one of this queue found no place */
};

struct connection {
	struct admin_reply reply; /* first, so that it leads to the connection */
	struct http_share share;
	struct http_server *server; /* NULL: it has ended while a handler had the request */
	int fd;
	struct tls_stream *tls; /* NULL: in clear, or lingering */
	struct node_address client;
	enum state state;
	bool is_ready; /* it is in the line */
	bool is_new;   /* it has not taken its first step */
	bool is_in_handler;
	bool is_put_off; /* its request is whole, and a handler will get it again */
	bool is_admitted;
	bool is_known;      /* its last request was admitted, and was no probe */
	bool was_heavy;     /* its last reply was large, or found no room */
	bool is_broken_off; /* the rest of its request may still come */
	bool is_resting;
	bool is_last; /* it ends behind this reply */
	TAILQ_ENTRY(connection) in_line;
	struct queue *queue; /* NULL: it is in none */
	TAILQ_ENTRY(connection) in_queue;
	uint64_t deadline_ms;
	size_t moved_size; /* since its last progress */
	char *input;       /* NULL: all that was read has been taken */
	size_t input_at, input_size;
	struct http_request request;
	struct admin_verdict verdict;
	/* These describe the login of its last request, which counts if 'is_known'. */
	struct user_proof proof;
	bool has_login;
	struct evbuffer *output;
	size_t reply_size;  /* its memory is freed only with its last byte */
	size_t socket_size; /* unread and unsent bytes in the kernel, when it last had to wait */
};

struct http_server {
	struct http_server_options options;
	int epoll;
	struct event *news; /* of the epoll */
	struct event *turn;
	struct event *look; /* at the deadlines; runs while there are connections or a loan */
	TAILQ_HEAD(, connection) ready;
	uint32_t new_count; /* of connections that have not taken their first step */
	struct queue queues[QUEUES];
	uint32_t last_queue; /* whose request got the last place */
	struct http_memory memory;
	struct http_counts counts;
	struct census *census; /* This counts the requests of each client. */
	struct admin_lender lender;
	uint64_t gauged_ms;     /* when the server last asked the gauge */
	uint64_t held_size_max; /* for memory_gauge_note_held() */
	uint64_t loan_until_ms; /* 0: none is wanted */
	uint64_t stall_ms;      /* when a holder of the large pool last had to give way */
	uint64_t wind_down_ms;
	bool is_winding_down;
};

static inline uint64_t now_ms_of(const struct http_server *server)
{
	return world_now_ms(server->options.log->world);
}

static inline void make_ready(struct connection *connection)
{
	if (!connection->is_ready)
		TAILQ_INSERT_TAIL(&connection->server->ready, connection, in_line);
	connection->is_ready = true;
}

static inline void leave_queue(struct connection *connection)
{
	if (connection->queue)
		TAILQ_REMOVE(&connection->queue->connections, connection, in_queue);
	connection->queue = NULL;
}

static inline void enter(struct connection *connection, enum state state)
{
	leave_queue(connection);
	connection->state = state;
	connection->share.progress_ms = now_ms_of(connection->server);
	connection->deadline_ms = connection->share.progress_ms + TIMEOUT_MS;
	connection->moved_size = 0;
	make_ready(connection);
}

#endif
