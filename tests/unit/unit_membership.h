/* SPDX-License-Identifier: BSD-3-Clause */
/* Checks that every member fits its state, and is found at its place in the table. */
#ifndef TESTS_UNIT_UNIT_MEMBERSHIP_H
#define TESTS_UNIT_UNIT_MEMBERSHIP_H

#include "controlplane/membership/membership_parts.h"

static inline bool membership_is_sound(const struct membership *membership)
{
	const struct member_table *table = &membership->table;
	uint32_t count = 0;

	for (uint32_t i = 0; i < table->end; i++) {
		const struct member *member = table->slots[i];
		uint32_t index;

		if (!member)
			continue;
		count++;
		if (!state_machine_holds(&member->machine, member) ||
		    member_table_find(table, member->node.id, &index) != member || index != i)
			return false;
	}
	return count == table->count && membership_self_member(membership) != NULL;
}

#endif
