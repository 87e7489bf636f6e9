/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers "stats" and "config get cluster". It asks no other node.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_STATS_H
#define DATAPLANE_MEMCACHED_MEMCACHED_STATS_H

#include "dataplane/front/front_dialect.h"

/* Writes what "stats ARGUMENT" answers, in at most FRONT_PAGE_SIZE_MAX bytes and a last line.
 * Returns the byte behind it.
 */
uint8_t *memcached_stats_write(struct front_node *node, const char *argument, uint8_t *at);

/* Writes the reply to "config get cluster", and returns its end. The client has connected to the
 * address 'asked'.
 */
uint8_t *memcached_servers_write(const struct front_node *node, struct node_address asked,
				 uint8_t *at);

#endif
