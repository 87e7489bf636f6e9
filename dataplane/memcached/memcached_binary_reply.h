/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers in, bytes out: what clients of the binary protocol are sent. Each function returns the byte behind what it wrote. */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_BINARY_REPLY_H
#define DATAPLANE_MEMCACHED_MEMCACHED_BINARY_REPLY_H

#include <stddef.h>

#include "dataplane/memcached/memcached_reply.h"

/* As memcached_reply_write(). */
uint8_t *memcached_binary_reply_write(uint8_t *at, const struct memcached_form *form,
				      const struct memcached_answer *answer);

/* The response to a request that needs no operation: its own status, and 'text' for a value. NULL: the message of that status, if it has one. */
uint8_t *memcached_binary_reply_say(uint8_t *at, const struct memcached_binary *request,
				    const char *text);

/* The status of 'result', which is an error, in a header alone. */
uint8_t *memcached_binary_reply_fail(uint8_t *at, const struct memcached_binary *request,
				     uint8_t result);

/* Writes the 'size' bytes that `stats` answers as text as a response for each line, and an empty one. Lines are left out where 'room' ends. */
uint8_t *memcached_binary_reply_stats(uint8_t *at, size_t room,
				      const struct memcached_binary *request, const uint8_t *lines,
				      size_t size);

#endif
