/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitd's command line, and how it becomes options for the data plane. */
#include "controlplane/config/command_line.h"
#include "controlplane/config/options_machine.h"
#include "controlplane/daemon/host/dataplane_options.h"
#include "dataplane/access/access_text_file.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_machine.h"

#include <arpa/inet.h>
#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define WORDS_MAX 80

/* A command line under test. */
struct fixture {
	char *argv[WORDS_MAX + 1]; /* 'line' points into it. */
	struct command_line line;
	struct options options;
	char *errors;
	size_t size;
	int result;
};

/* Parses 'words' (terminated by NULL); reads the options too when that works. */
static void fixture_parse_in(struct fixture *f, const char *const *variables,
			     const char *const *words)
{
	FILE *errors;
	int argc = 1;

	memset(f, 0, sizeof(*f));
	f->argv[0] = (char *)(uintptr_t) "godwitd";
	for (; *words && argc < WORDS_MAX; words++)
		f->argv[argc++] = (char *)(uintptr_t)*words;
	errors = open_memstream(&f->errors, &f->size);
	f->result = command_line_parse(&f->line, argc, f->argv, errors);
	f->line.environment = (char *const *)(uintptr_t)variables;
	if (f->result == 0)
		f->result = command_line_options(&f->line, &f->options, errors);
	fclose(errors);
}

static void fixture_parse(struct fixture *f, const char *const *words)
{
	fixture_parse_in(f, NULL, words);
}

#define WORDS(...) ((const char *const[]){ __VA_ARGS__, NULL })
#define PARSE(fixture, ...) fixture_parse(fixture, (const char *const[]){ __VA_ARGS__, NULL })

/* The words must be refused with exactly 'errors'. */
static void refused(const char *const *words, const char *errors)
{
	struct fixture f;

	fixture_parse(&f, words);
	CU_ASSERT_NOT_EQUAL(f.result, 0);
	CU_ASSERT_STRING_EQUAL(f.errors, errors);
	free(f.errors);
}

#define REFUSED(errors, ...) refused((const char *const[]){ __VA_ARGS__, NULL }, errors)

static void nothing_means_run_with_defaults(void)
{
	struct fixture f;

	fixture_parse(&f, (const char *const[]){ NULL });
	CU_ASSERT_EQUAL(f.result, 0);
	CU_ASSERT_EQUAL(f.line.action, COMMAND_LINE_RUN);
	CU_ASSERT_EQUAL(f.line.eal_count, 0);
	CU_ASSERT_EQUAL(f.options.data_workers, 1);
	free(f.errors);
}

static void pairs_win_and_eal_arguments_stay_apart(void)
{
	struct fixture f;

	PARSE(&f, "--set", "data.workers=2", "--set=data.workers=3", "--check-config", "--", "--",
	      "-x", "--set");
	CU_ASSERT_EQUAL(f.result, 0);
	CU_ASSERT_EQUAL(f.line.action, COMMAND_LINE_CHECK_CONFIG);
	CU_ASSERT_EQUAL(f.options.data_workers, 3);
	CU_ASSERT_EQUAL(f.line.eal_count, 3);
	CU_ASSERT_STRING_EQUAL(f.line.eal[2], "--set");
	free(f.errors);
}

static void actions_are_recognized(void)
{
	static const struct {
		const char *word;
		enum command_line_action action;
	} actions[] = {
		{ "--help", COMMAND_LINE_HELP },
		{ "-h", COMMAND_LINE_HELP },
		{ "--version", COMMAND_LINE_VERSION },
		{ "-V", COMMAND_LINE_VERSION },
		{ "--help-config", COMMAND_LINE_HELP_CONFIG },
		{ "--print-config", COMMAND_LINE_PRINT_CONFIG },
	};

	for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
		struct fixture f;

		PARSE(&f, actions[i].word);
		CU_ASSERT_EQUAL(f.line.action, actions[i].action);
		free(f.errors);
	}
}

static void mistakes_are_named(void)
{
	REFUSED("godwitd: unknown option '--bad'; see godwitd --help\n", "--bad");
	REFUSED("godwitd: unknown option '-x'; see godwitd --help\n", "-x");
	REFUSED("godwitd: a value is missing after '--config'; see godwitd --help\n", "--config");
	REFUSED("godwitd: unexpected argument 'run'; see godwitd --help\n", "run", "--set",
		"data.workers=2");
	REFUSED("godwitd: more than one configuration file: 'b'; see godwitd --help\n", "-c", "a",
		"-c", "b");
	REFUSED("/nonexistent: cannot read the file: No such file or directory\n"
		"--set: data.worker: unknown key; did you mean data.workers? godwitd --help-config "
		"lists all keys\n",
		"--config", "/nonexistent", "--set", "data.worker=2");
	REFUSED("--set: data.cores: expected as many CPUs as data.workers says (1), not 2\n",
		"--set", "data.cores=0-1");
}

static void too_many_pairs_are_refused(void)
{
	const char *words[WORDS_MAX + 1];

	for (size_t i = 0; i <= COMMAND_LINE_SET_MAX; i++)
		words[i] = "--set=data.workers=2";
	words[COMMAND_LINE_SET_MAX + 1] = NULL;
	refused(words, "godwitd: too many --set options: 'data.workers=2'; see godwitd --help\n");
}

static void options_reach_the_data_plane(void)
{
	struct eal_plan plan = { .idle = IDLE_SPIN, .huge_pages = true };
	struct dataplane_options target;
	struct fixture f;

	PARSE(&f, "--set", "data.workers=3", "--set", "data.address=10.1.0.7/16", "--set",
	      "data.gateway=10.1.0.1", "--set", "data.udp_port=9000", "--set",
	      "data.port.kind=memif", "--set", "data.port.device=/run/g.sock", "--set",
	      "data.port.role=client", "--set", "data.port.args=zero-copy=yes", "--set",
	      "data.mac=02:00:00:00:00:07", "--set", "data.mtu=1400", "--set", "storage.memory=2G",
	      "--set", "storage.partitions=128", "--set", "storage.eviction=on", "--set",
	      "storage.capacity=1000", "--set", "data.sessions=500", "--set",
	      "data.port.ring_size=256");
	CU_ASSERT_EQUAL_FATAL(f.result, 0);
	dataplane_options_make(&target, &f.options, &plan);
	CU_ASSERT_EQUAL(target.worker_count, 3);
	CU_ASSERT_EQUAL(target.worker_lcores[0], 1);
	CU_ASSERT_EQUAL(target.worker_lcores[2], 3);
	CU_ASSERT_EQUAL(target.idle, IDLE_SPIN);
	CU_ASSERT_TRUE(target.huge_pages);
	CU_ASSERT_EQUAL(target.port.kind, PORT_MEMIF);
	CU_ASSERT_STRING_EQUAL(target.port.device, "/run/g.sock");
	CU_ASSERT_STRING_EQUAL(target.port.device_args, "zero-copy=yes");
	CU_ASSERT_FALSE(target.port.memif_server);
	CU_ASSERT_EQUAL(target.port.ipv4, 0x0a010007);
	CU_ASSERT_EQUAL(target.port.ipv4_prefix, 16);
	CU_ASSERT_EQUAL(target.port.gateway_ipv4, 0x0a010001);
	CU_ASSERT_EQUAL(target.port.host_ipv4, 0); /* of tap alone */
	CU_ASSERT_EQUAL(target.port.mac[5], 7);
	CU_ASSERT_EQUAL(target.port.mtu, 1400);
	CU_ASSERT_EQUAL(target.port.ring_size, 256);
	CU_ASSERT_EQUAL(target.udp_port_base, 9000);
	CU_ASSERT_EQUAL(target.partition_count, 128);
	CU_ASSERT_EQUAL(target.memory_limit_bytes, 2ull << 30);
	CU_ASSERT_EQUAL(target.eviction, EVICTION_ON);
	CU_ASSERT_EQUAL(target.capacity_initial, 1000);
	CU_ASSERT_EQUAL(target.session_count_max, 500);
	free(f.errors);
}

static bool is_served(const struct dataplane_options *target, uint32_t ipv4)
{
	const struct gate_client client = { .address = node_address_ipv4(ipv4, 0) };

	return gate_judge(&target->gate, GATE_PORT_DATA, NULL, client) == GATE_OPEN;
}

static void this_host_is_a_client_beside_those_that_are_allowed(void)
{
	struct eal_plan plan = { .idle = IDLE_ADAPTIVE };
	struct dataplane_options target;
	struct fixture f;

	PARSE(&f, "--set", "data.port.kind=tap");
	CU_ASSERT_EQUAL_FATAL(f.result, 0);
	dataplane_options_make(&target, &f.options, &plan);
	CU_ASSERT_TRUE(is_served(&target, 0x0a4d0003u));
	free(f.errors);
	PARSE(&f, "--set", "data.port.kind=tap", "--set", "data.allow=10.1.0.0/16");
	CU_ASSERT_EQUAL_FATAL(f.result, 0);
	dataplane_options_make(&target, &f.options, &plan);
	CU_ASSERT_TRUE(is_served(&target, 0x0a01ffffu));
	CU_ASSERT_TRUE(is_served(&target, 0x0a4d0001u));
	CU_ASSERT_FALSE(is_served(&target, 0x0a4d0003u));
	free(f.errors);
	PARSE(&f, "--set", "data.port.kind=socket", "--set", "data.address=10.3.0.4/16", "--set",
	      "data.allow=10.1.0.0/16");
	CU_ASSERT_EQUAL_FATAL(f.result, 0);
	dataplane_options_make(&target, &f.options, &plan);
	CU_ASSERT_TRUE(is_served(&target, 0x7f000001u));
	CU_ASSERT_TRUE(is_served(&target, 0x0a030004u));
	CU_ASSERT_FALSE(is_served(&target, 0x0a030005u));
	free(f.errors);
}

static void a_tap_gets_an_address_for_the_host(void)
{
	struct eal_plan plan = { .idle = IDLE_ADAPTIVE };
	struct dataplane_options target;
	struct fixture f;

	PARSE(&f, "--set", "data.address=10.77.0.1/24");
	CU_ASSERT_EQUAL_FATAL(f.result, 0);
	dataplane_options_make(&target, &f.options, &plan);
	CU_ASSERT_EQUAL(target.port.kind, PORT_TAP);
	CU_ASSERT_STRING_EQUAL(target.port.device, "godwit0");
	CU_ASSERT_EQUAL(target.port.host_ipv4, 0x0a4d0002);
	free(f.errors);
}

static void a_cache_evicts_unless_told_otherwise(void)
{
	struct fixture f;

	PARSE(&f, "--set", "storage.mode=cache");
	CU_ASSERT_EQUAL(f.options.storage_mode, OPTION_MODE_CACHE);
	CU_ASSERT_EQUAL(f.options.storage_eviction, OPTION_EVICTION_ON);
	CU_ASSERT_STRING_EQUAL(f.options.storage_snapshot, "");
	free(f.errors);
	PARSE(&f, "--set", "storage.eviction=none", "--set", "storage.snapshot=/s", "--set",
	      "storage.mode=cache");
	CU_ASSERT_EQUAL(f.options.storage_eviction, OPTION_EVICTION_NEVER);
	CU_ASSERT_STRING_EQUAL(f.options.storage_snapshot, "/s");
	free(f.errors);
}

/* The options are good, and the node saves to 'path'. Frees the fixture. */
static void saves_to(struct fixture *f, const char *path)
{
	CU_ASSERT_EQUAL(f->result, 0);
	CU_ASSERT_STRING_EQUAL(f->options.storage_snapshot, path);
	free(f->errors);
}

static void a_store_saves_in_its_state_directory_or_else_where_it_runs(void)
{
	char top[OPTION_TEXT_SIZE], path[2 * OPTION_TEXT_SIZE] = "";
	struct fixture f;

	CU_ASSERT_FATAL(getcwd(top, sizeof(top)) && chdir("/usr") == 0);
	unsetenv("STATE_DIRECTORY");
	PARSE(&f, "--set", "node.name=a");
	saves_to(&f, "/usr/snapshot");
	CU_ASSERT_EQUAL(chdir("/"), 0);
	setenv("STATE_DIRECTORY", "", 1);
	PARSE(&f, "--set", "node.name=b");
	saves_to(&f, "/snapshot");
	CU_ASSERT_EQUAL(chdir(top), 0);

	setenv("STATE_DIRECTORY", "/var/lib/first/:/var/lib/second", 1);
	PARSE(&f, "--set", "storage.snapshot=none", "--set", "storage.snapshot=auto");
	saves_to(&f, "/var/lib/first/snapshot");
	PARSE(&f, "--set", "storage.snapshot=null");
	saves_to(&f, "/var/lib/first/snapshot");

	memset(path, 'x', OPTION_TEXT_SIZE - strlen("/snapshot"));
	setenv("STATE_DIRECTORY", path, 1);
	PARSE(&f, "--set", "node.name=a");
	CU_ASSERT_NOT_EQUAL(f.result, 0);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "$STATE_DIRECTORY is too long"));
	free(f.errors);
	unsetenv("STATE_DIRECTORY");
}

#define MEMBER "--set", "cluster.listen=127.0.0.1:7800", "--set", "cluster.insecure_bus=on"

static void only_a_store_with_items_or_votes_saves_by_default(void)
{
	struct fixture f;

	setenv("STATE_DIRECTORY", "/state", 1);
	PARSE(&f, "--set", "storage.snapshot=none");
	saves_to(&f, "");
	PARSE(&f, "--set", "storage.snapshot=off");
	saves_to(&f, "");
	PARSE(&f, "--set", "storage.mode=cache");
	saves_to(&f, "");
	PARSE(&f, "--memcached", "-l", "127.0.0.1");
	saves_to(&f, "");
	PARSE(&f, MEMBER, "--set", "cluster.weight=0");
	saves_to(&f, "/state/snapshot");
	PARSE(&f, MEMBER, "--set", "cluster.votes=off");
	saves_to(&f, "/state/snapshot");
	PARSE(&f, MEMBER, "--set", "cluster.weight=0", "--set", "cluster.votes=off");
	saves_to(&f, "");
	PARSE(&f, "--config", "scripts/service/godwitd.yaml", "--set", "storage.mode=cache");
	CU_ASSERT_EQUAL(f.options.storage_eviction, OPTION_EVICTION_ON);
	saves_to(&f, "/var/lib/godwit/snapshot");
	unsetenv("STATE_DIRECTORY");
}

static void the_default_of_copies_is_no_mistake_where_one_copy_is_needed(void)
{
	struct fixture f;

	PARSE(&f, MEMBER, "--set", "cluster.fencing=none");
	CU_ASSERT_EQUAL(f.result, 0);
	free(f.errors);
	PARSE(&f, MEMBER, "--set", "cluster.copies_min=2");
	CU_ASSERT_EQUAL(f.result, 0);
	free(f.errors);
	PARSE(&f, MEMBER, "--set", "cluster.copies_min=2", "--set", "storage.mode=cache");
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "expected at most cluster.copies"));
	free(f.errors);
}

/* The options are good, and have these lines among those of --print-config. Frees the fixture. */
static void prints(struct fixture *f, const char *const *lines)
{
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	CU_ASSERT_EQUAL(f->result, 0);
	options_print(&f->options, out);
	fclose(out);
	for (; *lines; lines++) {
		char line[128];

		snprintf(line, sizeof(line), "  %s\n", *lines);
		CU_ASSERT_PTR_NOT_NULL(strstr(text, line));
		if (!strstr(text, line))
			fprintf(stderr, "missing: %s%s", line, f->errors);
	}
	free(text);
	free(f->errors);
}

#define PRINTS(fixture, ...) prints(fixture, (const char *const[]){ __VA_ARGS__, NULL })

static void memcacheds_arguments_make_a_cache(void)
{
	struct fixture f;

	PARSE(&f, "--memcached", "-m", "128", "-p11311", "--listen=127.0.0.2,localhost:9", "-c",
	      "500", "-t", "2", "-I", "2m", "-FX", "-U", "0", "-o", "idle_timeout=30");
	CU_ASSERT_STRING_EQUAL(f.errors, "");
	PRINTS(&f, "mode: cache", "eviction: on", "memory: 128M", "connections: 500", "workers: 2",
	       "listen: '127.0.0.2:11311,127.0.0.1:9'", "value_size_max: 2M", "flush_all: off",
	       "list_keys: off", "idle_ms: 30000", "kind: socket", "idle: adaptive");
	PARSE(&f, "--memcached", "-M", "-s", "/run/m", "-l", "10.0.0.1", "-a", "0770");
	PRINTS(&f, "eviction: never", "listen: /run/m", "socket_mode: group", "memory: 64M");
	PARSE(&f, "--memcached", "-s", "/run/m");
	PRINTS(&f, "socket_mode: owner");
	PARSE(&f, "--memcached", "--set", "memcached.listen=/run/m", "--set", "storage.mode=store");
	PRINTS(&f, "socket_mode: owner", "mode: store", "eviction: none");
	PARSE(&f, "--memcached");
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "-l is missing"));
	PRINTS(&f, "listen: 127.0.0.1:11211");
	PARSE(&f, "--memcached", "-Y", "/etc/users");
	PRINTS(&f, "listen: 0.0.0.0:11211", "password_file: /etc/users");
}

static void memcacheds_arguments_stand_between_file_and_pairs(void)
{
	struct fixture f;

	PARSE(&f, "-c", "scripts/service/godwitd.yaml", "--memcached", "-c", "9", "-m", "32", "-t",
	      "2", "--set=data.workers=3", "--check-config", "--", "-m", "5");
	CU_ASSERT_EQUAL(f.line.action, COMMAND_LINE_CHECK_CONFIG);
	CU_ASSERT_EQUAL(f.line.eal_count, 2);
	PRINTS(&f, "mode: cache", "snapshot: none", "connections: 9", "memory: 32M", "workers: 3");
}

static void debians_file_is_read(void)
{
	static const char text[] =
		"\ufeff# comment\r\n-d\nlogfile /var/log/memcached.log\n\n -m 96 # more\n"
		"-p \"11212\"\r\n-u memcache\n-l 127.0.0.1\n-l 2001:db8::1\n-P /run/pid";
	static const char *const notes[] = { ":2: -d is ignored", ":3: logfile is ignored",
					     ":7: -u is ignored", ":9: 2001:db8::1 is ignored",
					     ":10: -P is ignored" };
	char path[] = "/tmp/godwit-memcached-XXXXXX";
	int fd = mkstemp(path);
	struct fixture f;

	CU_ASSERT_EQUAL_FATAL(write(fd, text, strlen(text)), (ssize_t)strlen(text));
	PARSE(&f, "--memcached-config", path);
	for (size_t i = 0; i < sizeof(notes) / sizeof(notes[0]); i++)
		CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, notes[i]));
	PRINTS(&f, "mode: cache", "memory: 96M", "listen: 127.0.0.1:11212");
	close(fd);
	unlink(path);
}

static void a_seed_may_have_any_name_that_dns_allows(void)
{
	char pair[300];
	struct options options;
	FILE *errors = tmpfile();

	options_init(&options);
	for (int size = 253; size <= 254; size++) {
		snprintf(pair, sizeof(pair), "cluster.join=a%0*d:7800", size - 1, 0);
		CU_ASSERT_EQUAL(options_set_pair(&options, pair, errors) == 0, size == 253);
	}
	CU_ASSERT_EQUAL(strlen(options.cluster_join.hosts[0].name), 253);
	snprintf(pair, sizeof(pair), "memcached.listen=/%0*d", OPTION_PATH_SIZE, 0);
	CU_ASSERT_NOT_EQUAL(options_set_pair(&options, pair, errors), 0);
	fclose(errors);
}

static void a_password_may_follow_an_address_of_ipv6(void)
{
	struct fixture f;

	PARSE(&f, "--memcached", "-l", "127.0.0.1,::");
	PRINTS(&f, "listen: 127.0.0.1:11211");
	if (unit_skip_without_ipv6())
		return;
	PARSE(&f, "--memcached", "-l", "::", "-Y", "/dev/null");
	PRINTS(&f, "listen: '[::]:11211'");
}

static void what_has_no_equal_is_named(void)
{
	REFUSED("godwitd: unknown option '-m'; memcached's arguments go behind --memcached\n", "-m",
		"64");
	REFUSED("--memcached: -Z: TLS has its own port: remove this, and set "
		"memcached.tls_listen\n"
		"--memcached: -U: memcached's protocol is not served over UDP: remove this\n"
		"--memcached: -a: expected an octal mode, such as 0770\n"
		"--memcached: -q: this is no argument of memcached 1.6 that godwitd knows\n"
		"--memcached: \\x1b: this is no argument of memcached 1.6 that godwitd knows\n"
		"--memcached: -m: its value is missing\n",
		"--memcached", "-Z", "-U", "11211", "-a", "rw", "-q", "\x1b", "-m");
	REFUSED("--memcached: memcached.listen: expected loopback addresses or paths; any other "
		"address needs tcp.allow (the networks of its clients), users.file or "
		"tcp.password_file\n",
		"--memcached", "-l", "0.0.0.0");
	REFUSED("/none: cannot read the file: No such file or directory\n", "--memcached-config",
		"/none");
	REFUSED("--memcached: nobody\\xc2\\xa0-F: " TEXT_FILE_PASTED "\n", "--memcached", "-u",
		"nobody\u00a0-F");
	REFUSED("/dev/zero:1: cannot read the file: the line is not text in UTF-8: save the file as "
		"UTF-8, or convert it with iconv\n",
		"--memcached-config", "/dev/zero");
}

static void a_port_or_an_address_alone_is_enough_to_listen(void)
{
	struct fixture f;

	PARSE(&f, "--set", "memcached.listen=11311,127.0.0.2,localhost");
	PRINTS(&f, "listen: '127.0.0.1:11311,127.0.0.2:11211,127.0.0.1:11211'");
}

static void the_environment_stands_between_file_and_pairs(void)
{
	struct fixture f;

	fixture_parse_in(&f,
			 WORDS("GODWITD_STORAGE_MEMORY=2G", "GODWITD_DATA_WORKERS=2",
			       "GODWITD_DATA_UDP_PORT=", "GODWITD_DATA_ALLOW=10.0.0.0/8, 10.1.1.1",
			       "GODWIT_PORT=tcp://10.0.0.1:1", "GODWITD=x", "GODWITD_NO_VALUE",
			       OPTION_PARTITIONS_VARIABLE "=64"),
			 WORDS("-c", "docs/godwitd.yaml", "--set", "data.workers=3"));
	CU_ASSERT_STRING_EQUAL(f.errors, "");
	PRINTS(&f, "memory: 2G", "workers: 3", "udp_port: 7700", "allow: '10.0.0.0/8,10.1.1.1/32'");
}

static void mistakes_name_their_variable(void)
{
	struct fixture f;

	fixture_parse_in(&f, WORDS("GODWITD_DATA_WORKERS=0", "GODWITD_CLUSTER_JOIN=a:1,b:2"),
			 WORDS("--check-config"));
	CU_ASSERT_EQUAL(f.result, -EINVAL);
	CU_ASSERT_STRING_EQUAL(
		f.errors, "GODWITD_DATA_WORKERS: data.workers: expected a number, 1..64, not '0'\n"
			  "GODWITD_CLUSTER_JOIN: cluster.join: expected cluster.listen as well\n");
	free(f.errors);
}

static void an_unknown_variable_is_named_without_its_value(void)
{
	struct fixture f;

	fixture_parse_in(&f,
			 WORDS("GODWITD_ADMIN_TOKEN=secret", "GODWITD_DATA_WORKER=secret",
			       "GODWITD_data_workers=secret", "GODWITD_\x1b=secret",
			       "GODWITD_RESP_PASSWORD_FILE=secret"),
			 WORDS("--check-config"));
	CU_ASSERT_EQUAL(f.result, -EINVAL);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "GODWITD_ADMIN_TOKEN: this variable is no option; "
						"did you mean GODWITD_ADMIN_TOKEN_FILE?"));
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "did you mean GODWITD_DATA_WORKERS?"));
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "did you mean GODWITD_TCP_PASSWORD_FILE?"));
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "GODWITD_\\x1b: warning"));
	CU_ASSERT_PTR_NULL(strstr(f.errors, "secret"));
	free(f.errors);
}

static int result_with_variable(const char *variable)
{
	struct fixture f;

	fixture_parse_in(&f, WORDS(variable), WORDS("--check-config"));
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "this variable is no option"));
	free(f.errors);
	return f.result;
}

/* The node would otherwise start without the password or the list that the variable was meant to set. */
static void an_unknown_variable_of_a_section_is_refused(void)
{
	CU_ASSERT_EQUAL(result_with_variable("GODWITD_MEMCACHED_PASSWORD_FILE=/p"), -EINVAL);
	CU_ASSERT_EQUAL(result_with_variable("GODWITD_RESP_ALLOW=10.0.0.0/8"), -EINVAL);
	CU_ASSERT_EQUAL(result_with_variable("GODWITD_tcp.allow=10.0.0.0/8"), -EINVAL);
	CU_ASSERT_EQUAL(result_with_variable("GODWITD_USER_FILE=/u"), -EINVAL);
	CU_ASSERT_EQUAL(result_with_variable("GODWITD_DATA_PORT=7700"), -EINVAL);
}

static void the_variables_of_other_programs_get_a_warning(void)
{
	CU_ASSERT_EQUAL(result_with_variable("GODWITD_VERSION=1"), 0);
	CU_ASSERT_EQUAL(result_with_variable("GODWITD_LOGS=/var/log"), 0);
	CU_ASSERT_EQUAL(result_with_variable("GODWITD_PORT=tcp://10.0.0.1:7780"), 0);
	CU_ASSERT_EQUAL(result_with_variable("GODWITD_ADMIN_PORT=tcp://10.0.0.1:7780"), 0);
	CU_ASSERT_EQUAL(result_with_variable("GODWITD_ADMIN_PORT_7780_TCP_ADDR=10.0.0.1"), 0);
	CU_ASSERT_EQUAL(result_with_variable("GODWITD_ADMIN_SERVICE_HOST=10.0.0.1"), 0);
}

/* Dots and underscores look the same in a variable, so two keys could come to share one. */
static void every_option_has_a_variable_of_its_own(void)
{
	char *reference = NULL, key[64], variable[128];
	uint32_t count = 0;
	size_t size;
	FILE *out = open_memstream(&reference, &size);

	options_print_reference(out);
	fclose(out);
	for (const char *row = reference; (row = strstr(row + 1, "\n| `")); count++) {
		struct options options;
		char value[32] = "name"; /* for an option whose default is empty */

		CU_ASSERT_FATAL(sscanf(row, "\n| `%63[^`]` |%*[^|]| `%31[^`]", key, value) >= 1);
		snprintf(variable, sizeof(variable), "GODWITD_%s=%s", key, value);
		for (char *at = variable; *at != '='; at++)
			*at = (char)(*at == '.' ? '_' : toupper(*at));
		options_init(&options);
		CU_ASSERT_EQUAL(
			options_load_environment(&options, (char *[]){ variable, NULL }, stderr), 0);
		CU_ASSERT_PTR_EQUAL(options_origin(&options, key).source, options_environment);
	}
	CU_ASSERT(count > 80);
	free(reference);
}

#define ROUTE(name, metric, mask) name "\t00000000\t0100000A\t0003\t0\t0\t" metric "\t" mask "\t0\n"
#define DEFAULT_ROUTE(name, metric) ROUTE(name, metric, "00000000")

static struct node_address no_source(const char *interface)
{
	(void)interface;
	return (struct node_address){ 0 };
}

/* The name at-IP stands for that address, and no other name is known. */
static int look_up(const char *name, struct node_address *addresses, uint32_t ms_max)
{
	*addresses = NODE_ADDRESS_NONE;
	return ms_max > 0 && strncmp(name, "at-", 3) == 0 &&
			       node_address_parse_host(addresses, name + 3, name + strlen(name))
		       ? 1
		       : -1;
}

static struct node_address from_net1(const struct node_address *peer)
{
	return node_address_is_ipv4(peer) ? node_address_ipv4(0xc0a80105, 0) : NODE_ADDRESS_NONE;
}

/* Takes 'pairs' on a host with the first 'count' of lo, eth0 (twice), net1, the IPv6 addresses of eth0 and six (twice), and egress. */
static void resolve(struct fixture *f, size_t count, const char *routes, const char *const *pairs)
{
	static struct {
		char name[IF_NAMESIZE];
		const char *texts[2]; /* address and mask */
	} rows[] = { { "lo", { "127.0.0.1", "255.0.0.0" } },
		     { "eth0", { "10.0.7.0", "255.255.255.255" } },
		     { "eth0:1", { "10.0.7.1", "255.255.255.0" } },
		     { "net1", { "192.168.1.5", "255.255.255.0" } },
		     { "eth0", { "fd00:7::1", "ffff:ffff::" } },
		     { "six", { "fe80::1", "ffff:ffff:ffff:ffff::" } },
		     { "six", { "fd00:6::5", "ffff:ffff:ffff:ffff::" } },
		     { "egress", { "169.254.172.2", "255.255.252.0" } } };
	union socket_name addresses[8][2] = { 0 };
	struct ifaddrs entries[8];
	struct machine machine = { .host_name = "pod-0",
				   .interfaces = entries,
				   .routes = tmpfile(),
				   .ipv6_routes = tmpfile(),
				   .ipv6_source = no_source,
				   .look_up = look_up,
				   .source_for = from_net1 };
	FILE *errors;

	for (size_t i = 0; i < count; i++) {
		for (size_t k = 0; k < 2; k++) {
			union socket_name *name = &addresses[i][k];

			name->any.sa_family = strchr(rows[i].texts[k], ':') ? AF_INET6 : AF_INET;
			inet_pton(name->any.sa_family, rows[i].texts[k],
				  name->any.sa_family == AF_INET ? (void *)&name->ipv4.sin_addr
								 : (void *)&name->ipv6.sin6_addr);
		}
		entries[i] = (struct ifaddrs){ .ifa_next = i + 1 < count ? &entries[i + 1] : NULL,
					       .ifa_name = rows[i].name,
					       .ifa_flags = IFF_UP | (i == 0 ? IFF_LOOPBACK : 0),
					       .ifa_addr = (struct sockaddr *)&addresses[i][0],
					       .ifa_netmask = (struct sockaddr *)&addresses[i][1] };
	}
	fputs(routes, strchr(routes, '\t') ? machine.routes : machine.ipv6_routes);
	rewind(machine.routes);
	rewind(machine.ipv6_routes);
	memset(f, 0, sizeof(*f));
	errors = open_memstream(&f->errors, &f->size);
	options_init(&f->options);
	for (; *pairs; pairs++)
		CU_ASSERT_EQUAL(options_set_pair(&f->options, *pairs, errors), 0);
	f->result = (int)options_resolve_on(&f->options, &machine, errors);
	f->result += (int)options_check(&f->options, errors);
	fclose(errors);
	fclose(machine.routes);
	fclose(machine.ipv6_routes);
}

/* There is one mistake, with these words. Frees the fixture. */
static void says(struct fixture *f, const char *words)
{
	CU_ASSERT_EQUAL(f->result, 1);
	CU_ASSERT_PTR_NOT_NULL(strstr(f->errors, words));
	free(f->errors);
}

static void auto_is_the_address_of_the_default_route(void)
{
	struct fixture f;

	resolve(&f, 4,
		DEFAULT_ROUTE("*", "0") ROUTE("eth0", "0", "00000080") DEFAULT_ROUTE("net1", "5")
			DEFAULT_ROUTE("eth0", "100"),
		WORDS("data.address=auto", "node.name=auto", "cluster.listen=*:7800",
		      "cluster.insecure_bus=on"));
	PRINTS(&f, "address: 192.168.1.5/24", "kind: socket", "name: pod-0",
	       "advertise: 192.168.1.5:7800");
	resolve(&f, 3, "", WORDS("data.address=auto"));
	PRINTS(&f, "address: 10.0.7.0/32");
	resolve(&f, 4, DEFAULT_ROUTE("eth0", "0") DEFAULT_ROUTE("net1", "0"),
		WORDS("data.address=auto", "cluster.listen=*:7800", "cluster.insecure_bus=on"));
	says(&f, "both eth0 and net1 have equal default routes");
	resolve(&f, 8, DEFAULT_ROUTE("egress", "0") DEFAULT_ROUTE("six", "5"),
		WORDS("data.address=auto"));
	PRINTS(&f, "address: fd00:6::5/64");
	resolve(&f, 4, "", WORDS("data.address=auto"));
	says(&f, "there is no default route");
	resolve(&f, 1, "", WORDS("data.address=auto"));
	says(&f, "or set 127.0.0.1");
}

#define FOLLOW(f, ...)                                                                             \
	resolve(f, 7, DEFAULT_ROUTE("eth0", "0"),                                                  \
		WORDS("data.address=auto", "data.address_from_join=on", "cluster.listen=*:1",      \
		      "cluster.insecure_bus=on", "cluster.join=" __VA_ARGS__))

static void a_node_takes_its_own_entry_of_the_list(void)
{
	struct fixture f;

	FOLLOW(&f, "10.0.7.2:1,10.0.7.1:1");
	PRINTS(&f, "address: 10.0.7.1/24", "advertise: 10.0.7.1:1", "kind: socket");
	FOLLOW(&f, "10.0.7.2:1,10.0.7.1:1", "data.address_from_join=off");
	PRINTS(&f, "address: 10.0.7.0/32");
	FOLLOW(&f, "[fd00:6::4]:1,[fd00:6::5]:1");
	PRINTS(&f, "address: fd00:6::5/64");
	FOLLOW(&f, "unknown:1,at-10.0.7.1:1,at-10.0.7.2:1", "data.port.kind=af_xdp");
	PRINTS(&f, "address: 10.0.7.1/24", "cluster_advertise: at-10.0.7.1", "device: eth0");
	FOLLOW(&f, "at-127.0.1.1:1,at-192.168.1.6:1");
	PRINTS(&f, "address: 192.168.1.5/24", "cluster_advertise: at-127.0.1.1");
	FOLLOW(&f, "at-192.168.1.6:1");
	PRINTS(&f, "address: 192.168.1.5/24", "cluster_advertise: auto");
	FOLLOW(&f, "at-10.0.7.1:1", "data.address=net1", "resp.cluster_advertise=outer");
	PRINTS(&f, "address: 192.168.1.5/24", "cluster_advertise: outer");
	FOLLOW(&f, "10.0.7.1:1,at-192.168.1.5:1");
	PRINTS(&f, "address: 10.0.7.0/32", "cluster_advertise: auto");
	FOLLOW(&f, "unknown:1,[fd00:9::1]:1");
	PRINTS(&f, "address: 10.0.7.0/32");
	FOLLOW(&f, "pod-0:1,unknown:1");
	PRINTS(&f, "address: 10.0.7.0/32", "cluster_advertise: pod-0");
}

static void an_entry_that_does_not_resolve_is_sought_again(void)
{
	struct own_entry own = { .name = "late", .address.host = node_address_ipv4(0x0a000701, 0) };
	struct fixture f;

	FOLLOW(&f, "unknown:1,at-10.0.7.1:1");
	CU_ASSERT_FALSE(f.options.seeks_own_entry);
	free(f.errors);
	FOLLOW(&f, "at-192.168.1.6:1");
	CU_ASSERT_FALSE(f.options.seeks_own_entry);
	free(f.errors);

	FOLLOW(&f, "late:1,at-192.168.1.6:1", "resp.cluster_listen=7379");
	CU_ASSERT(!options_take_own_entry(&f.options, &(struct own_entry){ 0 }) &&
		  f.options.seeks_own_entry);
	own.is_name_final = true;
	CU_ASSERT(!options_take_own_entry(&f.options, &own) && f.options.seeks_own_entry);
	CU_ASSERT_STRING_EQUAL(f.options.resp_cluster_endpoints[CLIENT_IN_CLEAR].host, "late");
	own.is_address_final = true;
	CU_ASSERT(options_take_own_entry(&f.options, &own) && !f.options.seeks_own_entry);
	free(f.errors);

	FOLLOW(&f, "late:1", "data.address=net1");
	CU_ASSERT(f.options.seeks_own_entry && !options_take_own_entry(&f.options, &own));
	PRINTS(&f, "address: 192.168.1.5/24", "cluster_advertise: late");
	FOLLOW(&f, "late:1", "resp.cluster_advertise=outer");
	CU_ASSERT(f.options.seeks_own_entry && options_take_own_entry(&f.options, &own));
	PRINTS(&f, "cluster_advertise: outer");
}

static void an_address_of_the_host_needs_no_prefix(void)
{
	struct fixture f;

	resolve(&f, 4, "", WORDS("data.address=10.0.7.1"));
	PRINTS(&f, "address: 10.0.7.1/24", "kind: socket");
	resolve(&f, 4, "", WORDS("data.address=10.9.9.9", "data.port.kind=socket"));
	PRINTS(&f, "address: 10.9.9.9/32");
	resolve(&f, 4, "", WORDS("data.address=10.0.7.0/24", "data.port.kind=socket"));
	PRINTS(&f, "address: 10.0.7.0/24");
	resolve(&f, 4, "", WORDS("data.address=net1", "data.port.kind=af_packet"));
	PRINTS(&f, "address: 192.168.1.5/24", "device: net1");
	resolve(&f, 4, DEFAULT_ROUTE("eth0", "0"),
		WORDS("data.address=auto", "data.port.kind=af_xdp", "data.port.device=net1"));
	PRINTS(&f, "address: 192.168.1.5/24");
	resolve(&f, 4, "", WORDS("data.address=net2"));
	says(&f, "no interface 'net2'");
	resolve(&f, 4, "", WORDS("data.address=net1", "data.port.kind=tap"));
	says(&f, "an address of the node's own");
	resolve(&f, 4, "",
		WORDS("data.port.kind=socket", "cluster.listen=*:7800", "cluster.insecure_bus=on"));
	says(&f, "at which other nodes reach this node");
}

#define ZEROS "00000000000000000000000000000000"
#define IPV6_ROUTE(name, bits, metric)                                                             \
	ZEROS " " bits " " ZEROS " 00 " ZEROS " " metric " 00000001 00000000 00000003 " name "\n"

static void an_interface_without_ipv4_gives_its_ipv6_address(void)
{
	struct fixture f;

	resolve(&f, 7,
		IPV6_ROUTE("lo", "00", "00000000") IPV6_ROUTE("net1", "40", "00000001")
			IPV6_ROUTE("eth0", "00", "00000010") IPV6_ROUTE("six", "00", "0000000a"),
		WORDS("data.address=auto", "cluster.listen=[::]:7800", "cluster.insecure_bus=on"));
	PRINTS(&f, "address: fd00:6::5/64", "kind: socket", "advertise: '[fd00:6::5]:7800'");
	resolve(&f, 7, IPV6_ROUTE("eth0", "00", "00000400"), WORDS("data.address=auto"));
	PRINTS(&f, "address: 10.0.7.0/32");
	resolve(&f, 7, "", WORDS("data.address=fd00:7::1"));
	PRINTS(&f, "address: fd00:7::1/32", "kind: socket");
	resolve(&f, 6, "", WORDS("data.address=six"));
	says(&f, "no interface 'six' with");
	resolve(&f, 7, "", WORDS("data.address=six", "data.port.kind=af_packet"));
	says(&f, "have no IPv6");
	resolve(&f, 7, "", WORDS("data.address=ff02::1/64"));
	says(&f, "multicast");
	resolve(&f, 7, "",
		WORDS("data.address=six", "cluster.listen=0.0.0.0:7800",
		      "cluster.insecure_bus=on"));
	says(&f, "expected *:7800 or an address of IPv6");
}

/* A configuration of release 0.2.0 must not open a port to hosts of IPv6. */
static void a_star_has_the_family_of_the_data_address(void)
{
	struct fixture f;

	resolve(&f, 7, "",
		WORDS("data.address=net1", "cluster.listen=*:7800", "cluster.insecure_bus=on",
		      "resp.listen=*", "tcp.allow=::/0"));
	PRINTS(&f, "listen: 0.0.0.0:7800", "listen: 0.0.0.0:6379");
	resolve(&f, 7, "",
		WORDS("data.address=six", "cluster.listen=*:7800", "cluster.insecure_bus=on",
		      "resp.listen=*", "memcached.listen=0.0.0.0", "tcp.allow=::/0"));
	PRINTS(&f, "listen: '[::]:7800'", "listen: '[::]:6379'", "listen: 0.0.0.0:11211");
}

static void listeners_and_networks_take_ipv6(void)
{
	struct fixture f;

	resolve(&f, 1, "",
		WORDS("memcached.listen=::1,[fd00::1],[fd00::2]:1", "resp.listen=::1",
		      "tcp.allow=fd00::/100,fd01::1,10.0.0.0/8", "admin.listen=[::1]:80"));
	PRINTS(&f, "listen: '[::1]:11211,[fd00::1]:11211,[fd00::2]:1'", "listen: '[::1]:6379'",
	       "listen: '[::1]:80'", "allow: 'fd00::/100,fd01::1/128,10.0.0.0/8'");
	resolve(&f, 1, "", WORDS("admin.listen=[::]:80"));
	says(&f, "needs admin.token_file");
	resolve(&f, 1, "", WORDS("memcached.listen=fd00::1"));
	says(&f, "needs tcp.allow");
	resolve(&f, 1, "",
		WORDS("memcached.listen=127.0.0.1:1", "resp.listen=[::]:1",
		      "tcp.allow=::/0"));
	says(&f, "another port or path");
	PARSE(&f, "--set", "admin.listen=[fe80::1%eth0]:80");
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "link-local IPv6 addresses and zones are not"));
	free(f.errors);
	PARSE(&f, "--set", "data.allow=10.0.0.0/33");
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "data.allow: expected"));
	free(f.errors);
}

static void a_device_can_come_from_a_variable(void)
{
	struct fixture f;

	PARSE(&f, "--set", "data.port.kind=pci", "--set", "data.port.device=env:PCIDEVICE_TEST");
	CU_ASSERT_EQUAL(f.result, -ENODEV);
	CU_ASSERT_PTR_NOT_NULL(strstr(f.errors, "no variable 'PCIDEVICE_TEST'"));
	free(f.errors);
	setenv("PCIDEVICE_TEST", "0000:03:02.1", 1);
	PARSE(&f, "--set", "data.port.kind=pci", "--set", "data.port.device=env:PCIDEVICE_TEST");
	CU_ASSERT_STRING_EQUAL(f.options.port_device, "0000:03:02.1");
	PRINTS(&f, "kind: pci");
	unsetenv("PCIDEVICE_TEST");
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(nothing_means_run_with_defaults),
		UNIT_TEST(pairs_win_and_eal_arguments_stay_apart),
		UNIT_TEST(actions_are_recognized),
		UNIT_TEST(mistakes_are_named),
		UNIT_TEST(too_many_pairs_are_refused),
		UNIT_TEST(options_reach_the_data_plane),
		UNIT_TEST(this_host_is_a_client_beside_those_that_are_allowed),
		UNIT_TEST(a_tap_gets_an_address_for_the_host),
		UNIT_TEST(a_cache_evicts_unless_told_otherwise),
		UNIT_TEST(a_store_saves_in_its_state_directory_or_else_where_it_runs),
		UNIT_TEST(only_a_store_with_items_or_votes_saves_by_default),
		UNIT_TEST(the_default_of_copies_is_no_mistake_where_one_copy_is_needed),
		UNIT_TEST(memcacheds_arguments_make_a_cache),
		UNIT_TEST(memcacheds_arguments_stand_between_file_and_pairs),
		UNIT_TEST(debians_file_is_read),
		UNIT_TEST(a_seed_may_have_any_name_that_dns_allows),
		UNIT_TEST(a_password_may_follow_an_address_of_ipv6),
		UNIT_TEST(what_has_no_equal_is_named),
		UNIT_TEST(a_port_or_an_address_alone_is_enough_to_listen),
		UNIT_TEST(the_environment_stands_between_file_and_pairs),
		UNIT_TEST(mistakes_name_their_variable),
		UNIT_TEST(an_unknown_variable_is_named_without_its_value),
		UNIT_TEST(an_unknown_variable_of_a_section_is_refused),
		UNIT_TEST(the_variables_of_other_programs_get_a_warning),
		UNIT_TEST(every_option_has_a_variable_of_its_own),
		UNIT_TEST(auto_is_the_address_of_the_default_route),
		UNIT_TEST(a_node_takes_its_own_entry_of_the_list),
		UNIT_TEST(an_entry_that_does_not_resolve_is_sought_again),
		UNIT_TEST(an_address_of_the_host_needs_no_prefix),
		UNIT_TEST(an_interface_without_ipv4_gives_its_ipv6_address),
		UNIT_TEST(a_star_has_the_family_of_the_data_address),
		UNIT_TEST(listeners_and_networks_take_ipv6),
		UNIT_TEST(a_device_can_come_from_a_variable),
		{ NULL, NULL },
	};

	return unit_run("command_line", tests);
}
