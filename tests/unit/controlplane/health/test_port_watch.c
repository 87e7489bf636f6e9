/* SPDX-License-Identifier: BSD-3-Clause */
/* What is said and sent as a port's link and its network change, over a clock that the test moves. */
#include "controlplane/health/port_watch.h"

#include <stdlib.h>
#include <string.h>

#include "tests/unit/unit.h"

struct fixture {
	uint64_t now_ms;
	struct world world;
	struct log log;
	char *lines;
	size_t size;
	struct port_watch watch;
	struct dataplane_link link;
	uint32_t questions;
	uint32_t announcements;
};

static uint64_t clock_read(void *context)
{
	return *(uint64_t *)context;
}

static void fixture_init(struct fixture *f, enum port_kind kind)
{
	memset(f, 0, sizeof(*f));
	f->now_ms = 5000;
	f->world = (struct world){ .now_ms = clock_read,
				   .unix_ms = clock_read,
				   .context = &f->now_ms };
	f->log = (struct log){ open_memstream(&f->lines, &f->size), LOG_LEVEL_INFO, &f->world };
	f->link = (struct dataplane_link){ .device = "eth0", .mtu = 1500, .mtu_used = 1500 };
	port_watch_init(&f->watch, kind, 0, &f->log);
}

static void fixture_fini(struct fixture *f)
{
	fclose(f->log.stream);
	free(f->lines);
}

/* Looks for 'ms', counting what is sent from now on. */
static void pass(struct fixture *f, uint32_t ms)
{
	f->questions = f->announcements = 0;
	for (uint32_t i = 0; i < ms; i += PORT_WATCH_INTERVAL_MS) {
		enum dataplane_arp arp = port_watch_look(&f->watch, &f->link);

		f->questions += arp == DATAPLANE_ARP_QUESTION;
		f->announcements += arp == DATAPLANE_ARP_ANNOUNCEMENT;
		f->now_ms += PORT_WATCH_INTERVAL_MS;
	}
}

/* How often the log has 'text'. */
static uint32_t lines_with(struct fixture *f, const char *text)
{
	uint32_t count = 0;

	fflush(f->log.stream);
	for (const char *at = strstr(f->lines, text); at; at = strstr(at + 1, text))
		count++;
	return count;
}

static void an_address_is_asked_for_and_then_announced(void)
{
	struct fixture f;

	fixture_init(&f, PORT_AF_PACKET);
	pass(&f, 400);
	CU_ASSERT_EQUAL(f.questions, 2);
	CU_ASSERT_EQUAL(f.announcements, 0);
	pass(&f, 200);
	CU_ASSERT_EQUAL(f.announcements, 1);
	pass(&f, 60000);
	CU_ASSERT_EQUAL(f.questions, 0);
	CU_ASSERT_EQUAL(f.announcements, 2);
	CU_ASSERT_EQUAL(lines_with(&f, "\n"), 0);
	fixture_fini(&f);
}

static void each_change_of_the_link_is_told_once(void)
{
	static const struct {
		enum port_link state;
		const char *text;
	} changes[] = {
		{ PORT_LINK_DOWN, "warning port: the interface is down" },
		{ PORT_LINK_LOST, "warning port: no link" },
		{ PORT_LINK_UP, "info port: the link is back device=eth0" },
		{ PORT_LINK_GONE, "warning port: the interface was removed" },
	};
	struct fixture f;

	fixture_init(&f, PORT_AF_XDP);
	pass(&f, 10000);
	for (uint32_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
		f.link.state = changes[i].state;
		pass(&f, 10000);
		CU_ASSERT_EQUAL(lines_with(&f, changes[i].text), 1);
		CU_ASSERT_EQUAL(lines_with(&f, "\n"), i + 1);
		CU_ASSERT_EQUAL(f.announcements, changes[i].state == PORT_LINK_UP ? 3 : 0);
		/* a link that comes up is without a carrier at first */
		f.link.state = PORT_LINK_LOST;
		pass(&f, PORT_WATCH_INTERVAL_MS);
	}
	fixture_fini(&f);
}

static void small_socket_buffers_are_told_once(void)
{
	struct fixture f;

	fixture_init(&f, PORT_SOCKET);
	f.link.room = (struct port_room){ .wanted = 4000000, .granted = 4000000 };
	pass(&f, 1000);
	CU_ASSERT_EQUAL(lines_with(&f, "\n"), 0);
	f.link.room.granted = 212992;
	pass(&f, 60000);
	CU_ASSERT_EQUAL(
		lines_with(&f, "granted=212992 command=\"sysctl -w net.core.rmem_max=4000000"), 1);
	fixture_fini(&f);
}

static void a_link_that_comes_up_late_is_no_news_at_the_start(void)
{
	struct fixture f;

	fixture_init(&f, PORT_PCI);
	f.link.state = PORT_LINK_LOST;
	pass(&f, PORT_WATCH_START_MS);
	CU_ASSERT_EQUAL(lines_with(&f, "\n"), 0);
	pass(&f, 1000);
	CU_ASSERT_EQUAL(lines_with(&f, "warning port: no link"), 1);
	fixture_fini(&f);
	fixture_init(&f, PORT_MEMIF);
	f.link.state = PORT_LINK_LOST;
	pass(&f, 60000);
	f.link.state = PORT_LINK_UP;
	pass(&f, 60000);
	CU_ASSERT_EQUAL(f.questions + f.announcements, 0);
	CU_ASSERT_EQUAL(lines_with(&f, "\n"), 0);
	f.link.state = PORT_LINK_LOST;
	pass(&f, 60000);
	CU_ASSERT_EQUAL(lines_with(&f, "warning port: the other side has disconnected"), 1);
	fixture_fini(&f);
}

static void the_kernel_alone_needs_no_announcement(void)
{
	struct fixture f;

	fixture_init(&f, PORT_TAP);
	port_watch_init(&f.watch, PORT_TAP, 0x0a4d0001, &f.log);
	pass(&f, 60000);
	CU_ASSERT_EQUAL(f.questions + f.announcements, 0);
	fixture_fini(&f);
}

static void an_interface_that_takes_less_than_before_is_told(void)
{
	struct fixture f;

	fixture_init(&f, PORT_AF_PACKET);
	f.link.mtu = 1280;
	pass(&f, 1000);
	CU_ASSERT_EQUAL(lines_with(&f, "mtu=1280 mtu_at_start=1500"), 1);
	fixture_fini(&f);
}

static void while_another_station_has_the_address_it_is_not_announced(void)
{
	struct fixture f;

	fixture_init(&f, PORT_TAP);
	pass(&f, 200);
	f.link.rival_mac[5] = 0xab;
	for (uint32_t i = 1; i <= 10; i++) {
		f.link.rival_heard_ms = i; /* it answers each question */
		pass(&f, PORT_WATCH_RIVAL_ASK_MS);
		CU_ASSERT_EQUAL(f.questions, 1);
		CU_ASSERT_EQUAL(f.announcements, 0);
	}
	CU_ASSERT_EQUAL(lines_with(&f, "its_mac=00:00:00:00:00:ab"), 1);
	pass(&f, PORT_WATCH_RIVAL_GONE_MS + 4000);
	CU_ASSERT_EQUAL(f.announcements, 3);
	CU_ASSERT_EQUAL(lines_with(&f, "info port: no other machine uses this node's data.address"),
			1);
	CU_ASSERT_EQUAL(lines_with(&f, "\n"), 2);
	fixture_fini(&f);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_address_is_asked_for_and_then_announced),
		UNIT_TEST(each_change_of_the_link_is_told_once),
		UNIT_TEST(small_socket_buffers_are_told_once),
		UNIT_TEST(a_link_that_comes_up_late_is_no_news_at_the_start),
		UNIT_TEST(the_kernel_alone_needs_no_announcement),
		UNIT_TEST(an_interface_that_takes_less_than_before_is_told),
		UNIT_TEST(while_another_station_has_the_address_it_is_not_announced),
		{ NULL, NULL },
	};

	return unit_run("port_watch", tests);
}
