/* SPDX-License-Identifier: BSD-3-Clause */
/* What is claimed of other members: that one is suspected, dead, or removed; and the time a suspicion takes. */
#include "controlplane/membership/membership_parts.h"

#include <math.h>
#include <sys/param.h>

/* ---- suspicion ---- */

uint32_t membership_suspicion_ms(uint32_t live_count, uint32_t confirmations,
				 uint32_t confirmations_max, uint32_t probe_interval_ms)
{
	double scale = live_count > 10 ? log10(live_count) : 1.0;
	double min = 4.0 * scale * probe_interval_ms;
	double max = 6.0 * min;
	double time;

	if (confirmations >= confirmations_max)
		return (uint32_t)min;
	time = max - (max - min) * log(confirmations + 1.0) / log(confirmations_max + 1.0);
	return (uint32_t)(time < min ? min : time);
}

static void set_suspicion_end(const struct membership *membership, struct member *member,
			      uint64_t started_ms)
{
	uint32_t duration_ms = membership_suspicion_ms(
		membership_live_count(membership), member->rumor.from_count - 1,
		member->confirmations_max, membership->prober.interval_ms);

	member->suspicion_end_ms = started_ms + duration_ms;
	if (member->last_call_ms != 0)
		member->last_call_ms = started_ms + duration_ms / 2;
}

/* Adds those of 'more' that are not there yet; returns whether there was one. */
static bool merge_from(struct membership_rumor *rumor, const struct membership_rumor *more)
{
	bool is_new = false;

	for (uint32_t i = 0; i < more->from_count; i++) {
		bool is_known = rumor->from_count == MEMBERSHIP_RUMOR_FROM_MAX;

		for (uint32_t j = 0; j < rumor->from_count && !is_known; j++)
			is_known = rumor->from[j] == more->from[i];
		if (!is_known) {
			rumor->from[rumor->from_count++] = more->from[i];
			is_new = true;
		}
	}
	return is_new;
}

static void start_suspicion(struct membership *membership, uint64_t now_ms, uint32_t index,
			    const struct membership_rumor *rumor,
			    struct membership_actions *actions)
{
	struct member *member = membership->table.slots[index];
	uint32_t live = membership_live_count(membership);
	/* Everybody else but the suspect and the one who suspects can confirm. */
	uint32_t others = live > 2 ? live - 2 : 0;

	member->rumor = *rumor;
	member->rumor.from_count = 0;
	merge_from(&member->rumor, rumor);
	member->confirmations_max =
		others < MEMBERSHIP_CONFIRMATIONS_MAX ? others : MEMBERSHIP_CONFIRMATIONS_MAX;
	member->last_call_ms = now_ms;
	set_suspicion_end(membership, member, now_ms);
	membership_change_state(membership, now_ms, index, MEMBER_SUSPECT, actions);
	membership_spread(actions, MEMBERSHIP_SPREAD_RUMOR, index);
}

static void confirm_suspicion(struct membership *membership, uint32_t index,
			      const struct membership_rumor *rumor,
			      struct membership_actions *actions)
{
	struct member *member = membership->table.slots[index];
	bool is_higher = rumor->incarnation > member->rumor.incarnation;

	if (is_higher)
		member->rumor.incarnation = rumor->incarnation;
	if (!merge_from(&member->rumor, rumor) && !is_higher)
		return;
	set_suspicion_end(membership, member, member->since_ms);
	membership_spread(actions, MEMBERSHIP_SPREAD_RUMOR, index);
}

static void declare_dead(struct membership *membership, uint64_t now_ms, uint32_t index,
			 const struct membership_rumor *rumor, struct membership_actions *actions)
{
	struct member *member = membership->table.slots[index];

	member->rumor = *rumor;
	membership_change_state(membership, now_ms, index, MEMBER_DEAD, actions);
	membership_spread(actions, MEMBERSHIP_SPREAD_RUMOR, index);
}

/* A member that is dead here was alive for others since, and died again: it served meanwhile. */
static void die_again(struct membership *membership, uint64_t now_ms, uint32_t index,
		      const struct membership_rumor *rumor, struct membership_actions *actions)
{
	struct member *member = membership->table.slots[index];

	member->rumor = *rumor;
	member->since_ms = now_ms;
	member->earlier_ms = 0;
	membership_report_change(actions, index, MEMBER_DEAD, MEMBER_DEAD);
	membership_spread(actions, MEMBERSHIP_SPREAD_RUMOR, index);
}

/* ---- removal ---- */

static void declare_removed(struct membership *membership, uint64_t now_ms, uint32_t index,
			    const struct membership_rumor *rumor,
			    struct membership_actions *actions)
{
	struct member *member = membership->table.slots[index];

	member->rumor = *rumor;
	membership_change_state(membership, now_ms, index, MEMBER_REMOVED, actions);
	membership_spread(actions, MEMBERSHIP_SPREAD_RUMOR, index);
}

void membership_remove(struct membership *membership, uint64_t now_ms,
		       const struct membership_event *event, struct membership_actions *actions)
{
	struct membership_rumor rumor = { .id = event->target,
					  .kind = RUMOR_REMOVED,
					  .is_ordered = event->is_ordered };
	uint32_t index;
	const struct member *member = member_table_find(&membership->table, event->target, &index);

	if (!member || index == MEMBERSHIP_SELF || member_state(member) < MEMBER_DEAD)
		return;
	if (member_state(member) == MEMBER_REMOVED) {
		rumor = member->rumor;
		rumor.is_ordered = event->is_ordered;
		rumor.generation = MAX(rumor.generation, event->generation);
		membership_take_rumor(membership, now_ms, &rumor, actions);
		return;
	}
	rumor.generation = MAX(member->node.generation, event->generation);
	rumor.incarnation = member->node.incarnation;
	rumor.from_count = 1;
	rumor.from[0] = membership_self_member(membership)->node.id;
	declare_removed(membership, now_ms, index, &rumor, actions);
}

/* A tombstone for a member of which no record was ever seen keeps its old records out, too. */
static void rumor_on_stranger(struct membership *membership, uint64_t now_ms,
			      const struct membership_rumor *rumor,
			      struct membership_actions *actions)
{
	struct member *member;
	uint32_t index;

	if (rumor->kind != RUMOR_REMOVED)
		return;
	member = membership_add(membership, now_ms, rumor->id, MEMBER_REMOVED, true, &index,
				actions);
	if (!member)
		return;
	member->rumor = *rumor;
	membership_report_change(actions, index, MEMBER_UNKNOWN, MEMBER_REMOVED);
	membership_spread(actions, MEMBERSHIP_SPREAD_RUMOR, index);
}

/* Of two tombstones for one generation, the operator's counts. Members of release 0.7.0 pass it on without that mark. */
static bool tombstone_is_newer(const struct member *member, const struct membership_rumor *rumor)
{
	if (rumor->generation < member->node.generation)
		return false;
	if (member_state(member) != MEMBER_REMOVED)
		return true;
	if (rumor->generation == member->rumor.generation)
		return rumor->is_ordered && !member->rumor.is_ordered;
	return rumor->generation > member->rumor.generation;
}

/* ---- rumors of others, and this node's ---- */

static void rumor_on_member(struct membership *membership, uint64_t now_ms, uint32_t index,
			    const struct membership_rumor *rumor,
			    struct membership_actions *actions)
{
	const struct member *member = membership->table.slots[index];
	enum member_state state = member_state(member);

	if (rumor->kind == RUMOR_REMOVED) {
		if (tombstone_is_newer(member, rumor))
			declare_removed(membership, now_ms, index, rumor, actions);
		return;
	}
	if (state == MEMBER_REMOVED)
		membership->counters.refused_removed++;
	if (rumor->generation != member->node.generation || rumor->from_count == 0)
		return;
	if (rumor->incarnation < member->node.incarnation) {
		/* refuted meanwhile, but not everybody has heard it */
		membership_spread(actions, MEMBERSHIP_REPEAT_RECORD, index);
		return;
	}
	if (rumor->kind == RUMOR_DEAD && (state == MEMBER_ALIVE || state == MEMBER_SUSPECT))
		declare_dead(membership, now_ms, index, rumor, actions);
	else if (rumor->kind == RUMOR_DEAD && state == MEMBER_DEAD &&
		 rumor->incarnation > member->rumor.incarnation)
		die_again(membership, now_ms, index, rumor, actions);
	else if (rumor->kind == RUMOR_SUSPECT && state == MEMBER_ALIVE)
		start_suspicion(membership, now_ms, index, rumor, actions);
	else if (rumor->kind == RUMOR_SUSPECT && state == MEMBER_SUSPECT)
		confirm_suspicion(membership, index, rumor, actions);
}

void membership_take_rumor(struct membership *membership, uint64_t now_ms,
			   const struct membership_rumor *rumor, struct membership_actions *actions)
{
	uint32_t index;

	if (!member_table_find(&membership->table, rumor->id, &index))
		rumor_on_stranger(membership, now_ms, rumor, actions);
	else if (index == MEMBERSHIP_SELF)
		membership_rumor_on_self(membership, now_ms, rumor, actions);
	else
		rumor_on_member(membership, now_ms, index, rumor, actions);
}

void membership_suspect(struct membership *membership, uint64_t now_ms, const struct member *member,
			struct membership_actions *actions)
{
	struct membership_rumor rumor = {
		.id = member->node.id,
		.generation = member->node.generation,
		.incarnation = member->node.incarnation,
		.kind = RUMOR_SUSPECT,
		.from_count = 1,
		.from = { membership_self_member(membership)->node.id },
	};

	membership_take_rumor(membership, now_ms, &rumor, actions);
}

/* ---- what becomes of suspects ---- */

/* When something is to be done about a suspect. */
static uint64_t suspect_due_ms(const struct member *member)
{
	return member->last_call_ms != 0 ? member->last_call_ms : member->suspicion_end_ms;
}

/* The suspect about whom something is to be done first, MEMBERSHIP_SELF when there is none. */
static uint32_t first_suspect(const struct membership *membership)
{
	const struct member_table *table = &membership->table;
	uint32_t first = MEMBERSHIP_SELF;

	if (table->state_counts[MEMBER_SUSPECT] == 0)
		return MEMBERSHIP_SELF;
	for (uint32_t i = 1; i < table->end; i++) {
		const struct member *member = table->slots[i];

		if (!member || member_state(member) != MEMBER_SUSPECT)
			continue;
		if (first == MEMBERSHIP_SELF ||
		    suspect_due_ms(member) < suspect_due_ms(table->slots[first]))
			first = i;
	}
	return first;
}

/* Halfway through, a suspect is asked once more: whoever missed its refutation hears it now. At the
 * end it is dead.
 */
static void handle_suspect(struct membership *membership, uint64_t now_ms, uint32_t index,
			   struct membership_actions *actions)
{
	struct member *member = membership->table.slots[index];
	struct membership_rumor rumor = member->rumor;

	if (member->last_call_ms != 0) {
		member->last_call_ms = 0;
		prober_ping(&membership->prober, now_ms, member, actions);
		return;
	}
	rumor.kind = RUMOR_DEAD;
	declare_dead(membership, now_ms, index, &rumor, actions);
}

bool membership_tick_suspects(struct membership *membership, uint64_t now_ms,
			      struct membership_actions *actions)
{
	uint32_t index = first_suspect(membership);

	if (index == MEMBERSHIP_SELF || now_ms < suspect_due_ms(membership->table.slots[index]))
		return false;
	handle_suspect(membership, now_ms, index, actions);
	return true;
}

uint64_t membership_suspects_deadline_ms(const struct membership *membership)
{
	uint32_t index = first_suspect(membership);

	return index == MEMBERSHIP_SELF ? UINT64_MAX
					: suspect_due_ms(membership->table.slots[index]);
}
