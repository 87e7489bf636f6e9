/* SPDX-License-Identifier: BSD-3-Clause */
/* Compares an unknown key or variable with the rows of the table of options. */
#include "controlplane/config/option_hints.h"

#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

#include "controlplane/util/spelling.h"

const char *option_variable_of(const char *key, char name[OPTION_VARIABLE_SIZE])
{
	snprintf(name, OPTION_VARIABLE_SIZE, OPTION_VARIABLE_PREFIX "%s", key);
	for (char *at = name; *at; at++)
		*at = (char)(*at == '.' ? '_' : toupper((unsigned char)*at));
	return name;
}

/* The ports of memcached and Redis share the options of the section tcp, so people look for those
 * under a protocol's name. Returns the option that 'variable' then means, or NULL.
 */
static const struct option *shared_option_of(struct option_rows rows, const char *variable)
{
	const char *section = variable + OPTION_VARIABLE_PREFIX_SIZE;
	char name[OPTION_VARIABLE_SIZE];

	if (fnmatch("MEMCACHED_*", section, 0) != 0 && fnmatch("RESP_*", section, 0) != 0)
		return nullptr;
	for (const struct option *row = rows.first; row < rows.end; row++) {
		const char *own = option_variable_of(row->key, name) + OPTION_VARIABLE_PREFIX_SIZE;

		if (fnmatch("tcp.*", row->key, 0) == 0 &&
		    strcmp(strchr(own, '_'), strchr(section, '_')) == 0)
			return row;
	}
	return nullptr;
}

/* Writes the remedy for a key or variable that asks for guests by a switch, and returns whether
 * 'variable' is one. The nearest option by spelling would mislead.
 */
static bool explain_guests(const char *variable, FILE *errors)
{
	if (strcmp(variable, OPTION_VARIABLE_PREFIX "USERS_GUESTS") != 0 &&
	    strcmp(variable, OPTION_VARIABLE_PREFIX "USERS_GUESTS_COMMENT") != 0)
		return false;
	fputs("remove it. Only if Redis or memcached clients use this node without a login today, "
	      "first add the line `all write none *` to users.file on every node; ",
	      errors);
	return true;
}

/* ---- keys ---- */

/* The last part of a key: "memory" of "storage.memory". */
static const char *last_part(const char *key)
{
	const char *dot = strrchr(key, '.');

	return dot ? dot + 1 : key;
}

/* The key that is spelled most like 'key', or that the TCP ports share; NULL when none is close. */
static const char *nearest_key(struct option_rows rows, const char *key)
{
	unsigned best = SPELLING_SIZE_MAX;
	char variable[OPTION_VARIABLE_SIZE];
	const struct option *shared = shared_option_of(rows, option_variable_of(key, variable));
	const char *nearest = nullptr;

	if (shared)
		return shared->key;
	for (const struct option *row = rows.first; row < rows.end; row++) {
		const unsigned distance = spelling_distance(key, row->key);

		if (distance < best && spelling_is_close(distance, row->key)) {
			best = distance;
			nearest = row->key;
		}
	}
	return nearest;
}

const char *option_hints_suggest_keys(struct option_rows rows, const char *key, FILE *errors)
{
	const char *first = nearest_key(rows, key);
	char variable[OPTION_VARIABLE_SIZE];

	if (explain_guests(option_variable_of(key, variable), errors))
		return nullptr;
	if (first) {
		fprintf(errors, "did you mean %s? ", first);
		return first;
	}
	for (const struct option *row = rows.first; row < rows.end; row++) {
		if (strcasecmp(last_part(key), last_part(row->key)) != 0)
			continue;
		fprintf(errors, first ? " or %s" : "did you mean %s", row->key);
		first = first ? first : row->key;
	}
	if (first)
		fputs("? ", errors);
	return first;
}

/* ---- variables ---- */

/* Finds the option whose variable is spelled most like 'name', or else begins with it, as
 * GODWITD_ADMIN_TOKEN_FILE does with GODWITD_ADMIN_TOKEN. NULL when none is close. '*is_misspelt'
 * says whether it was found by its spelling.
 */
static const struct option *nearest_variable(struct option_rows rows, const char *name,
					     bool *is_misspelt)
{
	const struct option *nearest = nullptr, *longer = nullptr;
	unsigned best = SPELLING_SIZE_MAX;
	char variable[OPTION_VARIABLE_SIZE];

	for (const struct option *row = rows.first; row < rows.end; row++) {
		const char *own = option_variable_of(row->key, variable);
		const unsigned distance = spelling_distance(name + OPTION_VARIABLE_PREFIX_SIZE,
							    own + OPTION_VARIABLE_PREFIX_SIZE);

		if (distance < best && spelling_is_close(distance, row->key)) {
			best = distance;
			nearest = row;
		}
		if (!longer && strncasecmp(own, name, strlen(name)) == 0)
			longer = row;
	}
	*is_misspelt = nearest;
	return nearest ?: shared_option_of(rows, name) ?: longer;
}

/* Kubernetes sets such variables for each Service, and one may be called godwitd-admin. */
static bool is_of_kubernetes(const char *name, const char *text)
{
	return strstr(name, "_SERVICE_") || fnmatch("*_PORT_[0-9]*", name, 0) == 0 ||
	       (fnmatch("*_PORT", name, 0) == 0 && strstr(text, "://"));
}

/* Whether the variable begins with the name of a section, as the variables of its options do. */
static bool is_of_section(struct option_rows rows, const char *name)
{
	char variable[OPTION_VARIABLE_SIZE];

	for (const struct option *row = rows.first; row < rows.end; row++) {
		const size_t size = OPTION_VARIABLE_PREFIX_SIZE + strcspn(row->key, ".");

		if (strncasecmp(option_variable_of(row->key, variable), name, size) == 0 &&
		    ispunct((unsigned char)name[size]))
			return true;
	}
	return false;
}

bool option_hints_report_variable(struct option_rows rows, const char *name, const char *text,
				  FILE *errors)
{
	bool is_misspelt;
	const struct option *nearest = nearest_variable(rows, name, &is_misspelt);
	const bool is_mistake =
		(is_misspelt || is_of_section(rows, name)) && !is_of_kubernetes(name, text);
	char variable[OPTION_VARIABLE_SIZE];

	fputs(is_mistake ? ": this variable is no option; "
			 : ": warning: this variable is no option, and is ignored; ",
	      errors);
	if (!explain_guests(name, errors) && nearest)
		fprintf(errors, "did you mean %s? ", option_variable_of(nearest->key, variable));
	fputs("godwitd --help-config lists all keys\n", errors);
	return is_mistake;
}
