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
#define REFUSAL_LOG_HOSTS 16u
/* Every port logs this message for the same cause. */
#define REFUSAL_LOG_REMOVED                                                                        \
	"denied clients whose secret or user was removed: give them a valid one, or stop them"

/* Of one kind; all zeros at first. Thread safety: the control thread owns it. */
struct refusal_log {
	uint64_t due_ms;
	uint64_t seen[WORKER_COUNT_MAX]; /* for client_refusal_gather(), by core */
	/* refusal_log_write_once() has named so many hosts, and these were the last. */
	uint64_t host_count;
	struct node_address hosts[REFUSAL_LOG_HOSTS];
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

/* Does the same for hosts that are refused for their address, but skips one that it has named
 * lately. Such a host may try for ever, and further lines would tell nothing new.
 */
static inline void refusal_log_write_once(struct refusal_log *refusals, const struct log *log,
					  const char *module, const char *message,
					  struct client_refusal news)
{
	const struct node_address client = address_cell_read(&news.client);

	if (news.count == 0)
		return;
	for (uint64_t i = 0; i < refusals->host_count && i < REFUSAL_LOG_HOSTS; i++) {
		if (node_address_same_host(&refusals->hosts[i], &client))
			return;
	}
	refusals->hosts[refusals->host_count++ % REFUSAL_LOG_HOSTS] = client;
	refusal_log_write(refusals, log, module, message, news);
}

#endif
