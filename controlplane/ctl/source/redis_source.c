/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists all keys of Valkey or Redis, also while slots move and primaries fail.
 *
 * SCAN alone would miss a key that moves from a server that is yet to be scanned to one that has
 * been. So a slot counts as done only if it was in the same place before and after it was listed.
 * The first round scans each primary. Later rounds are short, and list the remaining slots one by
 * one: first at the owner and then at the importer, which is the way that the keys go.
 */
#include <stdlib.h>

#include "controlplane/ctl/source/redis_fetch.h"
#include "controlplane/ctl/bulk/transfer.h"

#define SCAN_COUNT 1000
#define CURSOR_SIZE 64u
#define ROUND_MS 100u

enum slot_state { SLOT_OPEN, SLOT_LISTED, SLOT_DONE };

struct reading {
	struct source *source;
	struct redis_nodes nodes;
	/* This has the number of keys of each database, by its number. */
	json_t *databases;
	uint32_t database;
	/* These keys are yet to be asked for by name. */
	struct source_keys named;
	struct redis_slot before[WIRE_SLOT_COUNT];
	struct redis_slot after[WIRE_SLOT_COUNT];
	uint8_t states[WIRE_SLOT_COUNT];
};

/* ---- what the servers have ---- */

static redisReply *ask_for_info(struct redis_link *link, const char *section)
{
	if (!redis_link_open(link, link->database))
		return NULL;
	redis_link_send(link, section ? "INFO %s" : "INFO", section);
	return redis_link_expect(link, REDIS_REPLY_STRING, "INFO");
}

/* Adds up the lines like "db3:keys=7,..." or "cmdstat_get:calls=7,..." that begin with 'prefix'. */
static bool add_info(struct redis_link *link, const char *section, const char *prefix,
		     json_t *counts)
{
	redisReply *reply = ask_for_info(link, section);
	char *rest = NULL;

	if (!reply)
		return false;
	for (char *line = strtok_r(reply->str, "\r\n", &rest); line;
	     line = strtok_r(NULL, "\r\n", &rest)) {
		char *colon = strchr(line, ':'), *sign = colon ? strchr(colon, '=') : NULL;
		const uint64_t count = sign ? strtoull(sign + 1, NULL, 10) : 0;

		if (count == 0 || strncmp(line, prefix, strlen(prefix)) != 0)
			continue;
		*colon = '\0';
		source_count(counts, line + strlen(prefix), count);
	}
	freeReplyObject(reply);
	return true;
}

/* Returns what follows 'label' in a reply to INFO, or "". */
static const char *find_field(const redisReply *info, const char *label)
{
	const char *at = strstr(info->str, label);

	return at ? at + strlen(label) : "";
}

static bool is_replicated(const redisReply *info)
{
	return strstr(info->str, "\nrole:slave") || strstr(info->str, "\nslave0:");
}

static bool identify(struct reading *it)
{
	struct redis_link *link = it->nodes.links;
	redisReply *info = ask_for_info(link, NULL);
	char process[SOURCE_PROCESS_SIZE] = "";
	const char *problem = NULL;

	if (!info)
		return false;
	it->nodes.is_cluster = strstr(info->str, "\ncluster_enabled:1");
	if (!it->nodes.is_cluster)
		sscanf(find_field(info, "\nrun_id:"), "%63[^\r\n]", process);
	/* A load balancer may give each visit another replica. A resumed scan needs the same one. */
	if (it->source->broken_ms == 0 && is_replicated(info))
		it->source->process[0] = '\0';
	if (strstr(info->str, "_mode:sentinel"))
		problem = "this is a Sentinel: give the address of its primary";
	else if (strstr(info->str, "\ngodwit_version:"))
		problem = SOURCE_TEXT_IS_GODWIT;
	else if (strstr(info->str, "\nloading:1"))
		problem = "it is still loading its keys: try again later";
	else if (!it->nodes.is_cluster && strstr(info->str, "\nmaster_link_status:down"))
		problem = "this replica has lost its primary, so it may lack keys: give the "
			  "primary's address";
	freeReplyObject(info);
	return problem ? source_stream_fail(&link->stream, "%s", problem)
		       : source_expect_process(it->source, &link->stream, process);
}

/* After a failure, returns whether the same single server answers again. */
static bool reconnect(struct reading *it)
{
	while (source_may_reconnect(it->source)) {
		if (identify(it))
			return true;
	}
	return false;
}

static bool holds_keys(const struct reading *it, const struct redis_link *link)
{
	for (uint32_t i = 0; i < WIRE_SLOT_COUNT; i++) {
		if (it->before[i].owner == link || it->before[i].importer == link)
			return true;
	}
	return false;
}

/* Returns whether all servers that have keys of the slot have answered. */
static bool is_reached(const struct redis_slot *slot)
{
	return !slot->is_assigned || (slot->owner && (!slot->is_leaving || slot->importer));
}

/* Returns false after the patience has ended. A single server has nobody to take its place. */
static bool wait_for_cluster(const struct reading *it, uint64_t progress_ms)
{
	if (!it->nodes.is_cluster || it->source->is_stopped || command_is_interrupted() ||
	    command_steady_ms() - progress_ms > SOURCE_PATIENCE_MS)
		return false;
	command_pause(NULL, SOURCE_PAUSE_MS);
	return true;
}

static bool count_keys(struct reading *it)
{
	json_object_clear(it->databases);
	for (uint32_t i = 0; i < WIRE_SLOT_COUNT; i++) {
		if (it->before[i].is_assigned && !it->before[i].owner)
			return false;
	}
	for (struct redis_link *link = it->nodes.links; link < it->nodes.links + it->nodes.count;
	     link++) {
		if (holds_keys(it, link) && !add_info(link, "keyspace", "db", it->databases))
			return false;
	}
	/* The only key of a cluster may be on its way while the servers are asked. */
	source_count(it->databases, "0", 0);
	return true;
}

/* ---- listing ---- */

/* Advances the cursor only if all keys of the page were read. */
static bool scan_page(struct reading *it, struct redis_link *link, char cursor[CURSOR_SIZE])
{
	redisReply *page;
	bool is_good;

	if (!redis_link_open(link, it->database))
		return false;
	redis_link_send(link, "SCAN %s COUNT %d", cursor, SCAN_COUNT);
	page = redis_link_expect(link, REDIS_REPLY_ARRAY, "SCAN");
	if (!page)
		return false;
	if (page->elements == 2 && page->element[0]->type == REDIS_REPLY_STRING &&
	    page->element[0]->len < CURSOR_SIZE)
		is_good = redis_fetch(it->source, &it->nodes, link, page->element[1]);
	else
		is_good = redis_link_refuse(link, page, "SCAN");
	if (is_good)
		memcpy(cursor, page->element[0]->str, page->element[0]->len + 1);
	freeReplyObject(page);
	return is_good;
}

static bool scan_node(struct reading *it, struct redis_link *link)
{
	char cursor[CURSOR_SIZE] = "0";

	do {
		while (!scan_page(it, link, cursor)) {
			if (!reconnect(it))
				return false;
		}
		it->source->broken_ms = 0;
	} while (strcmp(cursor, "0") != 0);
	return true;
}

static void scan_nodes(struct reading *it)
{
	for (struct redis_link *link = it->nodes.links; link < it->nodes.links + it->nodes.count;
	     link++) {
		if (it->source->is_stopped || !holds_keys(it, link) || !scan_node(it, link))
			continue;
		for (uint32_t i = 0; i < WIRE_SLOT_COUNT; i++) {
			if (it->before[i].owner == link && !it->before[i].importer)
				it->states[i] = SLOT_LISTED;
		}
	}
}

/* 'link' may be NULL. Old servers allocate room for as many keys as are asked for. */
static bool list_slot_at(struct reading *it, uint32_t slot, struct redis_link *link)
{
	bool is_good = true, has_more = link;

	for (size_t count = SCAN_COUNT; is_good && has_more; count *= 8) {
		redisReply *keys;

		if (!redis_link_open(link, it->database))
			return false;
		redis_link_send(link, "CLUSTER GETKEYSINSLOT %u %llu", slot,
				(unsigned long long)count);
		keys = redis_link_expect(link, REDIS_REPLY_ARRAY, "CLUSTER GETKEYSINSLOT");
		is_good = keys && redis_fetch(it->source, &it->nodes, link, keys);
		has_more = keys && keys->elements >= count;
		freeReplyObject(keys);
	}
	return is_good;
}

static void list_open_slots(struct reading *it, uint64_t end_ms)
{
	for (uint32_t i = 0; i < WIRE_SLOT_COUNT; i++) {
		const struct redis_slot *slot = &it->before[i];

		if (it->states[i] != SLOT_OPEN || !is_reached(slot))
			continue;
		if (!list_slot_at(it, i, slot->owner) || !list_slot_at(it, i, slot->importer))
			return;
		it->states[i] = SLOT_LISTED;
		if (command_steady_ms() > end_ms)
			return;
	}
}

static bool has_stayed(const struct redis_slot *before, const struct redis_slot *after)
{
	return is_reached(before) && is_reached(after) && before->owner == after->owner &&
	       before->epoch == after->epoch && before->importer == after->importer;
}

/* Ends a round, and returns how many slots are still open. */
static uint32_t confirm_slots(struct reading *it)
{
	const bool has_view = redis_nodes_look(&it->nodes, it->after);
	uint32_t open = 0;

	for (uint32_t i = 0; i < WIRE_SLOT_COUNT; i++) {
		if (it->states[i] == SLOT_LISTED)
			it->states[i] = has_view && has_stayed(&it->before[i], &it->after[i])
						? SLOT_DONE
						: SLOT_OPEN;
		open += it->states[i] == SLOT_OPEN;
	}
	if (has_view)
		memcpy(it->before, it->after, sizeof(it->before));
	return open;
}

static bool read_database(struct reading *it)
{
	uint32_t was_open = WIRE_SLOT_COUNT;
	uint64_t progress_ms;

	memset(it->states, SLOT_OPEN, sizeof(it->states));
	scan_nodes(it);
	for (progress_ms = command_steady_ms(); !it->source->is_stopped;) {
		const uint64_t asked_ms = command_steady_ms();
		const uint32_t open = confirm_slots(it);
		const uint64_t now_ms = command_steady_ms();

		if (open == 0)
			return true;
		if (open < was_open)
			progress_ms = now_ms;
		else if (!wait_for_cluster(it, progress_ms))
			break;
		was_open = open;
		/* A silent server makes each look slow, so the round then lasts longer too. */
		list_open_slots(it, command_steady_ms() + ROUND_MS + now_ms - asked_ms);
	}
	return false;
}

/* ---- keys by name ---- */

/* Any primary will do, because it redirects the keys of the others. */
static bool fetch_named(struct reading *it)
{
	struct redis_link *link = it->nodes.links;

	for (uint32_t i = 0; i < WIRE_SLOT_COUNT; i++) {
		if (it->before[i].owner)
			link = it->before[i].owner;
	}
	return redis_fetch_named(it->source, &it->nodes, link, &it->named);
}

static bool read_named(struct reading *it)
{
	while (it->named.at < it->named.end) {
		const uint64_t begun_ms = command_steady_ms();

		while (!fetch_named(it)) {
			if (!reconnect(it) && !wait_for_cluster(it, begun_ms))
				return false;
			redis_nodes_look(&it->nodes, it->before);
		}
		it->source->broken_ms = 0;
	}
	return true;
}

/* ---- a whole source ---- */

/* Sets 'it->database', and returns whether the URL asks for it. */
static bool choose_database(struct reading *it, const char *number)
{
	const int32_t wanted = it->source->access.url.database;

	it->database = (uint32_t)strtoul(number, NULL, 10);
	return wanted == SOURCE_ALL_DATABASES || it->database == (uint32_t)wanted;
}

static bool read_databases(struct reading *it)
{
	const char *number;
	json_t *keys;

	json_object_foreach(it->databases, number, keys)
	{
		if (choose_database(it, number) && !read_database(it))
			return false;
	}
	return true;
}

/* Sentinel stays subscribed to one channel. A refusal leaves open whether it is there. */
static bool look_for_sentinel(struct source *source, struct redis_link *link)
{
	redisReply *reply;

	redis_link_send(link, "PUBSUB CHANNELS");
	reply = redis_link_read(link);
	if (!reply)
		return false;
	source->may_have_sentinel |=
		!redis_is_array_of(reply, REDIS_REPLY_STRING) ||
		(reply->elements == 1 && strcmp(reply->element[0]->str, "__sentinel__:hello") == 0);
	freeReplyObject(reply);
	return true;
}

static bool report_server(struct source *source, struct redis_link *link)
{
	redisReply *info = ask_for_info(link, NULL);
	bool is_good = info && (!source->commands ||
				add_info(link, "commandstats", "cmdstat_", source->commands));

	if (is_good && json_object_get(source->commands, "publish"))
		is_good = look_for_sentinel(source, link);
	if (is_good)
		source->used_bytes += strtoull(find_field(info, "\nused_memory:"), NULL, 10);
	freeReplyObject(info);
	return is_good;
}

static bool report_counts(struct reading *it)
{
	struct source *source = it->source;
	const char *number;
	json_t *keys;

	json_object_foreach(it->databases, number, keys)
	{
		const uint64_t count = (uint64_t)json_integer_value(keys);

		if (choose_database(it, number))
			source->key_count += count;
		else if (count > 0)
			source_count(source->other_databases, number, count);
	}
	for (struct redis_link *link = it->nodes.links; link < it->nodes.links + it->nodes.count;
	     link++) {
		while (holds_keys(it, link) && !report_server(source, link)) {
			if (!reconnect(it))
				return false;
		}
	}
	return true;
}

/* The servers of an earlier visit are asked too, because the URL's server may have failed since. */
static bool find_servers(struct reading *it)
{
	const uint64_t begun_ms = command_steady_ms();
	struct source_access *access = &it->source->access;
	struct source_stream *first = &it->nodes.links[0].stream;

	it->nodes.count = it->nodes.count ?: 1;
	*first = (struct source_stream){ .access = access, .port = access->url.port };
	memcpy(first->host, access->url.host, sizeof(first->host));
	/* This is the reason for a failure unless a server gives another. */
	source_stream_fail(first,
			   "some slots stay without a steady owner: run redis-cli --cluster check");
	if (!it->nodes.is_cluster && !identify(it) && !reconnect(it))
		return false;
	while (redis_nodes_look(&it->nodes, it->before)) {
		if (count_keys(it))
			return true;
		if (!reconnect(it) && !wait_for_cluster(it, begun_ms))
			break;
	}
	return false;
}

static bool visit(struct source *source, bool (*work)(struct reading *it), struct source_keys named)
{
	struct reading *it = source->reading ?: calloc(1, sizeof(*it));
	bool is_good;

	snprintf(source->access.problem, SOURCE_PROBLEM_SIZE, "out of memory");
	if (!it)
		return false;
	source->reading = it;
	source->broken_ms = 0;
	it->source = source;
	it->named = named;
	it->databases = json_object();
	is_good = it->databases && find_servers(it) && work(it);
	redis_nodes_close(&it->nodes);
	json_decref(it->databases);
	return is_good;
}

static bool survey(struct source *source)
{
	return visit(source, report_counts, (struct source_keys){ 0 });
}

static bool read_all(struct source *source)
{
	return visit(source, read_databases, (struct source_keys){ 0 });
}

static bool read_keys(struct source *source, struct source_keys keys)
{
	return visit(source, read_named, keys);
}

const struct source_reader source_of_redis = { survey, read_all, read_keys };
