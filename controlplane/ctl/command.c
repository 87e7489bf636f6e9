/* SPDX-License-Identifier: BSD-3-Clause */
/* What every command uses to read its arguments, to wait, and to report. */
#include "controlplane/ctl/command.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "controlplane/ctl/url_login.h"
#include "controlplane/util/printable.h"

static void print_line(struct ctl *ctl, const char *format, va_list arguments)
{
	char *text;

	if (!ctl->err || vasprintf(&text, format, arguments) < 0)
		return;
	for (char **word = ctl->words; word && *word; word++)
		url_login_hide(text, *word);
	/* These two may come from the environment. */
	url_login_hide(text, ctl->admin);
	url_login_hide(text, ctl->server);
	flockfile(ctl->err);
	printable_line(ctl->err, "godwitctl: %s", text);
	funlockfile(ctl->err);
	free(text);
}

enum ctl_exit command_usage(struct ctl *ctl, const char *format, ...)
{
	const struct command *command = ctl->command;
	va_list arguments;

	va_start(arguments, format);
	print_line(ctl, format, arguments);
	va_end(arguments);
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

enum ctl_exit command_fail_for_several_nodes(struct ctl *ctl, const char *option)
{
	return command_fail(ctl, CTL_USAGE,
			    "%s changes one node: name it alone in %s, by one address",
			    ctl->command->name, option);
}

bool command_take_word(int *argc, char **argv, const char *word)
{
	for (int i = 1; i < *argc && strcmp(argv[i], "--") != 0; i++) {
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

	for (int i = 1; i < *argc && strcmp(argv[i], "--") != 0; i++) {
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

enum ctl_exit command_end_options(struct ctl *ctl, int *argc, char **argv)
{
	for (int i = 1; i < *argc; i++) {
		if (strcmp(argv[i], "--") == 0) {
			memmove(argv + i, argv + i + 1, (size_t)(*argc - i) * sizeof(*argv));
			--*argc;
			break;
		}
		if (argv[i][0] == '-' && argv[i][1])
			return command_usage(ctl,
					     "the option '%s' is unknown, repeated or without its "
					     "value; put a word that is no option after '--'",
					     argv[i]);
	}
	return CTL_OK;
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

void command_pause_between_looks(struct ctl *ctl, uint64_t *waited_ms, uint32_t pause_ms_max)
{
	constexpr uint64_t PAUSE_MS_MIN = 10;
	const uint32_t ms = (uint32_t)MIN(MAX(*waited_ms / 2, PAUSE_MS_MIN), pause_ms_max);

	ctl->pause(ctl, ms);
	*waited_ms += ms;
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

FILE *command_remarks(struct ctl *ctl)
{
	if (ctl->is_wide)
		return ctl->out;
	/* The lines keep their order if both streams lead to one file. */
	fflush(ctl->out);
	return ctl->err;
}

enum ctl_exit command_print_json(struct ctl *ctl, const json_t *json)
{
	if (json_dumpf(json, ctl->out, JSON_INDENT(2)) != 0)
		return command_fail(ctl, CTL_ERROR, "cannot write the output");
	fputc('\n', ctl->out);
	return CTL_OK;
}

/* ---- signals ---- */

static _Atomic int caught_signal;

static void on_signal(int number)
{
	caught_signal = number;
}

void command_catch_signals(void)
{
	static const int numbers[] = { SIGINT, SIGTERM, SIGHUP };
	const struct sigaction action = { .sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND };

	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
		struct sigaction before;

		if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN)
			sigaction(numbers[i], &action, NULL);
	}
}

bool command_is_interrupted(void)
{
	return caught_signal != 0;
}

void command_raise_caught_signal(void)
{
	if (caught_signal)
		raise(caught_signal);
}
