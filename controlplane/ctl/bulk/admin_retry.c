/* SPDX-License-Identifier: BSD-3-Clause */
/* Knows the members' admin addresses, and which of them gets the next question. */
#include "controlplane/ctl/bulk/admin_retry.h"

#include <string.h>
#include <sys/param.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/text/json_path.h"

#define PAUSE_MS 200u

static bool is_asked_on_loopback(const struct ctl *ctl)
{
	struct node_address address = { 0 };
	char host[256];

	if (admin_address_parse(ctl->admin, host, sizeof(host), &address.port) != 0)
		return false;
	return strcasecmp(host, "localhost") == 0 ||
	       (node_address_parse_host(&address, host, host + strlen(host)) &&
		node_address_is_loopback(&address));
}

/* A loopback address leads to this host. It is the member's only if the whole cluster runs here. */
static void add_other(struct admin_retry *retry, const json_t *member, const json_t *told)
{
	bool is_secure = admin_is_secure(retry->ctl);
	const char *listener = json_text_at(told, is_secure ? "admin_tls_listen" : "admin_listen");
	struct admin_member *other = &retry->members[retry->member_count];
	struct node_address address, bus;
	char text[NODE_ADDRESS_TEXT_SIZE];

	if (retry->member_count == NODE_COUNT_MAX || node_address_parse(&address, listener) != 0 ||
	    node_address_parse(&bus, json_text_at(member, "control")) != 0)
		return;
	bus.port = address.port;
	if (node_address_is_wildcard(&address))
		address = bus;
	if (node_address_is_loopback(&address) &&
	    !(node_address_is_loopback(&bus) && is_asked_on_loopback(retry->ctl)))
		return;
	retry->member_count++;
	other->name = json_text_at(member, "name");
	snprintf(other->address, sizeof(other->address), "%s://%s", is_secure ? "https" : "http",
		 node_address_format(&address, text));
}

void admin_retry_init(struct admin_retry *retry, struct ctl *ctl, const json_t *cluster,
		      const json_t *nodes, const json_t *overview)
{
	const json_t *members = json_value_at(nodes, "nodes");

	*retry = (struct admin_retry){ .ctl = ctl, .member_count = 1 };
	retry->members[0].name = json_text_at(nodes, "self");
	snprintf(retry->cluster_id, sizeof(retry->cluster_id), "%s",
		 json_text_at(cluster, "cluster.id"));
	/* The first member is the one that was asked. */
	for (size_t i = 1; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);

		add_other(retry, member,
			  json_find_named(overview, "nodes", json_text_at(member, "name")));
	}
}

static json_t *ask_member(struct admin_retry *retry, uint32_t index, const char *path,
			  const json_t *request)
{
	struct admin_member *member = &retry->members[index];

	return admin_ask_member(retry->ctl, index > 0 ? member->address : NULL, path, request,
				&member->status);
}

json_t *admin_retry_ask(struct admin_retry *retry, uint32_t index, const char *path)
{
	return ask_member(retry, index, path, NULL);
}

static bool is_serving_member(struct admin_retry *retry)
{
	json_t *cluster = admin_retry_ask(retry, retry->turn, "/v1/cluster");
	bool is_good = strcmp(json_text_at(cluster, "cluster.id"), retry->cluster_id) == 0 &&
		       json_is_true_at(cluster, "node.serving");

	json_decref(cluster);
	return is_good;
}

void admin_retry_turn(struct admin_retry *retry)
{
	do
		retry->turn =
			(retry->turn + 1) % MIN(retry->member_count, ADMIN_RETRY_OTHERS_MAX + 1);
	while (retry->turn > 0 && !is_serving_member(retry));
}

bool admin_retry_is_unavailable(const struct admin_retry *retry)
{
	return admin_is_unavailable(retry->members[retry->turn].status);
}

json_t *admin_retry_send(struct admin_retry *retry, const char *path, const json_t *request,
			 uint32_t patience_ms)
{
	const uint64_t end_ms = command_steady_ms() + patience_ms;
	json_t *reply = ask_member(retry, retry->turn, path, request);

	while (!reply && (!request || admin_retry_is_unavailable(retry)) &&
	       !command_is_interrupted()) {
		retry->ctl->pause(retry->ctl, PAUSE_MS);
		admin_retry_turn(retry);
		reply = ask_member(retry, retry->turn, path, request);
		if (command_steady_ms() >= end_ms)
			break;
	}
	return reply;
}

enum ctl_exit admin_retry_get(struct admin_retry *retry, const char *path, json_t **reply)
{
	*reply = admin_retry_send(retry, path, NULL, ADMIN_RETRY_MS);
	if (*reply)
		return CTL_OK;
	if (command_is_interrupted())
		return command_fail(retry->ctl, CTL_ERROR, "interrupted by a signal");
	return admin_get(retry->ctl, path, reply);
}
