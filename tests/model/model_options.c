/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads pairs of a name and a number. */
#include "tests/model/model_options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool read_option(const struct model_option *options, const char *name, const char *text)
{
	for (const struct model_option *option = options; text && option->name; option++) {
		if (strcmp(name, option->name) != 0)
			continue;
		*option->value = (uint32_t)strtoul(text, NULL, 10);
		return *option->value >= option->min && *option->value <= option->max;
	}
	return false;
}

bool model_read_options(const struct model_option *options, int argc, char **argv)
{
	for (int i = 1; i < argc; i += 2) {
		if (read_option(options, argv[i], argv[i + 1]))
			continue;
		fprintf(stderr, "%s: %s is unknown or out of range. The options are:\n", argv[0],
			argv[i]);
		for (const struct model_option *option = options; option->name; option++)
			fprintf(stderr, "  %s %u..%u\n", option->name, option->min, option->max);
		return false;
	}
	return true;
}
