/* SPDX-License-Identifier: BSD-3-Clause */
/* The node's side of sealed sessions: grants them, opens their datagrams, checks their users'
 * rights, and seals the replies.
 */
#ifndef DATAPLANE_TRANSPORT_TRANSPORT_CLIENT_SEAL_H
#define DATAPLANE_TRANSPORT_TRANSPORT_CLIENT_SEAL_H

#include <rte_branch_prediction.h>

#include "dataplane/core/core_state.h"
#include "dataplane/crypto/crypto_client_access.h"
#include "dataplane/wire/wire_client_seal.h"

/* As between nodes, a datagram is clear text from its opening to the sealing of its reply. Only the
 * worker that granted a session opens its datagrams, so all copies of a write take the same way to
 * a replay window. Any worker may seal the reply.
 *
 * Thread safety: the core's own, but for client_seal_prepare().
 */

/* A sealed session takes so many bytes, beside its entry in the table of sessions. */
#define CLIENT_SEAL_SESSION_BYTES 1664u

/* A handshake derives a key, for which OpenSSL allocates memory, so each worker does only so many
 * in a millisecond.
 */
#define CLIENT_SEAL_GRANTS_PER_MS 16u

/* Gives each worker its state for encrypted sessions. The control thread calls this before it first
 * publishes shared->access. Returns 0 or -ENOMEM.
 */
int client_seal_prepare(struct core_shared *shared, struct grace_period *period);

/* Frees a worker's 'client_sealer'. Accepts NULL. */
void client_sealer_destroy(struct client_sealer *sealer);

/* Returns whether clients can open encrypted sessions, which they can once the node has users. */
static inline bool client_seal_is_on(const struct core *core)
{
	return unlikely(__atomic_load_n(&core->shared->access, __ATOMIC_ACQUIRE) != NULL);
}

/* Returns the serial of the node's users, which it must have. */
uint64_t client_seal_users_serial(const struct core *core);

/* Returns the user with the proof none, or NULL. It lives until the core's next quiescent state. */
const struct user *client_seal_anonymous(const struct core *core);

/* Whether a HELLO asks for a sealed session. */
static inline bool client_seal_has_ticket(const struct packet_view *hello)
{
	return hello->payload_size == WIRE_HELLO_SIZE + TICKET_SIZE + WIRE_HELLO_PROOF_SIZE;
}

/* Grants an encrypted session to a HELLO that has a ticket and the right challenge. Returns why the
 * HELLO is dropped, or DROP_NONE. In that case either '*refusal' is NULL and '*answer' has the
 * session, or '*refusal' is a constant that says what is wrong with the ticket.
 */
enum drop_reason client_seal_grant(struct core *core, const struct packet_view *hello,
				   const struct session_greeting *greeting,
				   struct session_answer *answer, const char **refusal);

/* Decrypts those of 'count' datagrams that are PACKET_KIND_CLIENT_SEALED and for this worker's
 * port, but none whose reason is not DROP_NONE. The authentic ones become
 * PACKET_KIND_CLIENT_OPENED.
 */
void client_seal_decrypt(const struct core *core, struct packet_view *views,
			 const enum drop_reason *reasons, uint32_t count);

/* Checks a datagram after client_seal_decrypt(), authentic or not. True: the frame and 'view' are
 * those of a clear REQUEST, MAP_REQUEST or GOODBYE of a valid session, and each operation that its
 * user may not ask for has the flag WIRE_IS_DENIED. False: 'mbuf' is taken; core->tx may have one
 * frame more.
 */
bool client_seal_open(struct core *core, struct rte_mbuf *mbuf, struct packet_view *view);

/* Returns the proof with which a session of this node was opened, or NULL if the session is in clear
 * or was replaced. Any RCU reader may call it, and may use the proof until its next quiescent state.
 */
const struct user_proof *client_seal_proof(const struct core *core, uint32_t id, uint64_t token);

/* Returns the user who sent a decrypted datagram, or NULL if the session is in clear or was
 * replaced, or if the user was removed. Any worker may call it.
 */
const struct user *client_seal_user(const struct core *core, const struct packet_view *view);

/* Fetches the key for a reply that has waited, if this worker has such a session. */
void client_seal_prefetch_key(const struct core *core, uint32_t session_id);

/* Encrypts the frames in core->tx that are for encrypted sessions. The node must have users. */
void client_seal_each_frame(struct core *core);

/* Seals the frames in core->tx that are for sealed sessions, and drops those whose session has been
 * replaced.
 */
static inline void client_seal_frames(struct core *core)
{
	if (client_seal_is_on(core))
		client_seal_each_frame(core);
}

#endif
