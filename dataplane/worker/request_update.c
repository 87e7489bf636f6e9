/* SPDX-License-Identifier: BSD-3-Clause */
/* Executes increments, appends and touches. Items are immutable, so each publishes a changed copy.
 */
#include "dataplane/worker/request_update.h"

#include <stdckdint.h>

#include "dataplane/core/request_local.h"
#include "dataplane/wire/decimal.h"
#include "dataplane/worker/request_execution.h"
#include "dataplane/worker/request_part.h"

/* ---- numbers ---- */

/* Stores the number's text and answers the number. */
static void store_number(const struct execution *e, const uint8_t *text, uint32_t size,
			 uint64_t number, struct item_attributes attributes)
{
	struct item *item = create_item(e, size, attributes);
	uint64_t version = 0;
	enum wire_status status;

	if (item)
		memcpy(item_value_unpublished(item), text, size);
	status = publish(e, item, &version);
	if (status == WIRE_OK)
		reply_number(e, number, version);
	else
		reply_undone(e, status);
}

static void store_signed(const struct execution *e, int64_t number,
			 struct item_attributes attributes)
{
	uint8_t text[DECIMAL_SIZE_MAX];

	store_number(e, text, decimal_write(text, number), (uint64_t)number, attributes);
}

static void store_unsigned(const struct execution *e, uint64_t number,
			   struct item_attributes attributes)
{
	uint8_t text[DECIMAL_SIZE_MAX];

	store_number(e, text, decimal_write_unsigned(text, number), number, attributes);
}

/* Returns the attributes for a counter whose key did not exist. */
static struct item_attributes new_attributes(const struct execution *e)
{
	return (struct item_attributes){ .expires_at_ms = expiry_of(e) };
}

void request_increment(const struct execution *e)
{
	const struct item *item = live_item(e);
	int64_t delta = (int64_t)wire_get_u64(e->op->value);
	int64_t number;

	if (item) {
		if (item_is_manifest(item) ||
		    !decimal_read(item_value(item), item_value_size(item), &number) ||
		    ckd_add(&number, number, delta))
			reply(e, WIRE_NOT_A_NUMBER, item->version);
		else
			store_signed(e, number, item_attributes(item));
	} else if (e->op->value_size == 16) {
		store_signed(e, (int64_t)wire_get_u64(e->op->value + 8), new_attributes(e));
	} else {
		reply(e, WIRE_NOT_FOUND, 0);
	}
}

/* Returns 'number' plus or minus the operation's delta. A sum wraps, and a difference stops at 0.
 */
static uint64_t count_on(const struct execution *e, uint64_t number)
{
	uint64_t delta = wire_get_u64(e->op->value);

	if (!(e->op->value[WIRE_AT_COUNT_MODE] & WIRE_COUNT_DOWN))
		return number + delta;
	return number > delta ? number - delta : 0;
}

static void count_item(const struct execution *e, const struct item *item)
{
	struct item_attributes attributes = item_attributes(item);
	bool (*read)(const uint8_t *, uint32_t, uint64_t *) =
		e->op->flags & WIRE_BY_CAS ? decimal_read_loosely : decimal_read_unsigned;
	uint64_t number;

	if ((e->op->flags & WIRE_HAS_VERSION) && version_for(e, item) != e->op->version) {
		reply(e, WIRE_VERSION_MISMATCH, version_for(e, item));
		return;
	}
	if (item_is_manifest(item) || !read(item_value(item), item_value_size(item), &number)) {
		reply(e, WIRE_NOT_A_NUMBER, item->version);
		return;
	}
	if (e->op->value[WIRE_AT_COUNT_MODE] & WIRE_COUNT_SETS_TTL)
		attributes.expires_at_ms = expiry_of(e);
	store_unsigned(e, count_on(e, number), attributes);
}

void request_count(const struct execution *e)
{
	const struct item *item = live_item(e);

	if (item)
		count_item(e, item);
	else if (e->op->value_size == WIRE_COUNT_INITIAL_SIZE)
		store_unsigned(e, wire_get_u64(e->op->value + WIRE_COUNT_SIZE), new_attributes(e));
	else
		reply(e, WIRE_NOT_FOUND, 0);
}

/* ---- longer values ---- */

static void extend(const struct execution *e, bool is_in_front)
{
	const struct item *old = live_item(e);
	uint32_t old_size, more_size = e->op->value_size;
	struct item *item;
	uint8_t *value;

	if (!old) {
		reply(e, WIRE_NOT_FOUND, 0);
		return;
	}
	old_size = item_value_size(old);
	if (item_is_manifest(old) ||
	    !is_readable(e, old_size + more_size, item_client_flags(old))) {
		reply(e, WIRE_TOO_LARGE, old->version);
		return;
	}
	item = create_item(e, old_size + more_size, item_attributes(old));
	if (item) {
		value = item_value_unpublished(item);
		rte_memcpy(value + (is_in_front ? more_size : 0), item_value(old), old_size);
		rte_memcpy(value + (is_in_front ? 0 : old_size), e->op->value, more_size);
	}
	publish_and_reply(e, item);
}

void request_append(const struct execution *e)
{
	extend(e, false);
}

void request_prepend(const struct execution *e)
{
	extend(e, true);
}

/* ---- another expiry ---- */

enum wire_status request_publish_touched(const struct execution *e, const struct item *old,
					 uint64_t expires_at_ms, bool keeps_cas,
					 const struct item **item)
{
	enum wire_status status = WIRE_NO_SPACE;
	struct item *touched = NULL;
	uint64_t version;

	if (item_has_xmeta(old) || keeps_cas) {
		touched = create_like(e, old, expires_at_ms, item_xmeta(old));
		status = publish(e, touched, &version);
	}
	if (status == WIRE_NO_SPACE && !item_has_xmeta(old)) {
		touched = create_like(e, old, expires_at_ms, (struct item_xmeta){ 0 });
		status = publish(e, touched, &version);
	}
	if (status == WIRE_OK)
		*item = touched;
	return status;
}

/* Gives the item its new expiry, and so a new version. With BY_CAS the CAS value stays. */
static enum wire_status touch(const struct execution *e, const struct item *old, uint64_t *version)
{
	const struct item *item = old;
	enum wire_status status =
		request_publish_touched(e, old, expiry_of(e), e->op->flags & WIRE_BY_CAS, &item);

	if (status == WIRE_OK)
		*version = version_for(e, item);
	return status;
}

void request_touch(const struct execution *e)
{
	const struct item *old = live_item(e);
	uint64_t version = 0;
	enum wire_status status;

	if (old && (e->op->flags & WIRE_HAS_VERSION) && version_for(e, old) != e->op->version) {
		reply(e, WIRE_VERSION_MISMATCH, version_for(e, old));
		return;
	}
	status = old ? touch(e, old, &version) : WIRE_NOT_FOUND;

	if (status == WIRE_OK)
		reply(e, WIRE_OK, version);
	else
		reply_undone(e, status);
}

/* Answers with the item's value, and sets its expiry. If the value does not fit the reply, nothing
 * changes. Without memory for the change, the reply has the value and the status NO_SPACE.
 */
void request_get_and_touch(const struct execution *e)
{
	const struct item *old = live_item(e);
	struct request_value value;
	uint64_t version = 0;
	enum wire_status status;

	if (!old) {
		core_count(&e->core->counters, COUNT_GET_MISSES);
		reply(e, WIRE_NOT_FOUND, 0);
		return;
	}
	/* Redis' GETEX must not touch a hash. After TOO_LARGE, the proxy reads the item separately,
	 * and learns its type.
	 */
	if (!request_value_fits(e, old, &value) ||
	    (item_is_hash(old) && e->request->view->source_ipv4 == REQUEST_LOCAL_IPV4)) {
		reply(e, WIRE_TOO_LARGE, version_for(e, old));
		return;
	}
	status = touch(e, old, &version);
	if (status == WIRE_OK)
		/* 'old' is retired, but stays readable until the turn ends. */
		request_value_reply(e, &value, WIRE_OK, version);
	else if (status == WIRE_NO_SPACE)
		request_value_reply(e, &value, WIRE_NO_SPACE, version_for(e, old));
	else
		reply_undone(e, status);
}
