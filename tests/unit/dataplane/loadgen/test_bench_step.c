/* SPDX-License-Identifier: BSD-3-Clause */
/* The lines of --steps. */
#include "dataplane/loadgen/bench_step.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/unit/unit.h"

struct input {
	int fds[2];
	struct step_reader reader;
	char error[256];
};

static void input_open(struct input *input)
{
	CU_ASSERT_EQUAL_FATAL(pipe(input->fds), 0);
	input->reader = (struct step_reader){ .fd = input->fds[0] };
}

static struct step after(struct input *input, const char *text)
{
	if (text[0])
		CU_ASSERT_EQUAL(write(input->fds[1], text, strlen(text)), (ssize_t)strlen(text));
	return step_read(&input->reader, input->error, sizeof(input->error));
}

static void test_lines_come_one_by_one_and_in_pieces(void)
{
	struct input input;

	input_open(&input);
	CU_ASSERT_EQUAL(after(&input, "").kind, STEP_NONE);
	CU_ASSERT_EQUAL(after(&input, "peak\nmark\nrate 3").kind, STEP_PEAK);
	CU_ASSERT_EQUAL(after(&input, "").kind, STEP_MARK);
	CU_ASSERT_EQUAL(after(&input, "").kind, STEP_NONE);
	CU_ASSERT_DOUBLE_EQUAL(after(&input, "0k\npause").ops_per_second, 30000, 0);
	close(input.fds[1]);
	CU_ASSERT_EQUAL(after(&input, "").kind, STEP_PAUSE);
	CU_ASSERT_EQUAL(after(&input, "").kind, STEP_END);
	close(input.fds[0]);
}

static void test_wrong_lines_are_explained(void)
{
	char long_line[2 * STEP_LINE_SIZE] = "";
	struct input input;

	input_open(&input);
	CU_ASSERT_EQUAL(after(&input, "go\n").kind, STEP_WRONG);
	CU_ASSERT_PTR_NOT_NULL(strstr(input.error, "expected pause, peak, rate OPS or mark"));
	CU_ASSERT_EQUAL(after(&input, "rate 0\n").kind, STEP_WRONG);
	CU_ASSERT_PTR_NOT_NULL(strstr(input.error, "out of range"));
	memset(long_line, 'x', sizeof(long_line) - 1);
	CU_ASSERT_EQUAL(after(&input, long_line).kind, STEP_WRONG);
	CU_ASSERT_PTR_NOT_NULL(strstr(input.error, "more than 63 characters"));
	close(input.fds[0]);
	close(input.fds[1]);
}

static void test_a_step_has_only_what_came_since_the_last(void)
{
	struct tally *all = tally_create(), *earlier = tally_create();
	char text[1024] = "";
	FILE *file = fmemopen(text, sizeof(text), "w");

	histogram_record(&all->latency[OPERATION_GET], 9000000, 5);
	all->lost = 1;
	tally_merge(earlier, all);
	histogram_record(&all->latency[OPERATION_GET], 1000, 2);
	histogram_record(&all->latency[OPERATION_SET], 2000, 1);
	all->lost = 3;
	all->put_off = 7;
	all->not_owner = 3;
	all->unavailable = 9;
	all->statuses[OPERATION_SET][WIRE_UNAVAILABLE] = 6;
	tally_take_interval(all, earlier);
	CU_ASSERT_TRUE(step_write(file, all, 1.0, 1500));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "\"answered\":3,"));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "\"max\":2.0}"));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "\"overdue\":1,\"lost\":2,\"unsent\":0,\"errors\":6,"));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "\"retry_ops\":4,\"not_owner_ops\":3,"));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "\"max\":1.0},\"set_latency_us\":"));
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "\"unavailable_ops\":9"));
	fclose(file);
	free(all);
	free(earlier);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(test_lines_come_one_by_one_and_in_pieces),
		UNIT_TEST(test_wrong_lines_are_explained),
		UNIT_TEST(test_a_step_has_only_what_came_since_the_last),
		{ NULL, NULL },
	};

	return unit_run("bench_step", tests);
}
