/* SPDX-License-Identifier: BSD-3-Clause */
/* Threads on machines with two sockets and isolated CPUs. */
#include "controlplane/daemon/host/placement.h"

#include <string.h>

#include "tests/unit/unit.h"

static const struct option_cpus no_cores = { 0 };

/* CPUs 0 to 7 on node 0, 8 to 15 on node 1. */
static struct host two_sockets(int nic_node)
{
	struct host host = { .cpu_count = 16, .nic_node = nic_node };

	for (uint16_t cpu = 0; cpu < 16; cpu++) {
		host.cpus[cpu] = cpu;
		host.node_of[cpu] = (uint8_t)(cpu / 8);
	}
	return host;
}

/* Writes what placement_pin() chose: "workers / control". */
static void expect(const struct host *host, uint32_t workers, const struct option_cpus *cores,
		   const char *expected)
{
	struct placement placement;
	char text[256], control[128];

	placement_pin(&placement, host, workers, cores);
	host_cpu_list(placement.workers, workers, text, sizeof(text));
	host_cpu_list(placement.control, placement.control_count, control, sizeof(control));
	strcat(strcat(text, " / "), control);
	CU_ASSERT_STRING_EQUAL(text, expected);
}

static void workers_are_on_the_node_of_the_card(void)
{
	struct host host = two_sockets(0);

	expect(&host, 3, &no_cores, "5-7 / 0-4");
	host.nic_node = 1;
	expect(&host, 3, &no_cores, "13-15 / 8-12");
	/* more than the node has */
	host.nic_node = 0;
	expect(&host, 10, &no_cores, "0-7,14-15 / 8-13");
	host.nic_node = -1;
	expect(&host, 10, &no_cores, "6-15 / 0-5");
}

static void isolated_cpus_are_for_workers_alone(void)
{
	struct host host = two_sockets(0);

	host_mark_cpus(host.is_isolated, "2-4,12");
	expect(&host, 2, &no_cores, "3-4 / 0-1,5-7");
	expect(&host, 4, &no_cores, "2-4,12 / 0-1,5-7");
	expect(&host, 5, &no_cores, "2-4,7,12 / 0-1,5-6,8-11,13-15");
	host_mark_cpus(host.is_isolated, "0-15");
	expect(&host, 15, &no_cores, "0-7,9-15 / 8");
}

static void the_operators_choice_stands(void)
{
	const struct option_cpus cores = { .count = 2, .cpus = { 1, 9 } };
	const struct host host = two_sockets(0);

	expect(&host, 2, &cores, "1,9 / 0,2-7");
}

static void all_cpus_are_shared_when_workers_have_them_all(void)
{
	const struct host host = two_sockets(0);

	expect(&host, 16, &no_cores, "0-15 / 0-15");
}

static void threads_that_share_keep_off_isolated_cpus(void)
{
	struct host host = two_sockets(1);
	struct placement placement;

	host_mark_cpus(host.is_isolated, "4-15\n");
	placement_share(&placement, &host);
	CU_ASSERT_EQUAL(placement.control_count, 4);
	CU_ASSERT_EQUAL(placement.control[3], 3);
}

static void each_core_gets_a_worker_before_any_gets_two(void)
{
	struct host host = two_sockets(0);

	for (uint16_t cpu = 0; cpu < 16; cpu++) {
		bool is_sibling[HOST_CPU_MAX] = { false };

		is_sibling[cpu] = is_sibling[cpu ^ 1] = true;
		host_note_siblings(&host, cpu, is_sibling);
	}
	expect(&host, 3, &no_cores, "3,5,7 / 0-2,4,6");
	expect(&host, 6, &no_cores, "1,3,5,7,13,15 / 0,2,4,6,8-12,14");
	expect(&host, 9, &no_cores, "1,3,5-7,9,11,13,15 / 0,2,4,8,10,12,14");
}

static void movers_get_far_cpus_if_the_near_ones_are_too_few(void)
{
	const struct host host = two_sockets(0);

	expect(&host, 4, &no_cores, "4-7 / 0-3");
	expect(&host, 7, &no_cores, "1-7 / 0,8-15");
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(workers_are_on_the_node_of_the_card),
		UNIT_TEST(isolated_cpus_are_for_workers_alone),
		UNIT_TEST(the_operators_choice_stands),
		UNIT_TEST(all_cpus_are_shared_when_workers_have_them_all),
		UNIT_TEST(threads_that_share_keep_off_isolated_cpus),
		UNIT_TEST(each_core_gets_a_worker_before_any_gets_two),
		UNIT_TEST(movers_get_far_cpus_if_the_near_ones_are_too_few),
		{ NULL, NULL },
	};

	return unit_run("placement", tests);
}
