/* SPDX-License-Identifier: BSD-3-Clause */
/* What a partition's move costs each thread that has a part in it, without a network: nanoseconds per key, and the MB/s of values
 * that the thread could move if it did nothing else.
 *
 * usage: bench_migration [VALUE_SIZE [KEYS]]; 16-byte keys; default 1000 and as many keys as make 200 MB
 *
 * Both nodes live in one thread, on cores that are stepped: what is measured is processor time. The best of several moves counts.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "controlplane/bus/bus_crypto.h"
#include "controlplane/sync/batch_buffer.h"
#include "controlplane/sync/batch_scan.h"
#include "controlplane/sync/sync_record.h"
#include "dataplane/dataplane_copies.h"
#include "dataplane/worker/core_commands.h"
#include "storage/partition_export.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_dataplane.h"

#define BATCH_SIZE (256u * 1024u)
#define TOTAL_BYTES 200000000u
#define MOVES 3u
#define TURNS_IN_A_ROW 64u /* so that reading the clock does not count */
#define COMMAND_WORK (MOVE_SLICE_NS / MOVE_SLICE_NS_PER_WORK) /* a step of a worker */

enum stage {
	STAGE_SCAN,  /* source, control thread: slots, items, records, checksum */
	STAGE_SEAL,  /* source, control thread: encryption */
	STAGE_OPEN,  /* target, control thread: decryption */
	STAGE_CHECK, /* target, control thread: checksum, records */
	STAGE_COPY,  /* target, control thread: copy, hand over to the worker */
	STAGE_APPLY, /* target, worker */
	STAGE_COUNT,
};

static const char *const stage_names[STAGE_COUNT] = {
	[STAGE_SCAN] = "source, control: scan", [STAGE_SEAL] = "source, control: seal",
	[STAGE_OPEN] = "target, control: open", [STAGE_CHECK] = "target, control: check",
	[STAGE_COPY] = "target, control: copy", [STAGE_APPLY] = "target, worker:  apply",
};

struct bench {
	struct unit_dataplane source;
	struct unit_dataplane target;
	struct batch_scan scan;
	struct batch_buffer buffer;
	struct bus_crypto *crypto;
	struct bus_stream out;
	struct bus_stream in;
	uint8_t *sealed;
	uint8_t *plain;
	double seconds[STAGE_COUNT]; /* of this move */
	double best[STAGE_COUNT];
};

static double now_s(void)
{
	struct timespec time;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
	return (double)time.tv_sec + (double)time.tv_nsec * 1e-9;
}

static void require(bool what, const char *text)
{
	if (!what) {
		fprintf(stderr, "bench_migration: %s\n", text);
		exit(1);
	}
}

/* Turns of the target's worker as when it has nothing else to do. Returns how long other threads would have worked. */
static double turn_target(struct bench *bench)
{
	struct core *core = bench->target.node.cores[0];
	double at;

	for (uint32_t i = 0; i < TURNS_IN_A_ROW && partition_command_run(core, COMMAND_WORK); i++)
		shard_background(core->shard, core->now_ms, 64);
	at = now_s();
	shard_housekeeping(core->shard);
	bench->target.node.period->completed = ++bench->target.node.period->started;
	return now_s() - at;
}

/* ---- a move ---- */

/* Whether it is done. */
static bool ask_target(struct bench *bench, struct partition_command command)
{
	unit_node_command(&bench->target.node, &command);
	unit_dataplane_turn(&bench->target);
	require(command.is_ok, "the target refuses a command");
	return command.is_done;
}

/* Nothing is written meanwhile, so nothing is shipped. */
static void begin(struct bench *bench)
{
	static struct partition_export export;
	const struct batch_scan_options options = {
		.partition = unit_dataplane_partition(&bench->source, 0),
		.reader = &bench->source.reader,
		.job = 1,
		.attempt = 1,
		.marks = ITEM_MARKS,
		.batch_size = BATCH_SIZE,
		.window = 8,
	};
	const struct copy_settings settings = { 0 };

	require(batch_scan_init(&bench->scan, &options) &&
			dataplane_keep_copies(&bench->target.dataplane, &settings, false) == 0,
		"no memory");
	partition_begin_export(options.partition, &export, 0);
	ask_target(bench, (struct partition_command){
				  .kind = PARTITION_BEGIN_COPY, .copy = 1, .token = 1 });
}

static void end(struct bench *bench)
{
	struct partition_stats there, here;

	partition_stats(unit_dataplane_partition(&bench->source, 0), &there);
	partition_stats(unit_dataplane_partition(&bench->target, 0), &here);
	require(here.digest == there.digest, "the copy differs");
	partition_end_export(unit_dataplane_partition(&bench->source, 0));
	batch_scan_fini(&bench->scan);
	while (!ask_target(bench,
			   (struct partition_command){ .kind = PARTITION_DROP, .slot_max = 4096 }))
		;
}

/* Ends a stage that began at '*at'. */
static void lap(struct bench *bench, enum stage stage, double *at)
{
	double now = now_s();

	bench->seconds[stage] += now - *at;
	*at = now;
}

/* One batch from store to store. Returns whether there are more. */
static bool carry(struct bench *bench, uint64_t number)
{
	struct partition_command apply = { .kind = PARTITION_APPLY };
	struct sync_frame frame;
	struct sync_batch batch;
	const struct kept_frame *kept;
	struct scanned scanned;
	double at = now_s();
	size_t size;

	batch_scan_ask(&bench->scan, number);
	require(batch_scan_poll(&bench->scan, true, &scanned), "nothing was scanned");
	lap(bench, STAGE_SCAN, &at);
	kept = batch_scan_frame(&bench->scan, number);
	if (!kept)
		return !scanned.is_last;
	size = bus_stream_seal(&bench->out, kept->bytes, kept->size, bench->sealed);
	lap(bench, STAGE_SEAL, &at);
	require(bus_stream_open(&bench->in, bench->sealed, size, bench->plain, &size) == BUS_OK,
		"a frame does not open");
	lap(bench, STAGE_OPEN, &at);
	require(sync_frame_decode(&frame, bench->plain, size) == 0 &&
			sync_batch_decode(&batch, &frame) == 0,
		"a frame is broken");
	lap(bench, STAGE_CHECK, &at);
	require(batch_buffer_fill(&bench->buffer, &batch), "no memory");
	apply.records = bench->buffer.records;
	apply.record_count = batch.count;
	unit_node_submit(&bench->target.node, &apply);
	lap(bench, STAGE_COPY, &at);
	while (!partition_command_is_done(&apply))
		at += turn_target(bench);
	lap(bench, STAGE_APPLY, &at);
	require(apply.is_ok, "the target is out of memory");
	batch_scan_release(&bench->scan, number);
	unit_dataplane_turn(&bench->target); /* grace periods, untimed */
	return !scanned.is_last;
}

static void move(struct bench *bench)
{
	uint64_t number = 1;

	memset(bench->seconds, 0, sizeof(bench->seconds));
	begin(bench);
	while (carry(bench, number))
		number++;
	end(bench);
	for (uint32_t i = 0; i < STAGE_COUNT; i++) {
		if (bench->best[i] == 0 || bench->seconds[i] < bench->best[i])
			bench->best[i] = bench->seconds[i];
	}
}

/* ---- beginning and report ---- */

static void open_nodes(struct bench *bench, uint32_t value_size, uint32_t keys)
{
	struct unit_node_options options = { .worker_count = 1,
					     .partition_count = 1,
					     .memory_limit_bytes =
						     (size_t)keys * (value_size + 128) * 2 };

	unit_dataplane_create(&bench->source, &options);
	options.number = 1;
	unit_dataplane_create(&bench->target, &options);
	/* Written again in another order, so that the scan meets items all over the memory. */
	for (uint32_t write = 0; write < 2; write++) {
		for (uint32_t i = 0; i < keys; i++) {
			uint64_t number = write == 0 ? i : (uint64_t)i * 2654435761u % keys;

			require(unit_dataplane_put(&bench->source, 0, number, write, value_size, 0),
				"no memory");
			if (i % 64 == 0)
				unit_dataplane_turn(&bench->source);
		}
	}
}

static void open_crypto(struct bench *bench)
{
	static const uint8_t session[BUS_SESSION_SIZE] = { 1 };
	const struct bus_keys keys = { .count = 1 };

	require(bus_crypto_create(&bench->crypto, "bench", &keys, session) == 0, "no encryption");
	bus_stream_init(&bench->out, bench->crypto, session, session, true);
	bus_stream_init(&bench->in, bench->crypto, session, session, true);
	bench->sealed = malloc(SYNC_FRAME_SIZE_MAX + BUS_OVERHEAD);
	bench->plain = malloc(SYNC_FRAME_SIZE_MAX + BUS_OVERHEAD);
	require(bench->sealed && bench->plain, "no memory");
}

static void report_line(const char *name, double seconds, uint32_t value_size, uint32_t keys)
{
	printf("%-28s %8.1f ns/key %10.0f keys/s %8.0f MB/s of values\n", name,
	       seconds / keys * 1e9, keys / seconds, (double)keys * value_size / seconds / 1e6);
}

static void report(const struct bench *bench, uint32_t value_size, uint32_t keys)
{
	double source = bench->best[STAGE_SCAN] + bench->best[STAGE_SEAL];
	double target =
		bench->best[STAGE_OPEN] + bench->best[STAGE_CHECK] + bench->best[STAGE_COPY];

	printf("%u keys of 16 bytes, values of %u bytes\n", keys, value_size);
	for (uint32_t i = 0; i < STAGE_COUNT; i++)
		report_line(stage_names[i], bench->best[i], value_size, keys);
	report_line("source, control: sum", source, value_size, keys);
	report_line("target, control: sum", target, value_size, keys);
}

int main(int argc, char **argv)
{
	uint32_t value_size = argc > 1 ? (uint32_t)atoi(argv[1]) : 1000;
	uint32_t keys = argc > 2 ? (uint32_t)atoi(argv[2]) : TOTAL_BYTES / (value_size + 40);
	struct bench *bench = calloc(1, sizeof(*bench));

	require(bench && value_size <= VALUE_SIZE_MAX && keys > 0, "usage: [VALUE_SIZE [KEYS]]");
	unit_eal_init();
	open_nodes(bench, value_size, keys);
	open_crypto(bench);
	for (uint32_t i = 0; i < MOVES; i++)
		move(bench);
	report(bench, value_size, keys);
	batch_buffer_fini(&bench->buffer);
	free(bench->sealed);
	free(bench->plain);
	bus_crypto_destroy(bench->crypto);
	unit_dataplane_destroy(&bench->source);
	unit_dataplane_destroy(&bench->target);
	free(bench);
	return 0;
}
