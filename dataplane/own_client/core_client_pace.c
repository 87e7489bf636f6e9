/* SPDX-License-Identifier: BSD-3-Clause */
/* Between parcels and the windows of their owners. */
#include "dataplane/own_client/core_client_pace.h"

#include <sys/param.h>

#include "dataplane/core/peer_room.h"
#include "dataplane/own_client/core_client_ask.h"
#include "dataplane/wire/wire_terms.h"

/* Operations of a smaller mean size never wait for a window. */
#define LARGE_OPERATION_SIZE 512u
/* A window has at most so many bytes for each millisecond of its round trip, which the owner's lanes can borrow. */
#define WINDOW_SIZE_PER_MS (1u << 20)
/* A window has at most so many full datagrams, so that one node leaves parcels to the others. */
#define WINDOW_DATAGRAMS_MAX (PARCELS_MAX / 4)

/* ---- tokens ---- */

/* A write gets a long reply only under a token of its own. The sequence is renewed because those of a token must grow. */
static void choose_token(struct core_client *client, struct core_parcel *parcel)
{
	if (parcel->reply_size <= WIRE_SHARED_REPLY_SIZE_MAX || !is_remote(parcel) ||
	    parcel->questions[0]->token != 0)
		return;
	core_client_renumber(client, parcel);
	parcel->borrowed = core_client_borrow_token(client);
	parcel->has_borrowed = true;
	parcel->token = parcel->borrowed.token ^ client->wraps;
}

/* ---- windows ---- */

static struct core_window *window_of(struct core_client *client, uint32_t partition)
{
	const struct route_table *route = route_of(client);
	uint32_t index = route->owners[partition] % WINDOWS_MAX;
	struct core_window *window = &client->windows[index];
	uint64_t size = WINDOW_SIZE_PER_MS;

	if (!route_is_own(route, partition))
		size = MIN(size * (window->shortest_ms + 1),
			   peer_room_share(client->port_room, route, window->shortest_ms));
	size = MIN(size, (uint64_t)WINDOW_DATAGRAMS_MAX * core_client_datagram_size(client));
	core_window_limit(window, (uint32_t)size);
	return window;
}

uint64_t core_client_window_bit(const struct core_client *client, const uint8_t *key,
				uint32_t key_size)
{
	uint32_t partition = core_partition_of(client->world.shared, key, key_size);

	return UINT64_C(1) << route_of(client)->owners[partition] % WINDOWS_MAX;
}

static bool claim_in(struct core_client *client, struct core_window *window,
		     struct core_claim *claim)
{
	if (core_window_claim(window, claim, core_client_now_ms(client)))
		return true;
	client->awaited_windows |= UINT64_C(1) << (window - client->windows);
	return false;
}

struct core_window *core_client_claim(struct core_client *client, const struct wire_request_op *op,
				      struct core_claim *claim)
{
	struct core_window *window =
		window_of(client, core_partition_of(client->world.shared, op->key, op->key_size));

	claim_in(client, window, claim);
	return window;
}

void core_client_grant(struct core_client *client)
{
	for (uint64_t left = client->awaited_windows; left != 0; left &= left - 1) {
		struct core_window *window = &client->windows[__builtin_ctzll(left)];

		window->spares_parcels = core_client_is_crowded(client);
		if (!core_window_grant(window, core_client_now_ms(client), client))
			client->awaited_windows &= ~(left & -left);
	}
}

/* ---- parcels ---- */

static uint32_t weight_of(const struct core_parcel *parcel)
{
	return MAX(parcel->size, parcel->reply_size);
}

static void send_first(struct core_claim *claim, void *context)
{
	struct core_parcel *parcel = container_of(claim, struct core_parcel, claim);
	struct core_client *client = context;

	choose_token(client, parcel);
	parcel->first_sent_ms = core_client_now_ms(client);
	parcel->interval_ms = core_window_wait_ms(parcel->window);
	core_client_transmit(client, parcel);
}

void core_client_pace(struct core_client *client, struct core_parcel *parcel)
{
	const struct core_question *first = parcel->questions[0];
	const uint32_t weight = weight_of(parcel);
	bool leaves_node = is_remote(parcel) || parcel->destination >> 24 == TO_NODE >> 24;
	/* The writes that fill the window may be waiting for this parcel. */
	bool has_reservation = parcel->terms & WIRE_TERMS_RESERVATION;

	if (!first->is_part &&
	    (!leaves_node || has_reservation || weight < parcel->count * LARGE_OPERATION_SIZE)) {
		choose_token(client, parcel);
		core_client_transmit(client, parcel);
		return;
	}
	parcel->window = window_of(client, core_client_partition_of(client, first));
	parcel->claim = (struct core_claim){
		.granted = send_first, .size = weight, .size_min = weight, .kind = CORE_CLAIM_PARCEL
	};
	/* The transfer of a part has claimed its bytes already. */
	if (first->is_part || claim_in(client, parcel->window, &parcel->claim))
		send_first(&parcel->claim, client);
}

void core_client_note_reply(const struct core_client *client, struct core_parcel *parcel)
{
	uint64_t now_ms = core_client_now_ms(client);

	/* A reserved key says nothing about the way to its owner. */
	if (is_put_off_by_reservation(parcel->questions[0]))
		core_client_leave_window(parcel);
	else if (parcel->questions[0]->reply.status == WIRE_RETRY)
		core_window_note_trouble(parcel->window, now_ms);
	else if (!(parcel->questions[0]->marks & CORE_MARK_MET_RESERVATION))
		core_window_note_answer(parcel->window, weight_of(parcel), parcel->first_sent_ms,
					now_ms);
}
