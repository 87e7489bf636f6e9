/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitd: what the command line asks for; a node runs with its log and signals around it. */
#include <errno.h>
#include <event2/event.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "controlplane/daemon/daemon.h"
#include "controlplane/daemon/host/config_check.h"
#include "controlplane/daemon/host/service_check.h"
#include "controlplane/daemon/process/signals.h"
#include "controlplane/daemon/saved_name.h"
#include "controlplane/health/finding_kinds.h"
#include "controlplane/join/contract.h"
#include "controlplane/util/log.h"
#include "controlplane/util/pipe_copy.h"
#include "dataplane/resp/resp_reference.h"
#include "storage/base/release.h"

/* What the log's readers have left after that. */
#define LOG_MS_MAX 200u

/* Each client of the admin address and each channel to another node takes a descriptor. */
static void raise_file_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return;
	limit.rlim_cur = limit.rlim_max;
	setrlimit(RLIMIT_NOFILE, &limit);
}

/* What libevent has to say goes into the node's log. */

/* File-level state, alas: the callback is told nothing but the message. */
static const struct log *caught;

static void on_message(int severity, const char *message)
{
	if (caught && severity != EVENT_LOG_DEBUG)
		log_warning(caught, "libevent", "says", "text=\"%s\"", message);
}

/* libevent would write to stderr itself, in its own form, and wait for whoever reads it. From here
 * on its messages are lines of 'log', as many as a call site may write; NULL: they are dropped. One
 * thread.
 */
static void event_log_catch(const struct log *log)
{
	caught = log;
	event_set_log_callback(on_message);
}

/* Whatever holds up those who read the log, the node starts, runs and ends without them. */
static enum exit_code run_logged(struct process *process)
{
	enum exit_code code;

	signals_prepare();
	world_os_init(&process->world);
	process->log =
		(struct log){ stderr, (enum log_level)process->options.log_level, &process->world };
	if (log_writer_create(&process->log_writer, &process->log, STDERR_FILENO) != 0) {
		log_error(&process->log, "log", "cannot start the thread that writes the log");
		return EXIT_CANNOT_START;
	}
	event_log_catch(&process->log);
	options_warn(&process->options, &process->log);
	raise_file_limit();
	code = daemon_run(process);
	event_log_catch(NULL);
	log_writer_destroy(process->log_writer, LOG_MS_MAX);
	return code;
}

static enum exit_code check_config(const char *path, const struct options *options)
{
	bool has_doubts;
	const uint32_t mistakes = config_check_machine(options, stderr, &has_doubts);

	if (mistakes + service_check(path, options, stderr, &has_doubts) != 0)
		return EXIT_CANNOT_START;
	puts("the configuration is good");
	fflush(stdout);
	if (has_doubts)
		fputs("the node may not start: the options are correct, but see whether the lines "
		      "above apply to the user that it runs as\n",
		      stderr);
	return EXIT_STOPPED;
}

static enum exit_code print_config(struct process *process)
{
	const struct log log = { stderr, LOG_LEVEL_WARNING, &process->world };

	world_os_init(&process->world);
	options_warn(&process->options, &log);
	options_print(&process->options, stdout);
	return EXIT_STOPPED;
}

static void take_partitions_found(struct options *options)
{
	const char *text = getenv(OPTION_PARTITIONS_VARIABLE);
	uint64_t count = text ? strtoull(text, NULL, 10) : 0;

	options->are_partitions_fixed = text != NULL;
	if (options_allow_partitions(count, options->data_workers)) {
		options->storage_partitions = (uint32_t)count;
		options->partitions_origin = PARTITIONS_OF_CLUSTER;
	}
	unsetenv(OPTION_PARTITIONS_VARIABLE);
}

static enum exit_code act(struct process *process)
{
	int result;

	if (process->line.action != COMMAND_LINE_RUN)
		service_assume_state_directory(process->line.config);
	process->line.environment = environ;
	result = command_line_options(&process->line, &process->options, stderr);
	if (result != 0)
		return result == -ENODEV ? EXIT_CANNOT_START : EXIT_USAGE;
	saved_name_take(&process->options);
	switch (process->line.action) {
	case COMMAND_LINE_CHECK_CONFIG:
		return check_config(process->line.config, &process->options);
	case COMMAND_LINE_PRINT_CONFIG:
		return print_config(process);
	default:
		take_partitions_found(&process->options);
		return run_logged(process);
	}
}

/* A configuration that was printed to a full disk is not a good one. */
static enum exit_code end_output(const struct process *process, enum exit_code code)
{
	if (process->line.action == COMMAND_LINE_RUN || (fflush(stdout) == 0 && !ferror(stdout)))
		return code;
	fputs("godwitd: cannot write to standard output: is the disk full?\n", stderr);
	return EXIT_CANNOT_START;
}

/* 'argv' with more words, behind all options and before what is for DPDK. NULL: out of memory. */
static char **add_options(const struct command_line *line, char **argv, char *const *added,
			  size_t added_count)
{
	size_t at = (size_t)(line->eal - argv), count = at + (size_t)line->eal_count;
	char **words = calloc(count + added_count + 1, sizeof(*words));

	if (!words)
		return NULL;
	at -= strcmp(argv[at - 1], "--") == 0;
	memcpy(words, argv, at * sizeof(*words));
	memcpy(words + at, added, added_count * sizeof(*words));
	memcpy(words + at + added_count, argv + at, (count - at) * sizeof(*words));
	return words;
}

/* The next life gets another cluster.join, in which it could not find what this one has found. */
static void pass_on_own_entry(const struct options *options)
{
	char host[NODE_ADDRESS_TEXT_SIZE];

	if (options->data_address.interface[0])
		setenv("GODWITD_DATA_ADDRESS",
		       node_address_format_host(&options->data_address.host, host), 1);
	setenv("GODWITD_RESP_CLUSTER_ADVERTISE", options->resp_cluster_advertise, 1);
}

/* In the same process, so that it needs nobody who starts it. The next life cannot create a cluster, or takes no other number of
 * partitions, or is given its address, so this does not repeat. DPDK has changed the CPUs of this thread, and leaves descriptors open.
 */
static enum exit_code start_anew(const struct process *process, char **argv, const cpu_set_t *cpus)
{
	char path[PATH_MAX] = "", join[CLUSTER_SEEDS_TEXT_SIZE + 32];
	char bootstrap[] = "--set=cluster.bootstrap=off", expect[] = "--set=cluster.expect=none";
	char host[NODE_ADDRESS_TEXT_SIZE], address[NODE_ADDRESS_TEXT_SIZE + 32], partitions[16];
	char *added[4] = { bootstrap, expect, join }, **words;
	size_t added_count = process->rejoin[0] ? 3 : 0;

	if (!node_address_is_none(&process->address_found)) {
		snprintf(address, sizeof(address), "--set=data.address=%s",
			 node_address_format_host(&process->address_found, host));
		added[added_count++] = address;
	}
	words = add_options(&process->line, argv, added, added_count);
	snprintf(partitions, sizeof(partitions), "%u", process->partitions_found);
	if (process->partitions_found != 0)
		setenv(OPTION_PARTITIONS_VARIABLE, partitions, 1);
	snprintf(join, sizeof(join), "--set=cluster.join=%s", process->rejoin);
	if (process->rejoin[0] && process->options.data_follows_join)
		pass_on_own_entry(&process->options);
	alarm(0);
	signals_hold_stop();
	sched_setaffinity(0, sizeof(*cpus), cpus);
	close_range(STDERR_FILENO + 1, UINT_MAX, CLOSE_RANGE_CLOEXEC);
	pipe_copy_pass_on();
	if (words && readlink("/proc/self/exe", path, sizeof(path) - 1) > 0)
		execv(path, words);
	if (words)
		execvp(words[0], words); /* an upgrade has replaced the program */
	free(words);
	fputs("godwitd: cannot start anew by itself: start it again with", stderr);
	for (size_t i = 0; i < added_count; i++)
		fprintf(stderr, " %s", added[i]);
	if (process->partitions_found != 0)
		fprintf(stderr, " --set=storage.partitions=%s", partitions);
	fputc('\n', stderr);
	return EXIT_CANNOT_START;
}

int main(int argc, char **argv)
{
	struct process *process = calloc(1, sizeof(*process));
	enum exit_code code = EXIT_STOPPED;
	cpu_set_t cpus = { 0 };

	if (!process)
		return EXIT_CANNOT_START;
	sched_getaffinity(0, sizeof(cpus), &cpus);
	if (command_line_parse(&process->line, argc, argv, stderr) != 0)
		code = EXIT_USAGE;
	else if (process->line.action == COMMAND_LINE_HELP)
		command_line_print_help(stdout);
	else if (process->line.action == COMMAND_LINE_HELP_CONFIG)
		options_print_reference(stdout);
	else if (process->line.action == COMMAND_LINE_HELP_FINDINGS)
		finding_kinds_print_reference(stdout);
	else if (process->line.action == COMMAND_LINE_HELP_REDIS)
		resp_print_reference(stdout);
	else if (process->line.action == COMMAND_LINE_VERSION)
		release_print(stdout, "godwitd", GODWIT_VERSION);
	else
		code = act(process);
	if (code == EXIT_STOPPED && process->starts_anew)
		code = start_anew(process, argv, &cpus);
	code = end_output(process, code);
	free(process);
	return (int)code;
}
