/* SPDX-License-Identifier: BSD-3-Clause */
/* The node refuses values that were probably meant otherwise, and says what to write. */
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
	size_t size;
	FILE *errors = open_memstream(&said, &size);

	CU_ASSERT_FATAL(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text));
	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	options_init(options);
	CU_ASSERT_EQUAL(options_load(options, path, errors) == 0, expected == 0);
	fclose(errors);
	close(fd);
	return said;
}

static void a_doubtful_value_is_an_error(void)
{
	static const char *const rows[][2] = {
		{ "data.allow: []", ":1: data.allow: the list is empty" },
		{ "data:\n  allow:\n  # - 10.0.0.1\n", ":2: data.allow: the list is empty" },
		{ "tcp.allow: no", "the list is empty" },
		{ "tcp.allow: null", "the list is empty" },
		{ "tcp.allow: ''", "the list is empty" },
		{ "data.allow: [10.0.0.1, 10.1.2.3/8]", "its whole network" },
		{ "data.allow: 0.0.0.0", "no host" },
		{ "users.guest_networks: '::'", "no host" },
		{ "users.guest_networks: private", "expected up to" },
		{ "storage.snapshot: on", "no switch" },
		{ "storage.snapshot: 'True'", "no switch" },
		{ "storage.snapshot: 300", "no switch" },
		{ "storage.snapshot: ~/items", "does not replace" },
		{ "storage.snapshot: ${STATE}/items", "does not replace" },
		{ "storage.snapshot: [/a, /b]", "not a list" },
		{ "storage.snapshot: \"/a\\0b\"", "would end at" },
		{ "cluster.zone: null", "would be the name" },
		{ "cluster.zone: None", "would be the name" },
		{ "cluster.zone: auto", "would be the name" },
		{ "cluster.zone: 'east '", "a blank" },
		{ "cluster.name: '\"shop\"'", "quotation marks" },
		{ "cluster.name: !env NAME", "no tags" },
		{ "tcp.connections: 10.000", "decimal point" },
		{ "cluster.handover_ms: 60.000", "decimal point" },
		{ "storage.memory: 1.500G", "decimal point" },
		{ "cluster.weight: 010", "octal" },
		{ "storage.snapshot: 5 minutes", "no switch" },
		{ "storage.snapshot: 5m", "no switch" },
		{ "storage.snapshot: !!binary L2E=", "no tags" },
		{ "storage.snapshot: /a\n  memory 2G", "line below" },
		{ "migration.rate: 100Mb", "not bits" },
		{ "tcp.password_file:", "would lack this guard" },
		{ "users.file: ''", "would lack this guard" },
		{ "admin.token_file: []", "would lack this guard" },
		{ "users.guests_networks: 10.0.0.0/8", "did you mean users.guest_networks?" },
		{ "users.guests: on", "first add the line `all write none *`" },
		{ "users:\n  guests_comment: ignored",
		  ":2: users.guests_comment: unknown key; remove it" },
	};
	struct options options;

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		char *said = load(rows[i][0], &options, -1);

		if (!strstr(said, rows[i][1]))
			fprintf(stderr, "%s: %s\n", rows[i][0], said);
		CU_ASSERT_PTR_NOT_NULL(strstr(said, rows[i][1]));
		free(said);
	}
}

static void clear_values_are_accepted_and_so_is_what_is_printed_of_them(void)
{
	struct options options;
	char *said =
		load("users.guest_networks: []\nnode.name: auto\n"
		     "data.allow: none\ntcp.allow: [10.0.0.0/8, private, 10.1.2.3, 0.0.0.0/0]\n"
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
	CU_ASSERT_PTR_NOT_NULL(strstr(printed, "allow: none\n  clear: auto\n"));
	CU_ASSERT_PTR_NOT_NULL(strstr(printed, "'private,10.0.0.0/8,10.1.2.3/32,0.0.0.0/0'"));
	said = load(printed, &options, 0);
	CU_ASSERT_STRING_EQUAL(said, "");
	free(said);
	free(printed);
}

static void an_empty_variable_is_ignored_unless_it_would_remove_a_guard(void)
{
	char *const harmless[] = { "GODWITD_CLUSTER_JOIN=", "GODWITD_DATA_UNKNOWN=", NULL };
	char *const guard[] = { "GODWITD_TCP_PASSWORD_FILE=", NULL };
	struct options options;

	options_init(&options);
	CU_ASSERT_EQUAL(options_load_environment(&options, harmless, stdout), 0);
	CU_ASSERT_NOT_EQUAL(options_load_environment(&options, guard, stdout), 0);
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
		UNIT_TEST(a_doubtful_value_is_an_error),
		UNIT_TEST(clear_values_are_accepted_and_so_is_what_is_printed_of_them),
		UNIT_TEST(an_empty_variable_is_ignored_unless_it_would_remove_a_guard),
		UNIT_TEST(a_control_character_is_named_and_not_printed),
		{ NULL, NULL },
	};

	return unit_run("option_doubt", tests);
}
