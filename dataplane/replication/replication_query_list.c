/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the queried writes in one ring, chained by partition. None is overwritten before it
 * expires.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#include "dataplane/replication/replication_query_list.h"

#include <stdlib.h>

struct entry {
	struct queried_write write;
	/* This is the position of the partition's previous write. */
	uint64_t earlier;
};

/* This is a ring of writes that must not run. Positions count up from 1 and never wrap; the ring
 * has those above 'expired', up to 'last'.
 */
struct query_list {
	struct replay_table *replay;
	/* This array of QUERY_LIST_MAX entries is the ring. Its unused pages stay untouched. */
	struct entry *entries;
	uint64_t expired;
	uint64_t last;
	/* This has the position of each partition's newest write. */
	uint64_t newest[];
};

uint64_t query_list_bytes_max(void)
{
	return QUERY_LIST_MAX * sizeof(struct entry);
}

struct query_list *query_list_create(struct replay_table *replay, uint32_t partition_count)
{
	struct query_list *list = calloc(1, sizeof(*list) + partition_count * sizeof(uint64_t));

	if (!list)
		return NULL;
	list->replay = replay;
	list->entries = malloc(QUERY_LIST_MAX * sizeof(*list->entries));
	if (!list->entries) {
		free(list);
		return NULL;
	}
	return list;
}

void query_list_destroy(struct query_list *list)
{
	if (!list)
		return;
	free(list->entries);
	free(list);
}

static struct entry *entry_at(const struct query_list *list, uint64_t position)
{
	return &list->entries[position % QUERY_LIST_MAX];
}

/* Makes the replay window drop the write. If it knows the write already, nothing is needed. */
static void block(struct replay_table *replay, const struct queried_write *write, uint64_t now_ms,
		  uint64_t left_ms)
{
	static const struct replay_binding nobody = { .token = 1 };
	struct dedup_slot dedup_slot;
	enum replay_verdict verdict = replay_begin(replay, write->session_id, write->token,
						   write->sequence, now_ms, &dedup_slot);

	if (verdict == REPLAY_NEW)
		replay_bind(replay, dedup_slot, &nobody);
	else if (verdict == REPLAY_NO_WINDOW)
		replay_bar(replay, write->token, now_ms, now_ms + left_ms);
}

bool query_list_add(struct query_list *list, const struct queried_write *write, uint64_t now_ms,
		    uint64_t steady_ms)
{
	while (list->expired < list->last &&
	       entry_at(list, list->expired + 1)->write.until_ms <= steady_ms)
		list->expired++;
	block(list->replay, write, now_ms, write->until_ms - steady_ms);
	if (list->last - list->expired == QUERY_LIST_MAX)
		return false;
	*entry_at(list, ++list->last) = (struct entry){ *write, list->newest[write->partition] };
	list->newest[write->partition] = list->last;
	return true;
}

void query_list_clear(struct query_list *list, uint32_t partition)
{
	list->newest[partition] = 0;
}

uint64_t query_list_first(const struct query_list *list, uint32_t partition)
{
	return list->newest[partition];
}

const struct queried_write *query_list_next(const struct query_list *list, uint64_t *position)
{
	const struct entry *entry = *position > list->expired ? entry_at(list, *position) : NULL;

	*position = entry ? entry->earlier : 0;
	return entry ? &entry->write : NULL;
}
