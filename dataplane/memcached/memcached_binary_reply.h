/* SPDX-License-Identifier: BSD-3-Clause */
/* Writes the responses of memcached's binary protocol. Each function returns the end of what it
 * wrote.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_BINARY_REPLY_H
#define DATAPLANE_MEMCACHED_MEMCACHED_BINARY_REPLY_H

#include <stddef.h>

#include "dataplane/memcached/memcached_reply.h"

/* Writes the response to a command that has its result. A quiet command may get none. */
uint8_t *memcached_binary_reply_write(uint8_t *at, const struct memcached_form *form,
				      const struct memcached_answer *answer);

/* Writes the response to a request that needs no operation, with 'text' as its value. With NULL,
 * the value is the usual message of its status.
 */
uint8_t *memcached_binary_reply_say(uint8_t *at, const struct memcached_binary *request,
				    const char *text);

/* Writes a response without a body for the error 'result'. */
uint8_t *memcached_binary_reply_fail(uint8_t *at, const struct memcached_binary *request,
				     uint8_t result);

/* Converts the text lines of `stats` into one binary response each, and adds an empty one. Lines
 * that exceed 'room' are left out.
 */
uint8_t *memcached_binary_reply_stats(uint8_t *at, size_t room,
				      const struct memcached_binary *request, const uint8_t *lines,
				      size_t size);

#endif
