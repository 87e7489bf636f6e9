/* SPDX-License-Identifier: BSD-3-Clause */
/* The options that all godwitctl commands share: one table. */
#include "controlplane/ctl/global_options.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "controlplane/ctl/text/duration.h"
#include "controlplane/ctl/text/paragraph.h"
#include "dataplane/client/client_default.h"

#define WATCH_DEFAULT_MS 1000u
#define TIMEOUT_DEFAULT_MS 2000u
/* A node waits so long for the voters to confirm an order. */
#define ORDER_DEFAULT_MS 8000u

struct global_option {
	const char *name;
	char letter;          /* 0 = none */
	const char *argument; /* as help shows it; NULL = none */
	const char *help;
	/* An option with an argument stores it at this offset of struct ctl. One without sets the bool there. */
	size_t offset;
	bool may_be_empty;
	/* An option that does more has this function instead. It returns false for a bad value. */
	bool (*apply)(struct ctl *ctl, const char *value);
	const char *accepted; /* for errors; NULL = 'argument' says it */
};

/* A row does not compile if its member has another type. */
#define TEXT(member)                                                                               \
	.offset = _Generic((struct ctl){ 0 }.member, const char * : offsetof(struct ctl, member))
#define FLAG(member)                                                                               \
	.offset = _Generic((struct ctl){ 0 }.member, bool : offsetof(struct ctl, member))

static bool apply_server(struct ctl *ctl, const char *value)
{
	ctl->server = value;
	ctl->server_origin = CTL_BY_OPTION;
	return true;
}

static bool apply_admin(struct ctl *ctl, const char *value)
{
	ctl->admin = value;
	ctl->admin_origin = CTL_BY_OPTION;
	return true;
}

static bool apply_output(struct ctl *ctl, const char *value)
{
	bool json = strcmp(value, "json") == 0;

	ctl->output = json ? CTL_OUTPUT_JSON : CTL_OUTPUT_TABLE;
	return json || strcmp(value, "table") == 0;
}

static bool apply_timeout(struct ctl *ctl, const char *value)
{
	ctl->order_ms = 0;
	return duration_parse(value, &ctl->timeout_ms) == 0 && ctl->timeout_ms > 0;
}

static bool apply_watch(struct ctl *ctl, const char *value)
{
	(void)value;
	ctl->watch_ms = WATCH_DEFAULT_MS;
	return true;
}

static const struct global_option options[] = {
	{ "server", 's', "HOST[:PORT]",
	  "data address of a node, or a list ($GODWIT_SERVER, or what the admin address tells)",
	  .apply = apply_server },
	{ "admin", 'a', "HOST:PORT",
	  "admin address of a node, or a list ($GODWIT_ADMIN, or that of the node at --server, or "
	  "127.0.0.1:7780)",
	  .apply = apply_admin },
	{ "token-file", 0, "FILE", "the admin token, or a user's secret ($GODWIT_TOKEN_FILE)",
	  TEXT(token_file), .may_be_empty = true },
	{ "ca-file", 0, "FILE", "use HTTPS, and trust this CA ($GODWIT_CA_FILE)", TEXT(ca_file) },
	{ "cert-file", 0, "FILE", "client certificate for HTTPS ($GODWIT_CERT_FILE)",
	  TEXT(certificate_file) },
	{ "key-file", 0, "FILE", "its key, if separate ($GODWIT_KEY_FILE)", TEXT(key_file) },
	{ "clear-data", 0, NULL,
	  "with HTTPS, use the data port without encryption or authentication",
	  FLAG(has_clear_data) },
	{ "output", 'o', "table|json", "how to print (table); scripts should use json",
	  .apply = apply_output },
	{ "timeout", 0, "TIME",
	  "time to wait for an answer: 250ms, 2s, ...; a bare number is seconds (2s)",
	  .apply = apply_timeout,
	  .accepted = "a time with " DURATION_FORM_TEXT ", such as 250ms or 2s, "
		      "more than 0 and at most " DURATION_MAX_TEXT },
	{ "wide", 0, NULL,
	  "add the further columns of a table, and print advice to standard output",
	  FLAG(is_wide) },
	{ "watch", 'w', NULL, "repeat every second until interrupted", .apply = apply_watch },
};
#define OPTION_COUNT (sizeof(options) / sizeof(options[0]))

/* A variable that is empty counts as not set, as unit and compose files pass on what was not given. */
static const char *environment(const char *name, const char *otherwise)
{
	const char *value = getenv(name);

	return value && value[0] ? value : otherwise;
}

static enum ctl_origin origin_of(const char *variable)
{
	return environment(variable, NULL) ? CTL_BY_ENVIRONMENT : CTL_BY_DEFAULT;
}

void global_options_init(struct ctl *ctl)
{
	*ctl = (struct ctl){
		.server = environment("GODWIT_SERVER", NULL),
		.admin = environment("GODWIT_ADMIN", client_default_admin()),
		.token_file = environment("GODWIT_TOKEN_FILE", NULL),
		.ca_file = environment("GODWIT_CA_FILE", NULL),
		.certificate_file = environment("GODWIT_CERT_FILE", NULL),
		.key_file = environment("GODWIT_KEY_FILE", NULL),
		.server_origin = origin_of("GODWIT_SERVER"),
		.admin_origin = origin_of("GODWIT_ADMIN"),
		.timeout_ms = TIMEOUT_DEFAULT_MS,
		.order_ms = ORDER_DEFAULT_MS,
		.out = stdout,
		.err = stderr,
		.pause = command_pause,
	};
}

void global_options_follow_playground(struct ctl *ctl)
{
	if (!ctl->may_find_playground || ctl->server_origin != CTL_BY_DEFAULT ||
	    ctl->admin_origin != CTL_BY_DEFAULT || !client_playground_find(&ctl->playground))
		return;
	ctl->server = ctl->playground.server;
	ctl->admin = ctl->playground.admin;
}

/* The option 'word' spells; '*value' = what stands behind '=' or behind the letter, NULL when
 * nothing does.
 */
static const struct global_option *option_find(const char *word, const char **value)
{
	for (size_t i = 0; i < OPTION_COUNT; i++) {
		size_t size = strlen(options[i].name);

		if (word[0] == '-' && word[1] == '-' &&
		    strncmp(word + 2, options[i].name, size) == 0 &&
		    (word[2 + size] == '\0' || word[2 + size] == '=')) {
			*value = word[2 + size] == '=' ? word + 3 + size : NULL;
			return &options[i];
		}
		if (options[i].letter && word[0] == '-' && word[1] == options[i].letter &&
		    (word[2] == '\0' || options[i].argument)) {
			*value = word[2] ? word + 2 : NULL;
			return &options[i];
		}
	}
	return NULL;
}

static bool option_store(struct ctl *ctl, const struct global_option *option, const char *value)
{
	void *field = (char *)ctl + option->offset;

	if (option->apply)
		return option->apply(ctl, value);
	if (!value) {
		*(bool *)field = true;
		return true;
	}
	*(const char **)field = value;
	return value[0] != '\0' || option->may_be_empty;
}

static enum ctl_exit option_apply(struct ctl *ctl, const struct global_option *option,
				  const char *value)
{
	if (option->argument && !value)
		return command_fail(ctl, CTL_USAGE, "--%s needs %s", option->name,
				    option->argument);
	if (!option->argument && value)
		return command_fail(ctl, CTL_USAGE, "--%s takes no value", option->name);
	if (!option_store(ctl, option, value))
		return command_fail(ctl, CTL_USAGE, "--%s %s: expected %s", option->name, value,
				    option->accepted ? option->accepted : option->argument);
	return CTL_OK;
}

enum ctl_exit global_options_take(struct ctl *ctl, int *argc, char **argv)
{
	int kept = 1;

	for (int at = 1; at < *argc; at++) {
		const struct global_option *option;
		const char *value = NULL;

		if (strcmp(argv[at], "--") == 0) {
			while (at < *argc)
				argv[kept++] = argv[at++];
			break;
		}
		option = option_find(argv[at], &value);
		if (!option) {
			argv[kept++] = argv[at];
			continue;
		}
		if (option->argument && !value && at + 1 < *argc)
			value = argv[++at];
		if (option_apply(ctl, option, value) != CTL_OK)
			return CTL_USAGE;
	}
	*argc = kept;
	argv[kept] = NULL;
	return CTL_OK;
}

void global_options_print(FILE *out)
{
	for (size_t i = 0; i < OPTION_COUNT; i++) {
		const struct global_option *option = &options[i];
		char left[48];

		snprintf(left, sizeof(left), "%c%c%s--%s%s%s", option->letter ? '-' : ' ',
			 option->letter ? option->letter : ' ', option->letter ? ", " : "  ",
			 option->name, option->argument ? " " : "",
			 option->argument ? option->argument : "");
		paragraph_print_item(out, left, option->help, COMMAND_HELP_COLUMN);
	}
}
