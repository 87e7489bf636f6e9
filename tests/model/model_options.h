/* SPDX-License-Identifier: BSD-3-Clause */
/* The command line of a model: options that each take a number. */
#ifndef TESTS_MODEL_MODEL_OPTIONS_H
#define TESTS_MODEL_MODEL_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

struct model_option {
	const char *name; /* NULL ends a list */
	uint32_t *value;
	uint32_t min;
	uint32_t max;
};

/* False: an argument is wrong, and the options have been printed. */
bool model_read_options(const struct model_option *options, int argc, char **argv);

#endif
