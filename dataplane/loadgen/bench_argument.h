/* SPDX-License-Identifier: BSD-3-Clause */
/* Parses the arguments of godwit-bench's options. Every refusal names its option. Any thread may
 * call it.
 */
#ifndef LOADGEN_BENCH_ARGUMENT_H
#define LOADGEN_BENCH_ARGUMENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* This names the option that is being parsed, and the buffer for an error message. */
struct bench_argument {
	const char *option;
	char *error;
	size_t error_size;
};

/* Writes the error message. Always returns false, for the caller to return. */
bool bench_argument_refuse(const struct bench_argument *argument, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* These functions parse all of 'text', and return false with an error message if it is malformed or
 * out of range. Numbers may end in k, M or G for thousands, millions or billions.
 */
bool bench_argument_number(const struct bench_argument *argument, const char *text, double min,
			   double max, double *number);
bool bench_argument_whole(const struct bench_argument *argument, const char *text, uint64_t min,
			  uint64_t max, uint64_t *whole);
bool bench_argument_u32(const struct bench_argument *argument, const char *text, uint32_t min,
			uint32_t max, uint32_t *whole);
bool bench_argument_mac(const struct bench_argument *argument, const char *text, uint8_t mac[6]);

/* Parses a time with a unit behind it, or a plain number of 'unit'. '*time', 'min' and 'max' count
 * in 'unit'.
 */
bool bench_argument_time(const struct bench_argument *argument, const char *text, const char *unit,
			 double min, double max, double *time);

#endif
