/* SPDX-License-Identifier: BSD-3-Clause */
/* godwit-bench: loads a server and reports honestly. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "controlplane/util/secret_file.h"
#include "dataplane/loadgen/bench_options.h"
#include "dataplane/loadgen/bench_eal.h"
#include "dataplane/loadgen/report.h"
#include "dataplane/loadgen/load_report_sum.h"
#include "dataplane/loadgen/runner.h"
#include "dataplane/loadgen/transport_dpdk.h"
#include "dataplane/loadgen/transport_socket.h"
#include "storage/base/release.h"

enum exit_code {
	EXIT_VALID = 0,
	EXIT_CANNOT_RUN = 1,
	EXIT_USAGE = 2,
	EXIT_INVALID = 3,
};

#define LINK_WAIT_SECONDS 10.0
#define LATE_LIMIT_PORT_US 100.0
#define LATE_LIMIT_SOCKET_US 1000.0

/* Everything of one invocation, in order of its start. */
struct bench {
	struct bench_options options;
	struct load_settings settings;
	struct transport_dpdk_link *link; /* NULL over sockets */
	struct transport *transports[LOAD_WORKERS_MAX];
	struct runner_pthreads pthreads;
	struct runner_threads threads;
	struct secret_token secret;
	int stop_fd;
	bool eal_started;
	char error[512];
};

static void complain(const char *error)
{
	fprintf(stderr, "godwit-bench: %s\n", error);
}

/* SIGINT and SIGTERM end the run early by way of a descriptor; must come before any thread starts.
 */
static int open_stop_fd(void)
{
	sigset_t signals;

	sigemptyset(&signals);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGTERM);
	sigprocmask(SIG_BLOCK, &signals, NULL);
	return signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* As many operations per datagram as fit the smallest MTU the server may have, up to 16. */
static uint32_t load_ops(const struct workload *workload)
{
	struct workload loading = *workload;
	uint32_t ops = 16;

	memset(loading.shares, 0, sizeof(loading.shares));
	loading.shares[OPERATION_GET] = 0.5;
	loading.shares[OPERATION_SET] = 0.5;
	while (ops > 1 && workload_datagram_size_max(&loading, ops) > 1400)
		ops--;
	return ops;
}

static int read_secret(struct bench *bench)
{
	const char *path = bench->options.token_file;
	struct secret_file file;
	bool has_more;
	int result = secret_file_read(&file, path, SECRET_FILE_START_MS);

	if (result == 0)
		result = secret_token_find(&bench->secret, &file, &has_more);
	if (result == 0)
		bench->options.login.secret = bench->secret.text;
	else
		snprintf(bench->error, sizeof(bench->error), "--token-file %.300s: %s", path,
			 file.problem);
	secret_file_forget(&file);
	return result;
}

static int fill_settings(struct bench *bench)
{
	const struct bench_options *options = &bench->options;
	struct load_settings *settings = &bench->settings;
	double late_limit_us = options->late_limit_us;

	if (options->login.admin && options->token_file && read_secret(bench) < 0)
		return -EINVAL;
	settings->login = options->login.admin ? &options->login : NULL;
	settings->spreads = options->spreads;
	clock_rate_measure(&settings->clock);
	if (late_limit_us < 0)
		late_limit_us = options->over_port ? LATE_LIMIT_PORT_US : LATE_LIMIT_SOCKET_US;
	settings->workload = options->workload;
	settings->missing_allowed = options->missing_allowed || options->workload.format.ttl_ms;
	settings->follow_map = options->follow_map;
	settings->only_server = options->only_server;
	settings->echo = options->echo;
	settings->server_port = options->server_port;
	settings->worker_count = options->worker_count;
	settings->flows_per_server_worker = options->sessions;
	settings->ops_per_datagram = options->ops;
	settings->load_ops_per_datagram = load_ops(&options->workload);
	settings->outstanding_max = options->outstanding;
	settings->datagrams_per_second = options->rate / options->ops / options->worker_count;
	settings->timeout_ticks = clock_ticks(&settings->clock, options->timeout_ms / 1e3);
	settings->retries = options->retries;
	settings->repeat_ticks = clock_ticks(&settings->clock, options->repeat_ms / 1e3);
	settings->late_limit_ticks = clock_ticks(&settings->clock, late_limit_us / 1e6);
	settings->seed = options->seed;
	if (!options->verify)
		return 0;
	settings->ledger =
		ledger_create(options->workload.key_count, options->workload.counter_count);
	if (settings->ledger)
		return 0;
	snprintf(bench->error, sizeof(bench->error), "no memory to verify %llu keys",
		 (unsigned long long)options->workload.key_count);
	return -ENOMEM;
}

static int open_port_transports(struct bench *bench)
{
	const struct bench_options *options = &bench->options;
	struct transport_dpdk_options dpdk = {
		.port = options->port,
		.server_ipv4 = node_address_to_ipv4(&options->server),
		.server_port = options->server_port,
		.queues = (uint16_t)options->queues,
		.server_mac_known = options->server_mac_known || options->echo,
		.checksum = options->checksum,
		.worker_count = (uint16_t)options->worker_count,
		.more_socket_count = (uint16_t)options->more_socket_count,
		.more_sockets = options->more_sockets,
		.delay_ticks = clock_ticks(&bench->settings.clock, options->round_trip_us / 2e6),
		.loss_share = options->loss_percent / 100.0,
		.seed = options->seed,
	};
	int result;

	memcpy(dpdk.server_mac, options->server_mac, sizeof(dpdk.server_mac));
	if (options->echo && !options->server_mac_known)
		memcpy(dpdk.server_mac, (const uint8_t[]){ 2, 0, 0, 0, 0, 1 },
		       sizeof(dpdk.server_mac));
	result = bench_eal_start(options, bench->error, sizeof(bench->error));
	if (result < 0)
		return result;
	bench->eal_started = true;
	bench->threads =
		(struct runner_threads){ bench_eal_thread_start, bench_eal_thread_join, NULL };
	result = transport_dpdk_open(&bench->link, &dpdk,
				     LINK_WAIT_SECONDS * (1 + dpdk.more_socket_count), bench->error,
				     sizeof(bench->error));
	for (uint32_t i = 0; i < options->worker_count && result == 0; i++) {
		bench->transports[i] = transport_dpdk_create(bench->link, (uint16_t)i);
		if (!bench->transports[i])
			result = -ENOMEM;
	}
	return result;
}

static void choose_server(struct bench_options *options)
{
	struct node_address chosen;

	if (options->over_port)
		return;
	chosen = server_choose(options->servers, options->server_count);
	options->server = node_address_of_ip(chosen.ip, 0);
	options->server_port = chosen.port;
}

static int open_socket_transports(struct bench *bench)
{
	const struct bench_options *options = &bench->options;
	struct rlimit files;

	/* Each session has a socket. */
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){ files.rlim_max, files.rlim_max });
	bench->threads = (struct runner_threads){ runner_pthread_start, runner_pthread_join,
						  &bench->pthreads };
	bench->pthreads.cpu_count = options->cpu_count;
	memcpy(bench->pthreads.cpus, options->cpus, sizeof(bench->pthreads.cpus));
	for (uint32_t i = 0; i < options->worker_count; i++) {
		bench->transports[i] = transport_socket_create(&options->server);
		if (!bench->transports[i])
			return -ENOMEM;
	}
	return 0;
}

static int open_transports(struct bench *bench)
{
	int result = bench->options.over_port ? open_port_transports(bench)
					      : open_socket_transports(bench);

	if (result < 0 && bench->error[0] == '\0')
		snprintf(bench->error, sizeof(bench->error), "cannot open the transport: %s",
			 strerror(-result));
	for (uint32_t i = 0; result == 0 && i < bench->options.worker_count; i++) {
		bench->transports[i]->takes_turns = bench->options.takes_turns;
		bench->transports[i]->nap_us = (uint32_t)bench->options.nap_us;
	}
	return result;
}

/* A result that cannot be written, to a full disk for one, is told. */
static enum exit_code fail_to_write(const char *where, int error)
{
	fprintf(stderr, "godwit-bench: cannot write %s: %s\n",
		strcmp(where, "-") == 0 ? "to standard output" : where, strerror(error));
	return EXIT_CANNOT_RUN;
}

static enum exit_code end_output(enum exit_code code)
{
	errno = 0;
	if (fflush(stdout) != 0 || ferror(stdout))
		return fail_to_write("-", errno ? errno : EIO);
	return code;
}

static enum exit_code tell(const struct bench *bench, const struct runner_result *result)
{
	const char *json = bench->options.json;
	struct report report;
	int written = 0;

	report_init(&report, &bench->options, &bench->settings, result);
	if (!json || strcmp(json, "-") != 0)
		report_print(&report, stdout);
	if (json)
		written = report_write_json(&report, json);
	if (written < 0)
		return fail_to_write(json, -written);
	return end_output(report_is_valid(&report) ? EXIT_VALID : EXIT_INVALID);
}

static enum exit_code run(struct bench *bench)
{
	const struct bench_options *options = &bench->options;
	const struct runner_plan plan = {
		.preload = options->load,
		.verify = options->verify,
		.warmup_seconds = options->warmup_seconds,
		.begin_at = options->begin_at,
		.duration_seconds = options->duration_seconds,
		.interval_seconds = options->interval_seconds,
		.progress_seconds = 1.0,
		.progress = options->quiet ? NULL : stderr,
		.progress_in_place = isatty(STDERR_FILENO),
		.steps = options->steps ? stdout : NULL,
		.steps_fd = STDIN_FILENO,
		.stop_fd = bench->stop_fd,
	};
	struct runner_result result;
	enum exit_code code;

	runner_run(&bench->settings, &plan, bench->transports, &bench->threads, &result);
	result.is_unpinned = bench->pthreads.is_unpinned;
	if (bench->link)
		result.switched = transport_dpdk_switched(bench->link);
	if (result.failure[0] != '\0' && result.measured_seconds <= 0) {
		complain(result.failure);
		code = EXIT_CANNOT_RUN;
	} else {
		code = tell(bench, &result);
	}
	runner_result_fini(&result);
	return code;
}

static enum exit_code add_up(struct bench *bench)
{
	const char *path = bench->options.json;
	json_t *sum =
		report_sum(bench->options.files, path && strcmp(path, "-") == 0 ? NULL : stdout,
			   bench->error, sizeof(bench->error));
	const bool is_valid = json_is_true(json_object_get(sum, "valid"));
	int written;

	if (!sum) {
		complain(bench->error);
		return EXIT_CANNOT_RUN;
	}
	written = path ? report_write(sum, path) : 0;
	json_decref(sum);
	if (written < 0)
		return fail_to_write(path, -written);
	return end_output(is_valid ? EXIT_VALID : EXIT_INVALID);
}

static void fini(struct bench *bench)
{
	for (uint32_t i = 0; i < LOAD_WORKERS_MAX; i++) {
		if (bench->transports[i])
			bench->transports[i]->ops->destroy(bench->transports[i]);
	}
	transport_dpdk_close(bench->link);
	if (bench->eal_started)
		bench_eal_stop();
	ledger_destroy(bench->settings.ledger);
	if (bench->stop_fd >= 0)
		close(bench->stop_fd);
}

int main(int argc, char **argv)
{
	struct bench bench = { .stop_fd = -1 };
	enum exit_code code = EXIT_CANNOT_RUN;
	int written;

	if (bench_options_parse(&bench.options, argc, argv, bench.error, sizeof(bench.error)) < 0) {
		complain(bench.error);
		return EXIT_USAGE;
	}
	if (bench.options.action == BENCH_SHOW_HELP) {
		bench_options_print_help();
		return (int)end_output(EXIT_VALID);
	}
	if (bench.options.action == BENCH_SHOW_VERSION) {
		release_print(stdout, "godwit-bench", GODWIT_VERSION);
		return (int)end_output(EXIT_VALID);
	}
	written = bench.options.json ? report_check_file(bench.options.json) : 0;
	if (written < 0)
		return (int)fail_to_write(bench.options.json, -written);
	if (bench.options.action == BENCH_ADD)
		return (int)add_up(&bench);
	bench.stop_fd = open_stop_fd();
	choose_server(&bench.options);
	if (fill_settings(&bench) < 0 || open_transports(&bench) < 0)
		complain(bench.error);
	else
		code = run(&bench);
	fini(&bench);
	return (int)code;
}
