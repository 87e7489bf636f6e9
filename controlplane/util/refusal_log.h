/* SPDX-License-Identifier: BSD-3-Clause */
/* Logs what the cores have refused to clients, at most one line a minute for each kind. */
#ifndef CONTROLPLANE_UTIL_REFUSAL_LOG_H
#define CONTROLPLANE_UTIL_REFUSAL_LOG_H

#include <inttypes.h>
#include <string.h>

#include "controlplane/util/log.h"
#include "dataplane/front/front.h"
#include "storage/base/limits.h"

#define REFUSAL_LOG_MS 60000u

/* Of one kind; all zeros at first. Thread safety: the control thread owns it. */
struct refusal_log {
	uint64_t due_ms;
	uint64_t seen[WORKER_COUNT_MAX]; /* for client_refusal_gather(), by core */
};

static inline bool refusal_log_is_due(const struct refusal_log *refusals, const struct log *log)
{
	return world_now_ms(log->world) >= refusals->due_ms;
}

/* Each line counts those since the one before, and names the client, the user and the command of one of the last. */
static inline void refusal_log_write(struct refusal_log *refusals, const struct log *log,
				     const char *module, const char *message,
				     struct client_refusal news)
{
	char client[FRONT_CLIENT_TEXT_SIZE];

	if (news.count == 0)
		return;
	refusals->due_ms = world_now_ms(log->world) + REFUSAL_LOG_MS;
	log_warning(log, module, message,
		    "count=%" PRIu64 " client=%s answer=\"%.*s\" user=%.*s command=%s", news.count,
		    front_client_text(address_cell_read(&news.client), client),
		    (int)strcspn(news.answer, "\r"), news.answer, (int)sizeof(news.user),
		    news.user[0] ? news.user : "-", news.command ? news.command : "-");
}

#endif
