/* SPDX-License-Identifier: BSD-3-Clause */
/* Waits for a burst that does not end. */
#include "dataplane/net/port_guard.h"

#include <sys/mman.h>

#include "tests/unit/unit.h"

static void memory_stays_mapped_while_a_burst_does_not_end(void)
{
	void *page = mmap(NULL, 1, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	struct port_guard guards[2] = { 0 };

	CU_ASSERT_FATAL(port_guards_open(guards, 2));
	port_guard_enter(&guards[1]);
	CU_ASSERT_FALSE(port_guards_wait(guards, 2));
	CU_ASSERT_EQUAL(munmap(page, 1), 0);
	CU_ASSERT_EQUAL(msync(page, 1, MS_ASYNC), 0);
	port_guard_leave(&guards[1]);
	CU_ASSERT(port_guards_wait(guards, 2));
	CU_ASSERT_EQUAL(munmap(page, 1), 0);
	CU_ASSERT_EQUAL(msync(page, 1, MS_ASYNC), -1);
	port_guards_close(guards);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(memory_stays_mapped_while_a_burst_does_not_end),
		{ NULL, NULL },
	};

	return unit_run("port_guard", tests);
}
