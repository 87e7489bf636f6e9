/* SPDX-License-Identifier: BSD-3-Clause */
/* Tracks the episodes of each counter in limit_table.h. An episode is a period in which the counter keeps growing. */
#include "controlplane/health/counter_watch.h"

#include <inttypes.h>
#include <string.h>

#include "controlplane/config/option_value.h"

void counter_watch_init(struct counter_watch *watch, const struct log *log,
			const struct options *options)
{
	*watch = (struct counter_watch){ .log = log, .options = options };
}

static void warn(const struct counter_watch *watch, const struct limit_row *row, uint64_t growth)
{
	char text[OPTION_VALUE_SIZE];

	if (row->option)
		log_warning(watch->log, row->module, row->begun, "count=%" PRIu64 " %s=%.64s",
			    growth, row->option,
			    options_value_text(watch->options, row->option, text));
	else
		log_warning(watch->log, row->module, row->begun, "count=%" PRIu64, growth);
}

static void look(const struct counter_watch *watch, const struct limit_row *row,
		 struct counter_episode *episode, uint64_t value)
{
	uint64_t now_ms = world_now_ms(watch->log->world);

	if (value - episode->value >= row->least) {
		if (episode->looks++ == 0) {
			episode->begun_ms = now_ms;
			episode->before = episode->value;
		}
		episode->grown_ms = now_ms;
		if (episode->looks == row->log_looks)
			warn(watch, row, value - episode->before);
	} else if (episode->looks > 0 && now_ms - episode->grown_ms >= COUNTER_WATCH_QUIET_MS) {
		if (row->log_looks != 0 && episode->looks >= row->log_looks)
			log_info(watch->log, row->module, row->over,
				 "count=%" PRIu64 " for_s=%" PRIu64, value - episode->before,
				 (episode->grown_ms - episode->begun_ms) / 1000);
		episode->looks = 0;
	}
	episode->value = value;
}

void counter_watch_look(struct counter_watch *watch, const char *counter, uint64_t value)
{
	for (uint32_t i = 0; i < limit_row_count; i++) {
		if (strcmp(limit_rows[i].counter, counter) == 0)
			look(watch, &limit_rows[i], &watch->episodes[i], value);
	}
}

uint32_t counter_watch_troubles(const struct counter_watch *watch)
{
	uint32_t troubles = 0;

	for (uint32_t i = 0; i < limit_row_count; i++) {
		if (watch->episodes[i].looks >= limit_rows[i].check_looks)
			troubles |= limit_rows[i].trouble;
	}
	return troubles;
}
