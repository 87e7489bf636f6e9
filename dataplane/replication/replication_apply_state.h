/* SPDX-License-Identifier: BSD-3-Clause */
/* Declares the receiver's state, which is private to replication_apply.c and replication_records.c.
 *
 * Thread safety: only the worker writes it. Any thread may read the naturally atomic fields.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_APPLY_STATE_H
#define DATAPLANE_REPLICATION_REPLICATION_APPLY_STATE_H

#include "dataplane/core/core_counters.h"
#include "dataplane/replication/replication_answer_log.h"
#include "dataplane/replication/replication_copy_instance.h"
#include "dataplane/replication/replication_query_list.h"
#include "dataplane/wire/wire_copy.h"
#include "storage/shard_copy.h"

#define NOBODY UINT16_MAX

struct instance {
	/* This names the sender. The entry is free if the token is 0. */
	struct copy_instance is;
	bool is_open;
	bool is_crowding;
	uint64_t weighed_ms;
	/* Batches of new copies from this sender wait until this time for it to evict items. */
	uint64_t awaited_until_ms;
	/* The wait for the sender to evict ends once its copies have shrunk to this mean size. */
	uint64_t awaited_bytes;
	uint32_t copies;
	/* This is the instance's item clock, as last heard. */
	uint64_t clock_ms;
	/* A new datagram of this sender was last applied at this time. It is naturally atomic. */
	uint64_t answered_ms;
	/* A datagram of this sender was last ignored at this time. It is naturally atomic. */
	uint64_t ignored_ms;
};

/* This is the state of the copy that one partition receives from its owner. */
struct taken {
	/* This number identifies the partition's incoming copy. It is 0 if there is none. */
	uint64_t copy;
	/* This copy was the last to run out of memory. It is naturally atomic. */
	uint64_t starved_copy;
	/* This is the sender's index in 'instances', or NOBODY. It is naturally atomic. */
	uint16_t instance;
	/* This is the stream's index in 'sources', or NOBODY before its first record. It is
	 * naturally atomic.
	 */
	uint16_t source;
	bool is_refused;
	bool is_whole;
	bool keeps_reserve;
	bool is_refill;
	/* The copy's next batch waits until this time for the owner to evict, or not at all if 0.
	 */
	uint64_t waits_until_ms;
	struct answer_log answers;
};

struct refused {
	struct wire_refusal is;
	/* This is the number of the last datagram with records of the refused copy. The refusal is
	 * repeated until the owner has seen that datagram acknowledged.
	 */
	uint64_t number;
};

struct copy_source {
	/* This is the sender, or NULL if the entry is free. */
	struct instance *instance;
	uint16_t port;
	uint32_t stream;
	/* The stream's datagrams up to this number are applied, or their writes are in the batch.
	 */
	uint64_t number;
	/* So many records of the next COPY were applied before memory ran out. */
	uint32_t done;
	/* The stream has waited for item memory since this time. It is 0 if it does not wait. */
	uint64_t stuck_since_ms;
	uint64_t tried_ms; /* That record was last tried then. */
	/* The stream's last datagram arrived at this time. */
	uint64_t heard_ms;
	/* This is the sender's item clock in the last accepted COPY. */
	uint64_t clock_ms;
	bool has_gap;
	bool has_double;
	bool is_closed;
	uint32_t refused_count;
	struct refused refused[WIRE_REFUSALS_MAX];
	/* This is the number of the copy whose value is being assembled from several datagrams. */
	uint64_t piece_copy;
	/* This is the version of the item whose value is being assembled from several datagrams. */
	uint64_t piece_version;
	/* So many bytes have arrived of the value that is being assembled in 'pieces'. */
	uint32_t piece_size;
	uint8_t pieces[ITEM_BODY_SIZE_MAX];
};

/* This is what any thread may read about an incoming stream. Each field is naturally atomic. */
struct source_status {
	/* A new datagram of the stream was last applied at this time, which is never set back. */
	uint64_t answered_ms;
	/* So many copies arrive by this stream. */
	uint32_t copies;
};

/* Where a record stands in its stream. */
struct record_place {
	/* This is the sequence number of the datagram that has the record. */
	uint64_t number;
	/* This is the record's index within its datagram. */
	uint32_t position;
};

struct replication_apply {
	struct shard *shard;
	struct query_list *queried;
	struct core_counters *counters;
	uint32_t partition_count;
	uint32_t copy_count;
	uint32_t new_count;
	/* This array has the state of each partition's incoming copy. */
	struct taken *taken;
	/* This is the memory of all answer logs. Unused pages stay untouched. */
	struct logged_answer *answers;

	/* This is the stream whose datagrams are being applied, or NULL between batches. */
	struct copy_source *source;
	/* This is the number of the stream's last applied datagram before the present batch. */
	uint64_t number_before;
	uint64_t now_ms;
	uint64_t steady_ms;
	/* This points to the new item into which the present datagram's value was decrypted. It is
	 * NULL if the value is in the datagram.
	 */
	struct item **blank;
	/* This is the index of the next record in the datagram that is being applied. */
	uint32_t position;
	/* So many writes are gathered in 'writes'. */
	uint32_t count;
	struct copied_write writes[SHARD_BATCH_MAX];
	struct record_place places[SHARD_BATCH_MAX];

	/* So many entries at the start of 'instances' were ever used. */
	uint32_t instance_count;
	uint32_t source_count;
	/* The arrays 'instances', 'sources' and 'statuses' each have so many entries. */
	uint32_t place_max;
	struct instance *instances;
	struct copy_source *sources;
	struct source_status *statuses;
};

static inline void set_source(struct replication_apply *apply, struct taken *taken, uint16_t source)
{
	if (taken->source == source)
		return;
	if (taken->source != NOBODY)
		__atomic_fetch_sub(&apply->statuses[taken->source].copies, 1, __ATOMIC_RELAXED);
	if (source != NOBODY)
		__atomic_fetch_add(&apply->statuses[source].copies, 1, __ATOMIC_RELAXED);
	__atomic_store_n(&taken->source, source, __ATOMIC_RELAXED);
}

static inline bool taken_has_room(const struct replication_apply *apply, uint32_t partition)
{
	return !apply->taken[partition].keeps_reserve || apply->taken[partition].is_refill ||
	       shard_find_limit(apply->shard, ROOM_FOR_COPY) == ROOM_NO_LIMIT;
}

/* This precedes the refusal, so the control thread knows it when the owner dismisses the copy. */
static inline void taken_note_starved(struct taken *taken)
{
	__atomic_store_n(&taken->starved_copy, taken->copy, __ATOMIC_RELAXED);
}

#endif
