/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks at what a connection is about to send. */
#include "controlplane/admin/body_refusal.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define STATUS_LINE "HTTP/1.1 413 "
#define PAGE "<HTML>"

static bool begins_with(struct evbuffer *buffer, const char *text)
{
	char start[16];
	size_t size = strlen(text);

	return evbuffer_copyout(buffer, start, size) == (ev_ssize_t)size &&
	       memcmp(start, text, size) == 0;
}

/* The whole answer stands in the buffer when its page has been added: nothing is sent before the event loop's next turn. The buffer's
 * start is frozen for all but the socket.
 */
static void replace(struct evbuffer *output, size_t size_max)
{
	char body[256];
	int size = snprintf(
		body, sizeof(body),
		"{\n  \"error\": {\n    \"code\": 413,\n    \"message\": \"the body is too "
		"large: at most %zu bytes are allowed (storage.value_size_max)\"\n  }\n}\n",
		size_max);

	evbuffer_unfreeze(output, 1);
	evbuffer_drain(output, evbuffer_get_length(output));
	evbuffer_freeze(output, 1);
	evbuffer_add_printf(output,
			    STATUS_LINE "Content Too Large\r\nContent-Type: application/json\r\n"
					"Cache-Control: no-store\r\nConnection: close\r\n"
					"Cross-Origin-Resource-Policy: same-origin\r\n"
					"X-Content-Type-Options: nosniff\r\n"
					"Content-Length: %d\r\n\r\n%s",
			    size, body);
}

static void on_output(struct evbuffer *output, const struct evbuffer_cb_info *info, void *context)
{
	const size_t *size_max = context;

	if (info->n_added == 0 || !begins_with(output, STATUS_LINE))
		return;
	if (evbuffer_search(output, PAGE, strlen(PAGE), NULL).pos >= 0)
		replace(output, *size_max);
}

static struct bufferevent *make_connection(struct event_base *base, void *context)
{
	struct bufferevent *connection = bufferevent_socket_new(base, -1, 0);

	if (connection)
		evbuffer_add_cb(bufferevent_get_output(connection), on_output, context);
	return connection;
}

void body_refusal_init(struct evhttp *server, const size_t *size_max)
{
	/* else the client, which is still sending, may meet a closed connection before it reads the answer */
	evhttp_set_flags(server, EVHTTP_SERVER_LINGERING_CLOSE);
	evhttp_set_bevcb(server, make_connection, (void *)(uintptr_t)size_max);
}
