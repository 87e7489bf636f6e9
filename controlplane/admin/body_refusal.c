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
#define PAGE_TYPE "\r\nContent-Type: text/html\r\n"
#define SECURITY_HEADERS                                                                           \
	"Cross-Origin-Resource-Policy: same-origin\r\nX-Content-Type-Options: nosniff\r\n"

static bool begins_with(struct evbuffer *buffer, const char *text)
{
	char start[16];
	size_t size = strlen(text);

	return evbuffer_copyout(buffer, start, size) == (ev_ssize_t)size &&
	       memcmp(start, text, size) == 0;
}

/* The whole answer stands in the buffer when its page has been added: nothing is sent before the event loop's next turn. The buffer's
 * start is frozen for all but the socket, unless the connection has TLS.
 */
static void replace(struct evbuffer *output, size_t size_max)
{
	char body[256];
	int size = snprintf(
		body, sizeof(body),
		"{\n  \"error\": {\n    \"code\": 413,\n    \"message\": \"the body is too "
		"large: at most %zu bytes are allowed (storage.value_size_max)\"\n  }\n}\n",
		size_max);

	if (evbuffer_drain(output, evbuffer_get_length(output)) != 0) {
		evbuffer_unfreeze(output, 1);
		evbuffer_drain(output, evbuffer_get_length(output));
		evbuffer_freeze(output, 1);
	}
	evbuffer_add_printf(output,
			    STATUS_LINE "Content Too Large\r\nContent-Type: application/json\r\n"
					"Cache-Control: no-store\r\nConnection: close\r\n"
					"%sContent-Length: %d\r\n\r\n%s",
			    SECURITY_HEADERS, size, body);
}

/* Whether the buffer holds just a status line and the first header of a page of libevent. The node's replies begin with another one. */
static bool is_start_of_page(struct evbuffer *output)
{
	char text[128] = "";
	const char *line_end;

	if (evbuffer_get_length(output) >= sizeof(text) || !begins_with(output, "HTTP/"))
		return false;
	evbuffer_copyout(output, text, sizeof(text) - 1);
	line_end = strchr(text, '\r');
	return line_end && strcmp(line_end, PAGE_TYPE) == 0;
}

static void on_output(struct evbuffer *output, const struct evbuffer_cb_info *info, void *context)
{
	const size_t *size_max = context;

	if (info->n_added == 0)
		return;
	if (is_start_of_page(output))
		evbuffer_add(output, SECURITY_HEADERS, strlen(SECURITY_HEADERS));
	else if (begins_with(output, STATUS_LINE) &&
		 evbuffer_search(output, PAGE, strlen(PAGE), NULL).pos >= 0)
		replace(output, *size_max);
}

void body_refusal_watch(struct bufferevent *connection, const size_t *size_max)
{
	evbuffer_add_cb(bufferevent_get_output(connection), on_output, (void *)(uintptr_t)size_max);
}
