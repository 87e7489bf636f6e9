/* SPDX-License-Identifier: BSD-3-Clause */
/* What a node says of its ports and its secrets. */
#include "controlplane/admin/routes/security_routes.h"

#include <stdlib.h>
#include <string.h>

#include "tests/unit/unit.h"

#define DAY_S 86400
#define HOST 0x0a000001u

static bool says(const struct security_facts *facts, const char *part)
{
	json_t *findings = security_findings(facts);
	char *text = json_dumps(findings, 0);
	bool is_said = strstr(text, part) != NULL;

	free(text);
	json_decref(findings);
	return is_said;
}

static void open_ports_are_named(void)
{
	struct options options = {
		.data_address = { .host = node_address_ipv4(HOST, 0), .prefix = 24 },
		.data_udp_port = 7700,
		.admin_listen = node_address_ipv4(0x7f000001, 7780),
		.resp_listen = { .count = 1,
				 .items = { { .endpoint = node_address_ipv4(HOST, 6379) } } },
		.resp_tls_listen = { .count = 1,
				     .items = { { .endpoint = node_address_ipv4(HOST, 6380) } } },
	};
	struct security_facts facts = { .options = &options };
	struct users *users = users_create();

	CU_ASSERT(says(&facts,
		       "port 10.0.0.1:7700 is open, in clear, to every host of a private network"));
	CU_ASSERT(says(&facts, "admin.listen 127.0.0.1:7780 is open, in clear, to every program"));
	CU_ASSERT(says(&facts, "resp.tls_listen 10.0.0.1:6380 is open to"));
	strcpy(options.users_file, "users");
	options.data_allow =
		(struct option_networks){ .count = 1,
					  .items = { { node_address_ipv4(HOST, 0), 8 } } };
	facts.users = users;
	options.data_clear = GATE_ANONYMOUS_ALLOW;
	CU_ASSERT(says(&facts, "7700 is open, in clear, to every host in data.allow"));
	options.data_clear = GATE_ANONYMOUS_AUTO;
	CU_ASSERT_FALSE(says(&facts, "7700"));
	CU_ASSERT(says(&facts, "6379 carries secrets") && !says(&facts, "6380") &&
		  !says(&facts, "7780"));
	users_add(users, &(struct user){ .proof.kind = USER_BY_NOTHING });
	CU_ASSERT(says(&facts, "6380 is open to every host of a private network: remove the line"));
	CU_ASSERT_FALSE(says(&facts, "7700"));
	users->items[0].right = USER_WRITE;
	users->items[0].has_all_keys = true;
	CU_ASSERT(says(&facts, "every host in data.allow: remove the line"));
	options.tcp_allow.scope = GATE_SCOPE_ALL;
	CU_ASSERT(says(&facts, "6380 is open to every host that reaches it"));
	users_destroy(users);
}

static void ports_of_guests_are_named_with_their_option(void)
{
	struct options options = {
		.data_address = { .host = node_address_ipv4(HOST, 0), .prefix = 24 },
		.data_udp_port = 7700,
		.users_file = "users",
		.users_guest_networks = { .count = 1,
					  .items = { { node_address_ipv4(0x0a000100, 0), 24 } } },
		.admin_tls_listen = node_address_ipv4(HOST, 7781),
		.resp_listen = { .count = 2,
				 .items = { { .endpoint = node_address_ipv4(HOST, 6379) },
					    { .endpoint = node_address_ipv4(0x7f000001, 6378) } } },
		.resp_tls_listen = { .count = 1,
				     .items = { { .endpoint = node_address_ipv4(HOST, 6380) } } },
	};
	struct users *users = users_create();
	const struct security_facts facts = { .options = &options, .users = users };

	users_add(users, &(struct user){ .proof.kind = USER_BY_NOTHING });
	CU_ASSERT(says(&facts, "7700 is open, in clear, to every host in users.guest_networks"));
	CU_ASSERT(says(&facts, "6379 is open, in clear, to every host in users.guest_networks"));
	CU_ASSERT(says(&facts, "6380 is open to every host in users.guest_networks: let those"));
	CU_ASSERT_FALSE(says(&facts, "6378") || says(&facts, "7781"));
	options.users_guest_networks.items[0].prefix = 0;
	CU_ASSERT(says(&facts, "6380 is open to every host that reaches it"));
	CU_ASSERT(says(&facts, "6378 is open, in clear, to every program of its host"));
	users_destroy(users);
}

static void secrets_that_need_the_operator_are_named(void)
{
	static const struct options options;
	struct security_facts facts = { .options = &options, .expiry_s = 31 * DAY_S };

	CU_ASSERT_FALSE(says(&facts, "kind"));
	facts.now_s = 2 * DAY_S;
	CU_ASSERT(says(&facts, "expires at 1970-02-01 00:00 UTC") && !says(&facts, "is_problem"));
	facts.now_s = 32 * DAY_S;
	facts.problems[2] = "users.file: \xff";
	CU_ASSERT(says(&facts, "has expired") && says(&facts, "not start again: users.file"));
	CU_ASSERT(says(&facts, "is_problem"));
}

static void the_node_with_other_users_is_named(void)
{
	json_t *nodes = json_array();
	char *text;

	for (const char *name = "abc"; *name; name++)
		json_array_append_new(nodes,
				      json_pack("{ss# ss s[]}", "name", name, 1, "users_digest",
						*name == 'a' ? "old" : "new", "findings"));
	json_array_append_new(nodes, json_pack("{ss s[]}", "name", "of 0.3.0", "findings"));
	security_compare_users(nodes);
	for (size_t i = 0; i < json_array_size(nodes); i++)
		CU_ASSERT_EQUAL(
			json_array_size(json_object_get(json_array_get(nodes, i), "findings")),
			i == 0);
	text = json_dumps(nodes, 0);
	CU_ASSERT(strstr(text, "differ from those of b") && !strstr(text, "digest"));
	free(text);
	json_decref(nodes);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(open_ports_are_named),
		UNIT_TEST(ports_of_guests_are_named_with_their_option),
		UNIT_TEST(secrets_that_need_the_operator_are_named),
		UNIT_TEST(the_node_with_other_users_is_named),
		{ NULL, NULL },
	};

	return unit_run("security_routes", tests);
}
