/* SPDX-License-Identifier: BSD-3-Clause */
/* Looks up the kernel's routes by rtnetlink and in /proc/net/route. */
#include "dataplane/net/host/port_route.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define ANSWER_SIZE 4096u

struct question {
	struct nlmsghdr header;
	struct rtmsg message;
	uint8_t attributes[2 * RTA_LENGTH(NODE_ADDRESS_IP_SIZE)];
};

static void read_attributes(const struct nlmsghdr *header, struct port_route *route)
{
	const char *at = (const char *)NLMSG_DATA(header) + NLMSG_ALIGN(sizeof(struct rtmsg));
	const char *end = (const char *)header + header->nlmsg_len;
	const struct rtattr *a;
	uint32_t value;

	for (; at + sizeof(*a) <= end; at += RTA_ALIGN(a->rta_len)) {
		a = (const void *)at;
		if (a->rta_len < sizeof(*a))
			return;
		if (a->rta_type != RTA_OIF && a->rta_type != RTA_GATEWAY)
			continue;
		memcpy(&value, RTA_DATA(a), sizeof(value));
		if (a->rta_type == RTA_GATEWAY)
			route->gateway = ntohl(value);
		else
			route->index = value;
	}
}

/* Sends a netlink request and reads the answer into 'route'. Returns 0, or -errno. -ENETUNREACH
 * means that the kernel has no route.
 */
static int ask(int fd, const struct question *question, struct port_route *route)
{
	_Alignas(struct nlmsghdr) char answer[ANSWER_SIZE];
	const struct nlmsghdr *header = (const void *)answer;
	const struct rtmsg *message = NLMSG_DATA(header);
	const struct nlmsgerr *refusal = NLMSG_DATA(header);
	ssize_t size;

	if (send(fd, question, question->header.nlmsg_len, 0) !=
	    (ssize_t)question->header.nlmsg_len)
		return -EIO;
	size = recv(fd, answer, sizeof(answer), 0);
	if (size < 0 || !NLMSG_OK(header, (size_t)size))
		return -EIO;
	if (header->nlmsg_type == NLMSG_ERROR && refusal->error < 0)
		return refusal->error;
	if (header->nlmsg_type != RTM_NEWROUTE)
		return -EIO;
	route->is_local = message->rtm_type == RTN_LOCAL;
	route->prefix = message->rtm_dst_len;
	read_attributes(header, route);
	return route->is_local || message->rtm_type == RTN_UNICAST ? 0 : -ENETUNREACH;
}

/* Appends the address to the netlink request, and returns its length in bits. */
static uint8_t add_address(struct question *question, uint16_t type,
			   const struct node_address *address)
{
	const uint8_t size = node_address_is_ipv4(address) ? 4 : NODE_ADDRESS_IP_SIZE;
	const struct rtattr attribute = { .rta_len = (uint16_t)RTA_LENGTH(size), .rta_type = type };
	uint8_t *at = (uint8_t *)question + question->header.nlmsg_len;

	memcpy(at, &attribute, sizeof(attribute));
	memcpy(at + sizeof(attribute), address->ip + NODE_ADDRESS_IP_SIZE - size, size);
	question->header.nlmsg_len += attribute.rta_len;
	return (uint8_t)(8 * size);
}

/* Asks the kernel for the route to 'to', and returns 0 or -errno. 'source' may be NULL. For IPv6,
 * route->gateway means nothing.
 */
static int look_up(const struct node_address *source, const struct node_address *to,
		   struct port_route *route)
{
	struct question question = {
		.header = { .nlmsg_len = offsetof(struct question, attributes),
			    .nlmsg_type = RTM_GETROUTE,
			    .nlmsg_flags = NLM_F_REQUEST },
		.message = { .rtm_family = (uint8_t)node_address_family(to),
			     .rtm_flags = RTM_F_FIB_MATCH },
	};
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
	int result;

	question.message.rtm_dst_len = add_address(&question, RTA_DST, to);
	if (source)
		question.message.rtm_src_len = add_address(&question, RTA_SRC, source);
	*route = (struct port_route){ 0 };
	if (fd < 0)
		return -errno;
	result = ask(fd, &question, route);
	close(fd);
	return result;
}

bool port_route_find(uint32_t ipv4, struct port_route *route)
{
	return port_route_find_from(INADDR_ANY, ipv4, route);
}

bool port_route_find_from(uint32_t source, uint32_t ipv4, struct port_route *route)
{
	const struct node_address from = node_address_ipv4(source, 0);
	const struct node_address to = node_address_ipv4(ipv4, 0);

	if (look_up(&from, &to, route) < 0)
		return false;
	if (!if_indextoname(route->index, route->interface))
		route->interface[0] = '\0';
	return true;
}

int port_route_interface_of(struct node_address host)
{
	struct port_route route;
	int result = look_up(NULL, &host, &route);

	if (result == 0)
		return route.is_local ? (int)route.index : 0;
	return result == -ENETUNREACH || result == -EHOSTUNREACH ? 0 : -1;
}

bool port_route_find_default(struct port_route *route)
{
	FILE *file = fopen("/proc/net/route", "re");
	char line[256];
	uint32_t gateway, mask;
	bool is_found = false;

	*route = (struct port_route){ 0 };
	while (file && !is_found && fgets(line, sizeof(line), file)) {
		/* The columns are name, destination, gateway, flags, references, use, metric, mask.
		 */
		is_found = sscanf(line, "%15s %*x %x %*x %*u %*u %*u %x", route->interface,
				  &gateway, &mask) == 3 &&
			   mask == 0 && gateway != 0;
		route->gateway = is_found ? ntohl(gateway) : 0;
	}
	if (file)
		fclose(file);
	return is_found;
}
