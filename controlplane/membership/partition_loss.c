/* SPDX-License-Identifier: BSD-3-Clause */
/* A union that an acceptance empties. */
#include "controlplane/membership/partition_loss.h"

#include <stdio.h>

/* 0 is no time. */
static uint64_t earlier(uint64_t a, uint64_t b)
{
	return a != 0 && (b == 0 || a < b) ? a : b;
}

void partition_loss_merge(struct partition_loss *loss, const struct partition_loss *other)
{
	if (other->accepted_ms > loss->accepted_ms)
		loss->accepted_ms = other->accepted_ms;
	if (loss->last_ms != 0 && loss->last_ms <= loss->accepted_ms)
		*loss = (struct partition_loss){ .accepted_ms = loss->accepted_ms };
	if (other->last_ms <= loss->accepted_ms)
		return;
	if (other->last_ms > loss->last_ms ||
	    (other->last_ms == loss->last_ms && other->node > loss->node)) {
		loss->last_ms = other->last_ms;
		loss->node = other->node;
	}
	loss->first_ms = earlier(loss->first_ms, other->first_ms);
	loss->saved_ms = earlier(loss->saved_ms, other->saved_ms);
	loss->causes |= other->causes;
	for (uint32_t w = 0; w < PARTITION_SET_WORD_COUNT; w++)
		loss->partitions.words[w] |= other->partitions.words[w];
}

bool partition_loss_equals(const struct partition_loss *a, const struct partition_loss *b)
{
	return a->accepted_ms == b->accepted_ms && a->last_ms == b->last_ms &&
	       a->first_ms == b->first_ms && a->saved_ms == b->saved_ms && a->node == b->node &&
	       a->causes == b->causes && partition_set_equals(&a->partitions, &b->partitions);
}

const char *partition_loss_format(const struct partition_loss *loss,
				  char text[PARTITION_LOSS_TEXT_SIZE])
{
	const struct partition_set *set = &loss->partitions;
	size_t size = 0;

	text[0] = '\0';
	for (uint32_t p = partition_set_next(set, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(set, p + 1)) {
		uint32_t first = p;

		if (size + sizeof(",4094-4095,...") > PARTITION_LOSS_TEXT_SIZE) {
			snprintf(text + size, PARTITION_LOSS_TEXT_SIZE - size, ",...");
			break;
		}
		while (p + 1 < PARTITION_COUNT_MAX && partition_set_has(set, p + 1))
			p++;
		size += (size_t)snprintf(text + size, PARTITION_LOSS_TEXT_SIZE - size, "%s%u",
					 size > 0 ? "," : "", first);
		if (p > first)
			size += (size_t)snprintf(text + size, PARTITION_LOSS_TEXT_SIZE - size,
						 "-%u", p);
	}
	return text;
}
