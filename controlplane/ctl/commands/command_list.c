/* SPDX-License-Identifier: BSD-3-Clause */
/* Joins the tables that the files of commands export, and searches and prints them. */
#include "controlplane/ctl/commands/command_list.h"

#include <string.h>

#include "controlplane/ctl/text/paragraph.h"

#define COMMON_HELP_COLUMN 17u

const struct command *const command_tables[] = {
	commands_playground, commands_items,
	commands_keys,       commands_export,
	commands_import,     commands_backup,
	commands_node,       commands_top,
	commands_requests,   commands_cluster,
	commands_migrations, commands_snapshots,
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
	{ commands_migrations, "migrating partitions" },
	{ commands_snapshots, "snapshots" },
	{ commands_secure, "a new cluster, certificates and users" },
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

void command_print_common(FILE *out)
{
	char *names[][2] = { { "playground" }, { "init" },   { "cluster", "check" },
			     { "nodes" },      { "top" },    { "get" },
			     { "set" },        { "import" }, { "backup" },
			     { "restore" } };

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		int words;
		const struct command *command = command_find(names[i][1] ? 2 : 1, names[i], &words);

		paragraph_print_item(out, command->name, command->help, COMMON_HELP_COLUMN);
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
