/* SPDX-License-Identifier: BSD-3-Clause */
/* Options: defaults, files, command line, relations; each mistake names where, key, expected. */
#include "controlplane/config/options.h"
#include "storage/shard.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Options read from a temporary file, with what was complained about. Mistakes name the file "f".
 */
struct fixture {
	struct options options;
	char directory[32];
	char *errors;
	size_t size;
	int result;
	uint32_t mistakes; /* of options_check, when the file was fine */
};

/* Reads 'yaml' as the file "f", then checks. */
static void fixture_load(struct fixture *f, const char *yaml)
{
	FILE *file, *errors;

	memset(f, 0, sizeof(*f));
	strcpy(f->directory, "/tmp/godwit-options-XXXXXX");
	if (!mkdtemp(f->directory) || chdir(f->directory) != 0)
		abort();
	file = fopen("f", "w");
	fputs(yaml, file);
	fclose(file);
	errors = open_memstream(&f->errors, &f->size);
	options_init(&f->options);
	f->result = options_load(&f->options, "f", errors);
	f->mistakes = options_check(&f->options, errors);
	fclose(errors);
	unlink("f");
	rmdir(f->directory);
}

static void fixture_fini(struct fixture *f)
{
	free(f->errors);
}

/* 'yaml' must be refused with exactly 'errors'. */
static void refused(const char *yaml, const char *errors)
{
	struct fixture f;

	fixture_load(&f, yaml);
	CU_ASSERT(f.result != 0 || f.mistakes > 0);
	CU_ASSERT_STRING_EQUAL(f.errors, errors);
	if (strcmp(f.errors, errors) != 0)
		printf("\n---\n%s--- gave\n%s--- expected\n%s", yaml, f.errors, errors);
	fixture_fini(&f);
}

static char *printed(const struct options *options)
{
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	options_print(options, out);
	fclose(out);
	return text;
}

static void an_empty_file_leaves_the_defaults(void)
{
	static const char *const empty[] = { "", "# nothing\n", "---\n", "data:\n" };
	struct fixture f;

	for (size_t i = 0; i < sizeof(empty) / sizeof(empty[0]); i++) {
		fixture_load(&f, empty[i]);
		CU_ASSERT_EQUAL(f.result, 0);
		CU_ASSERT_EQUAL(f.mistakes, 0);
		CU_ASSERT_STRING_EQUAL(f.errors, "");
		CU_ASSERT_STRING_EQUAL(f.options.node_name, "godwit");
		CU_ASSERT_EQUAL(node_address_to_ipv4(&f.options.data_address.host), 0x0a4d0002);
		CU_ASSERT_EQUAL(f.options.data_address.prefix, 24);
		CU_ASSERT_EQUAL(f.options.port_kind, PORT_TAP);
		CU_ASSERT_STRING_EQUAL(f.options.port_device, "godwit0");
		CU_ASSERT_EQUAL(f.options.port_host_address, 0x0a4d0001);
		CU_ASSERT_EQUAL(f.options.data_udp_port, 7700);
		CU_ASSERT_EQUAL(f.options.data_workers, 1);
		CU_ASSERT_EQUAL(f.options.storage_memory, 1ull << 30);
		CU_ASSERT_EQUAL(f.options.storage_partitions, 64);
		CU_ASSERT_EQUAL(node_address_to_ipv4(&f.options.admin_listen), 0x7f000001);
		CU_ASSERT_EQUAL(f.options.admin_listen.port, 7780);
		fixture_fini(&f);
	}
}

static void every_type_is_read(void)
{
	struct fixture f;

	fixture_load(
		&f,
		"node: {name: 'n-1'}\n"
		"data:\n"
		"  address: 192.168.7.9/28\n"
		"  gateway: 192.168.7.1\n"
		"  workers: 3\n"
		"  cores: [2, 4-5]\n"
		"  mac: 02:00:00:00:00:0f\n"
		"  idle: spin\n"
		"  port: {kind: memif, device: \"/run/g.sock\", role: client, ring_size: 2048}\n"
		"storage: {memory: 1536M, eviction: on, huge_pages: off}\n"
		"admin: {listen: off}\n"
		"log: {level: debug}\n"
		"dpdk: {telemetry: on}\n");
	CU_ASSERT_STRING_EQUAL(f.errors, "");
	CU_ASSERT_EQUAL(f.result, 0);
	CU_ASSERT_STRING_EQUAL(f.options.node_name, "n-1");
	CU_ASSERT_EQUAL(node_address_to_ipv4(&f.options.data_address.host), 0xc0a80709);
	CU_ASSERT_EQUAL(f.options.data_gateway, 0xc0a80701);
	CU_ASSERT_EQUAL(f.options.port_host_address, 0xc0a80702);
	CU_ASSERT_EQUAL(f.options.data_cores.count, 3);
	CU_ASSERT_EQUAL(f.options.data_cores.cpus[0], 2);
	CU_ASSERT_EQUAL(f.options.data_cores.cpus[2], 5);
	CU_ASSERT_EQUAL(f.options.data_mac.bytes[0], 2);
	CU_ASSERT_EQUAL(f.options.data_mac.bytes[5], 15);
	CU_ASSERT_EQUAL(f.options.data_idle, OPTION_IDLE_SPIN);
	CU_ASSERT_EQUAL(f.options.port_kind, PORT_MEMIF);
	CU_ASSERT_STRING_EQUAL(f.options.port_device, "/run/g.sock");
	CU_ASSERT_EQUAL(f.options.port_memif_server, false);
	CU_ASSERT_EQUAL(f.options.port_ring_size, 2048);
	CU_ASSERT_EQUAL(f.options.storage_memory, 1536ull << 20);
	CU_ASSERT_EQUAL(f.options.storage_eviction, OPTION_EVICTION_ON);
	CU_ASSERT_EQUAL(f.options.storage_huge_pages, OPTION_SWITCH_OFF);
	CU_ASSERT_EQUAL(f.options.admin_listen.port, 0);
	CU_ASSERT_EQUAL(f.options.log_level, LOG_LEVEL_DEBUG);
	CU_ASSERT_EQUAL(f.options.dpdk_telemetry, true);
	fixture_fini(&f);
}

/* Whether 'pair' sets the same as 'same', and is printed as that. */
static void sets_the_same(const char *pair, const char *same)
{
	struct options a, b;

	options_init(&a);
	options_init(&b);
	CU_ASSERT_EQUAL(options_set_pair(&a, pair, stdout), 0);
	CU_ASSERT_EQUAL(options_set_pair(&b, same, stdout), 0);
	if (memcmp(&a, &b, sizeof(a)) != 0)
		printf("%s is not %s\n", pair, same);
	CU_ASSERT_EQUAL(memcmp(&a, &b, sizeof(a)), 0);
}

static void values_may_be_written_in_several_ways(void)
{
	static const char *const same[][2] = {
		{ "storage.memory=4GB", "storage.memory=4G" },
		{ "storage.memory=4g", "storage.memory=4G" },
		{ "storage.memory=4 G", "storage.memory=4G" },
		{ "storage.memory=4Gi", "storage.memory=4G" },
		{ "storage.memory=4096MiB", "storage.memory=4G" },
		{ "storage.memory=1.5 GiB", "storage.memory=1536M" },
		{ "storage.memory=4.294967296e+09", "storage.memory=4G" },
		{ "storage.capacity=1e+06", "storage.capacity=1000000" },
		{ "data.workers=02", "data.workers=2" },
		{ "data.workers=2.0", "data.workers=2" },
		{ "cluster.bootstrap=true", "cluster.bootstrap=on" },
		{ "cluster.bootstrap=Yes", "cluster.bootstrap=on" },
		{ "cluster.auto_rebalance=FALSE", "cluster.auto_rebalance=off" },
		{ "storage.eviction=true", "storage.eviction=on" },
		{ "storage.eviction=off", "storage.eviction=none" },
		{ "storage.eviction=no", "storage.eviction=none" },
		{ "storage.huge_pages=none", "storage.huge_pages=off" },
		{ "admin.listen=none", "admin.listen=off" },
		{ "admin.listen=false", "admin.listen=off" },
		{ "admin.token_file=off", "admin.token_file=none" },
		{ "cluster.key_file=None", "cluster.key_file=none" },
		{ "cluster.join=null", "cluster.join=none" },
		{ "data.gateway=~", "data.gateway=none" },
		{ "migration.rate=off", "migration.rate=none" },
		{ "cluster.fencing=off", "cluster.fencing=none" },
		{ "cluster.fence_ms=5s", "cluster.fence_ms=5000" },
		{ "cluster.fence_ms=0.5 min", "cluster.fence_ms=30000" },
		{ "cluster.probe_ms=750 ms", "cluster.probe_ms=750" },
		{ "cluster.fence_ms=5 seconds", "cluster.fence_ms=5000" },
		{ "cluster.handover_ms=1 minute", "cluster.handover_ms=60000" },
		{ "cluster.handover_ms= 2mins ", "cluster.handover_ms=120000" },
		{ "storage.eviction=enabled", "storage.eviction=on" },
		{ "log.level=WARN", "log.level=warning" },
		{ "data.mac=02-00-00-00-0A-01", "data.mac=02:00:00:00:0a:01" },
		{ "data.cores=3, 5-6", "data.cores=3,5-6" },
		{ "migration.cpu=50%", "migration.cpu=50" },
		{ "admin.listen=localhost:7790", "admin.listen=127.0.0.1:7790" },
		{ "admin.listen=[0:0::1]:7790", "admin.listen=[::1]:7790" },
		{ "cluster.key_file=", "cluster.key_file=none" },
		{ "cluster.fencing=null", "cluster.fencing=majority" },
		{ "data.port.host_address=~", "data.port.host_address=auto" },
		{ "storage.memory=null", "storage.memory=1G" },
	};

	for (size_t i = 0; i < sizeof(same) / sizeof(same[0]); i++)
		sets_the_same(same[i][0], same[i][1]);
}

static void what_only_looks_like_a_value_is_refused(void)
{
	static const char *const bad[] = {
		"storage.memory=4X",
		"storage.memory=4GX",
		"storage.memory=4iB",
		"storage.memory=0x4G",
		"storage.memory=",
		"storage.memory=1e400",
		"data.workers=1.5",
		"data.workers=0x2",
		"data.workers=1e",
		"data.workers=on",
		"cluster.fence_ms=5x",
		"cluster.fence_ms=2d",
		"cluster.bootstrap=oui",
		"data.idle=on",
		"storage.capacity=nan",
		"data.workers=2%",
		"cluster.fence_ms=5 ss",
		"cluster.fencing=",
		"node.name=",
		"data.mac=02-00:00-00-00-01",
	};
	char *errors = NULL;
	size_t size;
	FILE *out = open_memstream(&errors, &size);

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		struct options options;

		options_init(&options);
		CU_ASSERT_NOT_EQUAL(options_set_pair(&options, bad[i], out), 0);
	}
	fclose(out);
	free(errors);
}

static void files_of_other_systems_are_read(void)
{
	static const char *const files[] = {
		"\357\273\277data:\n  workers: 2\n",
		"data:\r\n  workers: 2\r\n",
		"data: {workers: '2'}\ncluster: {join: []}\nadmin: {token_file: ~}\n",
	};

	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
		struct fixture f;

		fixture_load(&f, files[i]);
		CU_ASSERT_STRING_EQUAL(f.errors, "");
		CU_ASSERT_EQUAL(f.options.data_workers, 2);
		fixture_fini(&f);
	}
}

static void a_cluster_is_configured(void)
{
	struct fixture f;

	fixture_load(&f, "cluster:\n"
			 "  name: main\n"
			 "  listen: 10.0.0.2:7800\n"
			 "  key_file: /etc/godwit/key\n"
			 "  join: [10.0.0.1:7800, 10.0.0.3:7801]\n"
			 "  bootstrap: on\n"
			 "  weight: 0\n"
			 "  auto_rebalance: off\n"
			 "  fencing: none\n"
			 "  fence_ms: 7000\n");
	CU_ASSERT_STRING_EQUAL(f.errors, "");
	CU_ASSERT_EQUAL(f.result, 0);
	CU_ASSERT_STRING_EQUAL(f.options.cluster_name, "main");
	CU_ASSERT_EQUAL(f.options.cluster_listen.port, 7800);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&f.options.cluster_advertise), 0x0a000002);
	CU_ASSERT_EQUAL(f.options.cluster_advertise.port, 7800);
	CU_ASSERT_EQUAL(f.options.cluster_join.count, 2);
	CU_ASSERT_EQUAL(node_address_to_ipv4(&f.options.cluster_join.items[1]), 0x0a000003);
	CU_ASSERT_EQUAL(f.options.cluster_join.items[1].port, 7801);
	CU_ASSERT_EQUAL(f.options.cluster_bootstrap, true);
	CU_ASSERT_EQUAL(f.options.cluster_weight, 0);
	CU_ASSERT_EQUAL(f.options.cluster_auto_rebalance, false);
	CU_ASSERT_EQUAL(f.options.cluster_fencing, OPTION_FENCING_NONE);
	CU_ASSERT_EQUAL(f.options.cluster_fence_ms, 7000);
	fixture_fini(&f);
}

static void members_may_be_given_by_name(void)
{
	static const char *const bad[] = { "cluster.join=10.0.0.1000:7800", "cluster.join=node",
					   "cluster.join=a:1,A:1", "cluster.join=-a:1",
					   "cluster.join=node:0" };
	struct fixture f;
	char *errors = NULL, *text;
	size_t size;
	FILE *out = open_memstream(&errors, &size);

	fixture_load(&f, "cluster:\n"
			 "  listen: 10.0.0.2:7800\n"
			 "  key_file: k\n"
			 "  join: [node-1.kv:7800, 10.0.0.3:7801, node-2:7800]\n");
	CU_ASSERT_STRING_EQUAL(f.errors, "");
	CU_ASSERT_EQUAL(f.options.cluster_join.count, 1);
	CU_ASSERT_EQUAL(f.options.cluster_join.host_count, 2);
	CU_ASSERT_STRING_EQUAL(f.options.cluster_join.hosts[0].name, "node-1.kv");
	text = printed(&f.options);
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "join: '10.0.0.3:7801,node-1.kv:7800,node-2:7800'\n"));
	free(text);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		CU_ASSERT_NOT_EQUAL(options_set_pair(&f.options, bad[i], out), 0);
	fixture_fini(&f);
	fclose(out);
	free(errors);
}

static void the_file_of_votes_takes_no_name_of_the_snapshot(void)
{
	static const char mistake[] =
		"f:2: cluster.votes_file: expected a name that storage.snapshot does not use\n";

	refused("storage: {snapshot: /d/s}\ncluster: {votes_file: /d/s}\n", mistake);
	refused("storage: {snapshot: /d/s}\ncluster: {votes_file: /d/s.kept}\n", mistake);
}

static void a_cluster_needs_an_address_and_a_key(void)
{
	refused("cluster: {join: 10.0.0.1:7800}\n",
		"f:1: cluster.join: expected cluster.listen as well\n");
	refused("cluster: {expect: 3}\n", "f:1: cluster.expect: expected cluster.listen as well\n");
	refused("cluster: {bootstrap: on}\n",
		"f:1: cluster.bootstrap: expected cluster.listen as well\n");
	refused("cluster: {listen: 10.0.0.1:7800}\n",
		"f:1: cluster.listen: expected cluster.key_file as well: `godwitctl cluster key` "
		"makes "
		"a key for all nodes (or cluster.insecure_bus: on, without any protection)\n");
	refused("cluster:\n  listen: 10.0.0.1:7800\n  key_file: k\n  insecure_bus: on\n",
		"f:4: cluster.insecure_bus: expected off: cluster.key_file names a key\n");
	refused("cluster: {listen: 0.0.0.0:7800, key_file: k}\n",
		"cluster.advertise: expected the address at which other nodes reach this node, not "
		"0.0.0.0; or set data.address to auto or an interface of this host\n");
	refused("cluster:\n  join: [10.0.0.1:7800, 10.0.0.1:7800]\n",
		"f:2: cluster.join: expected up to 16 IP addresses or names with a port, such as "
		"10.0.0.1:7800,node-2:7800 or none, not '10.0.0.1:7800,10.0.0.1:7800'\n");
}

static void unknown_keys_are_refused(void)
{
	refused("data:\n  adress: 10.0.0.1/24\n",
		"f:2: data.adress: unknown key; did you mean data.address? godwitd --help-config "
		"lists all keys\n");
	refused("workers: 2\n", "f:1: workers: unknown key; did you mean data.workers? godwitd "
				"--help-config lists all keys\n");
	refused("allow: 10.0.0.0/8\n",
		"f:1: allow: unknown key; did you mean data.allow or tcp.allow? godwitd "
		"--help-config lists all keys\n");
	refused("memcached:\n  allow: 10.0.0.0/8\n",
		"f:2: memcached.allow: unknown key; did you mean tcp.allow? godwitd --help-config "
		"lists all keys\n");
	refused("\n\nstore:\n  memory: 1G\n",
		"f:3: store: unknown key; godwitd --help-config lists all keys\n");
	refused("data:\n  port:\n    kind: tap\n    king: tap\n",
		"f:4: data.port.king: unknown key; did you mean data.port.kind? godwitd "
		"--help-config lists all keys\n");
}

static void values_of_the_wrong_type_or_range_are_refused(void)
{
	refused("data:\n  workers: 65\n",
		"f:2: data.workers: expected a number, 1..64, not '65'\n");
	refused("data:\n  workers: two\n",
		"f:2: data.workers: expected a number, 1..64, not 'two'\n");
	refused("data:\n  workers: -1\n",
		"f:2: data.workers: expected a number, 1..64, not '-1'\n");
	refused("data:\n  workers:\n", "f:2: data.workers: expected a number, 1..64, not ''\n");
	refused("data:\n  mtu: 100\n",
		"f:2: data.mtu: expected a number, 576..9000 or auto, not '100'\n");
	refused("data:\n  idle: lazy\n",
		"f:2: data.idle: expected auto, spin, adaptive or yield, not 'lazy'\n");
	refused("storage:\n  memory: 1X\n",
		"f:2: storage.memory: expected a size from 16M to 16T, not '1X'\n");
	refused("storage:\n  memory: 99999999999999999999T\n",
		"f:2: storage.memory: expected a size from 16M to 16T, not "
		"'99999999999999999999T'\n");
	refused("storage:\n  memory: 1M\n",
		"f:2: storage.memory: expected a size from 16M to 16T, not '1M'\n");
	refused("data:\n  address: 10.0.0.1\n",
		"f:2: data.address: expected a prefix such as /24 behind an address that this host "
		"does not have\n");
	refused("data:\n  address: 10.0.0.256\n",
		"f:2: data.address: expected an IPv4 address with its prefix, /8../32, such as "
		"10.77.0.2/24, an IPv4 or IPv6 address or an interface of this host or auto, not "
		"'10.0.0.256'\n");
	refused("data:\n  mac: 01:00:5e:00:00:01\n",
		"f:2: data.mac: expected a unicast MAC address such as 02:00:00:00:00:01 or auto, "
		"not "
		"'01:00:5e:00:00:01'\n");
	refused("data:\n  cores: 1,1\n  workers: 2\n",
		"f:2: data.cores: expected CPU numbers, each once, such as 1-3,6 or auto, not "
		"'1,1'\n");
	refused("admin:\n  listen: node-1.kv:80\n", "f:2: admin.listen: expected an IP address "
						    "and a port, such as 127.0.0.1:7780 or "
						    "[::1]:7780 or off, "
						    "not 'node-1.kv:80'\n");
}

static void shapes_that_do_not_fit_are_refused(void)
{
	refused("data: tap\n", "f:1: data: is a section: expected keys under it, not 'tap'\n");
	refused("data:\n  port: tap\n",
		"f:2: data.port: is a section: expected keys under it, not 'tap'\n");
	refused("- a\n- b\n", "f:1: expected sections such as 'data:'\n");
	refused("hello\n", "f:1: expected sections such as 'data:'\n");
	refused("data:\n  workers: {a: 1}\n",
		"f:2: data.workers: expected a number, 1..64, not a section\n");
	refused("data:\n  workers: 1\n  workers: 2\n",
		"f:3: data.workers: given twice, first in line 2\n");
	refused("? [a]\n: 1\n", "f:1: expected a name before the colon\n");
	refused("log: {level: info}\n---\nlog: {level: info}\n",
		"f:3: expected the end of the file, not a second document\n");
}

static void broken_yaml_names_the_line(void)
{
	refused("data:\n  workers: 1\n bad\n", "f:3: not valid YAML: did not find expected key\n");
	refused("data: {workers: 1\n", "f:2: not valid YAML: did not find expected ',' or '}'\n");
	refused("data:\n\tworkers: 1\n",
		"f:2: not valid YAML: there is a tab in column 1; indent with spaces\n");
	refused("data:\n  workers: \x01\n", "f:2: not valid YAML: byte 18 is not text (control "
					    "characters are not allowed): save "
					    "the file as UTF-8\n");
}

static void a_pasted_character_is_refused_and_shown(void)
{
	static const char *const rows[][2] = {
		{ "cluster.zone: east\u00a0\n", "not 'east\\xc2\\xa0': " OPTIONS_ESCAPES },
		{ "node.name: \u201ca\u201d\n", "not '\\xe2\\x80\\x9ca\\xe2\\x80\\x9d'" },
		{ "storage.snapshot: '/a\u200b'\n", "not '/a\\xe2\\x80\\x8b'" },
		{ "resp.listen: [/a,\u00a0/b]\n", "not '/a,\\xc2\\xa0/b'" },
		{ "data:\n\u00a0\u00a0workers: 1\n",
		  "f:2: \\xc2\\xa0\\xc2\\xa0workers: unknown key" },
		{ "data:\n  workers:\u00a01\n",
		  "f:2: data: is a section: expected keys under it, not 'workers:\\xc2\\xa01'" },
		{ "data:\n  workers:\u00a01\n  address: lo # \u00fc\n",
		  "f:2: the cause may be '\\xc2\\xa0' in this line" },
	};
	struct fixture f;

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		fixture_load(&f, rows[i][0]);
		CU_ASSERT(f.result != 0 && strstr(f.errors, rows[i][1]));
		fixture_fini(&f);
	}
	refused("\ufeffdata: {workers: 1\n",
		"f:2: not valid YAML: did not find expected ',' or '}'\n");
	fixture_load(&f, "\ufeffcluster.zone: m\u00fcnchen # Ann\u2019s\u00a0node\r\n");
	CU_ASSERT(f.result == 0 && f.mistakes == 0);
	CU_ASSERT_STRING_EQUAL(f.options.cluster_zone, "m\u00fcnchen");
	fixture_fini(&f);
	fixture_load(&f, "storage.snapshot: /home/Ann\u2019s/items\n");
	CU_ASSERT_STRING_EQUAL(f.options.storage_snapshot, "/home/Ann\u2019s/items");
	fixture_fini(&f);
}

static void all_mistakes_are_reported(void)
{
	refused("node:\n  nme: x\ndata:\n  workers: 0\nlog:\n  level: loud\n",
		"f:2: node.nme: unknown key; did you mean node.name? godwitd --help-config lists "
		"all keys\n"
		"f:4: data.workers: expected a number, 1..64, not '0'\n"
		"f:6: log.level: expected error, warning, info or debug, not 'loud'\n");
	refused("data:\n  workers: 0\nadmin:\n  listen: 0.0.0.0:7780\nmigration:\n  ring: 3M\n",
		"f:2: data.workers: expected a number, 1..64, not '0'\n"
		"f:4: admin.listen: expected a loopback address; any other address needs "
		"admin.token_file or users.file\n"
		"f:6: migration.ring: expected a power of two, such as 8M or 16M\n");
}

/* What may follow from a mistake is not one more. */
static void a_mistake_brings_no_others(void)
{
	refused("admin:\n  listen: 0.0.0.0:7780\n  token: /etc/godwit/token\n",
		"f:3: admin.token: unknown key; godwitd --help-config lists all keys\n");
	refused("data:\n  workrs: 2\n  cores: 0-1\n",
		"f:2: data.workrs: unknown key; did you mean data.workers? godwitd --help-config "
		"lists all keys\n");
	refused("cluster: {join: 10.0.0.1:7800}\ndata: {workers: 1\n",
		"f:3: not valid YAML: did not find expected ',' or '}'\n");
}

static void an_alias_that_contains_itself_ends(void)
{
	struct fixture f;

	fixture_load(&f, "data: &d\n  port: *d\n  workers: 1\n");
	CU_ASSERT_NOT_EQUAL(f.result, 0);
	fixture_fini(&f);
}

static void relations_between_options_are_checked(void)
{
	refused("node:\n  name: a/b\n", "f:2: node.name: expected letters, digits, '-', '_' and "
					"'.', and no '.' at the start\n");
	refused("data:\n  address: 10.0.0.0/24\n",
		"f:2: data.address: expected the address of a host, not of a network, broadcast or "
		"multicast\n");
	refused("data:\n  address: 224.0.0.5/24\n",
		"f:2: data.address: expected the address of a host, not of a network, broadcast or "
		"multicast\n");
	refused("data:\n  address: 127.0.0.2/8\n  port:\n    kind: tap\n",
		"f:2: data.address: expected an address that is not loopback, or "
		"data.port.kind=socket\n");
	refused("data:\n  address: 10.0.0.0/31\n  gateway: 224.0.0.1\n",
		"f:3: data.gateway: expected another host's address\n");
	refused("data:\n  vlan: 7\n",
		"f:2: data.vlan: expected none: only pci and af_packet ports tag their frames; for "
		"other kinds, use a VLAN interface of the kernel\n");
	refused("data:\n  gateway: 10.99.0.1\n", "f:2: data.gateway: expected another host's "
						 "address in the network of data.address\n");
	refused("data:\n  port:\n    host_address: 10.77.0.2\n",
		"f:3: data.port.host_address: expected another address in the network of "
		"data.address\n");
	refused("data:\n  udp_port: 65535\n  workers: 2\n",
		"f:2: data.udp_port: expected at most 65534, so that each of 2 workers has a "
		"port\n");
	refused("data:\n  cores: 1-3\n  workers: 2\n",
		"f:2: data.cores: expected as many CPUs as data.workers says (2), not 3\n");
	refused("storage:\n  partitions: 48\n",
		"f:2: storage.partitions: expected a power of two, not 48\n");
	refused("data:\n  workers: 8\nstorage:\n  partitions: 4\n",
		"f:4: storage.partitions: expected at least one for each of 8 workers\n");
	refused("admin:\n  listen: 0.0.0.0:7780\n",
		"f:2: admin.listen: expected a loopback address; any other address needs "
		"admin.token_file or users.file\n");
}

static void the_device_must_fit_the_kind_of_port(void)
{
	refused("data:\n  port:\n    kind: af_packet\n",
		"data.port.device: expected the name of an interface, at most 15 characters, not "
		"'auto'\n");
	refused("data:\n  port:\n    device: averyverylongname\n",
		"f:3: data.port.device: expected the name of the interface to create, at most 15 "
		"characters, not 'averyverylongname'\n");
	refused("data:\n  port: {kind: memif, device: g.sock}\n",
		"f:2: data.port.device: expected the absolute path of a socket, at most 107 "
		"characters, not 'g.sock'\n");
	refused("data:\n  port: {kind: pci, device: '01:00.0'}\n",
		"f:2: data.port.device: expected a PCI address such as 0000:01:00.0, not "
		"'01:00.0'\n");
	refused("data:\n  port: {kind: pci, device: '0000:01:00.0'}\nstorage:\n  huge_pages: off\n",
		"f:4: storage.huge_pages: expected auto or on: a NIC on PCI reads packets from "
		"huge "
		"pages\n");
	refused("data:\n  port: {ring_size: 1000}\n",
		"f:2: data.port.ring_size: expected a power of two, not 1000\n");
}

static void a_missing_file_is_named(void)
{
	struct options options;
	char *errors = NULL;
	size_t size;
	FILE *out = open_memstream(&errors, &size);

	options_init(&options);
	CU_ASSERT_EQUAL(options_load(&options, "/nonexistent/g.yaml", out), -2);
	fclose(out);
	CU_ASSERT_STRING_EQUAL(
		errors, "/nonexistent/g.yaml: cannot read the file: No such file or directory\n");
	free(errors);
}

static void the_command_line_sets_pairs(void)
{
	struct options options;
	char *errors = NULL;
	size_t size;
	FILE *out = open_memstream(&errors, &size);

	options_init(&options);
	CU_ASSERT_EQUAL(options_set_pair(&options, "data.port.args=a=1,b=2", out), 0);
	CU_ASSERT_STRING_EQUAL(options.port_args, "a=1,b=2");
	CU_ASSERT_NOT_EQUAL(options_set_pair(&options, "data.workers", out), 0);
	CU_ASSERT_NOT_EQUAL(options_set_pair(&options, "data.workers=0", out), 0);
	fclose(out);
	CU_ASSERT_STRING_EQUAL(errors, "--set: expected KEY=VALUE, not 'data.workers'\n"
				       "--set: data.workers: expected a number, 1..64, not '0'\n");
	free(errors);
}

static void what_is_printed_reads_back_the_same(void)
{
	struct fixture first, again;
	char *text, *text_again;

	fixture_load(&first, "node: {name: n1}\n"
			     "data:\n  workers: 2\n  cores: 0-1\n  mac: 02:00:00:00:00:01\n"
			     "  port: {args: \"it's, #odd: yes\"}\n"
			     "storage: {memory: 1000000K}\n");
	CU_ASSERT_STRING_EQUAL(first.errors, "");
	text = printed(&first.options);
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "data:\n  address: 10.77.0.2/24\n"));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "  port:\n    kind: tap\n    device: godwit0\n"));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "    args: 'it''s, #odd: yes'\n"));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "  memory: 1000000K\n"));
	fixture_load(&again, text);
	CU_ASSERT_STRING_EQUAL(again.errors, "");
	text_again = printed(&again.options);
	CU_ASSERT_STRING_EQUAL(text, text_again);
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "  mac: '02:00:00:00:00:01'\n"));
	free(text);
	free(text_again);
	fixture_fini(&first);
	fixture_fini(&again);
}

static void memcached_listens_where_it_is_safe(void)
{
	struct fixture f;

	fixture_load(&f, "memcached:\n  listen: [127.0.0.1:11211, /run/m.sock]\n");
	CU_ASSERT_STRING_EQUAL(f.errors, "");
	CU_ASSERT_EQUAL_FATAL(f.options.memcached_listen.count, 2);
	CU_ASSERT_EQUAL(f.options.memcached_listen.items[0].endpoint.port, 11211);
	CU_ASSERT_STRING_EQUAL(f.options.memcached_listen.items[1].path, "/run/m.sock");
	fixture_fini(&f);
	fixture_load(&f,
		     "memcached:\n  listen: \"*:11211\"\ntcp:\n  allow: [10.1.0.0/16, 10.2.0.3]\n");
	CU_ASSERT_STRING_EQUAL(f.errors, "");
	CU_ASSERT_EQUAL_FATAL(f.options.tcp_allow.count, 2);
	CU_ASSERT_EQUAL(f.options.tcp_allow.items[0].prefix, 16);
	CU_ASSERT_EQUAL(f.options.tcp_allow.items[1].prefix, 32);
	fixture_fini(&f);
	refused("memcached:\n  listen: 10.0.0.1:11211\n",
		"f:2: memcached.listen: expected loopback addresses or paths; any other address "
		"needs "
		"tcp.allow (the networks of its clients), users.file or "
		"tcp.password_file\n");
}

static void guests_need_all_other_clients_to_log_in(void)
{
	struct fixture f;

	fixture_load(&f, "users.guest_networks: [10.1.0.0/16, 'fd00::/64']\nusers.file: /u\n");
	CU_ASSERT_STRING_EQUAL(f.errors, "");
	CU_ASSERT_EQUAL(f.options.users_guest_networks.count, 2);
	fixture_fini(&f);
	refused("users.guest_networks: 10.1.0.0/16\ndata.clear: refuse\n",
		"f:1: users.guest_networks: expected users.file as well, or the clients of all "
		"other networks would need no login either\n");
	refused("users.guest_networks: 10.1.0.0/16\nusers.file: /u\ndata.clear: allow\n",
		"f:1: users.guest_networks: expected either this or data.clear: allow, which is "
		"for the clients of all other networks too\n");
}

static void a_file_cannot_say_two_things_at_once(void)
{
	refused("admin.anonymous: allow\nusers.file: /u\n",
		"f:1: admin.anonymous: expected auto: with admin.token_file or users.file, HTTP "
		"always needs a login\n");
	refused("tls.client_certificates: required\nresp.tls_listen: 6380\n"
		"tls.certificate_file: /c\ntls.key_file: /k\n",
		"f:1: tls.client_certificates: expected tls.client_ca_file as well, or no client is "
		"asked for a certificate; if none is to be, remove this option\n");
	refused("storage.mode: cache\nstorage.eviction: none\n",
		"f:2: storage.eviction: with none, this cache would refuse writes when it is full: "
		"remove this line, or write never if you want that\n");
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_empty_file_leaves_the_defaults),
		UNIT_TEST(every_type_is_read),
		UNIT_TEST(values_may_be_written_in_several_ways),
		UNIT_TEST(what_only_looks_like_a_value_is_refused),
		UNIT_TEST(files_of_other_systems_are_read),
		UNIT_TEST(a_cluster_is_configured),
		UNIT_TEST(members_may_be_given_by_name),
		UNIT_TEST(the_file_of_votes_takes_no_name_of_the_snapshot),
		UNIT_TEST(a_cluster_needs_an_address_and_a_key),
		UNIT_TEST(unknown_keys_are_refused),
		UNIT_TEST(values_of_the_wrong_type_or_range_are_refused),
		UNIT_TEST(shapes_that_do_not_fit_are_refused),
		UNIT_TEST(broken_yaml_names_the_line),
		UNIT_TEST(a_pasted_character_is_refused_and_shown),
		UNIT_TEST(all_mistakes_are_reported),
		UNIT_TEST(a_mistake_brings_no_others),
		UNIT_TEST(an_alias_that_contains_itself_ends),
		UNIT_TEST(relations_between_options_are_checked),
		UNIT_TEST(the_device_must_fit_the_kind_of_port),
		UNIT_TEST(a_missing_file_is_named),
		UNIT_TEST(the_command_line_sets_pairs),
		UNIT_TEST(what_is_printed_reads_back_the_same),
		UNIT_TEST(guests_need_all_other_clients_to_log_in),
		UNIT_TEST(a_file_cannot_say_two_things_at_once),
		UNIT_TEST(memcached_listens_where_it_is_safe),
		{ NULL, NULL },
	};

	return unit_run("options", tests);
}
