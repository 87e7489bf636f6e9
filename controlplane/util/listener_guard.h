/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps a listener that cannot accept from taking the control thread's time. */
#ifndef CONTROLPLANE_UTIL_LISTENER_GUARD_H
#define CONTROLPLANE_UTIL_LISTENER_GUARD_H

#include <event2/event.h>
#include <event2/listener.h>

#include "controlplane/util/log.h"
#include "dataplane/wire/wire_node_address.h"

/* How long a listener rests, at most, after an accept() that failed. */
#define LISTENER_REST_MS 500u

/* A connection that cannot be accepted stays in the listener's queue, so that the event loop would call for it without end. The guard lets the
 * listener rest until a descriptor is free, and says so.
 *
 * Thread safety: the event loop's thread.
 */
struct listener_guard {
	struct evconnlistener *listener;
	struct event *timer;
	const struct log *log;
	const char *module; /* as in log lines */
	int first_free; /* the lowest free descriptor at its first client; 0 = it leaves no reserve */
	bool is_paused;
	uint64_t rests; /* looks, one each LISTENER_REST_MS, that found no free descriptor */
};

/* Of a limit of 'files' descriptors, so many are not for memcached's clients. HTTP's clients may take half of these. The rest is for
 * other nodes and snapshots.
 */
uint64_t listener_reserve(uint64_t files);

/* Listens at 'address', which takes both families if it is [::]. 'accept' may be NULL. 0 or -errno. */
int listener_open(struct evconnlistener **listener, struct event_base *base,
		  const struct node_address *address, int backlog, evconnlistener_cb accept,
		  void *context);

/* Watches 'listener', which has its callback. 0 or -ENOMEM. */
int listener_guard_init(struct listener_guard *guard, struct evconnlistener *listener,
			const char *module, const struct log *log);
/* To be called for each connection that a listener for clients accepts. It rests when the next one would take from the reserve. */
void listener_guard_leave_reserve(struct listener_guard *guard);
/* Lets the listener rest for a reason of its owner, or ends that rest. Does nothing after listener_guard_fini(). */
void listener_guard_pause(struct listener_guard *guard, bool is_paused);
/* Before the listener is freed. Accepts one that is all zeros. */
void listener_guard_fini(struct listener_guard *guard);

#endif
