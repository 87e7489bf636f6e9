/* SPDX-License-Identifier: BSD-3-Clause */
/* One thread of the load generator: sends the operations of a phase, matches replies, counts. */
#ifndef LOADGEN_LOAD_WORKER_H
#define LOADGEN_LOAD_WORKER_H

#include <stdbool.h>
#include <stdint.h>

#include "dataplane/client/client_login.h"
#include "dataplane/loadgen/arrival.h"
#include "dataplane/loadgen/flow.h"
#include "dataplane/loadgen/load_map.h"
#include "dataplane/loadgen/load_source.h"
#include "dataplane/loadgen/put_off.h"
#include "dataplane/loadgen/tally.h"
#include "dataplane/loadgen/transport.h"

struct load_phase {
	enum load_phase_kind kind;
	uint64_t start;        /* ticks */
	uint64_t measure_from; /* LOAD_RUN: ticks; earlier is warm-up */
	uint64_t until;        /* LOAD_RUN: ticks */
	double datagrams_per_second; /* LOAD_RUN: per worker; 0 = closed loop */
};

/* What the creator of a worker may ask of a phase that runs. */
enum load_stop {
	LOAD_GO_ON,
	LOAD_ABORT,
	LOAD_FINISH, /* as if its time were over: what was planned is still sent and awaited */
};

/* The flows to one worker of a server. */
struct load_place {
	/* This list has those that were open when load_connect_list() last ran. */
	struct flow *first;
	/* The search for room begins at this one. It is NULL only if the list is empty. */
	struct flow *current;
	/* This counts all of them, open or not. */
	uint32_t flow_count;
	/* The first of them has had time enough to open at this tick. */
	uint64_t open_by;
};

/* Thread safety: the thread that runs a phase; others may read 'rest' and 'measured' meanwhile.
 * Between phases its creator.
 */
struct load_worker {
	const struct load_settings *settings;
	struct transport *transport; /* the creator's */
	const uint32_t *stop;        /* the creator's enum load_stop */
	uint32_t index;
	struct load_source source;
	struct arrival arrival;
	struct load_phase phase;
	struct flow *flows[TRANSPORT_FLOW_COUNT_MAX];
	uint32_t flow_count;
	uint32_t open_count; /* of the flows, when load_connect_step() last looked */
	struct load_map map;    /* followed, or empty */
	struct load_place places[LOAD_PLACE_COUNT_MAX];
	/* No place gets further flows before this tick. */
	uint64_t share_next;
	struct wire_hello_reply server;
	struct client_login login;
	uint32_t now_s; /* of a run with a login; see load_seal_look_after() */
	bool has_copies; /* some node has said so; one that has just started does not know it yet */
	struct tally *measured;   /* of requests planned within the measured time */
	struct tally *rest;       /* of all others */
	uint32_t burst_datagrams; /* answered in the burst at hand, and their operations */
	uint32_t burst_ops;
	/* So many of 'burst_ops' were answered with an error. */
	uint32_t burst_errors;
	uint32_t outstanding; /* datagrams */
	bool exhausted;       /* the phase has no more operations */
	uint64_t expire_next; /* ticks: when to look for requests without reply again */
	uint64_t expire_gap;
	uint64_t
		refused_since; /* ticks: a load phase has got nothing but refusals; 0 = it has not */
	struct put_off_queue put_off;
	struct load_large *large; /* NULL = every value fits a datagram */
	char failure[256]; /* why the phase failed, "" = it did not */
};

/* 'stop' stays the caller's. NULL when there is no memory. */
struct load_worker *load_worker_create(const struct load_settings *settings, uint32_t index,
				       struct transport *transport, const uint32_t *stop);

/* Accepts NULL; leaves the transport alone. */
void load_worker_destroy(struct load_worker *worker);

/* Runs one phase until it is complete and its last request resolved. 0, or -1 with 'failure' set.
 */
int load_worker_run(struct load_worker *worker, const struct load_phase *phase);

/* Receives once, for other workers' sake: a device may put their replies into this one's queue
 * after its own phase is complete.
 */
void load_worker_serve(struct load_worker *worker);

/* The tally that a request planned at 'planned' belongs to. */
static inline struct tally *load_worker_tally(struct load_worker *worker, uint64_t planned)
{
	return planned - worker->phase.measure_from <
			       worker->phase.until - worker->phase.measure_from
		       ? worker->measured
		       : worker->rest;
}

/* Notes the first failure of a phase, which ends it. */
__attribute__((format(printf, 2, 3))) void load_worker_fail(struct load_worker *worker,
							    const char *format, ...);

#endif
