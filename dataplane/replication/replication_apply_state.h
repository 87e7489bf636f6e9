/* SPDX-License-Identifier: BSD-3-Clause */
/* What replication_apply.c and replication_records.c share. Others take replication_apply.h. */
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
	struct copy_instance is; /* token 0 = the place is free */
	bool is_open;
	bool is_crowding;
	uint64_t weighed_ms;
	uint64_t awaited_until_ms; /* batches wait until then for this instance to evict, */
	uint64_t awaited_bytes;    /* or until its copies have this mean size */
	uint32_t copies;
	uint64_t clock_ms;    /* its own, as last heard */
	uint64_t answered_ms; /* naturally atomic */
	uint64_t ignored_ms;  /* likewise */
};

/* The copy that a partition takes. */
struct taken {
	uint64_t copy;     /* 0 = none */
	uint16_t instance; /* naturally atomic */
	uint16_t source;   /* likewise; NOBODY until a stream has brought something of it */
	bool is_refused;
	bool is_whole;
	bool keeps_reserve;
	bool is_refill;
	uint64_t waits_until_ms; /* its next batch, for the owner to evict; 0: it does not wait */
	struct answer_log answers;
};

struct refused {
	struct wire_refusal is;
	uint64_t number; /* it is told until the owner knows this COPY to be done */
};

struct copy_source {
	struct instance *instance; /* NULL: the place is free */
	uint16_t port;
	uint32_t stream;
	uint64_t number;         /* all up to this one is done, or gathered */
	uint32_t done;           /* records of the next, when it has found no memory */
	uint64_t stuck_since_ms; /* 0 = it goes on */
	uint64_t heard_ms;       /* when its last COPY was answered */
	uint64_t clock_ms;       /* the item clock in that COPY */
	bool has_gap;
	bool has_double;
	bool is_closed;
	uint32_t refused_count;
	struct refused refused[WIRE_REFUSALS_MAX];
	uint64_t piece_copy;    /* whose value is coming in pieces: of this copy, ... */
	uint64_t piece_version; /* ... the item of this version, ... */
	uint32_t piece_size;    /* ... so many bytes up to now */
	uint8_t pieces[ITEM_BODY_SIZE_MAX];
};

/* What any thread may read of the place of a source. Each field is naturally atomic. */
struct source_status {
	uint64_t answered_ms; /* is never set back */
	uint32_t copies;      /* that have this place as their source */
};

/* Where a record stands in its stream. */
struct record_place {
	uint64_t number;   /* of its COPY */
	uint32_t position; /* in it */
};

struct replication_apply {
	struct shard *shard;
	struct query_list *queried;
	struct core_counters *counters;
	uint32_t partition_count;
	uint32_t copy_count;
	uint32_t new_count;
	struct taken *taken;           /* by partition */
	struct logged_answer *answers; /* of all of them; touched as far as they are used */

	/* The COPYs that are being done. All are of one stream. */
	struct copy_source *source; /* NULL: there are none */
	uint64_t number_before;     /* its 'number' before them */
	uint64_t now_ms;
	/* See replication_apply_set_blank(). */
	struct item **blank;
	uint32_t position; /* of the next record */
	uint32_t count;    /* writes gathered */
	struct copied_write writes[SHARD_BATCH_MAX];
	struct record_place places[SHARD_BATCH_MAX];

	uint32_t instance_count; /* places that were ever taken, the first ones */
	uint32_t source_count;
	uint32_t
		place_max; /* of each of the next three, which are touched as far as they are used */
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
