/* SPDX-License-Identifier: BSD-3-Clause */
/* Sets a thread's time slice by sched_setattr(2), which glibc 2.36 has no function for. */
#include "dataplane/worker/worker_thread_slice.h"

#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The kernel's struct sched_attr in its first version. */
struct attributes {
	uint32_t size;
	uint32_t policy;
	uint64_t flags;
	int32_t nice;
	uint32_t priority;
	uint64_t runtime_ns;
	uint64_t deadline_ns;
	uint64_t period_ns;
};

void thread_slice_set(uint64_t ns)
{
	struct attributes attributes = { .size = sizeof(attributes) };

	if (syscall(SYS_sched_getattr, 0, &attributes, sizeof(attributes), 0) != 0 ||
	    attributes.policy != SCHED_OTHER)
		return;
	attributes.runtime_ns = ns;
	syscall(SYS_sched_setattr, 0, &attributes, 0);
}
