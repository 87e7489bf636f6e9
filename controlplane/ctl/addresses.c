/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares what the admin address says of its node with what the data ports say of theirs. */
#include "controlplane/ctl/addresses.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/hello_probe.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/this_host.h"
#include "dataplane/client/client_default.h"
#include "dataplane/client_tls/godwit_tls.h"
#include "dataplane/wire/wire_hello.h"

/* An admin address that is down delays a command that does not need it by at most this time. */
static constexpr uint32_t SPARE_ADMIN_MS = 1000;

enum ctl_exit addresses_fail_for_syntax(struct ctl *ctl)
{
	return command_fail(ctl, CTL_USAGE,
			    "--server %s: expected HOST[:PORT] or [IPV6]:PORT, or a name that "
			    "has an address; " NODE_ADDRESS_TEXT_LINK_LOCAL,
			    ctl->server);
}

enum ctl_exit addresses_fail_for_silence(struct ctl *ctl)
{
	return command_fail(ctl, CTL_UNREACHABLE,
			    "%s: no server answers; is godwitd running there? Firewalls must "
			    "admit UDP. A node also ignores public addresses, and hosts outside "
			    "its tcp.allow or data.allow: list this host in its data.allow",
			    ctl->server);
}

enum kinship {
	KINSHIP_UNKNOWN,
	KINSHIP_STRANGERS,
	KINSHIP_SAME_CLUSTER,
	KINSHIP_SAME_NODE,
};

static enum kinship kinship_of(struct node_identity one, struct node_identity other)
{
	if (one.boot_id && one.boot_id == other.boot_id)
		return KINSHIP_SAME_NODE;
	if (one.tag <= WIRE_CLUSTER_NONE_YET || other.tag <= WIRE_CLUSTER_NONE_YET)
		return KINSHIP_UNKNOWN;
	return one.tag == other.tag ? KINSHIP_SAME_CLUSTER : KINSHIP_STRANGERS;
}

/* ---- what the admin address says ---- */

/* Asks the admin address without checking it first. A failure is printed only if 'is_essential'. */
static enum ctl_exit ask_admin(struct ctl *ctl, const char *path, bool is_essential, json_t **reply)
{
	const bool was_checked = ctl->is_admin_checked;
	enum ctl_exit code;

	ctl->is_admin_checked = true;
	code = (is_essential ? admin_get : admin_get_quietly)(ctl, path, reply);
	ctl->is_admin_checked = was_checked;
	return code;
}

static uint64_t read_id(const json_t *reply, const char *path)
{
	return strtoull(json_text_at(reply, path), nullptr, 16);
}

static struct node_address read_data_address(const json_t *status)
{
	const char *host = json_text_at(status, "data.address");
	struct node_address address = { .port = (uint16_t)json_integer_at(status,
									  "data.udp_port") };

	return node_address_parse_host(&address, host, host + strlen(host)) ? address
									    : NODE_ADDRESS_NONE;
}

/* ---- a missing data address ---- */

/* Without any address, a command goes to the default data address while the default admin address
 * does not tell its own. So it must not go to another cluster at other times.
 */
static enum ctl_exit check_default_server(struct ctl *ctl, struct node_identity node)
{
	const char *server = client_default_server();
	struct hello_probe probe;

	if (ctl->admin_origin != CTL_BY_DEFAULT || strcmp(server, ctl->server) == 0 ||
	    !hello_probe_init(&probe, server) || !this_host_has(&probe.addresses[0]))
		return CTL_OK;
	hello_probe_run(&probe, 0);
	if (kinship_of(probe.nodes[0], node) != KINSHIP_STRANGERS)
		return CTL_OK;
	return command_fail(ctl, CTL_USAGE,
			    "nothing was done: this host's default addresses are not of the same "
			    "cluster: choose one with --server %s or --admin %s",
			    server, ctl->admin);
}

/* Behind NAT, only the host of the admin address may be reachable, so that is tried too. A loopback
 * or private address can lead to another node from here, which the boot id reveals.
 */
enum ctl_exit addresses_derive_server(struct ctl *ctl, const json_t *status)
{
	const struct node_address told = read_data_address(status);
	const uint64_t boot_id = read_id(status, "data.boot_id");
	char list[NODE_ADDRESS_TEXT_SIZE + sizeof(ctl->chosen_admin)];
	const struct node_address *found;
	struct hello_probe probe;
	const size_t size =
		(size_t)sprintf(list, "%s,", node_address_format(&told, ctl->found_server));

	if (boot_id == 0 ||
	    !client_hosts_at_port(ctl->admin, told.port, list + size, sizeof(list) - size) ||
	    !hello_probe_init(&probe, list))
		return command_fail(ctl, CTL_ERROR,
				    "%s has not told its data address: name that with --server",
				    ctl->admin);
	ctl->server = ctl->found_server;
	found = hello_probe_find(&probe, boot_id, ctl->timeout_ms);
	if (found) {
		node_address_format(found, ctl->found_server);
		return check_default_server(ctl, probe.nodes[found - probe.addresses]);
	}
	if (!probe.nodes[0].boot_id)
		return addresses_fail_for_silence(ctl);
	return command_fail(
		ctl, CTL_USAGE,
		"nothing was done: the node at %s has the data address %s, but from "
		"this host another node answers there; name the data port with --server",
		ctl->admin, ctl->server);
}

/* ---- a missing admin address ---- */

/* Returns the index of 'address' among the probe's, or their count. */
static size_t find_address(const struct hello_probe *servers, struct node_address address)
{
	size_t index = 0;

	while (index < servers->count && !node_address_equals(&servers->addresses[index], &address))
		index++;
	return index;
}

/* A node with a network of its own for data is also known by the host of its bus. The chart's pods
 * name it so.
 */
static size_t find_bus_host(struct ctl *ctl, const struct hello_probe *servers, uint16_t data_port)
{
	struct node_address bus = NODE_ADDRESS_NONE;
	json_t *cluster = nullptr;

	ask_admin(ctl, "/v1/cluster", false, &cluster);
	if (node_address_parse(&bus, json_text_at(cluster, "node.control")) == 0)
		bus.port = data_port;
	json_decref(cluster);
	return find_address(servers, bus);
}

/* Returns whether the node at ctl->admin is one of 'servers'. An operator must reach a node whose
 * data port is silent, so it suffices that the node has a named address and no other answers there.
 */
static bool is_named_node(struct ctl *ctl, struct hello_probe *servers, const json_t *status,
			  uint32_t wait_ms)
{
	const struct node_address data = read_data_address(status);
	const uint64_t boot_id = read_id(status, "data.boot_id");
	size_t index = find_address(servers, data);

	if (index == servers->count)
		index = find_bus_host(ctl, servers, data.port);
	if (boot_id && hello_probe_find(servers, boot_id, index < servers->count ? 0 : wait_ms))
		return true;
	return index < servers->count && !servers->nodes[index].boot_id;
}

/* A node withholds its status while it loads its snapshot, and from a caller without the right. */
enum admin_match {
	ADMIN_MATCH_NO,
	ADMIN_MATCH_WITHHELD,
	ADMIN_MATCH_YES,
};

/* Finds out whether 'admin' is of a node of 'servers', and leaves it in ctl->admin. */
static enum admin_match try_admin(struct ctl *ctl, struct hello_probe *servers, const char *admin,
				  bool may_get_token)
{
	const char *token_file = ctl->token_file;
	json_t *status = nullptr;
	enum admin_match match;

	ctl->admin = admin;
	ctl->token_file = may_get_token ? token_file : nullptr;
	if (ask_admin(ctl, "/v1/status", false, &status) == CTL_OK)
		match = is_named_node(ctl, servers, status, 0) ? ADMIN_MATCH_YES : ADMIN_MATCH_NO;
	else
		match = ctl->has_admin_answered ? ADMIN_MATCH_WITHHELD : ADMIN_MATCH_NO;
	ctl->token_file = token_file;
	json_decref(status);
	return match;
}

/* Asks for /v1/health, which needs no token. CTL_UNREACHABLE also stands for a node that is starting
 * or stopping, and ctl->has_admin_answered is set then.
 */
static enum ctl_exit ask_for_health(struct ctl *ctl)
{
	const uint32_t timeout_ms = ctl->timeout_ms;
	json_t *health = nullptr;
	enum ctl_exit code;

	ctl->timeout_ms = MIN(timeout_ms, SPARE_ADMIN_MS);
	code = ask_admin(ctl, "/v1/health", false, &health);
	ctl->timeout_ms = timeout_ms;
	json_decref(health);
	return code;
}

static const char *admin_at_servers(struct ctl *ctl, uint16_t port)
{
	const bool is_valid = client_hosts_at_port(ctl->server, port, ctl->derived_admin,
						   sizeof(ctl->derived_admin));

	return is_valid ? ctl->derived_admin : ctl->server;
}

/* Sets ctl->admin, and returns whether it has proven to be of a node of 'servers'.
 *
 * A node's admin address is on loopback by default, so that is tried first. It gets the token only if
 * a named node may run on this host. Then come the named hosts, with HTTPS at the port of `init`, and
 * at the default port. If nothing listens there, an address that has withheld its status is kept.
 */
static bool choose_admin(struct ctl *ctl, struct hello_probe *servers)
{
	enum admin_match local, of_init = ADMIN_MATCH_NO;
	bool is_here = false;

	for (size_t i = 0; i < servers->count; i++)
		is_here |= this_host_has(&servers->addresses[i]);
	local = try_admin(ctl, servers, client_default_admin(), is_here);
	if (local != ADMIN_MATCH_YES && admin_is_secure(ctl)) {
		of_init = try_admin(ctl, servers, admin_at_servers(ctl, CLIENT_ADMIN_PORT_OF_INIT),
				    true);
		/* The user should hear of a wrong CA, and not that the default port is closed. */
		if (of_init == ADMIN_MATCH_NO && ctl->is_certificate_refused)
			of_init = ADMIN_MATCH_WITHHELD;
	}
	if (local == ADMIN_MATCH_YES || of_init == ADMIN_MATCH_YES)
		return true;
	/* A node at 127.0.0.1 is more likely to have that admin address than one at 127.0.0.2. */
	if (!is_here || (node_address_is_loopback(&servers->addresses[0]) &&
			 strcmp(client_default_server(), CLIENT_SERVER_ON_INTERFACE) != 0))
		local = ADMIN_MATCH_NO;
	ctl->admin = admin_at_servers(ctl, GODWIT_ADMIN_PORT_DEFAULT);
	if (local == ADMIN_MATCH_NO && of_init == ADMIN_MATCH_NO)
		return false;
	ask_for_health(ctl);
	if (!ctl->has_admin_answered)
		ctl->admin = of_init == ADMIN_MATCH_WITHHELD
				     ? admin_at_servers(ctl, CLIENT_ADMIN_PORT_OF_INIT)
				     : client_default_admin();
	return false;
}

/* A probe must work without the status. An admin port on all addresses also answers for a node that
 * is down, so the named data port has to answer too, unless the node is starting or stopping.
 */
static enum ctl_exit check_probe_without_status(struct ctl *ctl, struct hello_probe *servers)
{
	if (!ctl->has_admin_answered || ask_for_health(ctl) == CTL_UNREACHABLE)
		return CTL_OK;
	hello_probe_run(servers, ctl->timeout_ms);
	return servers->answer_count ? CTL_OK : addresses_fail_for_silence(ctl);
}

static enum ctl_exit derive_admin(struct ctl *ctl, struct hello_probe *servers, bool is_probe)
{
	json_t *status = nullptr;
	enum ctl_exit code;

	if (choose_admin(ctl, servers))
		return CTL_OK;
	/* A node with another data port probably has another admin port too. */
	is_probe &= servers->addresses[0].port == WIRE_PORT_DEFAULT;
	code = ask_admin(ctl, "/v1/status", !is_probe, &status);
	if (code != CTL_OK)
		return is_probe ? check_probe_without_status(ctl, servers) : code;
	if (!is_named_node(ctl, servers, status, ctl->timeout_ms))
		code = command_fail(
			ctl, servers->answer_count ? CTL_USAGE : CTL_UNREACHABLE,
			"nothing was done: %s is the admin address of the node %s, which "
			"does not answer at %s; name the admin address with --admin",
			ctl->admin, json_text_at(status, "node.name"), ctl->server);
	json_decref(status);
	return code;
}

/* ---- two named addresses ---- */

static enum kinship closest_kinship(const struct hello_probe *servers, struct node_identity node)
{
	enum kinship closest = KINSHIP_UNKNOWN;

	for (size_t i = 0; i < servers->count; i++)
		closest = MAX(closest, kinship_of(servers->nodes[i], node));
	return closest;
}

/* A user who may not read /v1/cluster learns the cluster's id from a ticket. */
static enum ctl_exit ask_for_tag(struct ctl *ctl, bool is_essential, uint32_t *tag)
{
	json_t *cluster = nullptr, *ticket = nullptr, *request = json_object();
	enum ctl_exit code = ask_admin(ctl, "/v1/cluster", false, &cluster);

	if (code == CTL_ERROR && admin_is_secure(ctl))
		ticket = admin_ask_member(ctl, nullptr, "/v1/tickets", request, &(int){});
	if (code != CTL_OK && !ticket && is_essential)
		code = ask_admin(ctl, "/v1/cluster", true, &cluster);
	*tag = wire_cluster_tag(read_id(cluster, "cluster.id") ?: read_id(ticket, "cluster_id"));
	code = ticket ? CTL_OK : code;
	json_decref(request);
	json_decref(ticket);
	json_decref(cluster);
	return code;
}

static enum ctl_exit ask_for_kinship(struct ctl *ctl, const struct hello_probe *servers,
				     bool is_essential, enum kinship *kinship)
{
	json_t *status = nullptr;
	enum ctl_exit code = ask_admin(ctl, "/v1/status", is_essential, &status);
	struct node_identity node = { .boot_id = read_id(status, "data.boot_id") };

	if (code == CTL_OK && closest_kinship(servers, node) != KINSHIP_SAME_NODE)
		code = ask_for_tag(ctl, is_essential, &node.tag);
	*kinship = closest_kinship(servers, node);
	json_decref(status);
	return is_essential ? code : CTL_OK;
}

/* 'needs_proof' is set if the command is about to use a variable, although the user has named the
 * other address by an option. A change of one node then needs that very node.
 */
static enum ctl_exit compare_addresses(struct ctl *ctl, const struct hello_probe *servers,
				       bool needs_proof)
{
	const bool needs_node = needs_proof && ctl->command->effect == COMMAND_CHANGES_NODE;
	enum kinship kinship;
	const enum ctl_exit code = ask_for_kinship(ctl, servers, needs_proof, &kinship);

	if (code != CTL_OK)
		return code;
	if (kinship >= (needs_node ? KINSHIP_SAME_NODE : KINSHIP_SAME_CLUSTER)) {
		ctl->is_admin_checked = true;
		return CTL_OK;
	}
	if (kinship == KINSHIP_UNKNOWN && !needs_proof)
		return CTL_OK;
	return command_fail(
		ctl, CTL_USAGE,
		"nothing was done: the data port %s (%s) and the admin address %s (%s) are not of "
		"the same %s: correct one of them, or name only one",
		ctl->server, ctl->server_origin == CTL_BY_OPTION ? "--server" : "GODWIT_SERVER",
		ctl->admin, ctl->admin_origin == CTL_BY_OPTION ? "--admin" : "GODWIT_ADMIN",
		kinship == KINSHIP_SAME_CLUSTER ? "node" : "cluster");
}

/* ---- the checks before the first use ---- */

/* Greets the nodes of ctl->server, and refuses a list with two clusters. '*tag' is that of the one
 * cluster, or WIRE_CLUSTER_UNTOLD if no member has answered.
 */
static enum ctl_exit greet_servers(struct ctl *ctl, struct hello_probe *servers, bool must_answer,
				   uint32_t *tag)
{
	*tag = WIRE_CLUSTER_UNTOLD;
	hello_probe_run(servers, must_answer ? ctl->timeout_ms : 0);
	for (size_t i = 0; i < servers->count; i++) {
		if (servers->nodes[i].tag <= WIRE_CLUSTER_NONE_YET)
			continue;
		if (*tag != WIRE_CLUSTER_UNTOLD && *tag != servers->nodes[i].tag)
			return command_fail(ctl, CTL_USAGE,
					    "nothing was done: the servers %s are not of the same "
					    "cluster: list only nodes of one cluster",
					    ctl->server);
		*tag = servers->nodes[i].tag;
	}
	return must_answer && servers->answer_count == 0 ? addresses_fail_for_silence(ctl) : CTL_OK;
}

/* This is ctl->check_addresses. */
static enum ctl_exit check_admin(struct ctl *ctl, bool is_probe)
{
	const bool follows_server = ctl->admin_origin < ctl->server_origin;
	const bool is_named = ctl->admin_origin != CTL_BY_DEFAULT;
	struct hello_probe servers;
	enum ctl_exit code = CTL_OK;

	if (ctl->is_admin_checked || ctl->server_origin == CTL_BY_DEFAULT ||
	    ctl->admin_origin > ctl->server_origin)
		return CTL_OK;
	if (!hello_probe_init(&servers, ctl->server))
		return follows_server ? addresses_fail_for_syntax(ctl) : CTL_OK;
	if (follows_server && ctl->command->effect == COMMAND_CHANGES_NODE &&
	    (strchr(ctl->server, ',') ||
	     hello_probe_are_several_nodes(servers.addresses, servers.count)))
		return command_fail_for_several_nodes(ctl, "--server");
	if (is_named || servers.count > 1)
		code = greet_servers(ctl, &servers, is_named && follows_server, &(uint32_t){});
	if (code == CTL_OK && !is_named)
		code = derive_admin(ctl, &servers, is_probe);
	else if (code == CTL_OK && servers.answer_count > 0)
		code = compare_addresses(ctl, &servers, follows_server);
	ctl->is_admin_checked = code == CTL_OK;
	return code;
}

enum ctl_exit addresses_check_server(struct ctl *ctl, bool has_login, uint32_t *login_tag)
{
	const bool has_both = has_login ? ctl->admin_origin != CTL_BY_DEFAULT
					: ctl->admin_origin >= ctl->server_origin;
	const bool needs_proof = ctl->admin_origin != ctl->server_origin;
	const uint32_t timeout_ms = ctl->timeout_ms;
	struct hello_probe servers;
	enum ctl_exit code;
	uint32_t tag;

	if (ctl->is_server_checked || ctl->server_origin == CTL_BY_DEFAULT)
		return CTL_OK;
	if (!hello_probe_init(&servers, ctl->server))
		return addresses_fail_for_syntax(ctl);
	if (servers.count == 1 && !has_both)
		return CTL_OK;
	code = greet_servers(ctl, &servers, true, &tag);
	if (code == CTL_OK && has_both && login_tag && tag != WIRE_CLUSTER_UNTOLD) {
		*login_tag = tag;
		return CTL_OK;
	}
	ctl->timeout_ms = needs_proof ? timeout_ms : MIN(timeout_ms, SPARE_ADMIN_MS);
	if (code == CTL_OK && has_both)
		code = compare_addresses(ctl, &servers, needs_proof);
	ctl->timeout_ms = timeout_ms;
	ctl->is_server_checked = code == CTL_OK;
	return code;
}

void addresses_init(struct ctl *ctl)
{
	ctl->check_addresses = check_admin;
	if (ctl->admin_origin == CTL_BY_DEFAULT && ctl->server_origin != CTL_BY_DEFAULT)
		ctl->admin = admin_at_servers(ctl, GODWIT_ADMIN_PORT_DEFAULT);
}
