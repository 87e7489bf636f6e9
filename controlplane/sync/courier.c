/* SPDX-License-Identifier: BSD-3-Clause */
/* An event loop of its own around one channel, and two lists under one lock: calls in, frames out. */
#include "controlplane/sync/courier.h"

#include <assert.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "storage/thread_start.h"

/* Bytes of frames that wait for the control thread. The senders' windows hold less; more is lost, as on the way. */
#define FRAME_BYTES_MAX BUS_CHANNEL_PENDING_MAX

struct courier {
	struct dataplane *dataplane;
	int bell;
	int own_bell;
	pthread_t thread;
	bool is_started;
	sem_t has_begun;
	struct courier_call attach, close, stop;
	struct bus_channel *given; /* for 'attach', as the next */
	struct bus_crypto *given_crypto;
	bool has_channel; /* naturally atomic */

	/* The thread's. */
	struct bus_channel_shared shared;
	struct event *rung;
	struct reader *reader;
	struct bus_channel *channel;

	pthread_mutex_t lock; /* of what follows */
	struct courier_call *calls, **calls_end;
	struct courier_frame *frames, **frames_end;
	size_t frame_bytes;
	uint64_t bytes_in, bytes_out;
};

/* ---- the thread ---- */

static void pass_counts(struct courier *courier)
{
	pthread_mutex_lock(&courier->lock);
	courier->bytes_in += courier->shared.counters.bytes_in;
	courier->bytes_out += courier->shared.counters.bytes_out;
	pthread_mutex_unlock(&courier->lock);
	courier->shared.counters = (struct bus_channel_counters){ 0 };
}

static void on_frame(void *context, struct bus_channel *channel, const uint8_t *bytes, size_t size)
{
	struct courier *courier = context;
	struct courier_frame *frame = malloc(sizeof(*frame) + size);

	(void)channel;
	if (!frame)
		return;
	*frame = (struct courier_frame){ .size = size };
	memcpy(frame->bytes, bytes, size);
	pthread_mutex_lock(&courier->lock);
	if (courier->frame_bytes + size <= FRAME_BYTES_MAX) {
		courier->frame_bytes += size;
		*courier->frames_end = frame;
		courier->frames_end = &frame->next;
		frame = NULL;
	}
	pthread_mutex_unlock(&courier->lock);
	free(frame);
	eventfd_write(courier->bell, 1);
}

static void note_end(struct courier *courier)
{
	courier->channel = NULL;
	pass_counts(courier);
	__atomic_store_n(&courier->has_channel, false, __ATOMIC_RELEASE);
	eventfd_write(courier->bell, 1);
}

static void on_closed(void *context, struct bus_channel *channel, const struct bus_close *close)
{
	(void)channel;
	(void)close;
	note_end(context);
}

/* The channel ends by it, and its sender goes on over the control thread's, which counts and logs what is refused. */
static void on_untrusted(void *context, enum bus_result result, const struct node_address *from)
{
	(void)context;
	(void)result;
	(void)from;
}

static void attach(void *context, struct courier *courier)
{
	static const struct bus_channel_handlers handlers = { .frame = on_frame,
							      .closed = on_closed };

	(void)context;
	bus_crypto_destroy(courier->shared.crypto);
	courier->shared.crypto = courier->given_crypto;
	courier->channel = courier->given;
	bus_channel_set_handlers(courier->channel, &handlers, courier);
	if (bus_channel_attach(courier->channel, &courier->shared) != 0)
		note_end(courier);
}

/* What is not sent yet is of jobs that have ended, or is sent again. */
static void close_channel(void *context, struct courier *courier)
{
	(void)context;
	if (!courier->channel)
		return;
	bus_channel_destroy_all(&courier->shared);
	note_end(courier);
}

static void stop(void *context, struct courier *courier)
{
	(void)context;
	event_base_loopbreak(courier->shared.base);
}

/* Calls that come meanwhile wait until the socket has had its turn. */
static void on_rung(evutil_socket_t fd, short events, void *context)
{
	struct courier *courier = context;
	struct courier_call *call, *next;
	eventfd_t rings;

	(void)events;
	eventfd_read(fd, &rings);
	pthread_mutex_lock(&courier->lock);
	call = courier->calls;
	courier->calls = NULL;
	courier->calls_end = &courier->calls;
	pthread_mutex_unlock(&courier->lock);
	for (; call; call = next) {
		next = call->next;
		call->run(call->context, courier);
		__atomic_store_n(&call->is_pending, false, __ATOMIC_RELEASE);
	}
	eventfd_write(courier->bell, 1);
}

static void *run(void *argument)
{
	struct courier *courier = argument;

	pthread_setname_np(pthread_self(), "courier");
	courier->reader = dataplane_reader_register(courier->dataplane, "courier");
	sem_post(&courier->has_begun);
	if (!courier->reader)
		return NULL;
	while (event_base_loop(courier->shared.base, EVLOOP_ONCE) == 0 &&
	       !event_base_got_break(courier->shared.base))
		pass_counts(courier);
	dataplane_reader_unregister(courier->reader);
	return NULL;
}

struct reader *courier_reader(const struct courier *courier)
{
	return courier->reader;
}

void courier_send(struct courier *courier, const uint8_t *bytes, size_t size)
{
	if (courier->channel)
		bus_channel_send(courier->channel, bytes, size);
}

/* ---- the control thread ---- */

void courier_submit(struct courier *courier, struct courier_call *call)
{
	assert(courier_call_is_done(call));
	call->next = NULL;
	__atomic_store_n(&call->is_pending, true, __ATOMIC_RELAXED);
	pthread_mutex_lock(&courier->lock);
	*courier->calls_end = call;
	courier->calls_end = &call->next;
	pthread_mutex_unlock(&courier->lock);
	eventfd_write(courier->own_bell, 1);
}

bool courier_has_channel(const struct courier *courier)
{
	return __atomic_load_n(&courier->has_channel, __ATOMIC_ACQUIRE) ||
	       !courier_call_is_done(&courier->attach) || !courier_call_is_done(&courier->close);
}

void courier_take_channel(struct courier *courier, struct bus_channel *channel,
			  struct bus_crypto *crypto)
{
	assert(!courier_has_channel(courier));
	courier->given = channel;
	courier->given_crypto = crypto;
	__atomic_store_n(&courier->has_channel, true, __ATOMIC_RELAXED);
	courier_submit(courier, &courier->attach);
}

void courier_close_channel(struct courier *courier)
{
	if (courier_call_is_done(&courier->close))
		courier_submit(courier, &courier->close);
}

struct courier_frame *courier_take_frame(struct courier *courier)
{
	struct courier_frame *frame;

	pthread_mutex_lock(&courier->lock);
	frame = courier->frames;
	if (frame) {
		courier->frames = frame->next;
		courier->frame_bytes -= frame->size;
	}
	if (!courier->frames)
		courier->frames_end = &courier->frames;
	pthread_mutex_unlock(&courier->lock);
	return frame;
}

void courier_take_counts(struct courier *courier, struct bus_channel_counters *counters)
{
	pthread_mutex_lock(&courier->lock);
	counters->bytes_in += courier->bytes_in;
	counters->bytes_out += courier->bytes_out;
	courier->bytes_in = courier->bytes_out = 0;
	pthread_mutex_unlock(&courier->lock);
}

uint64_t courier_cpu_us(const struct courier *courier)
{
	struct timespec time = { 0 };
	clockid_t clock;

	if (pthread_getcpuclockid(courier->thread, &clock) == 0)
		clock_gettime(clock, &time);
	return (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_nsec / 1000;
}

static bool start(struct courier *courier)
{
	courier->is_started = thread_start(&courier->thread, run, courier) == 0;
	while (courier->is_started && sem_wait(&courier->has_begun) != 0)
		;
	return courier->reader != NULL;
}

struct courier *courier_create(struct dataplane *dataplane, int bell)
{
	struct courier *courier = malloc(sizeof(*courier));

	if (!courier)
		return NULL;
	*courier = (struct courier){
		.dataplane = dataplane,
		.bell = bell,
		.own_bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
		.attach.run = attach,
		.close.run = close_channel,
		.stop.run = stop,
		.shared = { .base = event_base_new(),
			    .plain = malloc(BUS_FRAME_SIZE_MAX),
			    .untrusted = on_untrusted },
		.lock = PTHREAD_MUTEX_INITIALIZER,
		.calls_end = &courier->calls,
		.frames_end = &courier->frames,
	};
	sem_init(&courier->has_begun, 0, 0);
	if (courier->own_bell >= 0 && courier->shared.base && courier->shared.plain)
		courier->rung = event_new(courier->shared.base, courier->own_bell,
					  EV_READ | EV_PERSIST, on_rung, courier);
	if (courier->rung && event_add(courier->rung, NULL) == 0 && start(courier))
		return courier;
	courier_destroy(courier);
	return NULL;
}

void courier_destroy(struct courier *courier)
{
	struct courier_frame *frame;

	if (!courier)
		return;
	if (courier->is_started) {
		courier_submit(courier, &courier->stop);
		pthread_join(courier->thread, NULL);
	}
	while ((frame = courier_take_frame(courier)))
		free(frame);
	bus_channel_destroy_all(&courier->shared);
	bus_crypto_destroy(courier->shared.crypto);
	if (courier->rung)
		event_free(courier->rung);
	if (courier->shared.base)
		event_base_free(courier->shared.base);
	if (courier->own_bell >= 0)
		close(courier->own_bell);
	sem_destroy(&courier->has_begun);
	free(courier->shared.plain);
	free(courier);
}
