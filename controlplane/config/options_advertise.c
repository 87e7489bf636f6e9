/* SPDX-License-Identifier: BSD-3-Clause */
/* Takes an endpoint's host and port from its listener, unless an option advertises others. */
#include "controlplane/config/options_advertise.h"

/* Reads HOST or HOST:PORT. Without a port, the endpoint keeps the one that it has. */
static bool parse(const char *text, struct client_endpoint *endpoint)
{
	char *host = endpoint->host;
	struct node_address address;

	if (!node_address_split(text, text + strlen(text), host, CLIENT_HOST_SIZE, &endpoint->port))
		return false;
	if (!node_address_parse_host(&address, host, host + strlen(host)))
		return host[0] && !strchr(host, ':') && client_host_is_valid(host);
	node_address_format_host(&address, host);
	return !node_address_is_wildcard(&address);
}

/* Chooses the first listener that other hosts can reach, or else the first one. */
static struct client_endpoint choose_listener(const struct options *options,
					      const struct option_listeners *listeners)
{
	const struct node_address *address = &listeners->items[0].endpoint;
	struct client_endpoint endpoint = { 0 };

	for (uint32_t i = listeners->count; i-- > 0;) {
		if (!node_address_is_loopback(&listeners->items[i].endpoint))
			address = &listeners->items[i].endpoint;
	}
	endpoint.port = address->port;
	if (node_address_is_wildcard(address))
		address = &options->cluster_advertise;
	if (address->port != 0)
		node_address_format_host(address, endpoint.host);
	return endpoint;
}

static uint32_t advertise(struct options *options, FILE *errors, struct option_door door)
{
	const char *key = door.is_tls ? "resp.cluster_tls_advertise" : "resp.cluster_advertise";
	const char *text =
		door.is_tls ? options->resp_cluster_tls_advertise : options->resp_cluster_advertise;
	struct client_endpoint endpoint = choose_listener(options, door.listeners), clear = { 0 };

	for (uint32_t i = 0; i < door.listeners->count; i++) {
		if (door.listeners->items[i].endpoint.port != 0)
			continue;
		options_mistake(
			options, errors, door.key,
			"expected addresses, because no client can be redirected to a path");
		return 1;
	}
	if (parse(options->resp_cluster_advertise, &clear))
		memcpy(endpoint.host, clear.host, sizeof(endpoint.host));
	if (text[0] && !parse(text, &endpoint)) {
		options_mistake(
			options, errors, key,
			"expected one address of this node or a name of at most %u "
			"characters, such as 10.0.0.1, [fd00::1]:7379 or a.example.org:7379",
			CLIENT_HOST_SIZE - 1);
		return 1;
	}
	if (door.listeners->count > 0)
		options->resp_cluster_endpoints[door.is_tls] = endpoint;
	return 0;
}

uint32_t options_advertise(struct options *options, FILE *errors)
{
	uint32_t mistakes = 0;

	for (uint32_t i = 0; i < OPTION_FRONT_DOORS; i++) {
		if (options_front_door(options, i).is_cluster)
			mistakes += advertise(options, errors, options_front_door(options, i));
	}
	return mistakes;
}
