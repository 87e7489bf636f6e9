/* SPDX-License-Identifier: BSD-3-Clause */
/* Measures the clients' rate before a leave, and their silence during it. */
#include "controlplane/join/client_watch.h"

#include <sys/param.h>

static constexpr uint64_t REQUESTS_TO_FOLLOW = 10;

void client_watch_stay(struct client_watch *watch, struct request_sample now)
{
	watch->older = watch->newer.at_ms == 0 ? now : watch->newer;
	watch->newer = now;
	watch->quiet_ms = 0;
}

static uint32_t find_quiet_ms(struct request_sample older, struct request_sample now)
{
	const uint64_t count = now.count - older.count;

	if (count < REQUESTS_TO_FOLLOW)
		return CLIENT_QUIET_MS_MIN;
	return (uint32_t)MIN(
		MAX(REQUESTS_TO_FOLLOW * (now.at_ms - older.at_ms) / count, CLIENT_QUIET_MS_MIN),
		CLIENT_QUIET_MS_MAX);
}

uint64_t client_watch_leave(struct client_watch *watch, struct request_sample now)
{
	if (watch->quiet_ms == 0 || now.count != watch->last.count)
		watch->last = now;
	if (watch->quiet_ms == 0)
		watch->quiet_ms = find_quiet_ms(watch->older, now);
	return watch->last.at_ms + watch->quiet_ms;
}
