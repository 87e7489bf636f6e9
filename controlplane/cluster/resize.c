/* SPDX-License-Identifier: BSD-3-Clause */
/* What living members announce, looked through. */
#include "controlplane/cluster/resize.h"

#include <errno.h>
#include <stdio.h>

#include "controlplane/util/refusal.h"

static bool concerns(const struct node *node, uint32_t partition)
{
	return node && (node_is_importing(node, partition) || node_is_migrating(node, partition));
}

/* Whether somebody announces 'partition'; who gives and who takes it. */
static bool find_ends(const struct membership *membership, uint32_t partition,
		      struct resize_move *move)
{
	move->partition = partition;
	move->from = NULL;
	move->to = NULL;
	for (uint32_t i = 0; i < membership_index_end(membership); i++) {
		const struct member *member = membership_living_at(membership, i);

		if (member && node_is_importing(&member->node, partition))
			move->to = &member->node;
		if (member && node_is_migrating(&member->node, partition))
			move->from = &member->node;
	}
	return move->from || move->to;
}

void resize_collect_moving(const struct membership *membership, struct partition_set *moving)
{
	partition_set_clear(moving);
	for (uint32_t i = 0; i < membership_index_end(membership); i++) {
		const struct member *member = membership_living_at(membership, i);

		for (uint32_t w = 0; member && w < PARTITION_SET_WORD_COUNT; w++)
			moving->words[w] |= member->node.importing_partitions.words[w] |
					    member->node.migrating_partitions.words[w];
	}
}

bool resize_find_move(const struct membership *membership, const struct cluster_table *owners,
		      uint64_t except, uint32_t first, struct resize_move *move)
{
	const struct member *excepted = membership_find(membership, except);
	struct partition_set moving;

	resize_collect_moving(membership, &moving);
	for (uint32_t p = partition_set_next(&moving, first); p < owners->partition_count;
	     p = partition_set_next(&moving, p + 1)) {
		const struct member *owner;

		if (excepted && concerns(&excepted->node, p))
			continue;
		find_ends(membership, p, move);
		owner = membership_find(membership, cluster_table_owner(owners, p));
		/* After a swap the table names the target already, and the source as its replica. */
		if (owner && &owner->node == move->to && !move->from)
			owner = membership_find(membership, owners->entries[p].backups[0].id);
		if (!move->from && owner && &owner->node != move->to)
			move->from = &owner->node;
		return true;
	}
	return false;
}

const char *resize_describe_way(const struct resize_move *move, char text[RESIZE_WAY_SIZE])
{
	snprintf(text, RESIZE_WAY_SIZE, "%s%s%s%s%s", move->from ? "from " : "",
		 move->from ? move->from->name : "", move->from && move->to ? " " : "",
		 move->to ? "to " : "", move->to ? move->to->name : "");
	return text;
}

const struct node *resize_find_leaving(const struct membership *membership)
{
	for (uint32_t i = 0; i < membership_index_end(membership); i++) {
		const struct member *member = membership_living_at(membership, i);

		if (member && member->node.state == NODE_LEAVING)
			return &member->node;
	}
	return NULL;
}

int resize_check(const struct membership *membership, const struct cluster_table *owners,
		 uint64_t except, const struct partition_set *yielding, char *error,
		 size_t error_size)
{
	const struct node *leaving = resize_find_leaving(membership);
	struct resize_move move;
	char way[RESIZE_WAY_SIZE];
	uint32_t first = 0;

	if (leaving && leaving->is_returning) {
		snprintf(error, error_size,
			 "%s is stopping and hands its partitions over: wait until it has ended",
			 leaving->name);
		return -EBUSY;
	}
	if (leaving) {
		snprintf(error, error_size,
			 "%s is leaving: wait until it has left, or run godwitctl cluster leave "
			 "--cancel at its admin address",
			 leaving->name);
		return -EBUSY;
	}
	do {
		if (!resize_find_move(membership, owners, except, first, &move))
			return 0;
		first = move.partition + 1;
	} while (yielding && partition_set_has(yielding, move.partition));
	snprintf(error, error_size,
		 "partition %u is on its way %s: wait until it has arrived (see godwitctl "
		 "migrations), or cancel the move with godwitctl cancel %u",
		 move.partition, resize_describe_way(&move, way), move.partition);
	return -EBUSY;
}
