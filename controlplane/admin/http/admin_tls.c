/* SPDX-License-Identifier: BSD-3-Clause */
/* HTTPS has its own instance of the TCP ports' thread, so that a storm on those ports delays no probe. */
#include "controlplane/admin/http/admin_tls.h"

#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "dataplane/front/front.h"

#define EVENTS_MAX 32
/* Unfinished handshakes may have so many descriptors, and a quarter of all. */
#define PENDING_MAX 4096u
#define HOST_BUCKETS 4096u
/* So often a connection goes first although its host is not known for probes: if the host has no other one in line, and if it has. */
#define LONE_PASS_MS 20u
#define CROWDED_PASS_MS 200u

struct prober {
	struct node_address host;
	uint32_t urgent_left;
	uint64_t noted; /* the number of its last probe; 0: the place is free */
};

struct admin_tls {
	struct front_handshakes *handshakes;
	int epoll; /* has the sockets whose handshakes have ended */
	struct event *event;
	admin_tls_adopt *adopt;
	void *owner;
	const struct log *log;
	uint32_t pending; /* atomic, since the thread lowers it for an arrival that it loses */
	uint16_t pending_by_host[HOST_BUCKETS];
	uint64_t lone_pass_ms, crowded_pass_ms; /* the next ones */
	uint64_t errors;
	uint64_t probes;
	struct prober probers[ADMIN_TLS_PROBERS_MAX];
};

static struct prober *find_prober(struct admin_tls *tls, struct node_address client)
{
	for (uint32_t i = 0; i < ADMIN_TLS_PROBERS_MAX; i++) {
		if (tls->probers[i].noted && node_address_same_host(&tls->probers[i].host, &client))
			return &tls->probers[i];
	}
	return NULL;
}

static struct prober *find_oldest_place(struct admin_tls *tls)
{
	struct prober *oldest = tls->probers;

	for (struct prober *one = tls->probers; one < tls->probers + ADMIN_TLS_PROBERS_MAX; one++) {
		if (one->noted < oldest->noted)
			oldest = one;
	}
	return oldest;
}

void admin_tls_note_prober(struct admin_tls *tls, struct node_address client)
{
	struct prober *prober = find_prober(tls, client);

	if (!prober)
		prober = find_oldest_place(tls);
	*prober = (struct prober){ client, ADMIN_TLS_URGENT_MAX, ++tls->probes };
}

static uint16_t *pending_of(struct admin_tls *tls, struct node_address client)
{
	uint32_t hash = 0;

	for (size_t i = 0; i < sizeof(client.ip); i++)
		hash = hash * 257 + ((const uint8_t *)client.ip)[i];
	return &tls->pending_by_host[hash % HOST_BUCKETS];
}

/* A first probe is alone among the many connections of a storm's hosts, or comes after their burst. */
static bool may_go_first(struct admin_tls *tls, struct node_address client)
{
	struct prober *prober = find_prober(tls, client);
	const bool is_lone = *pending_of(tls, client) == 0;
	uint64_t *pass_ms = is_lone ? &tls->lone_pass_ms : &tls->crowded_pass_ms;
	const uint64_t now_ms = world_now_ms(tls->log->world);

	if (prober && prober->urgent_left > 0) {
		prober->urgent_left--;
		return true;
	}
	if (now_ms < *pass_ms)
		return false;
	*pass_ms = now_ms + (is_lone ? LONE_PASS_MS : CROWDED_PASS_MS);
	return true;
}

static bool is_line_full(const struct admin_tls *tls)
{
	struct rlimit files = { RLIM_INFINITY, RLIM_INFINITY };

	getrlimit(RLIMIT_NOFILE, &files);
	return __atomic_load_n(&tls->pending, __ATOMIC_RELAXED) >=
	       MIN(files.rlim_cur / 4, PENDING_MAX);
}

static void count_failure(struct admin_tls *tls, struct node_address client, const char *reason)
{
	char text[FRONT_CLIENT_TEXT_SIZE];

	tls->errors++;
	log_warning(tls->log, "admin", "a TLS handshake has failed", "reason=\"%s\" client=%s",
		    reason, front_client_text(client, text));
}

void admin_tls_accept(struct admin_tls *tls, int fd)
{
	const struct node_address client = front_client_at(fd);
	const bool is_urgent = may_go_first(tls, client);
	struct front_incoming *arrival =
		is_urgent || !is_line_full(tls) ? malloc(sizeof(*arrival)) : NULL;

	if (!arrival) {
		count_failure(tls, client, "too many wait for theirs");
		close(fd);
		return;
	}
	*arrival = (struct front_incoming){ .fd = fd,
					    .client = client,
					    .epoll = tls->epoll,
					    .event = (uintptr_t)arrival,
					    .is_urgent = is_urgent };
	if (!front_handshakes_begin(tls->handshakes, arrival)) {
		front_incoming_destroy(arrival);
		return;
	}
	__atomic_add_fetch(&tls->pending, 1, __ATOMIC_RELAXED);
	++*pending_of(tls, client);
}

/* NULL: no handshake has ended. */
static struct front_incoming *take_arrival(struct admin_tls *tls)
{
	struct front_incoming *arrival;
	struct epoll_event event;

	if (epoll_wait(tls->epoll, &event, 1, 0) != 1)
		return NULL;
	arrival = (struct front_incoming *)(uintptr_t)event.data.u64;
	epoll_ctl(tls->epoll, EPOLL_CTL_DEL, arrival->fd, NULL);
	__atomic_sub_fetch(&tls->pending, 1, __ATOMIC_RELAXED);
	--*pending_of(tls, arrival->client);
	return arrival;
}

static void on_arrivals(evutil_socket_t fd, short events, void *context)
{
	struct admin_tls *tls = context;
	struct front_incoming *arrival;

	(void)fd, (void)events;
	for (int i = 0; i < EVENTS_MAX && (arrival = take_arrival(tls)); i++) {
		if (arrival->tls) {
			tls->adopt(tls->owner, arrival->fd, arrival->tls);
			free(arrival);
			continue;
		}
		if (arrival->failure)
			count_failure(tls, arrival->client, arrival->failure);
		front_incoming_destroy(arrival);
	}
}

struct admin_tls *admin_tls_create(struct event_base *base, SSL_CTX *context,
				   admin_tls_adopt *adopt, void *owner, const struct log *log)
{
	static const struct front_handshake_limits limits = { ADMIN_TLS_HANDSHAKES_MAX,
							      FRONT_HANDSHAKE_MS_MAX,
							      FRONT_HANDSHAKE_CROWDED_MS_MAX, 0 };
	struct admin_tls *tls = malloc(sizeof(*tls));

	if (!tls)
		return NULL;
	*tls = (struct admin_tls){ .adopt = adopt, .owner = owner, .log = log };
	tls->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (tls->epoll >= 0)
		tls->event = event_new(base, tls->epoll, EV_READ | EV_PERSIST, on_arrivals, tls);
	if (tls->event && event_add(tls->event, NULL) == 0 &&
	    front_handshakes_create(&tls->handshakes, context, &limits, &tls->pending) == 0)
		return tls;
	admin_tls_destroy(tls);
	return NULL;
}

void admin_tls_destroy(struct admin_tls *tls)
{
	if (!tls)
		return;
	front_handshakes_destroy(tls->handshakes);
	for (struct front_incoming *arrival; (arrival = take_arrival(tls));)
		front_incoming_destroy(arrival);
	if (tls->event)
		event_free(tls->event);
	if (tls->epoll >= 0)
		close(tls->epoll);
	free(tls);
}

void admin_tls_set_context(struct admin_tls *tls, SSL_CTX *context)
{
	front_handshakes_set_context(tls->handshakes, context);
}

uint64_t admin_tls_errors(const struct admin_tls *tls)
{
	return tls ? tls->errors : 0;
}
