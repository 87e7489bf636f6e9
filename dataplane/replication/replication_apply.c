/* SPDX-License-Identifier: BSD-3-Clause */
/* Tracks a worker's incoming copies, with their senders and streams. It accepts a stream's COPY
 * datagrams only in order, and acknowledges only applied ones.
 *
 * Thread safety: the worker runs this, except where the header says otherwise.
 */
#include "dataplane/replication/replication_apply.h"

#include <assert.h>
#include <rte_common.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/replication/replication_apply_state.h"

/* A worker's answer logs keep at most so many answers in total, and for one partition. */
#define ANSWERS_MAX (1u << 18)
#define PARTITION_ANSWERS_MAX 4096u
/* A full cache compares partition sizes every WEIGH_MS. It asks an owner to evict if that owner's
 * copies exceed its own partitions by 1/CROWDING_SHARE.
 */
#define WEIGH_MS 4u
#define CROWDING_SHARE 4u
/* At a full cache, a new copy pauses until its sender has evicted 1/AWAITED_SHARE of the bytes of
 * its copies here.
 */
#define AWAITED_SHARE 32u

static_assert(WIRE_COPY_SECTIONS_MAX <= WIRE_REFUSALS_MAX, "all copies of a COPY may be refused");
static_assert(PARTITION_COUNT_MAX + COPY_SOURCES_SPARE <= NOBODY, "places have numbers of 16 bits");

uint64_t replication_apply_bytes_max(void)
{
	return sizeof(struct replication_apply) + COPY_SOURCES_SPARE * sizeof(struct copy_source) +
	       ANSWERS_MAX * sizeof(struct logged_answer);
}

uint64_t replication_apply_bytes_beyond(const struct replication_apply *apply)
{
	uint32_t count = __atomic_load_n(&apply->source_count, __ATOMIC_RELAXED);

	return (RTE_MAX(count, COPY_SOURCES_SPARE) - COPY_SOURCES_SPARE) *
	       sizeof(struct copy_source);
}

struct replication_apply *replication_apply_create(struct shard *shard, struct query_list *queried,
						   struct core_counters *counters,
						   uint32_t partition_count, uint32_t worker_count)
{
	uint32_t own_max = (partition_count + worker_count - 1) / worker_count;
	struct replication_apply *apply = calloc(1, sizeof(*apply));
	uint32_t answer_count = PARTITION_ANSWERS_MAX;

	if (!apply)
		return NULL;
	apply->taken = calloc(partition_count, sizeof(*apply->taken));
	while (answer_count * own_max > ANSWERS_MAX)
		answer_count /= 2;
	apply->answers = malloc((size_t)own_max * answer_count * sizeof(*apply->answers));
	apply->place_max = own_max + COPY_SOURCES_SPARE;
	apply->instances = calloc(apply->place_max, sizeof(*apply->instances));
	apply->sources = malloc(apply->place_max * sizeof(*apply->sources));
	apply->statuses = calloc(apply->place_max, sizeof(*apply->statuses));
	if (!apply->taken || !apply->answers || !apply->instances || !apply->sources ||
	    !apply->statuses) {
		replication_apply_destroy(apply);
		return NULL;
	}
	for (uint32_t i = 0; i < partition_count; i++) {
		apply->taken[i].instance = apply->taken[i].source = NOBODY;
		answer_log_init(&apply->taken[i].answers,
				apply->answers + (size_t)(i / worker_count) * answer_count,
				answer_count);
	}
	apply->shard = shard;
	apply->queried = queried;
	apply->counters = counters;
	apply->partition_count = partition_count;
	return apply;
}

void replication_apply_destroy(struct replication_apply *apply)
{
	if (!apply)
		return;
	free(apply->taken);
	free(apply->answers);
	free(apply->instances);
	free(apply->sources);
	free(apply->statuses);
	free(apply);
}

/* ---- instances ---- */

static bool is_same(struct copy_instance a, struct copy_instance b)
{
	return a.token == b.token && a.ipv4 == b.ipv4;
}

static struct instance *find_instance(struct replication_apply *apply,
				      struct copy_instance instance)
{
	for (uint32_t i = 0; i < apply->instance_count; i++) {
		if (is_same(apply->instances[i].is, instance))
			return &apply->instances[i];
	}
	return NULL;
}

static void forget_instance(struct replication_apply *apply, struct instance *instance)
{
	assert(instance->copies == 0);
	for (uint32_t i = 0; i < apply->source_count; i++) {
		if (apply->sources[i].instance == instance)
			apply->sources[i].instance = NULL;
	}
	*instance = (struct instance){ 0 };
}

/* Finds or adds the instance, reusing the entry of one without copies. NULL: the table is full. */
static struct instance *meet_instance(struct replication_apply *apply, struct copy_instance is)
{
	struct instance *instance = find_instance(apply, is);

	for (uint32_t i = 0; i < apply->instance_count && !instance; i++) {
		if (apply->instances[i].copies == 0)
			instance = &apply->instances[i];
	}
	if (!instance && apply->instance_count < apply->place_max)
		instance = &apply->instances[apply->instance_count++];
	if (!instance || is_same(instance->is, is))
		return instance;
	forget_instance(apply, instance);
	instance->is = is;
	return instance;
}

bool replication_apply_begin(struct replication_apply *apply, uint32_t partition, uint64_t copy,
			     struct copy_instance is, bool keeps_reserve)
{
	struct instance *instance;

	assert(partition < apply->partition_count);
	replication_apply_end(apply, partition);
	instance = meet_instance(apply, is);
	if (!instance) {
		core_count(apply->counters, COUNT_LANES_IN_FULL);
		return false;
	}
	instance->is_open = true;
	instance->copies++;
	apply->copy_count++;
	apply->new_count++;
	apply->taken[partition].keeps_reserve = keeps_reserve;
	apply->taken[partition].is_refill = false;
	apply->taken[partition].copy = copy;
	apply->taken[partition].is_refused = false;
	apply->taken[partition].is_whole = false;
	__atomic_store_n(&apply->taken[partition].instance, (uint16_t)(instance - apply->instances),
			 __ATOMIC_RELEASE);
	return true;
}

bool replication_apply_takes(const struct replication_apply *apply, uint32_t partition)
{
	return apply->taken[partition].copy != 0 && !apply->taken[partition].is_refused;
}

void replication_apply_refill(struct replication_apply *apply, uint32_t partition)
{
	assert(replication_apply_takes(apply, partition) && !apply->taken[partition].is_whole);
	apply->taken[partition].is_refill = true;
}

bool replication_apply_has_room(const struct replication_apply *apply, uint32_t partition)
{
	return taken_has_room(apply, partition);
}

uint32_t replication_apply_new_count(const struct replication_apply *apply)
{
	return apply->new_count;
}

void replication_apply_stop(struct replication_apply *apply, uint32_t partition)
{
	apply->taken[partition].is_refused = true;
}

/* Closes all present streams from the partition's owner. They stay closed even if that node sends a
 * new copy, because it may not know yet that it has lost the partition.
 */
void replication_apply_close(struct replication_apply *apply, uint32_t partition)
{
	struct instance *instance;

	if (apply->taken[partition].instance == NOBODY)
		return;
	replication_apply_stop(apply, partition);
	instance = &apply->instances[apply->taken[partition].instance];
	instance->is_open = false;
	for (uint32_t i = 0; i < apply->source_count; i++)
		apply->sources[i].is_closed |= apply->sources[i].instance == instance;
}

bool replication_apply_is_whole(const struct replication_apply *apply, uint32_t partition)
{
	return apply->taken[partition].is_whole;
}

uint64_t replication_apply_end(struct replication_apply *apply, uint32_t partition)
{
	struct taken *taken = &apply->taken[partition];
	struct instance *instance;

	if (taken->instance == NOBODY)
		return 0;
	instance = &apply->instances[taken->instance];
	assert(instance->copies > 0 && apply->copy_count > 0);
	instance->copies--;
	set_source(apply, taken, NOBODY);
	apply->copy_count--;
	apply->new_count -= !taken->is_whole;
	answer_log_close(&taken->answers,
			 partition_version(shard_partition(apply->shard, partition)));
	taken->copy = 0;
	__atomic_store_n(&taken->instance, NOBODY, __ATOMIC_RELAXED);
	return instance->clock_ms;
}

uint64_t replication_apply_answered_ms(const struct replication_apply *apply, uint32_t partition)
{
	uint16_t instance = __atomic_load_n(&apply->taken[partition].instance, __ATOMIC_ACQUIRE);
	uint16_t source = __atomic_load_n(&apply->taken[partition].source, __ATOMIC_RELAXED);

	if (instance == NOBODY)
		return 0;
	return __atomic_load_n(source == NOBODY ? &apply->instances[instance].answered_ms
						: &apply->statuses[source].answered_ms,
			       __ATOMIC_RELAXED);
}

uint64_t replication_apply_ignored_ms(const struct replication_apply *apply, uint32_t partition)
{
	uint16_t instance = __atomic_load_n(&apply->taken[partition].instance, __ATOMIC_ACQUIRE);

	return instance == NOBODY
		       ? 0
		       : __atomic_load_n(&apply->instances[instance].ignored_ms, __ATOMIC_RELAXED);
}

void replication_apply_note_starved(struct replication_apply *apply, uint32_t partition)
{
	taken_note_starved(&apply->taken[partition]);
}

uint64_t replication_apply_starved(const struct replication_apply *apply, uint32_t partition)
{
	return __atomic_load_n(&apply->taken[partition].starved_copy, __ATOMIC_RELAXED);
}

uint64_t replication_apply_all_answered_ms(const struct replication_apply *apply)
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

struct answer_log *replication_apply_answers(struct replication_apply *apply, uint32_t partition)
{
	return &apply->taken[partition].answers;
}

uint8_t replication_apply_fullness(const struct replication_apply *apply)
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

/* Returns an idle incoming stream without copies, whose entry may be reused, or NULL. If its sender
 * does go on, it is ignored and begins another stream. A closed stream keeps its entry, because it
 * must never be answered again.
 */
static struct copy_source *find_abandoned(struct replication_apply *apply, uint64_t now_ms)
{
	for (uint32_t i = 0; i < apply->source_count; i++) {
		struct copy_source *source = &apply->sources[i];

		if (apply->statuses[i].copies == 0 && !source->is_closed &&
		    now_ms >= source->heard_ms + COPY_SOURCE_IDLE_MS)
			return source;
	}
	return NULL;
}

/* Finds or adds the stream from 'port' of an open instance. NULL: there are too many streams. */
static struct copy_source *find_source(struct replication_apply *apply, struct instance *instance,
				       uint16_t port, uint64_t now_ms)
{
	struct copy_source *place = NULL;

	for (uint32_t i = 0; i < apply->source_count; i++) {
		struct copy_source *source = &apply->sources[i];

		if (source->instance == instance && source->port == port)
			return source;
		if (!source->instance || source->instance->copies == 0)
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
	place->instance = instance;
	place->port = port;
	return place;
}

static void renew_source(struct copy_source *source, uint32_t stream)
{
	struct instance *instance = source->instance;
	uint16_t port = source->port;

	memset(source, 0, offsetof(struct copy_source, pieces));
	source->instance = instance;
	source->port = port;
	source->stream = stream;
}

/* Drops the refusals that the owner has seen, which are those of COPYs up to 'answered'. */
static void forget_refusals(struct copy_source *source, uint64_t answered)
{
	uint32_t kept = 0;

	for (uint32_t i = 0; i < source->refused_count; i++) {
		if (source->refused[i].number > answered)
			source->refused[kept++] = source->refused[i];
	}
	source->refused_count = kept;
}

/* ---- datagrams ---- */

static struct copy_source *ignore(struct instance *instance, uint64_t now_ms)
{
	__atomic_store_n(&instance->ignored_ms, now_ms, __ATOMIC_RELAXED);
	return NULL;
}

/* Returns whether the stream's list of refusals has room even if all gathered writes and all
 * sections of one more COPY datagram are refused.
 */
static bool has_room_to_refuse(const struct replication_apply *apply,
			       const struct copy_source *source)
{
	return source->refused_count + apply->count + WIRE_COPY_SECTIONS_MAX <= WIRE_REFUSALS_MAX;
}

/* Dates the stream's refusals back to the last applied COPY datagram, so that the owner can confirm
 * them all. Otherwise a full list of refusals would stop the stream for ever.
 */
static void let_refusals_end(struct copy_source *source)
{
	for (uint32_t i = 0; i < source->refused_count; i++)
		source->refused[i].number = RTE_MIN(source->refused[i].number, source->number);
}

void replication_apply_finish(struct replication_apply *apply)
{
	struct copy_source *source = apply->source;

	if (!source)
		return;
	replication_records_write(apply);
	apply->source = NULL;
	if (!has_room_to_refuse(apply, source))
		let_refusals_end(source);
	if (source->number == apply->number_before)
		return;
	__atomic_store_n(&apply->statuses[source - apply->sources].answered_ms, apply->now_ms,
			 __ATOMIC_RELAXED);
	__atomic_store_n(&source->instance->answered_ms, apply->now_ms, __ATOMIC_RELAXED);
}

/* Returns whether 'head' is of the next datagram of the stream whose writes are being gathered, so
 * that its writes may join that batch.
 */
static bool follows(const struct replication_apply *apply, const struct instance *instance,
		    uint16_t port, const struct wire_copy_head *head)
{
	const struct copy_source *source = apply->source;

	return source && source->instance == instance && source->port == port &&
	       source->stream == head->stream && head->number == source->number + 1 &&
	       has_room_to_refuse(apply, source);
}

void replication_apply_set_blank(struct replication_apply *apply, struct item **blank)
{
	apply->blank = blank;
}

struct copy_source *replication_apply_take(struct replication_apply *apply, struct copy_instance is,
					   uint16_t port, const uint8_t *body, size_t size,
					   uint64_t now_ms, uint64_t steady_ms)
{
	const struct wire_copy_head head = wire_copy_head_read(body);
	struct instance *instance = is.token == 0 ? NULL : find_instance(apply, is);
	struct copy_source *source;

	if (!follows(apply, instance, port, &head))
		replication_apply_finish(apply);
	if (!instance)
		return NULL;
	if (!instance->is_open)
		return ignore(instance, now_ms);
	source = find_source(apply, instance, port, now_ms);
	if (!source)
		return ignore(instance, now_ms);
	if (head.stream < source->stream)
		return NULL;
	if (head.stream > source->stream)
		renew_source(source, head.stream);
	if (source->is_closed)
		return ignore(instance, now_ms);
	if (head.answered > source->number) /* this end has forgotten the stream */
		return ignore(instance, now_ms);
	forget_refusals(source, head.answered);
	source->has_double |= head.number <= source->number;
	if (!apply->source)
		apply->number_before = source->number;
	apply->source = source;
	apply->now_ms = source->heard_ms = now_ms;
	apply->steady_ms = steady_ms;
	source->has_gap |= head.number > source->number + 1;
	if (head.number != source->number + 1 || !has_room_to_refuse(apply, source) ||
	    !replication_records_take(apply, body + WIRE_COPY_HEAD_SIZE, body + size))
		return source;
	source->number = head.number;
	/* An earlier time on the same stream means that the owner's clock was set back. */
	if (head.clock_ms > instance->clock_ms || head.clock_ms < source->clock_ms)
		instance->clock_ms = head.clock_ms;
	source->clock_ms = head.clock_ms;
	return source;
}

/* Returns the mean size of the instance's whole copies. If none is whole yet, it returns the size
 * of the largest.
 */
static uint64_t mean_copy_bytes(const struct replication_apply *apply,
				const struct instance *instance)
{
	uint64_t bytes = 0, largest = 0;
	uint32_t count = 0;

	for (uint32_t i = 0; i < apply->partition_count; i++) {
		struct partition_stats stats;

		if (apply->taken[i].instance != instance - apply->instances)
			continue;
		partition_stats(shard_partition(apply->shard, i), &stats);
		largest = stats.item_bytes > largest ? stats.item_bytes : largest;
		bytes += apply->taken[i].is_whole ? stats.item_bytes : 0;
		count += apply->taken[i].is_whole;
	}
	return count > 0 ? bytes / count : largest;
}

/* Returns whether the copies of the instance take more than their share of a full shard. */
static bool is_crowding(const struct replication_apply *apply, struct instance *instance,
			uint64_t now_ms)
{
	if (!shard_is_full(apply->shard) && now_ms >= instance->awaited_until_ms)
		return false;
	if (now_ms >= instance->weighed_ms + WEIGH_MS) {
		uint64_t owned = shard_mean_owned_bytes(apply->shard);
		uint64_t copied = mean_copy_bytes(apply, instance);

		instance->is_crowding = copied > owned + owned / CROWDING_SHARE;
		if (copied <= instance->awaited_bytes)
			instance->awaited_until_ms = 0;
		instance->weighed_ms = now_ms;
	}
	return instance->is_crowding;
}

/* Returns whether the owner is asked to evict, and begins a timed wait for that. The request needs
 * its own timer: a shard counts as full only while it evicts, which stops once batches wait.
 */
static bool press_owner(const struct replication_apply *apply, struct instance *instance,
			uint64_t now_ms)
{
	/* An owner whose stream was silent for a whole wait cannot hear the request. */
	bool is_deaf =
		now_ms >= instance->awaited_until_ms &&
		instance->answered_ms + COPY_EVICTION_PATIENCE_MS <= instance->awaited_until_ms;

	if (is_deaf || !is_crowding(apply, instance, now_ms))
		return false;
	if (now_ms >= instance->awaited_until_ms && shard_is_full(apply->shard)) {
		uint64_t copied = mean_copy_bytes(apply, instance);

		instance->awaited_bytes = copied - copied / AWAITED_SHARE;
		instance->awaited_until_ms = now_ms + COPY_EVICTION_PATIENCE_MS;
	}
	return true;
}

bool replication_apply_await_eviction(struct replication_apply *apply, uint32_t partition,
				      uint64_t now_ms)
{
	struct taken *taken = &apply->taken[partition];

	if (taken->waits_until_ms == 0)
		taken->waits_until_ms = now_ms + COPY_EVICTION_PATIENCE_MS;
	if (taken->instance == NOBODY || now_ms >= taken->waits_until_ms ||
	    !press_owner(apply, &apply->instances[taken->instance], now_ms))
		taken->waits_until_ms = 0;
	return taken->waits_until_ms != 0;
}

void replication_apply_answer(struct replication_apply *apply, struct copy_source *source,
			      struct wire_copied *copied, uint64_t now_ms)
{
	assert(!apply->source);
	copied->number = source->number;
	copied->stream = source->stream;
	copied->flags = (source->has_gap ? WIRE_COPIED_GAP : 0) |
			(source->has_double ? WIRE_COPIED_DOUBLE : 0);
	if (shard_evicts(apply->shard))
		copied->flags |= WIRE_COPIED_EVICTS;
	source->has_double = false;
	if (is_crowding(apply, source->instance, now_ms))
		copied->flags |= WIRE_COPIED_CROWDED;
	copied->flags |= replication_apply_fullness(apply);
	copied->refusal_count = (uint8_t)source->refused_count;
	for (uint32_t i = 0; i < source->refused_count; i++)
		copied->refusals[i] = source->refused[i].is;
	source->has_gap = false;
}
