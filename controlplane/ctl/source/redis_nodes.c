/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the lines of CLUSTER NODES:
 *
 *     ID IP:PORT@BUS[,NAME] FLAGS PRIMARY PING PONG EPOCH LINK 0-99 101 [7->-ID] [100-<-ID]
 */
#include "controlplane/ctl/source/redis_nodes.h"

#include <stdlib.h>

enum column { COLUMN_ADDRESS = 1, COLUMN_FLAGS = 2, COLUMN_EPOCH = 6, COLUMN_COUNT = 8 };

/* An IPv6 address has no brackets here. An empty host is that of the teller. */
struct redis_link *redis_nodes_find(struct redis_nodes *nodes, struct redis_link *teller,
				    const char *address)
{
	const char *colon = memrchr(address, ':', strcspn(address, "@,")),
		   *name = strchr(address, ',');
	const unsigned long port = colon ? strtoul(colon + 1, NULL, 10) : 0;
	struct source_stream new = { .access = teller->stream.access, .port = (uint16_t)port };

	if (port == 0 || port > UINT16_MAX || nodes->count == REDIS_NODES_MAX) {
		source_stream_fail(&teller->stream,
				   "it names too many servers, or one without a port: %.100s",
				   address);
		return NULL;
	}
	snprintf(new.host, sizeof(new.host), "%.*s", (int)(colon - address), address);
	if (!new.host[0])
		memcpy(new.host, teller->stream.host, sizeof(new.host));
	if (name)
		snprintf(new.name, sizeof(new.name), "%.*s", (int)strcspn(name + 1, ","), name + 1);
	for (struct redis_link *link = nodes->links; link < nodes->links + nodes->count; link++) {
		if (link->stream.port == port && strcmp(link->stream.host, new.host) == 0)
			return link;
	}
	nodes->links[nodes->count].stream = new;
	return &nodes->links[nodes->count++];
}

/* 'self' is NULL if the word is about another server than the one that tells it. */
static bool read_slots(struct redis_slot *slots, const char *word, struct redis_link *self,
		       uint64_t epoch)
{
	const bool is_move = word[0] == '[';
	char *end;
	const unsigned long first = strtoul(word + is_move, &end, 10);
	const unsigned long last = !is_move && *end == '-' ? strtoul(end + 1, &end, 10) : first;

	if (first > last || last >= WIRE_SLOT_COUNT)
		return false;
	if (is_move) {
		if (strncmp(end, "-<-", 3) == 0)
			slots[first].importer = slots[first].importer ?: self;
		else
			slots[first].is_leaving = true;
		return true;
	}
	for (struct redis_slot *slot = slots + first; slot <= slots + last; slot++) {
		slot->is_assigned = true;
		if (self && (!slot->owner || epoch > slot->epoch)) {
			slot->owner = self;
			slot->epoch = epoch;
		}
	}
	return *end == '\0';
}

static bool read_node(struct redis_nodes *nodes, struct redis_link *teller, char *line,
		      struct redis_slot *slots)
{
	char *columns[COLUMN_COUNT], *rest = NULL;
	bool is_self;

	for (uint32_t i = 0; i < COLUMN_COUNT; i++) {
		columns[i] = strtok_r(i == 0 ? line : NULL, " ", &rest);
		if (!columns[i])
			return false;
	}
	if (!strstr(columns[COLUMN_FLAGS], "master") && !strstr(columns[COLUMN_FLAGS], "primary"))
		return true;
	is_self = strstr(columns[COLUMN_FLAGS], "myself");
	for (const char *word; (word = strtok_r(NULL, " ", &rest));) {
		if (!read_slots(slots, word, is_self ? teller : NULL,
				strtoull(columns[COLUMN_EPOCH], NULL, 10)))
			return false;
	}
	return is_self || strstr(columns[COLUMN_FLAGS], "noaddr") ||
	       redis_nodes_find(nodes, teller, columns[COLUMN_ADDRESS]);
}

static bool ask_node(struct redis_nodes *nodes, struct redis_link *link, struct redis_slot *slots)
{
	char *rest = NULL, *line;
	redisReply *reply;
	bool is_good;

	if (!redis_link_open(link, link->database))
		return false;
	redis_link_send(link, "CLUSTER NODES");
	reply = redis_link_expect(link, REDIS_REPLY_STRING, "CLUSTER NODES");
	if (!reply)
		return false;
	is_good = strstr(reply->str, "myself");
	for (line = strtok_r(reply->str, "\r\n", &rest); line && is_good;
	     line = strtok_r(NULL, "\r\n", &rest))
		is_good = read_node(nodes, link, line, slots);
	if (!is_good)
		redis_link_refuse(link, reply, "CLUSTER NODES");
	freeReplyObject(reply);
	return is_good;
}

bool redis_nodes_look(struct redis_nodes *nodes, struct redis_slot slots[WIRE_SLOT_COUNT])
{
	const struct redis_slot of_single = { .owner = nodes->links, .is_assigned = true };
	const struct redis_slot unknown = { 0 };
	bool has_answer = !nodes->is_cluster;

	for (uint32_t i = 0; i < WIRE_SLOT_COUNT; i++)
		slots[i] = nodes->is_cluster ? unknown : of_single;
	for (uint32_t i = 0; nodes->is_cluster && i < nodes->count; i++)
		has_answer |= ask_node(nodes, &nodes->links[i], slots);
	return has_answer;
}

void redis_nodes_close(struct redis_nodes *nodes)
{
	for (uint32_t i = 0; i < nodes->count; i++)
		redis_link_close(&nodes->links[i]);
}
