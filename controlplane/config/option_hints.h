/* SPDX-License-Identifier: BSD-3-Clause */
/* Names the variable of an option, and says which option an unknown key or variable probably means. */
#ifndef CONTROLPLANE_CONFIG_OPTION_HINTS_H
#define CONTROLPLANE_CONFIG_OPTION_HINTS_H

#include <stdio.h>

#include "controlplane/config/option_value.h"

#define OPTION_VARIABLE_PREFIX "GODWITD_"
#define OPTION_VARIABLE_PREFIX_SIZE (sizeof(OPTION_VARIABLE_PREFIX) - 1)
#define OPTION_VARIABLE_SIZE 64u

/* The table of options. */
struct option_rows {
	const struct option *first, *end;
};

/* The variable of the environment for 'key'; returns 'name'. */
const char *option_variable_of(const char *key, char name[OPTION_VARIABLE_SIZE]);

/* Names the key that is spelled most like 'key', or else all keys with its last part, as a question
 * on 'errors'. Returns the first key that it has named, or NULL if it has written nothing.
 */
const char *option_hints_suggest_keys(struct option_rows rows, const char *key, FILE *errors);

/* Ends a line that the caller has begun with the variable 'name', which begins with GODWITD_ but is no option. The line
 * does not have the value 'text', which may be a secret.
 *
 * Returns whether the variable is a mistake, and not only a warning. An unknown variable of a section
 * is one, and so is a misspelt one, because it may be meant to set a password or a list of networks.
 */
[[nodiscard]] bool option_hints_report_variable(struct option_rows rows, const char *name,
						const char *text, FILE *errors);

#endif
