/* SPDX-License-Identifier: BSD-3-Clause */
/* A name may have addresses where no node is. */
#include "dataplane/loadgen/load_server_choice.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <unistd.h>

#include "tests/unit/unit.h"

static void *answer_once(void *context)
{
	struct sockaddr_in from;
	socklen_t size = sizeof(from);
	uint8_t datagram[128];
	int fd = *(const int *)context;
	ssize_t got = recvfrom(fd, datagram, sizeof(datagram), 0, (struct sockaddr *)&from, &size);

	if (got > 0)
		sendto(fd, datagram, (size_t)got, 0, (struct sockaddr *)&from, size);
	return NULL;
}

static void the_address_that_answers_is_taken(void)
{
	struct sockaddr_in own = { .sin_family = AF_INET, .sin_addr = { inet_addr("127.0.0.3") } };
	struct node_address addresses[2], chosen;
	socklen_t size = sizeof(own);
	int fd = socket(AF_INET, SOCK_DGRAM, 0);
	pthread_t server;

	CU_ASSERT_FATAL(fd >= 0);
	CU_ASSERT_EQUAL_FATAL(bind(fd, (struct sockaddr *)&own, sizeof(own)), 0);
	CU_ASSERT_EQUAL_FATAL(getsockname(fd, (struct sockaddr *)&own, &size), 0);
	CU_ASSERT_EQUAL_FATAL(pthread_create(&server, NULL, answer_once, &fd), 0);
	addresses[1] = node_address_of_socket((struct sockaddr *)&own);
	addresses[0] = node_address_ipv4(0x7f000002, addresses[1].port);
	chosen = server_choose(addresses, 2);
	CU_ASSERT_TRUE(node_address_equals(&chosen, &addresses[1]));
	pthread_join(server, NULL);
	close(fd);
	chosen = server_choose(addresses, 1);
	CU_ASSERT_TRUE(node_address_equals(&chosen, &addresses[0]));
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_address_that_answers_is_taken),
		{ NULL, NULL },
	};

	return unit_run("load_server_choice", tests);
}
