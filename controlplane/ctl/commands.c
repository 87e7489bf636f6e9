/* SPDX-License-Identifier: BSD-3-Clause */
/* The list of command tables, and what can be told from them. */
#include "controlplane/ctl/command.h"

#include <errno.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "controlplane/ctl/paragraph.h"
#include "controlplane/util/printable.h"

const struct command *const command_tables[] = {
	commands_playground, commands_items,   commands_keys,       commands_export,
	commands_import,     commands_backup,  commands_node,       commands_top,
	commands_requests,   commands_cluster, commands_migrations, commands_snapshots,
	commands_secure,     NULL,
};

/* In the list of all commands, each stands above a table and those that follow it. */
static const struct {
	const struct command *table;
	const char *text;
} headings[] = {
	{ commands_playground, "a cluster to try things" },
	{ commands_items, "items" },
	{ commands_keys, "all items at once" },
	{ commands_node, "watching" },
	{ commands_cluster, "the cluster" },
	{ commands_migrations, "moving partitions" },
	{ commands_snapshots, "snapshots" },
	{ commands_secure, "certificates and users" },
};

/* How many leading words of argv spell 'name', 0 when they do not. */
static int words_matching(const char *name, int argc, char **argv)
{
	int words = 0;

	for (const char *at = name; *at; words++) {
		size_t size = strcspn(at, " ");

		if (words == argc || strlen(argv[words]) != size ||
		    strncmp(argv[words], at, size) != 0)
			return 0;
		at += size;
		at += strspn(at, " ");
	}
	return words;
}

const struct command *command_find(int argc, char **argv, int *words)
{
	const struct command *found = NULL;

	*words = 0;
	for (const struct command *const *table = command_tables; *table; table++) {
		for (const struct command *command = *table; command->name; command++) {
			int matching = words_matching(command->name, argc, argv);

			if (matching > *words) {
				*words = matching;
				found = command;
			}
		}
	}
	return found;
}

/* Whether 'name' is "GROUP ...". */
static bool is_in_group(const char *name, const char *group)
{
	size_t size = strlen(group);

	return strncmp(name, group, size) == 0 && name[size] == ' ';
}

bool command_is_group(const char *word)
{
	for (const struct command *const *table = command_tables; *table; table++) {
		for (const struct command *command = *table; command->name; command++) {
			if (is_in_group(command->name, word))
				return true;
		}
	}
	return false;
}

static void print_heading(FILE *out, const struct command *table)
{
	for (size_t i = 0; i < sizeof(headings) / sizeof(headings[0]); i++) {
		if (headings[i].table == table)
			fprintf(out, "\n%s:\n", headings[i].text);
	}
}

void command_print_all(FILE *out, const char *group)
{
	for (const struct command *const *table = command_tables; *table; table++) {
		if (!group)
			print_heading(out, *table);
		for (const struct command *command = *table; command->name; command++) {
			char term[PARAGRAPH_WIDTH];

			if (group && !is_in_group(command->name, group))
				continue;
			snprintf(term, sizeof(term), "%s%s%s", command->name,
				 command->arguments[0] ? " " : "", command->arguments);
			paragraph_print_item(out, term, command->help, COMMAND_HELP_COLUMN);
		}
	}
}

void command_print(FILE *out, const struct command *command)
{
	fprintf(out, "usage: godwitctl [global options] %s%s%s\n", command->name,
		command->arguments[0] ? " " : "", command->arguments);
	paragraph_print(out, command->help, 0, PARAGRAPH_WIDTH);
	if (command->details) {
		fputc('\n', out);
		paragraph_print_details(out, command->details);
	}
	if (command_is_group(command->name)) {
		fputs("\nsee also:\n", out);
		command_print_all(out, command->name);
	}
}

static void print_line(struct ctl *ctl, const char *format, va_list arguments)
{
	fputs("godwitctl: ", ctl->err);
	printable_vprint(ctl->err, format, arguments);
	fputc('\n', ctl->err);
}

enum ctl_exit command_usage(struct ctl *ctl, const char *name, const char *format, ...)
{
	char copy[64];
	char *argv[2] = { copy, NULL };
	const struct command *command;
	va_list arguments;
	char *space;
	int words;

	va_start(arguments, format);
	print_line(ctl, format, arguments);
	va_end(arguments);
	snprintf(copy, sizeof(copy), "%s", name);
	space = strchr(copy, ' ');
	if (space) {
		*space = '\0';
		argv[1] = space + 1;
	}
	command = command_find(space ? 2 : 1, argv, &words);
	if (command)
		fprintf(ctl->err, "usage: godwitctl %s%s%s\n", command->name,
			command->arguments[0] ? " " : "", command->arguments);
	return CTL_USAGE;
}

enum ctl_exit command_fail(struct ctl *ctl, enum ctl_exit code, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	print_line(ctl, format, arguments);
	va_end(arguments);
	return code;
}

bool command_take_word(int *argc, char **argv, const char *word)
{
	for (int i = 1; i < *argc; i++) {
		if (strcmp(argv[i], word) != 0)
			continue;
		memmove(argv + i, argv + i + 1, (size_t)(*argc - i) * sizeof(*argv));
		--*argc;
		return true;
	}
	return false;
}

const char *command_take_option(int *argc, char **argv, const char *option)
{
	size_t size = strlen(option);

	for (int i = 1; i < *argc; i++) {
		bool is_joined = strncmp(argv[i], option, size) == 0 && argv[i][size] == '=';
		const char *value = is_joined ? argv[i] + size + 1 : argv[i + 1];
		int words = is_joined ? 1 : 2;

		if (!is_joined && (strcmp(argv[i], option) != 0 || i + 1 == *argc))
			continue;
		*argc -= words;
		memmove(argv + i, argv + i + words, (size_t)(*argc - i + 1) * sizeof(*argv));
		return value;
	}
	return NULL;
}

bool command_read_partition(const char *text, json_int_t *partition)
{
	char *end;

	errno = 0;
	*partition = strtoll(text, &end, 10);
	return errno == 0 && text[0] >= '0' && text[0] <= '9' && *end == '\0';
}

void command_pause(struct ctl *ctl, uint32_t ms)
{
	const struct timespec time = { ms / 1000, (long)(ms % 1000) * 1000000 };

	(void)ctl;
	nanosleep(&time, NULL);
}

static uint64_t clock_ms(clockid_t clock)
{
	struct timespec now;

	clock_gettime(clock, &now);
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

uint64_t command_unix_ms(void)
{
	return clock_ms(CLOCK_REALTIME);
}

uint64_t command_steady_ms(void)
{
	return clock_ms(CLOCK_MONOTONIC);
}

bool command_begin_progress(struct ctl *ctl)
{
	if (ctl->output != CTL_OUTPUT_TABLE || !isatty(fileno(ctl->out)))
		return false;
	fputs("\r\033[K", ctl->out);
	return true;
}

enum ctl_exit command_print_json(struct ctl *ctl, const json_t *json)
{
	if (json_dumpf(json, ctl->out, JSON_INDENT(2)) != 0)
		return command_fail(ctl, CTL_ERROR, "cannot write the output");
	fputc('\n', ctl->out);
	return CTL_OK;
}
