/* SPDX-License-Identifier: BSD-3-Clause */
/* godwit-bench's command line: what it takes, and what it says to what it does not take. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/client/client_default.h"
#include "dataplane/client/client_playground.h"
#include "dataplane/loadgen/bench_options.h"
#include "tests/unit/unit.h"

/* Parses a command line cut at blanks. The options point into it until the next call. */
static int parse(struct bench_options *options, const char *line, char *error, size_t error_size)
{
	static char words[1024];
	static char *argv[64] = { (char *)(uintptr_t) "godwit-bench" };
	int argc = 1;

	snprintf(words, sizeof(words), "%s", line);
	for (char *word = strtok(words, " "); word; word = strtok(NULL, " "))
		argv[argc++] = word;
	argv[argc] = NULL;
	error[0] = '\0';
	return bench_options_parse(options, argc, argv, error, error_size);
}

static void check_refused(const char *line, const char *why)
{
	struct bench_options options;
	char error[512];

	CU_ASSERT_EQUAL(parse(&options, line, error, sizeof(error)), -1);
	if (!strstr(error, why))
		printf("'%s' said: %s\n", line, error);
	CU_ASSERT_PTR_NOT_NULL(strstr(error, why));
	CU_ASSERT_PTR_NULL(strchr(error, '\n'));
}

static void check_taken(struct bench_options *options, const char *line)
{
	char error[512];

	CU_ASSERT_EQUAL(parse(options, line, error, sizeof(error)), 0);
	CU_ASSERT_STRING_EQUAL(error, "");
}

/* A playground or a node may run on this host meanwhile. */
static void check_default_server(const struct bench_options *options)
{
	struct client_playground_node playground;
	char server[CLIENT_PLAYGROUND_ADDRESS_SIZE];

	snprintf(server, sizeof(server), "%s:7700",
		 node_address_format_host(&options->server, (char[NODE_ADDRESS_TEXT_SIZE]){ 0 }));
	CU_ASSERT_STRING_EQUAL(server, client_playground_find(&playground)
					       ? playground.server
					       : client_default_server());
}

static void test_defaults_are_a_closed_loop_of_gets_over_sockets(void)
{
	struct bench_options options;

	check_taken(&options, "");
	CU_ASSERT_EQUAL(options.action, BENCH_RUN);
	CU_ASSERT_FALSE(options.over_port);
	check_default_server(&options);
	CU_ASSERT_EQUAL(options.port.ipv4, 0x0a4d0001);
	CU_ASSERT_EQUAL(options.server_port, 7700);
	CU_ASSERT_EQUAL(options.rate, 0.0);
	CU_ASSERT_EQUAL(options.workload.shares[OPERATION_GET], 1.0);
	CU_ASSERT_EQUAL(options.workload.key_count, 1000000);
	CU_ASSERT_EQUAL(options.workload.format.key_size, 16);
	CU_ASSERT_EQUAL(options.workload.format.value_size_max, 32);
	CU_ASSERT_EQUAL(options.eal_argc, 0);
}

static void test_numbers_take_suffixes(void)
{
	struct bench_options options;

	check_taken(&options, "--load 8M --rate 2.5M --value-size 10-1000 --duration 0.5 --ops 16");
	CU_ASSERT(options.load);
	CU_ASSERT_EQUAL(options.workload.key_count, 8000000);
	CU_ASSERT_EQUAL(options.rate, 2.5e6);
	CU_ASSERT_EQUAL(options.workload.format.value_size_min, 10);
	CU_ASSERT_EQUAL(options.workload.format.value_size_max, 1000);
	CU_ASSERT_EQUAL(options.duration_seconds, 0.5);
	CU_ASSERT_EQUAL(options.ops, 16);
}

static void test_times_take_units(void)
{
	struct bench_options options;

	check_taken(&options, "--timeout 2 --duration 3 --warmup 1 --ttl 60k --late-limit 200");
	CU_ASSERT_EQUAL(options.timeout_ms, 2);
	CU_ASSERT_EQUAL(options.duration_seconds, 3);
	CU_ASSERT_EQUAL(options.workload.format.ttl_ms, 60000);
	CU_ASSERT_EQUAL(options.late_limit_us, 200);
	check_taken(&options,
		    "--timeout 2s --duration 1.5m --warmup 500ms --ttl 2d --late-limit 1ms");
	CU_ASSERT_DOUBLE_EQUAL(options.timeout_ms, 2000, 1e-6);
	CU_ASSERT_DOUBLE_EQUAL(options.duration_seconds, 90, 1e-6);
	CU_ASSERT_DOUBLE_EQUAL(options.warmup_seconds, 0.5, 1e-6);
	CU_ASSERT_EQUAL(options.workload.format.ttl_ms, 172800000);
	CU_ASSERT_DOUBLE_EQUAL(options.late_limit_us, 1000, 1e-6);
	check_refused("--timeout 2m", "--timeout: 2m is out of range: 1ms to 60000ms");
	check_refused("--timeout 0", "--timeout: 0 is out of range: 1ms to 60000ms");
	check_refused("--ttl 60d", "--ttl: 60d is out of range: 1ms to 4294967295ms");
	check_refused("--duration soon", "--duration: 'soon' is not a time with one number");
}

static void test_ports_and_addresses(void)
{
	struct bench_options options;

	check_taken(&options, "--port memif:/tmp/x.sock --server 10.1.2.3:9000 --ip 10.1.2.4/16 "
			      "--server-mac 02:00:00:00:00:0a "
			      "--workers 2 --cpus 1,3 -- -m 512");
	CU_ASSERT(options.over_port);
	CU_ASSERT_EQUAL(options.port.kind, PORT_MEMIF);
	CU_ASSERT_STRING_EQUAL(options.port.device, "/tmp/x.sock");
	CU_ASSERT_EQUAL(node_address_to_ipv4(&options.server), 0x0a010203);
	CU_ASSERT_EQUAL(options.server_port, 9000);
	CU_ASSERT_EQUAL(options.port.ipv4, 0x0a010204);
	CU_ASSERT_EQUAL(options.port.ipv4_prefix, 16);
	CU_ASSERT(options.server_mac_known);
	CU_ASSERT_EQUAL(options.server_mac[5], 10);
	CU_ASSERT_EQUAL(options.cpu_count, 2);
	CU_ASSERT_EQUAL(options.cpus[1], 3);
	CU_ASSERT_EQUAL(options.eal_argc, 2);
	CU_ASSERT_STRING_EQUAL(options.eal_argv[0], "-m");
	check_taken(&options, "--port pci:0000:01:00.0");
	CU_ASSERT_EQUAL(options.port.kind, PORT_PCI);
	CU_ASSERT_STRING_EQUAL(options.port.device, "0000:01:00.0");
}

static void test_mixes_and_distributions(void)
{
	struct bench_options options;

	check_taken(&options, "--workload B");
	CU_ASSERT_EQUAL(options.workload.shares[OPERATION_SET], 0.05);
	CU_ASSERT_EQUAL(options.workload.distribution, KEY_ZIPF);
	check_taken(&options, "--mix get=1,set=1 --distribution zipf:0.8 --no-scramble");
	CU_ASSERT_EQUAL(options.workload.shares[OPERATION_SET], 0.5);
	CU_ASSERT_EQUAL(options.workload.exponent, 0.8);
	CU_ASSERT_FALSE(options.workload.scrambled);
}

static void test_help_and_version(void)
{
	struct bench_options options;

	check_taken(&options, "--help");
	CU_ASSERT_EQUAL(options.action, BENCH_SHOW_HELP);
	check_taken(&options, "--version");
	CU_ASSERT_EQUAL(options.action, BENCH_SHOW_VERSION);
	check_taken(&options, "-h");
	CU_ASSERT_EQUAL(options.action, BENCH_SHOW_HELP);
	check_taken(&options, "-V");
	CU_ASSERT_EQUAL(options.action, BENCH_SHOW_VERSION);
}

static void test_the_environment_names_a_server(void)
{
	struct bench_options options;

	setenv("GODWIT_SERVER", "10.9.8.7:1234", 1);
	check_taken(&options, "");
	CU_ASSERT_EQUAL(node_address_to_ipv4(&options.server), 0x0a090807);
	CU_ASSERT_EQUAL(options.server_port, 1234);
	check_taken(&options, "--server 10.1.1.1");
	CU_ASSERT_EQUAL(node_address_to_ipv4(&options.server), 0x0a010101);
	CU_ASSERT_EQUAL(options.server_port, 7700);
	setenv("GODWIT_SERVER", "10.0.0.1, 10.0.0.2:9000 ,10.0.0.3", 1);
	check_taken(&options, "");
	CU_ASSERT_EQUAL(options.server_count, 3);
	CU_ASSERT_EQUAL(options.servers[1].port, 9000);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&options.servers[2]), 0x0a000003);
	check_refused("--server ,", "'' is not HOST");
	check_refused("--server 10.0.0.1,,10.0.0.3", "'' is not HOST");
	check_refused("--server 10.0.0.1,10.0.0.2:x", "'10.0.0.2:x' is not HOST");
	check_refused("--server [fe80::1%eth0]:1", "link-local");
	check_refused("--server ::1 --port memif:/tmp/x.sock", "has only IPv4");
	check_taken(&options, "--server [fd00::1]:9000");
	CU_ASSERT_TRUE(options.server.ip[0] == 0xfd && options.server_port == 9000);
	setenv("GODWIT_SERVER", "10.9.8.7:x", 1);
	check_refused("", "GODWIT_SERVER: '10.9.8.7:x' is not HOST");
	check_taken(&options, "--help");
	check_taken(&options, "--server 10.1.1.1");
	setenv("GODWIT_SERVER", "", 1);
	check_taken(&options, "");
	check_default_server(&options);
}

static void check_server(const char *line, uint32_t ipv4)
{
	struct bench_options options;

	check_taken(&options, line);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&options.server), ipv4);
	CU_ASSERT_EQUAL(options.server_port, 7700);
}

static void test_the_admin_option_outranks_the_environment(void)
{
	setenv("GODWIT_SERVER", "10.9.8.7:1234", 1);
	check_server("--admin 10.1.1.1:7781", 0x0a010101);
	check_server("--admin https://10.1.1.1/,10.1.1.2:7781", 0x0a010101);
	check_server("--admin 10.1.1.1:7790 --server 10.2.2.2", 0x0a020202);
	check_refused("--admin 10.1.1.1:7781 --port memif:/tmp/x.sock", "name that with --server");
	unsetenv("GODWIT_SERVER");
}

static void test_only_usual_admin_ports_tell_the_server(void)
{
	check_server("--admin 127.0.0.1:7781", 0x7f000001);
	check_refused("--admin 10.1.1.1:7790", "name that with --server");
	check_refused("--admin 127.0.0.1:7790", "name that with --server");
	check_refused("--admin 10.1.1.1:7790,10.1.1.2:7781", "name that with --server");
}

static void test_bad_values_name_their_option(void)
{
	check_refused("--load many", "--load: 'many' is not a number");
	check_refused("--load 0", "--load: 0 is out of range");
	check_refused("--load 1.5", "--load: '1.5' is not a whole number");
	check_refused("--rate 1kk", "--rate: '1kk' is not a number");
	check_refused("--rate nan", "--rate: 'nan' is not a number");
	check_refused("--ops 65", "--ops: 65 is out of range: 1 to 64");
	check_refused("--key-size 251", "--key-size");
	check_refused("--value-size 10-5", "--value-size: 5 is out of range: 10 to 16777216");
	check_refused("--value-size 100..17M",
		      "--value-size: 17M is out of range: 100 to 16777216");
	check_refused("--server 10.0.0.1:70000", "with a port of 1 to 65535");
	check_refused("--port ethernet:0", "--port: expected socket, memif:SOCKET");
	check_refused("--port memif:", "--port: expected socket, memif:SOCKET");
	check_refused("--ip 10.0.0", "--ip: '10.0.0' is not an IPv4 address");
	check_refused("--ip 10.0.0.1/33", "--ip: 33 is out of range");
	check_refused("--mac 02:00:00", "--mac: '02:00:00' is not a MAC address");
	check_refused("--workload e", "--workload: 'e' is not one of the YCSB workloads");
	check_refused("--mix get", "--mix: 'get' needs a weight");
	check_refused("--distribution hot", "--distribution: expected uniform, zipf");
	check_refused("--cpus 1,x", "--cpus: '1,x' is not a list");
	check_refused("--cpus 1,", "--cpus: '1,' is not a list");
}

static void test_options_that_do_not_go_together(void)
{
	check_refused("--verify", "--verify needs --load");
	check_refused("--load 70k --key-size 5", "--key-size: too small");
	check_refused("--echo", "--echo needs a DPDK port");
	check_refused("--port memif:/x --echo --load 5", "--echo stores nothing");
	check_refused("--port memif:/x --ip 10.77.0.2", "--ip: this is the server's address");
	check_refused("--workers 2 --cpus 1", "--cpus: fewer CPUs");
	check_refused("--duration 0", "leaves nothing to do");
	check_refused("-- -m 5", "EAL arguments");
}

static void test_unknown_words(void)
{
	check_refused("--frobnicate", "--frobnicate");
	check_refused("--rate", "an argument is missing");
	check_refused("--quiet=yes", "--quiet=yes");
	check_refused("fast", "'fast' is not an option");
	check_refused("--ops 4 fast", "'fast' is not an option");
}

static void test_the_switch(void)
{
	struct bench_options options;

	check_taken(&options, "--port memif:/a,/b,/c --follow-map --round-trip 2ms --loss 0.5");
	CU_ASSERT_STRING_EQUAL(options.port.device, "/a");
	CU_ASSERT_EQUAL(options.more_socket_count, 2);
	CU_ASSERT_STRING_EQUAL(options.more_sockets[1], "/c");
	CU_ASSERT_DOUBLE_EQUAL(options.round_trip_us, 2000, 1e-6);
	CU_ASSERT_DOUBLE_EQUAL(options.loss_percent, 0.5, 0);
	check_refused("--port memif:/a,", "one is empty");
	check_refused("--port memif:1,2,3,4,5,6,7,8,9", "more than 8 memif sockets");
	check_refused("--port memif:/a --loss 1", "act between nodes");
	check_refused("--port memif:/a,/b --workers 2", "one thread is the switch");
	check_refused("--port memif:/a,/b --echo", "one reflector");
	check_refused("--repeat-after 20 --retries 1", "drop --retries");
	check_refused("--steps --rate 5", "drop --rate");
	check_refused("--only-server", "add --follow-map");
	check_refused("--nap 50", "add --take-turns");
	check_refused("--take-turns --nap 1s", "--nap");
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(test_defaults_are_a_closed_loop_of_gets_over_sockets),
		UNIT_TEST(test_numbers_take_suffixes),
		UNIT_TEST(test_times_take_units),
		UNIT_TEST(test_ports_and_addresses),
		UNIT_TEST(test_mixes_and_distributions),
		UNIT_TEST(test_help_and_version),
		UNIT_TEST(test_the_environment_names_a_server),
		UNIT_TEST(test_the_admin_option_outranks_the_environment),
		UNIT_TEST(test_only_usual_admin_ports_tell_the_server),
		UNIT_TEST(test_bad_values_name_their_option),
		UNIT_TEST(test_options_that_do_not_go_together),
		UNIT_TEST(test_unknown_words),
		UNIT_TEST(test_the_switch),
		{ NULL, NULL },
	};

	return unit_run("bench_options", tests);
}
