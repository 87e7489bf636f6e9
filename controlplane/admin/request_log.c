/* SPDX-License-Identifier: BSD-3-Clause */
/* Notes become a log and a ranking; histograms become those of lately. */
#include "controlplane/admin/request_log.h"

#include <stdlib.h>
#include <string.h>

/* A key with fewer samples may have been met by chance. */
#define HOT_SHARE_MIN 0.001
#define HOT_SAMPLES_MIN 3

/* How things stood once. */
struct mark {
	uint64_t at_ms;
	struct request_times times;
};

struct request_log {
	struct request_source source;
	const struct world *world;
	struct mark marks[2]; /* the older one first */
	uint64_t looked_ms;
	uint32_t limit_us;
	uint64_t slow_count; /* since the last clearing */
	struct request_note slow[SLOW_REQUESTS_MAX];
	struct key_ranking *ranking;
	struct key_ranking *tags;
	double ranked_s;       /* seconds that the ranking is about; they fade with it, ... */
	double ranked_samples; /* ... and so do these */
	struct hot_key hottest;
	uint64_t executed[WORKER_COUNT_MAX]; /* operations, at the last look */
	struct request_note notes[REQUEST_NOTES_MAX];
};

static void set_mark(const struct request_log *log, struct mark *mark)
{
	mark->at_ms = world_now_ms(log->world);
	log->source.times(log->source.dataplane, &mark->times);
}

struct request_log *request_log_create(const struct request_source *source,
				       const struct world *world)
{
	struct request_log *log = calloc(1, sizeof(*log));

	if (!log)
		return NULL;
	log->source = *source;
	log->world = world;
	log->ranking = key_ranking_create(world_random_u64(world));
	log->tags = key_ranking_create(world_random_u64(world));
	if (!log->ranking || !log->tags) {
		request_log_destroy(log);
		return NULL;
	}
	set_mark(log, &log->marks[0]);
	log->marks[1] = log->marks[0];
	log->looked_ms = log->marks[0].at_ms;
	request_log_set_limit_us(log, SLOW_LIMIT_US_DEFAULT);
	return log;
}

void request_log_destroy(struct request_log *log)
{
	if (!log)
		return;
	key_ranking_destroy(log->ranking);
	key_ranking_destroy(log->tags);
	free(log);
}

/* ---- looking ---- */

static uint32_t count_samples(const struct request_note *notes, uint32_t count)
{
	uint32_t samples = 0;

	for (uint32_t i = 0; i < count; i++)
		samples += notes[i].kind == REQUEST_NOTE_KEY;
	return samples;
}

/* Each sample of a worker stands for as many operations as it has executed for each. */
static void look_at_worker(struct request_log *log, uint32_t worker)
{
	const struct request_source *source = &log->source;
	uint32_t count = source->take_notes(source->dataplane, worker, log->notes);
	uint32_t samples = count_samples(log->notes, count);
	uint64_t executed = source->executed(source->dataplane, worker);
	double weight = samples ? (double)(executed - log->executed[worker]) / samples : 0;

	log->executed[worker] = executed;
	log->ranked_samples += samples;
	for (uint32_t i = 0; i < count; i++) {
		const struct request_note *note = &log->notes[i];

		if (note->kind == REQUEST_NOTE_KEY) {
			key_ranking_add(log->ranking, note->key, note->key_size, weight);
			key_ranking_add_tag(log->tags, note->key, note->key_size, weight);
		} else {
			log->slow[log->slow_count++ % SLOW_REQUESTS_MAX] = *note;
		}
	}
}

static void fade(struct request_log *log, uint64_t passed_ms)
{
	double factor = HOT_AGE_MS / (double)(HOT_AGE_MS + passed_ms);

	if (log->ranked_samples * factor > HOT_SAMPLES_KEPT)
		factor = HOT_SAMPLES_KEPT / log->ranked_samples;
	log->ranked_s *= factor;
	log->ranked_samples *= factor;
	key_ranking_fade(log->ranking, factor);
	key_ranking_fade(log->tags, factor);
}

void request_log_look(struct request_log *log)
{
	uint64_t now_ms;

	if (!log)
		return;
	now_ms = world_now_ms(log->world);
	fade(log, now_ms - log->looked_ms);
	for (uint32_t i = 0; i < log->source.worker_count; i++)
		look_at_worker(log, i);
	key_ranking_take_recent(log->ranking, &log->hottest.key);
	if (now_ms > log->looked_ms)
		log->hottest.per_second =
			log->hottest.key.weight * 1000 / (double)(now_ms - log->looked_ms);
	log->ranked_s += (double)(now_ms - log->looked_ms) / 1000;
	log->looked_ms = now_ms;
	if (now_ms - log->marks[1].at_ms < RECENT_MS)
		return;
	log->marks[0] = log->marks[1];
	set_mark(log, &log->marks[1]);
}

/* ---- times ---- */

uint64_t request_log_recent(const struct request_log *log, struct request_times *recent)
{
	log->source.times(log->source.dataplane, recent);
	request_times_subtract(recent, &log->marks[0].times);
	return world_now_ms(log->world) - log->marks[0].at_ms;
}

void request_log_total(const struct request_log *log, struct request_times *total)
{
	log->source.times(log->source.dataplane, total);
}

/* ---- slow requests ---- */

uint32_t request_log_limit_us(const struct request_log *log)
{
	return log->limit_us;
}

void request_log_set_limit_us(struct request_log *log, uint32_t us)
{
	log->limit_us = us;
	log->source.set_slow(log->source.dataplane, us);
}

const struct request_note *request_log_slow(const struct request_log *log, uint32_t nth)
{
	if (nth >= log->slow_count || nth >= SLOW_REQUESTS_MAX)
		return NULL;
	return &log->slow[(log->slow_count - 1 - nth) % SLOW_REQUESTS_MAX];
}

void request_log_clear_slow(struct request_log *log)
{
	log->slow_count = 0;
}

/* ---- hot keys ---- */

double request_log_operations_per_s(const struct request_log *log)
{
	return log->ranked_s > 0 ? key_ranking_weight(log->ranking) / log->ranked_s : 0;
}

/* Of a hot key. */
static double least_weight(const struct request_log *log)
{
	double all = key_ranking_weight(log->ranking);
	double by_samples = all * HOT_SAMPLES_MIN / (log->ranked_samples + 1);

	return by_samples > all * HOT_SHARE_MIN ? by_samples : all * HOT_SHARE_MIN;
}

static uint32_t list_hot(const struct request_log *log, const struct key_ranking *ranking,
			 struct hot_key *keys, uint32_t count_max)
{
	struct ranked_key *ranked = calloc(count_max, sizeof(*ranked));
	uint32_t count = ranked ? key_ranking_top(ranking, ranked, count_max) : 0;
	double least = least_weight(log);
	uint32_t hot = 0;

	for (; hot < count && ranked[hot].weight >= least && ranked[hot].weight > 0; hot++) {
		keys[hot].key = ranked[hot];
		keys[hot].per_second = log->ranked_s > 0 ? ranked[hot].weight / log->ranked_s : 0;
	}
	free(ranked);
	return hot;
}

uint32_t request_log_hot(const struct request_log *log, struct hot_key *keys, uint32_t count_max)
{
	return list_hot(log, log->ranking, keys, count_max);
}

uint32_t request_log_hot_tags(const struct request_log *log, struct hot_key *tags,
			      uint32_t count_max)
{
	return list_hot(log, log->tags, tags, count_max);
}

double request_log_hottest(const struct request_log *log, struct node_key *key)
{
	key->size = log->hottest.key.key_size;
	memcpy(key->bytes, log->hottest.key.key, key->size);
	return log->hottest.per_second;
}
