/* SPDX-License-Identifier: BSD-3-Clause */
/* Encrypts and decrypts the datagrams between nodes. A datagram is sealed where it stands. It is
 * opened into a buffer of the worker, so a frame never holds text that is not authentic.
 */
#include "dataplane/transport/transport_peer_seal.h"

#include <errno.h>
#include <stdlib.h>

#include "dataplane/core/request_reply.h"
#include "dataplane/transport/transport_part_copy.h"

static_assert(WIRE_RETRANSMIT_MS_MAX + WIRE_SEAL_FRESH_MS + PARKED_MS_MAX + REPLAY_TOUCH_MS <=
		      REPLAY_IDLE_MIN_MS,
	      "the last copy of a forwarded write is stale before its owner forgets the write");
static_assert(WORKER_COUNT_MAX <= UINT8_MAX + 1, "each worker has its own nonces");

struct peer_sealer {
	_Alignas(64) struct seal_cipher *cipher;
	/* This makes the nonce of the next datagram; it is never set back. */
	uint64_t counter;
	uint8_t plain[DATAGRAM_SIZE_MAX];
};

/* ---- setting up and ending ---- */

static struct peer_sealer *create_sealer(void)
{
	struct peer_sealer *sealer = aligned_alloc(_Alignof(struct peer_sealer), sizeof(*sealer));

	if (!sealer)
		return NULL;
	sealer->counter = 0;
	sealer->cipher = seal_cipher_create(SEAL_FASTEST);
	if (sealer->cipher)
		return sealer;
	free(sealer);
	return NULL;
}

void peer_sealer_destroy(struct peer_sealer *sealer)
{
	if (sealer)
		seal_cipher_destroy(sealer->cipher);
	free(sealer);
}

/* Creates the workers' ciphers and the peers' keys. Workers use them only once 'table' is
 * published, which orders these stores.
 */
int peer_seal_prepare(struct core_shared *shared, struct route_table *table)
{
	if (!route_seals(table))
		return 0;
	for (uint32_t i = 0; i < shared->worker_count; i++) {
		if (!shared->cores[i]->sealer)
			shared->cores[i]->sealer = create_sealer();
		if (!shared->cores[i]->sealer)
			return -ENOMEM;
	}
	return route_meet_keys(table, shared->route, shared->cores[0]->sealer->cipher);
}

/* ---- what is encrypted ---- */

/* The key tells the token, and the wrapper the kind, so the header of the clear datagram is left
 * out. So are other constant bytes:
 *
 *   PING, PONG               sequence u32 | the sender's clock in milliseconds u64 |
 *                            zeros, in a long PING
 *   COPY, COPIED             the body
 *   FORWARD, FORWARD_REPLY   the body without hop_count and reserved |
 *                            the client's datagram without magic, version and kind
 */
#define PROBE_SIZE 12u
#define PROBE_AT_CLOCK 4u

/* A FORWARD's body begins with this many bytes that name the client, from client_ipv4 to
 * client_mac.
 */
#define FORWARD_CLIENT_SIZE 14u
#define FORWARD_STATE_SIZE 5u /* flags and ownership */
#define FORWARD_PACKED_SIZE (FORWARD_CLIENT_SIZE + FORWARD_STATE_SIZE)
#define FORWARD_AT_REST (WIRE_FORWARD_SIZE + WIRE_AT_OP_COUNT)

static_assert(FORWARD_PACKED_SIZE + WIRE_SEAL_OVERHEAD == FORWARD_AT_REST,
	      "a sealed FORWARD is as long as the clear one");

static bool is_probe(uint8_t kind)
{
	return kind == WIRE_PING || kind == WIRE_PONG;
}

static bool is_forward(uint8_t kind)
{
	return kind == WIRE_FORWARD || kind == WIRE_FORWARD_REPLY;
}

static bool is_copy(uint8_t kind)
{
	return kind == WIRE_COPY || kind == WIRE_COPIED;
}

static bool is_of_nodes(uint8_t kind)
{
	return is_forward(kind) || is_copy(kind) || is_probe(kind);
}

/* Compacts a clear datagram in place to the bytes that get encrypted. Returns where they begin, and
 * sets '*size' to their number.
 */
static uint8_t *pack(uint8_t *datagram, size_t *size, uint64_t now_ms)
{
	uint8_t *body = datagram + WIRE_HEADER_SIZE, *text;

	if (is_probe(datagram[WIRE_AT_KIND])) {
		text = datagram + WIRE_SEAL_HEADER_SIZE;
		wire_put_u32(text, wire_get_u32(datagram + WIRE_AT_SEQUENCE));
		wire_put_u64(text + PROBE_AT_CLOCK, now_ms);
		/* A long PING keeps its size, because it tests whether the path carries that size.
		 */
		*size = RTE_MAX(*size, (size_t)WIRE_SEAL_OVERHEAD + PROBE_SIZE) -
			WIRE_SEAL_OVERHEAD;
		return text;
	}
	if (is_copy(datagram[WIRE_AT_KIND])) {
		*size -= WIRE_HEADER_SIZE;
		return body;
	}
	text = datagram + FORWARD_AT_REST - FORWARD_PACKED_SIZE;
	memmove(text + FORWARD_CLIENT_SIZE, body + WIRE_AT_FORWARD_FLAGS, FORWARD_STATE_SIZE);
	memmove(text, body, FORWARD_CLIENT_SIZE);
	*size -= WIRE_SEAL_OVERHEAD;
	return text;
}

static bool is_well_packed(uint8_t kind, size_t size)
{
	return is_copy(kind) || (is_probe(kind) && size >= PROBE_SIZE) ||
	       (is_forward(kind) && size >= FORWARD_PACKED_SIZE);
}

/* Rebuilds the clear datagram from 'header' and the 'size' decrypted bytes at 'plain'. Returns its
 * size, which is at most that of the encrypted one.
 */
static size_t unpack(uint8_t *datagram, struct wire_header header, const uint8_t *plain,
		     size_t size)
{
	uint8_t *body = datagram + WIRE_HEADER_SIZE, *inside = datagram + WIRE_FORWARD_SIZE;

	if (is_probe(header.kind))
		header.sequence = wire_get_u32(plain);
	wire_header_write(datagram, &header);
	if (is_probe(header.kind))
		return WIRE_HEADER_SIZE;
	if (is_copy(header.kind)) {
		memcpy(body, plain, size);
		return WIRE_HEADER_SIZE + size;
	}
	wire_forward_write(body, &(struct wire_forward){ .hop_count = 1 });
	memcpy(body, plain, FORWARD_CLIENT_SIZE);
	memcpy(body + WIRE_AT_FORWARD_FLAGS, plain + FORWARD_CLIENT_SIZE, FORWARD_STATE_SIZE);
	inside[WIRE_AT_MAGIC] = WIRE_MAGIC;
	inside[WIRE_AT_VERSION] = WIRE_VERSION;
	inside[WIRE_AT_KIND] = header.kind == WIRE_FORWARD ? WIRE_REQUEST : WIRE_REPLY;
	memcpy(datagram + FORWARD_AT_REST, plain + FORWARD_PACKED_SIZE, size - FORWARD_PACKED_SIZE);
	return size + WIRE_SEAL_OVERHEAD;
}

/* ---- sealing ---- */

/* A sealed datagram has a shorter header than a clear one. This closes the gap before its text.
 * Moving the frame's headers up is cheaper than moving a long text down, but the tag then needs
 * room behind the clear datagram.
 */
static void close_gap(const struct core *core, struct rte_mbuf *mbuf, uint8_t *text, size_t size)
{
	const size_t before = core->shared->local.is_ipv6 ? PACKET_BEFORE_CLIENT_IPV6 : 0;
	uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *);
	const size_t gap = (size_t)(text - frame) - PACKET_HEADERS_SIZE - WIRE_SEAL_HEADER_SIZE;

	if (rte_pktmbuf_tailroom(mbuf) < WIRE_SEAL_TAG_SIZE) {
		memmove(text - gap, text, size);
		return;
	}
	memmove(frame - before + gap, frame - before, before + PACKET_HEADERS_SIZE);
	rte_pktmbuf_adj(mbuf, (uint16_t)gap);
}

static struct wire_seal_header next_header(struct core *core, const struct peer_keys *keys,
					   uint8_t kind)
{
	return (struct wire_seal_header){ .kind = kind,
					  .sealer = (uint8_t)core->index,
					  .stamp = peer_keys_stamp(keys, core->now_ms),
					  .counter = core->sealer->counter++ };
}

bool peer_seal_part(struct core *core, uint8_t *datagram, uint16_t port,
		    const struct peer_keys *keys, const struct item *part)
{
	const struct wire_seal_header header = next_header(core, keys, WIRE_COPY);
	uint8_t *head = memmove(datagram + WIRE_SEAL_HEADER_SIZE, datagram + WIRE_HEADER_SIZE,
				PART_COPY_HEAD_SIZE);
	const struct seal_halves text = { { head, (uint8_t *)item_value(part) },
					  { PART_COPY_HEAD_SIZE, LARGE_PART_SIZE },
					  head };
	struct wire_seal_context context;

	wire_seal_header_write(datagram, &header);
	context = wire_seal_context_of(
		datagram, (uint16_t)(core->shared->local.port_base + core->index), port);
	core_count(&core->counters, COUNT_DATAGRAMS_SEALED);
	return seal_run_halves(core->sealer->cipher, keys->out, &context, &text, true);
}

/* Encrypts the frame for a peer in place. Returns false if the cipher has failed. */
static bool seal(struct core *core, struct rte_mbuf *mbuf, const struct peer_keys *keys)
{
	struct peer_sealer *sealer = core->sealer;
	uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *);
	uint8_t *datagram = frame + PACKET_AT_UDP_PAYLOAD;
	const struct wire_seal_header header = next_header(core, keys, datagram[WIRE_AT_KIND]);
	size_t size = mbuf->data_len - PACKET_HEADERS_SIZE;
	uint8_t *text = pack(datagram, &size, core->now_ms);
	enum udp_checksum checksum = core_checksum(core, false);
	struct wire_seal_context context;

	close_gap(core, mbuf, text, size);
	frame = rte_pktmbuf_mtod(mbuf, uint8_t *);
	datagram = frame + PACKET_AT_UDP_PAYLOAD;
	text = datagram + WIRE_SEAL_HEADER_SIZE;
	assert(mbuf->data_off + PACKET_HEADERS_SIZE + WIRE_SEAL_OVERHEAD + size <= mbuf->buf_len);
	wire_seal_header_write(datagram, &header);
	context = wire_seal_context_of(datagram, wire_get_u16(frame + PACKET_AT_UDP_SOURCE),
				       wire_get_u16(frame + PACKET_AT_UDP_DESTINATION));
	if (!seal_encrypt(sealer->cipher, keys->out, &context, text, size, text))
		return false;
	core_set_frame(mbuf, packet_build_resized(frame, size + WIRE_SEAL_OVERHEAD, checksum));
	if (checksum == UDP_CHECKSUM_OFFLOAD)
		core_offload_checksums(mbuf);
	core_count(&core->counters, COUNT_DATAGRAMS_SEALED);
	return true;
}

/* Encrypts the frame if it is for a peer with keys. Returns false if it must be dropped, because
 * the peer is unknown or the cipher has failed.
 */
static __rte_noinline bool make_ready(struct core *core, struct rte_mbuf *mbuf)
{
	const uint8_t *frame = rte_pktmbuf_mtod(mbuf, const uint8_t *);
	const uint8_t *datagram = frame + PACKET_AT_UDP_PAYLOAD;
	const struct route_peer *peer;
	bool is_pong;

	if (!packet_is_udp(frame) || !is_of_nodes(datagram[WIRE_AT_KIND]) ||
	    datagram[WIRE_AT_VERSION] == WIRE_SEAL_VERSION)
		return true;
	/* A PONG has the token of its PING. With a token that no peer has, it is for a client. */
	is_pong = datagram[WIRE_AT_KIND] == WIRE_PONG;
	peer = route_find_peer(core->route, wire_get_u32(frame + PACKET_AT_IPV4_DESTINATION),
			       wire_get_u64(datagram + WIRE_AT_TOKEN),
			       is_pong ? ROUTE_IN : ROUTE_OUT);
	if (!peer)
		return is_pong;
	if (peer->keys)
		return seal(core, mbuf, peer->keys);
	core_count(&core->counters, COUNT_DATAGRAMS_UNSEALED);
	return true;
}

/* Encrypts the frames in core->tx that are for peers. One byte identifies replies to clients, which
 * are skipped. An ARP frame ends before that byte, but is sent unchanged whatever is read there.
 */
void peer_seal_each_frame(struct core *core)
{
	struct rte_mbuf **at = core->tx, **end = at + core->tx_count;

	while (at < end) {
		const uint8_t *frame = rte_pktmbuf_mtod(*at, const uint8_t *);

		if (likely(frame[PACKET_AT_UDP_PAYLOAD + WIRE_AT_KIND] == WIRE_REPLY) ||
		    make_ready(core, *at)) {
			at++;
			continue;
		}
		core_drop(core, *at, DROP_SEAL_NO_KEY);
		end--;
		core->tx_count--;
		memmove(at, at + 1, (size_t)(end - at) * sizeof(struct rte_mbuf *));
	}
}

/* ---- opening ---- */

/* Decrypts the datagram with 'key' into sealer->plain, and returns whether it is authentic. If
 * 'blank' is not NULL, the data of a large value's part goes into that item instead.
 */
static bool try_key(struct peer_sealer *sealer, const struct seal_key *key,
		    const struct packet_view *view, struct item *blank)
{
	const struct wire_seal_context context =
		wire_seal_context_of(view->payload, view->source_port, view->destination_port);
	uint8_t *sealed = (uint8_t *)view->payload + WIRE_SEAL_HEADER_SIZE;

	if (!blank)
		return seal_decrypt(sealer->cipher, key, &context, sealed,
				    view->payload_size - WIRE_SEAL_OVERHEAD, sealer->plain);
	return seal_run_halves(
		sealer->cipher, key, &context,
		&(struct seal_halves){ { sealer->plain, item_value_unpublished(blank) },
				       { PART_COPY_HEAD_SIZE, LARGE_PART_SIZE },
				       sealed },
		false);
}

/* Returns the peer whose key opens the datagram into the sealer's buffer; NULL: there is none. A
 * node that is suspected and the one that replaces it may have the same address.
 */
static const struct route_peer *decrypt(struct core *core, const struct packet_view *view,
					struct item *blank)
{
	const struct route_peer *peer;
	uint32_t step = 0;

	while ((peer = route_next_peer(core->route, view->source_ipv4, view->source_port, &step))) {
		for (uint32_t i = 0; peer->keys && i < PEER_KEY_COUNT_MAX; i++) {
			if (peer->keys->in[i] &&
			    try_key(core->sealer, peer->keys->in[i], view, blank))
				return peer;
		}
	}
	return NULL;
}

/* Returns whether a decrypted datagram is recent, and learns the peer's clock from a PING or PONG.
 * A new peer cannot stamp its first PING, so a PING also passes if it tells a later time than all
 * before it, which a replayed one does not.
 */
static bool is_fresh(const struct core *core, const struct route_peer *peer, const uint8_t *header)
{
	const uint8_t kind = header[WIRE_AT_KIND];
	bool is_latest =
		is_probe(kind) &&
		peer_keys_hear_clock(peer->keys, wire_get_u64(core->sealer->plain + PROBE_AT_CLOCK),
				     core->now_ms);

	return (is_latest && kind == WIRE_PING) ||
	       wire_seal_is_fresh(wire_get_u32(header + WIRE_AT_SEAL_STAMP), core->now_ms);
}

/* Rejects a datagram whose time stamp is not fresh. Unless it is a PONG itself, the sender gets a
 * PONG with this node's clock, which it may have lost track of in a pause.
 */
static void refuse_stale(struct core *core, struct rte_mbuf *mbuf, const struct packet_view *view,
			 const struct route_peer *peer)
{
	const struct wire_header pong = { .token = peer->token_in,
					  .sequence = PEER_CLOCK_SEQUENCE };

	if (view->payload[WIRE_AT_KIND] == WIRE_PONG) {
		core_drop(core, mbuf, DROP_SEAL_STALE);
		return;
	}
	core_count_drop(&core->counters, DROP_SEAL_STALE);
	wire_header_write(rte_pktmbuf_mtod_offset(mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD), &pong);
	core_send_reply(core, mbuf, view, WIRE_PONG, WIRE_HEADER_SIZE);
}

/* Replaces the encrypted datagram in 'mbuf' by the decrypted one, and parses it. Returns DROP_NONE
 * or its fault. The last 'apart_size' bytes were decrypted into an item, and are not copied.
 */
static enum drop_reason restore(const struct core *core, struct rte_mbuf *mbuf,
				struct packet_view *view, const struct route_peer *peer,
				uint16_t apart_size)
{
	const uint8_t kind = view->payload[WIRE_AT_KIND];
	const struct wire_header header = { .kind = kind,
					    .token = kind == WIRE_PONG ? peer->token_out
								       : peer->token_in };

	view->kind = PACKET_KIND_DATAGRAM;
	view->payload_size = (uint16_t)unpack(
		rte_pktmbuf_mtod_offset(mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD), header,
		core->sealer->plain, view->payload_size - WIRE_SEAL_OVERHEAD - apart_size);
	view->payload_size = (uint16_t)(view->payload_size + apart_size);
	return packet_parse_payload(view);
}

static bool refuse(struct core *core, struct rte_mbuf *mbuf, enum drop_reason reason)
{
	core_drop(core, mbuf, reason);
	return false;
}

static bool open_frame(struct core *core, struct rte_mbuf *mbuf, struct packet_view *view,
		       struct item **blank)
{
	const struct route_peer *peer;
	enum drop_reason reason;

	if (!route_seals(core->route))
		return refuse(core, mbuf, DROP_WIRE_BAD_VERSION);
	if (unlikely(core->shared->local.is_ipv6) &&
	    route_is_impostor(core->route, view->source_ipv4, packet_remote_ipv6(view->frame)))
		return refuse(core, mbuf, DROP_IPV6_BAD_SOURCE);
	if (view->payload_size < WIRE_SEAL_OVERHEAD ||
	    !is_well_packed(view->payload[WIRE_AT_KIND], view->payload_size - WIRE_SEAL_OVERHEAD))
		return refuse(core, mbuf, DROP_SEAL_FORGED);
	/* A large value's part is decrypted straight into a new item. Only the datagram's length
	 * and kind decide that, because its content is not authenticated yet.
	 */
	if (view->payload_size == WIRE_SEAL_OVERHEAD + PART_COPY_SIZE &&
	    view->payload[WIRE_AT_KIND] == WIRE_COPY)
		*blank = large_part_create_blank(core->shard);
	peer = decrypt(core, view, *blank);
	if (!peer)
		return refuse(core, mbuf, DROP_SEAL_FORGED);
	if (!is_fresh(core, peer, view->payload)) {
		refuse_stale(core, mbuf, view, peer);
		return false;
	}
	if (*blank && !part_copy_is(core->sealer->plain)) {
		memcpy(core->sealer->plain + PART_COPY_HEAD_SIZE, item_value(*blank),
		       LARGE_PART_SIZE);
		large_part_drop_blank(core->shard, blank);
	}
	reason = restore(core, mbuf, view, peer, *blank ? LARGE_PART_SIZE : 0);
	if (reason != DROP_NONE)
		return refuse(core, mbuf, reason);
	core_count(&core->counters, COUNT_DATAGRAMS_OPENED);
	if (view->wire.kind != WIRE_PONG || view->wire.sequence != PEER_CLOCK_SEQUENCE)
		return true;
	rte_pktmbuf_free(mbuf);
	return false;
}

bool peer_seal_open(struct core *core, struct rte_mbuf *mbuf, struct packet_view *view,
		    struct item **blank)
{
	*blank = NULL;
	if (open_frame(core, mbuf, view, blank))
		return true;
	large_part_drop_blank(core->shard, blank);
	return false;
}

bool peer_seal_allows_clear(const struct core *core, const struct packet_view *view)
{
	const uint8_t kind = view->wire.kind;
	const struct route_peer *peer;

	if (!route_seals(core->route) || !is_of_nodes(kind))
		return true;
	peer = route_find_peer(core->route, view->source_ipv4, view->wire.token,
			       kind == WIRE_PONG ? ROUTE_OUT : ROUTE_IN);
	/* Clients send PINGs, too. */
	return peer ? !peer->keys : kind == WIRE_PING;
}
