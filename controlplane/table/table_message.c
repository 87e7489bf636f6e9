/* SPDX-License-Identifier: BSD-3-Clause */
/* To and from protobuf. */
#include "controlplane/table/table_message.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/membership/partition_map.h"
#include "controlplane/table/failover_times.h"
#include "controlplane/table/table.pb-c.h"
#include "controlplane/util/proto_budget.h"
#include "controlplane/membership/node_record.h"
#include "dataplane/wire/wire_codec.h"

/* The memory that decoding may take. */
#define PACKET_BUDGET ((size_t)16 << 10)
#define STATE_BUDGET ((size_t)4 << 20)

/* An encoded command has at most this size. A bundle has the second one, and its partitions. */
#define COMMAND_SIZE_MAX (RAFT_PAYLOAD_SIZE_MAX / TABLE_BATCH_MAX)
#define BUNDLE_HEAD_SIZE_MAX 52u
#define BITMAP_SIZE sizeof(struct partition_set)

/* These are the parts of a member's 'traits'. */
#define TRAIT_ORDER_MASK 3u
#define TRAIT_WEIGHTLESS 4u
#define TRAIT_FLAPPING 8u
#define TRAIT_FAILURES_SHIFT 4u
#define TRAIT_FAILURES_MASK 15u
#define TRAIT_FAILOVER_SHIFT 8u

static_assert(TABLE_ORDER_OFF == TRAIT_ORDER_MASK && TABLE_FAILURES_MAX <= TRAIT_FAILURES_MASK,
	      "each trait fits into its bits");

#define INSTANCE_WORDS_MAX (2 * (1 + BACKUP_COUNT_MAX))

/* An encoded message, with what it points at. */
struct entry_message {
	Godwit__TableEntry message;
	Godwit__TableTerm era;
	uint64_t voters[2 * RAFT_VOTER_COUNT_MAX];
};

struct partition_message {
	Godwit__TablePartition message;
	uint64_t instances[INSTANCE_WORDS_MAX];
};

struct piece_message {
	Godwit__TablePlan message;
	Godwit__TableGoal goals[TABLE_PIECE_MAX], *pointers[TABLE_PIECE_MAX];
};

/* ---- parts ---- */

static Godwit__TableTerm *term_encode(struct raft_term term, Godwit__TableTerm *message)
{
	godwit__table_term__init(message);
	message->number = term.number;
	message->storage_id = term.storage_id;
	return term.number != 0 ? message : NULL;
}

static struct raft_term term_decode(const Godwit__TableTerm *message)
{
	return message && message->number != 0
		       ? (struct raft_term){ message->number, message->storage_id }
		       : (struct raft_term){ 0 };
}

static Godwit__TableEntry *entry_encode(const struct raft_entry *entry, struct entry_message *room)
{
	Godwit__TableEntry *message = &room->message;

	godwit__table_entry__init(message);
	message->era = term_encode(entry->era, &room->era);
	message->index = entry->index;
	message->voters = room->voters;
	for (uint32_t i = 0; i < entry->voters.count; i++) {
		room->voters[message->n_voters++] = entry->voters.ids[i].node;
		room->voters[message->n_voters++] = entry->voters.ids[i].storage_id;
	}
	message->payload =
		(ProtobufCBinaryData){ entry->size, (uint8_t *)(uintptr_t)entry->payload };
	return message;
}

/* An entry has voters exactly if it belongs to an era. */
static bool entry_decode(struct raft_entry *entry, const Godwit__TableEntry *message)
{
	if (!message || message->n_voters > 2 * RAFT_VOTER_COUNT_MAX ||
	    message->n_voters % 2 != 0 || message->payload.len > RAFT_PAYLOAD_SIZE_MAX)
		return false;
	entry->era = term_decode(message->era);
	entry->index = message->index;
	entry->voters = (struct raft_voters){ 0 };
	for (size_t i = 0; i < message->n_voters; i += 2) {
		const struct raft_id id = { message->voters[i], message->voters[i + 1] };

		if (id.node == 0 || id.storage_id == 0 ||
		    raft_voters_find(&entry->voters, id.node) < RAFT_VOTER_COUNT_MAX)
			return false;
		entry->voters.ids[entry->voters.count++] = id;
	}
	entry->size = (uint32_t)message->payload.len;
	if (entry->size > 0)
		memcpy(entry->payload, message->payload.data, entry->size);
	return entry->era.number <= RAFT_TERM_NUMBER_MAX &&
	       (entry->era.number != 0) == (entry->voters.count > 0);
}

static Godwit__TableMember *member_encode(const struct table_member *member,
					  Godwit__TableMember *message)
{
	godwit__table_member__init(message);
	message->id = member->instance.id;
	message->generation = member->instance.generation;
	message->storage_id = member->storage_id;
	message->place = member->place;
	message->zone = member->zone;
	message->lease_ms = member->lease_ms;
	message->may_vote = member->may_vote;
	message->has_disk = member->has_disk;
	message->standing = member->standing;
	message->version = member->version;
	message->traits = (uint32_t)member->order | (member->is_weightless ? TRAIT_WEIGHTLESS : 0) |
			  (member->is_flapping ? TRAIT_FLAPPING : 0) |
			  (uint32_t)member->failures << TRAIT_FAILURES_SHIFT |
			  (uint32_t)member->failover_ms << TRAIT_FAILOVER_SHIFT;
	return member->instance.id != 0 ? message : NULL;
}

static bool member_decode(struct table_member *member, const Godwit__TableMember *message)
{
	const uint32_t traits = message ? message->traits : 0;
	const uint32_t failures = traits >> TRAIT_FAILURES_SHIFT & TRAIT_FAILURES_MASK;
	const uint32_t failover_ms = traits >> TRAIT_FAILOVER_SHIFT;

	*member = (struct table_member){ 0 };
	if (!message)
		return true;
	if (message->id == 0 || message->storage_id == 0 || message->standing < TABLE_ACTIVE ||
	    message->standing > TABLE_EXPIRED)
		return false;
	if (failover_ms != 0 && (failover_ms < FAILOVER_MS_MIN || failover_ms > FAILOVER_MS_MAX))
		return false;
	*member = (struct table_member){ .instance = { message->id, message->generation },
					 .storage_id = message->storage_id,
					 .place = message->place,
					 .zone = message->zone,
					 .lease_ms = message->lease_ms,
					 .may_vote = message->may_vote,
					 .has_disk = message->has_disk,
					 .standing = (enum table_standing)message->standing,
					 .order = (enum table_order)(traits & TRAIT_ORDER_MASK),
					 .version = message->version,
					 .failover_ms = (uint16_t)failover_ms,
					 .is_weightless = traits & TRAIT_WEIGHTLESS,
					 .failures = (uint8_t)MIN(failures, TABLE_FAILURES_MAX),
					 .is_flapping = traits & TRAIT_FLAPPING };
	return true;
}

static Godwit__TablePartition *partition_encode(const struct partition_entry *entry,
						struct partition_message *room)
{
	Godwit__TablePartition *message = &room->message;

	godwit__table_partition__init(message);
	message->epoch = entry->epoch;
	message->change = entry->change;
	message->instances = room->instances;
	for (size_t i = 0; i <= BACKUP_COUNT_MAX; i++) {
		const struct node_instance *instance = partition_entry_instance(entry, (uint32_t)i);

		room->instances[2 * i] = instance->id;
		room->instances[2 * i + 1] = instance->generation;
		if (instance->id != 0)
			message->n_instances = 2 * i + 2;
	}
	return message;
}

static bool partition_decode(struct partition_entry *entry, const Godwit__TablePartition *message)
{
	*entry = (struct partition_entry){ 0 };
	if (!message)
		return true;
	if (message->epoch > PARTITION_EPOCH_MAX || message->n_instances > INSTANCE_WORDS_MAX ||
	    message->n_instances % 2 != 0)
		return false;
	entry->epoch = message->epoch;
	entry->change = message->change;
	for (size_t i = 0; i < message->n_instances / 2; i++)
		*(i == 0 ? &entry->owner : &entry->backups[i - 1]) =
			(struct node_instance){ message->instances[2 * i],
						message->instances[2 * i + 1] };
	return true;
}

static size_t nodes_encode(const struct partition_goal *goal, uint64_t **nodes)
{
	size_t count = 0;

	*nodes = (uint64_t *)(uintptr_t)goal->nodes;
	while (count < COPY_COUNT_MAX && goal->nodes[count] != 0)
		count++;
	return count;
}

static bool nodes_decode(struct partition_goal *goal, const uint64_t *nodes, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (i == COPY_COUNT_MAX || nodes[i] == 0 || partition_goal_names(goal, nodes[i]))
			return false;
		goal->nodes[i] = nodes[i];
	}
	return true;
}

static Godwit__TableGoal *goal_encode(uint32_t partition, const struct partition_goal *goal,
				      Godwit__TableGoal *message)
{
	godwit__table_goal__init(message);
	message->partition = partition;
	message->n_nodes = nodes_encode(goal, &message->nodes);
	message->is_detour = goal->is_detour;
	message->moves_owner = goal->moves_owner;
	message->load = goal->load;
	return message;
}

static bool goal_decode(struct partition_goal *goal, const Godwit__TableGoal *message)
{
	*goal = (struct partition_goal){ .load = message->load,
					 .moves_owner = message->moves_owner,
					 .is_detour = message->is_detour };
	return nodes_decode(goal, message->nodes, message->n_nodes) &&
	       message->partition < PARTITION_COUNT_MAX &&
	       (message->n_nodes > 0 || !goal->moves_owner);
}

/* The caller adds the goals. */
static Godwit__TablePlan *plan_encode(const struct table_plan *plan, Godwit__TablePlan *message,
				      Godwit__TableGoal **goals)
{
	godwit__table_plan__init(message);
	message->members = plan->members;
	message->number = plan->number;
	message->next = plan->next;
	message->requests = plan->requests;
	message->answered = plan->answered;
	message->is_asked = plan->is_asked;
	message->is_by_load = plan->is_by_load;
	message->is_shifted = plan->is_shifted;
	message->keeps_even = plan->keeps_even;
	message->before_percent = plan->before_percent;
	message->after_percent = plan->after_percent;
	message->goals = goals;
	return message;
}

static struct table_plan plan_decode(const Godwit__TablePlan *message)
{
	return (struct table_plan){ .members = message->members,
				    .number = message->number,
				    .next = message->next,
				    .requests = message->requests,
				    .answered = message->answered,
				    .is_asked = message->is_asked,
				    .is_by_load = message->is_by_load,
				    .is_shifted = message->is_shifted,
				    .keeps_even = message->keeps_even,
				    .before_percent = (uint16_t)message->before_percent,
				    .after_percent = (uint16_t)message->after_percent };
}

static Godwit__TablePlan *piece_encode(const struct table_piece *piece, struct piece_message *room)
{
	plan_encode(&piece->plan, &room->message, room->pointers)->n_goals = piece->count;
	for (uint32_t i = 0; i < piece->count; i++)
		room->pointers[i] =
			goal_encode(piece->partitions[i], &piece->goals[i], &room->goals[i]);
	return &room->message;
}

static bool piece_decode(struct table_piece *piece, const Godwit__TablePlan *message)
{
	if (!message || message->n_goals > TABLE_PIECE_MAX)
		return false;
	piece->plan = plan_decode(message);
	for (piece->count = 0; piece->count < message->n_goals; piece->count++) {
		if (!goal_decode(&piece->goals[piece->count], message->goals[piece->count]))
			return false;
		piece->partitions[piece->count] = (uint16_t)message->goals[piece->count]->partition;
	}
	return true;
}

static size_t list_size_of(const struct table_command *bundle)
{
	return sizeof(uint16_t) * partition_set_count(&bundle->partitions);
}

/* Each survivor of a cache takes a few partitions. As lists, the bundles of many survivors fit into one entry. */
static void bundle_encode(const struct table_command *bundle, Godwit__TableCommand *message,
			  uint8_t list[BITMAP_SIZE])
{
	message->verb = bundle->verb;
	message->later_verb = 0;
	if (list_size_of(bundle) >= BITMAP_SIZE) {
		message->partitions = (uint64_t *)(uintptr_t)bundle->partitions.words;
		message->n_partitions = PARTITION_SET_WORD_COUNT;
		return;
	}
	message->partition_list.data = list;
	for (uint32_t p = partition_set_next(&bundle->partitions, 0); p < PARTITION_COUNT_MAX;
	     p = partition_set_next(&bundle->partitions, p + 1)) {
		wire_put_u16(list + message->partition_list.len, (uint16_t)p);
		message->partition_list.len += sizeof(uint16_t);
	}
}

static bool bundle_decode(struct table_command *bundle, const Godwit__TableCommand *message)
{
	bundle->instance = (struct node_instance){ message->id, message->generation };
	bundle->version = message->version;
	bundle->epoch = message->epoch;
	bundle->change = message->change;
	for (size_t i = 0; i < PARTITION_SET_WORD_COUNT; i++)
		bundle->partitions.words[i] =
			i < message->n_partitions ? message->partitions[i] : 0;
	for (size_t at = 0; at + 1 < message->partition_list.len; at += sizeof(uint16_t)) {
		uint32_t partition = wire_get_u16(message->partition_list.data + at);

		if (partition >= PARTITION_COUNT_MAX)
			return false;
		partition_set_add(&bundle->partitions, partition);
	}
	return message->n_partitions <= PARTITION_SET_WORD_COUNT &&
	       message->partition_list.len % sizeof(uint16_t) == 0;
}

/* ---- commands ---- */

static size_t size_max_of(const struct table_command *command)
{
	if (command->verb == TABLE_MERGE_LOSS || command->verb == TABLE_PLAN)
		return RAFT_PAYLOAD_SIZE_MAX;
	return table_verb_is_bundle(command->verb)
		       ? BUNDLE_HEAD_SIZE_MAX + MIN(list_size_of(command), BITMAP_SIZE)
		       : COMMAND_SIZE_MAX;
}

uint32_t table_commands_fit(const struct table_command *commands, uint32_t count)
{
	uint32_t fitting = 0;

	for (size_t size = 0; fitting < MIN(count, TABLE_BATCH_MAX); fitting++) {
		size += size_max_of(&commands[fitting]);
		if (size > RAFT_PAYLOAD_SIZE_MAX)
			break;
	}
	return fitting;
}

void table_commands_encode(const struct table_command *commands, uint32_t count,
			   struct raft_entry *entry)
{
	Godwit__TableCommands all = GODWIT__TABLE_COMMANDS__INIT;
	Godwit__TableCommand messages[TABLE_BATCH_MAX], *pointers[TABLE_BATCH_MAX];
	Godwit__TableMember members[TABLE_BATCH_MAX];
	struct partition_message rows[TABLE_BATCH_MAX];
	uint8_t loss[PARTITION_LOSS_SIZE_MAX];
	uint8_t lists[TABLE_BATCH_MAX][BITMAP_SIZE];
	struct piece_message piece;

	assert(count == table_commands_fit(commands, count));
	for (uint32_t i = 0; i < count; i++) {
		const struct table_command *command = &commands[i];
		Godwit__TableCommand *message = pointers[i] = &messages[i];

		godwit__table_command__init(message);
		message->verb = command->verb > TABLE_PLAN ? TABLE_SET_COPIES : command->verb;
		message->later_verb = command->verb > TABLE_PLAN ? command->verb : 0;
		message->order = command->order;
		message->version = command->version;
		message->member = member_encode(&command->member, &members[i]);
		message->id = command->instance.id;
		message->generation = command->instance.generation;
		message->copies = command->copies;
		message->partition = command->partition;
		message->epoch = command->epoch;
		message->change = command->change;
		if (command->next.epoch != 0)
			message->next = partition_encode(&command->next, &rows[i]);
		if (table_verb_is_bundle(command->verb))
			bundle_encode(command, message, lists[i]);
		if (command->verb == TABLE_PLAN)
			message->plan = piece_encode(&command->piece, &piece);
		if (command->verb == TABLE_MERGE_LOSS)
			message->loss =
				(ProtobufCBinaryData){ partition_loss_encode(&command->loss, loss),
						       loss };
	}
	all.commands = pointers;
	all.n_commands = count;
	assert(godwit__table_commands__get_packed_size(&all) <= RAFT_PAYLOAD_SIZE_MAX);
	entry->size = (uint32_t)godwit__table_commands__pack(&all, entry->payload);
}

/* It keeps only what the verb needs, so that the leader can encode any ten that the table allows. */
static bool command_decode(struct table_command *command, const Godwit__TableCommand *message)
{
	const struct node_instance instance = { message->id, message->generation };
	uint32_t verb = message->later_verb != 0 ? message->later_verb : message->verb;

	if (verb < TABLE_SET_MEMBER || verb >= TABLE_VERB_END || message->order > TABLE_ORDER_OFF)
		return false;
	*command = (struct table_command){ .verb = (enum table_verb)verb };
	switch (command->verb) {
	case TABLE_SET_MEMBER:
		command->version = message->version;
		return member_decode(&command->member, message->member);
	case TABLE_SET_COPIES:
		command->version = message->version;
		command->copies = message->copies;
		command->instance.id = instance.id;
		return true;
	case TABLE_SET_ORDER:
		command->instance = instance;
		command->order = (enum table_order)message->order;
		return true;
	case TABLE_PLAN:
		command->version = message->version;
		return piece_decode(&command->piece, message->plan);
	case TABLE_DROP_INSTANCE:
	case TABLE_TAKE_VACANCIES:
		return bundle_decode(command, message);
	case TABLE_MERGE_LOSS:
		return partition_loss_decode(&command->loss, message->loss.data,
					     message->loss.len) == 0;
	case TABLE_REMOVE_MEMBER:
	case TABLE_END_INSTANCE:
	case TABLE_RETIRE:
	case TABLE_SETTLE:
		command->instance = instance;
		return true;
	default:
		command->instance =
			command->verb == TABLE_PASS_VACANT ? instance : (struct node_instance){ 0 };
		command->partition = message->partition;
		command->epoch = message->epoch;
		command->change = message->change;
		return partition_decode(&command->next, message->next);
	}
}

int table_commands_decode(struct table_command commands[TABLE_BATCH_MAX],
			  const struct raft_entry *entry)
{
	struct proto_budget budget;
	Godwit__TableCommands *all;
	int count;

	proto_budget_init(&budget, PACKET_BUDGET);
	all = godwit__table_commands__unpack(&budget.allocator, entry->size, entry->payload);
	if (!all)
		return -EINVAL;
	count = all->n_commands <= TABLE_BATCH_MAX ? (int)all->n_commands : -EINVAL;
	for (int i = 0; i < count; i++) {
		if (!command_decode(&commands[i], all->commands[i]))
			count = -EINVAL;
	}
	godwit__table_commands__free_unpacked(all, NULL);
	return count;
}

static bool has_commands(const struct raft_entry *entry)
{
	struct table_command commands[TABLE_BATCH_MAX];

	return table_commands_decode(commands, entry) >= 0;
}

/* A node must be able to apply each entry that it accepts. */
static bool is_applicable(const struct raft_entry *entry)
{
	return entry->voters.count > 0 && has_commands(entry);
}

/* ---- datagrams ---- */

size_t table_packet_encode(const struct table_packet *packet, uint8_t bytes[TABLE_PACKET_SIZE_MAX])
{
	const struct raft_message *raft = &packet->raft;
	Godwit__TablePacket message = GODWIT__TABLE_PACKET__INIT;
	Godwit__TableTerm terms[3];
	Godwit__TableMember member;
	struct entry_message entry;

	message.kind = packet->kind;
	message.node = raft->from.node;
	message.storage_id = raft->from.storage_id;
	message.term = term_encode(raft->term, &terms[0]);
	message.era = term_encode(raft->position.era, &terms[1]);
	message.index = raft->position.index;
	message.pending_term = term_encode(raft->position.pending_term, &terms[2]);
	message.round = raft->round;
	message.is_granted = raft->is_granted;
	message.is_unsaved = raft->is_unsaved;
	message.entry = raft->entry ? entry_encode(raft->entry, &entry) : NULL;
	message.member = member_encode(&packet->member, &member);
	message.asked_ms = packet->asked_ms;
	message.age_ms = packet->age_ms;
	message.via = packet->via;
	message.off_voters = packet->off_voters;
	assert(godwit__table_packet__get_packed_size(&message) <= TABLE_PACKET_SIZE_MAX);
	return godwit__table_packet__pack(&message, bytes);
}

/* Whether the packet has what its kind needs. */
static bool is_complete(const struct table_packet *packet)
{
	const struct raft_message *raft = &packet->raft;

	if (raft->from.node == 0 || raft->from.storage_id == 0 ||
	    raft->term.number > RAFT_TERM_NUMBER_MAX)
		return false;
	switch (packet->kind) {
	case RAFT_APPEND:
		return raft->term.number != 0 && raft->position.era.number != 0 &&
		       (!raft->entry || (raft->entry->index == raft->position.index + 1 &&
					 is_applicable(raft->entry)));
	case TABLE_ASK:
		return packet->member.instance.id == raft->from.node &&
		       packet->member.standing == TABLE_ACTIVE;
	case TABLE_PROPOSE:
		return raft->entry && has_commands(raft->entry) && packet->member.instance.id == 0;
	case TABLE_COMMITTED:
		return raft->entry && is_applicable(raft->entry);
	default:
		return packet->kind >= RAFT_PRE_VOTE && packet->kind <= TABLE_COMMITTED;
	}
}

int table_packet_decode(struct table_packet *packet, struct raft_entry *entry, const uint8_t *bytes,
			size_t size)
{
	struct proto_budget budget;
	Godwit__TablePacket *message;
	bool is_good;

	proto_budget_init(&budget, PACKET_BUDGET);
	message = godwit__table_packet__unpack(&budget.allocator, size, bytes);
	if (!message)
		return -EINVAL;
	*packet = (struct table_packet){
		.kind = message->kind,
		.raft = { .kind = message->kind <= RAFT_APPENDED ? (enum raft_kind)message->kind
								 : 0,
			  .from = { message->node, message->storage_id },
			  .term = term_decode(message->term),
			  .position = { term_decode(message->era), message->index,
					term_decode(message->pending_term) },
			  .round = message->round,
			  .is_granted = message->is_granted,
			  .is_unsaved = message->is_unsaved,
			  .entry = message->entry ? entry : NULL },
		.asked_ms = message->asked_ms,
		.age_ms = message->age_ms,
		.via = message->via,
		.off_voters = message->off_voters,
	};
	is_good = (!message->entry || entry_decode(entry, message->entry)) &&
		  member_decode(&packet->member, message->member) && is_complete(packet);
	godwit__table_packet__free_unpacked(message, NULL);
	return is_good ? 0 : -EINVAL;
}

/* ---- the state ---- */

struct state_message {
	Godwit__TableState message;
	Godwit__TableTerm term, pending_term;
	struct entry_message base, pending;
	uint8_t loss[PARTITION_LOSS_SIZE_MAX];
	Godwit__TableMember members[NODE_COUNT_MAX], *member_pointers[NODE_COUNT_MAX];
	Godwit__TablePartition *partition_pointers[PARTITION_COUNT_MAX];
	Godwit__TablePlan plan;
	Godwit__TableGoal *goal_pointers[PARTITION_COUNT_MAX];
	struct {
		struct partition_message entry;
		Godwit__TableGoal goal;
	} partitions[];
};

static void rows_encode(const struct cluster_table *table, struct state_message *room)
{
	Godwit__TableState *message = &room->message;

	message->loss = (ProtobufCBinaryData){ partition_loss_encode(&table->loss, room->loss),
					       room->loss };
	message->is_settling = table->is_settling;
	message->has_slots = table->has_slots;
	message->copies = table->copies;
	message->copies_source = table->copies_source;
	message->copies_version = table->copies_version;
	message->members = room->member_pointers;
	for (uint32_t row = 0; row < table->member_end; row++) {
		if (member_encode(&table->members[row], &room->members[row]))
			message->members[message->n_members++] = &room->members[row];
	}
	message->partitions = room->partition_pointers;
	message->n_partitions = table->partition_count;
	message->plan = plan_encode(&table->plan, &room->plan, room->goal_pointers);
	message->plan_version = table->plan_version;
	for (uint32_t p = 0; p < table->partition_count; p++) {
		message->partitions[p] =
			partition_encode(&table->entries[p], &room->partitions[p].entry);
		message->partitions[p]->n_home =
			nodes_encode(&table->homes[p], &message->partitions[p]->home);
		if (partition_set_has(&table->open_goals, p))
			room->goal_pointers[room->plan.n_goals++] =
				goal_encode(p, &table->goals[p], &room->partitions[p].goal);
	}
}

uint8_t *table_state_encode(const struct raft_saved *saved, const struct cluster_table *table,
			    size_t *size)
{
	const struct raft_entry base = { .era = saved->base.era,
					 .index = saved->base.index,
					 .voters = saved->base.voters };
	struct state_message *room =
		malloc(sizeof(*room) + table->partition_count * sizeof(room->partitions[0]));
	Godwit__TableState *message;
	uint8_t *bytes;

	if (!room)
		return NULL;
	message = &room->message;
	godwit__table_state__init(message);
	message->committed = entry_encode(&base, &room->base);
	message->era_index = saved->base.era_index;
	message->node = saved->id.node;
	message->storage_id = saved->id.storage_id;
	message->term = term_encode(saved->term, &room->term);
	message->pending_term = term_encode(saved->pending_term, &room->pending_term);
	if (message->pending_term)
		message->pending = entry_encode(&saved->pending, &room->pending);
	rows_encode(table, room);
	*size = godwit__table_state__get_packed_size(message);
	bytes = malloc(*size);
	if (bytes)
		godwit__table_state__pack(message, bytes);
	free(room);
	return bytes;
}

static bool saved_decode(struct raft_saved *saved, const Godwit__TableState *message)
{
	struct raft_entry base;

	if (!entry_decode(&base, message->committed) || message->node == 0 ||
	    message->storage_id == 0 || (base.voters.count > 0) != (message->n_partitions > 0))
		return false;
	*saved = (struct raft_saved){
		.id = { message->node, message->storage_id },
		.term = term_decode(message->term),
		.base = { base.era, message->era_index, base.index, base.voters },
		.pending_term = term_decode(message->pending_term),
	};
	if (saved->term.number > RAFT_TERM_NUMBER_MAX)
		return false;
	return saved->pending_term.number == 0 ||
	       (entry_decode(&saved->pending, message->pending) &&
		saved->pending.index == base.index + 1 && is_applicable(&saved->pending));
}

static bool goals_decode(struct cluster_table *table, const Godwit__TablePlan *message)
{
	struct partition_goal goal;

	table->plan = plan_decode(message);
	for (size_t i = 0; i < message->n_goals; i++) {
		if (!goal_decode(&goal, message->goals[i]) ||
		    message->goals[i]->partition >= table->partition_count)
			return false;
		cluster_table_set_goal(table, message->goals[i]->partition, &goal);
	}
	return true;
}

static bool rows_decode(struct cluster_table *table, const Godwit__TableState *message)
{
	table->is_settling = message->is_settling;
	table->has_slots = message->has_slots;
	table->copies = message->copies;
	table->copies_source = message->copies_source;
	table->copies_version = message->copies_version;
	for (size_t i = 0; i < message->n_members; i++) {
		if (cluster_table_find(table, message->members[i]->id) ||
		    !member_decode(&table->members[table->member_end++], message->members[i]))
			return false;
	}
	for (uint32_t p = 0; p < table->partition_count; p++) {
		const Godwit__TablePartition *row = message->partitions[p];

		if (!partition_decode(&table->entries[p], row) ||
		    !nodes_decode(&table->homes[p], row->home, row->n_home))
			return false;
	}
	table->plan_version = message->plan_version;
	return (!message->plan || goals_decode(table, message->plan)) &&
	       partition_loss_decode(&table->loss, message->loss.data, message->loss.len) == 0;
}

struct cluster_table *table_state_decode(struct raft_saved *saved, const uint8_t *bytes,
					 size_t size)
{
	struct cluster_table *table = NULL;
	struct proto_budget budget;
	Godwit__TableState *message;

	proto_budget_init(&budget, STATE_BUDGET);
	message = godwit__table_state__unpack(&budget.allocator, size, bytes);
	if (!message)
		return NULL;
	if (message->n_members <= NODE_COUNT_MAX && message->n_partitions <= PARTITION_COUNT_MAX &&
	    saved_decode(saved, message))
		table = cluster_table_create((uint32_t)message->n_partitions);
	if (table && !rows_decode(table, message)) {
		free(table);
		table = NULL;
	}
	godwit__table_state__free_unpacked(message, NULL);
	return table;
}

/* Two encoded messages in a row decode as one that has the fields of both. */
uint8_t *table_state_append_gossip(uint8_t *bytes, size_t *size, const uint8_t *gossip,
				   size_t gossip_size)
{
	Godwit__TableState message;
	uint8_t *grown;

	godwit__table_state__init(&message);
	message.gossip_state = (ProtobufCBinaryData){ gossip_size, (uint8_t *)(uintptr_t)gossip };
	grown = realloc(bytes, *size + godwit__table_state__get_packed_size(&message));
	if (grown)
		*size += godwit__table_state__pack(&message, grown + *size);
	return grown;
}

uint8_t *table_state_copy_gossip(const uint8_t *bytes, size_t size, size_t *gossip_size)
{
	struct proto_budget budget;
	Godwit__TableState *message;
	uint8_t *gossip;

	proto_budget_init(&budget, STATE_BUDGET);
	message = godwit__table_state__unpack(&budget.allocator, size, bytes);
	if (!message)
		return NULL;
	*gossip_size = message->gossip_state.len;
	gossip = *gossip_size > 0 ? malloc(*gossip_size) : NULL;
	if (gossip)
		memcpy(gossip, message->gossip_state.data, *gossip_size);
	godwit__table_state__free_unpacked(message, NULL);
	return gossip;
}
