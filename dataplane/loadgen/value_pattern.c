/* SPDX-License-Identifier: BSD-3-Clause */
/* Making and checking of patterned values. */
#include "dataplane/loadgen/value_pattern.h"

#include <math.h>
#include <string.h>

#include "dataplane/loadgen/rng.h"

#define FINGERPRINT_SALT UINT64_C(0x676f647769740001)

#define PARETO_SCALE 214.476
#define PARETO_SHAPE 0.348238

uint32_t value_pattern_size(uint64_t key, uint64_t write, uint32_t size_min, uint32_t size_max)
{
	uint64_t spread = (uint64_t)size_max - size_min + 1;

	if (spread == 1)
		return size_min;
	return size_min +
	       (uint32_t)(((unsigned __int128)rng_mix(rng_mix(key) ^ write) * spread) >> 64);
}

/* The share of all values that have 'size' bytes or more. */
static double share_from(double size)
{
	return pow(1 + PARETO_SHAPE * size / PARETO_SCALE, -1 / PARETO_SHAPE);
}

uint32_t value_pattern_skewed_size(uint64_t key, uint64_t write, uint32_t size_min,
				   uint32_t size_max)
{
	double even = (double)(rng_mix(rng_mix(key) ^ write) >> 11) * 0x1.0p-53;
	double share = (1 - even) * share_from(size_min) + even * share_from(size_max + 1.0);
	double size = (pow(share, -PARETO_SHAPE) - 1) * PARETO_SCALE / PARETO_SHAPE;

	return (uint32_t)fmin(fmax(size, size_min), size_max);
}

static uint64_t fingerprint(uint64_t key)
{
	return rng_mix(key ^ FINGERPRINT_SALT);
}

static size_t least(size_t a, size_t b)
{
	return a < b ? a : b;
}

static void write_short(uint8_t *at, uint32_t size, uint64_t word, uint64_t write)
{
	memcpy(at, &word, least(size, sizeof(word)));
	if (size > sizeof(word))
		memcpy(at + sizeof(word), &write, size - sizeof(word));
}

/* Whole words first: these are copied without a call. */
static inline void write_body(uint8_t *at, uint32_t offset, uint32_t size, uint64_t seed)
{
	uint32_t done = 0;
	uint64_t word;

	for (; done + sizeof(word) <= size; done += (uint32_t)sizeof(word)) {
		word = seed ^ rng_mix(offset + done);
		memcpy(at + done, &word, sizeof(word));
	}
	word = seed ^ rng_mix(offset + done);
	if (done < size)
		memcpy(at + done, &word, size - done);
}

static void write_full(uint8_t *at, uint32_t size, uint64_t word, uint64_t write)
{
	memcpy(at, &word, sizeof(word));
	memcpy(at + sizeof(word), &write, sizeof(write));
	write_body(at + VALUE_PATTERN_FULL_SIZE, VALUE_PATTERN_FULL_SIZE,
		   size - VALUE_PATTERN_FULL_SIZE, rng_mix(word ^ write));
}

void value_pattern_write(uint8_t *at, uint32_t size, uint64_t key, uint64_t write)
{
	if (size < VALUE_PATTERN_FULL_SIZE)
		write_short(at, size, fingerprint(key), write);
	else
		write_full(at, size, fingerprint(key), write);
}

void value_pattern_write_part(uint8_t *at, uint32_t offset, uint32_t size, uint64_t key,
			      uint64_t write)
{
	if (offset == 0)
		value_pattern_write(at, size, key, write);
	else
		write_body(at, offset, size, rng_mix(fingerprint(key) ^ write));
}

uint64_t value_pattern_write_of(const uint8_t *at)
{
	uint64_t write;

	memcpy(&write, at + sizeof(uint64_t), sizeof(write));
	return write;
}

/* The part behind fingerprint and write number. */
static bool body_matches(const uint8_t *at, uint32_t size, uint64_t seed)
{
	for (uint32_t done = VALUE_PATTERN_FULL_SIZE; done < size;
	     done += (uint32_t)sizeof(uint64_t)) {
		uint64_t word = seed ^ rng_mix(done);

		if (memcmp(at + done, &word, least(size - done, sizeof(word))) != 0)
			return false;
	}
	return true;
}

bool value_pattern_matches(const uint8_t *at, uint32_t size, uint64_t key, uint32_t size_min,
			   uint32_t size_max)
{
	uint64_t word = fingerprint(key);
	uint64_t write;

	if (size < size_min || size > size_max || memcmp(at, &word, least(size, sizeof(word))) != 0)
		return false;
	if (size < VALUE_PATTERN_FULL_SIZE)
		return true;
	write = value_pattern_write_of(at);
	return size == value_pattern_size(key, write, size_min, size_max) &&
	       body_matches(at, size, rng_mix(word ^ write));
}
