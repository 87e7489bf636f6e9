/* SPDX-License-Identifier: BSD-3-Clause */
/* The types of options: from text to value and back. */
#ifndef CONTROLPLANE_CONFIG_OPTION_VALUE_H
#define CONTROLPLANE_CONFIG_OPTION_VALUE_H

#include <stddef.h>
#include <stdint.h>

#include "controlplane/config/options.h"

/* What the value is in memory and how it is written. */
enum option_type {
	OPTION_TEXT,     /* char[OPTION_TEXT_SIZE] */
	OPTION_NUMBER,   /* uint32_t: decimal */
	OPTION_TIME,     /* uint32_t: milliseconds, or with ms, s, m, h or d */
	OPTION_SIZE,     /* uint64_t: bytes, with K, M, G or T */
	OPTION_WORD,     /* uint32_t: one of 'words' alone */
	OPTION_IPV4,     /* uint32_t: A.B.C.D */
	OPTION_ADDRESS,  /* struct option_address: IP/BITS, IP or an interface */
	OPTION_ENDPOINT, /* struct node_address: IP:PORT, with brackets around IPv6; port 0 = off */
	OPTION_ENDPOINTS, /* struct option_endpoints: IP:PORT,NAME:PORT */
	OPTION_LISTENERS, /* struct option_listeners: IP:PORT,/PATH */
	OPTION_NETWORKS,  /* struct option_networks: IP/BITS,IP */
	OPTION_MAC,       /* struct option_mac: six hexadecimal bytes with colons */
	OPTION_CPUS,      /* struct option_cpus: 0-3,6 */
};

/* A word that stands for a value. For networks that is their scope, and for the other types but numbers and sizes it is all zeros. */
struct option_word {
	const char *text;
	uint32_t value;
};

#define OPTION_WORDS_MAX 8u

/* One row of the table. */
struct option {
	const char *key; /* "data.port.kind" */
	enum option_type type;
	size_t offset; /* in struct options */
	size_t size;   /* there; option_value_size() of the type */
	uint64_t min;  /* of numbers and sizes; of text: fewest characters */
	uint64_t max;  /* of numbers and sizes; of text: most characters */
	struct option_word words[OPTION_WORDS_MAX]; /* terminated by a NULL text */
	const char *value_default;
	const char *help; /* one sentence for the documentation */
};

/* Bytes a value of the type takes. */
size_t option_value_size(enum option_type type);

/* Writes the value 'text' spells into 'value' (where 'option->offset' points); 0, or -EINVAL and
 * 'value' is untouched.
 */
int option_value_parse(const struct option *option, const char *text, void *value);

/* Whether 'text' says `auto`, or stands for a default that does. */
bool option_value_is_auto(const struct option *option, const char *text);

/* Whether the kernel lets a network interface have this name. */
bool option_value_is_interface(const char *name);

/* Whether an option for a time would understand 'text'. */
bool option_value_is_time(const char *text);

/* The text that parses to 'value'; returns 'text'. */
const char *option_value_format(const struct option *option, const void *value,
				char text[OPTION_VALUE_SIZE]);

/* What the option takes, for messages and documentation: "a number, 1..64, or auto"; returns
 * 'text'.
 */
const char *option_value_expected(const struct option *option, char text[OPTION_EXPECTED_SIZE]);

/* The value of 'key', which is an option, as options_print() writes it; returns 'text'. In options.c. */
const char *options_value_text(const struct options *options, const char *key,
			       char text[OPTION_VALUE_SIZE]);

#endif
