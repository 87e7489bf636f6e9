/* SPDX-License-Identifier: BSD-3-Clause */
/* Does the TLS handshakes of all listeners, so that no request waits for a signature. Every
 * handshake ends by its deadline. A connection moves between threads by being added to the other's
 * epoll, which reports at once that it is writable.
 *
 * It has a thread of its own, godwit-tls. In a thread of tcp.threads, a handshake would stall that
 * thread's clients.
 */
#include "dataplane/front/front.h"

#include <assert.h>
#include <errno.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dataplane/core/core_clock.h"
#include "storage/base/thread_start.h"
#include "storage/memory/memory_gauge.h"

#define EVENTS_MAX 64
#define EVENTS (EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET)
/* Deadlines are checked so often while there are handshakes. */
#define LOOK_MS 50
/* While most handshakes are slow, the time after which one must make way for a waiting one is
 * divided by this number.
 */
#define HASTE 5u
/* Connections count as scarce when at most a 16th of the allowed number is unused. */
#define SCARCE_SHARE 16u

#define LEFT "the client left before its handshake began"

enum state {
	STATE_NEW,
	STATE_SILENT,
	STATE_WAITING,
	STATE_SHAKING,
	/* The handshake was slow and has made way for a waiting one, but may still finish. */
	STATE_SLOW,
};

TAILQ_HEAD(incoming_list, front_incoming);

struct front_handshakes {
	struct front_handshake_limits limits;
	uint32_t *connection_count;
	/* It may be NULL. */
	struct memory_gauge *gauge;
	int epoll;
	/* A write to this eventfd ends the thread. Its epoll event has the data 0. */
	int stop;
	pthread_t thread;
	bool has_thread;
	pthread_mutex_t lock;
	/* New handshakes use this TLS context. 'lock' protects the pointer. */
	SSL_CTX *context;
	/* Each list has its oldest connection first. */
	struct incoming_list all;
	struct incoming_list silent;
	struct incoming_list waiting;
	struct incoming_list shaking;
	uint32_t shaking_count;
	uint32_t slow_count;
	/* This score grows with each slow handshake. While it is high, running handshakes must make
	 * way for waiting ones sooner.
	 */
	uint32_t haste_credit;
};

static uint64_t now_ms(void)
{
	return core_clock_read_ns(CLOCK_MONOTONIC) / 1000000;
}

static bool add_to(int epoll, int fd, uint64_t data)
{
	struct epoll_event event = { .events = EVENTS, .data.u64 = data };

	return epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event) == 0;
}

void front_incoming_destroy(struct front_incoming *incoming)
{
	tls_stream_destroy(incoming->tls);
	close(incoming->fd);
	free(incoming);
}

/* ---- one handshake ---- */

static void give_back(struct front_handshakes *handshakes, struct front_incoming *incoming)
{
	TAILQ_REMOVE(&handshakes->all, incoming, by_age);
	if (incoming->state == STATE_SILENT)
		TAILQ_REMOVE(&handshakes->silent, incoming, in_state);
	if (incoming->state == STATE_WAITING)
		TAILQ_REMOVE(&handshakes->waiting, incoming, in_state);
	if (incoming->state == STATE_SHAKING) {
		TAILQ_REMOVE(&handshakes->shaking, incoming, in_state);
		handshakes->shaking_count--;
	}
	handshakes->slow_count -= incoming->state == STATE_SLOW;
	assert(TAILQ_FIRST(&handshakes->all) != incoming &&
	       TAILQ_FIRST(&handshakes->silent) != incoming &&
	       TAILQ_FIRST(&handshakes->waiting) != incoming &&
	       TAILQ_FIRST(&handshakes->shaking) != incoming);
	epoll_ctl(handshakes->epoll, EPOLL_CTL_DEL, incoming->fd, NULL);
	if (add_to(incoming->epoll, incoming->fd, incoming->event))
		return;
	__atomic_sub_fetch(incoming->dealt_count, 1, __ATOMIC_RELAXED);
	front_incoming_destroy(incoming);
	__atomic_sub_fetch(handshakes->connection_count, 1, __ATOMIC_RELAXED);
}

/* Hands a failed connection to its front, which counts the failure. shutdown() makes sure that the
 * front gets an event.
 */
static void fail(struct front_handshakes *handshakes, struct front_incoming *incoming,
		 const char *failure)
{
	tls_stream_destroy(incoming->tls);
	incoming->tls = NULL;
	incoming->failure = failure;
	shutdown(incoming->fd, SHUT_RDWR);
	give_back(handshakes, incoming);
}

/* Continues the handshake. Returns whether it is still unfinished. */
static bool shake(struct front_handshakes *handshakes, struct front_incoming *incoming)
{
	const char *failure = "out of memory";
	int result = incoming->tls ? tls_stream_shake(incoming->tls, &failure) : -ENOMEM;

	if (result == 0)
		handshakes->haste_credit -= MIN(handshakes->haste_credit, HASTE - 1);
	if (result == 0)
		give_back(handshakes, incoming);
	else if (result != -EAGAIN)
		fail(handshakes, incoming, failure);
	return result == -EAGAIN;
}

/* Whether the client has closed its sending side, and so can never finish a handshake. */
static bool has_left(const struct front_incoming *incoming)
{
	struct pollfd end = { .fd = incoming->fd, .events = POLLRDHUP };

	return poll(&end, 1, 0) > 0;
}

static void take_seat(struct front_handshakes *handshakes, struct front_incoming *incoming)
{
	if (has_left(incoming)) {
		fail(handshakes, incoming, LEFT);
		return;
	}
	TAILQ_REMOVE(&handshakes->waiting, incoming, in_state);
	TAILQ_INSERT_TAIL(&handshakes->shaking, incoming, in_state);
	handshakes->shaking_count++;
	incoming->state = STATE_SHAKING;
	incoming->begun_ms = now_ms();
	pthread_mutex_lock(&handshakes->lock);
	incoming->tls = tls_stream_create(handshakes->context, incoming->fd);
	pthread_mutex_unlock(&handshakes->lock);
	shake(handshakes, incoming);
}

/* Queues the connection for its handshake if its first byte has come. A client that leaves without
 * sending, as a load balancer does, is not counted as a failure.
 */
static void hear_first_byte(struct front_handshakes *handshakes, struct front_incoming *incoming)
{
	uint8_t byte;
	ssize_t count = recv(incoming->fd, &byte, sizeof(byte), MSG_PEEK | MSG_DONTWAIT);

	if (count > 0) {
		TAILQ_REMOVE(&handshakes->silent, incoming, in_state);
		incoming->state = STATE_WAITING;
		if (incoming->is_urgent)
			TAILQ_INSERT_HEAD(&handshakes->waiting, incoming, in_state);
		else
			TAILQ_INSERT_TAIL(&handshakes->waiting, incoming, in_state);
	} else if (count == 0 || errno != EAGAIN) {
		fail(handshakes, incoming, NULL);
	}
}

static void take_event(struct front_handshakes *handshakes, struct front_incoming *incoming)
{
	if (incoming->state == STATE_NEW) {
		incoming->state = STATE_SILENT;
		incoming->arrived_ms = now_ms();
		TAILQ_INSERT_TAIL(&handshakes->all, incoming, by_age);
		TAILQ_INSERT_TAIL(&handshakes->silent, incoming, in_state);
	}
	if (incoming->state == STATE_SILENT)
		hear_first_byte(handshakes, incoming);
	else if (incoming->state >= STATE_SHAKING)
		shake(handshakes, incoming);
	else if (has_left(incoming))
		fail(handshakes, incoming, LEFT);
}

/* ---- the thread ---- */

static uint32_t unused_connections(const struct front_handshakes *handshakes)
{
	const uint32_t max = handshakes->limits.connections_max;
	const uint32_t count = __atomic_load_n(handshakes->connection_count, __ATOMIC_RELAXED);

	return max - MIN(count, max);
}

static bool are_connections_scarce(const struct front_handshakes *handshakes)
{
	return handshakes->limits.connections_max > 0 &&
	       unused_connections(handshakes) <= handshakes->limits.connections_max / SCARCE_SHARE;
}

static void end_late(struct front_handshakes *handshakes)
{
	struct front_incoming *oldest;

	while ((oldest = TAILQ_FIRST(&handshakes->all)) &&
	       oldest->arrived_ms + handshakes->limits.ms_max <= now_ms())
		fail(handshakes, oldest, "the handshake took too long");
	while ((oldest = TAILQ_FIRST(&handshakes->silent)) && are_connections_scarce(handshakes) &&
	       oldest->arrived_ms + handshakes->limits.crowded_ms_max <= now_ms())
		fail(handshakes, oldest, "the client sent nothing while connections were scarce");
}

/* Lets a slow handshake make way for a waiting one. The slow one is ended only if there is no
 * memory for it, because some clients begin all handshakes of a pool before they finish one.
 */
static void give_up_seat(struct front_handshakes *handshakes, struct front_incoming *incoming)
{
	if (handshakes->slow_count >= unused_connections(handshakes)) {
		fail(handshakes, incoming, "the handshake was slow while others waited");
		return;
	}
	TAILQ_REMOVE(&handshakes->shaking, incoming, in_state);
	handshakes->shaking_count--;
	handshakes->slow_count++;
	incoming->state = STATE_SLOW;
}

/* Returns whether another handshake may begin. At the limit, the oldest one makes way when its time
 * is over, after a last try, because it may only have waited for this thread. Each shortened time
 * uses up 'haste_credit', so distant clients get the full time again.
 */
static bool make_room(struct front_handshakes *handshakes)
{
	struct front_incoming *oldest = TAILQ_FIRST(&handshakes->shaking);
	uint32_t haste = handshakes->haste_credit > 2 * handshakes->limits.count_max ? HASTE : 1;
	const uint32_t seats = handshakes->limits.count_max;

	if (handshakes->shaking_count < seats)
		return true;
	if (now_ms() < oldest->begun_ms + handshakes->limits.crowded_ms_max / haste)
		return false;
	if (shake(handshakes, oldest)) {
		if (now_ms() < oldest->begun_ms + handshakes->limits.crowded_ms_max)
			handshakes->haste_credit--;
		else if (handshakes->haste_credit < HASTE * handshakes->limits.count_max)
			handshakes->haste_credit += HASTE - 1;
		give_up_seat(handshakes, oldest);
	}
	return true;
}

static bool is_memory_short(const struct front_handshakes *handshakes)
{
	return handshakes->gauge && memory_gauge_ask(handshakes->gauge).room_bytes < 0;
}

static void *run(void *context)
{
	struct front_handshakes *handshakes = context;
	struct epoll_event events[EVENTS_MAX];
	int wait_ms = -1;

	pthread_setname_np(pthread_self(), "godwit-tls");
	for (bool is_stopped = false; !is_stopped;) {
		int count = epoll_wait(handshakes->epoll, events, EVENTS_MAX, wait_ms);

		for (int i = 0; i < count; i++) {
			if (events[i].data.u64 == 0)
				is_stopped = true;
			else
				take_event(handshakes, (void *)(uintptr_t)events[i].data.u64);
		}
		end_late(handshakes);
		wait_ms = TAILQ_EMPTY(&handshakes->all) ? -1 : LOOK_MS;
		/* Each pass begins only one handshake, so that those which have begun finish before
		 * their clients give up.
		 */
		if (TAILQ_EMPTY(&handshakes->waiting)) {
			handshakes->haste_credit = 0;
		} else if (!is_memory_short(handshakes) && make_room(handshakes)) {
			take_seat(handshakes, TAILQ_FIRST(&handshakes->waiting));
			wait_ms = 0;
		}
	}
	return NULL;
}

/* ---- creating and destroying ---- */

int front_handshakes_create(struct front_handshakes **result, SSL_CTX *context,
			    const struct front_handshake_limits *limits, uint32_t *connection_count)
{
	struct front_handshakes *handshakes = calloc(1, sizeof(*handshakes));
	struct epoll_event stop = { .events = EPOLLIN };
	int status;

	if (!handshakes)
		return -ENOMEM;
	handshakes->limits = *limits;
	handshakes->connection_count = connection_count;
	TAILQ_INIT(&handshakes->all);
	TAILQ_INIT(&handshakes->silent);
	TAILQ_INIT(&handshakes->waiting);
	TAILQ_INIT(&handshakes->shaking);
	pthread_mutex_init(&handshakes->lock, NULL);
	front_handshakes_set_context(handshakes, context);
	handshakes->epoll = epoll_create1(EPOLL_CLOEXEC);
	handshakes->stop = eventfd(0, EFD_CLOEXEC);
	if (handshakes->epoll < 0 || handshakes->stop < 0 ||
	    epoll_ctl(handshakes->epoll, EPOLL_CTL_ADD, handshakes->stop, &stop) != 0)
		status = -errno;
	else
		status = thread_start(&handshakes->thread, run, handshakes);
	handshakes->has_thread = status == 0;
	if (status == 0)
		*result = handshakes;
	else
		front_handshakes_destroy(handshakes);
	return status;
}

void front_handshakes_destroy(struct front_handshakes *handshakes)
{
	struct front_incoming *incoming, *next;

	if (!handshakes)
		return;
	/* epoll reports events in order, so the thread has put all connections into 'all' when it
	 * sees 'stop'.
	 */
	if (handshakes->has_thread && eventfd_write(handshakes->stop, 1) == 0)
		pthread_join(handshakes->thread, NULL);
	for (incoming = TAILQ_FIRST(&handshakes->all); incoming; incoming = next) {
		next = TAILQ_NEXT(incoming, by_age);
		front_incoming_destroy(incoming);
	}
	if (handshakes->epoll >= 0)
		close(handshakes->epoll);
	if (handshakes->stop >= 0)
		close(handshakes->stop);
	SSL_CTX_free(handshakes->context);
	pthread_mutex_destroy(&handshakes->lock);
	free(handshakes);
}

void front_handshakes_set_context(struct front_handshakes *handshakes, SSL_CTX *context)
{
	SSL_CTX_up_ref(context);
	pthread_mutex_lock(&handshakes->lock);
	SSL_CTX_free(handshakes->context);
	handshakes->context = context;
	pthread_mutex_unlock(&handshakes->lock);
}

void front_handshakes_set_gauge(struct front_handshakes *handshakes, struct memory_gauge *gauge)
{
	handshakes->gauge = gauge;
}

bool front_handshakes_begin(struct front_handshakes *handshakes, struct front_incoming *incoming)
{
	return add_to(handshakes->epoll, incoming->fd, (uintptr_t)incoming);
}
