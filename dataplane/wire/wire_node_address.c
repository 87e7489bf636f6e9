/* SPDX-License-Identifier: BSD-3-Clause */
/* Converts IP addresses between bytes, text and the socket API. */
#include "dataplane/wire/wire_node_address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "dataplane/wire/wire_text_value.h"

#define ALIAS_NETWORK UINT32_C(0x80000000)
#define ALIAS_HOST_MASK UINT32_C(0x3fffffff)

static const struct node_address ipv6_loopback = { .ip = { [15] = 1 } };

bool node_address_is_wildcard(const struct node_address *address)
{
	return node_address_alias(address) == 0;
}

bool node_address_is_loopback(const struct node_address *address)
{
	return node_address_to_ipv4(address) >> 24 == IN_LOOPBACKNET ||
	       node_address_same_host(address, &ipv6_loopback);
}

bool node_address_is_link_local(const struct node_address *address)
{
	return address->ip[0] == 0xfe && (address->ip[1] & 0xc0) == 0x80;
}

uint32_t node_address_alias(const struct node_address *address)
{
	if (node_address_is_ipv4(address) || node_address_same_host(address, &NODE_ADDRESS_NONE))
		return node_address_to_ipv4(address);
	return ALIAS_NETWORK |
	       ((uint32_t)XXH3_64bits(address->ip, sizeof(address->ip)) & ALIAS_HOST_MASK);
}

/* ---- text ---- */

const char *node_address_format_host(const struct node_address *address, char *text)
{
	return inet_ntop(node_address_family(address),
			 address->ip + (node_address_is_ipv4(address) ? 12 : 0), text,
			 INET6_ADDRSTRLEN);
}

const char *node_address_join(const char *host, uint16_t port, char *text, size_t text_size)
{
	const bool is_ipv6 = strchr(host, ':') != NULL;

	snprintf(text, text_size, "%s%s%s:%u", is_ipv6 ? "[" : "", host, is_ipv6 ? "]" : "", port);
	return text;
}

const char *node_address_format(const struct node_address *address, char *text)
{
	char host[INET6_ADDRSTRLEN];

	return node_address_join(node_address_format_host(address, host), address->port, text,
				 NODE_ADDRESS_TEXT_SIZE);
}

static bool copy_text(const char *text, const char *end, char *copy, size_t copy_size)
{
	const size_t size = (size_t)(end - text);

	if (size == 0 || size >= copy_size)
		return false;
	memcpy(copy, text, size);
	copy[size] = '\0';
	return true;
}

bool node_address_parse_host(struct node_address *address, const char *text, const char *end)
{
	struct node_address parsed = node_address_ipv4(0, address->port);
	char host[INET6_ADDRSTRLEN];

	if (!copy_text(text, end, host, sizeof(host)) ||
	    (inet_pton(AF_INET, host, parsed.ip + 12) != 1 &&
	     inet_pton(AF_INET6, host, parsed.ip) != 1) ||
	    node_address_is_link_local(&parsed))
		return false;
	*address = parsed;
	return true;
}

static const char *find(const char *text, const char *end, char wanted)
{
	const char *found = memchr(text, wanted, (size_t)(end - text));

	return found ? found : end;
}

bool node_address_split(const char *text, const char *end, char *host, size_t host_size,
			uint16_t *port)
{
	struct node_address ignored = NODE_ADDRESS_NONE;
	const char *host_end = find(text, end, ':'), *rest = host_end;
	bool is_ipv6 = true;

	if (text < end && text[0] == '[') {
		host_end = find(++text, end, ']');
		if (host_end == end || find(text, host_end, ':') == host_end)
			return false;
		rest = host_end + 1;
	} else if (host_end != end && find(host_end + 1, end, ':') != end) {
		rest = host_end = end;
	} else {
		is_ipv6 = false;
	}
	return (!is_ipv6 || node_address_parse_host(&ignored, text, host_end)) &&
	       copy_text(text, host_end, host, host_size) &&
	       (rest == end || (rest[0] == ':' && text_port(rest + 1, end, port)));
}

int node_address_parse(struct node_address *address, const char *text)
{
	struct node_address parsed = NODE_ADDRESS_NONE;
	char host[INET6_ADDRSTRLEN];

	if (!node_address_split(text, text + strlen(text), host, sizeof(host), &parsed.port) ||
	    parsed.port == 0 || !node_address_parse_host(&parsed, host, host + strlen(host)))
		return -EINVAL;
	*address = parsed;
	return 0;
}

int node_address_look_up(const char *host, struct node_address *addresses, size_t room)
{
	static const int families[] = { AF_INET, AF_INET6 };
	const struct addrinfo hints = { .ai_family = AF_UNSPEC, .ai_socktype = SOCK_DGRAM };
	struct addrinfo *found;
	const int error = getaddrinfo(host, NULL, &hints, &found);
	size_t count = 0;

	_Static_assert(EAI_NONAME < 0, "the errors of getaddrinfo() are no counts");
	if (error != 0)
		return error;
	for (size_t i = 0; i < sizeof(families) / sizeof(families[0]); i++) {
		for (const struct addrinfo *at = found; at && count < room; at = at->ai_next) {
			addresses[count] = node_address_of_socket(at->ai_addr);
			count += at->ai_family == families[i] &&
				 !node_address_is_link_local(&addresses[count]);
		}
	}
	freeaddrinfo(found);
	return count > 0 ? (int)count : EAI_NONAME;
}

/* ---- sockets ---- */

socklen_t node_address_to_socket(const struct node_address *address, int family,
				 union socket_name *name)
{
	if (family == AF_INET && node_address_is_ipv4(address)) {
		name->ipv4 = (struct sockaddr_in){ .sin_family = AF_INET,
						   .sin_port = htons(address->port) };
		memcpy(&name->ipv4.sin_addr, address->ip + 12, sizeof(name->ipv4.sin_addr));
		return sizeof(name->ipv4);
	}
	name->ipv6 =
		(struct sockaddr_in6){ .sin6_family = AF_INET6, .sin6_port = htons(address->port) };
	memcpy(&name->ipv6.sin6_addr, address->ip, sizeof(address->ip));
	return sizeof(name->ipv6);
}

struct node_address node_address_of_socket(const struct sockaddr *name)
{
	const struct sockaddr_in *ipv4 = (const void *)name;
	const struct sockaddr_in6 *ipv6 = (const void *)name;

	if (name->sa_family == AF_INET)
		return node_address_ipv4(ntohl(ipv4->sin_addr.s_addr), ntohs(ipv4->sin_port));
	if (name->sa_family == AF_INET6)
		return node_address_of_ip(ipv6->sin6_addr.s6_addr, ntohs(ipv6->sin6_port));
	return NODE_ADDRESS_NONE;
}

int node_address_socket(const struct node_address *address, int type)
{
	const int fd = socket(node_address_family(address), type | SOCK_CLOEXEC, 0);

	if (fd >= 0 && !node_address_is_ipv4(address))
		setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){ 0 }, sizeof(int));
	return fd;
}

/* Clouds forget an idle connection after 240 s or more, and Linux would wait for two hours. */
void node_socket_keep_alive(int fd)
{
	static const int idle_s_max = 200;
	int idle_s = 0;

	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){ 1 }, sizeof(int));
	getsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, &(socklen_t){ sizeof(idle_s) });
	if (idle_s > idle_s_max)
		setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s_max, sizeof(idle_s_max));
}

int node_address_bind(int fd, const struct node_address *address)
{
	union socket_name name;
	const socklen_t size = node_address_to_socket(address, node_address_family(address), &name);

	return bind(fd, &name.any, size);
}

int node_address_connect(int fd, const struct node_address *address)
{
	union socket_name name;
	const socklen_t size = node_address_to_socket(address, node_address_family(address), &name);

	return connect(fd, &name.any, size);
}

/* Returns whether this machine has a route to the address. Connecting a UDP socket sends nothing.
 * Unlike bind(), it fails for 127.0.0.1 on a machine that never had an IPv4 address.
 */
static bool can_reach(struct node_address address)
{
	const int fd = node_address_socket(&address, SOCK_DGRAM);
	bool is_reached;

	if (fd < 0)
		return false;
	address.port = 1;
	is_reached = node_address_connect(fd, &address) == 0;
	close(fd);
	return is_reached;
}

struct node_address node_address_everywhere(uint16_t port)
{
	const struct node_address both = { .port = port };
	const int fd = node_address_socket(&both, SOCK_DGRAM);

	if (fd < 0)
		return node_address_ipv4(INADDR_ANY, port);
	close(fd);
	return both;
}

struct node_address node_address_localhost(uint16_t port)
{
	const struct node_address ipv4 = node_address_ipv4(INADDR_LOOPBACK, port);

	return !can_reach(ipv4) && can_reach(ipv6_loopback)
		       ? node_address_of_ip(ipv6_loopback.ip, port)
		       : ipv4;
}
