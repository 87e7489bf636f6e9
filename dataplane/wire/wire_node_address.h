/* SPDX-License-Identifier: BSD-3-Clause */
/* Defines the one type, parser and formatter of IPv4 and IPv6 addresses for nodes, clients and
 * tools.
 */
#ifndef DATAPLANE_WIRE_WIRE_NODE_ADDRESS_H
#define DATAPLANE_WIRE_WIRE_NODE_ADDRESS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define NODE_ADDRESS_IP_SIZE 16U
/* This many bytes hold "[IPV6]:PORT" and a NUL. */
#define NODE_ADDRESS_TEXT_SIZE 56U

/* This holds an IP address and a UDP or TCP port. IPv4 is kept as IPv4-mapped IPv6, and all zeros
 * mean no address. It has no zone, so it cannot name a link-local peer. Any thread may call all
 * functions.
 */
struct node_address {
	uint8_t ip[NODE_ADDRESS_IP_SIZE];
	/* The port is in host byte order. */
	uint16_t port;
};

#define NODE_ADDRESS_NONE ((struct node_address){ .port = 0 })

/* ---- making and comparing ---- */

/* Makes an address from a port and an IPv4 address, both in host byte order. */
static inline struct node_address node_address_ipv4(uint32_t ipv4, uint16_t port)
{
	struct node_address address = { .ip = { [10] = 0xff, [11] = 0xff }, .port = port };
	const uint32_t bits = htonl(ipv4);

	memcpy(address.ip + 12, &bits, sizeof(bits));
	return address;
}

/* Makes an address from a port and the 16 bytes of an IPv6 or IPv4-mapped address. */
static inline struct node_address node_address_of_ip(const uint8_t *ip, uint16_t port)
{
	struct node_address address = { .port = port };

	memcpy(address.ip, ip, sizeof(address.ip));
	return address;
}

static inline bool node_address_is_ipv4(const struct node_address *address)
{
	static const uint8_t prefix[12] = { [10] = 0xff, [11] = 0xff };

	return memcmp(address->ip, prefix, sizeof(prefix)) == 0;
}

/* Returns AF_INET or AF_INET6. */
static inline int node_address_family(const struct node_address *address)
{
	return node_address_is_ipv4(address) ? AF_INET : AF_INET6;
}

/* Returns the IPv4 address in host byte order, 0 when it is none. */
static inline uint32_t node_address_to_ipv4(const struct node_address *address)
{
	uint32_t bits;

	memcpy(&bits, address->ip + 12, sizeof(bits));
	return node_address_is_ipv4(address) ? ntohl(bits) : 0;
}

static inline bool node_address_same_host(const struct node_address *a,
					  const struct node_address *b)
{
	return memcmp(a->ip, b->ip, sizeof(a->ip)) == 0;
}

static inline bool node_address_equals(const struct node_address *a, const struct node_address *b)
{
	return a->port == b->port && node_address_same_host(a, b);
}

static inline bool node_address_is_none(const struct node_address *address)
{
	return node_address_equals(address, &NODE_ADDRESS_NONE);
}

/* These return whether the host is 0.0.0.0 or ::, a loopback address, or link-local in IPv6. */
bool node_address_is_wildcard(const struct node_address *address);
bool node_address_is_loopback(const struct node_address *address);
bool node_address_is_link_local(const struct node_address *address);

/* ---- aliases ---- */

/* Returns the 32 bits that stand for a host where there is only room for an IPv4 address: see
 * docs/decisions/0050-ipv6.md.
 *
 * The alias of an IPv4 address is that address, and that of :: is 0. Every other one has a hash in
 * 128.0.0.0/2. Anybody can find two addresses with the same alias, so an alias may choose where to
 * look, and must never decide who gets an answer.
 */
uint32_t node_address_alias(const struct node_address *address);

/* Returns the address of a host that is kept as its alias and its IPv6 address. 'ipv6' is all zero
 * for a host of IPv4.
 */
static inline struct node_address node_address_of_alias(uint32_t alias, const uint8_t *ipv6,
							uint16_t port)
{
	const struct node_address address = node_address_of_ip(ipv6, port);

	return node_address_same_host(&address, &NODE_ADDRESS_NONE) ? node_address_ipv4(alias, port)
								    : address;
}

/* ---- text ---- */

/* Writes "10.0.0.1:7800" or "[::1]:7800". Returns 'text', which holds NODE_ADDRESS_TEXT_SIZE bytes.
 */
const char *node_address_format(const struct node_address *address, char *text);
/* Writes the address without the port: "10.0.0.1" or "::1". */
const char *node_address_format_host(const struct node_address *address, char *text);
/* Writes "HOST:PORT", with brackets if 'host' is an IPv6 address. Returns 'text'. */
const char *node_address_join(const char *host, uint16_t port, char *text, size_t text_size);

/* Splits "HOST", "HOST:PORT", "IPV6", "[IPV6]" or "[IPV6]:PORT", which ends at 'end'. '*port' is
 * left alone if there is none. Returns false for any other text, for a link-local address, and if
 * the host does not fit.
 */
bool node_address_split(const char *text, const char *end, char *host, size_t host_size,
			uint16_t *port);
/* Reads an IP address without brackets and port, which ends at 'end'. The port of '*address' is
 * left alone.
 */
bool node_address_parse_host(struct node_address *address, const char *text, const char *end);
/* Parses "IPV4:PORT" or "[IPV6]:PORT". Returns 0, or -EINVAL for other text, including names. */
int node_address_parse(struct node_address *address, const char *text);

/* Error messages use this text for valid addresses that the parsers refuse. */
#define NODE_ADDRESS_TEXT_LINK_LOCAL "link-local IPv6 addresses and zones are not supported"

/* Finds up to 'room' addresses of a name or a number, those of IPv4 first, each with port 0. It
 * blocks as long as the system's resolver does. Returns how many, or an error of getaddrinfo(),
 * which is negative.
 */
int node_address_look_up(const char *host, struct node_address *addresses, size_t room);

/* ---- sockets ---- */

union socket_name {
	struct sockaddr any;
	struct sockaddr_in ipv4;
	struct sockaddr_in6 ipv6;
};

/* Fills the name that a socket of 'family' needs for the address, and returns its size. A socket of
 * IPv4 refuses the name of an IPv6 address.
 */
socklen_t node_address_to_socket(const struct node_address *address, int family,
				 union socket_name *name);
/* Converts a socket's address. Returns NODE_ADDRESS_NONE unless it is of IPv4 or IPv6. */
struct node_address node_address_of_socket(const struct sockaddr *name);

/* Calls socket() for the family of the address, with SOCK_CLOEXEC. A socket of IPv6 also takes
 * IPv4, whatever net.ipv6.bindv6only says.
 */
int node_address_socket(const struct node_address *address, int type);
/* Makes a TCP connection send keepalives while it is idle. A listener's connections inherit that. */
void node_socket_keep_alive(int fd);
/* These call bind() and connect() on a socket from node_address_socket(). */
int node_address_bind(int fd, const struct node_address *address);
int node_address_connect(int fd, const struct node_address *address);

/* Returns [::], which covers both families, or 0.0.0.0 if this process cannot have sockets of IPv6.
 */
struct node_address node_address_everywhere(uint16_t port);
/* Returns 127.0.0.1, or [::1] on a machine that has only that one. */
struct node_address node_address_localhost(uint16_t port);

#endif
