/* SPDX-License-Identifier: BSD-3-Clause */
/* Holds what the files of memcached's protocols share. It defines the state of a thread, of a
 * connection and of a reply slot. The front knows none of it.
 *
 * It runs on the thread that serves the connection.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_STATE_H
#define DATAPLANE_MEMCACHED_MEMCACHED_STATE_H

#include "dataplane/front/front_large.h"
#include "dataplane/memcached/memcached_counters.h"
#include "dataplane/memcached/memcached_listing.h"
#include "dataplane/memcached/memcached_parser.h"
#include "dataplane/memcached/memcached_reply.h"

struct memcached_host {
	/* This lists the thread's appends and prepends that read and rewrite a whole value, or wait
	 * to do so. The youngest is first.
	 */
	LIST_HEAD(memcached_extensions, memcached_transfer) extensions;
};

static inline struct memcached_host *memcached_host_of(const struct front_host *host)
{
	return host->states[DIALECT_MEMCACHED];
}

struct memcached_session {
	struct front_session front;
	/* Writes the answer to "stats ARGUMENT", as memcached_stats_write() does. */
	uint8_t *(*stats)(struct front_node *node, const char *argument, uint8_t *at);
	/* A command waits for a resource that other sessions hold, so the session must be polled.
	 */
	bool is_starved;
	/* SASL has asked the client for its name and password. */
	bool awaits_step;
	/* The client has sent a set or logged in, so later sets are not checked for being a login.
	 */
	bool has_tried_set;
	/* An error has replaced the reply to a get of many keys, so its remaining keys get none. */
	bool is_broken;
	/* This is the delay that the client has given to the current flush_all, or 0. */
	uint32_t flush_expiry;
	/* This receives the large value that the client is sending, or is NULL. No later command
	 * begins before all its bytes are here.
	 */
	struct memcached_transfer *store;
	/* This enum memcached_result keeps the last error among the requests of a flush. */
	uint8_t aside_result;
	/* A flush_all has begun, and has not asked all partitions yet. */
	bool is_flushing;
	/* The current flush_all may have emptied at least one partition. */
	bool may_have_flushed;
	/* This enum memcached_result keeps the error of a binary multi-get until its last request.
	 */
	uint8_t keys_result;
	/* This counts the requests that the current command has made, so that it can resume after a
	 * wait.
	 */
	uint32_t step;
	int64_t aside_ttl_s;
	/* This is the progress of a listing of keys. No later command begins while it is open. */
	struct memcached_listing listing;
	struct memcached_parser parser;
};

struct memcached_transfer;

enum memcached_slot_kind {
	/* The answer to the slot's request becomes the whole reply. */
	SLOT_REPLY,
	/* The answer is one key's part of the reply to get. */
	SLOT_KEY,
	/* The answer is a time to live, which the next slot's reply includes. */
	SLOT_TTL,
	/* The slot flushes one partition, and has no reply. The last slot of flush_all reports
	 * errors.
	 */
	SLOT_SILENT,
	/* The slot reports a refusal or the end of a flush. This kind and the later ones make no
	 * request.
	 */
	SLOT_RESULT,
	SLOT_TEXT,
	SLOT_KEYS_END,
	SLOT_STATS,
	SLOT_SERVERS,
	/* The slot sends the session's listing of keys. */
	SLOT_LIST,
};

struct memcached_slot {
	struct front_slot front;
	const char *text;
	/* This is an enum memcached_slot_kind. */
	uint8_t kind;
	/* Unless this enum memcached_result is MEMCACHED_DONE, it replaces the request's own
	 * result.
	 */
	uint8_t refusal;
	/* If the slot's fixed reply is an error, it is logged under this enum front_refusal_kind.
	 */
	uint8_t refusal_kind;
	/* This is the enum memcached_verb of a refused command, for the log. */
	uint8_t refused_verb;
	bool is_over;
	/* The command has the flag N, which creates a missing item. */
	bool creates;
	/* The read sets an expiry in the past, so the item is removed afterwards. */
	bool removes_after;
	bool ends_line;
	bool has_other_keys;
	bool breaks_reply;
	/* The reply reports the time to live that the command sets, and not the item's previous
	 * one.
	 */
	bool knows_ttl;
	/* The value that the client has sent with the command has this many bytes. */
	uint32_t value_size;
	/* The command has given this CAS value. */
	uint64_t cas;
	int64_t ttl_s;
	/* The reply reports this time to live, in seconds, for an item that the command creates. */
	int64_t initial_ttl_s;
	/* This runs a command that needs several requests, as for a large value. Otherwise it is
	 * NULL.
	 */
	struct memcached_transfer *transfer;
	struct memcached_form form;
};

static_assert(sizeof(struct memcached_slot) <= FRONT_SLOT_SIZE, "it fits its place");
static_assert(MEMCACHED_REPLY_SIZE_MAX <= FRONT_REPLY_SIZE_MAX,
	      "the front leaves room for a reply");

static inline struct memcached_slot *memcached_slot_of(struct front_slot *slot)
{
	return (struct memcached_slot *)slot;
}

static inline struct memcached_session *memcached_session_of(const struct memcached_slot *slot)
{
	return slot->front.request.caller;
}

static inline bool memcached_slot_extends(const struct memcached_slot *slot)
{
	return memcached_verb_extends(slot->form.verb);
}

/* Returns the seconds to live that a meta reply reports, or -1 for no expiry. 'left_s' is what the
 * item had left before the command, or WIRE_META_NEVER.
 */
static inline int64_t memcached_slot_ttl_s(const struct memcached_slot *slot, uint32_t left_s)
{
	if (slot->knows_ttl)
		return slot->ttl_s;
	return left_s == WIRE_META_NEVER ? -1 : (int64_t)left_s;
}

/* Whether the reply to a read has the value. */
static inline bool memcached_form_wants_value(const struct memcached_form *form)
{
	return form->is_meta ? form->meta.wants_value : form->verb == MEMCACHED_GET;
}

/* Whether an mg has found a stale item that no client is renewing. It must then ask the owner
 * whether this client is to renew it.
 */
static inline bool memcached_slot_has_to_claim(const struct memcached_slot *slot)
{
	const struct wire_reply_op *reply = &slot->front.request.reply;

	return (reply->flags & (WIRE_REPLY_STALE | WIRE_REPLY_TAKEN)) == WIRE_REPLY_STALE &&
	       reply->opcode == WIRE_GET && slot->form.is_meta && slot->form.verb == MEMCACHED_GET;
}

/* Maps an operation's enum wire_status to the command's result. */
enum memcached_result memcached_result_of_status(uint8_t status);

/* Returns whether a write that was refused with 'result' must delete its key, so that the old value
 * is not served. 'verb' is an enum memcached_verb.
 */
bool memcached_removes_key(const struct memcached_session *session, uint8_t verb, bool has_cas,
			   enum memcached_result result);

enum front_refusal_kind memcached_reason_of(enum memcached_result result);

#endif
