/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers CLUSTER and COMMAND, by which a cluster client learns the nodes and finds commands' keys.
 * Each member is shown as a primary, because Godwit's replicas serve no clients.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/resp/resp_cluster.h"

#include <inttypes.h>
#include <stdio.h>

#include "dataplane/resp/resp_redirect.h"

struct page {
	const struct resp_session *session;
	const struct route_table *route;
	struct resp_page out;
	/* These are the ranges of hash slots in ascending order. Neighbours have different nodes.
	 */
	uint32_t range_count;
	struct range {
		uint16_t first;
		uint16_t last;
		uint16_t node;
	} ranges[PARTITION_COUNT_MAX];
};

static void add(struct page *page, struct resp_reply reply)
{
	resp_reply_encode(page->session->front.host, &page->out.buffer, reply,
			  page->session->is_resp3);
}

/* Encodes the text gathered in 'page' as one string reply, which replaces that text. */
static void close_text(struct page *page)
{
	struct resp_buffer text = page->out.buffer;

	page->out.buffer = (struct resp_buffer){ .has_failed = text.has_failed };
	if (!text.has_failed)
		add(page, resp_string(text.bytes, text.size));
	resp_buffer_clear(page->session->front.host, &text);
}

/* ---- CLUSTER ---- */

static void find_ranges(struct page *page)
{
	const uint32_t width = WIRE_SLOT_COUNT / page->route->partition_count;

	for (uint32_t partition = 0; partition < page->route->partition_count; partition++) {
		const uint16_t node = resp_redirect_node_of(&page->session->front, partition);

		if (page->range_count == 0 || page->ranges[page->range_count - 1].node != node)
			page->ranges[page->range_count++] =
				(struct range){ .first = (uint16_t)(partition * width),
						.node = node };
		page->ranges[page->range_count - 1].last = (uint16_t)((partition + 1) * width - 1);
	}
}

/* This pads a node's id to Redis' 40 digits. The zeros come last, because tools show only the first
 * digits.
 */
#define ID_FORMAT "%016" PRIx64 "000000000000000000000000"

/* Writes the reply of CLUSTER SLOTS. php-redis 5 crashes at a MOVED to a new node unless the former
 * owner has a replica, so each node is also named as its own replica. That client speaks only
 * version 2 of the protocol.
 */
static void say_slots(struct page *page)
{
	const uint32_t mentions = page->session->is_resp3 ? 1 : 2;

	resp_page_print(&page->out, "*%u\r\n", page->range_count);
	for (const struct range *at = page->ranges; at < page->ranges + page->range_count; at++) {
		const struct client_endpoint endpoint =
			resp_redirect_endpoint(&page->session->front, at->node);

		resp_page_print(&page->out, "*%u\r\n:%u\r\n:%u\r\n", 2 + mentions, at->first,
				at->last);
		for (uint32_t i = 0; i < mentions; i++)
			resp_page_print(&page->out,
					"*3\r\n$%zu\r\n%s\r\n:%u\r\n$40\r\n" ID_FORMAT "\r\n",
					strlen(endpoint.host), endpoint.host, endpoint.port,
					page->route->contacts[at->node].id);
	}
}

static void say_node(struct page *page, uint16_t node)
{
	const struct client_endpoint endpoint = resp_redirect_endpoint(&page->session->front, node);

	resp_page_print(&page->out, ID_FORMAT " %s:%u@0 %smaster - 0 0 %u connected",
			page->route->contacts[node].id, endpoint.host, endpoint.port,
			node == page->route->self ? "myself," : "", page->route->map_version);
	for (const struct range *at = page->ranges; at < page->ranges + page->range_count; at++) {
		if (at->node == node)
			resp_page_print(&page->out, " %u-%u", at->first, at->last);
	}
	resp_page_print(&page->out, "\n");
}

static void say_nodes(struct page *page)
{
	for (uint16_t node = 0; node < page->route->node_count; node++) {
		if (resp_redirect_may_name(&page->session->front, node))
			say_node(page, node);
	}
	close_text(page);
}

static void say_shard(struct page *page, uint16_t node, int64_t range_count)
{
	const struct front_session *front = &page->session->front;
	const struct client_endpoint endpoint = resp_redirect_endpoint(front, node);
	const struct resp_reply nodes[] = {
		/* clang-format off */
		resp_text("nodes"), resp_number(RESP_ARRAY, 1), resp_number(RESP_MAP, 7),
		resp_text("id"),
		resp_line(front->host, RESP_STRING, ID_FORMAT, page->route->contacts[node].id),
		resp_text(front->is_tls ? "tls-port" : "port"), resp_integer(endpoint.port),
		resp_text("ip"), resp_text(endpoint.host),
		resp_text("endpoint"), resp_text(endpoint.host),
		resp_text("role"), resp_text("master"),
		resp_text("replication-offset"), resp_integer(0),
		resp_text("health"), resp_text("online"),
		/* clang-format on */
	};

	add(page, resp_number(RESP_MAP, 2));
	add(page, resp_text("slots"));
	add(page, resp_number(RESP_ARRAY, 2 * range_count));
	for (const struct range *at = page->ranges; at < page->ranges + page->range_count; at++) {
		if (at->node == node)
			resp_page_print(&page->out, ":%u\r\n:%u\r\n", at->first, at->last);
	}
	for (size_t i = 0; i < RTE_DIM(nodes); i++)
		add(page, nodes[i]);
}

/* Writes the reply of CLUSTER SHARDS, which has the same nodes and ranges as that of SLOTS. */
static void say_shards(struct page *page)
{
	struct resp_buffer head = { 0 };
	int64_t count = 0;

	for (uint16_t node = 0; node < page->route->node_count; node++) {
		int64_t range_count = 0;

		for (uint32_t i = 0; i < page->range_count; i++)
			range_count += page->ranges[i].node == node;
		if (range_count > 0)
			say_shard(page, node, range_count);
		count += range_count > 0;
	}
	resp_reply_encode(page->out.host, &head, resp_number(RESP_ARRAY, count), false);
	resp_buffer_prepend(page->out.host, &page->out.buffer, &head);
}

/* Writes the reply of CLUSTER INFO. The state is always ok, because clients refuse to use any hash
 * slot of a cluster that has failed.
 */
static void say_info(struct page *page)
{
	const struct route_table *route = page->route;
	uint32_t node_count = 0, failed = 0;

	for (uint16_t node = 0; node < route->node_count; node++)
		node_count += resp_redirect_may_name(&page->session->front, node);
	for (uint32_t partition = 0; partition < route->partition_count; partition++) {
		if (route->owners[partition] == WIRE_MAP_NO_OWNER)
			failed += WIRE_SLOT_COUNT / route->partition_count;
	}
	resp_page_print(
		&page->out,
		"cluster_state:ok\r\ncluster_slots_assigned:%u\r\ncluster_slots_ok:%u\r\n"
		"cluster_slots_pfail:0\r\ncluster_slots_fail:%u\r\ncluster_known_nodes:%u\r\n"
		"cluster_size:%u\r\ncluster_current_epoch:%u\r\ncluster_my_epoch:%u\r\n",
		WIRE_SLOT_COUNT, WIRE_SLOT_COUNT - failed, failed, node_count, node_count,
		route->map_version, route->map_version);
	close_text(page);
}

static bool is_subcommand(const struct resp_command *command, const char *name, uint32_t count)
{
	return command->count == count && resp_word_is(command->words[1], name);
}

static struct resp_reply answer_cluster(struct page *page, const struct resp_command *command)
{
	if (is_subcommand(command, "keyslot", 3))
		return resp_integer(wire_slot_of(command->words[2].at, command->words[2].size));
	find_ranges(page);
	if (is_subcommand(command, "slots", 2))
		say_slots(page);
	else if (is_subcommand(command, "shards", 2))
		say_shards(page);
	else if (is_subcommand(command, "nodes", 2))
		say_nodes(page);
	else if (is_subcommand(command, "info", 2))
		say_info(page);
	else if (is_subcommand(command, "myid", 2))
		resp_page_print(&page->out, "$40\r\n" ID_FORMAT "\r\n",
				page->route->contacts[page->route->self].id);
	else
		return resp_error(
			"ERR unknown subcommand or wrong number of arguments: CLUSTER has "
			"SLOTS, SHARDS, NODES, INFO, MYID and KEYSLOT");
	return resp_reply_of_buffer(page->session->front.host, &page->out.buffer);
}

/* ---- COMMAND ---- */

/* Writes one command's entry in the reply of COMMAND. Older releases of go-redis read no map unless
 * a command has six elements, as in Redis 5. Clients of version 3 of the protocol expect four more,
 * from the categories of rights to the subcommands.
 */
static void say_rule(struct page *page, const struct resp_rule *rule)
{
	const struct resp_key_words keys = resp_rule_key_words(rule);
	const char *flag = rule->verb == RESP_EVAL ? "movablekeys" : "fast";

	if (keys.first != 0 && rule->verb != RESP_WATCH)
		flag = rule->verb < RESP_WATCH ? "readonly" : "write";
	resp_page_print(&page->out, "*%d\r\n$%zu\r\n%s\r\n:%d\r\n*1\r\n+%s\r\n",
			page->session->is_resp3 ? 10 : 6, strlen(rule->name), rule->name,
			rule->arity, flag);
	resp_page_print(&page->out, ":%d\r\n:%d\r\n:%d\r\n", keys.first, keys.last, keys.step);
	if (page->session->is_resp3)
		resp_page_print(&page->out, "*0\r\n*0\r\n*0\r\n*0\r\n");
}

/* Answers COMMAND GETKEYS, by which redis-py finds the key of EVALSHA_RO. */
static struct resp_reply answer_keys(struct page *page, const struct resp_command *command)
{
	const struct resp_command named = { .rule = resp_rule_find(command->words[2]),
					    .words = command->words + 2,
					    .count = command->count - 2 };
	struct resp_key_words keys;

	if (!named.rule || !resp_rule_takes(named.rule, named.count))
		return resp_error("ERR Invalid arguments specified for command");
	keys = resp_command_key_words(&named);
	if (keys.first == 0)
		return resp_error("ERR The command has no key arguments");
	add(page, resp_number(RESP_ARRAY, (keys.last - keys.first) / keys.step + 1));
	for (int32_t i = keys.first; i <= keys.last; i += keys.step)
		add(page, resp_string_or_null(named.words[i]));
	return resp_reply_of_buffer(page->out.host, &page->out.buffer);
}

static struct resp_reply answer_command(struct page *page, const struct resp_command *command)
{
	uint32_t count;
	const struct resp_rule *rules = resp_rules(&count);

	if (is_subcommand(command, "count", 2))
		return resp_integer(count);
	if (command->count > 2 && resp_word_is(command->words[1], "getkeys"))
		return answer_keys(page, command);
	if (command->count > 1 &&
	    (!resp_word_is(command->words[1], "info") || command->count > 1000))
		return resp_error(
			"ERR unknown subcommand or wrong number of arguments: COMMAND has "
			"COUNT, INFO and GETKEYS");
	if (command->count > 2)
		count = command->count - 2;
	resp_page_print(&page->out, "*%u\r\n", count);
	for (uint32_t i = 0; i < count; i++) {
		const struct resp_rule *rule =
			command->count > 2 ? resp_rule_find(command->words[2 + i]) : &rules[i];

		if (rule)
			say_rule(page, rule);
		else
			add(page, resp_null());
	}
	return resp_reply_of_buffer(page->session->front.host, &page->out.buffer);
}

struct resp_reply resp_cluster_answer(const struct resp_session *session,
				      const struct resp_command *command)
{
	struct page page = { .session = session,
			     .out.host = session->front.host,
			     .route = front_route(session->front.host) };

	return resp_word_is(command->words[0], "cluster") ? answer_cluster(&page, command)
							  : answer_command(&page, command);
}
