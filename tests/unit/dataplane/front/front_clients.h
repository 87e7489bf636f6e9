/* SPDX-License-Identifier: BSD-3-Clause */
/* Many clients of one real front, over pairs of sockets and on a clock that the case moves. */
#ifndef TESTS_UNIT_DATAPLANE_FRONT_FRONT_CLIENTS_H
#define TESTS_UNIT_DATAPLANE_FRONT_FRONT_CLIENTS_H

#include <poll.h>
#include <unistd.h>

#include "dataplane/front/front_host.h"
#include "dataplane/front/front_state.h"
#include "tests/unit/dataplane/resp/resp_story.h"

#define CLIENTS_MAX 400u
#define ROOM_SIZE (8u << 20)
#define LARGE 1000000

static struct story *story;
static struct front *front;
static int clients[CLIENTS_MAX];
static uint32_t client_count;

static inline void send_by_front(void *context, struct rte_mbuf *mbuf, uint32_t dispatcher)
{
	unit_node_make_tx_room(&story->cluster.nodes[0], context);
	proxy_world_of(context).send(context, mbuf, dispatcher);
}

/* Node 0 owns the key "own". With two nodes, node 1 owns "k". Both keys have a large value. */
static inline void open_front(uint32_t node_count)
{
	story = begin(node_count, 1);
	unit_cluster_agree(&story->cluster, wire_partition_of("own", 3, UNIT_CLUSTER_PARTITIONS), 0,
			   2);
	check(story, set_large("k", LARGE), "+OK ");
	check(story, set_large("own", LARGE), "+OK ");
	check(story, set_large("page", 100000), "+OK ");
	check(story, "SET a 1\n", "+OK ");
	settings_of(story)->lets_others_script = true;
	story->node.dialects[DIALECT_MEMCACHED] = &memcached_dialect;
	story->node.limits = (struct front_limits){ .line_size_max = MEMCACHED_LINE_SIZE_MAX,
						    .output_size_max = 1u << 20,
						    .held_size_max = ROOM_SIZE,
						    .spares_kernel = true };
	CU_ASSERT_EQUAL_FATAL(front_create(&story->node, story->host.core), 0);
	front = story->node.fronts[1];
	front->host.proxy->world.send = send_by_front;
	front->core->guest.wait = NULL; /* each turn fetches its own events */
	client_count = 0;
}

static inline void take_turns(uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		front->core->guest.turn(front);
		unit_node_receive(&story->cluster.nodes[0], 0, NULL, NULL, 0);
		unit_cluster_pump(&story->cluster);
		unit_cluster_advance(&story->cluster, 1);
		for (uint32_t node = 0; node < story->cluster.node_count; node++)
			unit_node_settle_once(&story->cluster.nodes[node]);
	}
}

/* All pools must be whole again when the clients have left. */
static inline void close_front(void)
{
	story->cluster.decide = NULL;
	while (front->open.oldest)
		front_connection_lose(front, front->open.oldest);
	while (client_count > 0)
		close(clients[--client_count]);
	take_turns(1000);
	CU_ASSERT_EQUAL(front->connection_count + front->held_size + front->host.large_size, 0);
	CU_ASSERT_EQUAL(front->host.pools.waiter_count + front->host.pools.promised, 0);
	CU_ASSERT_EQUAL(front->host.proxy->used_count, 0);
	front_destroy(front);
	end(story);
}

static inline int connect_saying(const struct front_dialect *dialect, const char *input,
				 uint32_t times)
{
	static char bytes[INPUT_SIZE];
	const int buffer_size = 100000;
	char *end = bytes;
	int fds[2];

	CU_ASSERT_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
	setsockopt(fds[0], SOL_SOCKET, SO_SNDBUF, &buffer_size, sizeof(buffer_size));
	front_connection_open(front, dialect, fds[0], NULL, EPOLL_CTL_ADD);
	for (uint32_t i = 0; i < times; i++)
		end = stpcpy(end, input);
	CU_ASSERT_EQUAL(write(fds[1], bytes, (size_t)(end - bytes)), end - bytes);
	return clients[client_count++] = fds[1];
}

static inline void crowd(const struct front_dialect *dialect, uint32_t count, const char *input,
			 uint32_t times)
{
	for (uint32_t i = 0; i < count; i++) {
		connect_saying(dialect, input, times);
		take_turns(1);
	}
}

/* Sends 'input', and returns whether replies that end with 'end' come within 'ms'. */
static inline bool hears(int client, const char *input, const char *end, uint32_t ms)
{
	static char bytes[2 * LARGE];
	size_t size = 0;

	for (uint32_t i = 0; i < ms; i++) {
		input += RTE_MAX(send(client, input, strlen(input), MSG_NOSIGNAL), 0);
		take_turns(1);
		size += (size_t)RTE_MAX(read(client, bytes + size, sizeof(bytes) - size), 0);
		if (size >= strlen(end) &&
		    memcmp(bytes + size - strlen(end), end, strlen(end)) == 0)
			return true;
	}
	return false;
}

static inline bool is_served(const char *input, const char *end, uint32_t ms)
{
	return hears(connect_saying(&resp_dialect, "", 0), input, end, ms);
}

static inline bool is_closed(int client)
{
	return poll(&(struct pollfd){ .fd = client, .events = POLLRDHUP }, 1, 0) == 1;
}

#endif
