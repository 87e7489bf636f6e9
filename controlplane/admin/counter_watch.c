/* SPDX-License-Identifier: BSD-3-Clause */
/* What deserves a warning, and the episodes of each. */
#include "controlplane/admin/counter_watch.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "controlplane/config/option_value.h"

static const struct {
	const char *counter;
	uint32_t least;     /* growth between two looks that counts: clients repeat what was lost */
	const char *option; /* that decides about it */
	const char *module;
	const char *begun; /* what happens, and what to do */
	const char *over;
} table[] = {
	{ "status_too_few_copies", 1, "cluster.copies_min", "copies",
	  "too few are in step, so writes are refused: run godwitctl cluster check",
	  "has refused no write lately" },
	{ "drop_session_table_full", 1, "data.sessions", "sessions",
	  "all are in use, so new clients get no answer: raise data.sessions, or change programs "
	  "to keep one client handle open",
	  "new clients get a session again" },
	{ "drop_hello_not_allowed", 1, "data.allow", "sessions",
	  "refuses hosts that are not in data.allow: add their network if they are clients",
	  "has refused no host lately" },
	{ "port_missed", 100, "data.port.ring_size", "port",
	  "loses frames because the workers do not keep up, so clients have to send again: raise "
	  "data.workers or data.port.ring_size",
	  "has stopped losing frames" },
	{ "drop_tx_full", 100, "data.port.ring_size", "port",
	  "has no room for more answers, so clients have to send again: check whether the network "
	  "is overloaded, or raise data.port.ring_size",
	  "has room for answers again" },
	{ "drop_mailbox_full", 100, "data.workers", "worker",
	  "one does not keep up with the requests that others pass to it, so clients have to send "
	  "again: run godwitctl status to see which one is busy",
	  "all keep up again" },
};
#define TABLE_SIZE (sizeof(table) / sizeof(table[0]))
static_assert(TABLE_SIZE <= COUNTER_WATCH_MAX, "each has its episode");

void counter_watch_init(struct counter_watch *watch, const struct log *log,
			const struct options *options)
{
	*watch = (struct counter_watch){ .log = log, .options = options };
}

static void begin(struct counter_watch *watch, size_t row, uint64_t growth)
{
	char text[OPTION_VALUE_SIZE];

	log_warning(watch->log, table[row].module, table[row].begun, "count=%" PRIu64 " %s=%.64s",
		    growth, table[row].option,
		    options_value_text(watch->options, table[row].option, text));
}

static void look(struct counter_watch *watch, size_t row, uint64_t value)
{
	struct counter_episode *episode = &watch->episodes[row];
	uint64_t now_ms = world_now_ms(watch->log->world);
	uint64_t growth = value - episode->value;

	if (growth >= table[row].least) {
		if (episode->begun_ms == 0) {
			episode->begun_ms = now_ms;
			episode->before = episode->value;
			begin(watch, row, growth);
		}
		episode->grown_ms = now_ms;
	} else if (episode->begun_ms != 0 && now_ms - episode->grown_ms >= COUNTER_WATCH_QUIET_MS) {
		log_info(watch->log, table[row].module, table[row].over,
			 "count=%" PRIu64 " for_s=%" PRIu64, value - episode->before,
			 (episode->grown_ms - episode->begun_ms) / 1000);
		episode->begun_ms = 0;
	}
	episode->value = value;
}

void counter_watch_look(struct counter_watch *watch, const char *counter, uint64_t value)
{
	for (size_t row = 0; row < TABLE_SIZE; row++) {
		if (strcmp(table[row].counter, counter) == 0)
			look(watch, row, value);
	}
}
