/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl uses an address only if it belongs to the node that the user has named. */
#include "tests/unit/controlplane/ctl/fake_admin.h"
#include "tests/unit/unit.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/wire/wire_codec.h"
#include "dataplane/wire/wire_hello.h"

/* A data port that tells who it is, and counts the PINGs that it answers. */
struct port {
	uint64_t boot_id;
	uint64_t cluster_id;
	int fd;
	uint16_t number;
	char address[32];
	uint32_t ping_count;
	pthread_t thread;
};

static void *serve(void *context)
{
	struct port *port = context;
	uint8_t bytes[2048];
	union socket_name from;
	socklen_t from_size = sizeof(from);
	struct wire_header header;
	struct wire_hello hello;
	ssize_t size;

	while ((size = recvfrom(port->fd, bytes, sizeof(bytes), 0, &from.any, &from_size)) > 0 &&
	       wire_header_read(bytes, (size_t)size, &header)) {
		if (header.kind == WIRE_PING) {
			port->ping_count++;
			header.kind = WIRE_PONG;
		} else if (wire_hello_read(bytes + WIRE_HEADER_SIZE,
					   (size_t)size - WIRE_HEADER_SIZE, &hello)) {
			header.kind = WIRE_HELLO_REPLY;
			header.sequence = wire_cluster_tag(port->cluster_id);
			wire_hello_reply_write(
				bytes + WIRE_HEADER_SIZE,
				&(struct wire_hello_reply){ .client_nonce = hello.client_nonce,
							    .boot_id = port->boot_id });
		}
		wire_header_write(bytes, &header);
		sendto(port->fd, bytes, (size_t)size, 0, &from.any, from_size);
	}
	return nullptr;
}

static void port_start(struct port *port, uint64_t boot_id, uint64_t cluster_id)
{
	const struct node_address any = node_address_localhost(0);
	union socket_name name;

	*port = (struct port){ .boot_id = boot_id,
			       .cluster_id = cluster_id,
			       .fd = node_address_socket(&any, SOCK_DGRAM) };
	CU_ASSERT_FATAL(node_address_bind(port->fd, &any) == 0 &&
			getsockname(port->fd, &name.any, &(socklen_t){ sizeof(name) }) == 0);
	port->number = node_address_of_socket(&name.any).port;
	snprintf(port->address, sizeof(port->address), "127.0.0.1:%u", port->number);
	CU_ASSERT_FATAL(pthread_create(&port->thread, nullptr, serve, port) == 0);
}

static void port_stop(struct port *port)
{
	shutdown(port->fd, SHUT_RDWR);
	pthread_join(port->thread, nullptr);
	close(port->fd);
}

/* The node at the admin address has the boot id 0xa, and its cluster has the id 0xc. */
#define STATUS { "GET /v1/status", nullptr, 200, "{\"data\": {\"boot_id\": \"a\"}}", 0, 0 }
#define CLUSTER { "GET /v1/cluster", nullptr, 200, "{\"cluster\": {\"id\": \"c\"}}", 0, 0 }
#define NO_TOKEN { "GET /v1/status", nullptr, 401, "{}", 0, 0 }
#define STEPS(...) ((const struct fake_step[]){ __VA_ARGS__ __VA_OPT__(, ){} })

static void expect(enum ctl_exit code, const char *message, const struct fake_step *steps,
		   const char *const *words)
{
	struct ctl_run run;

	ctl_run_steps(&run, steps, words);
	CU_ASSERT_EQUAL(run.code, code);
	CU_ASSERT_PTR_NOT_NULL(strstr(run.err, message));
	ctl_run_fini(&run);
}

static void expect_derivation(uint64_t boot_id, enum ctl_exit code, const char *message)
{
	struct port port;
	char status[128];

	port_start(&port, boot_id, 0xc);
	snprintf(status, sizeof(status),
		 "{\"data\": {\"boot_id\": \"a\", \"address\": \"127.0.0.1\", \"udp_port\": %u}}",
		 port.number);
	expect(code, message, STEPS({ "GET /v1/status", nullptr, 200, status, 0, 0 }),
	       CTL_WORDS("--admin", FAKE_ADMIN, "ping"));
	port_stop(&port);
	CU_ASSERT_EQUAL(port.ping_count > 0, code == CTL_OK);
}

static void a_told_data_address_must_lead_to_the_same_node()
{
	expect_derivation(0xa, CTL_OK, "");
	expect_derivation(0xb, CTL_USAGE, "another node answers there");
	expect(CTL_ERROR, "answered 401", STEPS(NO_TOKEN),
	       CTL_WORDS("--admin", FAKE_ADMIN, "ping"));
}

static void two_addresses_must_be_of_one_cluster()
{
	struct port member, stranger;

	port_start(&member, 0xb, 0xc);
	port_start(&stranger, 0xb, 0xd);
	expect(CTL_OK, "", STEPS(STATUS, CLUSTER),
	       CTL_WORDS("-a", FAKE_ADMIN, "-s", member.address, "ping"));
	expect(CTL_USAGE, "not of the same cluster", STEPS(STATUS, CLUSTER),
	       CTL_WORDS("-a", FAKE_ADMIN, "-s", stranger.address, "ping"));
	expect(CTL_USAGE, "not of the same cluster", STEPS(STATUS, CLUSTER),
	       CTL_WORDS("-a", FAKE_ADMIN, "-s", stranger.address, "cluster", "accept-loss"));
	port_stop(&member);
	port_stop(&stranger);
	CU_ASSERT_EQUAL(stranger.ping_count, 0);
}

static void a_variable_beside_an_option_needs_proof()
{
	struct port member;

	port_start(&member, 0xb, 0xc);
	setenv("GODWIT_SERVER", member.address, 1);
	expect(CTL_ERROR, "answered 401", STEPS(NO_TOKEN), CTL_WORDS("-a", FAKE_ADMIN, "ping"));
	unsetenv("GODWIT_SERVER");
	setenv("GODWIT_ADMIN", FAKE_ADMIN, 1);
	expect(CTL_USAGE, "not of the same node", STEPS(STATUS, CLUSTER),
	       CTL_WORDS("-s", member.address, "cluster", "reload-keys"));
	unsetenv("GODWIT_ADMIN");
	port_stop(&member);
	CU_ASSERT_EQUAL(member.ping_count, 0);
}

static void a_list_of_servers_must_be_of_one_cluster()
{
	struct port one, other;
	char list[2 * sizeof(one.address)];

	port_start(&one, 0xa, 0xc);
	port_start(&other, 0xb, 0xd);
	snprintf(list, sizeof(list), "%s,%s", one.address, other.address);
	expect(CTL_USAGE, "list only nodes of one cluster", STEPS(), CTL_WORDS("-s", list, "ping"));
	expect(CTL_USAGE, "list only nodes of one cluster", STEPS(),
	       CTL_WORDS("-s", list, "-a", FAKE_ADMIN, "cluster", "accept-loss"));
	port_stop(&one);
	port_stop(&other);
	CU_ASSERT_EQUAL(one.ping_count + other.ping_count, 0);
}

int main()
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_told_data_address_must_lead_to_the_same_node),
		UNIT_TEST(two_addresses_must_be_of_one_cluster),
		UNIT_TEST(a_variable_beside_an_option_needs_proof),
		UNIT_TEST(a_list_of_servers_must_be_of_one_cluster),
		{ nullptr, nullptr },
	};

	return unit_run("ctl_addresses", tests);
}
