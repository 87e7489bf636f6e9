/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds which of a node's options are guards, and copies them into a gate. */
#include "controlplane/config/options_gate.h"

#include <netinet/in.h>

static_assert(OPTION_NETWORKS_MAX <= NETWORK_LIST_MAX, "a list has room for an option's networks");

static struct gate_list list_of(const struct option_networks *networks)
{
	struct gate_list list = { .scope = networks->scope };

	for (uint32_t i = 0; i < networks->count; i++)
		network_list_add(&list.networks, networks->items[i].address,
				 networks->items[i].prefix);
	return list;
}

/* Returns the addresses from which the programs of this host reach the data port. A port that has
 * a card or an interface to itself has none.
 */
static struct network_list own_addresses_of(const struct options *options)
{
	const struct node_address *host = &options->data_address.host;
	struct network_list list = {};

	if (options_has_sockets(options)) {
		network_list_add(&list, node_address_ipv4(INADDR_LOOPBACK, 0), 8);
		network_list_add(&list, node_address_of_ip(in6addr_loopback.s6_addr, 0), 128);
		network_list_add(&list, *host, network_host_prefix(host));
	} else if (options->port_kind == PORT_TAP && options->port_host_address != OPTION_NONE) {
		network_list_add(&list, node_address_ipv4(options->port_host_address, 0), 32);
	}
	return list;
}

/* This says which kinds of listeners the Redis and memcached ports have. */
struct listener_kinds {
	bool has_path;
	bool has_address;
	/* Some address has no TLS. */
	bool has_clear;
	bool has_tls;
};

static struct listener_kinds find_listener_kinds(const struct options *options)
{
	struct listener_kinds kinds = {};

	for (uint32_t index = 0; index < OPTION_FRONT_DOORS; index++) {
		const struct option_door door = options_front_door(options, index);

		for (uint32_t i = 0; i < door.listeners->count; i++) {
			const bool is_path = door.listeners->items[i].endpoint.port == 0;

			kinds.has_path |= is_path;
			kinds.has_address |= !is_path;
			kinds.has_clear |= !door.is_tls && !is_path;
			kinds.has_tls |= door.is_tls;
		}
	}
	return kinds;
}

/* A socket with the default mode beside an address keeps nobody out, and nobody has asked it to. */
static bool has_private_socket(const struct options *options, struct listener_kinds kinds)
{
	if (options->tcp_socket_mode == OPTION_AUTO)
		return kinds.has_path && !kinds.has_address;
	return kinds.has_path && options->tcp_socket_mode != OPTION_SOCKET_ALL;
}

/* While a cluster that is in use moves to TLS, it has users and ports of both kinds. Its users then
 * say whether clients have to log in.
 */
static bool has_certificate_guard(const struct options *options, struct listener_kinds kinds)
{
	return kinds.has_tls && options_demand_certificates(options) &&
	       !(options->users_file[0] && kinds.has_clear);
}

struct gate options_gate(const struct options *options)
{
	const struct listener_kinds kinds = find_listener_kinds(options);

	return (struct gate){
		.tcp_allow = list_of(&options->tcp_allow),
		.data_allow = list_of(&options->data_allow),
		.guests = list_of(&options->users_guest_networks).networks,
		.own_addresses = own_addresses_of(options),
		.data_anonymous = options->data_clear,
		.http_anonymous = options_http_has_logins(options) ? GATE_ANONYMOUS_REFUSE
								   : options->admin_anonymous,
		.has_users = options->users_file[0],
		.has_passwords = options->tcp_password_file[0],
		.has_transport_guard =
			has_private_socket(options, kinds) || has_certificate_guard(options, kinds),
		.demands_certificates = options_demand_certificates(options),
	};
}
