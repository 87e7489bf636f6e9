/* SPDX-License-Identifier: BSD-3-Clause */
/* The loop of a worker: receive, send what is due, look after what got no reply. */
#include "dataplane/loadgen/load_worker.h"

#include <errno.h>
#include <rte_bitops.h>
#include <rte_common.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "dataplane/loadgen/load_steps.h"

#define BURST TRANSPORT_BURST_MAX
#define LOAD_TIMEOUT_SECONDS 0.05
#define LOAD_TRIES_MAX 200u
#define REST_MICROSECONDS_MAX 1000u
#define REPEAT_DOUBLINGS_MAX 3u /* as in libgodwit */

/* Datagrams whose operations may be on their way or put off at a time: twice the most of --outstanding. */
#define DATAGRAMS_HELD_MAX 32768u

struct load_worker *load_worker_create(const struct load_settings *settings, uint32_t index,
				       struct transport *transport, const uint32_t *stop)
{
	struct load_worker *worker = calloc(1, sizeof(*worker));

	if (!worker)
		return NULL;
	worker->settings = settings;
	worker->transport = transport;
	worker->stop = stop;
	worker->index = index;
	worker->measured = tally_create();
	worker->rest = tally_create();
	worker->put_off.capacity =
		DATAGRAMS_HELD_MAX * rte_align32pow2(RTE_MAX(settings->ops_per_datagram,
							     settings->load_ops_per_datagram));
	worker->put_off.operations =
		calloc(worker->put_off.capacity, sizeof(*worker->put_off.operations));
	if (!worker->measured || !worker->rest || !worker->put_off.operations ||
	    load_source_init(&worker->source, settings, index) < 0) {
		load_worker_destroy(worker);
		return NULL;
	}
	return worker;
}

void load_worker_destroy(struct load_worker *worker)
{
	if (!worker)
		return;
	load_seal_fini(worker);
	for (uint32_t i = 0; i < worker->flow_count; i++)
		flow_destroy(worker->flows[i]);
	load_source_fini(&worker->source);
	free(worker->put_off.operations);
	free(worker->large);
	free(worker->measured);
	free(worker->rest);
	free(worker);
}

void load_worker_fail(struct load_worker *worker, const char *format, ...)
{
	va_list args;

	if (worker->failure[0] != '\0')
		return;
	va_start(args, format);
	vsnprintf(worker->failure, sizeof(worker->failure), format, args);
	va_end(args);
}

static bool must_stop(const struct load_worker *worker)
{
	return worker->failure[0] != '\0' ||
	       __atomic_load_n(worker->stop, __ATOMIC_RELAXED) == LOAD_ABORT;
}

static bool must_finish(const struct load_worker *worker)
{
	return __atomic_load_n(worker->stop, __ATOMIC_RELAXED) == LOAD_FINISH;
}

/* ---- requests without reply ---- */

/* How long the last transmission of a request waits for its reply. */
static uint64_t patience_ticks(const struct load_worker *worker, const struct request *request)
{
	const struct load_settings *settings = worker->settings;

	if (worker->phase.kind != LOAD_RUN)
		return clock_ticks(&settings->clock, LOAD_TIMEOUT_SECONDS);
	if (settings->repeat_ticks == 0)
		return settings->timeout_ticks;
	return settings->repeat_ticks << RTE_MIN(request->tries - 1u, REPEAT_DOUBLINGS_MAX);
}

static bool may_repeat(const struct load_worker *worker, const struct request *request,
		       uint64_t now)
{
	const struct load_settings *settings = worker->settings;

	if (worker->phase.kind != LOAD_RUN)
		return request->tries < LOAD_TRIES_MAX;
	if (settings->repeat_ticks == 0)
		return request->tries <= settings->retries;
	/* The planned time would leave none to the requests of an overload, which are all late. */
	return now - request->first_sent < settings->timeout_ticks;
}

static void expire_flow(struct load_worker *worker, struct flow *flow, uint64_t now)
{
	for (uint32_t sequence = flow->sequence_oldest; sequence != flow->sequence_next;
	     sequence++) {
		struct request *request = flow_find(flow, sequence);

		if (!request || now - request->sent < patience_ticks(worker, request))
			continue;
		load_map_doubt(&worker->map);
		if (may_repeat(worker, request, now))
			load_send_again(worker, flow, request, now);
		else
			load_reply_give_up(worker, flow, request);
	}
}

/* Done a few times per time-out, not each turn. */
static void look_after(struct load_worker *worker, uint64_t now)
{
	for (uint32_t i = 0; i < worker->flow_count; i++)
		expire_flow(worker, worker->flows[i], now);
	if (load_seal_look_after(worker, now)) {
		if (worker->phase.kind == LOAD_CONNECT)
			load_connect_step(worker);
		load_connect_greet(worker, now);
		/* New flows greet at the next look, when ARP has had time to answer. */
		load_connect_share(worker, now);
		load_connect_list(worker);
		load_connect_repeat_map(worker, now);
	}
	/* Replies get as much time as the repetitions and HELLOs took. Otherwise a slow machine does nothing but repeat. */
	worker->expire_next = now + 2 * (clock_now() - now) + worker->expire_gap;
}

/* ---- the loop ---- */

static uint32_t receive(struct load_worker *worker)
{
	struct transport *transport = worker->transport;
	struct transport_datagram datagrams[BURST];
	uint32_t count = transport->ops->receive(transport, datagrams, BURST);
	struct tally *tally;
	uint64_t now;

	if (count == 0)
		return 0;
	now = clock_now();
	worker->burst_datagrams = 0;
	worker->burst_ops = 0;
	worker->burst_errors = 0;
	for (uint32_t i = 0; i < count; i++) {
		if (!worker->settings->login || load_seal_open(worker, &datagrams[i], now))
			load_reply_take(worker, &datagrams[i], now);
	}
	tally = load_worker_tally(worker, now);
	tally_add(&tally->received_datagrams, worker->burst_datagrams);
	tally_add(&tally->received_ops, worker->burst_ops - worker->burst_errors);
	transport->ops->release(transport, datagrams, count);
	return count;
}

/* One call of receive() reads one socket or one queue, which may have a single reply. An open loop
 * that sent a burst after each call would ask faster than it reads, until the server has to drop
 * replies. And nothing may be repeated whose answer lies unread.
 */
static uint32_t receive_all(struct load_worker *worker)
{
	uint32_t total = 0, count;

	do {
		count = receive(worker);
		total += count;
	} while (count > 0 && total < DATAGRAMS_HELD_MAX);
	return total;
}

void load_worker_serve(struct load_worker *worker)
{
	if (receive(worker) == 0)
		worker->transport->ops->rest(worker->transport, REST_MICROSECONDS_MAX);
}

static bool is_open_loop(const struct load_worker *worker)
{
	return worker->phase.kind == LOAD_RUN && worker->phase.datagrams_per_second > 0.0;
}

/* Nothing came and nothing is due: rests until the next planned time, or shortly. */
static void rest(struct load_worker *worker, uint64_t now)
{
	const struct clock_rate *clock = &worker->settings->clock;
	uint64_t microseconds = REST_MICROSECONDS_MAX;

	if (is_open_loop(worker)) {
		uint64_t planned = arrival_peek(&worker->arrival);
		uint64_t until = planned > now ? clock_ns(clock, planned - now) / 1000 : 0;

		microseconds = until < microseconds ? until : microseconds;
	}
	worker->transport->ops->rest(worker->transport, (uint32_t)microseconds);
}

/* Whether new requests may still be sent. */
static bool may_send(const struct load_worker *worker, uint64_t now)
{
	if (worker->phase.kind == LOAD_RUN)
		return now < load_send_end(worker);
	return worker->phase.kind != LOAD_CONNECT && worker->phase.kind != LOAD_PAUSE &&
	       !worker->exhausted;
}

static bool is_complete(const struct load_worker *worker, uint64_t now)
{
	bool has_sent_all = worker->phase.kind == LOAD_RUN ? now >= load_send_end(worker) :
							     worker->exhausted;

	if (worker->phase.kind == LOAD_PAUSE)
		return must_finish(worker);
	return has_sent_all && worker->outstanding == 0 && put_off_count(&worker->put_off) == 0;
}

static void begin(struct load_worker *worker, const struct load_phase *phase)
{
	const struct load_settings *settings = worker->settings;
	uint64_t patience = settings->repeat_ticks ? settings->repeat_ticks : settings->timeout_ticks;
	double expire_seconds = clock_seconds(&settings->clock, patience) / 8;

	worker->phase = *phase;
	if (phase->kind != LOAD_RUN) {
		worker->phase.measure_from = 0;
		worker->phase.until = 0;
	}
	worker->exhausted = false;
	worker->failure[0] = '\0';
	worker->expire_next = 0;
	worker->refused_since = 0;
	worker->put_off.tail = worker->put_off.head;
	if (phase->kind != LOAD_RUN || expire_seconds > LOAD_TIMEOUT_SECONDS / 4)
		expire_seconds = LOAD_TIMEOUT_SECONDS / 4;
	if (phase->kind == LOAD_CONNECT)
		expire_seconds = 1e-3;
	worker->expire_gap = clock_ticks(&settings->clock, expire_seconds);
	load_source_begin(&worker->source, phase->kind);
	/* No request is outstanding, so the flows can pack their operations for this phase. */
	for (uint32_t i = 0; i < worker->flow_count; i++)
		worker->flows[i]->ops_max = worker->source.ops_per_datagram;
	if (is_open_loop(worker))
		arrival_init(&worker->arrival, phase->start,
			     settings->clock.ticks_per_second / phase->datagrams_per_second,
			     settings->seed + 1, worker->index);
}

int load_worker_run(struct load_worker *worker, const struct load_phase *phase)
{
	uint64_t now = clock_now();

	begin(worker, phase);
	while (!is_complete(worker, now) && !must_stop(worker)) {
		const uint64_t began = now;
		const bool is_look_due = now >= worker->expire_next;
		uint32_t moved =
			is_look_due || is_open_loop(worker) ? receive_all(worker) : receive(worker);

		now = clock_now();
		if (must_finish(worker) && now < worker->phase.until)
			worker->phase.until = now;
		/* first: parts are bound to their sessions, other requests take any that has room */
		if (worker->large)
			moved += load_send_parts(worker, now);
		if (put_off_count(&worker->put_off) > 0)
			moved += load_send_put_off(worker, now);
		if (may_send(worker, now))
			moved += is_open_loop(worker) ? load_send_open(worker, now)
						      : load_send_closed(worker, now);
		if (is_look_due)
			look_after(worker, now);
		if (moved == 0)
			rest(worker, now);
		now = clock_now();
		if (moved > 0)
			tally_add(&load_worker_tally(worker, began)->busy_ns,
				  clock_ns(&worker->settings->clock, now - began));
	}
	if (is_open_loop(worker) && !must_stop(worker))
		load_send_count_unsent(worker);
	return worker->failure[0] == '\0' ? 0 : -1;
}
