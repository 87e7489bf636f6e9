/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps a budget for each kind of line and for each subject, found by the hash of their text. */
#include "controlplane/util/log_limit.h"

#include <stdio.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

/* Returns the size of what precedes the first field. */
static size_t kind_size(const char *text)
{
	size_t size = strcspn(text, "=\n");
	const char *space = text[size] == '=' ? memrchr(text, ' ', size) : NULL;

	return space ? (size_t)(space - text) : size;
}

/* Returns the size up to the end of the first field, whose value may be in quotes. */
static size_t subject_size(const char *text)
{
	size_t size = strcspn(text, "=\n");

	if (strncmp(text + size, "=\"", 2) == 0)
		return size + 2 + strcspn(text + size + 2, "\"\n");
	return size + strcspn(text + size, " \n");
}

/* Gives back what the windows that have ended allow. Returns how many lines stay spent. */
static uint32_t refill(struct log_budget *budget, uint64_t now_ms)
{
	uint64_t windows = (now_ms - budget->window_ms) / LOG_LIMIT_WINDOW_MS;

	if (windows * LOG_LIMIT_LINES >= budget->spent) {
		budget->spent = 0;
		budget->window_ms = now_ms;
	} else {
		budget->spent -= (uint32_t)windows * LOG_LIMIT_LINES;
		budget->window_ms += windows * LOG_LIMIT_WINDOW_MS;
	}
	return budget->spent;
}

/* A new kind replaces the one that has spent least, but none whose omission is not reported yet. Returns LOG_LIMIT_KINDS if all have one. */
static uint32_t find_kind(struct log_limit *limit, uint64_t hash, uint64_t now_ms)
{
	uint32_t found = LOG_LIMIT_KINDS, least = UINT32_MAX;

	for (uint32_t i = 0; i < LOG_LIMIT_KINDS; i++) {
		uint32_t spent = refill(&limit->kinds[i], now_ms);

		if (limit->kinds[i].hash == hash)
			return i;
		if (limit->omissions[i].count == 0 && spent < least) {
			found = i;
			least = spent;
		}
	}
	if (found < LOG_LIMIT_KINDS)
		limit->kinds[found] = (struct log_budget){ .hash = hash, .window_ms = now_ms };
	return found;
}

static struct log_budget *find_subject(struct log_limit *limit, uint64_t hash, uint64_t now_ms)
{
	struct log_budget *subject = &limit->subjects[hash % LOG_LIMIT_SUBJECTS];

	if (subject->hash != hash)
		*subject = (struct log_budget){ .hash = hash, .window_ms = now_ms };
	refill(subject, now_ms);
	return subject;
}

bool log_limit_pass(struct log_limit *limit, const char *line, uint64_t now_ms)
{
	const char *space = strchr(line, ' '), *text = space ? space + 1 : line;
	struct log_budget *subject;
	struct log_omission *omission;
	uint32_t kind;

	if (strncmp(text, "debug ", 6) == 0 || strncmp(text, "warning log: ", 13) == 0)
		return true;
	kind = find_kind(limit, XXH3_64bits(text, kind_size(text)), now_ms);
	if (kind == LOG_LIMIT_KINDS)
		return true;
	subject = find_subject(limit, XXH3_64bits(text, subject_size(text)), now_ms);
	if (subject->spent < LOG_LIMIT_LINES && limit->kinds[kind].spent < LOG_LIMIT_KIND_LINES) {
		subject->spent++;
		limit->kinds[kind].spent++;
		return true;
	}
	omission = &limit->omissions[kind];
	if (omission->count++ == 0) {
		omission->first_ms = now_ms;
		snprintf(omission->kind, sizeof(omission->kind), "%.*s", (int)kind_size(text),
			 text);
	}
	return false;
}

bool log_limit_take_omission(struct log_limit *limit, uint64_t now_ms,
			     struct log_omission *omission)
{
	for (uint32_t i = 0; i < LOG_LIMIT_KINDS; i++) {
		struct log_omission *waiting = &limit->omissions[i];

		if (waiting->count > 0 && now_ms - waiting->first_ms >= LOG_LIMIT_WINDOW_MS) {
			*omission = *waiting;
			waiting->count = 0;
			return true;
		}
	}
	return false;
}

bool log_limit_has_omission(const struct log_limit *limit)
{
	for (uint32_t i = 0; i < LOG_LIMIT_KINDS; i++) {
		if (limit->omissions[i].count > 0)
			return true;
	}
	return false;
}
