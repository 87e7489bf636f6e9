/* SPDX-License-Identifier: BSD-3-Clause */
/* Gossip: what one node's machine sends and takes, packet by packet. */
#include "controlplane/membership/gossip.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "controlplane/bus/bus_crypto.h"
#include "tests/unit/map_count.h"
#include "tests/unit/unit.h"

static uint64_t now_ms;
static uint8_t state_bytes[GOSSIP_STATE_SIZE_MAX];

static struct node node_of(uint64_t id, uint64_t generation)
{
	struct node node = {
		.id = id,
		.generation = generation,
		.state = NODE_ACTIVE,
		.control = node_address_ipv4((uint32_t)(0x0a000000 + id), GOSSIP_PORT_DEFAULT),
		.weight = NODE_WEIGHT_DEFAULT,
	};

	snprintf(node.name, sizeof(node.name), "n%u", (unsigned)id);
	return node;
}

static struct gossip *create(uint64_t id, uint64_t generation)
{
	struct gossip_options options = { .membership = { .seed = id, .node_count_max = 16 } };
	struct node self = node_of(id, generation);
	struct gossip *gossip = NULL;

	CU_ASSERT_EQUAL_FATAL(gossip_create(&gossip, &options, &self, now_ms), 0);
	return gossip;
}

static struct gossip_actions take(struct gossip *gossip, const struct gossip_event *event)
{
	return gossip_step(gossip, now_ms, event);
}

static struct gossip *create_first(uint64_t id)
{
	struct gossip_event event = { .kind = GOSSIP_BOOTSTRAP, .partition_count = 64 };
	struct gossip *gossip = create(id, 100);

	take(gossip, &event);
	return gossip;
}

static const struct gossip_action *find(struct gossip_actions actions, enum gossip_action_kind kind)
{
	for (uint32_t i = 0; i < actions.count; i++) {
		if (actions.items[i].kind == kind)
			return &actions.items[i];
	}
	return NULL;
}

/* Hands 'from's whole state to 'to'. */
static struct gossip_actions give_state(struct gossip *from, struct gossip *to, bool is_request,
					enum gossip_scope scope)
{
	struct gossip_event event = { .kind = GOSSIP_STATE, .bytes = state_bytes };
	int size = gossip_state(from, is_request, (struct gossip_extent){ .scope = scope }, NULL,
				state_bytes, sizeof(state_bytes));

	CU_ASSERT_TRUE_FATAL(size > 0);
	event.size = (size_t)size;
	return take(to, &event);
}

static struct gossip_actions give_packet(struct gossip *to, const struct gossip_packet *packet)
{
	uint8_t bytes[GOSSIP_PACKET_SIZE_MAX];
	int size = gossip_packet_encode(packet, bytes, sizeof(bytes));
	struct gossip_event event = { .kind = GOSSIP_PACKET,
				      .from = node_address_ipv4(0x0a000002, GOSSIP_PORT_DEFAULT),
				      .bytes = bytes };

	CU_ASSERT_TRUE_FATAL(size > 0);
	event.size = (size_t)size;
	return take(to, &event);
}

/* Gives one record to 'to', in a packet of its node. */
static struct gossip_actions pass_record_on(struct gossip *to, const struct node *sender,
					    const struct node *node)
{
	uint8_t bytes[NODE_RECORD_SIZE_MAX];
	int size = node_record_encode(node, bytes, sizeof(bytes));
	struct gossip_packet packet = { .sender = sender->id,
					.generation = sender->generation,
					.kind = GOSSIP_UPDATE,
					.record_count = 1 };

	packet.records[0] = (struct gossip_slice){ bytes, (size_t)size };
	return give_packet(to, &packet);
}

static struct gossip_actions give_record(struct gossip *to, const struct node *node)
{
	return pass_record_on(to, node, node);
}

static struct gossip_actions timer(struct gossip *gossip)
{
	struct gossip_event event = { .kind = GOSSIP_TIMER };

	if (gossip_deadline_ms(gossip) > now_ms)
		now_ms = gossip_deadline_ms(gossip);
	return take(gossip, &event);
}

/* The next packet 'gossip' sends of itself, decoded; release it. */
static bool next_packet(struct gossip *gossip, struct gossip_packet *packet)
{
	for (uint32_t i = 0; i < 100; i++) {
		const struct gossip_action *send = find(timer(gossip), GOSSIP_SEND);

		if (send)
			return gossip_packet_decode(packet, send->bytes, send->size) == 0;
	}
	return false;
}

/* Decodes what node 1 answers to a PING of 'sender'; release it. */
static void answer_ping(struct gossip *gossip, const struct node *sender,
			struct gossip_packet *answer)
{
	const struct gossip_packet ping = { .sender = sender->id,
					    .generation = sender->generation,
					    .kind = GOSSIP_PING,
					    .sequence = 5,
					    .target = 1 };
	const struct gossip_action *ack = find(give_packet(gossip, &ping), GOSSIP_SEND);

	CU_ASSERT_PTR_NOT_NULL_FATAL(ack);
	CU_ASSERT_EQUAL_FATAL(gossip_packet_decode(answer, ack->bytes, ack->size), 0);
}

static bool has_record_of(const struct gossip_packet *packet, uint64_t id, struct node *node)
{
	for (uint32_t i = 0; i < packet->record_count; i++) {
		if (node_record_decode(node, packet->records[i].bytes, packet->records[i].size) ==
			    0 &&
		    node->id == id)
			return true;
	}
	return false;
}

/* ---- joining ---- */

/* Node 2 has a file that knows node 3, and joins node 1, which does not. */
static bool brings_its_members(bool is_seed_whole, bool has_seed_left)
{
	static uint8_t file[GOSSIP_STATE_SIZE_MAX];
	struct gossip *first = create(1, 100), *earlier = create(2, 100), *joiner = create(2, 200);
	const struct gossip_event found = { .kind = GOSSIP_BOOTSTRAP,
					    .partition_count = 64,
					    .id = 7 };
	const struct node_address seed = gossip_self(first)->control;
	struct gossip_event remember = { .kind = GOSSIP_REMEMBER, .bytes = file };
	struct gossip *other = create(3, 100);
	bool has_brought;

	take(first, &found);
	take(earlier, &found);
	take(other, &found);
	give_state(other, earlier, true, GOSSIP_SCOPE_ALL);
	remember.size =
		(size_t)gossip_state(earlier, false, GOSSIP_EXTENT_ALL, NULL, file, sizeof(file));
	if (is_seed_whole)
		gossip_note_lease(first);
	if (has_seed_left)
		take(first, &(struct gossip_event){ .kind = GOSSIP_GOODBYE });
	take(joiner, &remember);
	take(joiner,
	     &(struct gossip_event){ .kind = GOSSIP_JOIN, .seeds = &seed, .seed_count = 1 });
	give_state(first, joiner, false, GOSSIP_SCOPE_ALL);
	CU_ASSERT_TRUE(gossip_is_joined(joiner));
	has_brought = membership_find(gossip_membership(joiner), 3) != NULL;
	gossip_destroy(first);
	gossip_destroy(earlier);
	gossip_destroy(other);
	gossip_destroy(joiner);
	return has_brought;
}

static void test_a_joiner_brings_its_members_to_a_cluster_that_has_just_started(void)
{
	CU_ASSERT_TRUE(brings_its_members(false, false));
	CU_ASSERT_FALSE(brings_its_members(true, false));
	CU_ASSERT_TRUE(brings_its_members(true, true));
}

static void test_a_joiner_learns_members_and_map(void)
{
	struct gossip *first = create_first(1), *joiner = create(2, 200);
	struct node_address seed = gossip_self(first)->control;
	struct gossip_event join = { .kind = GOSSIP_JOIN, .seeds = &seed, .seed_count = 1 };
	const struct gossip_action *action = find(take(joiner, &join), GOSSIP_PUSH_PULL);
	struct gossip_actions actions;

	CU_ASSERT_PTR_NOT_NULL_FATAL(action);
	CU_ASSERT_TRUE(node_address_equals(&action->to, &seed));
	CU_ASSERT_FALSE(gossip_is_joined(joiner));
	actions = give_state(joiner, first, true, GOSSIP_SCOPE_ALL);
	action = find(actions, GOSSIP_REPLY_STATE);
	CU_ASSERT_PTR_NOT_NULL_FATAL(action);
	CU_ASSERT_TRUE(node_address_equals(&action->to, &gossip_self(joiner)->control));
	CU_ASSERT_EQUAL(action->id, gossip_self(joiner)->id);
	action = find(actions, GOSSIP_MEMBER_CHANGED);
	CU_ASSERT_PTR_NOT_NULL_FATAL(action);
	CU_ASSERT_EQUAL(action->id, 2);
	CU_ASSERT_EQUAL(action->after, MEMBER_ALIVE);
	actions = give_state(first, joiner, false, GOSSIP_SCOPE_ALL);
	CU_ASSERT_PTR_NOT_NULL(find(actions, GOSSIP_JOINED));
	CU_ASSERT_PTR_NOT_NULL(find(actions, GOSSIP_MAP_CHANGED));
	CU_ASSERT_TRUE(gossip_is_joined(joiner));
	CU_ASSERT_EQUAL(gossip_map(joiner)->stamp, gossip_map(first)->stamp);
	CU_ASSERT_EQUAL(partition_map_count_owned(gossip_map(joiner), 1), 64);
	gossip_destroy(first);
	gossip_destroy(joiner);
}

static void test_a_joiner_tries_its_seeds_until_one_answers(void)
{
	struct gossip *joiner = create(2, 200);
	struct node_address seeds[2] = { node_address_ipv4(1, 1), node_address_ipv4(2, 2) };
	struct gossip_event join = { .kind = GOSSIP_JOIN, .seeds = seeds, .seed_count = 2 };
	uint32_t asked[2] = { 0 };
	uint64_t begin_ms = now_ms;

	asked[node_address_equals(&find(take(joiner, &join), GOSSIP_PUSH_PULL)->to, &seeds[1])]++;
	while (now_ms < begin_ms + 30000) {
		const struct gossip_action *action = find(timer(joiner), GOSSIP_PUSH_PULL);

		if (action)
			asked[node_address_equals(&action->to, &seeds[1])]++;
	}
	CU_ASSERT_TRUE(asked[0] >= 3 && asked[0] <= 8);
	CU_ASSERT_TRUE(asked[0] - asked[1] <= 1);
	gossip_destroy(joiner);
}

static void test_a_map_of_another_size_is_refused(void)
{
	struct gossip *first = create_first(1), *other = create(3, 100);
	struct gossip_event event = { .kind = GOSSIP_BOOTSTRAP, .partition_count = 128 };
	uint64_t stamp = gossip_map(first)->stamp;

	take(other, &event);
	give_state(other, first, true, GOSSIP_SCOPE_ALL);
	CU_ASSERT_EQUAL(gossip_counters(first)->map_count_mismatch, 1);
	CU_ASSERT_EQUAL(gossip_map(first)->stamp, stamp);
	gossip_destroy(first);
	gossip_destroy(other);
}

static struct gossip *found(uint64_t id, uint64_t cluster_id)
{
	struct gossip_event event = { .kind = GOSSIP_BOOTSTRAP,
				      .partition_count = 64,
				      .id = cluster_id };
	struct gossip *gossip = create(id, 100);

	take(gossip, &event);
	return gossip;
}

static void test_clusters_founded_apart_do_not_merge(void)
{
	struct gossip *first = found(1, 0xaaaa), *other = found(3, 0xbbbb);
	struct gossip_packet packet = { .sender = 3,
					.generation = 100,
					.kind = GOSSIP_PING,
					.target = 1,
					.cluster_id = 0xbbbb };
	uint64_t stamp = gossip_map(first)->stamp;
	struct gossip_actions actions;

	actions = give_state(other, first, true, GOSSIP_SCOPE_ALL);
	CU_ASSERT_EQUAL(actions.count, 1);
	CU_ASSERT_PTR_NOT_NULL_FATAL(find(actions, GOSSIP_OTHER_CLUSTER));
	CU_ASSERT_EQUAL(find(actions, GOSSIP_OTHER_CLUSTER)->id, 3);
	actions = give_packet(first, &packet);
	CU_ASSERT_EQUAL(actions.count, 1);
	CU_ASSERT_PTR_NOT_NULL(find(actions, GOSSIP_OTHER_CLUSTER));
	CU_ASSERT_EQUAL(gossip_counters(first)->refused_cluster, 2);
	CU_ASSERT_EQUAL(gossip_map(first)->stamp, stamp);
	CU_ASSERT_PTR_NULL(membership_find(gossip_membership(first), 3));
	gossip_destroy(first);
	gossip_destroy(other);
}

static void test_a_joiner_learns_the_clusters_id(void)
{
	struct gossip *first = found(1, 0xaaaa), *joiner = create(2, 100);
	struct node_address seed = node_address_ipv4(0x0a000001, GOSSIP_PORT_DEFAULT);
	struct gossip_event join = { .kind = GOSSIP_JOIN, .seeds = &seed, .seed_count = 1 };

	take(joiner, &join);
	CU_ASSERT_EQUAL(gossip_cluster_id(joiner), 0);
	CU_ASSERT_PTR_NOT_NULL(
		find(give_state(joiner, first, true, GOSSIP_SCOPE_ALL), GOSSIP_REPLY_STATE));
	CU_ASSERT_PTR_NOT_NULL(
		find(give_state(first, joiner, false, GOSSIP_SCOPE_ALL), GOSSIP_JOINED));
	CU_ASSERT_EQUAL(gossip_cluster_id(joiner), 0xaaaa);
	gossip_destroy(first);
	gossip_destroy(joiner);
}

/* ---- announcements ---- */

/* specification row 1.3, row 4.2: an import is announced in the very next packet */
static void test_an_import_is_announced_at_once(void)
{
	struct gossip *gossip = create_first(1);
	struct node peer = node_of(2, 200), desired, seen;
	struct gossip_event update = { .kind = GOSSIP_UPDATE_SELF, .node = &desired };
	struct gossip_packet packet;
	uint64_t changed_ms;

	give_record(gossip, &peer);
	while (gossip_pending(gossip) > 0)
		timer(gossip);
	desired = *gossip_self(gossip);
	partition_set_add(&desired.importing_partitions, 9);
	changed_ms = now_ms;
	take(gossip, &update);
	CU_ASSERT_TRUE_FATAL(next_packet(gossip, &packet));
	CU_ASSERT_TRUE(now_ms - changed_ms <= GOSSIP_SPREAD_GAP_MS);
	CU_ASSERT_TRUE(has_record_of(&packet, 1, &seen));
	CU_ASSERT_TRUE(node_is_importing(&seen, 9));
	gossip_packet_release(&packet);
	gossip_destroy(gossip);
}

/* specification row 1.3, row 1.4: a field this version does not know survives the relay */
static void test_records_are_relayed_byte_for_byte(void)
{
	struct gossip *gossip = create_first(1), *third = create(3, 300);
	struct node peer = node_of(2, 200), receiver = node_of(4, 400);
	uint8_t bytes[NODE_RECORD_SIZE_MAX];
	static const uint8_t unknown[] = { 0xc2, 0x3e, 3, 'n', 'e', 'w' };
	size_t size = (size_t)node_record_encode(&peer, bytes, sizeof(bytes));
	struct gossip_packet packet = {
		.sender = 2, .generation = 200, .kind = GOSSIP_UPDATE, .record_count = 1
	};
	const struct member *member;
	bool is_relayed = false;

	give_record(gossip, &receiver);
	while (gossip_pending(gossip) > 0)
		timer(gossip);
	memcpy(bytes + size, unknown, sizeof(unknown));
	size += sizeof(unknown);
	packet.records[0] = (struct gossip_slice){ bytes, size };
	give_packet(gossip, &packet);
	answer_ping(gossip, &receiver, &packet);
	for (uint32_t i = 0; i < packet.record_count; i++)
		is_relayed |= packet.records[i].size == size &&
			      memcmp(packet.records[i].bytes, bytes, size) == 0;
	CU_ASSERT_TRUE(is_relayed);
	gossip_packet_release(&packet);
	give_state(gossip, third, true, GOSSIP_SCOPE_ALL);
	member = membership_find(gossip_membership(third), 2);
	CU_ASSERT_PTR_NOT_NULL_FATAL(member);
	CU_ASSERT_EQUAL(member->record_size, size);
	CU_ASSERT_EQUAL(memcmp(member->record, bytes, size), 0);
	gossip_destroy(gossip);
	gossip_destroy(third);
}

/* Returns whether the answer to a PING of node 2 has that node's own record, which is news. */
static bool is_told_its_record(enum node_state state)
{
	struct gossip *gossip = create_first(1);
	struct node peer = node_of(2, 200), other = node_of(3, 300);
	struct gossip_packet packet;
	bool is_told;

	peer.state = state;
	give_record(gossip, &peer);
	give_record(gossip, &other);
	answer_ping(gossip, &peer, &packet);
	CU_ASSERT_TRUE(has_record_of(&packet, 3, &other));
	is_told = has_record_of(&packet, 2, &peer);
	gossip_packet_release(&packet);
	gossip_destroy(gossip);
	return is_told;
}

static void test_a_member_that_is_alive_is_not_told_its_own_record(void)
{
	CU_ASSERT_FALSE(is_told_its_record(NODE_ACTIVE));
	CU_ASSERT_TRUE(is_told_its_record(NODE_LEFT));
}

/* ---- packets ---- */

/* However much there is to tell, no packet is longer than the limit, and all is told in the end. */
static void test_packets_keep_their_limit(void)
{
	struct gossip *gossip = create_first(1);
	uint32_t largest = 0;

	for (uint64_t id = 2; id <= 12; id++) {
		struct node peer = node_of(id, 200);

		for (uint32_t p = (uint32_t)id; p < PARTITION_COUNT_MAX; p += 3)
			partition_set_add(&peer.importing_partitions, p);
		give_record(gossip, &peer);
	}
	for (uint32_t i = 0; i < 2000 && gossip_pending(gossip) > 0; i++) {
		struct gossip_actions actions = timer(gossip);

		for (uint32_t j = 0; j < actions.count; j++) {
			if (actions.items[j].kind == GOSSIP_SEND && actions.items[j].size > largest)
				largest = (uint32_t)actions.items[j].size;
		}
	}
	CU_ASSERT_TRUE(largest > 1000);
	CU_ASSERT_TRUE(largest + BUS_OVERHEAD <= BUS_DATAGRAM_SIZE_MAX);
	CU_ASSERT_TRUE(gossip_pending(gossip) <= 22); /* suspicions of peers that never answer */
	gossip_destroy(gossip);
}

static void test_a_suspect_hears_of_it_first(void)
{
	struct gossip *gossip = create_first(1);
	struct node peer = node_of(2, 200);
	struct gossip_packet packet = {
		.sender = 3, .generation = 1, .kind = GOSSIP_UPDATE, .rumor_count = 1
	};

	give_record(gossip, &peer);
	packet.rumors[0] = (struct membership_rumor){ .id = 2,
						      .generation = 200,
						      .incarnation = 0,
						      .kind = RUMOR_SUSPECT,
						      .from_count = 1,
						      .from = { 3 } };
	give_packet(gossip, &packet);
	for (uint32_t i = 0; i < 30;
	     i++) { /* also long after the claim has been told often enough */
		answer_ping(gossip, &peer, &packet);
		CU_ASSERT_EQUAL(packet.kind, GOSSIP_ACK);
		CU_ASSERT_TRUE(packet.rumor_count >= 1 && packet.rumors[0].id == 2);
		gossip_packet_release(&packet);
	}
	gossip_destroy(gossip);
}

static void test_packets_of_a_life_that_is_over_are_refused(void)
{
	struct gossip *gossip = create_first(1);
	struct node peer = node_of(2, 200);
	struct gossip_packet packet = {
		.sender = 2, .generation = 199, .kind = GOSSIP_UPDATE, .rumor_count = 1
	};

	give_record(gossip, &peer);
	packet.rumors[0] =
		(struct membership_rumor){ .id = 9, .generation = 1, .kind = RUMOR_REMOVED };
	give_packet(gossip, &packet);
	CU_ASSERT_EQUAL(gossip_counters(gossip)->refused_generation, 1);
	CU_ASSERT_PTR_NULL(membership_find(gossip_membership(gossip), 9));
	packet.generation = 200;
	give_packet(gossip, &packet);
	CU_ASSERT_PTR_NOT_NULL(membership_find(gossip_membership(gossip), 9));
	gossip_destroy(gossip);
}

/* A removed node that still runs is told so, and nothing it says is taken. */
static void test_a_removed_node_is_told_and_ignored(void)
{
	struct gossip *gossip = create_first(1);
	struct node peer = node_of(2, 200);
	struct gossip_packet packet = {
		.sender = 3, .generation = 1, .kind = GOSSIP_UPDATE, .rumor_count = 1
	};
	struct gossip_packet ping = { .sender = 2,
				      .generation = 200,
				      .kind = GOSSIP_PING,
				      .sequence = 5,
				      .target = 1,
				      .rumor_count = 1 };
	struct gossip_event remove = { .kind = GOSSIP_REMOVE, .id = 2 };
	struct gossip_actions actions;

	give_record(gossip, &peer);
	packet.rumors[0] = (struct membership_rumor){ .id = 2,
						      .generation = 200,
						      .incarnation = 0,
						      .kind = RUMOR_DEAD,
						      .from_count = 1,
						      .from = { 3 } };
	give_packet(gossip, &packet);
	actions = take(gossip, &remove);
	CU_ASSERT_PTR_NOT_NULL_FATAL(find(actions, GOSSIP_MEMBER_CHANGED));
	CU_ASSERT_EQUAL(find(actions, GOSSIP_MEMBER_CHANGED)->after, MEMBER_REMOVED);
	ping.rumors[0] =
		(struct membership_rumor){ .id = 9, .generation = 1, .kind = RUMOR_REMOVED };
	actions = give_packet(gossip, &ping);
	CU_ASSERT_PTR_NULL(membership_find(gossip_membership(gossip), 9));
	CU_ASSERT_PTR_NOT_NULL_FATAL(find(actions, GOSSIP_SEND));
	CU_ASSERT_EQUAL_FATAL(gossip_packet_decode(&packet, find(actions, GOSSIP_SEND)->bytes,
						   find(actions, GOSSIP_SEND)->size),
			      0);
	CU_ASSERT_EQUAL(packet.rumors[0].kind, RUMOR_REMOVED);
	CU_ASSERT_EQUAL(packet.rumors[0].id, 2);
	gossip_packet_release(&packet);
	gossip_destroy(gossip);
}

static void test_garbage_is_counted_and_dropped(void)
{
	struct gossip *gossip = create_first(1);
	uint8_t bytes[64];
	struct gossip_event event = { .kind = GOSSIP_PACKET,
				      .bytes = bytes,
				      .size = sizeof(bytes) };
	struct gossip_packet packet = {
		.sender = 2, .generation = 1, .kind = GOSSIP_UPDATE, .record_count = 1
	};

	memset(bytes, 0xff, sizeof(bytes));
	CU_ASSERT_EQUAL(take(gossip, &event).count, 0);
	event.kind = GOSSIP_STATE;
	CU_ASSERT_EQUAL(take(gossip, &event).count, 0);
	packet.records[0] = (struct gossip_slice){ bytes, sizeof(bytes) };
	CU_ASSERT_EQUAL(give_packet(gossip, &packet).count, 0);
	CU_ASSERT_EQUAL(gossip_counters(gossip)->refused_malformed, 3);
	gossip_destroy(gossip);
}

/* ---- ownership ---- */

/* Its record is asked for: the news of it went round while this node was cut off. */
static void test_a_later_life_is_asked_who_it_is(void)
{
	struct gossip *gossip = create_first(1);
	struct node peer = node_of(2, 200);
	struct gossip_packet packet = { .sender = 2, .generation = 200, .kind = GOSSIP_UPDATE };
	const struct gossip_action *action;

	give_record(gossip, &peer);
	now_ms += 10000;
	CU_ASSERT_PTR_NULL(find(give_packet(gossip, &packet), GOSSIP_PUSH_PULL));
	packet.generation = 201;
	action = find(give_packet(gossip, &packet), GOSSIP_PUSH_PULL);
	CU_ASSERT_PTR_NOT_NULL_FATAL(action);
	CU_ASSERT_EQUAL(action->scope, GOSSIP_SCOPE_ALL);
	CU_ASSERT_PTR_NULL(find(give_packet(gossip, &packet), GOSSIP_PUSH_PULL));
	now_ms += GOSSIP_LIFE_PULL_INTERVAL_MS;
	CU_ASSERT_PTR_NOT_NULL(find(give_packet(gossip, &packet), GOSSIP_PUSH_PULL));
	peer.generation = 201;
	give_record(gossip, &peer);
	/* The restarted member's own word is not enough, but another member's is. */
	CU_ASSERT_EQUAL(membership_find(gossip_membership(gossip), 2)->node.generation, 200);
	pass_record_on(gossip, &(struct node){ .id = 3, .generation = 300 }, &peer);
	now_ms += GOSSIP_LIFE_PULL_INTERVAL_MS;
	CU_ASSERT_PTR_NULL(find(give_packet(gossip, &packet), GOSSIP_PUSH_PULL));
	gossip_destroy(gossip);
}

static void test_the_map_alone_can_be_exchanged(void)
{
	struct gossip *first = create_first(1), *peer = create(2, 200);

	CU_ASSERT_PTR_NOT_NULL(
		find(give_state(first, peer, false, GOSSIP_SCOPE_MAP), GOSSIP_MAP_CHANGED));
	CU_ASSERT_PTR_NULL(membership_find(gossip_membership(peer), 1));
	CU_ASSERT_EQUAL(gossip_map(peer)->stamp, gossip_map(first)->stamp);
	gossip_destroy(first);
	gossip_destroy(peer);
}

/* Members of all releases do so, also for a node that they do not know, or that has left. */
static void test_a_member_calls_who_asks_for_it(void)
{
	const struct node_address member_address = node_address_ipv4(0x0a000001, 7800);
	const struct node_address own_address = node_address_ipv4(0x0a000002, GOSSIP_PORT_DEFAULT);
	struct gossip *member = create_first(1), *founder = create(2, 100);
	const struct gossip_event ask = { .kind = GOSSIP_ASK_FOR_CALLS,
					  .seeds = &member_address,
					  .seed_count = 1 };
	const struct gossip_action *action = find(take(founder, &ask), GOSSIP_SEND);
	struct gossip_event packet = { .kind = GOSSIP_PACKET, .from = own_address };

	CU_ASSERT_PTR_NOT_NULL_FATAL(action);
	CU_ASSERT_TRUE(node_address_equals(&action->to, &member_address));
	packet.bytes = action->bytes;
	packet.size = action->size;
	action = find(take(member, &packet), GOSSIP_SEND);
	CU_ASSERT_PTR_NOT_NULL_FATAL(action);
	CU_ASSERT_TRUE(node_address_equals(&action->to, &own_address));
	gossip_destroy(member);
	gossip_destroy(founder);
}

static void give_leave(struct gossip *to, uint64_t id, bool is_returning)
{
	struct node left = node_of(id, 100);

	left.incarnation = left.record_version = 1;
	left.state = NODE_LEFT;
	left.is_returning = is_returning;
	give_record(to, &left);
}

static bool knows(const struct gossip *gossip, uint64_t id)
{
	return membership_find(gossip_membership(gossip), id) != NULL;
}

static void test_a_member_that_left_long_ago_is_not_brought_back(void)
{
	struct gossip *first = create_first(1), *second, *third;

	give_leave(first, 9, false);
	now_ms += MEMBERSHIP_LEFT_RETENTION_MS - 1000;
	timer(first);
	second = create_first(2);
	give_state(first, second, true, GOSSIP_SCOPE_ALL);
	CU_ASSERT(knows(second, 9));
	now_ms += 2000;
	timer(second);
	third = create_first(3);
	give_state(second, third, true, GOSSIP_SCOPE_ALL);
	CU_ASSERT(knows(third, 2) && !knows(third, 9));
	gossip_destroy(first);
	gossip_destroy(second);
	gossip_destroy(third);
}

static void test_a_removed_member_displaces_nobody_from_a_full_list(void)
{
	struct gossip *full = create_first(1), *other = create_first(2);

	give_state(other, full, true, GOSSIP_SCOPE_ALL);
	for (uint64_t id = 3; id <= 16; id++)
		give_leave(full, id, false);
	give_leave(other, 17, true);
	take(other, &(struct gossip_event){ .kind = GOSSIP_REMOVE, .id = 17 });
	give_state(other, full, true, GOSSIP_SCOPE_ALL);
	CU_ASSERT(membership_is_full(gossip_membership(full)));
	CU_ASSERT(knows(full, 3) && !knows(full, 17));
	gossip_destroy(full);
	gossip_destroy(other);
}

/* The packets that the node sends to that member in two seconds. */
static uint32_t count_calls(struct gossip *gossip, uint64_t id)
{
	const struct node_address address = node_of(id, 100).control;
	uint32_t calls = 0;

	for (uint64_t end_ms = now_ms + 2000; now_ms < end_ms;) {
		struct gossip_actions actions = timer(gossip);

		for (uint32_t i = 0; i < actions.count; i++)
			calls += actions.items[i].kind == GOSSIP_SEND &&
				 node_address_equals(&actions.items[i].to, &address);
	}
	return calls;
}

static void test_members_that_are_gone_take_no_calls_from_a_stopped_one(void)
{
	struct gossip *gossip = create_first(1);
	uint32_t calls;

	give_leave(gossip, 2, true);
	calls = count_calls(gossip, 2);
	for (uint64_t id = 3; id <= 16; id++)
		give_leave(gossip, id, false);
	CU_ASSERT(calls > 1 && count_calls(gossip, 2) >= calls - 1);
	gossip_destroy(gossip);
}

/* ---- what an earlier life knew ---- */

static uint8_t kept[65536];

/* Node 2 joins node 1 and takes a partition. What it then knows is kept, and it ends. */
static size_t keep_state_of_second(struct gossip *first)
{
	struct node_address seed = node_address_ipv4(0x0a000001, GOSSIP_PORT_DEFAULT);
	struct gossip_event join = { .kind = GOSSIP_JOIN, .seeds = &seed, .seed_count = 1 };
	struct gossip *second = create(2, 100);
	int size;

	take(second, &join);
	give_state(second, first, true, GOSSIP_SCOPE_ALL);
	give_state(first, second, false, GOSSIP_SCOPE_ALL);
	gossip_set_owner(second,
			 &(struct partition_owner){ .partition = 5, .epoch = 2, .owner = 2 });
	size = gossip_state(second, false, GOSSIP_EXTENT_ALL, NULL, kept, sizeof(kept));
	CU_ASSERT_TRUE_FATAL(size > 0);
	gossip_destroy(second);
	return (size_t)size;
}

static struct gossip *start_again(size_t kept_size)
{
	struct gossip *second = create(2, 200);

	take(second,
	     &(struct gossip_event){ .kind = GOSSIP_REMEMBER, .bytes = kept, .size = kept_size });
	CU_ASSERT_FALSE(gossip_is_joined(second));
	return second;
}

static void test_a_node_goes_on_with_the_cluster_that_it_knew(void)
{
	const struct gossip_event resume = { .kind = GOSSIP_RESUME };
	struct gossip *first = found(1, 0xaaaa);
	struct gossip *second = start_again(keep_state_of_second(first));
	struct gossip_actions actions = take(second, &resume);

	CU_ASSERT_PTR_NOT_NULL(find(actions, GOSSIP_JOINED));
	CU_ASSERT_PTR_NOT_NULL(find(actions, GOSSIP_MAP_CHANGED));
	CU_ASSERT_EQUAL(gossip_cluster_id(second), 0xaaaa);
	CU_ASSERT_EQUAL(partition_map_owner(gossip_map(second), 5), 2);
	CU_ASSERT_EQUAL(partition_map_epoch(gossip_map(second), 5), 2);
	CU_ASSERT_PTR_NOT_NULL(membership_find(gossip_membership(second), 1));
	CU_ASSERT_EQUAL(gossip_self(second)->generation, 200);
	gossip_destroy(first);
	gossip_destroy(second);
}

/* The first node may have forgotten that claim, or never have heard of it. */
static void test_a_node_that_joins_again_tells_what_it_knew_of_the_map(void)
{
	struct node_address seed = node_address_ipv4(0x0a000001, GOSSIP_PORT_DEFAULT);
	struct gossip_event join = { .kind = GOSSIP_JOIN, .seeds = &seed, .seed_count = 1 };
	struct gossip *first = found(1, 0xaaaa), *other = found(3, 0xbbbb);
	size_t size = keep_state_of_second(first);
	struct gossip *second = start_again(size);

	CU_ASSERT_EQUAL(partition_map_owner(gossip_map(first), 5), 1);
	take(second, &join);
	give_state(first, second, false, GOSSIP_SCOPE_ALL);
	CU_ASSERT_EQUAL(partition_map_owner(gossip_map(second), 5), 2);
	give_state(second, first, true, GOSSIP_SCOPE_ALL);
	CU_ASSERT_EQUAL(partition_map_owner(gossip_map(first), 5), 2);
	gossip_destroy(second);
	/* of another cluster it means nothing */
	second = start_again(size);
	take(second, &join);
	give_state(other, second, false, GOSSIP_SCOPE_ALL);
	CU_ASSERT_EQUAL(gossip_cluster_id(second), 0xbbbb);
	CU_ASSERT_EQUAL(partition_map_owner(gossip_map(second), 5), 3);
	gossip_destroy(second);
	gossip_destroy(first);
	gossip_destroy(other);
}

static void test_a_node_that_knew_no_cluster_goes_on_with_none(void)
{
	const struct gossip_event resume = { .kind = GOSSIP_RESUME };
	struct gossip *gossip = create(2, 200);

	take(gossip, &resume);
	CU_ASSERT_FALSE(gossip_is_joined(gossip));
	take(gossip, &(struct gossip_event){ .kind = GOSSIP_REMEMBER,
					     .bytes = (const uint8_t *)"no state",
					     .size = 8 });
	take(gossip, &resume);
	CU_ASSERT_FALSE(gossip_is_joined(gossip));
	gossip_destroy(gossip);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(test_a_joiner_learns_members_and_map),
		UNIT_TEST(test_a_joiner_brings_its_members_to_a_cluster_that_has_just_started),
		UNIT_TEST(test_a_joiner_tries_its_seeds_until_one_answers),
		UNIT_TEST(test_a_map_of_another_size_is_refused),
		UNIT_TEST(test_clusters_founded_apart_do_not_merge),
		UNIT_TEST(test_a_joiner_learns_the_clusters_id),
		UNIT_TEST(test_an_import_is_announced_at_once),
		UNIT_TEST(test_records_are_relayed_byte_for_byte),
		UNIT_TEST(test_a_member_that_is_alive_is_not_told_its_own_record),
		UNIT_TEST(test_packets_keep_their_limit),
		UNIT_TEST(test_a_suspect_hears_of_it_first),
		UNIT_TEST(test_packets_of_a_life_that_is_over_are_refused),
		UNIT_TEST(test_a_removed_node_is_told_and_ignored),
		UNIT_TEST(test_garbage_is_counted_and_dropped),
		UNIT_TEST(test_a_later_life_is_asked_who_it_is),
		UNIT_TEST(test_the_map_alone_can_be_exchanged),
		UNIT_TEST(test_a_member_calls_who_asks_for_it),
		UNIT_TEST(test_a_member_that_left_long_ago_is_not_brought_back),
		UNIT_TEST(test_a_removed_member_displaces_nobody_from_a_full_list),
		UNIT_TEST(test_members_that_are_gone_take_no_calls_from_a_stopped_one),
		UNIT_TEST(test_a_node_goes_on_with_the_cluster_that_it_knew),
		UNIT_TEST(test_a_node_that_joins_again_tells_what_it_knew_of_the_map),
		UNIT_TEST(test_a_node_that_knew_no_cluster_goes_on_with_none),
		{ NULL, NULL },
	};

	now_ms = 1000;
	return unit_run("gossip", tests);
}
