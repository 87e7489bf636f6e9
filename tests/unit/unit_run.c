/* SPDX-License-Identifier: BSD-3-Clause */
/* Runs a table of CUnit tests and prints what failed. */
#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

void unit_skip(const char *reason)
{
	printf("\nskip %s/%s: %s\n", CU_get_current_suite()->pName, CU_get_current_test()->pName,
	       reason);
	CU_PASS("skipped");
}

bool unit_skip_without_advice(void)
{
	void *page = mmap(NULL, 1, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	unsigned char state = 0;
	bool is_ignored;

	CU_ASSERT_FATAL(page != MAP_FAILED);
	is_ignored = madvise(page, 1, MADV_POPULATE_WRITE) == 0 && mincore(page, 1, &state) == 0 &&
		     !(state & 1);
	munmap(page, 1);
	if (is_ignored)
		unit_skip("madvise() is ignored here");
	return is_ignored;
}

/* Returns whether 'name' is one of the words from 'word' on. */
static bool has_word(const char *word, const char *name)
{
	size_t length;

	for (; *word; word += length + strspn(word + length, " ")) {
		length = strcspn(word, " ");
		if (length == strlen(name) && strncmp(word, name, length) == 0)
			return true;
	}
	return false;
}

static bool is_chosen(const char *name)
{
	const char *cases = getenv("CASES"), *except = getenv("EXCEPT_CASES");

	return cases && *cases ? has_word(cases, name) : !except || !has_word(except, name);
}

static bool is_variable_of_product(const char *entry)
{
	static const char *const starts[] = { "GODWIT_", "GODWITD_", "NOTIFY_SOCKET=" };

	for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++) {
		if (strncmp(entry, starts[i], strlen(starts[i])) == 0)
			return true;
	}
	return false;
}

/* Removes the product's variables before each test, because they may name the user's cluster. */
static void clear_variables(CU_pTest test, CU_pSuite suite)
{
	char **kept = environ;

	(void)test, (void)suite;
	for (char **entry = environ; *entry; entry++) {
		if (!is_variable_of_product(*entry))
			*kept++ = *entry;
	}
	*kept = NULL;
}

static void print_failed_case(CU_pTest test, CU_pSuite suite, CU_pFailureRecord failure)
{
	if (failure)
		printf("\nFAIL %s/%s\n", suite->pName, test->pName);
}

static void print_failures(void)
{
	for (CU_pFailureRecord failure = CU_get_failure_list(); failure; failure = failure->pNext)
		printf("  %s:%u: %s\n", failure->strFileName, failure->uiLineNumber,
		       failure->strCondition);
}

int unit_run(const char *suite_name, const struct unit_test *tests)
{
	CU_pSuite suite;
	unsigned failures;

	if (CU_initialize_registry() != CUE_SUCCESS)
		return EXIT_FAILURE;
	suite = CU_add_suite(suite_name, NULL, NULL);
	for (const struct unit_test *test = tests; suite && test->name; test++) {
		if (is_chosen(test->name) && !CU_add_test(suite, test->name, test->run))
			suite = NULL;
	}
	if (!suite) {
		fprintf(stderr, "%s: %s\n", suite_name, CU_get_error_msg());
		return EXIT_FAILURE;
	}
	setvbuf(stdout, NULL, _IONBF, 0);
	CU_set_test_start_handler(clear_variables);
	CU_set_test_complete_handler(print_failed_case);
	CU_run_all_tests();
	print_failures();
	failures = CU_get_number_of_failures() + CU_get_number_of_tests_failed();
	printf("\nunit: %u tests, %u assertions, %u failed\n", CU_get_number_of_tests_run(),
	       CU_get_number_of_asserts(), CU_get_number_of_tests_failed());
	if (CU_get_number_of_tests_run() == 0 || CU_get_number_of_asserts() == 0)
		failures++;
	CU_cleanup_registry();
	return failures == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

uint64_t unit_random(uint64_t *state)
{
	uint64_t z = *state += UINT64_C(0x9e3779b97f4a7c15);

	z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
	z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
	return z ^ (z >> 31);
}
