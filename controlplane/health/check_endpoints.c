/* SPDX-License-Identifier: BSD-3-Clause */
/* Names the members that send Redis' cluster clients to an endpoint where they cannot be. */
#include <strings.h>

#include "controlplane/health/findings.h"

static bool is_loopback(const char *host)
{
	struct node_address address;

	return strcasecmp(host, "localhost") == 0 ||
	       (node_address_parse_host(&address, host, host + strlen(host)) &&
		node_address_is_loopback(&address));
}

static void check_endpoint(struct findings *f, const struct node *node, enum client_transport way)
{
	const char *option =
		way == CLIENT_WITH_TLS ? "resp.cluster_tls_advertise" : "resp.cluster_advertise";
	const struct client_endpoint *endpoint = &node->endpoints[way];
	const struct node *twin = NULL;
	bool has_other_hosts = false;

	for (uint32_t i = 0; i < membership_index_end(cluster_members(f->cluster)); i++) {
		const struct member *other = cluster_check_living(f, i);

		if (!other)
			continue;
		has_other_hosts |= !node_address_is_loopback(&other->node.control) &&
				   !node_address_same_host(&other->node.control, &node->control);
		if (strcmp(other->node.name, node->name) < 0 &&
		    client_endpoint_equals(&other->node.endpoints[way], endpoint))
			twin = &other->node;
	}
	if (twin)
		cluster_check_notice(f, "endpoint_shared",
				     "%s and %s both send cluster clients to %s, port %u, so these "
				     "cannot choose a key's owner: give each its own %s",
				     twin->name, node->name, endpoint->host, endpoint->port,
				     option);
	if (has_other_hosts && is_loopback(endpoint->host))
		cluster_check_notice(
			f, "endpoint_loopback",
			"%s sends cluster clients to %s, port %u, which clients on other "
			"hosts cannot reach: listen at another address, or set %s",
			node->name, endpoint->host, endpoint->port, option);
}

void cluster_advise_endpoints(struct findings *f)
{
	for (uint32_t i = 0; i < membership_index_end(cluster_members(f->cluster)); i++) {
		const struct member *member = cluster_check_living(f, i);

		for (enum client_transport way = 0; member && way < CLIENT_TRANSPORTS; way++) {
			if (member->node.endpoints[way].port != 0)
				check_endpoint(f, &member->node, way);
		}
	}
}
