/* SPDX-License-Identifier: BSD-3-Clause */
/* What is known of the requests that this node serves: how long they take lately, which were slow, which keys are asked for most. */
#ifndef CONTROLPLANE_ADMIN_REQUEST_LOG_H
#define CONTROLPLANE_ADMIN_REQUEST_LOG_H

#include <stdint.h>

#include "controlplane/admin/key_ranking.h"
#include "controlplane/membership/node.h"
#include "controlplane/util/world.h"
#include "dataplane/inspect/inspect_watch.h"

/* How the data plane is asked; a test plays its own. */
struct request_source {
	void (*times)(const struct dataplane *dataplane, struct request_times *sums);
	uint32_t (*take_notes)(struct dataplane *dataplane, uint32_t worker,
			       struct request_note *notes);
	uint64_t (*executed)(const struct dataplane *dataplane, uint32_t worker);
	void (*set_slow)(struct dataplane *dataplane, uint32_t us);
	struct dataplane *dataplane;
	uint32_t worker_count;
};

/* A request that takes so long is slow, unless the operator says otherwise. */
#define SLOW_LIMIT_US_DEFAULT 10000u
/* The log of slow requests holds the last so many. */
#define SLOW_REQUESTS_MAX 128u
/* Recent times are those of the last 5 to 10 seconds. */
#define RECENT_MS 5000u
/* Samples of keys lose weight at each look, so that their mean age is at most HOT_AGE_MS and they count as HOT_SAMPLES_KEPT at most. A busy worker
 * takes so many in four seconds, so the ranking of a busy node follows a change sooner.
 */
#define HOT_AGE_MS 14000u
#define HOT_SAMPLES_KEPT 1200u

/* Thread safety: control thread only. */
struct request_log;

/* NULL without memory. 'world' outlives the log, and so does the data plane of 'source'. */
struct request_log *request_log_create(const struct request_source *source,
				       const struct world *world);
/* Accepts NULL. */
void request_log_destroy(struct request_log *log);

/* Takes what the workers have noted. To be called once a second. Accepts NULL. */
void request_log_look(struct request_log *log);

/* ---- times ---- */

/* Fills 'recent' with the times of requests that were answered lately, and returns of how many milliseconds. */
uint64_t request_log_recent(const struct request_log *log, struct request_times *recent);

/* The same since the start. */
void request_log_total(const struct request_log *log, struct request_times *total);

/* ---- slow requests ---- */

/* 0 = no request is slow. */
uint32_t request_log_limit_us(const struct request_log *log);
void request_log_set_limit_us(struct request_log *log, uint32_t us);

/* The 'nth' (from 0 on), the newest first; NULL when there are no more. */
const struct request_note *request_log_slow(const struct request_log *log, uint32_t nth);
void request_log_clear_slow(struct request_log *log);

/* ---- hot keys ---- */

struct hot_key {
	struct ranked_key key;
	double per_second; /* requests, estimated */
};

/* Requests that the ranking is about, a second. */
double request_log_operations_per_s(const struct request_log *log);

/* Keys that had a thousandth of the requests lately, or more, in descending order, 'count_max' at most; returns how many. */
uint32_t request_log_hot(const struct request_log *log, struct hot_key *keys, uint32_t count_max);

/* Does the same for hash tags. Each has the requests of all its keys. */
uint32_t request_log_hot_tags(const struct request_log *log, struct hot_key *tags,
			      uint32_t count_max);

/* The key that had most requests between the last two looks; returns how many a second. */
double request_log_hottest(const struct request_log *log, struct node_key *key);

#endif
