/* SPDX-License-Identifier: BSD-3-Clause */
/* scripts/monitoring/godwit.lua calls kinds, operations and answers what wire_format.h calls them, and knows all of them. Runs in the
 * project's top folder.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/wire/wire_copy.h"
#include "dataplane/wire/wire_format.h"
#include "tests/unit/unit.h"

static char *load(const char *path)
{
	char *text = calloc(1, 65536);
	FILE *file = fopen(path, "r");

	if (!file || !text) {
		perror(path);
		exit(EXIT_FAILURE);
	}
	text[fread(text, 1, 65535, file)] = '\0';
	fclose(file);
	return text;
}

/* Checks that the table of the dissector has each "WIRE_NAME = NUMBER" of the enumeration, but for its count; returns how many there are. */
static uint32_t compare(const char *format, const char *enumeration, const char *prefix,
			const char *dissector, const char *table)
{
	const char *at = strstr(format, enumeration);
	const char *end = at ? strstr(at, "\n};") : NULL;
	const char *names = strstr(dissector, table);
	uint32_t count = 0;
	char name[32], entry[64];
	int number;

	CU_ASSERT_FATAL(end != NULL && names != NULL);
	while ((at = strstr(at, "\n\tWIRE_")) && at < end) {
		at += strlen("\n\t") + strlen(prefix);
		if (sscanf(at, "%31[A-Z_] = %d", name, &number) != 2 || strstr(name, "_COUNT"))
			continue;
		snprintf(entry, sizeof(entry), "[%d] = \"%s\"", number, name);
		if (!strstr(names, entry) || strstr(names, entry) > strstr(names, "\n}")) {
			printf("%s lacks %s\n", table, entry);
			CU_FAIL("missing");
		}
		count++;
	}
	return count;
}

static void the_dissector_knows_every_name_of_the_protocol(void)
{
	char *format = load("dataplane/wire/wire_format.h");
	char *copy = load("dataplane/wire/wire_copy.h");
	char *dissector = load("scripts/monitoring/godwit.lua");

	CU_ASSERT(compare(format, " wire_kind {", "WIRE_", dissector, "local KINDS = {") >=
		  WIRE_GOODBYE);
	CU_ASSERT_EQUAL(compare(format, " wire_opcode {", "WIRE_", dissector, "local OPCODES = {"),
			WIRE_OPCODE_COUNT - 1);
	CU_ASSERT_EQUAL(compare(format, " wire_status {", "WIRE_", dissector, "local STATUSES = {"),
			WIRE_STATUS_COUNT);
	CU_ASSERT(compare(copy, " wire_copy_kind {", "WIRE_COPY_", dissector,
			  "local RECORDS = {") >= WIRE_COPY_DATABASE_FLUSH);
	free(copy);
	free(format);
	free(dissector);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_dissector_knows_every_name_of_the_protocol),
		{ NULL, NULL },
	};

	return unit_run("dissector", tests);
}
