/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides who gets in at each port of a node: the data port, the Redis and memcached ports, and
 * HTTP. It knows no protocol, and its functions touch only their arguments.
 *
 * It keeps two promises:
 *
 * 1. Whatever guards the Redis and memcached ports also guards the data port and HTTP, unless an
 *    option of that other port opens it.
 * 2. A client with a public address has to log in, unless an option of its port names it.
 */
#ifndef DATAPLANE_ACCESS_ACCESS_GATE_H
#define DATAPLANE_ACCESS_ACCESS_GATE_H

#include "dataplane/access/access_network_list.h"
#include "dataplane/access/access_users.h"

/* This says which hosts a list has besides those of its networks. */
enum gate_scope : uint32_t {
	/* The list has no other hosts. If it has no networks either, it is not set. */
	GATE_SCOPE_LISTED,
	/* The list also has this host, the members' hosts and all private networks. */
	GATE_SCOPE_PRIVATE,
	GATE_SCOPE_ALL,
};

/* Holds the value of tcp.allow or data.allow. */
struct gate_list {
	enum gate_scope scope;
	struct network_list networks;
};

/* This says whether a port serves clients that have not logged in. */
enum gate_anonymous : uint32_t {
	/* The port does so unless the Redis and memcached ports have a guard. */
	GATE_ANONYMOUS_AUTO,
	GATE_ANONYMOUS_ALLOW,
	GATE_ANONYMOUS_REFUSE,
};

/* Holds the options that concern access. All zeros are a node without any of them.
 *
 * Thread safety: a gate does not change while the node runs, so any thread may read it.
 */
struct gate {
	struct gate_list tcp_allow;
	struct gate_list data_allow;
	struct network_list guests;
	/* The programs of this host reach the data port from these addresses. */
	struct network_list own_addresses;
	enum gate_anonymous data_anonymous;
	enum gate_anonymous http_anonymous;
	bool has_users;
	bool has_passwords;
	/* A private Unix socket or client certificates guard a Redis or memcached port. */
	bool has_transport_guard;
	/* Only clients with a certificate get through a TLS handshake. */
	bool demands_certificates;
};

enum gate_port {
	GATE_PORT_DATA,
	/* These two are the ports of Redis and memcached. */
	GATE_PORT_TCP,
	GATE_PORT_TCP_TLS,
	GATE_PORT_HTTP,
	GATE_PORT_HTTPS,
};

struct gate_client {
	struct node_address address;
	/* The client has come by a Unix socket, and so has no address. */
	bool is_unix;
	/* The address is this host's or a member's. */
	bool is_of_cluster;
};

enum [[nodiscard]] gate_verdict {
	/* The client needs no login. */
	GATE_OPEN,
	/* The client needs no login, because it is in users.guest_networks. */
	GATE_GUEST,
	GATE_NEEDS_LOGIN,
	/* The client has to log in only because its address is public. */
	GATE_PUBLIC,
	/* The client has to log in at another port, which has TLS. */
	GATE_NEEDS_TLS,
	/* The client gets nothing at this port, even with a login. */
	GATE_SHUT,
};

/* Returns what 'client' needs at 'port'. 'anonymous' is the user with the proof none, or NULL.
 *
 * HTTP has no list of networks, because it listens beyond loopback only if it needs a login. So the
 * client's address does not matter there.
 */
enum gate_verdict gate_judge(const struct gate *gate, enum gate_port port,
			     const struct user *anonymous, struct gate_client client);

static inline bool gate_needs_no_login(enum gate_verdict verdict)
{
	return verdict == GATE_OPEN || verdict == GATE_GUEST;
}

static inline bool gate_list_is_set(const struct gate_list *list)
{
	return list->scope != GATE_SCOPE_LISTED || list->networks.count > 0;
}

#endif
