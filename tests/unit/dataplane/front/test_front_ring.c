/* SPDX-License-Identifier: BSD-3-Clause */
/* A ring whose submission fails loses no call, and works again once it is renewed. */
#include "dataplane/front/front_ring.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/unit/unit.h"

static void expect_two_sends(struct front_ring *ring)
{
	uint8_t bytes[4] = "ab";
	struct front_ring_call calls[2];
	int fds[2];

	CU_ASSERT_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
	for (int i = 0; i < 2; i++)
		calls[i] = (struct front_ring_call){ fds[0], 1, bytes + i, -EIO };
	front_ring_run(ring, calls, 2, true);
	CU_ASSERT(calls[0].result == 1 && calls[1].result == 1);
	CU_ASSERT_EQUAL(read(fds[1], bytes, sizeof(bytes)), 2);
	close(fds[0]);
	close(fds[1]);
}

static void a_failed_ring_is_renewed(void)
{
	const int other = open("/dev/null", O_RDONLY | O_CLOEXEC);
	/* The ring gets the lowest free descriptor. */
	const int fd = other < 0 ? -1 : dup(other);
	struct front_ring *ring;

	CU_ASSERT_FATAL(fd >= 0 && close(fd) == 0);
	ring = front_ring_create();
	if (!ring) {
		close(other);
		unit_skip("this process may not use io_uring");
		return;
	}
	CU_ASSERT_EQUAL_FATAL(dup2(other, fd), fd);
	expect_two_sends(ring);
	CU_ASSERT_FALSE(front_ring_works(ring));
	front_ring_renew(ring);
	expect_two_sends(ring);
	CU_ASSERT_TRUE(front_ring_works(ring));
	front_ring_destroy(ring);
	close(other);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_failed_ring_is_renewed),
		{ NULL, NULL },
	};

	return unit_run("front_ring", tests);
}
