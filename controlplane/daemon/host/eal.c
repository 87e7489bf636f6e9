/* SPDX-License-Identifier: BSD-3-Clause */
/* Starting and stopping the EAL, and catching what it logs. */
#include "controlplane/daemon/host/eal.h"

#include <errno.h>
#include <limits.h>
#include <rte_eal.h>
#include <rte_errno.h>
#include <rte_log.h>
#include <stdlib.h>
#include <string.h>
#include <sys/types.h>
#include <unistd.h>

#include "controlplane/daemon/host/eal_nodes.h"
#include "dataplane/net/host/net_eal_folder.h"
#include "storage/base/mapping.h"

/* One whole line of DPDK's log. */
static void write_line(struct eal_log *eal_log)
{
	int level = rte_log_cur_msg_loglevel();
	bool is_error = level > 0 && level <= (int)RTE_LOG_ERR;

	eal_log->line[eal_log->used] = '\0';
	eal_log->used = 0;
	if (eal_log->line[0] == '\0')
		return;
	if (is_error)
		memcpy(eal_log->error_before, eal_log->last_error, sizeof(eal_log->last_error));
	if (is_error)
		memcpy(eal_log->last_error, eal_log->line, sizeof(eal_log->line));
	/* The port has no log of its own, and tells the operator by this type. */
	if (rte_log_cur_msg_logtype() == RTE_LOGTYPE_USER2)
		log_warning(eal_log->log, "port", "adapts to its card", "text=\"%s\"",
			    eal_log->line);
	else if (is_error && eal_log->is_started)
		log_warning(eal_log->log, "dpdk", "reports an error", "text=\"%s\"", eal_log->line);
	else
		log_debug(eal_log->log, "dpdk", "says", "text=\"%s\"", eal_log->line);
}

static ssize_t stream_write(void *cookie, const char *bytes, size_t size)
{
	struct eal_log *eal_log = cookie;

	for (size_t i = 0; i < size; i++) {
		if (bytes[i] == '\n')
			write_line(eal_log);
		else if (eal_log->used < sizeof(eal_log->line) - 1)
			eal_log->line[eal_log->used++] = bytes[i];
	}
	return (ssize_t)size;
}

static int open_stream(struct eal_log *eal_log, struct log *log)
{
	const cookie_io_functions_t functions = { .write = stream_write };

	*eal_log = (struct eal_log){ .log = log };
	eal_log->stream = fopencookie(eal_log, "w", functions);
	if (!eal_log->stream)
		return -ENOMEM;
	setvbuf(eal_log->stream, NULL, _IONBF, 0);
	return rte_openlog_stream(eal_log->stream);
}

static void close_stream(struct eal_log *eal_log)
{
	rte_openlog_stream(NULL);
	fclose(eal_log->stream);
}

static void log_plan(const struct eal_plan *plan, struct log *log)
{
	char line[LOG_LINE_SIZE] = "";
	size_t used = 0;

	for (int i = 1; i < plan->argc && used < sizeof(line); i++)
		used += (size_t)snprintf(line + used, sizeof(line) - used, "%s%s", i > 1 ? " " : "",
					 plan->argv[i]);
	log_debug(log, "dpdk", "starting", "arguments=\"%s\"", line);
}

/* ---- what DPDK prints past its log ---- */

/* An argument it does not know makes DPDK print a hundred lines of usage on stdout; why is said on stderr, by getopt(). Both are caught
 * by streams in their place: this program's log has a pointer of its own.
 */
struct prints {
	FILE *out, *err; /* the true ones */
	size_t used;
	char text[256]; /* the beginning of what came to stderr */
};

static ssize_t keep_print(void *cookie, const char *bytes, size_t size)
{
	struct prints *prints = cookie;

	for (size_t i = 0; prints && i < size && prints->used < sizeof(prints->text) - 1; i++)
		prints->text[prints->used++] = bytes[i];
	return (ssize_t)size;
}

static void catch_prints(struct prints *prints)
{
	const cookie_io_functions_t functions = { .write = keep_print };
	FILE *out = fopencookie(NULL, "w", functions);
	FILE *err = fopencookie(prints, "w", functions);

	*prints = (struct prints){ .out = stdout, .err = stderr };
	if (out)
		stdout = out;
	if (err)
		stderr = err;
}

/* Leaves the first line in prints->text. */
static void release_prints(struct prints *prints)
{
	if (stdout != prints->out)
		fclose(stdout);
	if (stderr != prints->err)
		fclose(stderr);
	stdout = prints->out;
	stderr = prints->err;
	prints->text[strcspn(prints->text, "\n")] = '\0';
}

/* ---- start and stop ---- */

static bool asks_for_help(const struct eal_plan *plan)
{
	for (int i = 1; i < plan->argc; i++) {
		if (strcmp(plan->argv[i], "--help") == 0 || strcmp(plan->argv[i], "-h") == 0)
			return true;
	}
	return false;
}

/* The line that says most: what getopt() printed, else the last error that DPDK logged. The very last one is general ("Cannot init
 * plugins"), and before DPDK 24.11 it is printed as well.
 */
static const char *reason(const struct eal_log *eal_log, const struct prints *prints)
{
	static const char general[] = "EAL: FATAL: ";
	bool is_general = strncmp(prints->text, general, sizeof(general) - 1) == 0;

	if (prints->text[0] && !is_general)
		return prints->text;
	return eal_log->error_before[0] ? eal_log->error_before : eal_log->last_error;
}

/* DPDK 25.11 exits inside rte_eal_init() for an argument that it does not know, while its prints are caught. File-level state,
 * because atexit() passes no argument.
 */
static struct {
	const struct eal_log *eal_log;
	struct prints *prints; /* NULL outside rte_eal_init() */
} starting;

static void explain_exit(void)
{
	const char *why;

	if (!starting.prints)
		return;
	release_prints(starting.prints);
	why = reason(starting.eal_log, starting.prints);
	fprintf(stderr, "godwitd: DPDK did not start: %s\n",
		why[0] ? why : "check the arguments after --");
	_exit(EXIT_FAILURE);
}

static int init(const struct eal_log *eal_log, const struct eal_plan *plan, struct prints *prints)
{
	char *argv[EAL_ARGUMENT_MAX + 1];
	int result;

	eal_folder_prepare();
	eal_nodes_show(plan->numa_nodes);
	memcpy(argv, plan->argv, sizeof(argv)); /* the EAL permutes it */
	if (asks_for_help(plan))                /* it prints that, and exits */
		return rte_eal_init(plan->argc, argv);
	catch_prints(prints);
	starting.eal_log = eal_log;
	starting.prints = prints;
	atexit(explain_exit);
	result = rte_eal_init(plan->argc, argv);
	starting.prints = NULL;
	release_prints(prints);
	return result;
}

/* What would end the process later, without a usable reason. 0 or -errno. */
static int check_host(char *error, size_t error_size)
{
	/* Memory is given back in pages of this size. A kernel with larger ones would discard their neighbours, too. */
	if ((size_t)sysconf(_SC_PAGESIZE) != MAPPING_PAGE_SIZE) {
		snprintf(error, error_size,
			 "this kernel has pages of %ld KiB: boot one with pages of 4 KiB",
			 sysconf(_SC_PAGESIZE) >> 10);
		return -ENOTSUP;
	}
	if (access("/sys/devices/system/cpu", F_OK) != 0) {
		snprintf(error, error_size,
			 "there is no /sys here, and DPDK needs it to find CPUs and memory: mount "
			 "it (mount -t sysfs sysfs /sys)");
		return -ENOENT;
	}
	if (access("/sys/module", F_OK) != 0) {
		snprintf(
			error, error_size,
			"there is no /sys/module here, and DPDK does not start without it: let the "
			"container have it (systemd-nspawn --bind-ro=/sys/module)");
		return -ENOENT;
	}
	return 0;
}

int eal_start(struct eal_log *eal_log, const struct eal_plan *plan, struct log *log, char *error,
	      size_t error_size)
{
	struct prints prints = { 0 };
	const char *why;
	int result = check_host(error, error_size);

	if (result != 0)
		return result;
	result = open_stream(eal_log, log);
	if (result != 0) {
		snprintf(error, error_size, "cannot redirect DPDK's log: %s", strerror(-result));
		return result;
	}
	log_plan(plan, log);
	result = init(eal_log, plan, &prints);
	why = reason(eal_log, &prints);
	if (result >= 0) {
		if (prints.text[0])
			log_warning(log, "dpdk", "reports a problem with an argument",
				    "text=\"%s\"", why);
		return 0;
	}
	result = rte_errno ? -rte_errno : -EINVAL;
	snprintf(error, error_size, "DPDK did not start (%s)%s%s; --set log.level=debug shows more",
		 rte_strerror(-result), why[0] ? ": " : "", why);
	close_stream(eal_log);
	return result;
}

void eal_log_set_started(struct eal_log *eal_log)
{
	eal_log->is_started = true;
}

void eal_stop(struct eal_log *eal_log, bool had_memif)
{
	if (!had_memif)
		rte_eal_cleanup();
	rmdir(rte_eal_get_runtime_dir());
	close_stream(eal_log);
}

void eal_abandon(void)
{
	const char *folder = rte_eal_get_runtime_dir();
	char path[PATH_MAX];

	if (snprintf(path, sizeof(path), "%s/dpdk_telemetry.v2", folder) < (int)sizeof(path))
		unlink(path);
	rmdir(folder);
}
