/* SPDX-License-Identifier: BSD-3-Clause */
/* Adding up tallies. */
#include "dataplane/loadgen/tally.h"

#include <stddef.h>
#include <stdlib.h>

#define COUNTERS_SIZE offsetof(struct tally, late_ticks_max)

static_assert(COUNTERS_SIZE % sizeof(uint64_t) == 0, "counters are 64 bits each");

struct tally *tally_create(void)
{
	return calloc(1, sizeof(struct tally));
}

static void merge_counters(uint64_t *into, const uint64_t *from, size_t count)
{
	for (size_t i = 0; i < count; i++)
		into[i] += __atomic_load_n(&from[i], __ATOMIC_RELAXED);
}

/* Most kinds have no records, so their buckets are not read. A worker may record meanwhile. */
static void merge_latency(struct histogram *into, const struct histogram *from)
{
	if (__atomic_load_n(&from->max, __ATOMIC_RELAXED))
		histogram_merge(into, from);
}

void tally_merge(struct tally *into, const struct tally *from)
{
	uint64_t late_ticks_max = __atomic_load_n(&from->late_ticks_max, __ATOMIC_RELAXED);

	merge_counters((uint64_t *)into, (const uint64_t *)from, COUNTERS_SIZE / sizeof(uint64_t));
	if (late_ticks_max > into->late_ticks_max)
		into->late_ticks_max = late_ticks_max;
	for (unsigned kind = 0; kind < OPERATION_KIND_COUNT; kind++) {
		merge_counters(into->statuses[kind], from->statuses[kind], WIRE_STATUS_COUNT);
		merge_latency(&into->latency[kind], &from->latency[kind]);
	}
}

static void take_counters(uint64_t *from, uint64_t *seen, size_t count)
{
	for (size_t i = 0; i < count; i++)
		from[i] -= seen[i];
	merge_counters(seen, from, count);
}

void tally_take_interval(struct tally *from, struct tally *seen)
{
	take_counters((uint64_t *)from, (uint64_t *)seen, COUNTERS_SIZE / sizeof(uint64_t));
	for (unsigned kind = 0; kind < OPERATION_KIND_COUNT; kind++) {
		take_counters(from->statuses[kind], seen->statuses[kind], WIRE_STATUS_COUNT);
		if (from->latency[kind].max)
			histogram_take_interval(&from->latency[kind], &seen->latency[kind]);
	}
}

void tally_merge_latencies(struct histogram *into, const struct tally *tally)
{
	for (unsigned kind = 0; kind < OPERATION_KIND_COUNT; kind++)
		merge_latency(into, &tally->latency[kind]);
}

uint64_t tally_ops(const struct tally *tally, unsigned kind)
{
	uint64_t ops = 0;

	for (unsigned status = 0; status < WIRE_STATUS_COUNT; status++)
		ops += tally->statuses[kind][status];
	return ops;
}

uint64_t tally_errors(const struct tally *tally, unsigned kind)
{
	uint64_t errors = 0;

	for (unsigned status = 0; status < WIRE_STATUS_COUNT; status++) {
		if (tally_is_error(status))
			errors += __atomic_load_n(&tally->statuses[kind][status], __ATOMIC_RELAXED);
	}
	return errors;
}

const char *tally_status_name(unsigned status)
{
	static const char *const names[WIRE_STATUS_COUNT] = {
		[WIRE_OK] = "ok",
		[WIRE_NOT_FOUND] = "not_found",
		[WIRE_EXISTS_ALREADY] = "exists",
		[WIRE_VERSION_MISMATCH] = "version_mismatch",
		[WIRE_NOT_A_NUMBER] = "not_a_number",
		[WIRE_TOO_LARGE] = "too_large",
		[WIRE_NO_SPACE] = "no_space",
		[WIRE_BAD_REQUEST] = "bad_request",
		[WIRE_UNSUPPORTED] = "unsupported",
		[WIRE_NOT_OWNER] = "not_owner",
		[WIRE_RETRY] = "retry",
		[WIRE_UNAVAILABLE] = "unavailable",
		[WIRE_NEED_HELLO] = "need_hello",
		[WIRE_NO_UPLOAD] = "no_upload",
		[WIRE_TOO_FEW_COPIES] = "too_few_copies",
		[WIRE_DENIED] = "denied",
	};

	return names[status];
}
