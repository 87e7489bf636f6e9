/* SPDX-License-Identifier: BSD-3-Clause */
/* An event loop, a server with two answers, and a descriptor that ends the loop. */
#include "controlplane/admin/http/admin_stand_in.h"

#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "storage/base/thread_start.h"

/* For the replies that are being sent when it stops. */
#define ANSWERS_MS_MAX 100u

struct admin_stand_in {
	const char *phase;
	struct event_base *base; /* these two are the thread's while it runs */
	struct admin_http *http;
	int end_fd;
	struct event *end;
	pthread_t thread;
	bool is_running;
};

static void handle_live(void *context, const struct admin_request *request,
			struct admin_reply *reply)
{
	(void)context;
	(void)request;
	reply->json = json_pack("{sb}", "live", true);
}

static void handle_other(void *context, const struct admin_request *request,
			 struct admin_reply *reply)
{
	const struct admin_stand_in *stand_in = context;

	(void)request;
	admin_reply_error(reply, 503, "this node is %s, and is busy with its snapshot",
			  stand_in->phase);
	json_object_set_new(json_object_get(reply->json, "error"), "phase",
			    json_string(stand_in->phase));
	reply->is_routine = true;
}

static const struct admin_route routes[] = {
	{ ADMIN_GET, "/v1/live", handle_live }, { ADMIN_GET, "*", handle_other },
	{ ADMIN_POST, "*", handle_other },      { ADMIN_PUT, "*", handle_other },
	{ ADMIN_DELETE, "*", handle_other },    { ADMIN_GET, NULL, NULL },
};

static void on_end(evutil_socket_t fd, short events, void *base)
{
	(void)fd;
	(void)events;
	event_base_loopbreak(base);
}

static void *serve(void *argument)
{
	const struct admin_stand_in *stand_in = argument;

	event_base_dispatch(stand_in->base);
	admin_http_refuse(stand_in->http);
	admin_http_drain(stand_in->http, ANSWERS_MS_MAX);
	return NULL;
}

static bool start(struct admin_stand_in *stand_in, admin_stand_in_listen *listen, void *context)
{
	stand_in->end_fd = eventfd(0, EFD_CLOEXEC);
	stand_in->base = stand_in->end_fd >= 0 ? event_base_new() : NULL;
	if (!stand_in->base)
		return false;
	stand_in->end =
		event_new(stand_in->base, stand_in->end_fd, EV_READ, on_end, stand_in->base);
	stand_in->http = listen(context, stand_in->base);
	return stand_in->end && stand_in->http && event_add(stand_in->end, NULL) == 0 &&
	       admin_http_add_raw_routes(stand_in->http, routes, stand_in) == 0 &&
	       thread_start(&stand_in->thread, serve, stand_in) == 0;
}

struct admin_stand_in *admin_stand_in_start(const char *phase, admin_stand_in_listen *listen,
					    void *context)
{
	struct admin_stand_in *stand_in = calloc(1, sizeof(*stand_in));

	if (!stand_in)
		return NULL;
	stand_in->phase = phase;
	stand_in->is_running = start(stand_in, listen, context);
	if (stand_in->is_running)
		return stand_in;
	admin_stand_in_stop(stand_in);
	return NULL;
}

void admin_stand_in_stop(struct admin_stand_in *stand_in)
{
	if (!stand_in)
		return;
	if (stand_in->is_running) {
		eventfd_write(stand_in->end_fd, 1);
		pthread_join(stand_in->thread, NULL);
	}
	admin_http_destroy(stand_in->http);
	if (stand_in->end)
		event_free(stand_in->end);
	if (stand_in->base)
		event_base_free(stand_in->base);
	if (stand_in->end_fd >= 0)
		close(stand_in->end_fd);
	free(stand_in);
}
