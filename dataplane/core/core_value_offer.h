/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a worker store a large value straight from the memory of another part of its node.
 *
 * The node's proxy offers the bytes under the name of an upload, and sends only the write that
 * publishes this upload. A worker that does not find the offer, or has no room for it at once,
 * answers NO_UPLOAD, and the value then goes in parts. So an offer changes no outcome.
 *
 * Thread safety: any thread makes and withdraws its offers, and the table's worker reads them.
 * Neither waits for the other.
 */
#ifndef DATAPLANE_CORE_CORE_VALUE_OFFER_H
#define DATAPLANE_CORE_CORE_VALUE_OFFER_H

#include <stdbool.h>
#include <stdint.h>

/* A worker's table has this many entries for values that the proxy offers it to copy. An upload's
 * token and number choose its entry.
 */
#define VALUE_OFFERS 256u

enum value_offer_state {
	OFFER_FREE,
	OFFER_OPEN,
	/* The proxy is filling the offer in, or the worker is copying its value. */
	OFFER_IN_USE,
};

struct value_offer {
	uint32_t state;
	uint32_t upload;
	uint64_t token;
	const uint8_t *bytes;
	uint32_t size;
};

static inline bool value_offer_change(struct value_offer *offer, uint32_t from, uint32_t to)
{
	return __atomic_compare_exchange_n(&offer->state, &from, to, false, __ATOMIC_ACQ_REL,
					   __ATOMIC_RELAXED);
}

/* Unlocks an offer that value_offer_find() has returned, so that it can be withdrawn. */
static inline void value_offer_release(struct value_offer *offer)
{
	__atomic_store_n(&offer->state, OFFER_OPEN, __ATOMIC_RELEASE);
}

/* Offers a value for the worker of 'table' to copy. 'bytes' must stay valid until the offer is
 * withdrawn. Returns the offer, or NULL if its entry in the table is taken.
 */
static inline struct value_offer *value_offer_make(struct value_offer *table, uint64_t token,
						   uint32_t upload, const uint8_t *bytes,
						   uint32_t size)
{
	struct value_offer *offer = &table[(token + upload) % VALUE_OFFERS];

	if (!value_offer_change(offer, OFFER_FREE, OFFER_IN_USE))
		return NULL;
	offer->token = token;
	offer->upload = upload;
	offer->bytes = bytes;
	offer->size = size;
	value_offer_release(offer);
	return offer;
}

/* Withdraws an offered value. Returns false while the worker reads it: the caller must try again.
 */
static inline bool value_offer_withdraw(struct value_offer *offer)
{
	return value_offer_change(offer, OFFER_OPEN, OFFER_FREE);
}

/* Returns the value offered for this token and upload, locked until value_offer_release(), or NULL.
 */
static inline struct value_offer *value_offer_find(struct value_offer *table, uint64_t token,
						   uint32_t upload)
{
	struct value_offer *offer = &table[(token + upload) % VALUE_OFFERS];

	if (!value_offer_change(offer, OFFER_OPEN, OFFER_IN_USE))
		return NULL;
	if (offer->token == token && offer->upload == upload)
		return offer;
	value_offer_release(offer);
	return NULL;
}

#endif
