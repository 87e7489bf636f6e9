/* SPDX-License-Identifier: BSD-3-Clause */
/* Grants, decrypts and encrypts the sealed sessions of clients. The cipher works in the frame. A
 * frame whose text is not authentic is dropped before anything reads that text.
 */
#include "dataplane/transport/transport_client_seal.h"

#include <errno.h>
#include <rte_prefetch.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "dataplane/core/request_reply.h"
#include "dataplane/transport/transport_lent_part.h"
#include "dataplane/wire/wire_opcode.h"
#include "storage/memory/reclaim.h"

static_assert(WORKER_COUNT_MAX << SESSION_WORKER_SHIFT <= WIRE_SESSION_SEALED &&
		      WORKER_COUNT_MAX <= WIRE_CLIENT_SEALER,
	      "the number of a worker leaves the marks of sealed sessions and of clients alone");

/* A session's key is prefetched this many datagrams before its datagram is decrypted. */
#define KEYS_AHEAD 2u
/* At most so many bytes of a frame's buffer are fetched ahead. */
#define FRAME_AHEAD_SIZE 1024u

/* Holds the key and the user of a client's encrypted session. Any thread reads 'token', 'proof' and
 * 'key' under RCU. The rest belongs to the worker that granted the session.
 */
struct sealed_session {
	_Alignas(64) uint64_t token;
	uint64_t expiry_ms;
	/* This is the serial number of the set of users in which the session's user was last looked
	 * up.
	 */
	uint64_t users_serial;
	/* This is the session's user, or NULL if that user was removed. */
	const struct user *user;
	bool may_do_all;
	struct user_proof proof;
	/* The worker noticed at this time stamp that the user was gone. */
	uint32_t removal_stamp;
	/* No datagram with a lower counter is counted as denied any more. */
	uint64_t denial_counter_min;
	/* While 'user' is NULL, this is the removed user, if the node remembers that one. */
	const struct user *removed;
	struct sealed_session *next_free;
	_Alignas(64) uint8_t key[SEAL_KEY_BYTES];
};
static_assert(sizeof(struct sealed_session) + sizeof(void *) <= CLIENT_SEAL_SESSION_BYTES,
	      "the plan of memory has room for it");

/* A worker's pool has this many more sessions than its table: for one that is being granted, and
 * for replaced ones that wait for a grace period.
 */
#define SESSIONS_SPARE 1024u

struct client_sealer {
	_Alignas(64) struct seal_cipher *cipher;
	/* This makes the nonce of the next datagram; it is never set back. */
	uint64_t counter;
	uint64_t grants_ms;
	/* So many handshakes were tried in the millisecond 'grants_ms'. */
	uint32_t grant_count;
	/* Replaced sessions wait here for a grace period. Later grants free them. */
	struct reclaim *retired;
	/* This array holds all encrypted sessions of the worker. It is one mapping, so that huge
	 * pages can spare each datagram a TLB miss.
	 */
	struct sealed_session *pool;
	/* The pool's sessions from this index on were never used, and take no physical memory. */
	uint32_t touched;
	struct sealed_session *free;
	_Alignas(64) uint32_t slot_count;
	/* This has the last encrypted session of each slot in the worker's session table. Only that
	 * table tells whether a session has ended.
	 */
	struct sealed_session **slots;
};

/* ---- setting up and ending ---- */

static const struct seal_key *key_of(const struct sealed_session *session)
{
	return (const struct seal_key *)session->key;
}

static size_t pool_size_of(const struct client_sealer *sealer)
{
	return ((size_t)sealer->slot_count + SESSIONS_SPARE) * sizeof(struct sealed_session);
}

/* Returns a free session from the worker's pool, or NULL if all are in use. */
static struct sealed_session *take_session(struct client_sealer *sealer)
{
	struct sealed_session *session;

	reclaim_poll(sealer->retired, CLIENT_SEAL_GRANTS_PER_MS);
	session = sealer->free;
	if (session)
		sealer->free = session->next_free;
	else if (sealer->touched < sealer->slot_count + SESSIONS_SPARE)
		session = &sealer->pool[sealer->touched++];
	return session;
}

static void free_session(void *context, void *object, uint32_t argument)
{
	struct client_sealer *sealer = context;
	struct sealed_session *session = object;

	(void)argument;
	explicit_bzero(session, sizeof(*session));
	session->next_free = sealer->free;
	sealer->free = session;
}

void client_sealer_destroy(struct client_sealer *sealer)
{
	if (!sealer)
		return;
	reclaim_destroy(sealer->retired);
	if (sealer->pool != MAP_FAILED)
		munmap(sealer->pool, pool_size_of(sealer));
	free((void *)sealer->slots);
	seal_cipher_destroy(sealer->cipher);
	free(sealer);
}

static struct client_sealer *create_sealer(uint32_t slot_count, struct grace_period *period)
{
	struct client_sealer *sealer =
		aligned_alloc(_Alignof(struct client_sealer), sizeof(*sealer));

	if (!sealer)
		return NULL;
	*sealer = (struct client_sealer){ .cipher = seal_cipher_create(SEAL_FASTEST),
					  .slot_count = slot_count,
					  .slots = calloc(slot_count, sizeof(void *)) };
	sealer->pool = mmap(NULL, pool_size_of(sealer), PROT_READ | PROT_WRITE,
			    MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	if (!sealer->cipher || !sealer->slots || sealer->pool == MAP_FAILED ||
	    reclaim_create(&sealer->retired, period, free_session, sealer) < 0) {
		client_sealer_destroy(sealer);
		return NULL;
	}
	madvise(sealer->pool, pool_size_of(sealer), MADV_HUGEPAGE);
	return sealer;
}

int client_seal_prepare(struct core_shared *shared, struct grace_period *period)
{
	for (uint32_t i = 0; i < shared->worker_count; i++) {
		struct core *core = shared->cores[i];

		if (!core->client_sealer)
			core->client_sealer = create_sealer(core->sessions->count_max, period);
		if (!core->client_sealer)
			return -ENOMEM;
	}
	return 0;
}

static const struct client_access *access_of(const struct core *core)
{
	return __atomic_load_n(&core->shared->access, __ATOMIC_ACQUIRE);
}

uint64_t client_seal_users_serial(const struct core *core)
{
	return access_of(core)->users->serial;
}

const struct user *client_seal_anonymous(const struct core *core)
{
	const struct client_access *access = access_of(core);

	return access ? access->anonymous : NULL;
}

/* Returns the last encrypted session that had this id at the worker 'owner', or NULL. Call it only
 * if the node has users.
 */
static struct sealed_session *find(const struct core *owner, uint32_t session_id)
{
	const struct client_sealer *sealer = owner->client_sealer;
	uint32_t slot =
		session_id - 1 - (WIRE_SESSION_SEALED | owner->index << SESSION_WORKER_SHIFT);

	return slot < sealer->slot_count ? __atomic_load_n(&sealer->slots[slot], __ATOMIC_ACQUIRE)
					 : NULL;
}

/* Decrypts a datagram in place. Returns whether it is authentic and marked as a client's, so that
 * this node's own replies cannot be sent back to it.
 */
static bool decrypt(const struct core *core, const struct seal_key *key, uint8_t *datagram,
		    size_t size)
{
	return datagram[WIRE_AT_CLIENT_SEALER] == WIRE_CLIENT_SEALER &&
	       seal_decrypt_datagram(core->client_sealer->cipher, key, datagram, size);
}

/* ---- the handshake ---- */

static bool may_grant(struct client_sealer *sealer, uint64_t now_ms)
{
	if (sealer->grants_ms != now_ms)
		sealer->grant_count = 0;
	sealer->grants_ms = now_ms;
	return sealer->grant_count++ < CLIENT_SEAL_GRANTS_PER_MS;
}

/* Returns a new session whose key is derived from the ticket and the HELLO. Returns NULL if the
 * pool is empty or OpenSSL has no memory.
 */
static struct sealed_session *create_session(struct client_sealer *sealer,
					     const struct ticket *ticket, const uint8_t *hello)
{
	const struct wire_client_seal_info info = wire_client_seal_info_of(hello);
	struct sealed_session *session = NULL;
	uint8_t key[WIRE_SEAL_KEY_SIZE];

	if (seal_derive(key, ticket->secret, (const uint8_t *)&info, sizeof(info)))
		session = take_session(sealer);
	if (session) {
		*session = (struct sealed_session){ .expiry_ms = wire_get_u64(ticket->expiry_ms),
						    .proof = ticket->proof };
		seal_key_init(session->key, sealer->cipher, key);
	}
	explicit_bzero(key, sizeof(key));
	return session;
}

/* Whether the sender of the HELLO has the ticket's secret, and has written all of the HELLO. */
static bool is_proved(const struct core *core, const struct sealed_session *session,
		      const uint8_t *hello)
{
	uint8_t proof[WIRE_HELLO_PROOF_SIZE];
	uint32_t stamp;

	memcpy(proof, hello + WIRE_HELLO_SIZE + TICKET_SIZE, sizeof(proof));
	return decrypt(core, key_of(session), proof, sizeof(proof)) &&
	       memcmp(proof, hello, wire_client_seal_unwrap(proof, sizeof(proof), &stamp)) == 0;
}

/* Publishes 'session' in its slot, or frees it if the slot has a session with the same token.
 * Otherwise another user could take a session over by a HELLO with its nonce.
 */
static void install(struct core *core, struct sealed_session *session,
		    const struct session_answer *answer)
{
	struct client_sealer *sealer = core->client_sealer;
	struct sealed_session **slot =
		&sealer->slots[session_slot(core->sessions, answer->session_id)];
	struct sealed_session *before = *slot;

	if (before && before->token == answer->token) {
		free_session(sealer, session, 0);
		return;
	}
	session->token = answer->token;
	__atomic_store_n(slot, session, __ATOMIC_RELEASE);
	if (!before)
		return;
	reclaim_retire(sealer->retired, before, 0);
	bell_ring(&core->shared->housekeeper);
}

enum drop_reason client_seal_grant(struct core *core, const struct packet_view *hello,
				   const struct session_greeting *greeting,
				   struct session_answer *answer, const char **refusal)
{
	const struct client_access *access = access_of(core);
	struct sealed_session *session = NULL;
	enum drop_reason reason = DROP_NONE;
	struct ticket ticket;

	*refusal = access ? client_access_check(access, core->client_sealer->cipher,
						hello->payload + WIRE_HELLO_SIZE,
						core_unix_ms(core), &ticket)
			  : "this node has no users.file";
	if (*refusal)
		return DROP_NONE;
	if (may_grant(core->client_sealer, core->now_ms))
		session = create_session(core->client_sealer, &ticket, hello->payload);
	explicit_bzero(&ticket, sizeof(ticket));
	if (!session)
		return DROP_HELLO_LIMITED;
	if (!is_proved(core, session, hello->payload))
		reason = DROP_SEAL_FORGED;
	else if (session_grant(core->sessions, greeting, true, core->now_ms, answer) !=
		 SESSION_GRANTED)
		reason = DROP_SESSION_TABLE_FULL;
	if (reason != DROP_NONE) {
		free_session(core->client_sealer, session, 0);
		return reason;
	}
	install(core, session, answer);
	answer->session_id |= WIRE_SESSION_SEALED;
	return DROP_NONE;
}

/* ---- rights ---- */

static bool may_ask(const struct user *user, const struct wire_request_op *op)
{
	const bool writes = wire_opcode_rule(op->opcode)->is_write || op->opcode == WIRE_PUT_PART ||
			    op->opcode == WIRE_RECALL;
	const enum user_right right = writes ? USER_WRITE : USER_READ;

	if (op->opcode == WIRE_FLUSH || op->opcode == WIRE_KEYS)
		return user_may_use_all_keys(user, right);
	return user_may_use_key(user, right, op->key, op->key_size);
}

/* Returns the operation's name, such as "get", or NULL for an unknown opcode. */
static const char *name_of_opcode(uint32_t opcode)
{
	if (!wire_opcode_is_known(opcode))
		return NULL;
	return core_counter_table.rows[COUNT_OP_GET + opcode - WIRE_GET].name + strlen("op_");
}

/* Sets WIRE_IS_DENIED on the operations that the session's user may not run, or on all if that user
 * is gone. Returns whether any operation writes. Denied writes are deduplicated like others, so a
 * change of rights between two copies of a write cannot make it happen twice.
 */
static bool judge_operations(struct core *core, const struct sealed_session *session,
			     uint8_t *datagram, const struct packet_view *view)
{
	const struct user *user = session->user;
	const uint8_t *at = datagram + WIRE_HEADER_SIZE, *next;
	struct wire_request_op op;
	bool writes = false;

	for (; (next = wire_request_op_read(at, datagram + view->payload_size, &op)); at = next) {
		if (likely(op.opcode == WIRE_GET && user) &&
		    user_may_use_key(user, USER_READ, op.key, op.key_size))
			continue;
		writes |= wire_opcode_rule(op.opcode)->is_write;
		if (user && may_ask(user, &op))
			continue;
		datagram[at - datagram + 1] |= WIRE_IS_DENIED;
		client_refusal_note_by(
			&core->refusals[user ? CORE_REFUSAL_DENIED : CORE_REFUSAL_REMOVED],
			packet_client(&core->shared->local, view), "DENIED",
			user ?: session->removed, name_of_opcode(op.opcode));
	}
	return writes;
}

/* Counts the operations of a session whose user is gone, unless the datagram may be a replay.
 * Otherwise a stranger could raise an alarm with a recording. The stamp shows that the client made
 * the request after the removal, and the counter shows that it has not been counted before.
 */
static __rte_noinline void count_removed(struct core *core, struct sealed_session *session,
					 const struct packet_view *view, uint32_t stamp,
					 uint64_t counter)
{
	if ((int32_t)(stamp - session->removal_stamp) <= 0 || counter < session->denial_counter_min)
		return;
	session->denial_counter_min = counter + 1;
	core_count_add(&core->counters, COUNT_REMOVED_USER_DENIALS, view->wire.op_count);
}

static __rte_noinline void find_user(struct sealed_session *session, const struct users *users,
				     uint64_t now_ms)
{
	if (session->user || session->users_serial == 0)
		session->removal_stamp = wire_seal_stamp_of(now_ms);
	session->users_serial = users->serial;
	session->user = users_find(users, &session->proof);
	session->removed = session->user ? nullptr : users_find_removed(users, &session->proof);
	session->may_do_all = session->user && user_may_use_all_keys(session->user, USER_WRITE);
}

/* Marks the operations that the session's user may not run. Returns DROP_SEAL_STALE for a write
 * whose time stamp is not fresh, else DROP_NONE. Old reads pass, because their replies tell a
 * client the clock.
 */
static enum drop_reason judge_request(struct core *core, struct sealed_session *session,
				      uint8_t *datagram, const struct packet_view *view,
				      uint32_t stamp, uint64_t counter)
{
	const struct users *users = access_of(core)->users;
	const bool is_fresh = wire_client_seal_is_fresh(stamp, core->now_ms);

	if (unlikely(session->users_serial != users->serial))
		find_user(session, users, core->now_ms);
	if (likely(session->may_do_all && is_fresh))
		return DROP_NONE;
	if (unlikely(!session->user))
		count_removed(core, session, view, stamp, counter);
	return judge_operations(core, session, datagram, view) && !is_fresh ? DROP_SEAL_STALE
									    : DROP_NONE;
}

const struct user_proof *client_seal_proof(const struct core *core, uint32_t id, uint64_t token)
{
	const struct sealed_session *session;

	if (!(id & WIRE_SESSION_SEALED) || !access_of(core))
		return nullptr;
	session = find(core->shared->cores[session_worker(id & ~WIRE_SESSION_SEALED)], id);
	return session && session->token == token ? &session->proof : nullptr;
}

const struct user *client_seal_user(const struct core *core, const struct packet_view *view)
{
	const struct user_proof *proof =
		client_seal_proof(core, view->wire.session_id, view->wire.token);

	return proof ? users_find(access_of(core)->users, proof) : nullptr;
}

/* ---- opening ---- */

static struct sealed_session *session_of(const struct core *core, const struct packet_view *view)
{
	return find(core, wire_get_u32(view->payload + WIRE_AT_SESSION_ID));
}

/* Prefetches the session, its key and the frame. The frame is fetched for writing, with room for a
 * longer reply and for virtio's header before it. That takes assembly, because without -mprfchw the
 * compiler would fetch for reading.
 */
static void prefetch(const struct core *core, const struct sealed_session *session,
		     const struct packet_view *view)
{
	const uint32_t size =
		RTE_MIN(PACKET_HEADERS_SIZE + 2u * view->payload_size, FRAME_AHEAD_SIZE);

	seal_key_prefetch(core->client_sealer->cipher, key_of(session));
	for (int at = -RTE_CACHE_LINE_SIZE; at < (int)size; at += RTE_CACHE_LINE_SIZE) {
#ifdef RTE_ARCH_X86
		__asm__ volatile("prefetchw (%0)" : : "r"(view->frame + at));
#else
		__builtin_prefetch(view->frame + at, 1);
#endif
	}
}

/* Decrypts the clients' datagrams of a burst in place. Each key and frame is fetched while the
 * datagrams before it are decrypted.
 */
void client_seal_decrypt(const struct core *core, struct packet_view *views,
			 const enum drop_reason *reasons, uint32_t count)
{
	const uint32_t own_port = core->shared->local.port_base + core->index;
	const struct sealed_session *sessions[PORT_BURST_MAX];
	struct packet_view *sealed[PORT_BURST_MAX];
	uint32_t found = 0;

	if (!access_of(core))
		return;
	for (uint32_t i = 0; i < count; i++) {
		if (reasons[i] != DROP_NONE || views[i].kind != PACKET_KIND_CLIENT_SEALED ||
		    views[i].destination_port != own_port)
			continue;
		sessions[found] = session_of(core, &views[i]);
		rte_prefetch0(sessions[found]);
		sealed[found] = &views[i];
		if (found < KEYS_AHEAD && sessions[found])
			prefetch(core, sessions[found], &views[i]);
		found += sessions[found] != NULL;
	}
	for (uint32_t i = 0; i < found; i++) {
		uint8_t *datagram = (uint8_t *)sealed[i]->payload;
		const uint32_t id =
			wire_get_u32(datagram + WIRE_AT_SESSION_ID) & ~WIRE_SESSION_SEALED;

		if (i + KEYS_AHEAD < found)
			prefetch(core, sessions[i + KEYS_AHEAD], sealed[i + KEYS_AHEAD]);
		rte_prefetch0(&core->sessions->sessions[session_slot(core->sessions, id)]);
		if (likely(core_unix_ms(core) < sessions[i]->expiry_ms &&
			   decrypt(core, key_of(sessions[i]), datagram, sealed[i]->payload_size)))
			sealed[i]->kind = PACKET_KIND_CLIENT_OPENED;
	}
}

/* Tells a client in clear that it needs a new session (NEED_HELLO), or drops its datagram. Always
 * returns false. The reply's token is 'counter', which proves that its sender has seen the
 * datagram.
 */
static __rte_noinline bool refuse_session(struct core *core, struct rte_mbuf *mbuf,
					  const struct packet_view *view, uint64_t counter)
{
	if (!client_seal_is_on(core)) {
		core_drop(core, mbuf, DROP_WIRE_BAD_VERSION);
		return false;
	}
	if (!session_may_refuse(core->sessions, core->now_ms)) {
		core_drop(core, mbuf, DROP_NEED_HELLO_LIMITED);
		return false;
	}
	core_count(&core->counters, COUNT_NEED_HELLOS);
	wire_header_write(rte_pktmbuf_mtod_offset(mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD),
			  &(struct wire_header){ .token = counter });
	core_send_reply(core, mbuf, view, WIRE_REPLY, WIRE_HEADER_SIZE);
	return false;
}

/* Returns whether a client's datagram was decrypted and may be processed. One that failed to
 * decrypt may be of an earlier session with the same id, so it is answered NEED_HELLO.
 */
bool client_seal_open(struct core *core, struct rte_mbuf *mbuf, struct packet_view *view)
{
	uint8_t *datagram = rte_pktmbuf_mtod_offset(mbuf, uint8_t *, PACKET_AT_UDP_PAYLOAD);
	const uint64_t endpoint =
		session_endpoint(view->source_ipv4, view->source_port) | SESSION_ENDPOINT_SEALED;
	const uint64_t counter = wire_client_seal_counter(datagram);
	enum drop_reason reason;
	uint32_t stamp;

	if (unlikely(view->kind != PACKET_KIND_CLIENT_OPENED))
		return refuse_session(core, mbuf, view, counter);
	view->payload_size =
		(uint16_t)wire_client_seal_unwrap(datagram, view->payload_size, &stamp);
	wire_header_read(datagram, WIRE_HEADER_SIZE, &view->wire);
	if (unlikely(!session_check_at(core->sessions, view->wire.session_id & ~WIRE_SESSION_SEALED,
				       view->wire.token, endpoint, core->now_ms)))
		return refuse_session(core, mbuf, view, counter);
	if (unlikely(core->sessions->ipv6s) &&
	    !session_check_ipv6(core->sessions, view->wire.session_id & ~WIRE_SESSION_SEALED,
				view->wire.token, packet_remote_ipv6(view->frame)))
		return refuse_session(core, mbuf, view, counter);
	if (likely(view->wire.kind == WIRE_REQUEST))
		reason =
			judge_request(core, session_of(core, view), datagram, view, stamp, counter);
	else if (view->wire.kind == WIRE_MAP_REQUEST || view->wire.kind == WIRE_GOODBYE)
		reason = packet_parse_payload(view);
	else
		reason = DROP_WIRE_UNEXPECTED_KIND;
	if (unlikely(reason != DROP_NONE))
		core_drop(core, mbuf, reason);
	return reason == DROP_NONE;
}

/* ---- sealing ---- */

/* Returns whether the frame is a reply that must be encrypted for a client. The session id alone
 * does not tell, because a PONG or a frame that is not UDP may have any bytes there.
 */
static bool is_for_sealed_session(const uint8_t *frame)
{
	const uint8_t *datagram = frame + PACKET_AT_UDP_PAYLOAD;
	const uint8_t kind = datagram[WIRE_AT_KIND];

	return (wire_get_u32(datagram + WIRE_AT_SESSION_ID) & WIRE_SESSION_SEALED) &&
	       (kind == WIRE_REPLY || kind == WIRE_HELLO_REPLY || kind == WIRE_MAP_REPLY) &&
	       packet_is_udp(frame);
}

/* Returns the key for a reply; NULL: its session has been replaced. */
static const struct seal_key *key_for(const struct core *core, const uint8_t *datagram)
{
	const uint32_t id = wire_get_u32(datagram + WIRE_AT_SESSION_ID);
	const uint32_t worker = session_worker(id & ~WIRE_SESSION_SEALED);
	const struct sealed_session *session =
		worker < core->shared->worker_count ? find(core->shared->cores[worker], id) : NULL;

	return session && session->token == wire_get_u64(datagram + WIRE_AT_TOKEN) ? key_of(session)
										   : NULL;
}

void client_seal_prefetch_key(const struct core *core, uint32_t session_id)
{
	const struct sealed_session *session = access_of(core) ? find(core, session_id) : NULL;

	if (!session)
		return;
	rte_prefetch0(session);
	seal_key_prefetch(core->client_sealer->cipher, key_of(session));
}

/* Returns the frame, after moving it forward in its buffer if encryption needs more room behind it.
 * Only a reply that came from another node can lack that room.
 */
static uint8_t *make_room(struct rte_mbuf *mbuf)
{
	uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *);

	if (likely(rte_pktmbuf_tailroom(mbuf) >= WIRE_CLIENT_SEAL_GROWTH))
		return frame;
	assert(mbuf->data_off >= WIRE_FORWARD_SIZE + PACKET_BEFORE_REMOTE_IPV6);
	mbuf->data_off = (uint16_t)(mbuf->data_off - WIRE_FORWARD_SIZE);
	packet_set_remote_ipv6(frame - WIRE_FORWARD_SIZE, packet_remote_ipv6(frame));
	return memmove(frame - WIRE_FORWARD_SIZE, frame, mbuf->data_len);
}

static enum udp_checksum checksum_of(const struct core *core, const uint8_t *frame)
{
	return core_checksum(core, wire_get_u16(frame + PACKET_AT_UDP_CHECKSUM) == 0);
}

/* Puts a reply into the format of an encrypted datagram. encrypt_frame() must follow, which runs
 * the cipher and computes any software checksum.
 */
static void wrap(const struct core *core, struct rte_mbuf *mbuf, uint32_t stamp)
{
	uint8_t *frame = make_room(mbuf);
	const size_t size = wire_client_seal_wrap(
		frame + PACKET_AT_UDP_PAYLOAD, mbuf->data_len - PACKET_HEADERS_SIZE,
		(uint8_t)core->index, stamp, core->client_sealer->counter++);

	mbuf->pkt_len = mbuf->data_len = (uint16_t)(PACKET_HEADERS_SIZE + size);
	if (checksum_of(core, frame) != UDP_CHECKSUM_SOFTWARE)
		packet_build_resized(frame, size, checksum_of(core, frame));
}

/* Encrypts a reply in place, after wrap(). Returns false if the cipher fails: the frame must not
 * leave.
 */
static bool encrypt_frame(const struct core *core, struct rte_mbuf *mbuf,
			  const struct seal_key *key)
{
	uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *);
	const size_t size = mbuf->data_len - PACKET_HEADERS_SIZE;
	const uint8_t *lent = lent_part_of(core, mbuf);
	struct seal_cipher *cipher = core->client_sealer->cipher;
	uint8_t *datagram = frame + PACKET_AT_UDP_PAYLOAD;
	bool is_sealed;

	if (unlikely(lent))
		is_sealed = seal_encrypt_datagram_with(
			cipher, key, datagram, size,
			&(struct seal_insert){ lent, LENT_PART_AT, lent_part_end(mbuf) });
	else
		is_sealed = seal_encrypt_datagram(cipher, key, datagram, size);
	if (checksum_of(core, frame) == UDP_CHECKSUM_SOFTWARE)
		packet_build_resized(frame, size, UDP_CHECKSUM_SOFTWARE);
	return is_sealed;
}

/* Encrypts the replies in core->tx that are for encrypted sessions. It formats all of them first,
 * because the cipher would stall on bytes that were stored just before.
 */
void client_seal_each_frame(struct core *core)
{
	const uint32_t stamp = wire_seal_stamp_of(core->now_ms);
	const struct seal_key *keys[CORE_TX_MAX];
	uint32_t count = 0, kept = 0;

	for (uint32_t i = 0; i < core->tx_count; i++) {
		struct rte_mbuf *mbuf = core->tx[i];
		const uint8_t *frame = rte_pktmbuf_mtod(mbuf, const uint8_t *);

		keys[count] = NULL;
		if (is_for_sealed_session(frame)) {
			keys[count] = key_for(core, frame + PACKET_AT_UDP_PAYLOAD);
			if (unlikely(!keys[count])) {
				core_drop(core, mbuf, DROP_SEAL_NO_KEY);
				continue;
			}
			wrap(core, mbuf, stamp);
		}
		core->tx[count++] = mbuf;
	}
	for (uint32_t i = 0; i < count; i++) {
		if (!keys[i] || encrypt_frame(core, core->tx[i], keys[i]))
			core->tx[kept++] = core->tx[i];
		else
			core_drop(core, core->tx[i], DROP_SEAL_NO_KEY);
	}
	core->tx_count = kept;
}
