/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets the nodes of a fake server end or pass to other clusters, and writes to them meanwhile. */
#ifndef TESTS_UNIT_DATAPLANE_CLIENT_FAKE_STRANGERS_H
#define TESTS_UNIT_DATAPLANE_CLIENT_FAKE_STRANGERS_H

#include "tests/unit/dataplane/client/fake_server.h"
#include "tests/unit/unit.h"

#define SECOND_US UINT64_C(1000000)
#define OTHER wire_cluster_tag(2)

static inline enum godwit_status set_in(struct fake_server *fake, uint32_t partition)
{
	char key[16];
	const size_t size = fake_server_key_in(fake, partition, 0, key);

	return godwit_set(fake->client, key, size, "v", 1, GODWIT_NO_TTL, NULL);
}

/* Another process answers at the node's address, and would execute anything. */
static inline void replace(struct fake_server *fake, uint32_t node, uint32_t tag)
{
	fake->cluster_tags[node] = tag;
	fake->forwards = true;
	for (uint32_t i = 0; i < fake->port_count; i++) {
		if (fake->ports[i].node == node) {
			fake->ports[i].token = 0;
			fake->ports[i].requests = 0;
		}
	}
}

static inline void set_dead(struct fake_server *fake, uint32_t node, bool is_dead)
{
	for (uint32_t i = 0; i < fake->port_count; i++) {
		if (fake->ports[i].node == node)
			fake->ports[i].is_dead = is_dead;
	}
}

static inline void give_all_to(struct fake_server *fake, uint16_t node)
{
	for (uint32_t p = 0; p < fake->partition_count; p++)
		fake->owners[p] = node;
	fake->map_version++;
}

static inline uint64_t requests_at(const struct fake_server *fake, uint32_t node)
{
	uint64_t requests = 0;

	for (uint32_t i = 0; i < fake->port_count; i++)
		requests += fake->ports[i].node == node ? fake->ports[i].requests : 0;
	return requests;
}

/* Returns how long it took until a write succeeded. */
static inline uint64_t write_until_done(struct fake_server *fake, uint32_t partition,
					uint64_t pause_us)
{
	const uint64_t start_us = fake->now_us;
	enum godwit_status status;

	for (uint32_t i = 0; (status = set_in(fake, partition)) != GODWIT_OK && i < 100; i++) {
		CU_ASSERT(status == GODWIT_NO_SERVER || status == GODWIT_TIMEOUT);
		fake->now_us += pause_us;
	}
	CU_ASSERT_EQUAL(status, GODWIT_OK);
	return fake->now_us - start_us;
}

/* Opens a handle of the same cluster, and lets it write once. */
static inline bool writes_by_new_handle(struct fake_server *fake, uint32_t connect_timeout_ms)
{
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	struct godwit *kept = fake->client;
	bool has_written;

	options.connect_timeout_ms = connect_timeout_ms;
	fake->client = NULL;
	fake_server_turn(fake);
	fake->received = fake->sent = 0;
	has_written = client_open_in(&fake->client, kept->known.cluster, &options, &kept->world) ==
			      GODWIT_OK &&
		      set_in(fake, 0) == GODWIT_OK;
	godwit_close(fake->client);
	fake->client = kept;
	return has_written;
}

#endif
