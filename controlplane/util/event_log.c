/* SPDX-License-Identifier: BSD-3-Clause */
/* libevent's callback for messages. */
#include "controlplane/util/event_log.h"

#include <event2/event.h>

/* File-level state, alas: the callback is told nothing but the message. */
static const struct log *caught;

static void on_message(int severity, const char *message)
{
	if (caught && severity != EVENT_LOG_DEBUG)
		log_warning(caught, "libevent", "says", "text=\"%s\"", message);
}

void event_log_catch(const struct log *log)
{
	caught = log;
	event_set_log_callback(on_message);
}
