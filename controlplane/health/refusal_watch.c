/* SPDX-License-Identifier: BSD-3-Clause */
/* A command keeps its row, so the node's record changes only when the list does. */
#include "controlplane/health/refusal_watch.h"

#include <stdio.h>
#include <string.h>

/* Each of the 'names' stands between two blanks. */
static bool is_among(const struct node_refusal *refusal, const char *names)
{
	char word[sizeof(refusal->command) + 2];

	snprintf(word, sizeof(word), " %s ", refusal->command);
	return strstr(names, word) != NULL;
}

void refusal_watch_note(struct refusal_watch *watch, enum node_refusal_reason reason,
			const char *command, uint64_t count, uint64_t now_ms)
{
	struct node_refusal refusal = { .reason = (uint8_t)reason };
	struct refusal_row *oldest = watch->rows;

	snprintf(refusal.command, sizeof(refusal.command), "%s", command);
	/* Libraries and exporters ask these of every server, and do well without an answer. */
	if (is_among(&refusal, " cluster command config latency sentinel slowlog "))
		return;
	for (struct refusal_row *row = watch->rows; row < watch->rows + REFUSAL_WATCH_ROWS; row++) {
		if (now_ms < row->until_ms &&
		    memcmp(&row->refusal, &refusal, sizeof(refusal)) == 0) {
			row->count += count;
			row->until_ms = now_ms + REFUSAL_WATCH_QUIET_MS;
			return;
		}
		if (row->until_ms < oldest->until_ms)
			oldest = row;
	}
	*oldest = (struct refusal_row){ refusal, count, now_ms + REFUSAL_WATCH_QUIET_MS };
}

struct node_refusals refusal_watch_list(const struct refusal_watch *watch, uint64_t now_ms)
{
	struct node_refusals list = { 0 };

	for (uint32_t i = 0; i < REFUSAL_WATCH_ROWS && list.count < NODE_REFUSALS_MAX; i++) {
		if (now_ms < watch->rows[i].until_ms &&
		    watch->rows[i].count >= REFUSAL_WATCH_COUNT_MIN)
			list.items[list.count++] = watch->rows[i].refusal;
	}
	return list;
}

const char *refusal_advice(const struct node_refusal *refusal)
{
	if (refusal->reason == NODE_REFUSAL_TOO_LARGE)
		return "its values are too large: raise storage.value_size_max";
	if (refusal->reason == NODE_REFUSAL_NO_MEMORY)
		return "the key's owner or one of its replicas has no memory, which need not be "
		       "this node: give more memory to the node that the check reports as full. If "
		       "none is full, use fewer keys at once";
	if (refusal->reason == NODE_REFUSAL_DENIED)
		return "its user lacks the right or the key: change users.file";
	if (refusal->reason != NODE_REFUSAL_FORBIDDEN && is_among(refusal, " eval evalsha "))
		return "the script passes a limit, or uses something that Godwit lacks: see its "
		       "error, and docs/reference/resp.md";
	if (refusal->reason != NODE_REFUSAL_FORBIDDEN)
		return "Godwit lacks it or this use of it, and no option helps: see "
		       "docs/reference/resp.md";
	if (is_among(refusal, " eval evalsha script "))
		return "let them log in by users.file, or set resp.scripts: on";
	if (is_among(refusal, " exec mset rename "))
		return "keep the data in one key, or set resp.several_keys: on if it need not be "
		       "atomic";
	return is_among(refusal, " flush_all flushall flushdb ") ? "set tcp.flush_all: on"
								 : "set tcp.list_keys: on";
}
