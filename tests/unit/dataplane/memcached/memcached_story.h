/* SPDX-License-Identifier: BSD-3-Clause */
/* The story of a memcached client. */
#ifndef TESTS_UNIT_DATAPLANE_MEMCACHED_MEMCACHED_STORY_H
#define TESTS_UNIT_DATAPLANE_MEMCACHED_MEMCACHED_STORY_H

#include "tests/unit/dataplane/front/front_story.h"

#define NOT_DONE "SERVER_ERROR not done, try again\r\n"
#define TOO_LARGE "SERVER_ERROR object too large for cache\r\n"
#define NO_MEMORY "SERVER_ERROR out of memory storing object\r\n"

static inline uint8_t *stats(struct front_node *node, const char *argument, uint8_t *at)
{
	(void)node;
	return at + sprintf((char *)at, "STAT argument '%s'\r\nEND\r\n", argument);
}

static inline struct story *begin(uint32_t node_count, uint32_t worker_count)
{
	struct story *story = begin_in(&memcached_dialect, node_count, worker_count);

	story->session.stats = stats;
	return story;
}

#endif
