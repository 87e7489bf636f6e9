/* SPDX-License-Identifier: BSD-3-Clause */
/* The sessions of one worker: who proved its address and may ask for more than a challenge. */
#ifndef DATAPLANE_SESSION_SESSION_H
#define DATAPLANE_SESSION_SESSION_H

#include <assert.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/wire/wire_node_address.h"
#include "dataplane/session/age_list.h"
#include "dataplane/crypto/siphash.h"
#include "storage/base/limits.h"

/* Sessions of one worker when the options name no number: 64 bytes each, and 12 for the index and
 * the order of age.
 */
#define SESSION_COUNT_DEFAULT 16384u
#define SESSION_COUNT_MAX 0x00ffffffu
/* A session takes at most so many bytes, with its places in the index and in that order. */
#define SESSION_BYTES 80u

/* How long one challenge secret signs; the one before it is still accepted. */
#define SESSION_SECRET_PERIOD_MS 120000u

/* A session is not replaced before it was idle for as long as its client repeats a request, and this
 * time more, for copies that are late on their way: so a copy of a write always meets the session
 * that the write was executed in.
 */
#define SESSION_IDLE_MARGIN_MS 5000u

/* The same for a client that did not tell how long it repeats: WIRE_RETRANSMIT_MS_MAX. */
#define SESSION_IDLE_MIN_MS 30000u

/* Nonces of an endpoint's last sessions that are known again: a late copy of their HELLO opens
 * nothing.
 */
#define SESSION_NONCES_ENDED 4u

/* The age of a session is known to this precision, so that most checks write nothing. */
#define SESSION_TOUCH_MS 1000u

/* NEED_HELLO answers per second of one worker, and how many may come at once. */
#define SESSION_REFUSALS_PER_SECOND 10000u
#define SESSION_REFUSALS_BURST 1000u

/* Random bytes a table is made from: secrets and tokens are drawn from them by SipHash, so that
 * no grant asks the system.
 */
#define SESSION_SEED_SIZE 48u

/* session_id = worker << 24 | slot + 1. Never 0. */
#define SESSION_WORKER_SHIFT 24u
static_assert(WORKER_COUNT_MAX <= 256, "a session id keeps the worker in 8 bits");

/* A sealed session has this bit in its endpoint. So no datagram in clear can use, end or replace it. */
#define SESSION_ENDPOINT_SEALED (UINT64_C(1) << 48)

/* One session: exactly what a check reads, in one cache line. */
struct session {
	uint64_t token;    /* 0 = free. Naturally atomic; a grant clears it first, sets it last */
	uint64_t endpoint; /* session_endpoint(), and SESSION_ENDPOINT_SEALED. Naturally atomic */
	uint64_t client_nonce;       /* of the HELLO it was granted to */
	uint64_t touched_ms;         /* last use, to SESSION_TOUCH_MS. Naturally atomic */
	uint64_t foreign_touched_ms; /* last use by another worker, likewise. Naturally atomic */
	uint32_t next;               /* slot in the same bucket, or free after this one */
	uint32_t idle_min_ms;        /* it is not replaced before */
	uint32_t nonces_ended[SESSION_NONCES_ENDED]; /* low halves; of the endpoint, newest first */
} __attribute__((aligned(64)));
static_assert(sizeof(struct session) == 64, "one cache line");

/* Thread safety: one worker owns a table and calls everything. Other threads may call the functions
 * that say so, while the table lives. Fields are for this module.
 */
struct session_table {
	struct session *sessions;
	/* By slot, on IPv6: the client's address, of which the endpoint has only the alias. Written like the endpoint. Else NULL. */
	uint64_t (*ipv6s)[2];
	uint32_t *buckets; /* endpoint -> first slot */
	uint32_t bucket_mask;
	uint32_t count_max;
	uint32_t count;     /* naturally atomic */
	uint32_t clear_count; /* of those, the ones that are not sealed; likewise */
	uint32_t free;      /* first free slot that was used before */
	/* Slots from this one on never were, and need not be resident. It is naturally atomic. */
	uint32_t untouched;
	uint32_t worker;
	uint64_t tokens_drawn;
	uint64_t secret_epoch; /* now_ms / SESSION_SECRET_PERIOD_MS when 'secret' was drawn */
	struct siphash_key secret;
	struct siphash_key secret_previous;
	struct siphash_key secret_root; /* the three parts of the seed */
	struct siphash_key token_root;
	struct siphash_key index_root;
	uint64_t refusals_filled_ms;
	uint64_t refusals_left; /* in thousandths */
	uint64_t replaced_ms;   /* See session_replaced_ms(). It is naturally atomic. */
	struct age_list ages;
	void *memory; /* of 'sessions' */
};

/* Makes the table of 'worker' for at most 'count_max' sessions (0 = SESSION_COUNT_DEFAULT).
 * 'seed' must be unpredictable and differ for every table and start. 0 or -errno.
 */
int session_table_create(struct session_table **table, uint32_t worker, uint32_t count_max,
			 const uint8_t seed[SESSION_SEED_SIZE]);
void session_table_destroy(struct session_table *table);

/* Makes a new table one for clients of IPv6. 0 or -ENOMEM. */
int session_table_use_ipv6(struct session_table *table);

/* Sessions open now. Any thread. */
uint32_t session_count(const struct session_table *table);
uint32_t session_clear_count(const struct session_table *table);

/* Describes an open session to another thread than its worker's. */
struct session_copy {
	uint32_t id;
	uint64_t token;
	struct node_address client;
	bool is_sealed;
	/* Any worker last used the session at this time, or up to SESSION_TOUCH_MS later. */
	uint64_t touched_ms;
};

/* Returns the number of slots that have ever had a session. Any thread may call it. */
uint32_t session_slot_end(const struct session_table *table);

/* Copies the session in 'slot'. Returns false if the slot is free, or is being granted just now. Any
 * thread may call it.
 */
bool session_read(const struct session_table *table, uint32_t slot, struct session_copy *copy);

/* Returns the latest time at which a session was used that the full table has replaced since, or 0.
 * Any thread may call it.
 */
uint64_t session_replaced_ms(const struct session_table *table);

enum session_hello_result {
	SESSION_CHALLENGED,  /* answer->challenge is to be echoed */
	SESSION_GRANTED,     /* answer->session_id and ->token */
	SESSION_TABLE_FULL,  /* nothing to answer: every session is in use; the client asks again */
};

struct session_answer {
	uint64_t challenge;
	uint64_t token;
	uint32_t session_id;
};

/* What a HELLO brings, and from where (host byte order). */
struct session_greeting {
	uint32_t ipv4;
	uint16_t port;
	uint64_t client_nonce;
	uint64_t challenge;
	uint32_t repeat_ms; /* how long the client repeats a request; 0 = WIRE_RETRANSMIT_MS_MAX */
	const uint8_t *ipv6; /* in a table for IPv6, the address whose alias is 'ipv4'; else NULL */
	bool takes_segments;
};

/* Answers a HELLO. Nothing is remembered until a HELLO
 * brings the challenge that was sent to the same address, port and nonce; a wrong or expired one
 * is answered like none, with a new one.
 *
 * An endpoint has one session: the same nonce gets it again (its HELLO_REPLY was lost), a new
 * nonce ends it and opens a new one, and the nonce of an ended one is a late copy, which is only
 * challenged. In a full table the session idle for longest is replaced, if no copy of its writes can
 * come any more.
 *
 * There are two steps, because the caller checks more between them. The first returns SESSION_GRANTED if the challenge is
 * right, and remembers nothing.
 */
enum session_hello_result session_challenge(struct session_table *table,
					    const struct session_greeting *greeting, bool is_sealed,
					    uint64_t now_ms, struct session_answer *answer);
enum session_hello_result session_grant(struct session_table *table,
					const struct session_greeting *greeting, bool is_sealed,
					uint64_t now_ms, struct session_answer *answer);

/* Ends the session, which the caller has checked by session_check(): its client said goodbye. */
void session_end(struct session_table *table, uint32_t session_id);

/* Ends each session in clear for whose client 'is_admitted' returns false. This takes time for every slot that was ever used. */
void session_end_unadmitted(struct session_table *table,
			    bool (*is_admitted)(const void *context, struct node_address client),
			    const void *context);

/* Whether one more NEED_HELLO may be sent now; counts it. */
bool session_may_refuse(struct session_table *table, uint64_t now_ms);

static inline uint64_t session_endpoint(uint32_t ipv4, uint16_t port)
{
	return (uint64_t)ipv4 << 16 | port;
}

/* The worker whose table a session id belongs to; any number up to 255 in a forged id. */
static inline uint32_t session_worker(uint32_t session_id)
{
	return session_id >> SESSION_WORKER_SHIFT;
}

/* The slot a session id names if it is of this table; the result may be out of range. */
static inline uint32_t session_slot(const struct session_table *table, uint32_t session_id)
{
	return session_id - 1 - (table->worker << SESSION_WORKER_SHIFT);
}

/* Notes that the session in 'slot' is in use. */
void session_touch(struct session_table *table, uint32_t slot, uint64_t now_ms);

/* Whether the sender at 'endpoint' holds the session it claims. */
static inline bool session_check_at(struct session_table *table, uint32_t session_id,
				    uint64_t token, uint64_t endpoint, uint64_t now_ms)
{
	uint32_t slot = session_slot(table, session_id);
	const struct session *session;

	if (slot >= table->count_max)
		return false;
	session = &table->sessions[slot];
	if (token == 0 || session->token != token || session->endpoint != endpoint)
		return false;
	if (now_ms - session->touched_ms >= SESSION_TOUCH_MS)
		session_touch(table, slot, now_ms);
	return true;
}

/* The same for a session in clear. */
static inline bool session_check(struct session_table *table, uint32_t session_id, uint64_t token,
				 uint32_t ipv4, uint16_t port, uint64_t now_ms)
{
	return session_check_at(table, session_id, token, session_endpoint(ipv4, port), now_ms);
}

/* Whether a session that was checked earlier has not ended since. Any thread. */
static inline bool session_is_open(const struct session_table *table, uint32_t session_id,
				   uint64_t token)
{
	return __atomic_load_n(&table->sessions[session_slot(table, session_id)].token,
			       __ATOMIC_RELAXED) == token;
}

/* As session_check(), for a session of another worker of this node: a client may use one session at all
 * ports of a node. Any thread.
 *
 * The owner may end or re-grant the session meanwhile. A token is drawn once and never again, so
 * a token that reads the same before and after the endpoint says that both belong together; a
 * token in the middle of a grant reads 0.
 */
static inline bool session_check_foreign(const struct session_table *table, uint32_t session_id,
					 uint64_t token, uint32_t ipv4, uint16_t port,
					 uint64_t now_ms)
{
	uint32_t slot = session_slot(table, session_id);
	struct session *session;

	if (slot >= table->count_max)
		return false;
	session = &table->sessions[slot];
	if (token == 0 || __atomic_load_n(&session->token, __ATOMIC_ACQUIRE) != token ||
	    __atomic_load_n(&session->endpoint, __ATOMIC_ACQUIRE) != session_endpoint(ipv4, port) ||
	    __atomic_load_n(&session->token, __ATOMIC_RELAXED) != token)
		return false;
	if (now_ms - __atomic_load_n(&session->foreign_touched_ms, __ATOMIC_RELAXED) >=
	    SESSION_TOUCH_MS)
		__atomic_store_n(&session->foreign_touched_ms, now_ms, __ATOMIC_RELAXED);
	return true;
}

/* In a table for IPv6 the checks above have compared only the alias. This one must follow each that has passed: whether the session was
 * granted to 'ipv6'. It reads the token last, for the reason that session_check_foreign() gives. Any thread.
 */
bool session_check_ipv6(const struct session_table *table, uint32_t session_id, uint64_t token,
			const uint8_t *ipv6);

#endif
