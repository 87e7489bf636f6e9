/* SPDX-License-Identifier: BSD-3-Clause */
/* Values that keep their meaning, with a warning or without. */
#include "controlplane/config/options.h"
#include "tests/unit/unit.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* All that is said about a file with 'text'; the caller frees it. */
static char *load(const char *text, struct options *options, int expected)
{
	int fd = memfd_create("options", MFD_CLOEXEC);
	char path[32], *said = NULL;
	struct world world;
	size_t size;
	const struct log log = { open_memstream(&said, &size), LOG_LEVEL_WARNING, &world };

	CU_ASSERT_FATAL(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text));
	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	world_os_init(&world);
	options_init(options);
	CU_ASSERT_EQUAL(options_load(options, path, log.stream) == 0, expected == 0);
	options_warn(options, &log);
	fclose(log.stream);
	close(fd);
	return said;
}

static void a_doubtful_value_keeps_its_meaning_and_gets_a_warning(void)
{
	static const char *const rows[][3] = {
		{ "data.allow: []", "every host is allowed", "key=data.allow value=\"none\"" },
		{ "data:\n  allow:\n  # - 10.0.0.1\n", "every host is allowed", ":2\"" },
		{ "tcp.allow: no", "every host is allowed", "value=\"none\"" },
		{ "data.allow: [10.0.0.1, 10.1.2.3/8]", "its whole network", "10.1.2.3/8" },
		{ "data.allow: 0.0.0.0", "no host", "0.0.0.0/32" },
		{ "users.guest_networks: '::/0'", "every host may write",
		  "key=users.guest_networks" },
		{ "storage.snapshot: on", "no switch", "value=\"on\"" },
		{ "storage.snapshot: 'True'", "no switch", "value=\"True\"" },
		{ "storage.snapshot: 300", "no switch", "value=\"300\"" },
		{ "storage.snapshot: ~/items", "does not replace", "value=\"~/items\"" },
		{ "storage.snapshot: ${STATE}/items", "does not replace", "${STATE}" },
		{ "storage.snapshot: [/a, /b]", "a list", "value=\"/a,/b\"" },
		{ "storage.snapshot: \"/a\\0b\"", "it ends at", "value=\"/a\"" },
		{ "cluster.zone: null", "taken as a name", "value=\"null\"" },
		{ "cluster.zone: None", "taken as a name", "value=\"None\"" },
		{ "cluster.zone: 'east '", "the blank", "value=\"east \"" },
		{ "cluster.name: '\"shop\"'", "quotation marks", "shop" },
		{ "cluster.name: !env NAME", "ignores tags", "value=\"NAME\"" },
		{ "node.name: auto", "taken as a name", "value=\"auto\"" },
		{ "tcp.connections: 10.000", "decimal point", "value=\"10\"" },
		{ "cluster.handover_ms: 60.000", "decimal point", "value=\"60\"" },
		{ "storage.memory: 1.500G", "decimal point", "value=\"1536M\"" },
		{ "cluster.weight: 010", "octal", "value=\"10\"" },
		{ "storage.snapshot: 5 minutes", "no switch", "value=\"5 minutes\"" },
		{ "storage.snapshot: 5m", "no switch", "value=\"5m\"" },
		{ "storage.snapshot: !!binary L2E=", "ignores tags", "value=\"L2E=\"" },
		{ "storage.snapshot: /a\n  memory 2G", "line below", "value=\"/a memory 2G\"" },
		{ "migration.rate: 100Mb", "not bits", "value=\"100M\"" },
	};
	struct options options;

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		char *said = load(rows[i][0], &options, 0);
		bool is_right = strstr(said, rows[i][1]) && strstr(said, rows[i][2]);

		if (!is_right)
			fprintf(stderr, "%s: %s\n", rows[i][0], said);
		CU_ASSERT(is_right);
		free(said);
	}
}

static void clear_values_get_none_and_neither_does_what_is_printed_of_them(void)
{
	struct options options;
	char *said =
		load("users.guest_networks: []\n"
		     "data.allow: none\ntcp.allow: [10.0.0.0/8, 10.1.2.3, 0.0.0.0/0]\n"
		     "storage.snapshot: ./on\nadmin.token_file: null\ncluster.zone: 'none'\n"
		     "cluster.join: []\ncluster.name: !!str 7\nstorage.memory: 1.5gb\n"
		     "data.sessions: 1.000e+03\ncluster.weight: 007\ncluster.probe_ms: 0.500s\n",
		     &options, 0);
	char *printed = NULL;
	size_t size;
	FILE *out = open_memstream(&printed, &size);

	CU_ASSERT_STRING_EQUAL(said, "");
	free(said);
	options_print(&options, out);
	fclose(out);
	said = load(printed, &options, 0);
	CU_ASSERT_STRING_EQUAL(said, "");
	free(said);
	free(printed);
}

static void a_control_character_is_named_and_not_printed(void)
{
	struct options options;
	char *said = load("node.name: \"a\\e[2J\"\n\"no\\ade\": 1\n", &options, -1);

	CU_ASSERT_PTR_NOT_NULL(strstr(said, "not 'a\\x1b[2J': " OPTIONS_ESCAPES "\n"));
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "no\\x07de: unknown key"));
	free(said);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_doubtful_value_keeps_its_meaning_and_gets_a_warning),
		UNIT_TEST(clear_values_get_none_and_neither_does_what_is_printed_of_them),
		UNIT_TEST(a_control_character_is_named_and_not_printed),
		{ NULL, NULL },
	};

	return unit_run("option_doubt", tests);
}
