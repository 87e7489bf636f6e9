/* SPDX-License-Identifier: BSD-3-Clause */
/* Help and version are no rows of the table: they need no node. */
#include "controlplane/ctl/commands/dispatch.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/ctl/admin_links.h"
#include "controlplane/ctl/commands/command_list.h"
#include "controlplane/ctl/data_client.h"
#include "controlplane/ctl/global_options.h"
#include "controlplane/ctl/commands/suggestion.h"
#include "storage/base/release.h"

#define USAGE "usage: godwitctl [global options] COMMAND [ARGUMENTS]\n"

static void print_help(FILE *out)
{
	fputs(USAGE, out);
	command_print_all(out, NULL);
	fputs("\nthis program:\n"
	      "  help [COMMAND]              explain a command\n"
	      "  version                     print the version\n"
	      "\nglobal options:\n",
	      out);
	global_options_print(out);
	fputs("\n"
	      "Put a word that looks like an option after '--'.\n"
	      "\nenvironment:\n"
	      "  GODWIT_SERVER               in place of --server\n"
	      "  GODWIT_ADMIN                in place of --admin\n"
	      "  GODWIT_TOKEN_FILE           in place of --token-file\n"
	      "  GODWIT_CA_FILE              in place of --ca-file\n"
	      "  GODWIT_CERT_FILE            in place of --cert-file\n"
	      "  GODWIT_KEY_FILE             in place of --key-file\n"
	      "  TMPDIR                      for a playground, and for the copy of a pipe\n"
	      "\nexit codes:\n"
	      "  0  done\n"
	      "  1  no: not found, or the condition is not met\n"
	      "  2  wrong usage; nothing was sent\n"
	      "  3  the server was not reached; nothing was done\n"
	      "  4  unknown: sent, but no answer arrived\n"
	      "  5  refused or failed, with the reason\n",
	      out);
}

static void print_group(FILE *out, const char *group)
{
	fprintf(out, "usage: godwitctl [global options] %s COMMAND [ARGUMENTS]\n\ncommands:\n",
		group);
	command_print_all(out, group);
}

/* 'argv' names no command. */
static enum ctl_exit fail_to_find(struct ctl *ctl, int argc, char **argv)
{
	bool is_group = command_is_group(argv[0]);
	const char *second = is_group && argc > 1 ? argv[1] : "";
	char hint[SUGGESTION_SIZE];

	if (is_group && argc == 1) {
		print_group(ctl->err, argv[0]);
		return CTL_USAGE;
	}
	if (argv[0][0] == '-')
		return command_fail(ctl, CTL_USAGE,
				    "no command or global option '%s'; godwitctl help lists them",
				    argv[0]);
	if (suggestion_for(hint, argc, argv))
		return command_fail(ctl, CTL_USAGE, "no command '%s%s%s': %s", argv[0],
				    *second ? " " : "", second, hint);
	return command_fail(ctl, CTL_USAGE, "no command '%s%s%s'; godwitctl help%s%s lists them",
			    argv[0], *second ? " " : "", second, is_group ? " " : "",
			    is_group ? argv[0] : "");
}

static enum ctl_exit help(struct ctl *ctl, int argc, char **argv)
{
	const struct command *command;
	int words;

	if (argc == 0) {
		print_help(ctl->out);
		return CTL_OK;
	}
	command = command_find(argc, argv, &words);
	if (command)
		command_print(ctl->out, command);
	else if (argc == 1 && command_is_group(argv[0]))
		print_group(ctl->out, argv[0]);
	else
		return fail_to_find(ctl, argc, argv);
	return CTL_OK;
}

static bool is_one_of(const char *word, const char *a, const char *b, const char *c)
{
	return strcmp(word, a) == 0 || strcmp(word, b) == 0 || strcmp(word, c) == 0;
}

/* --help anywhere before "--", or -h alone: "-h" is a value, too. */
static bool asks_for_help(int argc, char **argv)
{
	if (argc == 1 && strcmp(argv[0], "-h") == 0)
		return true;
	for (int i = 0; i < argc && strcmp(argv[i], "--") != 0; i++) {
		if (strcmp(argv[i], "--help") == 0)
			return true;
	}
	return false;
}

static enum ctl_exit run_once(struct ctl *ctl, int argc, char **argv)
{
	const struct command *command;
	enum ctl_exit code;
	int words;

	if (argc == 0) {
		fputs(USAGE "\n", ctl->err);
		command_print_common(ctl->err);
		fputs("\n'godwitctl help' lists all commands; 'godwitctl help COMMAND' explains "
		      "one.\n",
		      ctl->err);
		return CTL_USAGE;
	}
	if (is_one_of(argv[0], "help", "--help", "-h"))
		return help(ctl, argc - 1, argv + 1);
	if (is_one_of(argv[0], "version", "--version", "-V")) {
		release_print(ctl->out, "godwitctl", GODWIT_VERSION);
		return CTL_OK;
	}
	command = command_find(argc, argv, &words);
	if (asks_for_help(argc - (command ? words : 1), argv + (command ? words : 1)))
		return help(ctl, command ? words : 1, argv);
	if (!command)
		return fail_to_find(ctl, argc, argv);
	global_options_follow_playground(ctl);
	ctl->command = command;
	code = command->run(ctl, argc - words + 1, argv + words - 1);
	data_client_forget_login(ctl);
	return code;
}

/* A command takes words out of its argv, so each run of a watch needs a copy. */
static enum ctl_exit run_on_copy(struct ctl *ctl, int argc, char **argv)
{
	char **copy = calloc((size_t)argc + 1, sizeof(*copy));
	enum ctl_exit code;

	if (!copy)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	memcpy(copy, argv, (size_t)argc * sizeof(*copy));
	code = run_once(ctl, argc, copy);
	free(copy);
	return code;
}

/* Until the command fails or the user interrupts. */
static enum ctl_exit run_watching(struct ctl *ctl, int argc, char **argv)
{
	bool screen = isatty(fileno(ctl->out));
	enum ctl_exit code;

	for (;;) {
		if (screen)
			fputs("\033[H\033[2J", ctl->out);
		code = run_on_copy(ctl, argc, argv);
		if (code != CTL_OK || fflush(ctl->out) != 0)
			return code;
		ctl->pause(ctl, ctl->watch_ms);
	}
}

static enum ctl_exit run_command(struct ctl *ctl, int argc, char **argv)
{
	int words;
	const struct command *command = command_find(argc, argv, &words);

	if (!ctl->watch_ms || !command)
		return run_once(ctl, argc, argv);
	if (command->effect != COMMAND_LOOKS)
		return command_fail(ctl, CTL_USAGE,
				    "'%s' changes something, and --watch would repeat it every "
				    "second; put a word like -w that is not an option after '--'",
				    command->name);
	return run_watching(ctl, argc, argv);
}

enum ctl_exit dispatch(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code;

	ctl->links = admin_links_create();
	if (!ctl->links)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	code = run_command(ctl, argc, argv);
	admin_links_destroy(ctl->links);
	ctl->links = NULL;
	return code;
}
