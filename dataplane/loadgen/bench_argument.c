/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses the numbers, times and MAC addresses of godwit-bench's command line. */
#include "dataplane/loadgen/bench_argument.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool bench_argument_refuse(const struct bench_argument *argument, const char *format, ...)
{
	int used = snprintf(argument->error, argument->error_size, "--%s: ", argument->option);
	va_list args;

	va_start(args, format);
	if (used >= 0 && (size_t)used < argument->error_size)
		vsnprintf(argument->error + used, argument->error_size - (size_t)used, format,
			  args);
	va_end(args);
	return false;
}

bool bench_argument_number(const struct bench_argument *argument, const char *text, double min,
			   double max, double *number)
{
	static const char suffixes[] = "kMG";
	const char *suffix;
	char *end;

	*number = strtod(text, &end);
	if (end != text && *end != '\0') {
		suffix = strchr(suffixes, *end);
		if (suffix) {
			*number *= pow(1000.0, (double)(suffix - suffixes + 1));
			end++;
		}
	}
	if (end == text || *end != '\0' || !isfinite(*number))
		return bench_argument_refuse(argument,
					     "'%s' is not a number such as 1000, 1k or 2.5M", text);
	if (*number < min || *number > max)
		return bench_argument_refuse(argument, "%s is out of range: %.15g to %.15g", text,
					     min, max);
	return true;
}

/* Returns the seconds in the unit of time 'name', or 0 if there is no such unit. */
static double unit_seconds(const char *name)
{
	static const struct {
		const char *name;
		double seconds;
	} units[] = { { "us", 1e-6 }, { "ms", 1e-3 }, { "s", 1 },
		      { "m", 60 },    { "h", 3600 },  { "d", 86400 } };

	for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
		if (strcmp(units[i].name, name) == 0)
			return units[i].seconds;
	}
	return 0;
}

bool bench_argument_time(const struct bench_argument *argument, const char *text, const char *unit,
			 double min, double max, double *time)
{
	char *end;
	double number = strtod(text, &end), seconds = unit_seconds(end);

	if (end == text || seconds <= 0) {
		if (!bench_argument_number(argument, text, -HUGE_VAL, HUGE_VAL, &number))
			return bench_argument_refuse(
				argument,
				"'%s' is not a time with one number and one unit, such as 90s",
				text);
		seconds = unit_seconds(unit);
	}
	*time = number * seconds / unit_seconds(unit);
	if (*time >= min && *time <= max)
		return true;
	return bench_argument_refuse(argument, "%s is out of range: %.15g%s to %.15g%s", text, min,
				     unit, max, unit);
}

bool bench_argument_whole(const struct bench_argument *argument, const char *text, uint64_t min,
			  uint64_t max, uint64_t *whole)
{
	double number;

	if (!bench_argument_number(argument, text, (double)min, (double)max, &number))
		return false;
	if (number != floor(number))
		return bench_argument_refuse(argument, "'%s' is not a whole number", text);
	*whole = (uint64_t)number;
	return true;
}

bool bench_argument_u32(const struct bench_argument *argument, const char *text, uint32_t min,
			uint32_t max, uint32_t *whole)
{
	uint64_t wide = 0;
	bool good = bench_argument_whole(argument, text, min, max, &wide);

	*whole = (uint32_t)wide;
	return good;
}

bool bench_argument_mac(const struct bench_argument *argument, const char *text, uint8_t mac[6])
{
	unsigned b[6];
	int used = 0;

	if (sscanf(text, "%2x:%2x:%2x:%2x:%2x:%2x%n", &b[0], &b[1], &b[2], &b[3], &b[4], &b[5],
		   &used) != 6 ||
	    text[used] != '\0')
		return bench_argument_refuse(
			argument, "'%s' is not a MAC address such as 02:00:00:00:00:01", text);
	for (unsigned i = 0; i < 6; i++)
		mac[i] = (uint8_t)b[i];
	return true;
}
