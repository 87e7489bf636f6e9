/* SPDX-License-Identifier: BSD-3-Clause */
/* A time is a decimal number and a unit. */
#include "controlplane/ctl/text/duration.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

static const struct {
	const char *suffix;
	double ms;
} units[] = {
	{ "", 1000 },   { "ms", 1 },      { "s", 1000 },
	{ "m", 60000 }, { "h", 3600000 }, { "d", 86400000 },
};

int duration_parse_long(const char *text, uint64_t ms_max, uint64_t *ms)
{
	const char *suffix = text + strspn(text, "0123456789.");
	char *end;
	double number = strtod(text, &end);

	if (end == text || end != suffix)
		return -EINVAL;
	for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
		if (strcmp(suffix, units[i].suffix) != 0)
			continue;
		if (number * units[i].ms > (double)ms_max)
			return -EINVAL;
		*ms = (uint64_t)(number * units[i].ms + 0.5);
		return 0;
	}
	return -EINVAL;
}

int duration_parse(const char *text, uint32_t *ms)
{
	uint64_t long_ms;
	int result = duration_parse_long(text, UINT32_MAX, &long_ms);

	if (result == 0)
		*ms = (uint32_t)long_ms;
	return result;
}
