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
	/* Batches of new copies wait until this time for the instance to evict. */
	uint64_t awaited_until_ms;
	/* That wait ends early when the instance's copies have shrunk to this mean size. */
	uint64_t awaited_bytes;
	uint32_t copies;
	/* This is the instance's item clock, as last heard. */
	uint64_t clock_ms;
	/* A new COPY from it was last applied at this time. It is naturally atomic. */
	uint64_t answered_ms;
	/* A COPY from it was last ignored at this time. It is naturally atomic. */
	uint64_t ignored_ms;
};

/* The copy that a partition takes. */
struct taken {
	/* This is the copy's number, or 0 if there is none. */
	uint64_t copy;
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
	/* The next batch waits until then for the owner to evict. With 0 it does not wait. */
	uint64_t waits_until_ms;
	struct answer_log answers;
};

struct refused {
	struct wire_refusal is;
	/* Each acknowledgement repeats the refusal until the owner knows this COPY to be applied.
	 */
	uint64_t number;
};

struct copy_source {
	/* This is the sender, or NULL if the entry is free. */
	struct instance *instance;
	uint16_t port;
	uint32_t stream;
	/* All COPYs up to this one are applied, or their writes are gathered. */
	uint64_t number;
	/* So many records of the next COPY were applied before memory ran out. */
	uint32_t done;
	/* The stream has waited for memory since then. With 0 it does not wait. */
	uint64_t stuck_since_ms;
	/* Its last COPY arrived at this time. */
	uint64_t heard_ms;
	/* This is the sender's item clock in the last accepted COPY. */
	uint64_t clock_ms;
	bool has_gap;
	bool has_double;
	bool is_closed;
	uint32_t refused_count;
	struct refused refused[WIRE_REFUSALS_MAX];
	/* The value that is being assembled in 'pieces' belongs to this copy. */
	uint64_t piece_copy;
	/* The item in 'pieces' has this version. */
	uint64_t piece_version;
	/* So many bytes of 'pieces' are filled. */
	uint32_t piece_size;
	uint8_t pieces[ITEM_BODY_SIZE_MAX];
};

/* This is what any thread may read about an incoming stream. Each field is naturally atomic. */
struct source_status {
	/* A new COPY was last applied at this time. It is never set back. */
	uint64_t answered_ms;
	/* So many copies arrive by this stream. */
	uint32_t copies;
};

/* Where a record stands in its stream. */
struct record_place {
	/* This is the number of the record's COPY. */
	uint64_t number;
	/* This is the record's index in that COPY. */
	uint32_t position;
};

struct replication_apply {
	struct shard *shard;
	struct query_list *queried;
	struct core_counters *counters;
	uint32_t partition_count;
	uint32_t copy_count;
	uint32_t new_count;
	/* This array is indexed by partition. */
	struct taken *taken;
	/* This is the memory of all answer logs. Unused pages stay untouched. */
	struct logged_answer *answers;

	/* The COPYs that are being applied all belong to this stream. It is NULL if there are none.
	 */
	struct copy_source *source;
	/* This was source->number before those COPYs. */
	uint64_t number_before;
	uint64_t now_ms;
	/* See replication_apply_set_blank(). */
	struct item **blank;
	/* This is the index of the next record in its COPY. */
	uint32_t position;
	/* So many writes are gathered in 'writes'. */
	uint32_t count;
	struct copied_write writes[SHARD_BATCH_MAX];
	struct record_place places[SHARD_BATCH_MAX];

	/* So many entries at the start of 'instances' were ever used. */
	uint32_t instance_count;
	uint32_t source_count;
	/* Each of the next three arrays has so many entries. */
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

#endif
