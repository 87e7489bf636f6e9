/* SPDX-License-Identifier: BSD-3-Clause */
/* Nodes whose memory and index fill, and invariant 22: a healthy backup keeps its copy, whichever limit is reached. */
#include "dataplane/net/packet/packet_format.h"
#include "dataplane/wire/wire_copy.h"
#include "dataplane/wire/wire_hello.h"
#include "dataplane/wire/wire_partition.h"
#include "storage/memory/item_memory.h"
#include "tests/simulation/sim_state.h"

#define FILL_ONE_IN 12u
#define SLABS_LEFT_MAX 8u
#define BULK_IPV4 0x0a030301u
#define BULK_PORT 9000u
#define BULK_PAUSE_US 1000u
/* A first index takes 2,047 entries. */
#define BULK_OPS 32u
#define BULK_DATAGRAMS 90u

/* Takes memory as a growing index does, so that it is missing for items and for the real index alike. */
void sim_squeeze(struct sim *sim, uint32_t index, uint32_t slabs_left)
{
	struct server *server = sim_server_of(sim, index);
	struct item_memory *memory = server->node->dataplane.node.memory;

	sim_tell(sim, "node %u has %u free slabs left", index, slabs_left);
	while (item_memory_slabs_free(memory) > slabs_left &&
	       item_memory_borrow(memory, ITEM_SLAB_SIZE))
		server->squeezed_bytes += ITEM_SLAB_SIZE;
}

void sim_relieve(struct sim *sim, uint32_t index)
{
	struct server *server = sim_server_of(sim, index);

	if (server->node && server->squeezed_bytes > 0)
		item_memory_repay(server->node->dataplane.node.memory, server->squeezed_bytes);
	server->squeezed_bytes = 0;
}

/* ---- a client that writes new keys without waiting for replies ---- */

/* One step of the greeting. It bypasses the network, which is not what this client tests. */
static bool say_hello(struct sim_node *node, struct unit_client *client, uint32_t worker,
		      struct wire_hello_reply *reply)
{
	struct unit_datagram hello = { .size = WIRE_HEADER_SIZE + WIRE_HELLO_BODY_SIZE };
	struct wire_header header = { .kind = WIRE_HELLO };
	uint8_t frame[SIM_FRAME_SIZE];
	const uint8_t *frames[] = { frame }, *payload = frame + PACKET_HEADERS_SIZE;
	size_t size;

	wire_header_write(hello.payload, &header);
	wire_hello_write(hello.payload + WIRE_HEADER_SIZE,
			 &(struct wire_hello){ .client_nonce = 1, .challenge = reply->challenge });
	size = unit_frame(frame, client, worker, &hello);
	unit_node_receive(&node->dataplane.node, worker, frames, &size, 1);
	size = unit_node_take(&node->dataplane.node, frame);
	if (size < PACKET_HEADERS_SIZE ||
	    !wire_header_read(payload, size - PACKET_HEADERS_SIZE, &header) ||
	    header.kind != WIRE_HELLO_REPLY)
		return false;
	client->session_id = header.session_id;
	client->token = header.token;
	return wire_hello_reply_read(payload + WIRE_HEADER_SIZE,
				     size - PACKET_HEADERS_SIZE - WIRE_HEADER_SIZE, reply);
}

void sim_begin_bulk(struct sim *sim, uint32_t partition)
{
	uint32_t owner = (uint32_t)(sim->owners[partition] >> 32);
	uint32_t worker;
	struct wire_hello_reply reply = { 0 };
	struct sim_node *node = owner < sim->node_count ? sim->servers[owner].node : NULL;

	/* Where sessions are scarce, the checking clients need them all. */
	if (!node || sim->bulk.token != 0 || sim->session_count > 0 ||
	    sim->servers[owner].paused_us > sim->now_us)
		return;
	sim->bulk = (struct unit_client){ BULK_IPV4, BULK_PORT, .node = sim->places[owner] };
	worker = partition % node->options.worker_count;
	while (reply.stage != WIRE_HELLO_GRANTED) {
		if (!say_hello(node, &sim->bulk, worker, &reply) ||
		    (reply.stage != WIRE_HELLO_CHALLENGE && reply.stage != WIRE_HELLO_GRANTED))
			return;
	}
	sim_tell(sim, "a client writes many new keys to partition %u", partition);
	for (uint32_t i = 0; i < BULK_DATAGRAMS; i++)
		sim_push(sim, (struct sim_event){ .kind = EVENT_BULK, .partition = partition },
			 (uint64_t)(i + 1) * BULK_PAUSE_US, NULL, 0);
}

void sim_write_bulk(struct sim *sim, uint32_t partition)
{
	uint8_t key[sizeof(uint64_t)], frame[SIM_FRAME_SIZE];
	struct unit_datagram datagram;
	uint64_t number;

	unit_request_begin(&datagram, &sim->bulk);
	number = (uint64_t)sim->bulk.sequence << 32;
	for (uint32_t i = 0; i < BULK_OPS; i++) {
		do
			wire_put_u64(key, number++);
		while (wire_place_key(key, sizeof(key), sim->partition_count,
				      sim->options.has_slots) != partition);
		unit_request_add(&datagram, &(struct wire_request_op){ .opcode = WIRE_SET,
								       .key = key,
								       .key_size = sizeof(key),
								       .value = key,
								       .value_size = 1 });
	}
	sim_client_sends(sim, frame,
			 unit_frame(frame, &sim->bulk,
				    partition % sim->worker_counts[sim->bulk.node], &datagram));
}

/* ---- steps ---- */

/* A partition of which the node has a copy, if there is one. */
static uint32_t draw_held(struct sim *sim, const struct sim_node *node)
{
	uint32_t first = prng_below(&sim->fill_prng, sim->partition_count);

	for (uint32_t i = 0; i < sim->partition_count; i++) {
		uint32_t p = (first + i) % sim->partition_count;

		if (sim_is_backup(node, p) || sim_node_serves(node, p))
			return p;
	}
	return first;
}

void sim_step_fill(struct sim *sim)
{
	struct prng *prng = &sim->fill_prng;
	uint32_t index = prng_below(prng, sim->node_count);
	const struct server *server = &sim->servers[index];

	if (!sim->options.is_filling || sim->history.is_evicting || !server->node ||
	    prng_below(prng, FILL_ONE_IN) != 0)
		return;
	if (server->squeezed_bytes > 0) {
		sim_relieve(sim, index);
		return;
	}
	sim->result->counts.squeezed++;
	sim_squeeze(sim, index, prng_below(prng, SLABS_LEFT_MAX + 1));
	if (prng_below(prng, 2))
		sim_begin_bulk(sim, draw_held(sim, server->node));
}

/* ---- invariant 22 ---- */

static void check_copied(struct sim *sim, uint32_t from, const uint8_t *datagram, size_t size)
{
	struct wire_header header;
	struct wire_copied copied;

	if (!wire_header_read(datagram, size, &header) || header.kind != WIRE_COPIED ||
	    !wire_copied_read(datagram + WIRE_HEADER_SIZE, size - WIRE_HEADER_SIZE, &copied))
		return;
	sim->result->counts.full_memory += (copied.flags & WIRE_COPIED_FULL) != 0;
	for (uint32_t i = 0; i < copied.refusal_count; i++) {
		const struct wire_refusal *refusal = &copied.refusals[i];

		if (refusal->reason == WIRE_REFUSED_NO_SPACE &&
		    manager_view(migrator_manager(sim->servers[from].node->migrator),
				 refusal->partition)
			    .is_in_step)
			sim_history_violate(
				&sim->history, 22,
				"node %u gives up its copy of partition %u for lack of room", from,
				refusal->partition);
	}
}

void sim_check_copy_kept(struct sim *sim, uint32_t from, const uint8_t *frame, size_t size)
{
	/* A node sends the fragments of a datagram one after the other. */
	static uint8_t joined[WIRE_JOINED_SIZE_MAX];
	const uint8_t *at = frame + PACKET_HEADERS_SIZE, *end = frame + size;
	struct wire_fragment fragment;

	if (from >= sim->node_count || sim->history.is_evicting || size <= PACKET_HEADERS_SIZE)
		return;
	if (!wire_is_segment(at, (size_t)(end - at))) {
		check_copied(sim, from, at, (size_t)(end - at));
		return;
	}
	at += WIRE_SEGMENT_HEADER_SIZE;
	while (wire_segment_goes_on(at, end) && (at = wire_fragment_read(at, end, &fragment))) {
		memcpy(joined + fragment.offset, fragment.bytes, fragment.size);
		if (fragment.offset + fragment.size == fragment.total)
			check_copied(sim, from, joined, fragment.total);
	}
}
