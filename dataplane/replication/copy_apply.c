/* SPDX-License-Identifier: BSD-3-Clause */
/* From datagrams to writes of the shard. */
#include "dataplane/replication/copy_apply.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "storage/large_value.h"

#define NOBODY UINT16_MAX
/* Answers that a worker keeps, for all its partitions together and for one. */
#define ANSWERS_MAX (1u << 18)
#define PARTITION_ANSWERS_MAX 4096u
/* A full backup compares sizes so often. It minds copies that are larger than its own partitions by this share. */
#define WEIGH_MS 4u
#define CROWDING_SHARE 4u

static_assert((int)WIRE_COPY_PART == ITEM_PART && (int)WIRE_COPY_MANIFEST == ITEM_MANIFEST,
	      "flags of items go on the wire as they are");
static_assert((int)WIRE_COPY_USED == ITEM_USED && (int)WIRE_COPY_VISITED == ITEM_VISITED,
	      "so do their marks");
static_assert(WIRE_COPY_SECTIONS_MAX <= WIRE_REFUSALS_MAX, "all copies of a COPY may be refused");
static_assert(PARTITION_COUNT_MAX + COPY_SOURCES_SPARE <= NOBODY, "places have numbers of 16 bits");

struct life {
	struct copy_life is; /* token 0 = the place is free */
	bool is_open;
	bool is_crowding;
	uint64_t weighed_ms;
	uint32_t copies;
	uint64_t clock_ms;    /* its own, as last heard */
	uint64_t answered_ms; /* naturally atomic */
	uint64_t ignored_ms;  /* likewise */
};

/* The copy that a partition takes. */
struct taken {
	uint64_t copy;   /* 0 = none */
	uint16_t life;   /* naturally atomic */
	uint16_t source; /* likewise; NOBODY until a lane has brought something of it */
	bool is_refused;
	bool is_whole;
	bool keeps_reserve;
	struct answer_log answers;
};

struct refused {
	struct wire_refusal is;
	uint64_t number; /* of the last COPY that named it */
};

struct copy_source {
	struct life *life; /* NULL: the place is free */
	uint16_t port;
	uint32_t lane;
	uint64_t number;         /* all up to this one is done */
	uint32_t done;           /* records of the next, when it has found no memory */
	uint64_t stuck_since_ms; /* 0 = it goes on */
	uint64_t heard_ms;       /* when its last COPY was answered */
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

struct copy_apply {
	struct shard *shard;
	struct recall_list *recalled;
	struct core_counters *counters;
	uint32_t partition_count;
	uint32_t copy_count;
	uint32_t new_count;
	struct taken *taken;           /* by partition */
	struct logged_answer *answers; /* of all of them; touched as far as they are used */

	/* The COPY that is being done. */
	struct copy_source *source;
	uint64_t now_ms;
	uint32_t position; /* of the next record */
	uint32_t count;    /* writes gathered */
	struct copied_write writes[SHARD_BATCH_MAX];
	uint32_t positions[SHARD_BATCH_MAX];

	uint32_t life_count; /* places that were ever taken, the first ones */
	uint32_t source_count;
	uint32_t
		place_max; /* of each of the next three, which are touched as far as they are used */
	struct life *lives;
	struct copy_source *sources;
	struct source_status *statuses;
};

uint64_t copy_apply_bytes_max(void)
{
	return sizeof(struct copy_apply) + COPY_SOURCES_SPARE * sizeof(struct copy_source) +
	       ANSWERS_MAX * sizeof(struct logged_answer);
}

struct copy_apply *copy_apply_create(struct shard *shard, struct recall_list *recalled,
				     struct core_counters *counters, uint32_t partition_count,
				     uint32_t worker_count)
{
	uint32_t own_max = (partition_count + worker_count - 1) / worker_count;
	struct copy_apply *apply = calloc(1, sizeof(*apply));
	uint32_t answer_count = PARTITION_ANSWERS_MAX;

	if (!apply)
		return NULL;
	apply->taken = calloc(partition_count, sizeof(*apply->taken));
	while (answer_count * own_max > ANSWERS_MAX)
		answer_count /= 2;
	apply->answers = malloc((size_t)own_max * answer_count * sizeof(*apply->answers));
	apply->place_max = own_max + COPY_SOURCES_SPARE;
	apply->lives = calloc(apply->place_max, sizeof(*apply->lives));
	apply->sources = malloc(apply->place_max * sizeof(*apply->sources));
	apply->statuses = calloc(apply->place_max, sizeof(*apply->statuses));
	if (!apply->taken || !apply->answers || !apply->lives || !apply->sources ||
	    !apply->statuses) {
		copy_apply_destroy(apply);
		return NULL;
	}
	for (uint32_t i = 0; i < partition_count; i++) {
		apply->taken[i].life = apply->taken[i].source = NOBODY;
		answer_log_init(&apply->taken[i].answers,
				apply->answers + (size_t)(i / worker_count) * answer_count,
				answer_count);
	}
	apply->shard = shard;
	apply->recalled = recalled;
	apply->counters = counters;
	apply->partition_count = partition_count;
	return apply;
}

void copy_apply_destroy(struct copy_apply *apply)
{
	if (!apply)
		return;
	free(apply->taken);
	free(apply->answers);
	free(apply->lives);
	free(apply->sources);
	free(apply->statuses);
	free(apply);
}

/* ---- lives ---- */

static bool is_same(struct copy_life a, struct copy_life b)
{
	return a.token == b.token && a.ipv4 == b.ipv4;
}

static struct life *find_life(struct copy_apply *apply, struct copy_life life)
{
	for (uint32_t i = 0; i < apply->life_count; i++) {
		if (is_same(apply->lives[i].is, life))
			return &apply->lives[i];
	}
	return NULL;
}

static void forget_life(struct copy_apply *apply, struct life *life)
{
	for (uint32_t i = 0; i < apply->source_count; i++) {
		if (apply->sources[i].life == life)
			apply->sources[i].life = NULL;
	}
	*life = (struct life){ 0 };
}

/* A place for a life, perhaps that of one that sends no copies. */
static struct life *meet_life(struct copy_apply *apply, struct copy_life is)
{
	struct life *life = find_life(apply, is);

	for (uint32_t i = 0; i < apply->life_count && !life; i++) {
		if (apply->lives[i].copies == 0)
			life = &apply->lives[i];
	}
	if (!life && apply->life_count < apply->place_max)
		life = &apply->lives[apply->life_count++];
	if (!life || is_same(life->is, is))
		return life;
	forget_life(apply, life);
	life->is = is;
	return life;
}

static void set_source(struct copy_apply *apply, struct taken *taken, uint16_t source)
{
	if (taken->source == source)
		return;
	if (taken->source != NOBODY)
		__atomic_fetch_sub(&apply->statuses[taken->source].copies, 1, __ATOMIC_RELAXED);
	if (source != NOBODY)
		__atomic_fetch_add(&apply->statuses[source].copies, 1, __ATOMIC_RELAXED);
	__atomic_store_n(&taken->source, source, __ATOMIC_RELAXED);
}

bool copy_apply_begin(struct copy_apply *apply, uint32_t partition, uint64_t copy,
		      struct copy_life is, bool keeps_reserve)
{
	struct life *life;

	copy_apply_end(apply, partition);
	life = meet_life(apply, is);
	if (!life) {
		core_count(apply->counters, COUNT_LANES_IN_FULL);
		return false;
	}
	life->is_open = true;
	life->copies++;
	apply->copy_count++;
	apply->new_count++;
	apply->taken[partition].keeps_reserve = keeps_reserve;
	apply->taken[partition].copy = copy;
	apply->taken[partition].is_refused = false;
	apply->taken[partition].is_whole = false;
	__atomic_store_n(&apply->taken[partition].life, (uint16_t)(life - apply->lives),
			 __ATOMIC_RELEASE);
	return true;
}

bool copy_apply_takes(const struct copy_apply *apply, uint32_t partition)
{
	return apply->taken[partition].copy != 0 && !apply->taken[partition].is_refused;
}

bool copy_apply_has_room(const struct copy_apply *apply, uint32_t partition)
{
	return !apply->taken[partition].keeps_reserve ||
	       shard_find_limit(apply->shard, ROOM_FOR_COPY) == ROOM_NO_LIMIT;
}

uint32_t copy_apply_new_count(const struct copy_apply *apply)
{
	return apply->new_count;
}

void copy_apply_stop(struct copy_apply *apply, uint32_t partition)
{
	apply->taken[partition].is_refused = true;
}

/* A later copy opens the life again, but not these lanes: the owner may not know yet that it has lost the partition. */
void copy_apply_close(struct copy_apply *apply, uint32_t partition)
{
	struct life *life;

	if (apply->taken[partition].life == NOBODY)
		return;
	copy_apply_stop(apply, partition);
	life = &apply->lives[apply->taken[partition].life];
	life->is_open = false;
	for (uint32_t i = 0; i < apply->source_count; i++)
		apply->sources[i].is_closed |= apply->sources[i].life == life;
}

bool copy_apply_is_whole(const struct copy_apply *apply, uint32_t partition)
{
	return apply->taken[partition].is_whole;
}

uint64_t copy_apply_end(struct copy_apply *apply, uint32_t partition)
{
	struct taken *taken = &apply->taken[partition];
	struct life *life;

	if (taken->life == NOBODY)
		return 0;
	life = &apply->lives[taken->life];
	life->copies--;
	set_source(apply, taken, NOBODY);
	apply->copy_count--;
	apply->new_count -= !taken->is_whole;
	answer_log_close(&taken->answers,
			 partition_version(shard_partition(apply->shard, partition)),
			 apply->now_ms);
	taken->copy = 0;
	__atomic_store_n(&taken->life, NOBODY, __ATOMIC_RELAXED);
	return life->clock_ms;
}

uint64_t copy_apply_answered_ms(const struct copy_apply *apply, uint32_t partition)
{
	uint16_t life = __atomic_load_n(&apply->taken[partition].life, __ATOMIC_ACQUIRE);
	uint16_t source = __atomic_load_n(&apply->taken[partition].source, __ATOMIC_RELAXED);

	if (life == NOBODY)
		return 0;
	return __atomic_load_n(source == NOBODY ? &apply->lives[life].answered_ms
						: &apply->statuses[source].answered_ms,
			       __ATOMIC_RELAXED);
}

uint64_t copy_apply_ignored_ms(const struct copy_apply *apply, uint32_t partition)
{
	uint16_t life = __atomic_load_n(&apply->taken[partition].life, __ATOMIC_ACQUIRE);

	return life == NOBODY ? 0
			      : __atomic_load_n(&apply->lives[life].ignored_ms, __ATOMIC_RELAXED);
}

uint64_t copy_apply_all_answered_ms(const struct copy_apply *apply)
{
	uint32_t count = __atomic_load_n(&apply->source_count, __ATOMIC_RELAXED);
	uint64_t oldest_ms = UINT64_MAX;

	for (uint32_t i = 0; i < count; i++) {
		uint64_t ms = __atomic_load_n(&apply->statuses[i].answered_ms, __ATOMIC_RELAXED);

		if (ms < oldest_ms && __atomic_load_n(&apply->statuses[i].copies, __ATOMIC_RELAXED))
			oldest_ms = ms;
	}
	return oldest_ms;
}

struct answer_log *copy_apply_answers(struct copy_apply *apply, uint32_t partition)
{
	return &apply->taken[partition].answers;
}

uint8_t copy_apply_fullness(const struct copy_apply *apply)
{
	enum room_limit limit = apply->copy_count == 0
					? ROOM_NO_LIMIT
					: shard_find_limit(apply->shard, ROOM_FOR_WRITES);

	if (limit == ROOM_NO_LIMIT)
		return 0;
	return WIRE_COPIED_FULL | (shard_is_freeing(apply->shard) ? WIRE_COPIED_FREEING : 0) |
	       (limit == ROOM_INDEX || limit == ROOM_WORKER ? WIRE_COPIED_NO_NEW_KEYS : 0);
}

/* ---- sources ---- */

/* A lane whose copies have all ended, while its life still sends others; NULL: there is none. If that lane does go on, it is
 * ignored as any forgotten one is, and its owner begins another. A closed lane keeps its place, because it must never be answered again.
 */
static struct copy_source *find_abandoned(struct copy_apply *apply, uint64_t now_ms)
{
	for (uint32_t i = 0; i < apply->source_count; i++) {
		struct copy_source *source = &apply->sources[i];

		if (apply->statuses[i].copies == 0 && !source->is_closed &&
		    now_ms >= source->heard_ms + COPY_SOURCE_IDLE_MS)
			return source;
	}
	return NULL;
}

/* Of a life that is open; NULL: there are too many. */
static struct copy_source *find_source(struct copy_apply *apply, struct life *life, uint16_t port,
				       uint64_t now_ms)
{
	struct copy_source *place = NULL;

	for (uint32_t i = 0; i < apply->source_count; i++) {
		struct copy_source *source = &apply->sources[i];

		if (source->life == life && source->port == port)
			return source;
		if (!source->life || source->life->copies == 0)
			place = source;
	}
	if (!place && apply->source_count < apply->place_max)
		place = &apply->sources[__atomic_fetch_add(&apply->source_count, 1,
							   __ATOMIC_RELAXED)];
	if (!place)
		place = find_abandoned(apply, now_ms);
	if (!place) {
		core_count(apply->counters, COUNT_LANES_IN_FULL);
		return NULL;
	}
	memset(place, 0, offsetof(struct copy_source, pieces));
	place->life = life;
	place->port = port;
	return place;
}

static void renew_source(struct copy_source *source, uint32_t lane)
{
	struct life *life = source->life;
	uint16_t port = source->port;

	memset(source, 0, offsetof(struct copy_source, pieces));
	source->life = life;
	source->port = port;
	source->lane = lane;
}

/* ---- refusals ---- */

/* The owner knows of those up to 'answered'. */
static void forget_refusals(struct copy_source *source, uint64_t answered)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < source->refused_count; i++) {
		if (source->refused[i].number > answered)
			source->refused[kept++] = source->refused[i];
	}
	source->refused_count = kept;
}

/* There is a place: see copy_apply_take(). */
static void refuse(struct copy_apply *apply, uint64_t copy, uint16_t partition,
		   enum wire_refusal_reason reason)
{
	struct copy_source *source = apply->source;
	uint32_t i = 0;

	while (i < source->refused_count && source->refused[i].is.copy != copy)
		i++;
	if (i == source->refused_count) {
		source->refused[i].is = (struct wire_refusal){ copy, partition, (uint16_t)reason };
		source->refused_count++;
	}
	source->refused[i].number = source->number + 1;
}

/* A copy that was taken up to now. */
static void give_up(struct copy_apply *apply, uint16_t partition, enum wire_refusal_reason reason)
{
	refuse(apply, apply->taken[partition].copy, partition, reason);
	apply->taken[partition].is_refused = true;
}

/* ---- writing ---- */

/* Forgets the writes before 'from', and those of copies that were refused. */
static void drop_writes(struct copy_apply *apply, uint32_t from)
{
	uint32_t kept = 0;

	for (uint32_t i = from; i < apply->count; i++) {
		if (apply->taken[apply->writes[i].partition].is_refused)
			continue;
		apply->writes[kept] = apply->writes[i];
		apply->positions[kept++] = apply->positions[i];
	}
	apply->count = kept;
}

static bool may_wait(struct copy_source *source, uint64_t now_ms, uint32_t patience_ms)
{
	if (source->stuck_since_ms == 0)
		source->stuck_since_ms = now_ms;
	return now_ms < source->stuck_since_ms + patience_ms;
}

/* Whether the copy is a backup of a store that has all its items. Its owner stops writing when this node is full, so what still comes is bounded. */
static bool must_keep(const struct copy_apply *apply, uint16_t partition)
{
	const struct taken *taken = &apply->taken[partition];

	return taken->is_whole && taken->keeps_reserve && !shard_evicts(apply->shard);
}

/* Deals with write 'i', which has failed with 'status', and forgets those before it. False: it has to wait for memory. */
static bool handle_failure(struct copy_apply *apply, uint32_t i, enum status status)
{
	struct copy_source *source = apply->source;
	uint16_t partition = apply->writes[i].partition;
	bool is_kept = must_keep(apply, partition);

	if (is_kept && (status == STATUS_RETRY || status == STATUS_NO_SPACE))
		status = shard_copy_overdraw(apply->shard, &apply->writes[i]);
	if (status == STATUS_RETRY &&
	    may_wait(source, apply->now_ms, is_kept ? COPY_KEPT_PATIENCE_MS : COPY_PATIENCE_MS)) {
		source->done = apply->positions[i];
		return false;
	}
	source->stuck_since_ms = 0;
	if (status != STATUS_OK)
		give_up(apply, partition,
			status == STATUS_RETRY || status == STATUS_NO_SPACE ? WIRE_REFUSED_NO_SPACE
									    : WIRE_REFUSED_DIFFERS);
	drop_writes(apply, i + 1);
	return true;
}

/* Does what was gathered. False: it has to wait for memory. */
static bool write_all(struct copy_apply *apply)
{
	while (apply->count > 0) {
		enum status status;
		uint32_t done =
			shard_copy_writes(apply->shard, apply->writes, apply->count, &status);

		if (done > 0)
			apply->source->stuck_since_ms = 0;
		if (status == STATUS_OK)
			break;
		if (!handle_failure(apply, done, status))
			return false;
	}
	apply->count = 0;
	return true;
}

/* Not with &&: gcc would read both fields in one word, which has to wait until their stores are done. */
static bool is_stamped(const struct wire_copy_record *record)
{
	if (record->kind != WIRE_COPY_TOUCH)
		return record->kind == WIRE_COPY_PUT_STAMPED;
	return record->value_size == ITEM_STAMP_SIZE;
}

static struct copied_write *add_write(struct copy_apply *apply, uint16_t partition,
				      enum copied_kind kind, const struct wire_copy_record *record)
{
	static const uint8_t no_key[1];
	struct copied_write *write = &apply->writes[apply->count];
	bool has_key = record->key_size > 0;

	if (kind == COPIED_REMOVE)
		apply->taken[partition].answers.has_open_removal = true;
	else if (kind <= COPIED_FLUSH && !(record->flags & WIRE_COPY_PART))
		apply->taken[partition].answers.has_open_write = true;
	apply->positions[apply->count++] = apply->position;
	*write = (struct copied_write){
		.kind = kind,
		.partition = partition,
		.record = {
			.version = record->version,
			.expires_at_ms = record->expires_at_ms,
			.client_flags = record->client_flags,
			.key = has_key ? record->key : no_key,
			.key_size = has_key ? record->key_size : 1,
			.value = record->value,
			.value_size = record->value_size,
			.large = record->flags & ITEM_LARGE,
			.marks = record->marks & ITEM_MARKS,
			.is_stamped = is_stamped(record),
		},
	};
	return write;
}

/* ---- records ---- */

/* Each returns false when the record has to wait for memory; then nothing of it was done. */

static bool is_going_on(const struct copy_apply *apply, uint16_t partition,
			const struct wire_copy_record *record)
{
	const struct copy_source *source = apply->source;

	return source->piece_version == record->version &&
	       source->piece_copy == apply->taken[partition].copy;
}

static bool take_piece(struct copy_apply *apply, uint16_t partition,
		       const struct wire_copy_record *record)
{
	struct copy_source *source = apply->source;

	if (!write_all(apply)) /* the last value may still stand where this one comes */
		return false;
	if (!is_going_on(apply, partition, record))
		source->piece_size = 0;
	source->piece_copy = apply->taken[partition].copy;
	source->piece_version = record->version;
	if (source->piece_size + record->value_size > ITEM_BODY_SIZE_MAX) {
		give_up(apply, partition, WIRE_REFUSED_MALFORMED);
		return true;
	}
	memcpy(source->pieces + source->piece_size, record->value, record->value_size);
	source->piece_size += record->value_size;
	return true;
}

/* The end of a value whose beginning came in pieces. */
static bool take_last_piece(struct copy_apply *apply, uint16_t partition,
			    const struct wire_copy_record *record)
{
	struct copy_source *source = apply->source;
	struct copied_write *write;

	if (!is_going_on(apply, partition, record) ||
	    record_bare_size(source->piece_size + record->value_size, is_stamped(record)) >
		    VALUE_SIZE_MAX) {
		give_up(apply, partition, WIRE_REFUSED_DIFFERS);
		return true;
	}
	memcpy(source->pieces + source->piece_size, record->value, record->value_size);
	write = add_write(apply, partition, COPIED_PUT, record);
	write->record.value = source->pieces;
	write->record.value_size = (uint16_t)(source->piece_size + record->value_size);
	if (!write_all(apply))
		return false;
	source->piece_version = 0;
	return true;
}

static bool makes_sense(const struct wire_copy_record *record)
{
	uint32_t size = record_bare_size(record->value_size, is_stamped(record));
	struct large_manifest manifest;

	/* the last piece may have less than the stamp */
	if (record->key_size == 0 || record->key_size > KEY_SIZE_MAX ||
	    (size > VALUE_SIZE_MAX && !(record->flags & WIRE_COPY_CONTINUED)))
		return false;
	if (!(record->flags & WIRE_COPY_MANIFEST))
		return true;
	if (size != LARGE_MANIFEST_SIZE || (record->flags & WIRE_COPY_PART))
		return false;
	manifest = large_manifest_read(record->value);
	return large_manifest_is_valid(&manifest);
}

static bool take_put(struct copy_apply *apply, uint16_t partition,
		     const struct wire_copy_record *record)
{
	if (!makes_sense(record)) {
		give_up(apply, partition, WIRE_REFUSED_MALFORMED);
		return true;
	}
	if (!apply->taken[partition].is_whole && !copy_apply_has_room(apply, partition)) {
		give_up(apply, partition, WIRE_REFUSED_NO_SPACE);
		return true;
	}
	if (!apply->taken[partition].is_whole)
		shard_note_arrival(apply->shard);
	if (record->flags & WIRE_COPY_CONTINUED)
		return take_last_piece(apply, partition, record);
	add_write(apply, partition, COPIED_PUT, record);
	return true;
}

static bool take_keyed(struct copy_apply *apply, uint16_t partition, enum copied_kind kind,
		       const struct wire_copy_record *record)
{
	if (record->key_size > 0 && record->key_size <= KEY_SIZE_MAX &&
	    (record->value_size == 0 || is_stamped(record)))
		add_write(apply, partition, kind, record);
	else
		give_up(apply, partition, WIRE_REFUSED_MALFORMED);
	return true;
}

static bool take_parts(struct copy_apply *apply, uint16_t partition,
		       const struct wire_copy_record *record)
{
	struct copied_write *write;

	if (record->value_size != WIRE_COPY_PARTS_SIZE ||
	    wire_get_u32(record->value + 8) > UINT16_MAX) {
		give_up(apply, partition, WIRE_REFUSED_MALFORMED);
		return true;
	}
	write = add_write(apply, partition, COPIED_PARTS, record);
	write->part_id = wire_get_u64(record->value);
	write->part_count = wire_get_u32(record->value + 8);
	return true;
}

/* Compares the copy with its owner's partition at the same version. */
static bool take_check(struct copy_apply *apply, uint16_t partition,
		       const struct wire_copy_record *record)
{
	struct partition_stats stats;

	add_write(apply, partition, COPIED_MARK, record);
	if (!write_all(apply))
		return false;
	partition_stats(shard_partition(apply->shard, partition), &stats);
	if (!apply->taken[partition].is_refused &&
	    (record->value_size != WIRE_COPY_CHECK_SIZE ||
	     wire_get_u64(record->value) != stats.items ||
	     wire_get_u64(record->value + 8) != stats.digest))
		give_up(apply, partition, WIRE_REFUSED_DIFFERS);
	if (apply->taken[partition].is_refused)
		return true;
	apply->new_count -= !apply->taken[partition].is_whole;
	apply->taken[partition].is_whole = true;
	shard_end_merging(apply->shard, shard_partition(apply->shard, partition));
	answer_log_confirm(&apply->taken[partition].answers, apply->now_ms);
	return true;
}

static bool take_answer(struct copy_apply *apply, uint16_t partition,
			const struct wire_copy_record *record)
{
	if (record->value_size < sizeof(uint64_t) || record->flags >= WIRE_STATUS_COUNT) {
		give_up(apply, partition, WIRE_REFUSED_MALFORMED);
		return true;
	}
	answer_log_add(&apply->taken[partition].answers,
		       &(struct logged_answer){
			       .tag = wire_get_u64(record->value),
			       .version = record->version,
			       .told = record->value_size >= WIRE_COPY_ANSWER_CAS_SIZE
					       ? wire_get_u64(record->value + 16)
					       : record->version,
			       .number = record->value_size >= 2 * sizeof(uint64_t)
						 ? wire_get_u64(record->value + 8)
						 : 0,
			       .at_ms = apply->now_ms & WIRE_COPY_EXPIRY_MAX,
			       .status = record->flags,
		       });
	return true;
}

/* Makes the write of the record, and then its answer. */
static bool take_put_answered(struct copy_apply *apply, uint16_t partition,
			      struct wire_copy_record *record)
{
	if (record->value_size < WIRE_COPY_TAG_SIZE || record->flags != 0) {
		give_up(apply, partition, WIRE_REFUSED_MALFORMED);
		return true;
	}
	record->value_size = (uint16_t)(record->value_size - WIRE_COPY_TAG_SIZE);
	take_put(apply, partition, record); /* it waits only for a value in pieces */
	record->value += record->value_size;
	record->value_size = WIRE_COPY_TAG_SIZE;
	return apply->taken[partition].is_refused || take_answer(apply, partition, record);
}

static bool take_recalled(struct copy_apply *apply, uint16_t partition,
			  const struct wire_copy_record *record)
{
	struct recalled_write write = { .partition = partition };

	if (record->value_size != WIRE_COPY_RECALLED_SIZE || wire_get_u64(record->value) == 0 ||
	    wire_get_u32(record->value + 16) > RECALL_LIST_MS) {
		give_up(apply, partition, WIRE_REFUSED_MALFORMED);
		return true;
	}
	write.token = wire_get_u64(record->value);
	write.session_id = wire_get_u32(record->value + 8);
	write.sequence = wire_get_u32(record->value + 12);
	write.until_ms = apply->now_ms + wire_get_u32(record->value + 16);
	if (!recall_list_add(apply->recalled, &write, apply->now_ms)) {
		core_count(apply->counters, COUNT_RECALL_LIST_FULL);
		give_up(apply, partition, WIRE_REFUSED_NO_SPACE);
	}
	return true;
}

static bool take_record(struct copy_apply *apply, uint16_t partition,
			struct wire_copy_record *record)
{
	if (apply->count == SHARD_BATCH_MAX && !write_all(apply))
		return false;
	switch ((enum wire_copy_kind)record->kind) {
	case WIRE_COPY_PUT:
	case WIRE_COPY_PUT_STAMPED:
		return take_put(apply, partition, record);
	case WIRE_COPY_PUT_ANSWERED:
		return take_put_answered(apply, partition, record);
	case WIRE_COPY_TOUCH:
		return take_keyed(apply, partition, COPIED_TOUCH, record);
	case WIRE_COPY_REMOVE:
		return take_keyed(apply, partition, COPIED_REMOVE, record);
	case WIRE_COPY_FLUSH:
		add_write(apply, partition, COPIED_FLUSH, record);
		return true;
	case WIRE_COPY_PARTS:
		return take_parts(apply, partition, record);
	case WIRE_COPY_PIECE:
		return take_piece(apply, partition, record);
	case WIRE_COPY_CHECK:
		return take_check(apply, partition, record);
	case WIRE_COPY_ANSWER:
		return take_answer(apply, partition, record);
	case WIRE_COPY_RECALLED:
		return take_recalled(apply, partition, record);
	case WIRE_COPY_USE:
		return take_keyed(apply, partition, COPIED_USE, record);
	}
	give_up(apply, partition, WIRE_REFUSED_MALFORMED);
	return true;
}

/* ---- datagrams ---- */

static bool is_taken(const struct copy_apply *apply, const struct wire_copy_section *section)
{
	const struct taken *taken;

	if (section->partition >= apply->partition_count || section->copy == 0)
		return false;
	taken = &apply->taken[section->partition];
	return taken->copy == section->copy && &apply->lives[taken->life] == apply->source->life;
}

/* Whether the next record is for the copy, which takes it, and was not done before. */
static bool is_wanted(const struct copy_apply *apply, const struct wire_copy_section *section)
{
	return apply->position >= apply->source->done && is_taken(apply, section) &&
	       !apply->taken[section->partition].is_refused;
}

/* Returns the byte behind the section; NULL: it makes no sense, or has to wait. */
static const uint8_t *take_section(struct copy_apply *apply, const uint8_t *at, const uint8_t *end)
{
	struct wire_copy_section section;
	struct wire_copy_record record;

	at = wire_copy_section_read(at, end, &section);
	for (uint32_t i = 0; at && i < section.record_count; i++, apply->position++) {
		at = wire_copy_record_read(at, end, &record);
		if (at && is_wanted(apply, &section) &&
		    !take_record(apply, section.partition, &record))
			return NULL;
	}
	if (at && (!is_taken(apply, &section) || apply->taken[section.partition].is_refused))
		refuse(apply, section.copy, section.partition, WIRE_REFUSED_UNKNOWN);
	else if (at)
		set_source(apply, &apply->taken[section.partition],
			   (uint16_t)(apply->source - apply->sources));
	return at;
}

/* Does a COPY, or the rest of it. False: it is not done yet, and has to come again. One that makes no sense is never done. */
static bool take_copy(struct copy_apply *apply, const uint8_t *at, const uint8_t *end)
{
	uint32_t sections = 0;

	apply->position = 0;
	apply->count = 0;
	while (at && at < end && sections++ < WIRE_COPY_SECTIONS_MAX)
		at = take_section(apply, at, end);
	if (at != end || !write_all(apply))
		return false;
	apply->source->done = 0;
	return true;
}

static struct copy_source *ignore(struct life *life, uint64_t now_ms)
{
	__atomic_store_n(&life->ignored_ms, now_ms, __ATOMIC_RELAXED);
	return NULL;
}

struct copy_source *copy_apply_take(struct copy_apply *apply, struct copy_life is, uint16_t port,
				    const uint8_t *body, size_t size, uint64_t now_ms)
{
	const struct wire_copy_head head = wire_copy_head_read(body);
	struct life *life = is.token == 0 ? NULL : find_life(apply, is);
	struct copy_source *source;

	if (!life)
		return NULL;
	if (!life->is_open)
		return ignore(life, now_ms);
	source = find_source(apply, life, port, now_ms);
	if (!source)
		return ignore(life, now_ms);
	if (head.lane < source->lane)
		return NULL;
	if (head.lane > source->lane)
		renew_source(source, head.lane);
	if (source->is_closed)
		return ignore(life, now_ms);
	if (head.answered > source->number) /* this end has forgotten the lane */
		return ignore(life, now_ms);
	forget_refusals(source, head.answered);
	source->has_double |= head.number <= source->number;
	apply->source = source;
	apply->now_ms = source->heard_ms = now_ms;
	source->has_gap |= head.number > source->number + 1;
	if (head.number != source->number + 1 ||
	    source->refused_count + WIRE_COPY_SECTIONS_MAX > WIRE_REFUSALS_MAX ||
	    !take_copy(apply, body + WIRE_COPY_HEAD_SIZE, body + size))
		return source;
	source->number = head.number;
	__atomic_store_n(&apply->statuses[source - apply->sources].answered_ms, now_ms,
			 __ATOMIC_RELAXED);
	__atomic_store_n(&life->answered_ms, now_ms, __ATOMIC_RELAXED);
	if (head.clock_ms > life->clock_ms)
		life->clock_ms = head.clock_ms;
	return source;
}

static uint64_t mean_copy_bytes(const struct copy_apply *apply, const struct life *life)
{
	uint64_t bytes = 0;

	for (uint32_t i = 0; i < apply->partition_count; i++) {
		struct partition_stats stats;

		if (apply->taken[i].life != life - apply->lives)
			continue;
		partition_stats(shard_partition(apply->shard, i), &stats);
		bytes += stats.item_bytes;
	}
	return life->copies > 0 ? bytes / life->copies : 0;
}

/* Whether the copies of the life take more than their share of a full shard. */
static bool is_crowding(const struct copy_apply *apply, struct life *life, uint64_t now_ms)
{
	if (!shard_is_full(apply->shard))
		return false;
	if (now_ms >= life->weighed_ms + WEIGH_MS) {
		uint64_t owned = shard_mean_owned_bytes(apply->shard);

		life->is_crowding = mean_copy_bytes(apply, life) > owned + owned / CROWDING_SHARE;
		life->weighed_ms = now_ms;
	}
	return life->is_crowding;
}

void copy_apply_answer(struct copy_apply *apply, struct copy_source *source,
		       struct wire_copied *copied, uint64_t now_ms)
{
	copied->number = source->number;
	copied->lane = source->lane;
	copied->flags = (source->has_gap ? WIRE_COPIED_GAP : 0) |
			(source->has_double ? WIRE_COPIED_DOUBLE : 0) | WIRE_COPIED_JOINS;
	if (shard_evicts(apply->shard))
		copied->flags |= WIRE_COPIED_EVICTS;
	source->has_double = false;
	if (is_crowding(apply, source->life, now_ms))
		copied->flags |= WIRE_COPIED_CROWDED;
	copied->flags |= copy_apply_fullness(apply);
	copied->refusal_count = (uint8_t)source->refused_count;
	for (uint32_t i = 0; i < source->refused_count; i++)
		copied->refusals[i] = source->refused[i].is;
	source->has_gap = false;
}
