/* SPDX-License-Identifier: BSD-3-Clause */
/* The frame of a unit test program: a table of CUnit tests and a main() that runs it. */
#ifndef TESTS_UNIT_H
#define TESTS_UNIT_H

#include <CUnit/CUnit.h>
#include <stdbool.h>
#include <stdint.h>

struct unit_test {
	const char *name;
	void (*run)(void);
};

#define UNIT_TEST(function) { #function, function }

/* Runs 'tests' (terminated by a NULL name) as one CUnit suite; prints failures, then
 * 'unit: N tests, M assertions'. Returns main's exit code: 0 only when all passed and at least one ran.
 * If $CASES is set, only the tests that it names run. Otherwise all run but those in $EXCEPT_CASES.
 */
int unit_run(const char *suite, const struct unit_test *tests);

/* The test that runs cannot do its work on this machine, and returns after this. It is counted as skipped. */
void unit_skip(const char *reason);

/* Skips the test, and returns true, where madvise() makes no pages resident although it says so: under qemu-user. */
bool unit_skip_without_advice(void);

/* Starts the EAL once per process without huge pages, devices or telemetry; aborts when it fails. Registers the calling thread
 * as a QSBR reader. Call before unit_run() in programs that use DPDK.
 */
void unit_eal_init(void);

/* The same with 'lcores' lcores, 1..16, all on one CPU; registers nobody. */
void unit_eal_init_lcores(unsigned lcores);

/* A repeatable random number (splitmix64); 'state' is the seed. */
uint64_t unit_random(uint64_t *state);

#endif
