/* SPDX-License-Identifier: BSD-3-Clause */
/* Asks three questions in turn: may the client connect, is it a guest, and does the port need a
 * login.
 */
#include "dataplane/access/access_gate.h"

/* Returns whether no router of the Internet forwards packets for this address. */
static bool is_private(struct node_address address)
{
	const struct network networks[] = {
		{ node_address_ipv4(0x0a000000, 0), 8 },  /* 10.0.0.0 */
		{ node_address_ipv4(0x64400000, 0), 10 }, /* 100.64.0.0 */
		{ node_address_ipv4(0xa9fe0000, 0), 16 }, /* 169.254.0.0 */
		{ node_address_ipv4(0xac100000, 0), 12 }, /* 172.16.0.0 */
		{ node_address_ipv4(0xc0a80000, 0), 16 }, /* 192.168.0.0 */
		{ { .ip = { 0xfc } }, 7 },                /* fc00:: */
		{ { .ip = { 0xfe, 0x80 } }, 10 },         /* fe80:: */
	};

	for (size_t i = 0; i < sizeof(networks) / sizeof(networks[0]); i++) {
		if (network_has(&networks[i], &address))
			return true;
	}
	return node_address_is_loopback(&address);
}

static bool is_near(struct gate_client client)
{
	return client.is_unix || client.is_of_cluster || is_private(client.address);
}

/* Returns whether the port's list of networks does not apply to the client.
 *
 * A program on a member's host can ask its own node for any key. So a list that the data port has
 * only inherited would gain nothing by refusing it, and would slow godwitctl down there.
 */
static bool is_exempt(const struct gate *gate, enum gate_port port, struct gate_client client)
{
	if (port != GATE_PORT_DATA)
		return client.is_unix || node_address_is_loopback(&client.address);
	return network_list_has(&gate->own_addresses, client.address) ||
	       (client.is_of_cluster && !gate_list_is_set(&gate->data_allow));
}

static bool list_admits(const struct gate_list *list, struct gate_client client)
{
	return !gate_list_is_set(list) || list->scope == GATE_SCOPE_ALL ||
	       (list->scope == GATE_SCOPE_PRIVATE && is_near(client)) ||
	       network_list_has(&list->networks, client.address);
}

/* A session in clear has all rights, so the user with the proof none opens the data port only if
 * that user has them too.
 */
static bool data_needs_login(const struct gate *gate, const struct user *anonymous)
{
	if (gate->data_anonymous != GATE_ANONYMOUS_AUTO)
		return gate->data_anonymous == GATE_ANONYMOUS_REFUSE;
	return gate->has_passwords || gate->has_transport_guard ||
	       (gate->has_users && !(anonymous && user_may_use_all_keys(anonymous, USER_WRITE)));
}

static bool http_needs_login(const struct gate *gate, enum gate_port port)
{
	if (gate->http_anonymous != GATE_ANONYMOUS_AUTO)
		return gate->http_anonymous == GATE_ANONYMOUS_REFUSE;
	return (gate->has_passwords || gate->has_transport_guard) &&
	       !(port == GATE_PORT_HTTPS && gate->demands_certificates);
}

enum gate_verdict gate_judge(const struct gate *gate, enum gate_port port,
			     const struct user *anonymous, struct gate_client client)
{
	const bool is_data = port == GATE_PORT_DATA;
	const struct gate_list *own = is_data ? &gate->data_allow : &gate->tcp_allow;
	const bool is_certified = port == GATE_PORT_TCP_TLS && gate->demands_certificates;

	if (port == GATE_PORT_HTTP || port == GATE_PORT_HTTPS)
		return http_needs_login(gate, port) ? GATE_NEEDS_LOGIN : GATE_OPEN;

	const bool is_inside = is_exempt(gate, port, client);

	if (!is_inside && !list_admits(gate_list_is_set(own) ? own : &gate->tcp_allow, client))
		return GATE_SHUT;

	if (network_list_has(&gate->guests, client.address))
		return GATE_GUEST;
	/* On a node with guests, the ports without TLS are open for their sake, and must not take
	 * the passwords of other hosts.
	 */
	if (gate->guests.count > 0)
		return port == GATE_PORT_TCP && !is_inside ? GATE_NEEDS_TLS : GATE_NEEDS_LOGIN;

	/* Only the port's own list names a public address. An inherited one can only narrow. */
	const bool is_stranger =
		!is_inside && !is_near(client) && !gate_list_is_set(own) && !is_certified;
	const bool takes_logins = gate->has_users || (gate->has_passwords && !is_data);

	if (is_stranger && !takes_logins)
		return GATE_SHUT;
	if (is_data ? data_needs_login(gate, anonymous) : takes_logins && !anonymous)
		return GATE_NEEDS_LOGIN;
	return is_stranger ? GATE_PUBLIC : GATE_OPEN;
}
