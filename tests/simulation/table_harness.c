/* SPDX-License-Identifier: BSD-3-Clause */
/* The hosts, their network and their disks, and the checks. A node's id is the index of its first site plus one. */
#include "tests/simulation/table_harness.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/table/table_message.h"
#include "controlplane/table/voter_spread.h"
#include "tests/unit/unit.h"

#define MS UINT64_C(1000)
/* Between two turns of what stands in for gossip and the replica manager. */
#define TURN_US (100 * MS)
#define DIGEST_COUNT 4096u

enum event_kind { EVENT_DATAGRAM, EVENT_STATE, EVENT_SAVED, EVENT_TIMER, EVENT_TURN };

/* The table that the first node to reach a position had there. */
struct table_digest {
	struct raft_position position;
	uint64_t digest;
};

uint32_t table_harness_draw(struct table_harness *harness, uint32_t bound)
{
	return (uint32_t)(unit_random(&harness->random) % bound);
}

static uint32_t index_of(const struct table_site *site)
{
	return (uint32_t)(site - site->harness->sites);
}

static bool is_among(uint64_t bits, const struct table_site *site)
{
	return index_of(site) < TABLE_HARNESS_BITS && (bits >> index_of(site) & 1);
}

static struct table_site *site_of(struct table_harness *harness,
				  const struct node_instance *instance)
{
	struct table_site *site = &harness->sites[instance->id - 1];

	return site->later && instance->generation > site->instance.generation ? site->later : site;
}

static uint64_t clock_ms(struct table_site *site)
{
	uint64_t passed_us = site->harness->now_us - site->clock_set_us;

	site->clock_us += site->is_slow ? (passed_us + 1) / 2 : passed_us;
	site->clock_set_us = site->harness->now_us;
	return site->clock_us / MS;
}

static void schedule(struct table_site *site, enum event_kind kind, uint64_t delay_us,
		     const void *bytes, size_t size)
{
	event_heap_push(&site->harness->events,
			(struct sim_event){ .at_us = site->harness->now_us + delay_us,
					    .kind = kind,
					    .node = index_of(site),
					    .instance = site->instance.generation },
			bytes, size);
}

/* ---- the nodes' host ---- */

static bool reaches(const struct table_site *from, const struct table_site *to)
{
	return from == to || (from->side == to->side && !from->is_mute && !to->is_deaf &&
			      !is_among(from->cut_links, to));
}

static bool talk(const struct table_site *a, const struct table_site *b)
{
	return reaches(a, b) && reaches(b, a);
}

/* One datagram in a thousand of a lossy network is late by up to three seconds. */
static uint64_t draw_delay_us(struct table_harness *harness)
{
	bool is_late = harness->loss_percent > 0 && table_harness_draw(harness, 1000) == 0;

	return 1 + table_harness_draw(harness, is_late ? 3000 * MS : harness->delay_max_us);
}

static void send_datagram(struct table_site *from, struct table_site *to, const uint8_t *bytes,
			  size_t size)
{
	struct table_harness *harness = from->harness;

	harness->datagrams++;
	if (from == to) {
		schedule(to, EVENT_DATAGRAM, 0, bytes, size);
		return;
	}
	if (!reaches(from, to) || table_harness_draw(harness, 100) < harness->loss_percent)
		return;
	schedule(to, EVENT_DATAGRAM, draw_delay_us(harness), bytes, size);
	if (table_harness_draw(harness, 100) < harness->loss_percent)
		schedule(to, EVENT_DATAGRAM, draw_delay_us(harness), bytes, size);
}

static void on_send(void *context, uint64_t id, const uint8_t *bytes, size_t size)
{
	struct table_site *from = context;
	struct table_packet packet;
	struct raft_entry entry;

	from->harness->catch_ups += table_packet_decode(&packet, &entry, bytes, size) == 0 &&
				    packet.kind == TABLE_COMMITTED;
	for (struct table_site *to = &from->harness->sites[id - 1]; to; to = to->later)
		send_datagram(from, to, bytes, size);
}

static void schedule_state(struct table_site *from, struct table_site *to, enum event_kind kind,
			   uint64_t delay_us)
{
	size_t size;
	uint8_t *bytes = table_node_state(from->node, &size);

	assert(bytes);
	schedule(to, kind, delay_us, bytes, size);
	free(bytes);
}

static void send_state(struct table_site *from, struct table_site *to)
{
	struct table_harness *harness = from->harness;
	uint64_t delay_us = 3 * draw_delay_us(harness);

	if (!talk(from, to) || harness->now_us < to->state_until_us)
		return;
	to->state_until_us = harness->now_us + delay_us;
	schedule_state(from, to, EVENT_STATE, delay_us);
}

static void on_send_state(void *context, uint64_t id)
{
	struct table_site *from = context;

	for (struct table_site *to = &from->harness->sites[id - 1]; to; to = to->later)
		send_state(from, to);
}

static void on_save(void *context)
{
	struct table_site *site = context;

	if (site->save_ms == UINT64_MAX)
		return;
	schedule_state(site, site, EVENT_SAVED,
		       site->save_ms * MS + 1 +
			       table_harness_draw(site->harness, site->harness->save_max_us));
}

/* ---- checks ---- */

static void violate(struct table_harness *harness, const char *violation)
{
	if (!harness->violation)
		harness->violation = violation;
}

static uint64_t mix(uint64_t digest, uint64_t value)
{
	digest ^= value;
	return unit_random(&digest);
}

/* Members may be in other rows at a node that got the whole table, so their order does not count. */
static uint64_t digest_of(const struct cluster_table *table)
{
	uint64_t digest = mix(mix(table->copies_version, table->loss.last_ms), table->is_settling);

	for (uint32_t p = 0; p < table->partition_count; p++) {
		const struct partition_entry *entry = &table->entries[p];

		digest = mix(mix(mix(digest, entry->epoch), entry->owner.id),
			     entry->owner.generation);
	}
	for (const struct table_member *m = table->members; m < table->members + table->member_end;
	     m++) {
		if (m->instance.id != 0)
			digest += mix(mix(mix(m->storage_id, m->instance.generation), m->version),
				      m->standing);
	}
	return digest;
}

/* The first node in an era is the leader that has begun it. */
static void note_era(struct table_harness *harness, struct raft_term era, struct raft_term parent)
{
	for (uint32_t i = 0; i < harness->era_count; i++) {
		if (raft_term_compare(harness->eras[i].era, era) == 0)
			return;
	}
	assert(harness->era_count < TABLE_HARNESS_ERAS_MAX);
	harness->eras[harness->era_count].era = era;
	harness->eras[harness->era_count++].parent = parent;
}

static void check_agreement(struct table_site *site)
{
	const struct raft_position position = raft_position(table_node_raft(site->node));
	struct table_digest *known =
		&site->harness->digests[(position.era.storage_id + position.index) % DIGEST_COUNT];
	uint64_t digest;

	if (raft_position_compare(&position, &site->checked) == 0)
		return;
	note_era(site->harness, position.era, site->checked.era);
	site->checked = position;
	digest = digest_of(table_node_table(site->node));
	if (position.era.number != 0 && raft_position_compare(&known->position, &position) == 0 &&
	    known->digest != digest)
		violate(site->harness, "two nodes have different tables at one position");
	*known = (struct table_digest){ position, digest };
}

bool table_harness_is_serving(struct table_harness *harness, uint32_t index)
{
	struct table_site *site = &harness->sites[index];

	return site->node && clock_ms(site) < table_node_serves_until_ms(site->node);
}

/* NULL: the node does not serve the partition. */
static const struct partition_entry *served_entry(struct table_site *site, uint32_t partition)
{
	const struct cluster_table *table = site->node ? table_node_table(site->node) : NULL;

	if (!table || table->partition_count == 0 ||
	    !node_instance_equals(&table->entries[partition].owner, &site->instance) ||
	    !table_harness_is_serving(site->harness, index_of(site)))
		return NULL;
	return &table->entries[partition];
}

/* Whether 'era' is 'earlier', or has grown out of it. An era can raise only the epochs of the table that it begins with. */
static bool descends_from(const struct table_harness *harness, struct raft_term era,
			  struct raft_term earlier)
{
	for (uint32_t i = harness->era_count; i-- > 0 && raft_term_compare(era, earlier) != 0;) {
		if (raft_term_compare(harness->eras[i].era, era) == 0)
			era = harness->eras[i].parent;
	}
	return raft_term_compare(era, earlier) == 0;
}

/* A node begins to serve only in an event of its own, so it is enough to compare that node with the last one that served. */
static void check_owner(struct table_site *site, uint32_t partition)
{
	struct table_harness *harness = site->harness;
	const struct partition_entry *entry = served_entry(site, partition);
	struct partition_entry *last = &harness->served[partition];

	if (!entry)
		return;
	if (last->owner.id != 0 && site_of(harness, &last->owner) != site &&
	    served_entry(site_of(harness, &last->owner), partition))
		violate(harness, "two nodes serve one partition");
	if (!descends_from(harness, site->checked.era, harness->served_eras[partition]))
		last->epoch = 0;
	if (entry->epoch < last->epoch)
		violate(harness, "an epoch is served after a later one");
	if (entry->epoch == last->epoch && !node_instance_equals(&last->owner, &site->instance))
		violate(harness, "an epoch has two owners");
	harness->served_eras[partition] = site->checked.era;
	*last = *entry;
}

/* ---- events ---- */

void table_harness_touch(struct table_harness *harness, uint32_t index)
{
	struct table_site *site = &harness->sites[index];
	uint64_t now_ms = clock_ms(site);
	uint64_t due_ms = table_node_run(site->node, now_ms);
	uint64_t wait_us = (MAX(due_ms, now_ms + 1) - now_ms) * MS;

	if (site->timer_us <= harness->now_us || harness->now_us + wait_us < site->timer_us) {
		site->timer_us = harness->now_us + wait_us;
		schedule(site, EVENT_TIMER, wait_us, NULL, 0);
	}
	check_agreement(site);
	for (uint32_t p = 0; p < TABLE_HARNESS_PARTITIONS; p++)
		check_owner(site, p);
}

static void tell_end(struct table_site *site, struct node_instance instance)
{
	const struct table_command end = { .verb = TABLE_END_INSTANCE, .instance = instance };

	if (!cluster_table_allows(table_node_table(site->node), &end))
		return;
	table_node_hear_end(site->node, clock_ms(site), instance.id);
	table_node_propose(site->node, clock_ms(site), &end, 1);
}

/* Stands in for gossip: the node hears of a newer table, and finds out that a process has ended.
 * A host says nothing about an instance that runs elsewhere.
 */
static void meet(struct table_site *site, struct table_site *other)
{
	const struct table_member *row =
		cluster_table_find(table_node_table(site->node), index_of(other) + 1);
	const struct raft_position own = raft_position(table_node_raft(site->node));
	bool is_answering = talk(site, other) && (other->node || other->is_host_up);

	if (row && !other->later &&
	    (is_among(site->declared_off, other) ||
	     (is_answering &&
	      (!other->node || !node_instance_equals(&row->instance, &other->instance)))))
		tell_end(site, row->instance);
	if (is_answering && other->node) {
		const struct raft_position position = raft_position(table_node_raft(other->node));

		if (raft_position_compare(&position, &own) > 0)
			table_node_meet(site->node, index_of(other) + 1);
	}
}

/* Stands in for the replica manager of a cache. */
static void take_vacant(struct table_site *site)
{
	const struct cluster_table *table = table_node_table(site->node);

	for (uint32_t p = 0; p < table->partition_count && !site->is_proxy; p++) {
		const struct partition_entry *entry = &table->entries[p];
		const struct table_command take = { .verb = TABLE_TAKE_VACANT,
						    .partition = p,
						    .epoch = entry->epoch,
						    .change = entry->change,
						    .next = { .epoch = entry->epoch + 1,
							      .owner = site->instance } };

		if (!node_instance_equals(&entry->owner, &site->instance) &&
		    cluster_table_allows(table, &take) && table_harness_draw(site->harness, 2) == 0)
			table_node_propose(site->node, clock_ms(site), &take, 1);
	}
}

static void repeat_declarations(struct table_site *site)
{
	for (uint32_t i = 0; i < MIN(site->harness->site_count, TABLE_HARNESS_BITS); i++) {
		if (is_among(site->declared_off, &site->harness->sites[i]))
			table_node_declare_off(site->node, clock_ms(site), i + 1);
	}
}

static void turn(struct table_site *site)
{
	struct table_harness *harness = site->harness;

	meet(site, &harness->sites[table_harness_draw(harness, harness->site_count)]);
	repeat_declarations(site);
	if (index_of(site) < 32) /* in a large cluster some nodes are enough */
		take_vacant(site);
	schedule(site, EVENT_TURN, TURN_US, NULL, 0);
}

static void handle(struct table_harness *harness, struct sim_event *event)
{
	struct table_site *site = &harness->sites[event->node];
	bool is_from_network = event->kind == EVENT_DATAGRAM || event->kind == EVENT_STATE;
	int result = 0;

	if (!site->node || (!is_from_network && event->instance != site->instance.generation) ||
	    (event->kind == EVENT_TIMER && event->at_us != site->timer_us))
		return;
	if (event->kind == EVENT_DATAGRAM) {
		result = table_node_take(site->node, clock_ms(site), event->bytes, event->size);
	} else if (event->kind == EVENT_STATE) {
		result = table_node_take_state(site->node, clock_ms(site), event->bytes,
					       event->size);
	} else if (event->kind == EVENT_SAVED) {
		free(site->file);
		site->file = event->bytes;
		site->file_size = event->size;
		event->bytes = NULL;
		table_node_saved(site->node);
	} else if (event->kind == EVENT_TURN) {
		turn(site);
	}
	if (result != 0)
		violate(harness, "a node cannot read what another has written");
	table_harness_touch(harness, event->node);
}

void table_harness_run(struct table_harness *harness, uint64_t duration_ms)
{
	uint64_t end_us = harness->now_us + duration_ms * MS;

	while (harness->events.count > 0 && harness->events.events[0].at_us <= end_us) {
		struct sim_event event = event_heap_pop(&harness->events);

		harness->now_us = event.at_us;
		handle(harness, &event);
		free(event.bytes);
	}
	harness->now_us = end_us;
}

uint64_t table_harness_run_until(struct table_harness *harness, uint64_t duration_max_ms,
				 bool (*is_done)(struct table_harness *harness))
{
	for (uint64_t passed_ms = 0; passed_ms <= duration_max_ms; passed_ms++) {
		if (is_done(harness))
			return passed_ms;
		table_harness_run(harness, 1);
	}
	return UINT64_MAX;
}

/* ---- what tests do ---- */

struct table_harness *table_harness_create(uint64_t seed, uint32_t site_count)
{
	struct table_harness *harness =
		calloc(1, sizeof(*harness) + site_count * sizeof(harness->sites[0]));

	assert(harness);
	harness->delay_max_us = 500;
	harness->save_max_us = 5 * MS;
	harness->random = seed;
	harness->site_count = site_count;
	harness->digests = calloc(DIGEST_COUNT, sizeof(*harness->digests));
	assert(harness->digests);
	for (uint32_t i = 0; i < site_count; i++)
		harness->sites[i] = (struct table_site){
			.instance.id = i + 1,
			.harness = harness,
			.clock_us = (1000 + table_harness_draw(harness, 1000000)) * MS,
		};
	return harness;
}

void table_harness_destroy(struct table_harness *harness)
{
	for (uint32_t i = 0; i < harness->site_count; i++) {
		table_node_destroy(harness->sites[i].node);
		free(harness->sites[i].file);
	}
	event_heap_fini(&harness->events);
	free(harness->digests);
	free(harness);
}

void table_harness_start(struct table_harness *harness, uint32_t index)
{
	struct table_site *site = &harness->sites[index];
	const struct table_options options = {
		.host = { site, on_send, on_send_state, site->has_disk ? on_save : NULL, NULL,
			  NULL },
		.self = { .instance = { site->instance.id, ++site->instance.generation },
			  .storage_id = unit_random(&harness->random) | 1,
			  .zone = site->zone,
			  .lease_ms = TABLE_HARNESS_LEASE_MS,
			  .may_vote = !site->is_proxy },
	};

	assert(!site->node && !site->is_off);
	if (table_node_create(&site->node, &options, clock_ms(site), site->file, site->file_size) !=
	    0)
		abort();
	site->timer_us = 0;
	schedule(site, EVENT_TURN, table_harness_draw(harness, TURN_US), NULL, 0);
	table_harness_touch(harness, index);
}

void table_harness_start_elsewhere(struct table_harness *harness, uint32_t index, uint32_t earlier)
{
	assert(harness->sites[index].instance.generation == 0 && !harness->sites[earlier].later);
	harness->sites[index].instance = harness->sites[earlier].instance;
	harness->sites[earlier].later = &harness->sites[index];
	table_harness_start(harness, index);
}

void table_harness_found(struct table_harness *harness, uint32_t count)
{
	struct cluster_table *table = cluster_table_create(TABLE_HARNESS_PARTITIONS);
	struct table_site *first = &harness->sites[0];

	for (uint32_t i = 0; i < count; i++)
		table_harness_start(harness, i);
	assert(table);
	table_node_found(first->node, clock_ms(first), table);
	table_harness_touch(harness, 0);
}

void table_harness_kill(struct table_harness *harness, uint32_t index, bool is_host_up)
{
	struct table_site *site = &harness->sites[index];

	table_node_destroy(site->node);
	site->node = NULL;
	site->is_host_up = is_host_up;
	for (uint32_t i = 0; i < harness->site_count && is_host_up; i++) {
		if (harness->sites[i].node) {
			meet(&harness->sites[i], site);
			table_harness_touch(harness, i);
		}
	}
}

void table_harness_wipe(struct table_harness *harness, uint32_t index)
{
	assert(!harness->sites[index].node);
	free(harness->sites[index].file);
	harness->sites[index].file = NULL;
}

void table_harness_declare_off(struct table_harness *harness, uint32_t index, uint32_t off)
{
	assert(off < TABLE_HARNESS_BITS && !harness->sites[off].node);
	harness->sites[off].is_off = true;
	harness->sites[index].declared_off |= UINT64_C(1) << off;
}

void table_harness_propose(struct table_harness *harness, uint32_t index,
			   const struct table_command *command)
{
	struct table_site *site = &harness->sites[index];

	table_node_propose(site->node, clock_ms(site), command, 1);
	table_harness_touch(harness, index);
}

void table_harness_write(struct table_harness *harness, uint32_t index)
{
	struct table_site *site = &harness->sites[index];
	const struct table_command command = { .verb = TABLE_SET_COPIES,
					       .version =
						       table_node_table(site->node)->copies_version,
					       .copies = 1 };

	table_harness_propose(harness, index, &command);
}

uint32_t table_harness_leader(const struct table_harness *harness)
{
	struct raft_term highest = { 0 };
	uint32_t leader = harness->site_count;

	for (uint32_t i = 0; i < harness->site_count; i++) {
		const struct raft *raft =
			harness->sites[i].node ? table_node_raft(harness->sites[i].node) : NULL;

		if (raft && raft->role == RAFT_LEADER && raft->is_ready &&
		    raft_term_compare(raft->saved.term, highest) > 0) {
			highest = raft->saved.term;
			leader = i;
		}
	}
	return leader;
}

static bool may_vote(const struct table_site *site)
{
	return site->node && !site->is_proxy;
}

/* Returns how many zones have half of the votes or more in the best choice of 'size' voters. */
static uint32_t count_fatal_zones(const struct table_harness *harness, uint32_t size)
{
	const uint32_t harmless_max = (size - 1) / 2;
	const struct table_site *sites = harness->sites;
	uint32_t harmless = 0, surplus_max = 0;

	for (uint32_t i = 0; i < harness->site_count; i++) {
		uint32_t place = 0;

		if (!may_vote(&sites[i]))
			continue;
		for (uint32_t j = 0; j <= i && sites[i].zone != 0; j++)
			place += may_vote(&sites[j]) && sites[j].zone == sites[i].zone;
		if (place <= harmless_max)
			harmless++;
		else
			surplus_max = MAX(surplus_max, place - harmless_max);
	}
	return (uint32_t)(harmless < size) + (harmless + surplus_max < size);
}

/* Returns the number of voters by rules 1, 3 and 4 of voter_spread.h. */
static uint32_t count_wanted_voters(const struct table_harness *harness, uint32_t eligible)
{
	uint32_t best = MIN(eligible, VOTER_COUNT_KEPT);

	for (uint32_t size = best + 1; size <= MIN(eligible, RAFT_VOTER_COUNT_MAX); size++) {
		if (count_fatal_zones(harness, size) <= count_fatal_zones(harness, best))
			best = size;
	}
	return best;
}

bool table_harness_is_well(struct table_harness *harness)
{
	uint32_t leader = table_harness_leader(harness), eligible = 0, voting = 0;
	struct raft_position newest;
	const struct raft *raft;

	if (leader == harness->site_count)
		return false;
	raft = table_node_raft(harness->sites[leader].node);
	newest = raft_position(raft);
	for (uint32_t i = 0; i < harness->site_count; i++) {
		const struct table_site *site = &harness->sites[i];

		if (!site->node)
			continue;
		if (!table_harness_is_serving(harness, i) ||
		    raft_position_compare(&site->checked, &newest) != 0)
			return false;
		eligible += !site->is_proxy;
		voting += raft_voters_have(&raft->saved.base.voters,
					   table_node_raft(site->node)->saved.id);
	}
	for (uint32_t p = 0; p < TABLE_HARNESS_PARTITIONS; p++) {
		const struct node_instance *owner = &harness->served[p].owner;

		if (owner->id == 0 || !served_entry(site_of(harness, owner), p))
			return false;
	}
	return voting == count_wanted_voters(harness, eligible);
}

void table_harness_print(struct table_harness *harness)
{
	static const char *const roles[] = { "follows", "polls", "is a candidate", "leads" };

	for (uint32_t i = 0; i < harness->site_count; i++) {
		const struct table_site *site = &harness->sites[i];
		const struct raft *raft = site->node ? table_node_raft(site->node) : NULL;

		if (!raft)
			continue;
		printf("node %u %s in term %" PRIu64 ", %s, has era %" PRIu64 " at index %" PRIu64
		       " and pending term %" PRIu64 ", with the voters",
		       i + 1, roles[raft->role], raft->saved.term.number,
		       table_harness_is_serving(harness, i) ? "serves" : "does not serve",
		       raft->saved.base.era.number, raft->saved.base.index,
		       raft->saved.pending_term.number);
		for (uint32_t v = 0; v < raft->saved.base.voters.count; v++)
			printf(" %" PRIu64, raft->saved.base.voters.ids[v].node);
		printf("\n");
	}
}
