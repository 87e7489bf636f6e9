/* SPDX-License-Identifier: BSD-3-Clause */
/* A front beside a gauge that finds memory short. No housekeeper runs, so the front measures. */
#include <sys/un.h>

#include "tests/unit/dataplane/front/front_clients.h"
#include "tests/unit/gauge_files.h"
#include "tests/unit/unit_machine.h"

#define AMPLE_MIB 10u
#define SHORT_MIB 95u
#define OVER_MIB 104u

static struct gauge_files files;

static void open_gauged_front(void)
{
	open_front(1);
	gauge_files_open(&files, 0, NULL);
	story->node.gauge = files.gauge;
	story->node.limits.connections_max = CLIENTS_MAX;
}

static void close_gauged_front(void)
{
	close_front();
	gauge_files_close(&files);
}

/* The gauge measures as the housekeeper would, and a request makes the front look at it. */
static void use_mib(uint32_t mib)
{
	gauge_files_set_resident(&files, mib);
	memory_gauge_measure(files.gauge);
	take_turns(STALL_LOOK_MS);
	front->pressure.has_worked = true;
	take_turns(STALL_LOOK_MS);
}

static uint32_t closed_count(void)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < client_count; i++)
		count += is_closed(clients[i]);
	return count;
}

static void new_clients_wait_while_memory_is_short(void)
{
	const int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
	const int client = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	struct front *others;

	open_gauged_front();
	/* The story's first front has no sockets, so this one gets all clients. */
	others = story->node.fronts[0];
	story->node.fronts[0] = front;
	story->node.dialects[DIALECT_RESP] = &resp_dialect;
	snprintf(address.sun_path, sizeof(address.sun_path), "%s/socket", files.folder);
	CU_ASSERT_FATAL(listener >= 0 && client >= 0);
	CU_ASSERT_FATAL(bind(listener, (void *)&address, sizeof(address)) == 0 &&
			listen(listener, 8) == 0);
	CU_ASSERT_EQUAL(front_listen(front, listener, DIALECT_RESP, false), 0);
	use_mib(SHORT_MIB);
	CU_ASSERT_EQUAL(connect(client, (void *)&address, sizeof(address)), 0);
	CU_ASSERT_FALSE(hears(client, "PING\r\n", "+PONG\r\n", 100));
	CU_ASSERT_EQUAL(front->host.counters[DIALECT_RESP].values[FRONT_COUNT_MEMORY_DELAYS], 1);
	CU_ASSERT(is_served("GET a\r\n", "1\r\n", 10));
	gauge_files_set_resident(&files, AMPLE_MIB);
	CU_ASSERT(hears(client, "", "+PONG\r\n", 100));
	story->node.fronts[0] = others;
	close(client);
	close(listener);
	close_gauged_front();
}

/* Returns the bytes that one turn sends to 40 clients which ask at once and do not read. */
static uint64_t written_in_a_turn(uint32_t used_mib)
{
	uint64_t written;

	open_gauged_front();
	use_mib(used_mib);
	for (uint32_t i = 0; i < 40; i++)
		connect_saying(&resp_dialect, "GET page\r\n", 3);
	take_turns(1);
	written = front->host.counters[DIALECT_RESP].values[FRONT_COUNT_BYTES_WRITTEN];
	/* The commands that were read for a batch, and then put off, are not lost. */
	CU_ASSERT(hears(clients[client_count - 1], "PING\r\n", "+PONG\r\n", 200));
	take_turns(100);
	for (uint32_t i = 0; i + 1 < client_count; i++)
		CU_ASSERT_EQUAL(read(clients[i], &(char){ 0 }, 1), 1);
	close_gauged_front();
	return written;
}

static void clients_are_served_slowly_while_memory_is_short(void)
{
	CU_ASSERT(written_in_a_turn(AMPLE_MIB) > 4000000);
	CU_ASSERT(written_in_a_turn(SHORT_MIB) < 1000000);
}

static void a_lasting_shortage_closes_stalled_clients_only(void)
{
	int idle;

	open_gauged_front();
	idle = connect_saying(&resp_dialect, "", 0);
	crowd(&resp_dialect, 10, "GET page\r\n", 3);
	use_mib(SHORT_MIB);
	take_turns(900);
	CU_ASSERT_EQUAL(closed_count(), 0);
	take_turns(200);
	CU_ASSERT_EQUAL(closed_count(), 10);
	CU_ASSERT_FALSE(is_closed(idle));
	close_gauged_front();
}

static void beyond_the_limit_as_many_are_closed_as_are_needed(void)
{
	if (unit_skip_without_socket_meminfo())
		return;
	open_gauged_front();
	crowd(&resp_dialect, 30, "GET page\r\n", 3);
	take_turns(100);
	use_mib(OVER_MIB);
	CU_ASSERT(closed_count() > 2 && closed_count() < 20);
	CU_ASSERT(is_closed(clients[0]));
	close_gauged_front();
}

/* The reply fits into the socket, which therefore still counts as writable. */
static void a_client_that_leaves_one_reply_unread_is_reset(void)
{
	struct linger linger = { 0 };
	int client, copy;

	if (unit_skip_without_socket_meminfo())
		return;
	open_gauged_front();
	client = connect_saying(&resp_dialect, "", 0);
	copy = dup(front->open.oldest->fd);
	take_turns(100);
	use_mib(OVER_MIB);
	CU_ASSERT(front->open.oldest && front->open.oldest->holds_little);
	CU_ASSERT_EQUAL(write(client, "GET page\r\n", 10), 10);
	take_turns(5);
	CU_ASSERT(front->open.oldest && front->open.oldest->is_writable);
	take_turns(100);
	CU_ASSERT_PTR_NULL(front->open.oldest);
	getsockopt(copy, SOL_SOCKET, SO_LINGER, &linger, &(socklen_t){ sizeof(linger) });
	CU_ASSERT(linger.l_onoff);
	close(copy);
	close_gauged_front();
}

static void an_idle_front_asks_for_no_measurement(void)
{
	uint64_t serial;

	open_gauged_front();
	CU_ASSERT(is_served("GET a\r\n", "1\r\n", 10));
	take_turns(100);
	serial = memory_gauge_ask(files.gauge).serial;
	take_turns(3000);
	CU_ASSERT_EQUAL(memory_gauge_ask(files.gauge).serial, serial);
	close_gauged_front();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(new_clients_wait_while_memory_is_short),
		UNIT_TEST(clients_are_served_slowly_while_memory_is_short),
		UNIT_TEST(a_lasting_shortage_closes_stalled_clients_only),
		UNIT_TEST(beyond_the_limit_as_many_are_closed_as_are_needed),
		UNIT_TEST(a_client_that_leaves_one_reply_unread_is_reset),
		UNIT_TEST(an_idle_front_asks_for_no_measurement),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("front_pressure", tests);
}
