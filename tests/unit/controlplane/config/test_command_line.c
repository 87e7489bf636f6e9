/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitd's command line, and how it becomes options for the data plane. */
#include "controlplane/config/command_line.h"
#include "controlplane/host/dataplane_options.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define WORDS_MAX 80

/* A command line under test. */
struct fixture {
	struct command_line line;
	struct options options;
	char *errors;
	size_t size;
	int result;
};

/* Parses 'words' (terminated by NULL); reads the options too when that works. */
static void fixture_parse(struct fixture *f, const char *const *words)
{
	char *argv[WORDS_MAX + 1] = { (char *)(uintptr_t) "godwitd" };
	FILE *errors;
	int argc = 1;

	for (; *words && argc < WORDS_MAX; words++)
		argv[argc++] = (char *)(uintptr_t)*words;
	memset(f, 0, sizeof(*f));
	errors = open_memstream(&f->errors, &f->size);
	f->result = command_line_parse(&f->line, argc, argv, errors);
	if (f->result == 0)
		f->result = command_line_options(&f->line, &f->options, errors);
	fclose(errors);
}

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

static void this_host_is_a_client_beside_those_that_are_allowed(void)
{
	struct eal_plan plan = { .idle = IDLE_ADAPTIVE };
	struct dataplane_options target;
	struct fixture f;

	PARSE(&f, "--set", "data.port.kind=tap");
	CU_ASSERT_EQUAL_FATAL(f.result, 0);
	dataplane_options_make(&target, &f.options, &plan);
	CU_ASSERT_EQUAL(target.allowed.count, 0);
	free(f.errors);
	PARSE(&f, "--set", "data.port.kind=tap", "--set", "data.allow=10.1.2.3/16");
	CU_ASSERT_EQUAL_FATAL(f.result, 0);
	dataplane_options_make(&target, &f.options, &plan);
	CU_ASSERT_TRUE(network_list_has(&target.allowed, 0x0a01ffffu));
	CU_ASSERT_TRUE(network_list_has(&target.allowed, 0x0a4d0001u));
	CU_ASSERT_FALSE(network_list_has(&target.allowed, 0x0a4d0003u));
	free(f.errors);
	PARSE(&f, "--set", "data.port.kind=socket", "--set", "data.address=10.3.0.4/16", "--set",
	      "data.allow=10.1.0.0/16");
	CU_ASSERT_EQUAL_FATAL(f.result, 0);
	dataplane_options_make(&target, &f.options, &plan);
	CU_ASSERT_TRUE(network_list_has(&target.allowed, 0x7f000001u));
	CU_ASSERT_TRUE(network_list_has(&target.allowed, 0x0a030004u));
	CU_ASSERT_FALSE(network_list_has(&target.allowed, 0x0a030005u));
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

static const char *doubt_of(const struct options *options)
{
	for (size_t i = 0; i < OPTION_COUNT_MAX; i++) {
		if (options->doubts[i])
			return options->doubts[i];
	}
	return "";
}

static void a_cache_evicts_unless_told_otherwise(void)
{
	struct fixture f;

	PARSE(&f, "--set", "storage.mode=cache");
	CU_ASSERT_EQUAL(f.options.storage_mode, OPTION_MODE_CACHE);
	CU_ASSERT_EQUAL(f.options.storage_eviction, EVICTION_ON);
	CU_ASSERT_STRING_EQUAL(f.options.storage_snapshot, "");
	free(f.errors);
	PARSE(&f, "--set", "storage.eviction=none", "--set", "storage.snapshot=/s", "--set",
	      "storage.mode=cache");
	CU_ASSERT_EQUAL(f.options.storage_eviction, EVICTION_NONE);
	CU_ASSERT_STRING_EQUAL(f.options.storage_snapshot, "/s");
	CU_ASSERT_STRING_EQUAL(doubt_of(&f.options), "");
	free(f.errors);
}

static void the_snapshot_of_the_package_is_pointed_out_to_a_cache(void)
{
	struct fixture f;

	PARSE(&f, "--config", "scripts/service/godwitd.yaml");
	CU_ASSERT_EQUAL(f.options.storage_mode, OPTION_MODE_STORE);
	CU_ASSERT_EQUAL(f.options.storage_eviction, EVICTION_NONE);
	CU_ASSERT_STRING_EQUAL(doubt_of(&f.options), "");
	free(f.errors);
	PARSE(&f, "--config", "scripts/service/godwitd.yaml", "--set", "storage.mode=cache");
	CU_ASSERT_EQUAL(f.options.storage_eviction, EVICTION_ON);
	CU_ASSERT_PTR_NOT_NULL(strstr(doubt_of(&f.options), "this cache has a snapshot"));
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
	PRINTS(&f, "eviction: none", "listen: /run/m", "socket_mode: group", "memory: 64M");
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
		"# comment\n-d\nlogfile /var/log/memcached.log\n\n -m 96 # more\n"
		"-p \"11212\"\r\n-u memcache\n-l 127.0.0.1\n-l ::1\n-P /run/pid";
	static const char *const notes[] = { ":2: -d is ignored", ":3: logfile is ignored",
					     ":7: -u is ignored", ":9: ::1 is ignored",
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
		"address needs memcached.allow (the networks of its clients), users.file or "
		"memcached.password_file\n",
		"--memcached", "-l", "0.0.0.0");
	REFUSED("/none: cannot read the file: No such file or directory\n", "--memcached-config",
		"/none");
	REFUSED("/dev/zero:1: the line or the file is too long, or no text: is it the right "
		"file?\n",
		"--memcached-config", "/dev/zero");
}

static void a_port_or_an_address_alone_is_enough_to_listen(void)
{
	struct fixture f;

	PARSE(&f, "--set", "memcached.listen=11311,127.0.0.2,localhost");
	PRINTS(&f, "listen: '127.0.0.1:11311,127.0.0.2:11211,127.0.0.1:11211'");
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
		UNIT_TEST(the_snapshot_of_the_package_is_pointed_out_to_a_cache),
		UNIT_TEST(memcacheds_arguments_make_a_cache),
		UNIT_TEST(memcacheds_arguments_stand_between_file_and_pairs),
		UNIT_TEST(debians_file_is_read),
		UNIT_TEST(what_has_no_equal_is_named),
		UNIT_TEST(a_port_or_an_address_alone_is_enough_to_listen),
		{ NULL, NULL },
	};

	return unit_run("command_line", tests);
}
