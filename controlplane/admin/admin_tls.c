/* SPDX-License-Identifier: BSD-3-Clause */
/* HTTPS has its own instance of the TCP ports' thread, so that a storm on those ports delays no probe. */
#include "controlplane/admin/admin_tls.h"

#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "dataplane/front/front_refusal.h"

#define EVENTS_MAX 32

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
	uint32_t lost; /* is written by the thread, and never read */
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

void admin_tls_accept(struct admin_tls *tls, int fd)
{
	const struct node_address client = front_client_at(fd);
	struct prober *prober = find_prober(tls, client);
	const bool is_urgent = prober && prober->urgent_left > 0;
	struct front_arrival *arrival = malloc(sizeof(*arrival));

	if (!arrival) {
		close(fd);
		return;
	}
	*arrival = (struct front_arrival){ .fd = fd,
					   .client = client,
					   .epoll = tls->epoll,
					   .event = (uintptr_t)arrival,
					   .is_urgent = is_urgent };
	if (!front_handshakes_begin(tls->handshakes, arrival))
		front_arrival_destroy(arrival);
	else if (is_urgent)
		prober->urgent_left--;
}

/* NULL: no handshake has ended. */
static struct front_arrival *take_arrival(struct admin_tls *tls)
{
	struct front_arrival *arrival;
	struct epoll_event event;

	if (epoll_wait(tls->epoll, &event, 1, 0) != 1)
		return NULL;
	arrival = (struct front_arrival *)(uintptr_t)event.data.u64;
	epoll_ctl(tls->epoll, EPOLL_CTL_DEL, arrival->fd, NULL);
	return arrival;
}

static void on_arrivals(evutil_socket_t fd, short events, void *context)
{
	struct admin_tls *tls = context;
	char client[FRONT_CLIENT_TEXT_SIZE];
	struct front_arrival *arrival;

	(void)fd, (void)events;
	for (int i = 0; i < EVENTS_MAX && (arrival = take_arrival(tls)); i++) {
		if (arrival->tls) {
			tls->adopt(tls->owner, arrival->fd, arrival->tls);
			free(arrival);
			continue;
		}
		if (arrival->failure) {
			tls->errors++;
			log_warning(tls->log, "admin", "a TLS handshake has failed",
				    "reason=\"%s\" client=%s", arrival->failure,
				    front_client_text(arrival->client, client));
		}
		front_arrival_destroy(arrival);
	}
}

struct admin_tls *admin_tls_create(struct event_base *base, SSL_CTX *context,
				   admin_tls_adopt *adopt, void *owner, const struct log *log)
{
	static const struct front_handshake_limits limits = { ADMIN_TLS_HANDSHAKES_MAX,
							      FRONT_HANDSHAKE_MS_MAX,
							      FRONT_HANDSHAKE_CROWDED_MS_MAX };
	struct admin_tls *tls = malloc(sizeof(*tls));

	if (!tls)
		return NULL;
	*tls = (struct admin_tls){ .adopt = adopt, .owner = owner, .log = log };
	tls->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (tls->epoll >= 0)
		tls->event = event_new(base, tls->epoll, EV_READ | EV_PERSIST, on_arrivals, tls);
	if (tls->event && event_add(tls->event, NULL) == 0 &&
	    front_handshakes_create(&tls->handshakes, context, &limits, &tls->lost) == 0)
		return tls;
	admin_tls_destroy(tls);
	return NULL;
}

void admin_tls_destroy(struct admin_tls *tls)
{
	if (!tls)
		return;
	front_handshakes_destroy(tls->handshakes);
	for (struct front_arrival *arrival; (arrival = take_arrival(tls));)
		front_arrival_destroy(arrival);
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
