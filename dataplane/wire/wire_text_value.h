/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses numbers, ports, addresses and CPU lists for clients, nodes and tools. Each function
 * returns false for malformed text. Any thread may call it.
 */
#ifndef DATAPLANE_WIRE_WIRE_TEXT_VALUE_H
#define DATAPLANE_WIRE_WIRE_TEXT_VALUE_H

#include <arpa/inet.h>
#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* Parses the decimal number at 'text', which must start with a digit, and points '*end' behind it.
 */
static inline bool text_number(const char *text, uint64_t *number, const char **end)
{
	char *rest;

	if (text[0] < '0' || text[0] > '9')
		return false;
	errno = 0;
	*number = strtoull(text, &rest, 10);
	*end = rest;
	return errno == 0;
}

/* Parses a port, 1 to 65535, that ends at 'end'. */
static inline bool text_port(const char *text, const char *end, uint16_t *port)
{
	const char *rest;
	uint64_t number;

	if (!text_number(text, &number, &rest) || rest != end || number == 0 || number > UINT16_MAX)
		return false;
	*port = (uint16_t)number;
	return true;
}

/* Parses an IPv4 address that ends at 'end'; '*ipv4' in host byte order. */
static inline bool text_ipv4(const char *text, const char *end, uint32_t *ipv4)
{
	char address[INET_ADDRSTRLEN];
	struct in_addr number;

	if ((size_t)(end - text) >= sizeof(address))
		return false;
	memcpy(address, text, (size_t)(end - text));
	address[end - text] = '\0';
	if (inet_pton(AF_INET, address, &number) != 1)
		return false;
	*ipv4 = ntohl(number.s_addr);
	return true;
}

#define TEXT_BLANKS " \t\r\n\v\f"

/* Walks a list of addresses such as "a:1, b:2". The caller sets 'rest' to the text. */
struct text_list {
	const char *rest;
	/* Blanks separate entries too, and empty entries are skipped. Lists of admin addresses
	 * allow that. In other lists, the caller gets an empty entry and refuses it.
	 */
	bool is_loose;
	/* This is the present entry, without the blanks around it. No NUL ends it. */
	const char *entry;
	size_t size;
};

/* Moves to the next entry. Returns false after the last one. */
static inline bool text_list_next(struct text_list *list)
{
	while (list->rest) {
		list->entry = list->rest + strspn(list->rest, TEXT_BLANKS);
		list->size = strcspn(list->entry, list->is_loose ? "," TEXT_BLANKS : ",");
		list->rest = list->entry[list->size] ? list->entry + list->size + 1 : NULL;
		while (list->size > 0 && strchr(TEXT_BLANKS, list->entry[list->size - 1]))
			list->size--;
		if (list->size > 0 || !list->is_loose)
			return true;
	}
	return false;
}

/* Parses the next CPUs of a list such as "1,2, 8-11": 'first' to 'last'. '*at' moves on; it is at
 * the end of the text after the last ones.
 */
static inline bool text_cpus(const char **at, uint64_t *first, uint64_t *last)
{
	const char *end = *at + strspn(*at, " ");

	if (!text_number(end, first, &end))
		return false;
	*last = *first;
	if (*end == '-' && !text_number(end + 1, last, &end))
		return false;
	end += strspn(end, " ");
	/* A list must not end with a comma. */
	if (*last < *first || (*end != '\0' && (*end != ',' || end[1] == '\0')))
		return false;
	*at = end + (*end == ',');
	return true;
}

#endif
