/* SPDX-License-Identifier: BSD-3-Clause */
/* For each type of option, what people and templates write when they mean something else. */
#include "controlplane/config/option_doubt.h"

#include <ctype.h>
#include <string.h>

#define DIGITS "0123456789"

static bool is_one_of(const char *text, const char *const *words)
{
	while (*words && strcasecmp(text, *words) != 0)
		words++;
	return *words != NULL;
}

/* ---- names and paths ---- */

/* What YAML, Python, Ruby, Go and JavaScript print for no value, and for yes and no. */
static bool says_no_text(const char *text)
{
	static const char *const words[] = {
		"null", "~",   "nil", "<nil>", "undefined", "<no value>", "none",     "auto", "on",
		"off",  "yes", "no",  "true",  "false",     "enabled",    "disabled", NULL,
	};

	return is_one_of(text, words);
}

static const char *doubt_any_text(const char *text, enum option_form form)
{
	size_t size = strlen(text);

	if (form == OPTION_FORM_FOLDED)
		return "the indented line below would be part of the value: indent that line less, "
		       "and give it "
		       "its colon";
	if (form == OPTION_FORM_LIST)
		return "expected one text, not a list: write it without brackets or dashes";
	if (size == 0)
		return NULL;
	if (strchr(text, '$') || strstr(text, "{{") || strncmp(text, "~/", 2) == 0)
		return "godwitd does not replace variables or '~': write what they stand for";
	if (text[0] == ' ' || text[size - 1] == ' ')
		return "the value begins or ends with a blank: remove that";
	if (size >= 2 && strchr("\"'", text[0]) && text[size - 1] == text[0])
		return "the quotation marks would be part of the value: remove them";
	return NULL;
}

bool option_is_guard(const struct option *option)
{
	static const char *const keys[] = { "users.file", "tcp.password_file", "admin.token_file",
					    "tls.client_ca_file", NULL };

	return is_one_of(option->key, keys);
}

/* Options of text that have no words are names. The others are files and devices, and their words became "". */
static const char *doubt_text(const struct option *option, const char *text, enum option_form form,
			      const char *value)
{
	bool is_name = !option->words[0].text;

	if (!value[0] && option_is_guard(option) && (!text[0] || form == OPTION_FORM_LIST))
		return "the value is empty, so the node would lack this guard: name a file, or "
		       "write none";
	if (!value[0] || (strcmp(option->key, "node.name") == 0 && strcasecmp(text, "auto") == 0))
		return NULL;
	if (is_name && form != OPTION_FORM_QUOTED && says_no_text(text))
		return "this word would be the name: leave the option out for the default, or put "
		       "the name in quotation marks in the file";
	if (!is_name && (says_no_text(text) || option_value_is_time(text)))
		return "this option is no switch and no time, but names a file, a device or a "
		       "host: "
		       "write the whole path or name";
	return doubt_any_text(text, form);
}

/* ---- numbers ---- */

static const char *doubt_digits(const char *text)
{
	size_t whole = strspn(text, DIGITS);
	const char *rest = text + whole;

	if (whole >= 1 && whole <= 3 && text[0] != '0' && rest[0] == '.' &&
	    strspn(rest + 1, DIGITS) == 3 && tolower((unsigned char)rest[4]) != 'e')
		return "the point is a decimal point: write thousands without one, and decimals "
		       "with other than three digits";
	if (text[0] == '0' && whole - strspn(text, "0") >= 2)
		return "the number is decimal here, but octal to YAML's tools: write it without "
		       "leading zeros";
	return NULL;
}

static const char *doubt_size(const char *text)
{
	const char *unit = text + strspn(text, DIGITS ". ");

	if (isupper((unsigned char)unit[0]) && strcmp(unit + 1, "b") == 0)
		return "sizes count bytes, not bits: write B, or an eighth of the number";
	return doubt_digits(text);
}

/* ---- networks ---- */

static const char *doubt_networks(const struct option *option, const char *text,
				  const struct option_networks *list)
{
	/* An empty list of guests plainly admits nobody. */
	const bool is_of_guests = strcmp(option->key, "users.guest_networks") == 0;
	const bool is_word = strcasecmp(text, "none") == 0 || strcasecmp(text, "auto") == 0;

	if (!is_of_guests && list->count == 0 && list->scope != GATE_SCOPE_PRIVATE && !is_word)
		return "the list is empty: write 127.0.0.1 to allow no other host, the clients' "
		       "networks, or auto for the default";
	for (uint32_t i = 0; i < list->count; i++) {
		const struct network *network = &list->items[i];
		const struct node_address start = network_start(network);
		const bool is_nobody = network->prefix == network_host_prefix(&start) &&
				       node_address_is_wildcard(&start);

		if (is_of_guests && is_nobody)
			return "0.0.0.0 and :: are the addresses of no host: name the networks of "
			       "your clients";
		if (is_nobody)
			return node_address_is_ipv4(&start)
				       ? "0.0.0.0 alone is the address of no host: write 0.0.0.0/0 "
					 "for all"
				       : ":: alone is the address of no host: write ::/0 for all";
		if (!node_address_same_host(&start, &network->address))
			return "the address of a host with a prefix would allow its whole network: "
			       "write the address alone, or that of the network";
	}
	return NULL;
}

const char *option_doubt(const struct option *option, const char *text, enum option_form form,
			 const void *value)
{
	const char *trimmed = text + strspn(text, " ");

	if (form == OPTION_FORM_TAGGED)
		return "godwitd knows no tags such as !env: write the value itself";
	switch (option->type) {
	case OPTION_TEXT:
		return doubt_text(option, text, form, value);
	case OPTION_NUMBER:
	case OPTION_TIME:
		return doubt_digits(trimmed);
	case OPTION_SIZE:
		return doubt_size(trimmed);
	case OPTION_NETWORKS:
		return doubt_networks(option, form == OPTION_FORM_LIST ? "" : trimmed, value);
	default:
		return NULL;
	}
}
