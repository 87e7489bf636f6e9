/* SPDX-License-Identifier: BSD-3-Clause */
/* A DPDK that ends the process while it starts. */
#include "controlplane/daemon/host/eal.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <rte_eal.h>
#include <rte_log.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* Comes before DPDK's function, and does what that of 25.11 does. */
int rte_eal_init(int argc, char **argv)
{
	rte_log(RTE_LOG_ERR, RTE_LOGTYPE_EAL, "ARGPARSE: unknown argument %s!\n", argv[argc - 1]);
	exit(-EINVAL);
}

static void start_with_nonsense(int errors)
{
	static struct eal_plan plan = { .argc = 2, .argv = { "godwitd", "--nonsense" } };
	struct log log = { .stream = stderr, .level = LOG_LEVEL_ERROR };
	struct eal_log eal_log;
	char error[256];

	dup2(errors, STDERR_FILENO);
	eal_start(&eal_log, &plan, &log, error, sizeof(error));
	_exit(0);
}

static void an_exit_in_the_start_is_explained(void)
{
	char said[256] = "";
	int ends[2];
	int status;
	pid_t child;

	CU_ASSERT_EQUAL_FATAL(pipe(ends), 0);
	fflush(NULL);
	child = fork();
	CU_ASSERT_FATAL(child >= 0);
	if (child == 0)
		start_with_nonsense(ends[1]);
	close(ends[1]);
	CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
	CU_ASSERT(WIFEXITED(status) && WEXITSTATUS(status) == 1);
	CU_ASSERT(read(ends[0], said, sizeof(said) - 1) > 0);
	CU_ASSERT_STRING_EQUAL(
		said, "godwitd: DPDK did not start: ARGPARSE: unknown argument --nonsense!\n");
	close(ends[0]);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_exit_in_the_start_is_explained),
		{ NULL, NULL },
	};

	return unit_run("eal", tests);
}
