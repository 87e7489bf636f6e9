/* SPDX-License-Identifier: BSD-3-Clause */
/* Who gets in at which port, under each guard. */
#include "dataplane/access/access_gate.h"

#include "tests/unit/unit.h"

static const struct user writer = { .right = USER_WRITE, .has_all_keys = true };

static struct gate_client at(const char *text)
{
	struct gate_client client = {};

	CU_ASSERT_FATAL(node_address_parse_host(&client.address, text, text + strlen(text)));
	return client;
}

static struct gate_list list_of(const char *network, uint32_t prefix)
{
	struct gate_list list = {};

	network_list_add(&list.networks, at(network).address, prefix);
	return list;
}

static enum gate_verdict by_udp(const struct gate *gate, const char *client)
{
	return gate_judge(gate, GATE_PORT_DATA, nullptr, at(client));
}

static void only_private_addresses_are_served_by_default(void)
{
	static const char *const near[] = {
		"127.0.0.9",      "10.0.0.0",    "10.255.255.255", "172.16.0.0",
		"172.31.255.255", "192.168.0.1", "100.64.0.0",     "100.127.255.255",
		"169.254.1.2",    "::1",         "fc00::",         "fdff::1",
	};
	static const char *const far[] = {
		"9.255.255.255", "11.0.0.0",       "172.15.255.255", "172.32.0.0",
		"192.169.0.0",   "100.63.255.255", "100.128.0.0",    "203.0.113.9",
		"2001:db8::1",   "fbff::1",        "fe00::1",        "64:ff9b::a00:1",
	};
	const struct gate gate = {};
	struct gate_client member = at("203.0.113.9");

	for (size_t i = 0; i < sizeof(near) / sizeof(near[0]); i++)
		CU_ASSERT_EQUAL(by_udp(&gate, near[i]), GATE_OPEN);
	for (size_t i = 0; i < sizeof(far) / sizeof(far[0]); i++)
		CU_ASSERT_EQUAL(by_udp(&gate, far[i]), GATE_SHUT);
	member.is_of_cluster = true;
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_DATA, nullptr, member), GATE_OPEN);
}

static void a_guard_of_the_tcp_ports_closes_the_others(void)
{
	const struct gate guarded[] = { { .has_passwords = true },
					{ .has_transport_guard = true } };

	for (size_t i = 0; i < sizeof(guarded) / sizeof(guarded[0]); i++) {
		struct gate gate = guarded[i];

		gate.data_allow.scope = GATE_SCOPE_ALL;
		CU_ASSERT_EQUAL(by_udp(&gate, "127.0.0.1"), GATE_NEEDS_LOGIN);
		CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_HTTP, nullptr, at("::1")),
				GATE_NEEDS_LOGIN);

		gate = guarded[i];
		gate.data_anonymous = GATE_ANONYMOUS_ALLOW;
		CU_ASSERT_EQUAL(by_udp(&gate, "10.0.0.1"), GATE_OPEN);
		CU_ASSERT_EQUAL(by_udp(&gate, "203.0.113.9"), GATE_SHUT);
		CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_HTTP, nullptr, at("::1")),
				GATE_NEEDS_LOGIN);
		gate.http_anonymous = GATE_ANONYMOUS_ALLOW;
		CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_HTTP, nullptr, at("::1")), GATE_OPEN);
	}
}

static void a_certificate_is_a_login(void)
{
	const struct gate gate = { .has_transport_guard = true, .demands_certificates = true };
	const struct gate_client client = at("203.0.113.9");

	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_TCP_TLS, nullptr, client), GATE_OPEN);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_HTTPS, nullptr, client), GATE_OPEN);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_TCP, nullptr, client), GATE_SHUT);
}

static void the_proof_none_opens_the_data_port_only_with_all_rights(void)
{
	const struct user reader = { .right = USER_READ, .has_all_keys = true };
	const struct user prefixed = { .right = USER_WRITE };
	const struct gate gate = { .has_users = true };
	const struct gate_client near = at("10.0.0.1"), far = at("203.0.113.9");

	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_DATA, nullptr, near), GATE_NEEDS_LOGIN);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_DATA, &reader, near), GATE_NEEDS_LOGIN);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_DATA, &prefixed, near), GATE_NEEDS_LOGIN);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_DATA, &writer, near), GATE_OPEN);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_TCP, &reader, near), GATE_OPEN);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_DATA, &writer, far), GATE_PUBLIC);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_TCP, &writer, far), GATE_PUBLIC);
}

static void the_data_port_inherits_the_list_but_never_more(void)
{
	struct gate gate = { .tcp_allow = list_of("10.1.0.0", 16) };
	struct gate_client member = at("10.2.0.7");

	member.is_of_cluster = true;
	network_list_add(&gate.tcp_allow.networks, at("203.0.113.0").address, 24);
	CU_ASSERT_EQUAL(by_udp(&gate, "10.1.0.1"), GATE_OPEN);
	CU_ASSERT_EQUAL(by_udp(&gate, "10.2.0.1"), GATE_SHUT);
	CU_ASSERT_EQUAL(by_udp(&gate, "203.0.113.9"), GATE_SHUT);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_TCP, nullptr, at("203.0.113.9")), GATE_OPEN);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_DATA, nullptr, member), GATE_OPEN);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_TCP, nullptr, member), GATE_SHUT);

	gate.data_allow = list_of("198.51.100.0", 24);
	CU_ASSERT_EQUAL(by_udp(&gate, "198.51.100.1"), GATE_OPEN);
	CU_ASSERT_EQUAL(by_udp(&gate, "10.1.0.1"), GATE_SHUT);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_DATA, nullptr, member), GATE_SHUT);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_TCP, nullptr, at("10.1.0.1")), GATE_OPEN);
	CU_ASSERT_EQUAL(gate_judge(&gate, GATE_PORT_TCP, nullptr, at("198.51.100.1")), GATE_SHUT);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(only_private_addresses_are_served_by_default),
		UNIT_TEST(a_guard_of_the_tcp_ports_closes_the_others),
		UNIT_TEST(a_certificate_is_a_login),
		UNIT_TEST(the_proof_none_opens_the_data_port_only_with_all_rights),
		UNIT_TEST(the_data_port_inherits_the_list_but_never_more),
		{ nullptr, nullptr },
	};

	return unit_run("access_gate", tests);
}
