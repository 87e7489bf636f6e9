/* SPDX-License-Identifier: BSD-3-Clause */
/* Turns the records of one COPY into writes of the shard, and refuses the copies that cannot go on.
 * A repeated COPY resumes at the record that found no memory.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#include "dataplane/replication/replication_records.h"

#include <assert.h>
#include <rte_branch_prediction.h>
#include <rte_common.h>
#include <string.h>

#include "dataplane/replication/replication_apply_state.h"
#include "storage/large_value.h"
#include "storage/partition_databases.h"

static_assert((int)WIRE_COPY_PART == ITEM_PART && (int)WIRE_COPY_MANIFEST == ITEM_MANIFEST,
	      "flags of items go on the wire as they are");
static_assert((int)WIRE_COPY_USED == ITEM_USED && (int)WIRE_COPY_VISITED == ITEM_VISITED,
	      "so do their marks");

/* ---- refusals ---- */

/* Notes a refusal for the next acknowledgement. replication_apply_take() has ensured room for it.
 */
static void refuse(struct replication_apply *apply, uint64_t copy, uint16_t partition,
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

/* Refuses the copy that the partition has been receiving. */
static void give_up(struct replication_apply *apply, uint16_t partition,
		    enum wire_refusal_reason reason)
{
	if (reason == WIRE_REFUSED_NO_SPACE)
		taken_note_starved(&apply->taken[partition]);
	refuse(apply, apply->taken[partition].copy, partition, reason);
	apply->taken[partition].is_refused = true;
}

/* ---- writing ---- */

/* Forgets the writes before 'from', and those of copies that were refused. */
static void drop_writes(struct replication_apply *apply, uint32_t from)
{
	uint32_t kept = 0;

	for (uint32_t i = from; i < apply->count; i++) {
		if (apply->taken[apply->writes[i].partition].is_refused)
			continue;
		apply->writes[kept] = apply->writes[i];
		apply->places[kept++] = apply->places[i];
	}
	apply->count = kept;
}

/* A long pause between two attempts counts only in part, because the node may not have run, or its clock may have jumped. */
static bool may_wait(struct copy_source *source, uint64_t now_ms, uint32_t patience_ms)
{
	if (source->stuck_since_ms == 0)
		source->stuck_since_ms = now_ms;
	else if (now_ms > source->tried_ms + COPY_PAUSE_MS_MAX)
		source->stuck_since_ms += now_ms - source->tried_ms - COPY_PAUSE_MS_MAX;
	source->tried_ms = now_ms;
	return now_ms < source->stuck_since_ms + patience_ms;
}

/* Returns whether the copy is a verified backup on a node that does not evict, and so may overdraw
 * memory. The excess is bounded, because the owner stops writing when this node is full.
 */
static bool must_keep(const struct replication_apply *apply, uint16_t partition)
{
	const struct taken *taken = &apply->taken[partition];

	return taken->is_whole && taken->keeps_reserve && !shard_evicts(apply->shard);
}

/* Handles the failure of gathered write 'i': stores it by overdrawing memory, lets it wait, or
 * refuses its copy. Returns false if it waits for memory.
 */
static bool handle_failure(struct replication_apply *apply, uint32_t i, enum status status)
{
	struct copy_source *source = apply->source;
	uint16_t partition = apply->writes[i].partition;
	bool is_kept = must_keep(apply, partition);

	if (is_kept && (status == STATUS_RETRY || status == STATUS_NO_SPACE))
		status = shard_copy_overdraw(apply->shard, &apply->writes[i]);
	if (status == STATUS_RETRY &&
	    may_wait(source, apply->now_ms, is_kept ? COPY_KEPT_PATIENCE_MS : COPY_PATIENCE_MS)) {
		source->number = apply->places[i].number - 1;
		source->done = apply->places[i].position;
		apply->count = 0;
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

bool replication_records_write(struct replication_apply *apply)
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

/* Returns whether the record carries extended metadata. It avoids &&, with which gcc would load
 * both fields as one word and stall on their pending stores.
 */
static bool has_xmeta(const struct wire_copy_record *record)
{
	if (record->kind != WIRE_COPY_TOUCH)
		return record->kind == WIRE_COPY_PUT_XMETA;
	return record->value_size == ITEM_XMETA_SIZE;
}

/* Notes that the owner's answer to the record is outstanding, if a request may have caused it. */
static __rte_always_inline void await_answer(struct replication_apply *apply, uint16_t partition,
					     enum copied_kind kind,
					     const struct wire_copy_record *record)
{
	struct answer_log *log = &apply->taken[partition].answers;

	if ((kind == COPIED_REMOVE || kind == COPIED_FLUSH) && (record->marks & WIRE_COPY_UNASKED))
		return;
	if (kind == COPIED_REMOVE)
		log->open_removal_ms = apply->steady_ms;
	else if (kind <= COPIED_DATABASE_FLUSH && !(record->flags & WIRE_COPY_PART))
		log->open_write_ms = apply->steady_ms;
}

static __rte_always_inline struct copied_write *add_write(struct replication_apply *apply,
							  uint16_t partition, enum copied_kind kind,
							  const struct wire_copy_record *record)
{
	static const uint8_t no_key[1];
	struct copied_write *write = &apply->writes[apply->count];
	bool has_key = record->key_size > 0;

	await_answer(apply, partition, kind, record);
	apply->places[apply->count++] =
		(struct record_place){ apply->source->number + 1, apply->position };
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
			.has_xmeta = has_xmeta(record),
		},
	};
	return write;
}

/* ---- records: take_*() returns false if the record has to wait for memory ---- */

/* Returns whether the record continues the value that is being assembled from pieces. */

static bool is_going_on(const struct replication_apply *apply, uint16_t partition,
			const struct wire_copy_record *record)
{
	const struct copy_source *source = apply->source;

	return source->piece_version == record->version &&
	       source->piece_copy == apply->taken[partition].copy;
}

static bool take_piece(struct replication_apply *apply, uint16_t partition,
		       const struct wire_copy_record *record)
{
	struct copy_source *source = apply->source;

	/* A gathered write may still point into 'pieces', so apply those first. */
	if (!replication_records_write(apply))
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

/* Completes a value whose beginning came in pieces, and stores it. */
static bool take_last_piece(struct replication_apply *apply, uint16_t partition,
			    const struct wire_copy_record *record)
{
	struct copy_source *source = apply->source;
	struct copied_write *write;

	if (!is_going_on(apply, partition, record) ||
	    record_bare_size(source->piece_size + record->value_size, has_xmeta(record)) >
		    VALUE_SIZE_MAX) {
		give_up(apply, partition, WIRE_REFUSED_DIFFERS);
		return true;
	}
	memcpy(source->pieces + source->piece_size, record->value, record->value_size);
	write = add_write(apply, partition, COPIED_PUT, record);
	write->record.value = source->pieces;
	write->record.value_size = (uint16_t)(source->piece_size + record->value_size);
	if (!replication_records_write(apply))
		return false;
	source->piece_version = 0;
	return true;
}

static __rte_always_inline bool makes_sense(const struct wire_copy_record *record)
{
	uint32_t size = record_bare_size(record->value_size, has_xmeta(record));
	struct large_manifest manifest;

	/* The last piece of a split value may be shorter than the extended metadata, so its 'size'
	 * is not checked here.
	 */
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

static __rte_always_inline bool take_put(struct replication_apply *apply, uint16_t partition,
					 const struct wire_copy_record *record)
{
	if (!makes_sense(record)) {
		give_up(apply, partition, WIRE_REFUSED_MALFORMED);
		return true;
	}
	if (!apply->taken[partition].is_whole && !taken_has_room(apply, partition)) {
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

/* Takes the only record of a COPY whose value was decrypted straight into a new item. */
static bool take_blank(struct replication_apply *apply, uint16_t partition,
		       struct wire_copy_record record)
{
	const uint32_t index = apply->count;

	assert(record.flags == WIRE_COPY_PART && record.value_size == LARGE_PART_SIZE);
	record.value = item_value(*apply->blank);
	take_put(apply, partition, &record);
	if (apply->count > index)
		apply->writes[index].blank = apply->blank;
	return true;
}

static bool take_keyed(struct replication_apply *apply, uint16_t partition, enum copied_kind kind,
		       const struct wire_copy_record *record)
{
	if (record->key_size > 0 && record->key_size <= KEY_SIZE_MAX &&
	    (record->value_size == 0 || has_xmeta(record)))
		add_write(apply, partition, kind, record);
	else
		give_up(apply, partition, WIRE_REFUSED_MALFORMED);
	return true;
}

static bool take_parts(struct replication_apply *apply, uint16_t partition,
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
static bool take_check(struct replication_apply *apply, uint16_t partition,
		       const struct wire_copy_record *record)
{
	struct partition_stats stats;

	add_write(apply, partition, COPIED_MARK, record);
	if (!replication_records_write(apply))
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
	if (record->marks & WIRE_COPY_SWEPT)
		partition_note_swept(shard_partition(apply->shard, partition));
	shard_end_merging(apply->shard, shard_partition(apply->shard, partition));
	answer_log_confirm(&apply->taken[partition].answers, apply->steady_ms);
	return true;
}

/* Returns the highest version among the partition's writes that are batched but not stored yet, or
 * 0. An answer without a version, such as NOT_FOUND, is valid only if those succeed.
 */
static uint64_t version_gathered(const struct replication_apply *apply, uint16_t partition)
{
	uint64_t version = 0;

	for (uint32_t i = 0; i < apply->count; i++) {
		if (apply->writes[i].partition == partition)
			version = RTE_MAX(version, apply->writes[i].record.version);
	}
	return version;
}

static __rte_always_inline bool take_answer(struct replication_apply *apply, uint16_t partition,
					    const struct wire_copy_record *record)
{
	if (record->value_size < sizeof(uint64_t) || record->flags >= WIRE_STATUS_COUNT) {
		give_up(apply, partition, WIRE_REFUSED_MALFORMED);
		return true;
	}
	answer_log_add(&apply->taken[partition].answers,
		       &(struct logged_answer){
			       .tag = wire_get_u64(record->value),
			       .version = likely(record->version != 0)
						  ? record->version
						  : version_gathered(apply, partition),
			       .told = record->value_size >= WIRE_COPY_ANSWER_CAS_SIZE
					       ? wire_get_u64(record->value + 16)
					       : record->version,
			       .number = record->value_size >= 2 * sizeof(uint64_t)
						 ? wire_get_u64(record->value + 8)
						 : 0,
			       .at_ms = apply->steady_ms & WIRE_COPY_EXPIRY_MAX,
			       .status = record->flags,
		       });
	return true;
}

/* Applies a PUT_ANSWERED record: batches its write, and logs the owner's answer to that write. */
static __rte_always_inline bool take_put_answered(struct replication_apply *apply,
						  uint16_t partition,
						  struct wire_copy_record record)
{
	if (record.value_size < WIRE_COPY_TAG_SIZE || record.flags != 0) {
		give_up(apply, partition, WIRE_REFUSED_MALFORMED);
		return true;
	}
	record.value_size = (uint16_t)(record.value_size - WIRE_COPY_TAG_SIZE);
	/* This cannot fail: only a value in pieces waits for memory. */
	take_put(apply, partition, &record);
	record.value += record.value_size;
	record.value_size = WIRE_COPY_TAG_SIZE;
	return apply->taken[partition].is_refused || take_answer(apply, partition, &record);
}

static bool take_queried(struct replication_apply *apply, uint16_t partition,
			 const struct wire_copy_record *record)
{
	struct queried_write write = { .partition = partition };

	if (record->value_size != WIRE_COPY_RECALLED_SIZE || wire_get_u64(record->value) == 0 ||
	    wire_get_u32(record->value + 16) > QUERY_LIST_MS) {
		give_up(apply, partition, WIRE_REFUSED_MALFORMED);
		return true;
	}
	write.token = wire_get_u64(record->value);
	write.session_id = wire_get_u32(record->value + 8);
	write.sequence = wire_get_u32(record->value + 12);
	write.until_ms = apply->steady_ms + wire_get_u32(record->value + 16);
	if (!query_list_add(apply->queried, &write, apply->now_ms, apply->steady_ms)) {
		core_count(apply->counters, COUNT_RECALL_LIST_FULL);
		give_up(apply, partition, WIRE_REFUSED_NO_SPACE);
	}
	return true;
}

/* Takes any record but a PUT_ANSWERED. It parses the record again, so that the caller's copy can
 * stay in registers.
 */
static __rte_noinline bool take_other(struct replication_apply *apply, uint16_t partition,
				      const uint8_t *at, const uint8_t *end)
{
	struct wire_copy_record read;
	const struct wire_copy_record *record = &read;

	if (!wire_copy_record_read(at, end, &read))
		return false;
	switch ((enum wire_copy_kind)record->kind) {
	case WIRE_COPY_PUT:
	case WIRE_COPY_PUT_XMETA:
		return apply->blank ? take_blank(apply, partition, read)
				    : take_put(apply, partition, record);
	case WIRE_COPY_TOUCH:
		return take_keyed(apply, partition, COPIED_TOUCH, record);
	case WIRE_COPY_REMOVE:
		return take_keyed(apply, partition, COPIED_REMOVE, record);
	case WIRE_COPY_FLUSH:
		add_write(apply, partition, COPIED_FLUSH, record);
		return true;
	case WIRE_COPY_DATABASE_FLUSH:
		if (record->value_size != 1 || record->value[0] >= DATABASE_COUNT)
			break;
		add_write(apply, partition, COPIED_DATABASE_FLUSH, record);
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
		return take_queried(apply, partition, record);
	case WIRE_COPY_USE:
		return take_keyed(apply, partition, COPIED_USE, record);
	case WIRE_COPY_PUT_ANSWERED: /* take_record() does it */
		break;
	}
	give_up(apply, partition, WIRE_REFUSED_MALFORMED);
	return true;
}

/* Parses the record at 'at', and applies it if 'is_wanted'. Returns the byte behind it, or NULL if
 * it is malformed or must wait for memory.
 */
static __rte_always_inline const uint8_t *take_record(struct replication_apply *apply,
						      uint16_t partition, const uint8_t *at,
						      const uint8_t *end, bool is_wanted)
{
	struct wire_copy_record record;
	const uint8_t *next;

	if (unlikely(apply->count == SHARD_BATCH_MAX) && !replication_records_write(apply))
		return NULL;
	next = wire_copy_record_read(at, end, &record);
	if (unlikely(!next || !is_wanted || apply->taken[partition].is_refused))
		return next;
	if (likely(record.kind == WIRE_COPY_PUT_ANSWERED))
		return take_put_answered(apply, partition, record) ? next : NULL;
	return take_other(apply, partition, at, next) ? next : NULL;
}

/* ---- sections ---- */

static bool is_taken(const struct replication_apply *apply, const struct wire_copy_section *section)
{
	const struct taken *taken;

	if (section->partition >= apply->partition_count || section->copy == 0)
		return false;
	taken = &apply->taken[section->partition];
	return taken->copy == section->copy &&
	       &apply->instances[taken->instance] == apply->source->instance;
}

/* Applies the section at 'at', which has the records of one copy. Returns the byte behind it, or
 * NULL if it is malformed or must wait for memory.
 */
static const uint8_t *take_section(struct replication_apply *apply, const uint8_t *at,
				   const uint8_t *end)
{
	struct wire_copy_section section;
	bool is_wanted;

	at = wire_copy_section_read(at, end, &section);
	is_wanted = at && is_taken(apply, &section);
	for (uint32_t i = 0; at && i < section.record_count; i++, apply->position++)
		at = take_record(apply, section.partition, at, end,
				 is_wanted && apply->position >= apply->source->done);
	if (at && (!is_wanted || apply->taken[section.partition].is_refused))
		refuse(apply, section.copy, section.partition, WIRE_REFUSED_UNKNOWN);
	else if (at)
		set_source(apply, &apply->taken[section.partition],
			   (uint16_t)(apply->source - apply->sources));
	return at;
}

bool replication_records_take(struct replication_apply *apply, const uint8_t *at,
			      const uint8_t *end)
{
	uint32_t sections = 0;

	apply->position = 0;
	while (at && at < end && sections++ < WIRE_COPY_SECTIONS_MAX)
		at = take_section(apply, at, end);
	if (at == end) {
		apply->source->done = 0;
		return true;
	}
	while (apply->count > 0 && apply->places[apply->count - 1].number > apply->source->number)
		apply->count--;
	return false;
}
