/* SPDX-License-Identifier: BSD-3-Clause */
/* Challenges, grants and the replacement of idle sessions. */
#include "dataplane/session/session.h"

#include <errno.h>
#include <rte_bitops.h>
#include <rte_common.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/wire/wire_segment.h"

#define NONE UINT32_MAX

static_assert(SESSION_IDLE_MIN_MS == WIRE_RETRANSMIT_MS_MAX + SESSION_IDLE_MARGIN_MS &&
		      SESSION_IDLE_MARGIN_MS > SESSION_TOUCH_MS,
	      "no copy of a request outlives its session");

/* Sessions that one grant looks at, at most, to find an idle one. */
#define IDLE_LOOKS_MAX 32

/* ---- life ---- */

static int allocate(struct session_table *table)
{
	uint32_t bucket_count = rte_align32pow2(table->count_max);

	table->memory = calloc(table->count_max + 1, sizeof(struct session));
	table->buckets = calloc(bucket_count, sizeof(uint32_t));
	if (!table->memory || !table->buckets)
		return -ENOMEM;
	table->sessions = RTE_PTR_ALIGN_CEIL(table->memory, sizeof(struct session));
	memset(table->buckets, 0xff, bucket_count * sizeof(uint32_t));
	table->bucket_mask = bucket_count - 1;
	table->free = NONE;
	return age_list_init(&table->ages, table->count_max);
}

int session_table_create(struct session_table **table_out, uint32_t worker, uint32_t count_max,
			 const uint8_t seed[SESSION_SEED_SIZE])
{
	struct session_table *table;
	int error;

	if (worker >= WORKER_COUNT_MAX || count_max > SESSION_COUNT_MAX)
		return -EINVAL;
	table = calloc(1, sizeof(*table));
	if (!table)
		return -ENOMEM;
	table->worker = worker;
	table->count_max = count_max ? count_max : SESSION_COUNT_DEFAULT;
	table->secret_root = siphash_key_load(seed);
	table->token_root = siphash_key_load(seed + 16);
	table->index_root = siphash_key_load(seed + 32);
	table->secret_epoch = UINT64_MAX; /* none drawn yet */
	table->refusals_left = SESSION_REFUSALS_BURST * 1000;
	error = allocate(table);
	if (error) {
		session_table_destroy(table);
		return error;
	}
	*table_out = table;
	return 0;
}

int session_table_use_ipv6(struct session_table *table)
{
	assert(table->untouched == 0 && !table->ipv6s);
	table->ipv6s = calloc(table->count_max, sizeof(*table->ipv6s));
	return table->ipv6s ? 0 : -ENOMEM;
}

void session_table_destroy(struct session_table *table)
{
	if (!table)
		return;
	age_list_fini(&table->ages);
	free(table->ipv6s);
	free(table->buckets);
	free(table->memory);
	free(table);
}

uint32_t session_count(const struct session_table *table)
{
	return __atomic_load_n(&table->count, __ATOMIC_RELAXED);
}

uint32_t session_clear_count(const struct session_table *table)
{
	return __atomic_load_n(&table->clear_count, __ATOMIC_RELAXED);
}

static void count(struct session_table *table, uint64_t endpoint, int change)
{
	__atomic_store_n(&table->count, table->count + (uint32_t)change, __ATOMIC_RELAXED);
	if (!(endpoint & SESSION_ENDPOINT_SEALED))
		__atomic_store_n(&table->clear_count, table->clear_count + (uint32_t)change,
				 __ATOMIC_RELAXED);
}

/* ---- challenges ---- */

static struct siphash_key draw_secret(const struct session_table *table, uint64_t epoch)
{
	uint64_t low[2] = { epoch, 0 };
	uint64_t high[2] = { epoch, 1 };

	return (struct siphash_key){ siphash(table->secret_root, low, sizeof(low)),
				     siphash(table->secret_root, high, sizeof(high)) };
}

static void rotate_secret(struct session_table *table, uint64_t now_ms)
{
	uint64_t epoch = now_ms / SESSION_SECRET_PERIOD_MS;

	if (epoch == table->secret_epoch)
		return;
	table->secret = draw_secret(table, epoch);
	table->secret_previous = draw_secret(table, epoch - 1);
	table->secret_epoch = epoch;
}

/* Hashes one or two words, and the IPv6 address unless that is NULL. */
static uint64_t hash_with(struct siphash_key key, const uint64_t *words, size_t size,
			  const void *ipv6)
{
	uint8_t bytes[2 * sizeof(*words) + NODE_ADDRESS_IP_SIZE];

	if (!ipv6)
		return siphash(key, words, size);
	memcpy(bytes, words, size);
	memcpy(bytes + size, ipv6, NODE_ADDRESS_IP_SIZE);
	return siphash(key, bytes, size + NODE_ADDRESS_IP_SIZE);
}

static uint64_t challenge_of(struct siphash_key secret, const struct session_greeting *greeting)
{
	uint64_t words[2] = { session_endpoint(greeting->ipv4, greeting->port),
			      greeting->client_nonce };
	uint64_t challenge = hash_with(secret, words, sizeof(words), greeting->ipv6);

	return challenge ? challenge : 1; /* 0 on the wire means that there is none */
}

static bool challenge_right(const struct session_table *table,
			    const struct session_greeting *greeting)
{
	return greeting->challenge != 0 &&
	       (greeting->challenge == challenge_of(table->secret, greeting) ||
		greeting->challenge == challenge_of(table->secret_previous, greeting));
}

/* ---- the endpoint index ---- */

static uint32_t *bucket_of(const struct session_table *table, uint64_t endpoint, const void *ipv6)
{
	uint64_t hash = hash_with(table->index_root, &endpoint, sizeof(endpoint), ipv6);

	return &table->buckets[hash & table->bucket_mask];
}

static uint32_t find(const struct session_table *table, uint64_t endpoint, const uint8_t *ipv6)
{
	uint32_t slot = *bucket_of(table, endpoint, ipv6);

	while (slot != NONE &&
	       (table->sessions[slot].endpoint != endpoint ||
		(ipv6 && memcmp(table->ipv6s[slot], ipv6, NODE_ADDRESS_IP_SIZE) != 0)))
		slot = table->sessions[slot].next;
	return slot;
}

static void unlink_endpoint(struct session_table *table, uint32_t slot)
{
	uint32_t *link = bucket_of(table, table->sessions[slot].endpoint,
				   table->ipv6s ? table->ipv6s[slot] : NULL);

	while (*link != slot)
		link = &table->sessions[*link].next;
	*link = table->sessions[slot].next;
}

/* ---- grants ---- */

static uint64_t draw_token(struct session_table *table, const struct session_greeting *greeting)
{
	uint64_t token;

	do {
		uint64_t counter = table->tokens_drawn++;

		token = siphash(table->token_root, &counter, sizeof(counter));
		token &= ~WIRE_TOKEN_TAKES_SEGMENTS;
	} while (token == 0);
	return token | (greeting->takes_segments ? WIRE_TOKEN_TAKES_SEGMENTS : 0);
}

static uint64_t word_of(const uint8_t *ipv6, size_t index)
{
	uint64_t word;

	memcpy(&word, ipv6 + index * sizeof(word), sizeof(word));
	return word;
}

/* The order that session_check_foreign() relies on: the token goes first and comes last. Without 'ipv6' the address stays. */
static void publish(struct session_table *table, struct session *session, uint64_t endpoint,
		    const uint8_t *ipv6, uint64_t token)
{
	__atomic_store_n(&session->token, 0, __ATOMIC_RELAXED);
	__atomic_thread_fence(__ATOMIC_RELEASE);
	__atomic_store_n(&session->endpoint, endpoint, __ATOMIC_RELAXED);
	for (uint32_t i = 0; ipv6 && i < 2; i++)
		__atomic_store_n(&table->ipv6s[session - table->sessions][i], word_of(ipv6, i),
				 __ATOMIC_RELAXED);
	__atomic_store_n(&session->token, token, __ATOMIC_RELEASE);
}

void session_touch(struct session_table *table, uint32_t slot, uint64_t now_ms)
{
	__atomic_store_n(&table->sessions[slot].touched_ms, now_ms, __ATOMIC_RELAXED);
	age_list_renew(&table->ages, slot);
}

/* Takes a session out of the table; the slot is in no list then. */
static void take_out(struct session_table *table, uint32_t slot)
{
	unlink_endpoint(table, slot);
	age_list_remove(&table->ages, slot);
	count(table, table->sessions[slot].endpoint, -1);
}

/* Whether the session was used by another worker since this one saw it; notes that it was. */
static bool is_renewed_by_others(struct session_table *table, uint32_t slot, uint64_t now_ms)
{
	const struct session *session = &table->sessions[slot];
	uint64_t foreign_ms = __atomic_load_n(&session->foreign_touched_ms, __ATOMIC_RELAXED);

	if (foreign_ms <= session->touched_ms)
		return false;
	/* Another core's clock may be ahead; a time to come would look like a very long idle one. */
	session_touch(table, slot, foreign_ms < now_ms ? foreign_ms : now_ms);
	return true;
}

/* Takes the longest idle session out of the table that may be replaced; its slot, or NONE. */
static uint32_t take_idle(struct session_table *table, uint64_t now_ms)
{
	uint32_t slot = table->ages.oldest;

	for (int i = 0; i < IDLE_LOOKS_MAX && slot != AGE_LIST_NONE; i++) {
		uint32_t newer = table->ages.links[slot].newer;
		const struct session *session = &table->sessions[slot];

		if (now_ms - session->touched_ms < SESSION_IDLE_MARGIN_MS)
			return NONE;
		if (now_ms - session->touched_ms >= session->idle_min_ms &&
		    !is_renewed_by_others(table, slot, now_ms)) {
			__atomic_store_n(&table->replaced_ms,
					 RTE_MAX(table->replaced_ms, session->touched_ms),
					 __ATOMIC_RELAXED);
			take_out(table, slot);
			return slot;
		}
		slot = newer;
	}
	return NONE;
}

static uint32_t take_slot(struct session_table *table, uint64_t now_ms)
{
	uint32_t slot = table->free;

	if (slot == NONE && table->untouched < table->count_max)
		return __atomic_fetch_add(&table->untouched, 1, __ATOMIC_RELAXED);
	if (slot == NONE)
		return take_idle(table, now_ms);
	table->free = table->sessions[slot].next;
	return slot;
}

static uint32_t idle_min_ms(uint32_t repeat_ms)
{
	bool is_told = repeat_ms != 0 && repeat_ms < WIRE_RETRANSMIT_MS_MAX;

	return (is_told ? repeat_ms : WIRE_RETRANSMIT_MS_MAX) + SESSION_IDLE_MARGIN_MS;
}

/* Opens a session for an endpoint that has none; its slot or NONE. */
static uint32_t open_session(struct session_table *table, uint64_t endpoint,
			     const struct session_greeting *greeting, uint64_t now_ms)
{
	uint32_t slot = take_slot(table, now_ms);
	uint32_t *bucket = bucket_of(table, endpoint, greeting->ipv6);
	struct session *session;

	if (slot == NONE)
		return NONE;
	session = &table->sessions[slot];
	session->client_nonce = greeting->client_nonce;
	session->idle_min_ms = idle_min_ms(greeting->repeat_ms);
	memset(session->nonces_ended, 0, sizeof(session->nonces_ended));
	__atomic_store_n(&session->touched_ms, now_ms, __ATOMIC_RELAXED);
	__atomic_store_n(&session->foreign_touched_ms, 0, __ATOMIC_RELAXED);
	session->next = *bucket;
	*bucket = slot;
	age_list_add(&table->ages, slot);
	count(table, endpoint, 1);
	publish(table, session, endpoint, greeting->ipv6, draw_token(table, greeting));
	return slot;
}

/* The endpoint's session begins anew, with another nonce. */
static void renew(struct session_table *table, struct session *session,
		  const struct session_greeting *greeting)
{
	memmove(session->nonces_ended + 1, session->nonces_ended,
		sizeof(session->nonces_ended) - sizeof(session->nonces_ended[0]));
	session->nonces_ended[0] = (uint32_t)session->client_nonce;
	session->client_nonce = greeting->client_nonce;
	session->idle_min_ms = idle_min_ms(greeting->repeat_ms);
	publish(table, session, session->endpoint, NULL, draw_token(table, greeting));
}

/* The slot of the endpoint's session for this nonce: the one it has, or a new one; NONE when the
 * table is full.
 */
static uint32_t grant(struct session_table *table, uint64_t endpoint,
		      const struct session_greeting *greeting, uint64_t now_ms)
{
	uint32_t slot = find(table, endpoint, greeting->ipv6);

	if (slot == NONE)
		return open_session(table, endpoint, greeting, now_ms);
	if (table->sessions[slot].client_nonce != greeting->client_nonce)
		renew(table, &table->sessions[slot], greeting);
	session_touch(table, slot, now_ms);
	return slot;
}

/* Whether the HELLO is a late copy, of a session that the endpoint has ended since. */
static bool is_of_ended(const struct session_table *table, uint64_t endpoint,
			const struct session_greeting *greeting)
{
	const uint64_t client_nonce = greeting->client_nonce;
	uint32_t slot = find(table, endpoint, greeting->ipv6);
	const struct session *session = slot == NONE ? NULL : &table->sessions[slot];

	if (!session || session->client_nonce == client_nonce || (uint32_t)client_nonce == 0)
		return false;
	for (uint32_t i = 0; i < SESSION_NONCES_ENDED; i++)
		if (session->nonces_ended[i] == (uint32_t)client_nonce)
			return true;
	return false;
}

static uint64_t endpoint_of(const struct session_greeting *greeting, bool is_sealed)
{
	return session_endpoint(greeting->ipv4, greeting->port) |
	       (is_sealed ? SESSION_ENDPOINT_SEALED : 0);
}

enum session_hello_result session_challenge(struct session_table *table,
					    const struct session_greeting *greeting, bool is_sealed,
					    uint64_t now_ms, struct session_answer *answer)
{
	assert(!greeting->ipv6 == !table->ipv6s);
	*answer = (struct session_answer){ .challenge = 0 };
	rotate_secret(table, now_ms);
	if (!challenge_right(table, greeting) ||
	    is_of_ended(table, endpoint_of(greeting, is_sealed), greeting)) {
		answer->challenge = challenge_of(table->secret, greeting);
		return SESSION_CHALLENGED;
	}
	return SESSION_GRANTED;
}

static uint32_t id_of(const struct session_table *table, uint32_t slot)
{
	return (table->worker << SESSION_WORKER_SHIFT) + slot + 1;
}

enum session_hello_result session_grant(struct session_table *table,
					const struct session_greeting *greeting, bool is_sealed,
					uint64_t now_ms, struct session_answer *answer)
{
	uint32_t slot = grant(table, endpoint_of(greeting, is_sealed), greeting, now_ms);

	if (slot == NONE)
		return SESSION_TABLE_FULL;
	answer->session_id = id_of(table, slot);
	answer->token = table->sessions[slot].token;
	answer->challenge = greeting->challenge;
	return SESSION_GRANTED;
}

static void end_slot(struct session_table *table, uint32_t slot)
{
	take_out(table, slot);
	publish(table, &table->sessions[slot], 0, NULL, 0);
	table->sessions[slot].next = table->free;
	table->free = slot;
}

void session_end(struct session_table *table, uint32_t session_id)
{
	end_slot(table, session_slot(table, session_id));
}

static struct node_address client_of(const struct session_table *table, uint32_t slot,
				     uint64_t endpoint)
{
	uint64_t ipv6[2];

	if (!table->ipv6s)
		return node_address_ipv4((uint32_t)(endpoint >> 16), (uint16_t)endpoint);
	for (uint32_t i = 0; i < 2; i++)
		ipv6[i] = __atomic_load_n(&table->ipv6s[slot][i], __ATOMIC_ACQUIRE);
	return node_address_of_ip((const uint8_t *)ipv6, (uint16_t)endpoint);
}

uint32_t session_slot_end(const struct session_table *table)
{
	return __atomic_load_n(&table->untouched, __ATOMIC_RELAXED);
}

/* The token is read first and last, for the reason that session_check_foreign() gives. */
bool session_read(const struct session_table *table, uint32_t slot, struct session_copy *copy)
{
	const struct session *session = &table->sessions[slot];
	const uint64_t token = __atomic_load_n(&session->token, __ATOMIC_ACQUIRE);
	const uint64_t endpoint = __atomic_load_n(&session->endpoint, __ATOMIC_ACQUIRE);
	const uint64_t own_ms = __atomic_load_n(&session->touched_ms, __ATOMIC_RELAXED);
	const uint64_t foreign_ms = __atomic_load_n(&session->foreign_touched_ms, __ATOMIC_RELAXED);

	*copy = (struct session_copy){
		.id = id_of(table, slot),
		.token = token,
		.client = client_of(table, slot, endpoint),
		.is_sealed = (endpoint & SESSION_ENDPOINT_SEALED) != 0,
		.touched_ms = RTE_MAX(own_ms, foreign_ms),
	};
	return token != 0 && session_is_open(table, copy->id, token);
}

void session_end_unadmitted(struct session_table *table,
			    bool (*is_admitted)(const void *context, struct node_address client),
			    const void *context)
{
	for (uint32_t slot = 0; slot < table->untouched && table->clear_count > 0; slot++) {
		struct session_copy session;

		if (session_read(table, slot, &session) && !session.is_sealed &&
		    !is_admitted(context, session.client))
			end_slot(table, slot);
	}
}

uint64_t session_replaced_ms(const struct session_table *table)
{
	return __atomic_load_n(&table->replaced_ms, __ATOMIC_RELAXED);
}

bool session_check_ipv6(const struct session_table *table, uint32_t session_id, uint64_t token,
			const uint8_t *ipv6)
{
	const uint64_t *granted = table->ipv6s[session_slot(table, session_id)];

	return __atomic_load_n(&granted[0], __ATOMIC_ACQUIRE) == word_of(ipv6, 0) &&
	       __atomic_load_n(&granted[1], __ATOMIC_ACQUIRE) == word_of(ipv6, 1) &&
	       session_is_open(table, session_id, token);
}

/* ---- refusals ---- */

bool session_may_refuse(struct session_table *table, uint64_t now_ms)
{
	uint64_t elapsed_ms = now_ms - table->refusals_filled_ms;
	uint64_t full = SESSION_REFUSALS_BURST * 1000ull;
	/* One refusal is 1000; a bucket is full after burst / rate seconds, so a long pause need
	 * not be multiplied.
	 */
	uint64_t gained = elapsed_ms >= 1000 ? full : elapsed_ms * SESSION_REFUSALS_PER_SECOND;

	table->refusals_filled_ms = now_ms;
	table->refusals_left += gained;
	if (table->refusals_left > full)
		table->refusals_left = full;
	if (table->refusals_left < 1000)
		return false;
	table->refusals_left -= 1000;
	return true;
}
