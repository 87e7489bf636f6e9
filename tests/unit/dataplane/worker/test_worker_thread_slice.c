/* SPDX-License-Identifier: BSD-3-Clause */
/* What the kernel says of a thread that asked for short turns. */
#include <sys/syscall.h>
#include <unistd.h>

#include "dataplane/worker/worker_thread_slice.h"
#include "tests/unit/unit.h"

/* The kernel's struct sched_attr in its first version. */
struct attributes {
	uint32_t size;
	uint32_t policy;
	uint64_t flags;
	int32_t nice;
	uint32_t priority;
	uint64_t runtime_ns;
	uint64_t more[2];
};

static struct attributes read_attributes(void)
{
	struct attributes attributes = { 0 };

	syscall(SYS_sched_getattr, 0, &attributes, sizeof(attributes), 0);
	return attributes;
}

static void test_turns_become_short_and_nothing_else_changes(void)
{
	const struct attributes before = read_attributes();
	struct attributes after;

	thread_slice_set(300000);
	after = read_attributes();
	CU_ASSERT_EQUAL(after.policy, before.policy);
	CU_ASSERT_EQUAL(after.nice, before.nice);
	if (before.runtime_ns == 0 && after.runtime_ns == 0)
		unit_skip("this kernel lets no thread choose its time slice");
	else
		CU_ASSERT_EQUAL(after.runtime_ns, 300000);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(test_turns_become_short_and_nothing_else_changes),
		{ NULL, NULL },
	};

	return unit_run("worker_thread_slice", tests);
}
