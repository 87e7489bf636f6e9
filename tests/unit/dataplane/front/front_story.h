/* SPDX-License-Identifier: BSD-3-Clause */
/* A client of a cluster without sockets: what it sends, and what it is told. */
#ifndef TESTS_UNIT_FRONT_STORY_H
#define TESTS_UNIT_FRONT_STORY_H

#include <rte_mempool.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/config/users_file.h"
#include "dataplane/front/front.h"
#include "dataplane/memcached/memcached_session.h"
#include "dataplane/proxy/proxy_datagram.h"
#include "dataplane/resp/resp_state.h"
#include "dataplane/wire/wire_partition.h"
#include "dataplane/core/request_local.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_cluster.h"
#include "dataplane/front/front_host.h"

/* Bytes that may wait for the client to read them, and all that it has read. */
#define OUTPUT_SIZE 200000u
#define HEARD_SIZE 4000000u

/* A client of node A, worker 0. */
struct story {
	struct unit_cluster cluster;
	struct front_node node;
	struct front_host host;
	union {
		struct front_session front;
		struct memcached_session session;
		struct resp_session resp;
	};
	const struct users *users;
	struct front_output output;
	size_t input_size; /* that waits */
	uint32_t mbufs_before;
	uint8_t input[100000];
	uint8_t bytes[HEARD_SIZE + OUTPUT_SIZE + 1];
};

static inline uint32_t mbufs_left(void)
{
	struct rte_mempool *pool = rte_mempool_lookup("unit_node");

	return pool ? rte_mempool_avail_count(pool) : 0;
}

static inline void ready(struct front_session *session)
{
	(void)session; /* the story runs it in each turn */
}

static inline void answer(void *context, struct rte_mbuf *mbuf)
{
	struct story *story = context;

	proxy_answer(story->host.proxy, mbuf);
}

static inline void send_with_room(void *context, struct rte_mbuf *mbuf, uint32_t dispatcher)
{
	struct core *core = context;
	struct story *story = core->guest.context;

	unit_node_make_tx_room(&story->cluster.nodes[0], core);
	proxy_world_of(core).send(core, mbuf, dispatcher);
}

/* With 'has_segments', the nodes exchange long datagrams. */
static inline struct story *begin_sized(const struct front_dialect *dialect, uint32_t node_count,
					uint32_t worker_count, bool has_segments)
{
	struct story *story = aligned_alloc(64, (sizeof(*story) + 63) / 64 * 64);
	struct core *core;

	CU_ASSERT_PTR_NOT_NULL_FATAL(story);
	memset(story, 0, sizeof(*story));
	unit_cluster_create(&story->cluster, node_count, worker_count);
	for (uint32_t i = 0; has_segments && i < node_count; i++)
		unit_node_use_segments(&story->cluster.nodes[i], true);
	unit_cluster_introduce(&story->cluster);
	story->mbufs_before = mbufs_left();
	core = story->cluster.nodes[0].cores[0];
	story->node.shared = story->cluster.nodes[0].shared;
	story->node.dialects[dialect->index] = dialect;
	story->node.hosts[story->node.front_count++] = &story->host;
	if (dialect->index == DIALECT_RESP)
		story->node.states[DIALECT_RESP] =
			resp_node_create(&(struct resp_settings){ .lets_trusted_script = true });
	story->host = (struct front_host){ .core = core,
					   .node = &story->node,
					   .users = &story->users,
					   .ready = ready,
					   .line_size_max = MEMCACHED_LINE_SIZE_MAX,
					   .large_size_max = HEARD_SIZE };
	CU_ASSERT_EQUAL_FATAL(front_host_init(&story->host, 7), 0);
	story->host.proxy->world.send = send_with_room;
	core->guest = (struct core_guest){ .answer = answer, .context = story };
	front_session_init(&story->front, &story->host, dialect);
	story->front.client = node_address_ipv4(0x7f000001, 40000);
	story->output.bytes = story->bytes;
	story->output.size = OUTPUT_SIZE;
	return story;
}

static inline struct story *begin_in(const struct front_dialect *dialect, uint32_t node_count,
				     uint32_t worker_count)
{
	return begin_sized(dialect, node_count, worker_count, false);
}

static inline void end(struct story *story)
{
	CU_ASSERT_EQUAL(story->front.open_count, 0);
	story->front.dialect->close(&story->front);
	CU_ASSERT_EQUAL(story->host.large_size, 0);
	CU_ASSERT_EQUAL(story->host.transfers.count, 0);
	CU_ASSERT_EQUAL(story->host.ahead_size, 0);
	CU_ASSERT_EQUAL(story->host.pools.waiter_count + story->host.pools.memory.unfinished_size,
			0);
	CU_ASSERT_EQUAL(story->host.waiting_count, 0);
	CU_ASSERT_EQUAL(story->host.free_count, FRONT_SLOTS_MAX);
	CU_ASSERT_EQUAL(mbufs_left(), story->mbufs_before);
	front_host_fini(&story->host);
	resp_node_destroy(story->node.states[DIALECT_RESP]);
	users_destroy((void *)(uintptr_t)story->users);
	unit_cluster_destroy(&story->cluster);
	free(story);
}

static inline void use_users(struct story *story, struct users *users)
{
	users->serial = story->users ? story->users->serial + 1 : 1;
	users_destroy((void *)(uintptr_t)story->users);
	story->users = users;
}

/* Two lines of tcp.password_file, each as "name password". */
static inline void use_passwords(struct story *story, const char *first, const char *second)
{
	struct user user = { .right = USER_WRITE, .has_all_keys = true };
	struct users *users = users_create();

	user.proof = user_proof_of(USER_BY_PASSWORD, first, strlen(first));
	users_add(users, &user);
	user.proof = user_proof_of(USER_BY_PASSWORD, second, strlen(second));
	users_add(users, &user);
	use_users(story, users);
}

/* The proof of the secret "secret", for such a file. */
#define SECRET " sha256:2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b "

static inline void use_users_file(struct story *story, const char *text)
{
	struct users *users = users_create();
	uint32_t line;

	CU_ASSERT_PTR_NULL_FATAL(users_file_parse(users, text, strlen(text), &line));
	use_users(story, users);
}

/* The client reads; what may still be replaced by an error stays, unless that is all. */
static inline void hear(struct story *story)
{
	struct front_output *output = &story->output;
	size_t size = output->used - story->front.gathered;

	if (size == 0) {
		size = output->used;
		story->front.gathered = 0;
	}
	output->bytes += size;
	output->used -= size;
	CU_ASSERT_FATAL(output->bytes - story->bytes <= HEARD_SIZE);
}

/* Bytes that were said since the last call of said(). */
static inline size_t heard(const struct story *story)
{
	return (size_t)(story->output.bytes - story->bytes) + story->output.used;
}

/* What the worker does in one turn, and the network. */
static inline void turn(struct story *story)
{
	size_t done = 0;

	for (uint32_t i = 0; i < story->cluster.node_count; i++)
		unit_node_unpark(&story->cluster.nodes[i]);
	while (!front_session_run(&story->front, story->input, story->input_size, &done,
				  &story->output))
		hear(story);
	story->input_size -= done;
	memmove(story->input, story->input + done, story->input_size);
	front_host_turn(&story->host);
	unit_node_receive(&story->cluster.nodes[0], 0, NULL, NULL,
			  0); /* passes frames and mail on */
	unit_cluster_pump(&story->cluster);
}

static inline void give(struct story *story, const char *input, size_t size)
{
	memcpy(story->input + story->input_size, input, size);
	story->input_size += size;
}

__attribute__((format(printf, 2, 3))) static inline void give_text(struct story *story,
								   const char *format, ...)
{
	size_t room = sizeof(story->input) - story->input_size;
	va_list arguments;
	size_t size;

	va_start(arguments, format);
	size = (size_t)vsnprintf((char *)story->input + story->input_size, room, format, arguments);
	va_end(arguments);
	CU_ASSERT_FATAL(size < room);
	story->input_size += size;
}

/* Takes a turn in each millisecond. */
static inline void pass_ms(struct story *story, uint32_t ms)
{
	for (uint32_t i = 0; i < ms; i++) {
		turn(story);
		unit_cluster_advance(&story->cluster, 1);
	}
}

/* Another client repeats 'command' until the story's proxy has all its replies. Both must finish while the clock stands still. */
static inline void run_beside(struct story *story, const char *command)
{
	static uint8_t bytes[OUTPUT_SIZE];
	union {
		struct front_session front;
		struct memcached_session session;
		struct resp_session resp;
	} other;
	bool is_busy = true;

	front_session_init(&other.front, &story->host, story->front.dialect);
	for (uint32_t i = 0; i < 200 && (is_busy || other.front.first); i++) {
		struct front_output output = { .bytes = bytes, .size = sizeof(bytes) };
		size_t done = 0;

		front_session_run(&other.front, (const uint8_t *)command,
				  is_busy ? strlen(command) : 0, &done, &output);
		turn(story);
		is_busy = story->front.first || story->input_size > 0;
	}
	CU_ASSERT_FATAL(!is_busy && !other.front.first);
	other.front.dialect->close(&other.front);
}

/* Deals the partitions out to the nodes in turn. */
static inline void share_partitions(struct story *story)
{
	for (uint32_t p = 0; p < UNIT_CLUSTER_PARTITIONS; p++)
		unit_cluster_agree(&story->cluster, p, (uint16_t)(p % story->cluster.node_count),
				   2);
	unit_cluster_introduce(&story->cluster);
}

static inline enum unit_fate silence_node_1(struct unit_cluster *cluster, uint32_t from,
					    uint32_t to, const uint8_t *frame, size_t size)
{
	(void)cluster, (void)from, (void)frame, (void)size;
	return to == 1 ? UNIT_LOSE : UNIT_DELIVER;
}

/* What was said since the last call. */
static inline const char *said(struct story *story)
{
	story->bytes[heard(story)] = '\0';
	story->output.bytes = story->bytes;
	story->output.used = 0;
	return (const char *)story->bytes;
}

static inline void expect(struct story *story, const char *expected)
{
	const char *text = said(story);

	CU_ASSERT_STRING_EQUAL(text, expected);
	if (strcmp(text, expected) != 0)
		fprintf(stderr, "  said\n%s  instead of\n%s", text, expected);
}

/* Says 'input', lets a second pass at most, and compares what it is told. */
static inline void talk(struct story *story, const char *input, const char *expected)
{
	size_t size = strlen(expected);

	give(story, input, strlen(input));
	turn(story);
	for (uint32_t i = 0; i < 200 && (heard(story) < size || story->front.first); i++) {
		turn(story);
		unit_cluster_advance(&story->cluster, 5);
	}
	expect(story, expected);
}

#endif
