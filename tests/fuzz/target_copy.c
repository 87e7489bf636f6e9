/* SPDX-License-Identifier: BSD-3-Clause */
/* What another node says about copies: COPY to a worker that takes some, COPIED to one that sends. */
#include <string.h>

#include "dataplane/replication/replication_apply.h"
#include "dataplane/replication/replication_stream.h"
#include "storage/memory/item_memory.h"
#include "storage/shard_copy.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/storage/shard_fixture.h"

#define COPY 1u /* the one that is taken, of the only partition: any key may be in it */
#define BODY_MAX 2048u
#define PORT 7700u

static const struct copy_instance instance = { 0x0102030405060708, 0x0a000001 };

static struct fixture fixture;
static struct replay_table *replay;
static struct query_list *queried;
static struct core_counters counters;

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	const struct item_memory_options memory = { .limit_bytes = (size_t)4 << 20 };
	struct shard_options options = {
		.name = "fuzz",
		.worker_count = 1,
		.partition_count = 1,
		.capacity_initial = 1023,
		.period = &fixture.period,
		.secret = &fixture.secret,
		.partition_of = fixture_partition_of,
	};

	(void)argc, (void)argv;
	fuzz_eal_init();
	fixture.now_ms = FIXTURE_NOW_MS;
	FUZZ_CHECK(item_memory_create(&fixture.memory, &memory) == 0);
	options.memory = fixture.memory;
	FUZZ_CHECK(shard_create(&fixture.shard, &options) == 0);
	return 0;
}

/* ---- formats: what can be read is written and read the same ---- */

static void check_records(const uint8_t *data, size_t size)
{
	const uint8_t *end = data + size;
	uint8_t copy[WIRE_COPY_RECORD_SIZE + UINT8_MAX + UINT16_MAX];
	struct wire_copy_section section;
	struct wire_copy_record record;
	const uint8_t *at = wire_copy_section_read(data, end, &section);
	const uint8_t *next;

	if (!at)
		return;
	FUZZ_CHECK(wire_copy_section_write(copy, &section) == copy + (at - data));
	FUZZ_CHECK(memcmp(copy, data, WIRE_COPY_SECTION_SIZE) == 0);
	for (; (next = wire_copy_record_read(at, end, &record)) != NULL; at = next) {
		FUZZ_CHECK(next <= end && (size_t)(next - at) == wire_copy_record_size(&record));
		FUZZ_CHECK(wire_copy_record_write(copy, &record) == copy + (next - at));
		FUZZ_CHECK(memcmp(copy, at, (size_t)(next - at)) == 0);
	}
}

static void check_copied(const uint8_t *data, size_t size)
{
	uint8_t copy[WIRE_COPIED_SIZE_MAX];
	struct wire_copied copied;
	size_t written;

	if (!wire_copied_read(data, size, &copied))
		return;
	written = wire_copied_write(copy, &copied);
	FUZZ_CHECK(written <= size && written <= sizeof(copy));
	memcpy(copy + 14, data + 14, 2); /* zero */
	FUZZ_CHECK(memcmp(copy, data, written) == 0);
}

/* ---- a worker that takes copies ---- */

static struct replication_apply *begin(bool is_merging)
{
	struct replication_apply *apply;

	FUZZ_CHECK(replay_table_create(&replay, &(struct replay_options){ 2, 32 }) == 0);
	queried = query_list_create(replay, 1);
	apply = replication_apply_create(fixture.shard, queried, &counters, 1, 1);
	FUZZ_CHECK(queried && apply);
	partition_begin_copy(fixture_partition(&fixture), is_merging);
	FUZZ_CHECK(replication_apply_begin(apply, 0, COPY, instance, true));
	return apply;
}

/* What was taken can be served, and dropped. */
static void end(struct replication_apply *apply)
{
	struct partition *partition = fixture_partition(&fixture);
	struct partition_stats stats;

	replication_apply_end(apply, 0);
	partition_finalize_import(partition, partition_epoch(partition), 0);
	shard_check_import(fixture.shard, partition);
	fixture_turn(&fixture);
	partition_freeze(partition);
	while (!shard_drop_slice(fixture.shard, partition, 1024))
		;
	partition_stats(partition, &stats);
	FUZZ_CHECK(stats.items + stats.item_bytes + stats.digest + stats.parts == 0);
	replication_apply_destroy(apply);
	query_list_destroy(queried);
	replay_table_destroy(replay);
	for (uint32_t i = 0; i < 8; i++)
		fixture_turn(&fixture);
}

/* A COPY with the next number, unless the input wants its own. */
static void take(struct replication_apply *apply, struct fuzz_reader *reader, uint64_t *number)
{
	bool is_next = fuzz_u8(reader) % 8 != 0;
	uint16_t wanted = fuzz_u16(reader);
	struct wire_copied copied;
	struct copy_source *source;
	uint8_t body[BODY_MAX];
	size_t size;
	const uint8_t *bytes = fuzz_bytes(reader, wanted % BODY_MAX, &size);

	if (size < WIRE_COPY_HEAD_SIZE)
		return;
	memcpy(body, bytes, size);
	if (is_next) {
		wire_put_u64(body, *number + 1);
		wire_put_u64(body + 8, wire_get_u64(body + 8) % (*number + 1));
		wire_put_u32(body + 24, 1);
	}
	source = replication_apply_take(apply, instance, PORT, body, size, fixture.now_ms,
					fixture.now_ms);
	replication_apply_finish(apply);
	if (!source)
		return;
	replication_apply_answer(apply, source, &copied, fixture.now_ms);
	FUZZ_CHECK(copied.refusal_count <= WIRE_REFUSALS_MAX);
	FUZZ_CHECK(copied.stream != 1 || copied.number == *number || copied.number == *number + 1);
	if (copied.stream == 1)
		*number = copied.number;
	for (uint32_t i = 0; i < copied.refusal_count; i++)
		FUZZ_CHECK(copied.refusals[i].reason >= WIRE_REFUSED_UNKNOWN &&
			   copied.refusals[i].reason <= WIRE_REFUSED_MALFORMED);
}

/* The sweep leaves no tombstone, and takes nothing else. */
static void end_merging(void)
{
	const struct partition_stats before = fixture_partition_stats(&fixture);
	struct partition_stats after;

	shard_end_merging(fixture.shard, fixture_partition(&fixture));
	for (uint32_t i = 0; i < 1000 && fixture_partition_stats(&fixture).tombstones > 0; i++)
		fixture_turn(&fixture);
	after = fixture_partition_stats(&fixture);
	FUZZ_CHECK(after.tombstones == 0);
	FUZZ_CHECK(after.items == before.items && after.digest == before.digest);
}

static void take_all(const uint8_t *data, size_t size, bool is_merging)
{
	struct fuzz_reader reader = fuzz_reader(data, size);
	struct replication_apply *apply = begin(is_merging);
	uint64_t number = 0;

	while (fuzz_left(&reader) > 0) {
		take(apply, &reader, &number);
		fixture.now_ms += 100;
		fixture_turn(&fixture);
	}
	if (is_merging)
		end_merging();
	end(apply);
}

/* As a copy that takes writes in order, and as one that merges until a check finds it equal. */
static void check_taking(const uint8_t *data, size_t size)
{
	take_all(data, size, false);
	take_all(data, size, true);
}

/* ---- a worker that sends them ---- */

/* Whatever the other end says, no more is done than was sent, and nothing is done twice. */
static void check_sending(const uint8_t *data, size_t size)
{
	const struct wire_copy_record record = { .kind = WIRE_COPY_FLUSH, .version = 1 };
	struct fuzz_reader reader = fuzz_reader(data, size);
	struct replication_stream *stream = replication_stream_create(BODY_MAX);
	uint64_t done = 0, now_ms = 1000;
	uint32_t sent_size;

	FUZZ_CHECK(stream);
	replication_stream_begin(stream, 1, 0);
	for (uint64_t turn = 1; fuzz_left(&reader) > 0; turn++) {
		uint8_t what = fuzz_u8(&reader);
		uint64_t now_done;

		if (what & 1)
			replication_stream_put(stream, (struct copy_name){ 1, 0 }, &record, turn);
		if (what & 2)
			FUZZ_CHECK(!replication_stream_next(stream, now_ms, &sent_size) ||
				   sent_size <= BODY_MAX);
		if (what & 4)
			replication_stream_acknowledge(
				stream, fuzz_number(&reader, what & 64 ? 8 : 1),
				what & 8 ? WIRE_COPIED_GAP : WIRE_COPIED_DOUBLE, now_ms);
		if (what & 16)
			replication_stream_tick(stream, now_ms += what);
		now_done = replication_stream_done(stream);
		FUZZ_CHECK(now_done == UINT64_MAX || (now_done >= done && now_done < turn));
		done = now_done == UINT64_MAX ? turn : now_done;
	}
	replication_stream_destroy(stream);
}

static void (*const checks[])(const uint8_t *data, size_t size) = {
	check_taking,
	check_sending,
	check_records,
	check_copied,
};
#define CHECK_COUNT (sizeof(checks) / sizeof(checks[0]))

/* An input: what is done, then its bytes. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size >= 1 && size <= UINT16_MAX)
		checks[data[0] % CHECK_COUNT](data + 1, size - 1);
	return 0;
}
