/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds values that can be parsed, but were probably meant otherwise. The node refuses them. */
#ifndef CONTROLPLANE_CONFIG_OPTION_DOUBT_H
#define CONTROLPLANE_CONFIG_OPTION_DOUBT_H

#include "controlplane/config/option_value.h"

/* Returns whether the option names a file that keeps clients out. An empty value for it is doubtful, also in a variable. */
bool option_is_guard(const struct option *option);

/* What is doubtful about 'text', which was parsed to 'value', and what to write instead: a constant. NULL: nothing. */
const char *option_doubt(const struct option *option, const char *text, enum option_form form,
			 const void *value);

#endif
