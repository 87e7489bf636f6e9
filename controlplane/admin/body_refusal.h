/* SPDX-License-Identifier: BSD-3-Clause */
/* Requests whose body is too large: refused in the words of the API. */
#ifndef CONTROLPLANE_ADMIN_BODY_REFUSAL_H
#define CONTROLPLANE_ADMIN_BODY_REFUSAL_H

#include <event2/bufferevent.h>
#include <stddef.h>

/* libevent refuses such a request by itself, with a page of HTML, before anybody else sees it. From now on 'connection' sends JSON
 * instead, and libevent's other pages get the security headers. '*size_max', in bytes, is what the text says, and outlives the connection.
 */
void body_refusal_watch(struct bufferevent *connection, const size_t *size_max);

#endif
